#!/bin/bash
# Starts two vaults for test_sdk.c.
set -u
: "${PLEIAD:?the path of the pleiad command}" "${SDK_TEST:?the path of test_sdk}"
work=$(mktemp -d "${TMPDIR:-/tmp}/pleiad-test.XXXXXX") || exit 99
export PLEIAD_HOME=$work/home
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
cd "$work" && "$PLEIAD" dev up --sole-owner --replicas 1 --threshold 1 --vaults 2 > /dev/null || exit 99
"$SDK_TEST"
