#!/bin/bash
# Imports through files, and key attestations. What is offline runs while the vaults are down, in a
# directory without the constellation's folder.
# shellcheck source=tests/e2e/import/common.sh
. "$(dirname "$0")/common.sh"
trust=(--dev-root "$work/.pleiad/authority/root.pem" --collateral "$work/.pleiad/authority/collateral")
anchored=("${trust[@]}" --anchor "$work/anchor.json")
vaults=$(cut -c1-16 .pleiad/vaults)
prepare() { run 0 pleiad import prepare --type p256 --name "$1" --out "$1.offer" --vault "${@:2}"; }
attest() { run 0 pleiad key attest --key "$1" --out "$1.att"; }

pleiad identity anchor --out anchor.json
ok "prepare" prepare moved "${vaults%%$'\n'*}"
ok "prepare at the other vault" prepare second "${vaults##*$'\n'}"
pleiad key create --type ed25519 --name inside --vault "${vaults%%$'\n'*}" > /dev/null
pleiad key create --type aes256_gcm --name loose --exportable --vault "${vaults##*$'\n'}" > /dev/null
pleiad key public --key inside > inside.pub
ok "attest a signing key" attest inside
ok "attest a symmetric key" attest loose
edited inside.att "d=d['policy']; d['vault_profiles']={'next': json.load(open('.pleiad/vaults.profile'))}" > mobile.json
pleiad key create --type ed25519 --name mobile --policy mobile.json > /dev/null
ok "attest a key whose policy lists vaults" attest mobile
pleiad dev down > /dev/null
mkdir elsewhere && cd elsewhere || exit 99

# ---- Sealing
no_seal() { refused 1 "$1" import seal --offer "$2" "${anchored[@]}" --out none ../p256.pem && test ! -e none; }
ok "seal" run 0 pleiad import seal --offer ../moved.offer "${anchored[@]}" --out sealed ../p256.pem
ok "it shows the evidence" prints '^Measurement +[0-9a-f]{64}$'
ok "and that it is simulated" prints '^SIMULATED'
{ printf '\xef\xbb\xbf'; edited ../moved.offer pass | sed 's/$/\r/'; } > saved.offer
ok "an offer that an editor saved verifies" run 0 pleiad import seal --dry-run --offer saved.offer "${anchored[@]}" --json
ok "with its terms" json 'd["name"] == "moved" and d["type"] == "p256" and not d["exportable"]'
for change in "t['exportable'] = True" "t['type'] = 'secp256k1'" "t['name'] = 'other'" \
    "t['policy']['operations'][0]['allow'].append('export')" \
    "t['offer'] = json.load(open('../second.offer'))['terms']['offer']" \
    "t['offer']['import_key']['statement']['public_key'] = 'A' * 43" \
    "d['consent']['statement']['terms_sha256'] = '0' * 64"; do
    ok "not after $change" no_seal IMPORT_ALTERED <(edited ../moved.offer "t = d['terms']; $change")
done
ok "not a truncated offer" no_seal ':1:2001: .*TRUNCATED' <(head -c 2000 ../moved.offer)
ok "not a sealed one" no_seal 'sealed key already' sealed
ok "not a key of another type" refused 1 IMPORT_KEY_TYPE import seal --offer ../moved.offer "${anchored[@]}" ../ed25519.pem
other_owner=$(openssl pkey -in ../p256.pem -pubout -outform der | basenc --base64url -w0 | tr -d =)
ok "not for another owner" refused 1 'another key signed' import seal --dry-run --offer ../moved.offer "${trust[@]}" \
    --anchor <(edited ../anchor.json "d['owner'] = '$other_owner'")
ok "not for other vaults" refused 1 PROFILE_CONFIG_ROOT import seal --dry-run --offer ../moved.offer "${trust[@]}" \
    --anchor <(edited ../anchor.json "d['vault_profiles'][0]['config_root'] = ['0' * 64]")
ok "not without the development root" refused 1 "vault's evidence" import seal --dry-run --offer ../moved.offer --anchor ../anchor.json

# ---- Attestations
verified() { run 0 pleiad key verify-attestation "${anchored[@]}" "$@"; }
unverified() { refused 1 "$1" key verify-attestation "${anchored[@]}" "${@:2}"; }
ok "an attestation verifies" verified --require-generated --public-key ../inside.pub --json ../inside.att
ok "with the key's properties" json 'd["name"] == "inside" and d["origin"] == "generated" and not d["exportable"]
    and d["public_key"] == open("../inside.pub").read() and "sign" in d["policy_text"]
    and d["vault"]["simulated"] and not d["mobility"]["other_vaults"]'
ok "a key that can move verifies" verified ../mobile.att
ok "and is reported so" prints '^Can move +YES'
ok "a vault profile replaces the anchor" run 0 pleiad key verify-attestation "${trust[@]}" --json \
    --profile ../.pleiad/vaults.profile ../loose.att
ok "but verifies no name" json '"name" not in d and d["exportable"] and "public_key" not in d'
ok "one of them is needed" refused 2 'anchor or --profile' key verify-attestation "${trust[@]}" ../inside.att
ok "simulated evidence needs its root" refused 1 "vault's evidence" key verify-attestation --anchor ../anchor.json ../inside.att
ok "an exportable key fails the requirement" unverified 'it is exportable' --require-generated ../loose.att
ok "so does another public key" unverified 'another public key' --public-key ../inside.pub ../mobile.att
ok "an edited statement" unverified signature <(edited ../loose.att "d['statement']['statement']['exportable'] = False")
ok "an edited policy" unverified 'policy is not' <(edited ../mobile.att "del d['policy']['vault_profiles']")
ok "an edited name" unverified ANCHOR_KEY <(edited ../inside.att "d['name'] = 'release'")
ok "another vault's evidence" unverified 'not from the vault' \
    <(edited ../inside.att "d['certificate'] = json.load(open('../loose.att'))['certificate']")
ok "another kind of file" unverified ATTESTATION_FILE ../moved.offer

# ---- Loading
cd "$work" || exit 99
ok "the vaults restart" run 0 pleiad dev up
ok "an offer does not load" refused 1 'no key yet' import load moved.offer
ok "nor a key under other terms" refused 1 HPKE_OPEN import load \
    <(edited second.offer "d['sealed'] = json.load(open('elsewhere/sealed'))['sealed']")
ok "load" run 0 pleiad import load elsewhere/sealed
ok "it is the key that was sealed" has_public moved p256.pem
ok "it loads only once" refused 1 IMPORT_USED import load --descriptor again.key elsewhere/sealed
openssl genpkey -quiet -algorithm rsa -out rsa.pem
pleiad import prepare --type rsa2048 --name large --out large.offer > /dev/null
pleiad import seal --offer large.offer --out large.sealed rsa.pem > /dev/null
ok "an RSA key fits the file too" run 0 pleiad import load large.sealed
ok "attest the first" attest moved
ok "it is attested as imported" refused 1 'origin is imported' key verify-attestation --require-generated moved.att
pleiad key rotate --key moved > /dev/null
ok "its next version" run 0 pleiad key verify-attestation --json <(pleiad key attest --key moved)
ok "is attested as generated" json 'd["version"] == 2 and d["origin"] == "generated"'
finish
