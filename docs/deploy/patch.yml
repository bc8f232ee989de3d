# For a repository of Redis or Valkey: fails if a pull request breaks the cluster in a way that its base does not.
# Fill in the two values under `env`: pull requests from forks cannot read the variables of a repository.
# redrill is compiled once, and then comes from the cache.
name: cluster hunt
on:
  pull_request:
  # Pull requests cannot read the caches of each other, but they can read that of the default branch.
  push:
    branches: [unstable]
env:
  REDRILL_REPOSITORY: "" # the address from which you clone redrill
  REDRILL_COMMIT: "" # the commit to use
  SERVER: src/valkey-server
jobs:
  install:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/cache/restore@v4
        id: cache
        with:
          path: ~/.cargo/bin/redrill
          key: redrill-${{ runner.os }}-${{ runner.arch }}-${{ env.REDRILL_COMMIT }}
      - if: steps.cache.outputs.cache-hit != 'true'
        run: cargo install --git "$REDRILL_REPOSITORY" --rev "${REDRILL_COMMIT:?}" redrill-cli --locked
      - if: steps.cache.outputs.cache-hit != 'true'
        uses: actions/cache/save@v4
        with:
          path: ~/.cargo/bin/redrill
          key: ${{ steps.cache.outputs.cache-primary-key }}
  hunt:
    if: github.event_name == 'pull_request'
    needs: install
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
      - uses: actions/cache/restore@v4
        with:
          path: ~/.cargo/bin/redrill
          key: redrill-${{ runner.os }}-${{ runner.arch }}-${{ env.REDRILL_COMMIT }}
          fail-on-cache-miss: true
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
