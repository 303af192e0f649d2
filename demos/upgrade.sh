#!/usr/bin/env bash
# upgrade: a disk key and a signing key survive an upgrade of every vault, and then the loss of one
. "$(dirname "$0")/lib.sh"

app() { pleiad sim run --as billing --measured anchor.json -- pleiad "$@" --anchor anchor.json; }
measure() { pleiad sim measure --as billing --measured anchor.json -- pleiad; }
# vault NUMBER: the first digits of its id.
vault() {
    pleiad dev status --json | /usr/bin/python3 -c 'import json, sys
print(next(v for v in json.load(sys.stdin)["vaults"] if v["number"] == int(sys.argv[1]))["vault_id"][:8])' "$1"
}
# The owner's decision, for one key: stage the new vault build, review it and promote it.
approve() {
    local shown
    quietly pleiad profile stage --key "$1" --vault --name v2 .pleiad/vaults-next.profile
    shown=$(pleiad profile review --key "$1" v2 2>&1)
    quietly pleiad profile promote --key "$1" --yes --seen "$(grep -oP 'seen \K[0-9a-f]{8,}' <<< "$shown" | head -1)" \
        "$(grep -oE '[0-9a-f]{64}' <<< "$shown" | head -1)"
    say "The owner has promoted the new build for $1."
}
application_works() {
    expect 0 'opens with the recovered key' app luks open --test disk.img
    app sign --key release message | cmp -s - signature || die "the signature differs"
    measure | cmp -s - billing.profile || die "the application's measurement has changed"
    say "It makes the same signature, and its measurement is still $(grep -oE '[0-9a-f]{64}' billing.profile | cut -c 1-16)."
}

step "Three vaults hold an application's disk key, 2-of-3, and two of them its signing key"
quietly pleiad dev up --vaults 3
cp .pleiad/anchor.json .
measure > billing.profile
/usr/bin/python3 - "$source_dir/examples/disk.json" << 'END'
import json, sys
policy = json.load(open(sys.argv[1]))
policy["profiles"]["billing-v1"] = json.load(open("billing.profile"))
policy["staging"] = {"by": ["owner/*"]}
json.dump(policy, open("disk.json", "w"))
policy["operations"][0]["allow"] = ["sign", "describe"]
policy["lifecycle"]["replicas"] = 2
json.dump(policy, open("signing.json", "w"))
END
quietly pleiad grant issue --policy disk.json --profile billing-v1 --out grant.json
expect 0 2-of-3 app luks format --grant grant.json -k 2 -n 3 --size 17 disk.img
quietly pleiad key create --type ed25519 --name release --policy signing.json --replicas 2 --vault "$(vault 1)"
echo 'release 1.0' > message
app sign --key release message > signature
application_works

step "Three vaults of a new build start; they receive no key until its owner approves that build"
{ cat "$build/daemons/vaultd/pleiad-vaultd-sim" && echo 2; } > vaultd-2
chmod +x vaultd-2
quietly pleiad dev up --add 3 --program 4=vaultd-2 --program 5=vaultd-2 --program 6=vaultd-2
cp .pleiad/vault-4.profile .pleiad/vaults-next.profile
quietly pleiad vault-list sign
expect 1 TRANSFER_PROFILE pleiad key hand-over --key release --from "$(vault 1)" --to "$(vault 4)"
expect 1 TRANSFER_PROFILE pleiad luks hand-over --from "$(vault 1)" --to "$(vault 4)" disk.img

step "The owner approves it, moves the keys and destroys the old copies, one vault at a time"
approve release
approve disk.img
for old in 1 2 3; do
    move=(--from "$(vault $old)" --to "$(vault $((old + 3)))")
    expect 0 '0 failed' pleiad key hand-over --all "${move[@]}"
    expect 0 '^1 moved' pleiad luks hand-over "${move[@]}" disk.img
    quietly pleiad key hand-over --all "${move[@]}" --destroy-source
    quietly pleiad luks hand-over "${move[@]}" --destroy-source disk.img
    quietly pleiad dev up --successor "$old=$((old + 3))"
done
say "The vaults of the first build are gone."
application_works

step "One of the new vaults is lost"
lost=$(vault 4)
kill -KILL "$(cut -d' ' -f1 .pleiad/run/vault-4.pid)"
application_works

step "An empty vault replaces it: the application reshares its disk key, and the owner replicates the signing key"
quietly pleiad dev up --replace 4 --program 7=vaultd-2
pleiad policy show --key disk.img --json 2> /dev/null |
    /usr/bin/python3 -c 'import json, sys
print(json.dumps(next(v["policy"] for v in json.load(sys.stdin) if "policy" in v)))' > current.json
quietly pleiad grant issue --policy current.json --profile billing-v1 --out new-grant.json
expect 0 'now split 2-of-3' app luks reshare --grant new-grant.json --replace "$lost" disk.img
expect 0 'old shares left: 1,' pleiad luks reshare --retire disk.img
say "That share is in the lost vault, and cannot be combined with the new ones."
expect 0 . pleiad key replicate --key release --replace "$lost" --to "$(vault 7)"
application_works
printf '\nBoth keys have outlived every vault that they were created in.\n'
