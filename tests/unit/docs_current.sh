#!/bin/sh
# docs_current.sh API_DOCS POLICY_DOCS PLEIAD DOCS [write]: are the documents that are made from
# tables current? `ninja docs` writes them.
api=$1 policy=$2 pleiad=$3 docs=$4 write=${5:-}
new=$(mktemp)
pages=$(mktemp -d)
trap 'rm -rf "$new" "$pages"' EXIT
n=0
bad=0
check() { # FILE COMMAND...
    n=$((n + 1))
    file=$docs/$1
    shift
    "$@" >"$new" || bad=1
    [ -s "$new" ] && [ "$write" = write ] && cat "$new" >"$file"
    if cmp "$new" "$file" >&2; then
        echo "ok $n - ${file##*/}"
    else
        echo "# run: ninja -C build docs"
        echo "not ok $n - ${file##*/}"
        bad=1
    fi
}
check openapi.json "$api" openapi
check openapi-registry.json "$api" registry
check LIMITS.md "$api" limits
check POLICY.md "$policy" "$docs/POLICY.md"
"$(dirname "$0")/man_docs.py" "$pleiad" "$docs/man" "$pages" || bad=1
for page in "$pages"/*; do check "man/${page##*/}" cat "$page"; done
echo "1..$n"
exit $bad
