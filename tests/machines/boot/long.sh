#!/bin/bash
# A machine that boots from a disk whose key is split; see boot.py, raid.py and customer.py.
# This script makes its Debian root.
cd "$(dirname "$0")/../../.." || exit 1
if [[ $(id -u) != 0 || ! -e /dev/net/tun ]] || ! unshare -mn true 2> /dev/null; then
    printf '%s\n' 'ok - boot # SKIP it needs root, namespaces and /dev/net/tun' 1..1
    exit
fi
. tests/machines/packaging/root.sh
set -e

packages='systemd-sysv udev cryptsetup busybox initramfs-tools lz4 e2fsprogs dracut-core dracut-network isc-dhcp-client
    iputils-arping iproute2 procps systemd-boot-efi linux-image-cloud-amd64 libcurl4 ca-certificates lvm2 btrfs-progs kbd
    console-setup mdadm libsodium23'

# Makes build/bootroot, which has everything from Debian, unless it exists with these packages.
boot_root() {
    local root=build/bootroot.new
    [[ -e build/bootroot/.packages && $(< build/bootroot/.packages) == "$packages" ]] && return
    base_root
    rm -rf $root build/bootroot
    cp -a build/debroot $root
    printf 'path-exclude=/usr/share/%s/*\n' doc locale man > $root/etc/dpkg/dpkg.cfg.d/small
    in_root $root sh -ec "dpkg-divert --rename /usr/sbin/update-initramfs; ln -s /bin/true /usr/sbin/update-initramfs
        apt-get -qq update
        apt-get -qq install --no-install-recommends ${packages//$'\n'/}" > build/bootroot.log 2>&1 ||
        { tail -n 5 build/bootroot.log | sed 's/^/# /' && return 1; }
    echo "$packages" > $root/.packages
    mv $root build/bootroot
}

script=boot
[[ ${1-} != raid && ${1-} != customer ]] || { script=$1 && shift; }
boot_root
root=$(mktemp -d "${TMPDIR:-/tmp}/pleiad-boot.XXXXXX")
trap 'rm -rf "$root"' EXIT
cp -a build/bootroot/. "$root"
if [[ $script == customer ]]; then # its simulated hosts run from the build folder
    export PLEIAD=$PWD/build/gcc/tools/pleiad VAULTD=$PWD/build/gcc/daemons/vaultd/pleiad-vaultd-sim
else
    packaging/build-debs > /dev/null
    install_debs "$root" pleiad-luks pleiad-vault pleiad-console > build/bootroot.log 2>&1 ||
        { tail build/bootroot.log && exit 1; }
    export PLEIAD=$root/usr/bin/pleiad VAULTD=$root/usr/sbin/pleiad-vaultd
fi
ROOT=$root PYTHONDONTWRITEBYTECODE=1 \
    unshare --mount --net --pid --fork --kill-child --mount-proc python3 "tests/machines/boot/$script.py" "$@"
