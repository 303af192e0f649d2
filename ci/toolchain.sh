#!/bin/bash
# Builds the product with conda-forge's newest OpenSSL, with warnings as errors, and runs
# the tests that depend most on OpenSSL. All other libraries are the system's.
# TOOLCHAIN names an existing environment to use; OPENSSL is the version to install.
set -euo pipefail
cd "$(dirname "$0")/.."
if ! command -v micromamba > /dev/null; then
    echo 'ok - current toolchain # SKIP micromamba is not installed'
    exit
fi
out=$PWD/build/toolchain
prefix=${TOOLCHAIN:-$out/env}
mkdir -p "$out/pkgconfig"
[ -d "$prefix" ] || HOME=$out micromamba create -y -q -r "$out/root" -p "$prefix" --override-channels -c conda-forge \
    "openssl${OPENSSL:->=3.4}"

ln -sf "$prefix"/lib/pkgconfig/{libssl,libcrypto}.pc "$out/pkgconfig/"
# Meson's own search path is relative, and does not lead to the library once the simulator has moved the build folder.
[ -f "$out/meson/build.ninja" ] || CC=$(packaging/compiler) PKG_CONFIG_PATH=$out/pkgconfig meson setup "$out/meson" \
    -Dwerror=true -Ddebug=false -Dc_link_args="-Wl,-rpath,$prefix/lib" > "$out/setup.log"

version=$("$prefix/bin/openssl" version | cut -d' ' -f1,2)
mapfile -t product < <(meson introspect --targets "$out/meson" | python3 -c '
import json, os, sys
for target in json.load(sys.stdin):
    if target["installed"]:
        print(os.path.relpath(target["filename"][0], sys.argv[1]))' "$out/meson")
ninja -C "$out/meson" --quiet -k 0 "${product[@]}"
echo "ok - the product builds with $version"
meson test -C "$out/meson" --print-errorlogs crypto tls jwt public_witnesses late_vaults | tail -n 40 | sed 's/^/# /'
echo "ok - its tests pass with $version"
