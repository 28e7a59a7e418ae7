# The image of Cratekeeper: one program, its libraries and CA certificates. It has no shell and no package manager, and does not run as
# root. README.md next to this file explains how to build and run it.
#
#   docker build --file deploy/container/Dockerfile --tag cratekeeper .
#
# BINARY=compiled (the default) compiles the source tree in the build context. BINARY=prebuilt uses an existing program: the build context
# is then a directory with `cratekeeper`, and the files of `scripts/write-licenses`.

ARG RUST_IMAGE=rust:1.100-bookworm
# The image contains libraries from here, so use the release of Debian on which the program was linked, such as that of RUST_IMAGE.
ARG BASE_IMAGE=debian:bookworm-slim
ARG BINARY=compiled

FROM ${RUST_IMAGE} AS compiled
RUN apt-get update \
    && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends clang libclang-dev \
    && rm -rf /var/lib/apt/lists/*
WORKDIR /source
COPY . .
# `cratekeeper --version` shows it.
ARG REVISION=
# The builder keeps what cargo has downloaded and compiled, so that later builds compile only changed crates, and not RocksDB.
RUN --mount=type=cache,target=/usr/local/cargo/registry \
    --mount=type=cache,target=/target \
    CRATEKEEPER_COMMIT="$REVISION" \
    cargo build --profile dist --locked --package cratekeeper-server --bin cratekeeper --target-dir /target \
    && scripts/write-licenses /out \
    && cp /target/dist/cratekeeper /out/

FROM scratch AS prebuilt
# Older build contexts lack the SBOM and the notices of the dependencies.
COPY cratekeeper* LICENSE-* /out/

# Buildah 1.28 ignores the default of `ARG` when it chooses the stages to build.
FROM ${BINARY:-compiled} AS binary

FROM ${BASE_IMAGE} AS files
RUN test -s /etc/ssl/certs/ca-certificates.crt || { \
        apt-get update \
        && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends ca-certificates; \
    }
COPY --from=binary /out/ /out/
# `/image` becomes the root directory of the image.
RUN set -eu; \
    mkdir -p /image/etc/ssl/certs /image/etc/cratekeeper /image/usr/bin /image/usr/share/doc/cratekeeper; \
    install -m 0755 /out/cratekeeper /image/usr/bin/cratekeeper; \
    find /out \( -name 'LICENSE-*' -o -name '*.cdx.json' \) -exec install -m 0644 -t /image/usr/share/doc/cratekeeper {} +; \
    libraries="$(ldd /out/cratekeeper | grep -o '/[^ ]*')"; \
    packages=ca-certificates; \
    for library in $libraries; do \
        cp --dereference --parents "$library" /image/; \
        packages="$packages $(dpkg --search "$(readlink -f "$library")" "$library" 2>/dev/null | head -n 1 | cut -d : -f 1)"; \
    done; \
    for package in $packages; do \
        if [ -e "/usr/share/doc/$package/copyright" ]; then \
            install -D --mode 0644 "/usr/share/doc/$package/copyright" "/image/usr/share/doc/$package/copyright"; \
        fi; \
    done; \
    cp --dereference /etc/ssl/certs/ca-certificates.crt /image/etc/ssl/certs/; \
    echo 'root:x:0:0:root:/:/nonexistent' > /image/etc/passwd; \
    echo 'nonroot:x:65532:65532:Cratekeeper:/var/lib/cratekeeper:/nonexistent' >> /image/etc/passwd; \
    echo 'root:x:0:' > /image/etc/group; \
    echo 'nonroot:x:65532:' >> /image/etc/group; \
    echo 'hosts: files dns' > /image/etc/nsswitch.conf; \
    install -d -m 1777 /image/tmp; \
    install -d -m 0755 /image/var/lib; \
    install -d -m 0750 -o 65532 -g 65532 /image/var/lib/cratekeeper; \
    find /image -exec touch --no-dereference --date=@0 {} +; \
    chroot /image /usr/bin/cratekeeper --version

FROM scratch
ARG VERSION=unknown
ARG REVISION=unknown
ARG CREATED=1970-01-01T00:00:00Z
ARG SOURCE=
LABEL org.opencontainers.image.title="cratekeeper" \
      org.opencontainers.image.description="A private registry for Rust, JavaScript, Python, Java, Go, Ruby, container images and plain files" \
      org.opencontainers.image.licenses="MIT OR Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}" \
      org.opencontainers.image.created="${CREATED}" \
      org.opencontainers.image.source="${SOURCE}"
COPY --from=files /image/ /
USER 65532:65532
WORKDIR /var/lib/cratekeeper
VOLUME ["/var/lib/cratekeeper"]
EXPOSE 8080/tcp 8081/tcp 9090/tcp
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=6s --start-period=60s --retries=3 CMD ["/usr/bin/cratekeeper", "healthcheck"]
ENTRYPOINT ["/usr/bin/cratekeeper"]
CMD ["serve"]
