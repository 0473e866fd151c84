# What takes too long for every change. Each night has seeds of its own, and a failure names the seed that repeats it.
name: Nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: random scenarios
            run: npm run simulate -- --all --seed "$SEED" --runs 20000
          - name: random services
            run: npm run simulate -- --differential --seed "$SEED" --runs 6000
          - name: random services against the last release
            run: |
              git worktree add --detach ../release "$(git describe --tags --abbrev=0 --match 'v*' || echo f43224af)"
              npm --prefix ../release run build
              npm run simulate -- --against ../release --seed "$SEED" --minutes 60
          - name: random orders of calls
            run: npm run simulate -- --calls --seed "$SEED" --runs 2000
          - name: scripts with other seeds
            run: npm run simulate -- --script . --seed "$SEED" --runs 5
          - name: planted bugs
            run: npm run simulate -- --planted --all --runs 200
          - name: new mutants
            run: npm run mutate -- --seed "$SEED" --jobs 4 --at-least 0.8
          - name: large deploy
            run: npm run simulate -- --scenario test/simulation/large-deploy.json
          - name: chaos
            run: npm run chaos -- --minutes 30 --seed "$SEED"
          - name: old releases
            run: npx tsx integration/versions/main.ts --only kafka
          - name: other brokers
            # The runner has Go and cargo, which build them.
            run: npx tsx integration/versions/main.ts --only kfake && npx tsx integration/suite/check/other-brokers.ts
          - name: newer releases of other clients
            run: npx tsx scripts/newer-clients.ts
          - name: long tests
            run: npm run test:full -- --no-skips
    env:
      SEED: ${{ github.run_number }}00000
      KAFKA_IMAGE: apache/kafka:4.3.1
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # for the last release
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - run: sudo apt-get update
      - run: npm run build
      - run: ${{ matrix.run }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: ${{ matrix.name }}
          path: build

  # Docker cannot start in these containers, so this is the one job that allows skips. It checks which ones there are.
  only-node:
    name: the README's commands with nothing but Node, in ${{ matrix.image }} as ${{ matrix.user }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - { image: "node:24-trixie-slim", user: root, broker: real }
          - { image: "node:24-trixie-slim", user: node, broker: simulated }
          - { image: "node:24-alpine", user: root, broker: simulated }
    steps:
      - uses: actions/checkout@v7
      - shell: bash # with pipefail
        run: |
          git archive --prefix=project/ HEAD | docker run --rm -i --user ${{ matrix.user }} ${{ matrix.image }} \
            sh -c 'cd && tar -x && cd project && npm run demo && npm run verify && npm run test:suite; exit' | tee output.log
      - name: root with apt gets a real broker, and lacks only Docker
        if: matrix.broker == 'real'
        run: |
          test "$(grep -c '^Kafka in processes' output.log)" = 3
          test -z "$(grep '^skipped ' output.log | grep -v 'for lack of Docker')"
      - name: everybody else is told that there is no real broker
        if: matrix.broker == 'simulated'
        run: grep '^The broker was simulated' output.log && grep '^No test has used a real broker' output.log

  macos:
    name: unit and packaging tests on macOS
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - run: npm run build
      - run: npx jest --selectProjects unit packaging
