# shellcheck shell=bash
# Clean Debian roots for tests that install Pleiad. Sourced from the root of the tree, as root.

# in_root DIR COMMAND...: runs it there in namespaces of its own, which end with it.
in_root() {
    # shellcheck disable=SC2016 # the inner shell expands them
    unshare --mount --pid --fork --kill-child sh -ec \
        'mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"; exec chroot "$0" "$@"' "$1" \
        /usr/bin/env -i HOME=/root DEBIAN_FRONTEND=noninteractive \
        PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "${@:2}"
}

# base_root: makes build/debroot, a minimal Debian of this machine's release and from its mirror, unless it exists.
base_root() {
    local mirror release
    [[ -e build/debroot/etc/debian_version ]] && return
    release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
    # shellcheck disable=SC2016 # a field of apt's
    mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Codename: $release" | sed -n 1p)
    [[ -n $mirror ]] || { echo "# apt knows no mirror of Debian $release; run apt-get update" && return 1; }
    rm -rf build/debroot.new
    mkdir -p build
    unshare --mount debootstrap --variant=minbase "$release" build/debroot.new "$mirror" > build/debroot.log 2>&1 ||
        { tail -n 5 build/debroot.log | sed 's/^/# /' && return 1; }
    # As in an ordinary installation, apt also knows the security updates. Debian 12 has Clang 22 only there.
    apt-get indextargets --format "deb \$(REPO_URI) $release-security main" 'Origin: Debian' \
        "Codename: $release-security" | sed -n 1p >> build/debroot.new/etc/apt/sources.list
    printf '#!/bin/sh\nexit 101\n' > build/debroot.new/usr/sbin/policy-rc.d
    chmod +x build/debroot.new/usr/sbin/policy-rc.d
    echo force-unsafe-io > build/debroot.new/etc/dpkg/dpkg.cfg.d/unsafe-io
    mv build/debroot.new build/debroot
}

# install_debs DIR PACKAGE...: installs these into a root, from build/debs where Pleiad has them, else from Debian.
install_debs() {
    mkdir -p "$1/srv/debs"
    cp build/debs/*.deb "$1/srv/debs/"
    (cd "$1/srv/debs" && dpkg-scanpackages . > Packages 2> /dev/null)
    echo 'deb [trusted=yes] file:/srv/debs ./' > "$1/etc/apt/sources.list.d/pleiad.list"
    in_root "$1" apt-get -qq update && in_root "$1" apt-get -qq install --no-install-recommends "${@:2}"
}
