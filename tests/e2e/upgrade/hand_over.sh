#!/bin/bash
# A signing key and a split key move to vaults of a second build, and outlive the first.
# shellcheck source=tests/e2e/upgrade/lib.sh
. "$(dirname "$0")/lib.sh"
: "${VAULTD_SIM:?the path of pleiad-vaultd-sim}"
hand_over() { pleiad key hand-over --from "${id[$1]}" --to "${id[$2]}" "${@:3}"; }
move() { run 0 hand_over "$@"; }
refused() { fails "$1" hand_over "${@:2}"; }
shown() { grep -oE "$1[0-9a-f]{$2,}" out | grep -oE '[0-9a-f]+$' | head -1; }
approve() {
    run 0 pleiad profile stage --key "$1" --vault --name v2 .pleiad/vaults-next.profile &&
        run 0 pleiad profile review --key "$1" v2 &&
        run 0 pleiad profile promote --key "$1" --yes --seen "$(shown 'seen ' 8)" "$(shown '' 64)"
}
signs() { run 0 pleiad sign --key release secret && cmp -s out signature; }
# Restores the files as they are when a hand-over is killed after the target has answered.
interrupt() { cp before.key .pleiad/keys/release.key && echo "${id[1]} ${id[3]}" > "$journal"; }
journal=.pleiad/keys/release.key.hand-over
# ann_signs FROM TO OPTION...: the manager approves that step of guarded.key, in approved.json.
ann_signs() {
    rm -f ask.json approved.json
    move "$@" --key guarded.key --request ask.json &&
        run 0 pleiad approval sign ask.json --identity ann/owner.pem --yes --out approved.json
}
approved=(--key guarded.key --approval approved.json)

cp "$VAULTD_SIM" second-build && echo 2 >> second-build
ok "two vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --vaults 2
ok "a secret is split" run 0 pleiad key split --name db -k 2 -n 2 < secret
ok "two vaults of a second build join" \
    run 0 pleiad dev up --add 2 --program 3=second-build --program 4=second-build
read_ids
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
ok "the only copy is not destroyed" refused "not complete" 1 3 --key release --destroy-source

ok "the signing key moves" move 1 3 --key release
ok "it makes the same signature" signs
ok "the source is frozen" eval 'run 0 pleiad key status --key before.key && prints frozen'
ok "an outdated descriptor moves no second copy" refused "handed the key over already" 1 4 --key before.key
ok "nor destroys the key" refused "not active at the target" 3 1 --key before.key --destroy-source
interrupt
ok "an unfinished hand-over is not redirected" refused "first repeat" 1 4 --key release
ok "nor aborted once the target has the key" refused "has received the key" 1 3 --key release --abort
ok "the same command finishes it" move 1 3 --key release
ok "the journal is gone" test ! -e "$journal"
ok "the frozen copy is not taken for the key" refused --destroy-source 3 1 --key release

edit_policy release "p['principals']['managers'] = {'ann': $(new_manager ann)}
for guard in p['mutability'].values():
    guard['approvals'] = {'of': ['managers/*'], 'at_least': 1, 'fresh_for': '1h'}" > guarded.json
pleiad key create --type ed25519 --name guarded --policy guarded.json --vault "${id[1]}" \
    --descriptor guarded.key > /dev/null
ok "a policy can require an approval" refused DENIED 1 3 --key guarded.key
ok "the manager sees the target" eval "ann_signs 1 3 && says 'to vault ${id[3]}'"
ok "the approval is for no other target" refused STATEMENT_ 1 4 "${approved[@]}"
{ printf '\xef\xbb\xbf' && python3 -m json.tool approved.json | sed 's/$/\r/'; } > edited && mv edited approved.json
ok "with it, even after an editor has reformatted it, the key moves" move 1 3 "${approved[@]}"
ok "removing the source needs its own" refused DENIED 1 3 --key guarded.key --destroy-source
ann_signs 1 3 --destroy-source
ok "with that it is deleted" eval "move 1 3 ${approved[*]} --destroy-source && prints '0 destroyed, 1 deleted'"

for name in deleted destroyed; do
    pleiad key create --type ed25519 --name $name --vault "${id[1]}" && pleiad key delete --key $name
done > /dev/null 2>&1
pleiad key destroy --key destroyed --yes > /dev/null 2>&1
ok "a deleted key does not move" refused "restore it first" 1 3 --key deleted
ok "--all moves what is left, without those" eval 'move 1 3 --all && prints "^1 moved, 1 already.* 2 deleted or"'
ok "shares of both builds combine" recovers db
ok "the owner destroys the sources" eval 'move 1 3 --all --destroy-source && prints "^2 destroyed"'
ok "the source knows the key no more" fails DENIED pleiad key status --key before.key
ok "a second run has nothing to do" eval 'move 1 3 --all --destroy-source && prints "^0 destroyed.* 0 failed"'
rm .pleiad/keys/de{leted,stroyed}.key*
ok "the key can move on" move 3 4 --key release
ok "and, once that source is destroyed, back" \
    eval 'move 3 4 --key release --destroy-source && move 4 3 --key release'
stop_vault 1
stop_vault 3
ok "a silent vault could be on the target's machine" refused "may be on the target's" 2 4 --key db
ok "the owner can accept that" \
    eval 'move 2 4 --all --allow-unreachable && prints "^1 moved, 0 already.* 1 deleted or at neither"'
pleiad dev up > /dev/null
stop_vault 1
stop_vault 2
ok "the secret outlives the first build" recovers db
ok "the signing key outlives the first build" signs
finish
