#!/bin/bash
# The attestation of a threshold key needs every member, and all of them must agree.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../../e2e/lib.sh"
unset PLEIAD_HOME
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
json() { python3 -c "import json, sys; d = json.load(open('out')); sys.exit(not ($1))"; }
trust=(--anchor anchor.json --dev-root .pleiad/authority/root.pem --collateral .pleiad/authority/collateral)
proof=(--require-generated --require-threshold 2)
attest() { run 0 pleiad key attest --key "$1" --out "$2"; }
verify() { run "$1" pleiad key verify-attestation "${trust[@]}" "${@:2}"; }
refused() { verify 1 "${@:2}" && says "$1" && test ! -s out; }
# forged PATTERN EXPRESSION: the file with these members is refused. m(FILE) gives the members of a file.
forged() {
    python3 -c "import json
m = lambda name: json.load(open(name))['members']
print(json.dumps({'typ': 'pleiad-threshold-attestation-1', 'members': $2}))" > forged && refused "$1" forged
}

ok "four vaults start" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --tee sgx,snp,sgx,snp
pleiad identity anchor --out anchor.json
ok "a key is generated" run 0 pleiad key create --type ed25519 --name release --threshold 2 -n 3
pleiad key public --key release > release.pub
ok "and attested" attest release first
ok "which proves that it was never whole" verify 0 "${proof[@]}" --public-key release.pub first
ok "as the report says" eval "prints '^Ever whole +no' && prints '^Threshold +2 of 3' && prints '^Member 3' && prints ^SIMULATED"
ok "for programs too" verify 0 --json first
ok "with each member's vault" json "(d['custody'], d['threshold'], d['generation']) == ('threshold', 2, 1) and
    len({m['vault']['vault_id'] for m in d['members']}) == 3"
ok "a higher threshold is not met" refused '2 of its members can use it' --require-threshold 3 first
ok "simulated members need the development root" run 1 pleiad key verify-attestation --anchor anchor.json \
    --collateral .pleiad/authority/collateral first

python3 -c "import json; print(json.dumps(json.load(open('first'))['members'][0]))" > single
ok "one member's statement is refused" refused "one member's statement" single
ok "also as a list of one" forged 'has 3 members, but the file has statements of 1' "m('first')[:1]"
ok "an empty list is refused" forged 'lists no member' '[]'
ok "so is a missing member" forged 'statements of 2' "m('first')[:2]"
ok "a repeated one" forged 'member 3: .*same machine as that of member 1' "m('first')[:2] + m('first')[:1]"
ok "one with another's number" forged 'member 1: .*has this number' "m('first')[::-1]"
ok "and one with another's evidence" forged 'member 3: .*not from the vault that the evidence names' \
    "m('first')[:2] + [dict(m('first')[2], certificate=m('first')[0]['certificate'])]"

ok "the key is reshared among the same members" run 0 pleiad key reshare --key release
ok "and attested again" attest release second
ok "with the same public key" verify 0 "${proof[@]}" --public-key release.pub second
ok "the report says what it leaves out" prints '^Earlier members +not shown'
ok "a member of another generation is refused" forged 'member 3: .*another generation' "m('second')[:2] + m('first')[2:]"
ok "the key gets another threshold and member" run 0 pleiad key reshare --key release --threshold 3 -n 4
ok "which its attestation shows" eval 'attest release third && verify 0 --require-generated --require-threshold 3 --public-key release.pub third'
ok "the key is rotated" run 0 pleiad key rotate --key release
ok "the new version was generated jointly" eval 'attest release fourth && verify 0 "${proof[@]}" fourth && prints "^Version +2"'
ok "and has another public key" refused 'another public key' --public-key release.pub fourth

member() { python3 -c "import json; print(json.load(open('.pleiad/keys/moved.key'))['vaults'][$1]['vault_id'])"; }
ok "a key has two members" run 0 pleiad key create --type ed25519 --name moved --threshold 2 -n 2
founders=("$(member 0)" "$(member 1)")
ok "one is replaced" run 0 pleiad key reshare --key moved --replace "${founders[0]}"
ok "the other proves its origin" eval 'attest moved half && verify 0 "${proof[@]}" half'
ok "that one is replaced too" run 0 pleiad key reshare --key moved --replace "${founders[1]}"
ok "and nobody can prove it" eval 'attest moved none && refused "no present member took part" --require-generated none'
ok "until a rotation" eval 'run 0 pleiad key rotate --key moved && attest moved anew && verify 0 "${proof[@]}" anew'

ok "an encryption key is generated" run 0 pleiad key create --type aes256_gcm --name orders --threshold 2
ok "and proved" eval 'attest orders orders && verify 0 "${proof[@]}" orders'
ok "a member of another key is refused" forged 'member 4: .*(another key|same machine)' "m('fourth')[:3] + m('orders')[3:]"

openssl genpkey -algorithm ed25519 -out old.pem
ok "a key is imported" run 0 pleiad key import --type ed25519 --name old --threshold 2 old.pem
ok "its report says that it was whole" eval 'attest old imported && verify 0 --require-threshold 2 imported && prints "^Ever whole +YES"'
ok "so it is not generated" refused 'one machine had it whole' --require-generated imported
ok "a reshare does not change that" eval 'run 0 pleiad key reshare --key old && attest old reshared &&
    refused "one machine had it whole" --require-generated reshared'
ok "but its next version is generated" eval 'run 0 pleiad key rotate --key old && attest old rotated &&
    verify 0 "${proof[@]}" rotated && prints "^Version +2"'

ok "a whole key keeps its format" eval 'run 0 pleiad key create --type ed25519 --name whole --replicas 1 &&
    attest whole whole && grep -q "^{.*\"typ\":\"pleiad-key-attestation-1\"}" whole && verify 0 --require-generated whole'
ok "and is no threshold key" refused 'a vault has it whole' --require-threshold 2 whole
ok "even in the form of one" forged 'not about a threshold key' "[json.load(open('whole'))]"

kill "$(pleiad dev status --json | python3 -c "import json, sys; print(json.load(sys.stdin)['vaults'][0]['vault_pid'])")"
ok "an attestation fails without one member" run 3 pleiad key attest --key orders --deadline 500
ok "and says why" says 'needs every member'
finish
