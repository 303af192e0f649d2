#!/usr/bin/env bash
# liar.py with these arguments.
set -e
cd "$(dirname "$0")/../.."
ci/meson.py build gcc
b=$PWD/build/gcc
PLEIAD=$b/tools/pleiad KIT=$b/tests/e2e/client_kit LYING=$b/tests/lying/pleiad-vaultd-lying SOURCE=$PWD \
    tests/e2e/liar.py "$@"
