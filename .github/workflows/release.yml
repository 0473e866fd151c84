# Publishes what a tag names, such as v1.2.3. CONTRIBUTING.md, "Releasing", says what comes before.
name: Release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  publish:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    permissions:
      contents: write # the release page, with the SBOM
      id-token: write # provenance, and npm's trusted publishing
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - name: The tag is the version
        run: test "v$(node --print 'require("./package.json").version')" = "$GITHUB_REF_NAME"
      - run: sudo apt-get update
      - run: npm run verify
      - run: npx tsx scripts/release.ts "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - run: npm sbom --sbom-format cyclonedx --sbom-type library --omit dev --package-lock-only > sbom.cdx.json
      - run: npm publish --access public
      - run: gh release create "$GITHUB_REF_NAME" sbom.cdx.json --notes "What is new is in CHANGELOG.md."
        env:
          GH_TOKEN: ${{ github.token }}
