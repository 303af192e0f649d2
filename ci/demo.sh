#!/usr/bin/env bash
# The demo as a test: its stories end well and leave nothing beside the build. With --keep, the commands that a story
# suggests are run too. Each of the two main stories runs with --keep in one tier, and without it in the other (--long).
cd "$(dirname "$0")/.." || exit 1
before=$(git status --porcelain)
failed=0 count=0
verdict() { # name; of the command before
    if [[ $? == 0 ]]; then echo "ok - $1"; else echo "not ok - $1"; failed=1; fi
    count=$((count + 1))
}
plays() { # [STORY]
    said=$(./demo "$@")
    verdict "./demo $*"
    echo "$said"
}
keeps() { # [STORY]
    said=$(./demo "$@" --keep)
    verdict "./demo $* --keep"
    echo "$said"
    next=$(sed -n '/To try next/,$s/^    //p' <<< "$said")
    [[ -n $next ]] && bash -exc "$next" 2>&1
    verdict 'what it prints to try next works'
}
# The build of ./check has every program, which would hide one that the first story forgets to name.
keeps_with_its_own_targets() {
    local alone targets
    alone=$(mktemp -d)
    mapfile -t targets < <(grep -ohE '(tools|daemons/[a-z]+)/pleiad[a-z-]*' demos/lib.sh demos/intro.sh)
    ci/meson.py only "${targets[@]}" && (cd build/gcc && cp --parents "${targets[@]}" "$alone")
    DEMO_BUILD=$alone keeps
    rm -r "$alone"
}

if [[ ${1-} == --long ]]; then
    keeps_with_its_own_targets
    plays tour
    plays faults
else
    plays
    story=$(sed -n '/^ 1  /,$p' <<< "$said") # without what the build prints
    (($(wc -l <<< "$story") <= 43 && $(wc -L <<< "$story") <= 100))
    verdict 'it fits a screen of 100 by 45, with its command and the next prompt'
    [[ -n $story ]] && ! grep -E 'pleiad: |AT RISK|alone can|Notes' <<< "$story"
    verdict 'its only warning is about the lost host'
    keeps tour
    plays locksmith
fi
[[ $(git status --porcelain) == "$before" ]]
verdict 'nothing is left in the tree'
echo "1..$count"
exit "$failed"
