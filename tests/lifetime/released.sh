#!/usr/bin/env bash
# The tests with the real programs of earlier releases, which are built from git's history: the steps of
# docs/UPGRADING.md under load, and the way out of sealed vaults.
set -eu
cd "$(dirname "$0")/../.."
export PYTHONDONTWRITEBYTECODE=1
if ! git cat-file -e 'ecad2fab^{commit}' 2> /dev/null; then
    echo 'ok - the update from 0.6.0 # SKIP the history of git lacks that release'
    exit
fi
last=$(tests/lifetime/build_release.sh ecad2fab)
older=$(tests/lifetime/build_release.sh 91459db2)
ci/meson.py build gcc lifetime daemons/vaultd/pleiad-vaultd > /dev/null
ninja -C "$last" daemons/vaultd/pleiad-vaultd > /dev/null

simulate=(build/gcc/tests/simulation/simulate --optional)
"${simulate[@]}" tests/lifetime/upgrade.py "$last/tools/pleiad" build/gcc/tools/pleiad
"${simulate[@]}" tests/lifetime/sealed_exit.py customer "$last" build/gcc
"${simulate[@]}" tests/lifetime/sealed_exit.py older "$older" "$last" build/gcc
tests/deployment/hosts/upgrade.py "$last/../.." build/gcc

# The release's commands and agents keep the invariants that block a release. These seeds are among those that get them.
mixed=(--search --repeat 0 --released "$last")
tests/lifetime/lifetime.py "${mixed[@]}" --full --seeds 1010
tests/lifetime/lifetime.py "${mixed[@]}" --restrictions --seeds 2005
