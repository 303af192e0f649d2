#!/bin/bash
# The independent FROST of @noble/curves, which package-lock.json pins, aggregates our signature shares.
# Needs the npm registry. Usage: noble.sh PRINT_SHARES
set -eo pipefail
if ! command -v npm > /dev/null; then
    printf '1..1\nok 1 - noble # SKIP there is no npm on PATH\n'
    exit
fi
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d "${TMPDIR:-/tmp}/pleiad-test.XXXXXX")
trap 'rm -rf "$work"' EXIT
cp "$here"/package.json "$here"/package-lock.json "$here"/noble.mjs "$work"
(cd "$work" && npm ci --engine-strict --cache cache --no-audit --no-fund --ignore-scripts >&2)
"$1" | node "$work/noble.mjs"
