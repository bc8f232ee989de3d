# Compiles the source. If you have the archive of a release, release.Dockerfile is much faster.
#
#   docker build --tag redrill --file docs/deploy/Dockerfile .
FROM rust:1.100-slim-bookworm AS build
RUN apt-get update && apt-get install --yes --no-install-recommends gcc libc6-dev && rm -rf /var/lib/apt/lists/*
COPY . /redrill
RUN cargo install --path /redrill/scenarios/cli --locked --root /usr/local

FROM debian:bookworm-slim
RUN apt-get update && apt-get install --yes --no-install-recommends ca-certificates && rm -rf /var/lib/apt/lists/*
COPY --from=build /usr/local/bin/redrill /usr/local/bin/redrill
ENTRYPOINT []
CMD ["redrill", "--help"]
