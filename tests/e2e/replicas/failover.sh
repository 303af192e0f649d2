#!/bin/bash
# Starts two vaults for test_failover.c.
set -u
: "${PLEIAD:?the path of the pleiad command}" "${SDK_TEST:?the path of test_failover}"
work=$(mktemp -d "${TMPDIR:-/tmp}/pleiad-test.XXXXXX") || exit 99
export PLEIAD_HOME=$work/home FIRST_ID='' FIRST_PID='' SECOND_PID=''
trap 'kill -CONT "$FIRST_PID" "$SECOND_PID" 2> /dev/null; "$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
cd "$work" && "$PLEIAD" dev up --sole-owner --replicas 1 --threshold 1 --vaults 2 > /dev/null || exit 99
read -r FIRST_ID FIRST_PID SECOND_PID < <("$PLEIAD" dev status --json | python3 -c "import json, sys
first, second = json.load(sys.stdin)['vaults']
print(first['vault_id'], first['vault_pid'], second['vault_pid'])")
"$SDK_TEST"
