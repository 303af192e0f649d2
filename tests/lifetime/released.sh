#!/usr/bin/env bash
# Shows that the lifetime test can fail: its first check must find the two losses of release 0.2.0.
# It also takes a team of that release, and one each of 0.3.0 to 0.5.0, through the steps of docs/UPGRADING.md.
# usage: released.sh [BIN]    BIN is build/bin of that release; without it, the release is built from git's history.
set -eu
release=bbe2c74c
bin=${1:+$(realpath "$1")}
cd "$(dirname "$0")/../.."
if [[ -z $bin ]]; then
    if ! git cat-file -e "$release^{commit}" 2> /dev/null; then
        echo "ok - the losses of $release # SKIP the history of git lacks that release"
        exit
    fi
    bin=$(tests/lifetime/build_release.sh "$release")/../bin
fi
ci/meson.py build gcc lifetime > /dev/null

build/gcc/tests/simulation/simulate --optional tests/lifetime/upgrade.py 0.2.0 "$bin/pleiad" build/gcc/tools/pleiad

build/gcc/tests/simulation/simulate --optional tests/lifetime/upgrade.py 0.3.0 \
    "$(tests/lifetime/build_release.sh 56b98f55)/tools/pleiad" build/gcc/tools/pleiad

build/gcc/tests/simulation/simulate --optional tests/lifetime/upgrade.py 0.4.0 \
    "$(tests/lifetime/build_release.sh 05ffe1e8)/tools/pleiad" build/gcc/tools/pleiad

build/gcc/tests/simulation/simulate --optional tests/lifetime/upgrade.py 0.5.0 \
    "$(tests/lifetime/build_release.sh 91459db2)/tools/pleiad" build/gcc/tools/pleiad

ninja -C build/release-05ffe1e8/build/gcc daemons/vaultd/pleiad-vaultd > /dev/null
ci/meson.py build gcc daemons/vaultd/pleiad-vaultd > /dev/null
tests/deployment/hosts/upgrade.py build/release-05ffe1e8 build/gcc

ci/meson.py build gcc examples/shop-v2 > /dev/null
tests/deployment/builds/released_library.py "$(tests/lifetime/build_release.sh 56b98f55)" build/gcc

PLEIAD=$PWD/build/gcc/tools/pleiad PYTHONDONTWRITEBYTECODE=1 \
    tests/deployment/threshold/p256.py released "$(tests/lifetime/build_release.sh 05ffe1e8)/tools/pleiad"

tests/lifetime/lifetime.py --programs "$(dirname "$(realpath "$bin/pleiad")")/.." --expect lost tests/lifetime/released

# That release's repair must also leave a tracked descriptor alone.
ci/meson.py build gcc tests/deployment/inventory/overwrite_record > /dev/null
PLEIAD=$PWD/build/gcc/tools/pleiad OVERWRITE_RECORD=$PWD/build/gcc/tests/deployment/inventory/overwrite_record \
    PYTHONDONTWRITEBYTECODE=1 tests/deployment/inventory/records.py "$bin/pleiad"

PLEIAD=$PWD/build/gcc/tools/pleiad PYTHONDONTWRITEBYTECODE=1 \
    tests/integrations/kv/deleted_key.py "$bin/pleiad"

PLEIAD=$PWD/build/gcc/tools/pleiad PYTHONDONTWRITEBYTECODE=1 \
    tests/deployment/inventory/generations.py "$bin/pleiad"

PLEIAD=$PWD/build/gcc/tools/pleiad PYTHONDONTWRITEBYTECODE=1 \
    tests/integrations/logins/older_agent.py "$(tests/lifetime/build_release.sh 56b98f55)/tools/pleiad"

ci/meson.py build gcc tests/client/pleiad-vaultd-witness > /dev/null
PLEIAD=$PWD/build/gcc/tools/pleiad WITNESS_VAULT=$PWD/build/gcc/tests/client/pleiad-vaultd-witness PYTHONDONTWRITEBYTECODE=1 \
    tests/deployment/rebuild/unlinkable.py released "$(tests/lifetime/build_release.sh 05ffe1e8)/tools/pleiad"

# The commands and agents of 0.3.0 keep the invariants that block a release. These seeds are among those that get them.
older=(--search --repeat 0 --released "$(tests/lifetime/build_release.sh 56b98f55)")
tests/lifetime/lifetime.py "${older[@]}" --full --seeds 1010
tests/lifetime/lifetime.py "${older[@]}" --restrictions --seeds 2005
