#!/usr/bin/env bash
# The site's build refuses each kind of broken reference, and names it. It also leaves out a checkout's stray files.
# The test runs on a copy of the sources.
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
refuses 'a picture from the network' SECURITY.md '![Text](https://example.invalid/far.png)' far.png
refuses 'a script from the network' SECURITY.md '<script src="https://example.invalid/far.js"></script>' far.js
refuses 'a style that the theme takes from the network' packaging/site/mkdocs.yml \
    'extra_css: [//example.invalid/far.css]' far.css

# No page links to these files, so the site must show neither their names nor their contents.
mkdir -p .pleiad
for folder in . .pleiad docs docs/guides docs/man; do echo stray-secret >"$folder/stray-secret.pem"; done
result='not ok'
if packaging/build-site >output 2>&1 && ! grep -rl stray-secret build/site >>output; then
    result=ok
fi
echo "$result $((++count)) - the site has none of a checkout's stray files"
[[ $result == ok ]] || sed 's/^/# /' output
echo "1..$count"
