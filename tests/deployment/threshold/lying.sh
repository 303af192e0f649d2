#!/bin/bash
# Starts four vaults for test_lying.c, of which the last is tests/lying.
set -u
: "${PLEIAD:?the path of the pleiad command}" "${SDK_TEST:?the path of test_lying}" "${LYING:?the lying vault}"
work=$(mktemp -d "${TMPDIR:-/tmp}/pleiad-test.XXXXXX") || exit 99
export PLEIAD_HOME=$work/home LIAR_ID='' FIRST_PID='' SECOND_PID='' THIRD_PID=''
trap 'kill -CONT "$FIRST_PID" "$SECOND_PID" "$THIRD_PID" 2> /dev/null; "$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
cd "$work" && "$PLEIAD" dev up --sole-owner --replicas 1 --threshold 1 --program "4=$LYING" > /dev/null || exit 99
"$PLEIAD" identity anchor --profile home/vaults.profile --profile home/vault-4.profile --out anchor.json > /dev/null || exit 99
read -r LIAR_ID FIRST_PID SECOND_PID THIRD_PID < <("$PLEIAD" dev status --json | python3 -c "import json, sys
*honest, liar = json.load(sys.stdin)['vaults']
print(liar['vault_id'], *(vault['vault_pid'] for vault in honest))")
"$SDK_TEST"
