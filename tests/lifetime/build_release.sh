#!/usr/bin/env bash
# Builds the programs of an earlier release from git's history, and prints its build folder.
# usage: build_release.sh COMMIT
set -eu -o pipefail
cd "$(dirname "$0")/../.."
tree=$PWD/build/release-$1
mkdir -p "$tree"
git archive "$1" | tar -x -C "$tree"
# Releases up to 0.5.0 were written for Debian's gcc.
[[ -e $tree/packaging/compiler ]] || PATH=/usr/bin:$PATH
CHECK_WERROR=1 "$tree/ci/meson.py" programs >&2 # with that, 0.3.0 omits debug information
echo "$tree/build/gcc"
