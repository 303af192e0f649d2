#!/bin/bash
# Drills of split keys, typed keys and a container while vaults stop, and warnings of expiry.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
disk_policy=$(cd "$(dirname "$0")/.." && pwd)/disk.json
source=$(cd "$(dirname "$0")/../../.." && pwd)
unset PLEIAD_HOME
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
shows() { run "$1" pleiad "${@:3}" && prints "$2"; }
drill() { shows "$1" "$2" drill "${@:3}"; }
json() { python3 -c "import json, sys; j = json.load(open(sys.argv[1])); print($2)" "$1"; }
app() { pleiad sim run --as "$1" --measured anchor.json -- "$PLEIAD" "${@:2}" --anchor anchor.json; }
stop() {
    pid=$(json dev.json "j['vaults'][$1]['vault_pid']")
    kill "$pid"
    while grep -qs '^State:.[^Z]' "/proc/$pid/status"; do sleep 0.02; done
}

ok "three vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 3
pleiad dev status --json > dev.json
pleiad identity anchor --out anchor.json
pleiad sim measure --as billing --measured anchor.json -- "$PLEIAD" > billing.profile
json "$disk_policy" "json.dumps(dict(j, quotas=[dict(id='once', ops=['export'], max=1, per='1d', by='key')]))" > disk.json
pleiad grant issue --policy disk.json --set profiles.billing-v1=@billing.profile --out grant.json > /dev/null 2>&1
ok "an application formats a container" run 0 app billing luks format disk.img --size 20 --grant grant.json -k 2 -n 3
ok "the owner splits a key" run 0 pleiad key split --name db --generate 32 -k 2 -n 3
ok "and replicates one" run 0 pleiad key create --type hmac_sha256 --name hook --replicas 3

ok "a split key is healthy" drill 0 '^OK: db: 3 of 3 vaults ready, 2 needed; 1 more may fail' --key db
ok "a typed key too" drill 0 'would mac for this caller' --key hook
ok "the list shows custody and margin" shows 0 'hook .* replicated\(3\) +2' key list
ok "of a split key too" prints 'db .* split\(2 of 3\) +1'
ok "the owner checks the custody of a disk key" drill 0 'not to export for this caller' --key disk.img
ok "but could not recover it" drill 3 '^UNAVAILABLE' --key disk.img --require-access
ok "the application could" run 0 app billing drill --key disk.img --require-access
ok "another build could not" run 3 app other drill --key disk.img
ok "the drills have left its quota untouched" run 0 app billing luks open disk.img --test --linger 5000
ok "a quota that is used up is noticed" run 3 app billing drill --key disk.img
ok "and named" prints 'quota is used up'
ok "an unknown key is not taken for a degraded one" run 3 pleiad drill --key missing
ok "nor is a key of another name" run 3 pleiad drill --key db --name hook
pleiad key freeze --key hook > /dev/null 2>&1
ok "a frozen key is unavailable" drill 3 'it is frozen' --key hook
ok "also in the inventory" drill 3 '^UNAVAILABLE: hook' --all
pleiad key unfreeze --key hook > /dev/null 2>&1

stop 0
ok "with a vault down, a key is degraded" drill 1 'no more may fail' --key db
ok "a margin can be enough" drill 0 '1 more may fail' --key hook --min-margin 1
ok "or too small" drill 1 '"margin":0,.*"status":"degraded".*"error":"NET_CONNECT"' --key db --min-margin 1 --json
ok "the inventory agrees" drill 1 '^DEGRADED: db: 2 of 3' --all
ok "the status warns of its registry entry" eval 'run 3 pleiad key status --key db && says "no valid entry"'
pleiad key rotate --key hook > /dev/null 2>&1
stop 1
ok "with two down, the split key is unavailable" drill 3 '^UNAVAILABLE: db: 1 of 3' --key db
pleiad dev up > /dev/null 2>&1
ok "a replica that missed a rotation does not count" drill 1 'missed a rotation' --key hook
ok "nor in the inventory" drill 1 '^DEGRADED: hook: 2 of 3.*missed a rotation.*pleiad repair' --all
ok "nor in the list" shows 0 'hook .* 1 \(degraded\)' key list
ok "replicating catches it up" run 0 pleiad key replicate --key hook
ok "then it does" drill 0 '2 more may fail' --key hook

ok "the vault list is to expire" run 0 pleiad vault-list sign --days 2
ok "the status warns" eval 'run 0 pleiad key status --key db && says "vault list expires"'
ok "and so does the drill" drill 1 'vault list expires' --key db
ok "also of all keys" drill 1 '^DEGRADED: db.*vault list expires' --all --metrics keys.prom
rules=$(sed -n '/name: pleiad-keys/,$p' "$source/packaging/prometheus/pleiad.rules.yml")
while read -r metric; do
    ok "which writes $metric for the alert rules" grep -q "^${metric}[{ ]" keys.prom
done < <(grep -oE 'pleiad_[a-z_]+' <<< "$rules" | grep -v ^pleiad_maintain_ | sort -u)
ok "metrics that cannot be written are an error" run 3 pleiad drill --all --metrics missing/keys.prom
ok "a vault is replaced" run 0 pleiad dev up --replace 1
ok "the remedy for a disk is one that takes disks" drill 1 'pleiad luks reshare --replace' --key disk.img
finish
