# Generated tests with the seeds of the day, and the slow checks. Each job prints the command that repeats it.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  long:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        part: [tests, audit, audit-real, evidence, evidence-real, plans, plans-real, repairs, repair-states, repairs-real, agreement, agreement-real, incidents, remedies, scripts, scripts-real, services, release]
    env:
      RUSTUP_TOOLCHAIN: 1.95.0
    steps:
      - uses: actions/checkout@v5
        with:
          # The check of the API builds the last release.
          fetch-depth: 0
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
      - uses: Swatinem/rust-cache@v2
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-nextest
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo apt-get update && sudo apt-get install --yes redis-server redis-tools shellcheck
      - run: .ci/long ${{ matrix.part }}
