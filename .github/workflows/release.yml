# A tag such as v0.6.0 creates the draft of a release. A maintainer publishes it.
name: release
on:
  push:
    tags: ["v[0-9]*"]
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  checks:
    uses: ./.github/workflows/checks.yml

  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: ubuntu-24.04, target: x86_64-unknown-linux-gnu }
          - { runner: ubuntu-24.04-arm, target: aarch64-unknown-linux-gnu }
          - { runner: macos-15, target: aarch64-apple-darwin }
    runs-on: ${{ matrix.runner }}
    # A release for Linux does not wait for a mend of the one for macOS.
    continue-on-error: ${{ startsWith(matrix.runner, 'macos') }}
    timeout-minutes: 90
    env:
      TARGET: ${{ matrix.target }}
    steps:
      - uses: actions/checkout@v5
      - name: Compare the tag with the version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: .ci/release "$TARGET"
      - if: matrix.target == 'x86_64-unknown-linux-gnu'
        run: |
          .ci/promises shim
          sudo apt-get update
          sudo apt-get install --yes redis-server
      - run: .ci/try-release
      - name: Build and try the container image
        if: runner.os == 'Linux'
        working-directory: dist
        run: |
          docker build --tag redrill --tag "redrill:${GITHUB_REF_NAME#v}" --file ../docs/deploy/release.Dockerfile .
          docker run --rm redrill redrill run debug-sleep-master
          image=redrill-image-$(uname -m).tar.gz
          docker save redrill | gzip >"$image"
          sha256sum "$image" >"$image.sha256"
      - uses: actions/upload-artifact@v5
        with:
          name: ${{ matrix.target }}
          path: dist

  draft:
    needs: [checks, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          path: dist
          merge-multiple: true
      - run: .ci/promises arm-traces
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." dist/*
        env:
          GH_TOKEN: ${{ github.token }}
