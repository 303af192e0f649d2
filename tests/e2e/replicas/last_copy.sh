#!/bin/bash
# Replicas that differ: what a drill says of them, and that replacing one loses nothing.
# shellcheck source=tests/e2e/upgrade/lib.sh
. "$(dirname "$0")/../upgrade/lib.sh"
shows() { run "$1" pleiad "${@:3}" && prints "$2"; }
holds() { grep -q "\"vault_id\":\"$2" ".pleiad/keys/$1.key"; }
create() { run 0 pleiad key create --type "$1" --name "$2" --vault "${id[1]}" && replicate "$2" --to "${id[2]}" --update-policy; }
replicate() { run 0 pleiad key replicate --key "$@"; }
# only KEY INDEX: prints a descriptor of one replica.
only() {
    python3 -c "import json; j = json.load(open('.pleiad/keys/$1.key'))
print(json.dumps(dict(j, vaults=[j['vaults'][$2]])))"
}

ok "three vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 3
read_ids
ok "keys are created in the first two" eval 'create aes256_gcm kek && create ed25519 release && create ed25519 web'
ok "a descriptor that another command holds is not rewritten" \
    fails DESCRIPTOR_BUSY flock .pleiad/keys/kek.key "$PLEIAD" key replicate --key kek --replace "${id[1]}"

only release 0 > first.key && only release 1 > second.key
pleiad key freeze --key first.key > /dev/null 2>&1
ok "a refusal by the first replica is final" fails 'it is frozen' pleiad sign --key release secret
ok "so a drill calls the key unavailable" shows 3 'earlier replica refuses' drill --key release --min-margin 0
ok "and so does the inventory" shows 3 '^UNAVAILABLE: release' drill --all
pleiad key unfreeze --key first.key > /dev/null 2>&1
pleiad key delete --key second.key > /dev/null 2>&1
ok "a refusal by the second one only degrades it" shows 1 '^DEGRADED' drill --key release
ok "a replica is not removed in favour of a deleted one" \
    fails 'deleted at vault' pleiad key replicate --key release --replace "${id[1]}" --replicas 1

cp .pleiad/keys/web.key moved.key
ok "a replica is handed over" run 0 pleiad key hand-over --key moved.key --from "${id[1]}" --to "${id[3]}"
ok "the old descriptor signs with the other replica" run 0 pleiad sign --key web secret
ok "as its drill says" shows 1 '^DEGRADED' drill --key web
echo "${id[1]} ${id[3]}" > .pleiad/keys/web.key.hand-over
ok "the source of an unfinished hand-over is removed" replicate web --replace "${id[1]}" --replicas 1
ok "and that hand-over can still be aborted" eval \
    "run 0 pleiad key hand-over --key web --from ${id[1]} --to ${id[3]} --abort && no_file '.pleiad/keys/web.key.hand-over'"

stop_vault 2
ok "the last replica that answers is not removed" \
    fails REPLICA_FEW pleiad key replicate --key kek --replace "${id[1]}" --replicas 1
ok "the second replica misses a rotation" run 3 pleiad key rotate --key kek
pleiad wrap --key kek secret > blob
pleiad dev up > /dev/null 2>&1
ln -s .pleiad/keys/kek.key link.key
ok "the first one is replaced" replicate link.key --replace "${id[1]}"
ok "in the file that the link names" eval "test -L link.key && holds kek ${id[3]}"
ok "its newest version is kept" shows 0 'the secret' unwrap --key kek blob
finish
