# The image of the worker that lists the contents of images: that of Cratekeeper, and syft. Nodes do not need syft, which has 120 MB.
#
#   docker build --file deploy/container/sbom-worker.Dockerfile --build-arg IMAGE=cratekeeper --tag cratekeeper-sbom .

ARG IMAGE=cratekeeper
ARG SYFT_IMAGE=docker.io/anchore/syft:v1.44.0

FROM ${SYFT_IMAGE} AS syft

FROM ${IMAGE}
COPY --from=syft /syft /usr/bin/syft
# syft has the same license.
COPY LICENSE-APACHE /usr/share/doc/syft/LICENSE
HEALTHCHECK NONE
CMD ["sbom", "worker"]
