name: checks
on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    env:
      # A later clippy has new lints.
      RUSTUP_TOOLCHAIN: 1.100.1
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - uses: actions/cache@v4
        with:
          path: ~/.cache/redrill
          key: tools-${{ hashFiles('.ci/with-tools', '**/package.json') }}
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-nextest
      # It installs the other versions of Redis and Valkey.
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run

  list:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: echo "names=$(.ci/promises --list)" >>"$GITHUB_OUTPUT"

  promises:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        check: ${{ fromJSON(needs.list.outputs.names) }}
    steps:
      - uses: actions/checkout@v5
      - run: .ci/promises ${{ matrix.check }}
