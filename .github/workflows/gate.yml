# The gate, with its steps side by side, and make test-race. .ci/run holds all the logic.
name: gate

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  gate:
    name: ${{ matrix.steps }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    # The gate installs a browser as root on Debian, and its faults need FUSE and network namespaces.
    container:
      image: golang:1.27
      options: --privileged
    strategy:
      fail-fast: false
      matrix:
        steps:
          - archtest build format tidy tracked vet lint
          - test
          - test_all
          - test_race
          - console
          - image deploy
          - faults
          - fuzz bench
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version comes from the tags
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
            .cache/bin
          key: go-${{ strategy.job-index }}-${{ hashFiles('**/go.sum', '.ci/lint') }}
      - run: .ci/run ${{ matrix.steps }}
