#!/usr/bin/env bash
# The models of start, witnesses, time, rosters, generations and holds: each holds in every state that it can reach, and
# each planted weakness is found. Prints TAP.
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
    out=$(explore "$@")
    if grep -q 'errors: 0' <<<"$out" && ! grep -Eq 'max search depth|out of memory|state [0-9]+, "assert' <<<"$out"; then
        echo "ok - $*: $(sed -n 's/^ *\([0-9.e+]*\) states, stored.*/\1/p' <<<"$out") states, each as it should be"
    else
        failed=1
        printf '%s\n' "$out" | sed 's/^/# /'
        echo "not ok - $*"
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
holds numbered
holds numbered -DNARROWS
for weakness in NO_RELATIVES ANY_HEIR NO_REVIEW; do
    found numbered 'assertion violated' "-D$weakness"
    found numbered 'assertion violated' "-D$weakness" -DNARROWS
done
found numbered 'assertion violated' -DUNNUMBERED
found numbered 'assertion violated' -DONLY_ACTIVE
while read -r first second liar bug; do
    flags=("-DFIRST=$first" "-DSECOND=$second" "-DLIAR=$liar" "-DBUG=${bug:-0}")
    if [ -z "$bug" ]; then holds holds "${flags[@]}"; else found holds 'assertion violated' "${flags[@]}"; fi
done <<'CASES'
PLAIN PLAIN 3
LEAVE LIFT 3
LEAVE REPLACE 3
LEAVE REPLACE 9
REPLACE LEAVE 0
RECOVER LEAVE 9
PLAIN PLAIN 3 NO_COMPARISON
PLAIN PLAIN 3 NO_OVERTAKING
PLAIN PLAIN 3 TWO_ACKS
PLAIN PLAIN 3 LIST_ALONE
PLAIN PLAIN 3 ANY_SERIAL
PLAIN LIFT 3 NO_DISCARD
LEAVE REPLACE 9 NO_LIST
LEAVE REPLACE 9 BY_CHAIN
REPLACE PLAIN 3 NO_OLD_WITNESSES
REPLACE PLAIN 3 PLAIN_READ
REPLACE PLAIN 3 REMOVED_SERVES
REPLACE PLAIN 3 UNFINISHED
RECOVER PLAIN 9 INCOMPLETE
REPLACE LIFT 9 REACH
CASES
exit $failed
