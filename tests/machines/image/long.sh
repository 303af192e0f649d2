#!/bin/bash
# Builds the vault image twice from one commit and once from the next, and boots it; see boot.py and cloud.py.
# usage: long.sh [boot | cloud [SCENARIO...]]
cd "$(dirname "$0")/../../.." || exit 1
if [[ $(id -u) != 0 || ! -e /dev/net/tun ]] || ! unshare -mn true 2> /dev/null; then
    printf '%s\n' 'ok - image # SKIP it needs root, namespaces and /dev/net/tun' 1..1
    exit
fi
set -e
export PLEIAD=${PLEIAD:-$PWD/build/gcc/tools/pleiad}
export VAULTD=${VAULTD:-$PWD/build/gcc/daemons/vaultd/pleiad-vaultd}
PATH=$(dirname "$PLEIAD"):$PATH
work=$(mktemp -d "${TMPDIR:-/tmp}/pleiad-images.XXXXXX")
trap 'rm -rf "$work"' EXIT
commit() { git -C "$work/source" -c user.name=test -c user.email=test@example.org commit -q --allow-empty -m "$1"; }
build() { "$1/packaging/build-image" --out "$work/$2" "${@:3}" | sed "s/^/# $2: /"; }
set -o pipefail

git init -q "$work/source"
git ls-files -z -co --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$work/source"
git -C "$work/source" add --all
commit first
build "$work/source" image
git clone -q "$work/source" "$work/another clone"
(umask 077 && TZ=Asia/Tokyo CFLAGS=-O1 TMPDIR=$work build "$work/another clone" again --packages "$work/image/packages.txt")
commit second
build "$work/source" image2
if [[ $1 == cloud ]] && git cat-file -e 'bbe2c74c^{commit}' 2> /dev/null; then
    build "$PWD" released bbe2c74c
fi
IMAGES=$work PYTHONDONTWRITEBYTECODE=1 unshare --mount --net --pid --fork --kill-child --mount-proc \
    "tests/machines/image/${1:-boot}.py" "${@:2}"
