#!/bin/bash
# Vaults enforce lifecycle.replicas, and a replica with outdated knowledge can still repair the key.
# shellcheck source=tests/e2e/upgrade/lib.sh
. "$(dirname "$0")/../upgrade/lib.sh"
replicate() { run 0 pleiad key replicate --key "$@"; }

ok "four vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 4
read_ids
ok "a key is created" run 0 pleiad key create --type ed25519 --name release --vault "${id[1]}"
cp .pleiad/keys/release.key early.key
ok "it gets a second replica, which is its limit" replicate release --to "${id[2]}" --update-policy
ok "a descriptor that omits that replica gets no third" \
    fails "knows of replicas at ${id[2]:0:8}" pleiad key replicate --key early.key --to "${id[3]}"

# The second vault hears of neither the hand-over nor the loss.
ok "the first replica is handed over" run 0 pleiad key hand-over --key release --from "${id[1]}" --to "${id[3]}"
stop_vault 3
ok "the second one replaces its lost successor" replicate release --replace "${id[3]}" --to "${id[4]}"
ok "the key is healthy" run 0 pleiad drill --key release
ok "the log has the declaration" run 0 pleiad audit read --key release
ok "with both vaults" prints "replicate to ${id[4]:0:8}; an owner declared the replica gone at ${id[1]:0:8}"
finish
