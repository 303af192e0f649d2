#!/bin/bash
# A kept BIP-32 child needs a right of its own, and shows in its parent's log and attestation.
# shellcheck source=tests/e2e/import/common.sh
. "$(dirname "$0")/common.sh"
trust=(--anchor anchor.json --dev-root .pleiad/authority/root.pem --collateral .pleiad/authority/collateral)
pleiad identity anchor --out anchor.json
attested() { pleiad key attest --key "$1" > "$1.att" && run "$2" pleiad key verify-attestation "${trust[@]}" "${@:3}" "$1.att"; }
# sealed OPERATIONS: a policy that allows these and one signature a day.
sealed() {
    echo '{"pleiad_policy": 1, "principals": {"owner": {"me": {"kind": "key"}}},
      "operations": [{"id": "use", "to": ["owner/*"], "allow": ["sign", "describe", '"$1"']}],
      "quotas": [{"id": "daily", "ops": ["sign"], "max": 1, "per": "1d", "by": "key"}],
      "lifecycle": {"sealed": true}, "mutability": {}}'
}

ok "a wallet is created" run 0 pleiad key create --type bip32_seed --name wallet
ok "a keep that fails" run 1 pleiad derive --key wallet --path 44/x --name typo
ok "and a plain derive" run 0 pleiad derive --key wallet --path m/0h
ok "leave its attestation as it was" attested wallet 0 --require-generated
ok "with no child" prints '^Children kept +no'
ok "the default policy lets the owner keep one" run 0 pleiad derive --key wallet --path m --name twin --type bip32_seed
ok "the parent's log is read" run 0 pleiad audit read --key wallet
ok "and has that entry" prints 'a derived key was kept as a key of its own'
ok "the child is destroyed" eval 'run 0 pleiad key delete --key twin && run 0 pleiad key destroy --key twin --yes'
ok "the parent still fails the requirement" attested wallet 1 --require-generated
ok "for that reason" says 'derived from it was kept'
ok "its report" attested wallet 0
ok "says so" eval "prints '^Children kept +yes' && prints '^Can move +YES: .*kept'"

ok "another wallet has two replicas" run 0 pleiad key create --type bip32_seed --name shared --replicas 2
ok "its report" attested shared 0
ok "cannot speak for the other replica" prints '^Children kept +unknown'

sealed '"derive"' > old.json && sealed '"derive", "keep"' > new.json
ok "sealed wallets are created" eval 'run 0 pleiad key create --type bip32_seed --name old --policy old.json &&
    run 0 pleiad key create --type bip32_seed --name new --policy new.json'
ok "derive alone keeps no child there" refused 1 'would evade its seal' derive --key old --path m/0h --name a
ok "a rule for keep does" run 0 pleiad derive --key new --path m/0h --name b
finish
