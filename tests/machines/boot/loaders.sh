#!/bin/bash
# Predictions against real boots by GRUB, systemd-boot and the firmware; see loaders.py. This script makes the root.
cd "$(dirname "$0")/../../.." || exit 1
if [[ $(id -u) != 0 || ! -e /dev/net/tun ]] || ! unshare -mn true 2> /dev/null; then
    printf '%s\n' 'ok - loaders # SKIP it needs root, namespaces and /dev/net/tun' 1..1
    exit
fi
if ! grep -qx VERSION_CODENAME=bookworm /etc/os-release; then # the guest runs the programs that were built here
    printf '%s\n' "ok - loaders # SKIP only Debian 12's boot loaders are predicted" 1..1
    exit
fi
. tests/machines/packaging/root.sh
set -e

packages="grub-efi-amd64 grub-efi-amd64-signed shim-signed efibootmgr systemd systemd-boot busybox-static fdisk dosfstools
    e2fsprogs cryptsetup-bin libsodium23 libnghttp2-14 libsecp256k1-1 libtss2-esys-3.0.2-0 libtss2-rc0 libtss2-tctildr0
    libtss2-tcti-device0"

# Makes build/loaderroot, with these packages and the oldest and newest kernels of Debian 12, unless it exists.
loader_root() {
    local root=build/loaderroot.new
    [[ -e build/loaderroot/.packages && $(< build/loaderroot/.packages) == "$packages" ]] && return
    base_root
    rm -rf $root build/loaderroot
    cp -a build/debroot $root
    printf 'path-exclude=/usr/share/%s/*\n' doc locale man > $root/etc/dpkg/dpkg.cfg.d/small
    # shellcheck disable=SC2016 # the inner shell expands them
    in_root $root sh -ec 'dpkg-divert --rename /usr/sbin/update-initramfs; ln -s /bin/true /usr/sbin/update-initramfs
        apt-get -qq update
        kernels=$(apt-cache pkgnames linux-image-6.1. | grep "[0-9]-cloud-amd64$" | sort -V | sed -n "1p;\$p")
        apt-get -qq install --no-install-recommends $0 $kernels
        apt-get clean; rm -r /var/lib/apt/lists' "$packages" > build/loaderroot.log 2>&1 ||
        { tail -n 5 build/loaderroot.log | sed 's/^/# /' && return 1; }
    echo "$packages" > $root/.packages
    mv $root build/loaderroot
}

loader_root
root=$(mktemp -d "${TMPDIR:-/tmp}/pleiad-loaders.XXXXXX")
trap 'rm -rf "$root"' EXIT
cp -a build/loaderroot/. "$root"
ROOT=$root PLEIAD=$PWD/build/gcc/tools/pleiad VAULTD=$PWD/build/gcc/daemons/vaultd/pleiad-vaultd \
    PYTHONDONTWRITEBYTECODE=1 unshare --mount --net --pid --fork --kill-child --mount-proc \
    python3 tests/machines/boot/loaders.py "$@"
