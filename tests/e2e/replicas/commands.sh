#!/bin/bash
# Replicas of typed keys through the command line, with vaults that stop and return.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
unset PLEIAD_HOME
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
fails() { run "$1" pleiad "${@:3}" && says "$2"; }
shows() { run "$1" pleiad "${@:3}" && prints "$2"; }
json() { python3 -c "import json, sys; j = json.load(open(sys.argv[1])); print($2)" "$1"; }
holder() { json ".pleiad/keys/$1.key" "j['vaults'][$2]['vault_id'][:8]"; }
holders() { test "$(json ".pleiad/keys/$1.key" "len(j['vaults'])")" = "$2"; }
only() { json ".pleiad/keys/$1.key" "json.dumps(dict(j, vaults=[j['vaults'][$2]]))" > only.key; }
stop() {
    pleiad dev status --json > dev.json
    pid=$(json dev.json "[v['vault_pid'] for v in j['vaults'] if v['vault_id'].startswith('$1')][0]")
    kill -KILL "$pid"
    while grep -qs '^State:.[^Z]' "/proc/$pid/status"; do sleep 0.02; done
}
restart() { pleiad dev up > /dev/null 2>&1; }
signs() { run 0 pleiad sign --key "$1" message && cmp -s out signature; }

echo 'a message' > message
ok "three vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 3
ok "more replicas than vaults are refused" \
    fails 3 'no key was created' key create --type ed25519 --name release --replicas 4
ok "a key is created in two vaults" \
    shows 0 'in vaults [0-9a-f]{8}, [0-9a-f]{8};' key create --type ed25519 --name release --replicas 2
ok "only its wanted state lies beside it" test "$(echo .pleiad/keys/*)" = '.pleiad/keys/release.key .pleiad/keys/release.key.wanted'
ok "its name is taken" fails 1 NAME_TAKEN key create --type ed25519 --name release --replicas 2
first=$(holder release 0) second=$(holder release 1)
pleiad sign --key release message > signature
only release 1
ok "the second replica makes the same signature" signs only.key
ok "the policy limits the number" fails 1 TRANSFER_REPLICAS key replicate --key release --replicas 3
ok "an unknown vault is not replaced" fails 1 '0 of the key' key replicate --key release --replace 00000000

ok "a key has one replica by default" run 0 pleiad key create --type aes256_gcm --name kek --vault "$first"
ok "its policy forbids more" fails 1 'update-policy' key replicate --key kek
ok "until the owner changes it" run 0 pleiad key replicate --key kek --to "$second" --update-policy
ok "which can be repeated" run 0 pleiad key replicate --key kek --to "$second" --update-policy
ok "and adds one replica" holders kek 2

# ---- An approval is used once
manager=$(pleiad identity new --json --dir ann | sed 's/.*"owner_spki_sha256":"\([0-9a-f]*\)".*/\1/')
cat > policy.json << EOF
{"pleiad_policy": 1, "salt": "AAAAAAAAAAAAAAAAAAAAAA", "owner_quorum": 1,
 "principals": {"owner": {"me": {"kind": "key", "spki_sha256": "$(printf '%064d' 0)"}},
                "managers": {"ann": {"kind": "key", "spki_sha256": "$manager"}}},
 "operations": [{"id": "use", "allow": ["sign", "rotate"], "to": ["owner/*"],
                 "when": {"approvals": {"of": ["managers/*"], "at_least": 1, "fresh_for": "15m"}}},
                {"id": "look", "allow": ["describe", "list", "read_policy"], "to": ["owner/*"]}],
 "mutability": {"vault_profiles": {"by": ["owner/*"],
                "approvals": {"of": ["managers/*"], "at_least": 1, "fresh_for": "15m"}}}}
