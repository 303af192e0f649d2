#!/bin/bash
# A signing key and a split key move to vaults of a second build, and outlive the first.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
: "${VAULTD_SIM:?the path of pleiad-vaultd-sim}"
unset PLEIAD_HOME
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
vault() { python3 -c "import json; print(json.load(open('dev.json'))['vaults'][$1 - 1]['$2'])"; }
move() { run "$1" pleiad key hand-over --from "${id[$2]}" --to "${id[$3]}" "${@:4}"; }
refused() { ! pleiad key hand-over --from "${id[$2]}" --to "${id[$3]}" "${@:4}" > out 2> err && says "$1"; }
shown() { grep -oE "$1[0-9a-f]{$2,}" out | grep -oE '[0-9a-f]+$' | head -1; }
approve() {
    run 0 pleiad profile stage --key "$1" --vault --name v2 .pleiad/vaults-next.profile &&
        run 0 pleiad profile review --key "$1" v2 &&
        run 0 pleiad profile promote --key "$1" --yes --seen "$(shown 'seen ' 8)" "$(shown '' 64)"
}
signs() { run 0 pleiad sign --key release secret && cmp -s out signature; }
recovers() { run 0 pleiad key recover --key db && cmp -s out secret; }
# Restores the files as they are when a hand-over is killed after the target has answered.
interrupt() { cp before.key .pleiad/keys/release.key && echo "${id[1]} ${id[3]}" > "$journal"; }
journal=.pleiad/keys/release.key.hand-over

echo 'the secret' > secret
cp "$VAULTD_SIM" second-build && echo 2 >> second-build
ok "two vaults start" run 0 pleiad dev up --vaults 2
ok "a secret is split" run 0 pleiad key split --name db -k 2 -n 2 < secret
ok "two vaults of a second build join" \
    run 0 pleiad dev up --add 2 --program 3=second-build --program 4=second-build
pleiad dev status --json > dev.json
id=('' "$(vault 1 vault_id)" "$(vault 2 vault_id)" "$(vault 3 vault_id)" "$(vault 4 vault_id)")
ok "a signing key is created" run 0 pleiad key create --type ed25519 --name release --vault "${id[1]}"
pleiad sign --key release secret > signature
cp .pleiad/keys/release.key before.key

ok "a build outside the anchor gets nothing" refused "vault ${id[3]:0:8}" 1 3 --key release
cp .pleiad/vault-3.profile .pleiad/vaults-next.profile
ok "a build that the owner has not promoted gets nothing" refused TRANSFER_PROFILE 1 3 --key release
ok "the refusal leaves no journal" test ! -e "$journal"
ok "the key still signs" signs
ok "the owner approves the build for the signing key" approve release
ok "the owner approves the build for the split key" approve db
ok "no vault gets two shares" refused "one of the key's vaults" 1 2 --key db

ok "the signing key moves" move 0 1 3 --key release
ok "it makes the same signature" signs
ok "the source is frozen" eval 'run 0 pleiad key status --key before.key && prints frozen'
interrupt
ok "an unfinished hand-over is not redirected" refused "first repeat" 1 4 --key release
ok "the same command finishes it" move 0 1 3 --key release
ok "the journal is gone" test ! -e "$journal"
ok "the frozen copy is not taken for the key" refused KEY_EXISTS 3 1 --key release

ok "--all moves what is left" eval 'move 0 1 3 --all && prints "^1 moved, 1 already"'
ok "shares of both builds combine" recovers
ok "the second share moves" eval 'move 0 2 4 --all && prints "^1 moved, 0 already.* 1 at neither"'
kill "$(vault 1 vault_pid)" "$(vault 2 vault_pid)"
ok "the secret outlives the first build" recovers
ok "the signing key outlives the first build" signs
finish
