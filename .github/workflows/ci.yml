name: CI
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        node: [20, 22, 24, 26]
    env:
      STICKY_TEST_BROKER: container
      KAFKA_IMAGE: apache/kafka:4.3.1
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: ${{ matrix.node }}
          cache: npm
      - run: sudo apt-get update # `test:suite` downloads Prometheus with apt-get, and PostgreSQL if it is missing
      - run: bash .ci/run # `npm run verify`, and then `npm run test:suite`
      - uses: actions/upload-artifact@v7
        if: ${{ !cancelled() }}
        with:
          name: verify-node-${{ matrix.node }}
          path: |
            build/verify/*.json
            build/verify/coverage/lcov.info
            build/lab
