# A hunt in four parallel jobs, every night. The artifact `hunt` has the merged result. The variable
# REDRILL_REPOSITORY of your repository is the address from which you clone redrill,
# and REDRILL_COMMIT is the commit to use. It is compiled once, and then comes from the cache.
name: hunt
on:
  schedule:
    - cron: "0 2 * * *"
env:
  REDRILL_REPOSITORY: ${{ vars.REDRILL_REPOSITORY }}
  REDRILL_COMMIT: ${{ vars.REDRILL_COMMIT }}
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
  part:
    needs: install
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4]
    env:
      REDRILL_SHARD: ${{ matrix.part }}/4
    steps:
      - uses: actions/checkout@v5
      - uses: actions/cache/restore@v4
        with:
          path: ~/.cargo/bin/redrill
          key: redrill-${{ runner.os }}-${{ runner.arch }}-${{ env.REDRILL_COMMIT }}
          fail-on-cache-miss: true
      # 102 means that something was found. The merge reports it; any other code is a failure of this part.
      - run: redrill hunt mine.toml --for 10m --out part-${{ matrix.part }} || [ $? -eq 102 ]
      - uses: actions/upload-artifact@v5
        with:
          name: part-${{ matrix.part }}
          path: part-${{ matrix.part }}
  merge:
    needs: part
    runs-on: ubuntu-latest
    steps:
      - uses: actions/cache/restore@v4
        with:
          path: ~/.cargo/bin/redrill
          key: redrill-${{ runner.os }}-${{ runner.arch }}-${{ env.REDRILL_COMMIT }}
          fail-on-cache-miss: true
      - uses: actions/download-artifact@v5
      # The job fails if the hunt found something new, or if a part is missing.
      - run: redrill merge part-* --out all
      - uses: actions/upload-artifact@v5
        if: always()
        with:
          name: hunt
          path: |
            all
            part-*
