# Builds the image in seconds, from a folder with the archive of a release. It needs BuildKit, Docker's default builder.
#
#   docker build --tag redrill --file docs/deploy/release.Dockerfile dist
FROM scratch AS archive-amd64
ADD redrill-x86_64-unknown-linux-gnu.tar.gz /

FROM scratch AS archive-arm64
ADD redrill-aarch64-unknown-linux-gnu.tar.gz /

FROM archive-$TARGETARCH AS archive

FROM debian:bookworm-slim
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
COPY --from=archive /redrill-*/redrill /usr/local/bin/
COPY --from=archive /redrill-*/LICENSE* /usr/local/share/doc/redrill/
CMD ["redrill", "--help"]
