# Generated tests with the seeds of the day, and the slow checks. Each job prints the command that repeats it.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: echo "names=$(.ci/long --list)" >>"$GITHUB_OUTPUT"

  long:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.names) }}
    env:
      RUSTUP_TOOLCHAIN: 1.100.1
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal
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
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo apt-get update && sudo apt-get install --yes redis-server redis-tools shellcheck
      - run: .ci/long ${{ matrix.part }}

  report:
    needs: long
    # A job that reaches its time limit counts as cancelled, not as failed. `cancelled()` is only about the whole run.
    if: ${{ !cancelled() && needs.long.result != 'success' }}
    runs-on: ubuntu-24.04
    permissions:
      issues: write
    steps:
      - name: Open an issue
        run: |
          gh issue create --repo "$GITHUB_REPOSITORY" --title "The nightly checks failed on $(date --utc +%F)" \
            --body "Each job prints the command that repeats it: $GITHUB_SERVER_URL/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID"
        env:
          GH_TOKEN: ${{ github.token }}
