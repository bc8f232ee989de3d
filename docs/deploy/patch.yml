# For a repository of Redis or Valkey: fails if a pull request breaks the cluster in a way that its base does not. The
# variable REDRILL_REPOSITORY of your repository is the address from which you clone redrill.
name: cluster hunt
on: pull_request
env:
  REDRILL_REPOSITORY: ${{ vars.REDRILL_REPOSITORY }}
  SERVER: src/valkey-server
jobs:
  hunt:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          path: new
      - uses: actions/checkout@v5
        with:
          path: old
          ref: ${{ github.event.pull_request.base.sha }}
      - run: make -C old -j "$(nproc)" && make -C new -j "$(nproc)"
      - run: cargo install --git "$REDRILL_REPOSITORY" redrill-cli --locked
      - run: redrill hunt --server "$SERVER" --baseline-server "../old/$SERVER" --for 10m
        working-directory: new
      # A seed repeats only with the same binary, so the artifact has it too.
      - uses: actions/upload-artifact@v5
        if: failure()
        with:
          name: hunt
          path: |
            new/redrill-hunt
            new/redrill-regressions.toml
            new/${{ env.SERVER }}
