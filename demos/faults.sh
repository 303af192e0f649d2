#!/usr/bin/env bash
# faults: a team works while the simulator injects faults, and the same seed replays it byte for byte
targets=lifetime packages=simulation
. "$(dirname "$0")/lib.sh"
seed=8

# live FILE: runs the history, and keeps its timeline. A broken invariant is shown, and is no failure of this story.
live() {
    "$source_dir/tests/lifetime/lifetime.py" --build "$build" --full --seeds "$seed" --timeline > "$1" 2>&1 || true
    ! grep -q '# SKIP the simulator' "$1" || die "$(sed -n 's/.*# SKIP //p' "$1"); see tests/simulation/README.md"
    grep -q '^# Its trace is ' "$1" || die "the history did not run: $(tail -n 20 "$1")"
}
verdict() { sed -En 's/^(not )?ok 1 - //p; s/^# (Its trace is .*)/\1/p' "$1" | cut -c 1-110 | quote; }

step 'Four vaults, three administrators, two agents and the maintainer work at once'
say 'They are the real programs, under a seeded scheduler. These are the changes (==) and faults (!!), in simulated seconds.'
echo "    \$ tests/lifetime/lifetime.py --full --seeds $seed --timeline"
live first
sed -En 's/^# +([0-9.]+) (==) +(ann|ben|cy) \S+ (.*)/\1 \2 \3 \4/p; s/^# +([0-9.]+) (!!) +([a-z-]+ on=[^(]*|all faults.*).*/\1 \2 \3/p' first |
    sed -E 's/ (when|nth)=.*//' | cut -c 1-110 | sed -n '1,17p; 18,${$p}' | quote
verdict first

step 'The same seed gives the same history again'
live second
verdict second
cmp -s first second || die "the replay differs: $(diff first second | head -n 5)"
say "All $(wc -l < first) lines of the two timelines are equal, and so is every byte that the programs sent each other."
