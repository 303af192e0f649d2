#!/usr/bin/env bash
# The console in Chromium, and the terminal's QR code. playwright-core comes from npm, as
# package-lock.json pins it. Arguments select among browser, grants, owners, qr, roster, sealed, shared,
# team, upgrade and waiting.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
if [[ -z ${PLEIAD-} ]]; then
    "$here/../../../ci/meson.py" build gcc >/dev/null
    export PLEIAD=$here/../../../build/bin/pleiad
fi
work=$(mktemp -d)
trap '"$PLEIAD" dev down >/dev/null 2>&1; rm -rf "$work"' EXIT
export PLEIAD_HOME=$work/home
cd "$work"
cp "$here"/package*.json "$here"/*.mjs "$here/forge.py" \
    "$here/../../../examples/notes/policy-passkey.json" "$here/../../../docs/guides/keys-for-each-user.md" .
npm ci --engine-strict --cache cache --no-audit --no-fund --ignore-scripts >/dev/null
(($#)) || set -- browser grants owners qr roster sealed shared team upgrade waiting
for name; do
    if [[ $name == grants || $name == sealed ]]; then # the guide starts the deployment
        export PLEIAD_HOME=$work/$name/.pleiad
        mkdir "$name"
        env -C "$name" node ../grants.mjs "$name"
    else
        export PLEIAD_HOME=$work/home-$name
        deployment=(--sole-owner) folder=.
        [[ $name != @(shared|upgrade|waiting) ]] || deployment=() folder=$name # they write the same files
        "$PLEIAD" dev up "${deployment[@]}" >/dev/null
        mkdir -p "$folder"
        env -C "$folder" node "$work/$name.mjs"
    fi
    "$PLEIAD" dev down >/dev/null
done
