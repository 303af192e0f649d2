#!/usr/bin/env bash
# The search of the release tier: 150 short histories, and a few long ones of each kind. README.md says which failures
# block a release. With CHECK_FULL=1, it draws many more, and gives some the clients of release 0.3.0.
cd "$(dirname "$0")/../.." || exit 1
ci/meson.py build gcc lifetime || exit 1
status=0
search() { tests/lifetime/lifetime.py --search --resume "$@" || status=1; }

if [[ -z ${CHECK_FULL-} ]]; then
    search --seeds 1-150
    search --seeds 1001-1022 --full --repeat 0 # twice for each kind of fault, once with an even seed
    search --seeds 2001-2006 --restrictions --repeat 0
    search --seeds 1-4 --requests --repeat 0
    search --seeds 3001-3004 --builds --repeat 0
    search --seeds 4001-4004 --disasters --repeat 0
    search --seeds 5001-5011 --upkeep --repeat 0
    search --seeds 6051-6150 --customers --repeat 0
else
    released=$(tests/lifetime/build_release.sh ecad2fab) || exit 1
    search --seeds 1-1000
    search --seeds 1001-2000 --full --released "$released"
    search --seeds 2001-2300 --restrictions --released "$released"
    search --seeds 1-200 --requests
    search --seeds 3001-3200 --builds
    search --seeds 4001-4200 --disasters
    search --seeds 5001-5200 --upkeep
    search --seeds 6001-6400 --customers
    search --seeds 7001-7588 --undo
fi
exit "$status"
