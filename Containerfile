# Runs the demo on any system that has Podman or Docker:
#
#     podman build -t pleiad-demo .              (docker build -f Containerfile -t pleiad-demo .)
#     podman run --rm -t pleiad-demo [STORY]
#
# Its commands have run in a Debian 13 root, but no container engine has built this file.
FROM docker.io/library/debian:13
WORKDIR /src/pleiad
COPY . .
# These are the packages and the programs of every story, so that a container needs no network.
RUN bash -ec '. ci/setup.sh && install_groups build demo locksmith simulation' && apt-get clean
RUN /usr/bin/python3 ci/meson.py programs lifetime tests/lying/pleiad-vaultd-lying
ENTRYPOINT ["./demo"]
