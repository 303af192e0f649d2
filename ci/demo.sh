#!/usr/bin/env bash
# The demo as a test: it ends well, twice in a row, and leaves nothing beside its build. The second run is told to leave
# its vaults, and what it prints to try next is tried, to the end.
cd "$(dirname "$0")/.." || exit 1
before=$(git status --porcelain)
failed=0
verdict() { # name; of the command before
    if [[ $? == 0 ]]; then echo "ok - $1"; else echo "not ok - $1"; failed=1; fi
}

./demo
verdict 'the demo'
said=$(./demo --keep)
verdict 'the demo once more, with --keep'
echo "$said"
sed -n '/To try next/,$s/^    //p' <<< "$said" | bash -ex 2>&1
verdict 'what it prints to try next works'
./demo locksmith
verdict 'the demo of the locksmith'
[[ $(git status --porcelain) == "$before" ]]
verdict 'nothing is left in the tree'
echo 1..5
exit "$failed"
