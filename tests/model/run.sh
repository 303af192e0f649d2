#!/usr/bin/env bash
# The models of start, witnesses, time, rosters and generations: each holds in every state that it can reach, and each planted
# weakness is found. Prints TAP.
set -u
cd "$(dirname "$0")" || exit 1
room=$(mktemp -d)
trap 'rm -rf "$room"' EXIT
here=$PWD
failed=0

# explore MODEL FLAGS...: what spin's search says of it
explore() {
    local model=$1
    shift
    (cd "$room" && rm -f ./* && spin "$@" -a "$here/$model.pml" && gcc -O1 -w -DSAFETY -DCOLLAPSE -DMEMLIM=2000 -o pan pan.c &&
        ./pan -m1000000) 2>&1
}

holds() {
    local out
    out=$(explore "$1")
    if grep -q 'errors: 0' <<<"$out" && ! grep -Eq 'max search depth|out of memory|state [0-9]+, "assert' <<<"$out"; then
        echo "ok - $1: $(sed -n 's/^ *\([0-9.e+]*\) states, stored.*/\1/p' <<<"$out") states, each as it should be"
    else
        failed=1
        printf '%s\n' "$out" | sed 's/^/# /'
        echo "not ok - $1"
    fi
}

# found MODEL WHAT FLAGS...: with this weakness the search ends in that error
found() {
    local model=$1 what=$2 out
    shift 2
    out=$(explore "$model" "$@")
    if grep -q "pan:1: $what" <<<"$out"; then
        echo "ok - $model $*: found"
    else
        failed=1
        printf '%s\n' "$out" | sed 's/^/# /'
        echo "not ok - $model $*: not found"
    fi
}

holds rollback
found rollback 'assertion violated' -DN=3 -DW=2
found rollback 'assertion violated' -DRELEASE_FIRST
found rollback 'assertion violated' -DNO_BOOT_ENTRY
found rollback 'assertion violated' -DFORGETS
holds start
found start 'invalid end state' -DSERVING_ONLY
found start 'invalid end state' -DKNOWING_ONLY
found start 'assertion violated' -DCHATTER
holds time
found time 'assertion violated' -DFLOOR_AS_CEILING
found time 'assertion violated' -DSMALLEST
found time 'assertion violated' -DOLD_HEAD
holds roster
holds generation
found generation 'assertion violated' -DSNAPSHOT_FIRST
found generation 'assertion violated' -DPARTS_LAST
holds lines
exit $failed
