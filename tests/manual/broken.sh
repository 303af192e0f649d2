#!/usr/bin/env bash
# The site's build refuses each kind of broken reference, and names it. It runs on a copy of the sources.
set -u
copy=$(mktemp -d)
trap 'rm -rf "$copy"' EXIT
cd "$(dirname "$0")/../.." && tar c --exclude=./build --exclude=./.git . | tar x -C "$copy" && cd "$copy" || exit 1
count=0

# refuses NAME FILE LINE WORD: with LINE appended to FILE, the build fails with a message that has WORD.
refuses() {
    local result='not ok'
    rm -f saved
    [[ ! -e $2 ]] || cp "$2" saved
    printf '\n%s\n' "$3" >>"$2"
    if ! packaging/build-site >output 2>&1 && grep -qF "$4" output; then
        result=ok
    fi
    echo "$result $((++count)) - $1"
    [[ $result == ok ]] || sed 's/^/# /' output
    rm "$2"
    [[ ! -e saved ]] || mv saved "$2"
}

refuses 'a link to a missing file' SECURITY.md '[Text](no-such-file)' no-such-file
refuses 'a link to a missing heading' SECURITY.md '[Text](README.md#no-such-heading)' no-such-heading
refuses 'a page that the index lacks' docs/UNLISTED.md '# Unlisted' UNLISTED
refuses 'a reference to a missing manual page' docs/man/pleiad-dev.1 '.Xr pleiad-absent 1' pleiad-absent
echo "1..$count"
