# Builds the Debian package on Debian 13, and an image that holds it (docs/start/container.md).
ARG DEBIAN_IMAGE=docker.io/library/debian:13-slim
ARG SWIFT_IMAGE=docker.io/library/swift:6.3.1-bookworm

FROM ${SWIFT_IMAGE} AS swift

FROM ${DEBIAN_IMAGE} AS tools
# Podman's cache ignores what a mount holds, so this argument makes it notice another Swift.
ARG SWIFT_IMAGE
# Only Swift's own files are copied, or clang would find Debian 12's linker and headers beside itself.
# With COPY instead of the mount, these 2 GB would be stored twice.
RUN --mount=type=bind,from=swift,source=/usr,target=/mnt mkdir -p /opt/swift/usr && cd /mnt \
    && cp -a --parents bin/swift* bin/clang* bin/lld bin/ld.lld bin/llvm-* include/swift lib/swift lib/swift_static \
        lib/clang lib/libIndexStore.* lib/libLTO.* libexec/swift share/swift share/pm /opt/swift/usr
ENV PATH=/opt/swift/usr/bin:/usr/sbin:/usr/bin
WORKDIR /src
RUN apt-get update -q && apt-get install -y -q --no-install-recommends make
COPY Makefile ./
COPY scripts/make scripts/make
COPY scripts/install-packages.sh scripts/
RUN make packages

FROM tools AS package
COPY Package.swift ./
COPY Benchmarks/profile Benchmarks/profile
COPY Config Config
# Package.swift needs the folders of the tests, although none is built.
COPY Tests Tests
COPY Sources Sources
RUN make build
# These come after the build, so that a change to them does not repeat it.
COPY debian debian
COPY systemd systemd
COPY docs docs
COPY scripts scripts
COPY mkdocs.yml ./
COPY CHANGELOG.md ./
RUN make deb BINARY=.build/release/rfmd

FROM ${DEBIAN_IMAGE}
# With a mount instead of COPY, Podman's cache would keep the previous rfmd.
COPY --from=package /src/rfmd_*.deb /tmp/
# curl is for the health check, nano edits files in the volume, and rfmd loads libmariadb3 for a pull from MySQL or MariaDB.
# The standalone sysusers keeps systemd out. The fixed user id keeps a volume usable by the next image.
# Without /etc/rfmd, every command finds /data/rfmd.yaml.
RUN export DEBIAN_FRONTEND=noninteractive && apt-get update -q \
    && apt-get install -y -q --no-install-recommends ca-certificates curl libmariadb3 nano systemd-standalone-sysusers tini \
    && systemd-sysusers --inline 'u rfmd 10001 "RFM daemon" /data' \
    && apt-get install -y -q --no-install-recommends /tmp/rfmd_*.deb \
    && install -d -o rfmd -g rfmd -m 700 /data \
    && apt-get clean && rm -r /etc/rfmd /tmp/rfmd_*.deb /var/lib/apt/lists/*
COPY --chmod=755 container/health.sh /usr/local/bin/rfmd-health
# A published port does not reach a container's loopback (docs/development/decisions/0101).
ENV RFMD_LISTEN_ALL=1 SWIFT_BACKTRACE=enable=no LANG=C.UTF-8
USER 10001:10001
WORKDIR /data
VOLUME /data
EXPOSE 9470 9472
HEALTHCHECK --interval=15s --timeout=10s --start-period=5m CMD ["rfmd-health"]
# As process 1, rfmd would ignore SIGTERM until it handles that signal, for example during a prompt. Under tini, it ends.
# A core file would put secrets and erased people into the volume.
ENTRYPOINT ["tini", "--", "prlimit", "--core=0", "rfmd"]
CMD ["serve"]
