#!/bin/bash
# The margin is the same in a drill of one key, a drill of all, the list and the metrics.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
unset PLEIAD_HOME
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
shows() { run "$1" pleiad "${@:3}" && prints "$2"; }
vault() { cut -c 1-8 .pleiad/vaults | sed -n "$1p"; }
stop() {
    pid=$(pleiad dev status --json | python3 -c "import json, sys; print(json.load(sys.stdin)['vaults'][$1]['vault_pid'])")
    kill "$pid"
    while grep -qs '^State:.[^Z]' "/proc/$pid/status"; do sleep 0.02; done
}
agree() { # KEY MARGIN STATUS-IN-METRICS
    for form in "--key $1" "--all --metrics keys.prom"; do
        # shellcheck disable=SC2086
        pleiad drill $form --json | grep -q "\"margin\":$2,\"name\":\"$1\"" || return
    done
    pleiad key list --json 2> /dev/null | grep -q "\"margin\":$2,\"name\":\"$1\"" &&
        grep -qx "pleiad_key_margin{key=\"$1\",status=\"$3\"} $2" keys.prom
}

ok "three vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 3
echo 'a secret' > secret
pleiad key create --type aes256_gcm --name kek --replicas 1 --vault "$(vault 3)" > /dev/null 2>&1
pleiad wrap --key kek secret > wrapped
pleiad key create --type wrapped_blob --name blob --kek kek wrapped > /dev/null 2>&1
pleiad key create --type ed25519 --name release --replicas 3 --vault "$(vault 1)" > /dev/null 2>&1

ok "a key with one copy is at risk, and passes" shows 0 '^AT RISK: kek: .*its only copy' drill --key kek
ok "also among all" shows 0 '"at_risk":true,.*"name":"kek"' drill --all --json
ok "unlike one with replicas" prints '"at_risk":false,.*"name":"release"'
ok "the list marks it" shows 0 '^kek .* 0 \(at risk\)$' key list
ok "also for programs" shows 0 '"health":"at_risk"' key list --key kek --json

ok "a stored secret is as available as its key-encryption key" agree blob 0 at_risk
pleiad key freeze --key kek > /dev/null 2>&1
ok "so it is unavailable while that is frozen" agree blob -1 unavailable
ok "which the drill names" shows 3 'its key-encryption key is frozen' drill --key blob
ok "a key frozen on request raises no alert" agree kek -1 suspended
pleiad key delete --key kek > /dev/null 2>&1
pleiad key destroy --key kek --yes > /dev/null 2>&1
ok "the secret is lost with its key-encryption key" shows 3 'key-encryption key is destroyed' drill --key blob
ok "also in a drill of all" shows 3 '^UNAVAILABLE: blob.*key-encryption key is destroyed' drill --all
pleiad drill --all --metrics keys.prom > /dev/null
ok "the destroyed key itself raises no alert" grep -q 'key="kek",status="suspended"' keys.prom
rm -f .pleiad/keys/{kek,blob}.*

ok "the first vault of a key is replaced" run 0 pleiad dev up --replace 1
ok "its successor lacks the key, and the other replicas count" agree release 1 degraded
ok "the drill names the remedy" shows 1 'pleiad repair' drill --key release
ok "and the lost copy" prints 'successor has no copy yet'
ok "which the repair restores" run 0 pleiad repair --all
ok "with the margin" agree release 2 ok

pleiad key create --type ed25519 --name short --replicas 2 --vault "$(vault 2)" > /dev/null 2>&1
pleiad key create --type aes256_gcm --name data --replicas 3 > /dev/null 2>&1
spare=$(pleiad drill --key short --json | python3 -c "import json, sys
held = [v['endpoint'] for v in json.load(sys.stdin)['vaults']]
print(next(l.strip().split('@')[1] for l in open('.pleiad/vaults') if l.strip().split('@')[1] not in held))")
stop "$(pleiad dev status --json | python3 -c "import json, sys
print(next(i for i, v in enumerate(json.load(sys.stdin)['vaults']) if '$spare' in v.values()))")"
pleiad key replicate --key short --replicas 3 --update-policy > /dev/null 2>&1
ok "a key with fewer copies than wanted is degraded" agree short 1 degraded
ok "although its vaults are ready" shows 1 '2 of 2 vaults ready.*2 of the 3 copies' drill --key short
pleiad key freeze --key data > /dev/null 2>&1
pleiad key unfreeze --key data > /dev/null 2>&1
pleiad dev up > /dev/null 2>&1
ok "so is one with a change that a vault has not confirmed" shows 1 '^DEGRADED: data: 3 of 3.*unfinished' drill --all
ok "until it is repaired" eval 'run 0 pleiad repair --all && run 0 pleiad drill --all'
echo '{}' > .pleiad/keys/data.key.wanted
ok "a damaged record is reported" shows 1 'wanted state is unreadable' drill --key data
pleiad dev down > /dev/null 2>&1
rm -rf .pleiad

ok "four vaults witness each other" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --witnesses
pleiad key create --type ed25519 --name release --replicas 4 > /dev/null 2>&1
ok "their quorum limits the margin of four replicas" agree release 1 ok
stop 0
ok "one vault less leaves none" agree release 0 degraded
stop 1
ok "without the quorum the key is unavailable" shows 3 '^UNAVAILABLE: release' drill --all
ok "also in the list" shows 3 '^release .* unavailable$' key list
pleiad dev down > /dev/null 2>&1
rm -rf .pleiad

faketime=$(compgen -G '/usr/lib/*/faketime/libfaketimeMT.so.1' | head -1)
LD_PRELOAD=$faketime FAKETIME=-708h DONT_FAKE_MONOTONIC=1 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 2 > /dev/null 2>&1
cp -r .pleiad/authority/collateral old
pleiad dev down > /dev/null 2>&1
find .pleiad/authority/collateral -exec touch -d "-708 hours" {} +
ok "vaults start with renewed collateral" run 0 pleiad dev up
pleiad key create --type ed25519 --name release --replicas 2 > /dev/null 2>&1
mkdir -m 700 desk && tar -C .pleiad -c --exclude=collateral --exclude='*.sock' . | tar -C desk -x
mv old desk/authority/collateral
ok "a folder whose own collateral is about to expire is warned" shows 1 'collateral expires' drill --key release --dir desk
ok "also by a drill of all" shows 1 'collateral expires' drill --all --dir desk
ok "the other folder is not" run 0 pleiad drill --all
finish
