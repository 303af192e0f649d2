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

# passes NAME COMMAND...
passes() {
    local result=ok
    "${@:2}" >output 2>&1 || result='not ok'
    echo "$result $((++count)) - $1"
    [[ $result == ok ]] || sed 's/^/# /' output
}

prints_usage() { rm -rf build/site && packaging/build-site --help | grep ^usage: && [[ ! -e build/site ]]; }
site_is_clean() { packaging/build-site && ! grep -rl stray-secret build/site && ! find build/site | grep stray-secret; }
sources_are_clean() { packaging/list-sources >listed && grep -qx README.md listed && ! grep stray-secret listed; }
installation_is_clean() {
    rm -rf build/stray && CC=$(packaging/compiler) meson setup build/stray -Dtests=false -Dbenchmarks=false >listed &&
        meson introspect build/stray --installed --indent >listed && grep -qF examples/billing.c listed &&
        ! grep stray-secret listed && ! grep -n '^ *install_subdir' packaging/meson.build
}

leaves_out_strays() {
    passes "$1, the site has no stray file" site_is_clean
    passes "$1, the packages' sources have none" sources_are_clean
    passes "$1, an installation has none" installation_is_clean
    refuses "$1, a link to a private key" SECURITY.md '[Text](.pleiad/identity.pem)' identity.pem
}

passes '--help prints the usage, and builds nothing' prints_usage

# The site must show neither the names nor the contents of these files, although a page links to examples/.
printf '\n[Text](examples)\n' >>SECURITY.md
git init -q && git add -A && mv .git .hidden
folders=(. docs docs/guides docs/man examples include/pleiad packaging/{gramine,prometheus,site/theme,systemd})
for folder in "${folders[@]}"; do
    mkdir -p "$folder"/{.pleiad,ben}
    for file in {.pleiad,ben}/{identity.pem,stray-secret} stray-secret.pem; do echo stray-secret >"$folder/$file"; done
done
leaves_out_strays 'without git'

mv .hidden .git
for folder in "${folders[@]}"; do echo stray-secret | tee "$folder"/stray-secret.{txt,md} >"$folder/stray-secret.1"; done
leaves_out_strays 'in a checkout'
echo "1..$count"