EOF
json policy.json "json.dumps(dict(j, lifecycle={'replicas': 1}))" > single.json
guarded=(key create --type ed25519 --name guarded --replicas 2)
as=(--key guarded --as owner --identity client.pem)
approve() {
    rm -f ask.json approved.json
    run 0 pleiad approval request "${as[@]}" --out ask.json "$@" &&
        run 0 pleiad approval sign ask.json --identity ann/owner.pem --yes --out approved.json
}
ok "a policy that rules out replicas is respected" fails 1 /lifecycle/replicas "${guarded[@]}" --policy single.json
ok "a key that needs approvals is not copied without one" fails 1 '1 of 2 replicas.*DENIED' "${guarded[@]}" --policy policy.json --vault "$first"
copy=(key replicate --key guarded --to "$second")
ok "the owner asks for it" run 0 pleiad "${copy[@]}" --request copy.json
ok "a manager signs" run 0 pleiad approval sign copy.json --identity ann/owner.pem --yes --out copy-approved.json
ok "then it is copied" shows 0 "$first, $second" "${copy[@]}" --approval copy-approved.json
ok "a rotation is approved" approve --op rotate
ok "one approval rotates both replicas" shows 0 'version 2$' key rotate "${as[@]}" --approval approved.json
ok "but only once" fails 1 STATEMENT_SPENT key rotate "${as[@]}" --approval approved.json

# ---- The first vault is away
stop "$first"
ok "the key signs without its first vault" signs release
ok "a signature is approved meanwhile" approve --op sign message
ok "a rotation names the replica that lags" fails 3 "behind: $first.*REPLICA_LAGS" key rotate --key kek
pleiad wrap --key kek message > blob
ok "so does a freeze" fails 3 "$first" key freeze --key release
restart
ok "the approval goes to the replica that it names" run 0 pleiad sign "${as[@]}" --approval approved.json message
ok "it is spent there" fails 1 STATEMENT_SPENT sign "${as[@]}" --approval approved.json message
only guarded 0
ok "and is not valid at the other" \
    fails 1 DENIED sign --key only.key "${as[@]:2}" --approval approved.json message
ok "a blob of the new version is unwrapped where it exists" shows 0 'a message' unwrap --key kek blob
ok "the same command catches up" shows 0 'version 2; an unfinished rotation' key rotate --key kek
only kek 0
ok "with the same key" shows 0 'a message' unwrap --key only.key blob
ok "the next command finishes the freeze" run 0 pleiad key replicate --key release
ok "which has reached the first replica" fails 1 'it is frozen' sign --key release message
ok "the key is unfrozen" run 0 pleiad key unfreeze --key release

# ---- A change of policy and a destruction reach a replica late
pleiad policy render --json --key kek > shown.json 2> /dev/null
json shown.json "json.dumps(dict(j[0]['policy'], quotas=[dict(id='few', ops=['wrap'], max=9, per='1d', by='key')]))" > quota.json
stop "$first"
ok "a change of policy names the replica that lags" fails 3 "$first" policy set quota.json --key kek --yes --deadline 1000
restart
ok "a drill reports the difference" shows 1 'policy differs' drill --key kek
ok "the same command catches up" run 0 pleiad policy set quota.json --key kek --yes
ok "then the key is healthy" run 0 pleiad drill --key kek
pleiad key delete --key kek > /dev/null 2>&1
stop "$first"
ok "a destruction names it too" fails 3 "$first" key destroy --key kek --yes
restart
ok "and is completed later" fails 1 "$first.*verified" key destroy --key kek --yes

# ---- The first vault is lost
stop "$first"
cp .pleiad/keys/release.key before.key
replace=(key replicate --key release --replace "$first")
ok "its replica is replaced" shows 0 "in vaults $second, " "${replace[@]}"
third=$(json .pleiad/keys/release.key "j['vaults'][1]['vault_id']")
cp before.key .pleiad/keys/release.key
ok "a copy that no journal names is not adopted" fails 1 KEY_EXISTS "${replace[@]}"
echo "pleiad-replicate-1 0 02 $third" > .pleiad/keys/release.key.replicate
ok "after an interruption the same command finishes" shows 0 "$second, ${third:0:8}$" "${replace[@]}"
ok "creation with a vault away says what is missing" \
    fails 3 '2 of 3 replicas exist.*REPLICA_FEW' key create --type p256 --name web --replicas 3
restart
ok "the same command finishes it" run 0 pleiad key create --type p256 --name web --replicas 3
ok "with three replicas" holders web 3
ok "repeating the replacement changes nothing" shows 0 "$second, ${third:0:8}$" "${replace[@]}"
ok "but freezes the copy that has returned" shows 0 frozen key status --key ".pleiad/keys/release.key.removed-$first"
stop "$second"
ok "the key outlives both vaults that it was created in" signs release
finish
