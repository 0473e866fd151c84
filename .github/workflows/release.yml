# Publishes what a tag names, such as v1.2.3. CONTRIBUTING.md, "Releasing", says what comes before.
name: Release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  verify:
    uses: ./.github/workflows/ci.yml

  # Builds from a checkout of its own, which no test has touched.
  pack:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - name: The tag is the version
        run: test "v$(node --print 'require("./package.json").version')" = "$GITHUB_REF_NAME"
      - run: node scripts/install.mjs
      - run: npx tsx scripts/release.ts "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - run: npm sbom --sbom-format cyclonedx --sbom-type library --omit dev --package-lock-only > sbom.cdx.json
      - id: tarball
        run: |
          npm pack
          echo "sha256=$(sha256sum ./*.tgz)" >> "$GITHUB_OUTPUT"
      - uses: actions/upload-artifact@v7
        with:
          name: package
          path: |
            *.tgz
            sbom.cdx.json
    outputs:
      sha256: ${{ steps.tarball.outputs.sha256 }}

  # The only job that may publish. It runs no code of the project or of its development tools.
  publish:
    needs: [verify, pack]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write # the release page, with the SBOM
      id-token: write # provenance, and npm's trusted publishing
    steps:
      - uses: actions/setup-node@v7
        with:
          node-version: 24
      - uses: actions/download-artifact@v8
        with:
          name: package
      - name: No other job has replaced the tarball
        run: test "$(sha256sum ./*.tgz)" = "$PACKED"
        env:
          PACKED: ${{ needs.pack.outputs.sha256 }}
      - run: npm publish ./*.tgz --access public --provenance --ignore-scripts
      - run: gh release create "$GITHUB_REF_NAME" sbom.cdx.json --notes "What is new is in CHANGELOG.md."
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
