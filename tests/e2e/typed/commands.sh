#!/bin/bash
# Typed keys from the command line, checked by ssh-keygen and openssl.
# shellcheck source=tests/e2e/lib.sh
. "$(dirname "$0")/../lib.sh"
: "${EXAMPLE_SIGN:?the path of examples/sign.c, built}"
unset PLEIAD_HOME
cd "$work" || exit 99
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
pleiad() { "$PLEIAD" "$@"; }
json() { python3 -c "import json,sys; d=json.load(open('$work/out')); sys.exit(not ($1))"; }
# refused STATUS PATTERN ARGUMENTS...: the command fails with that message and prints nothing.
refused() { run "$1" pleiad "${@:3}" && says "$2" && test ! -s "$work/out"; }
# into FILE ARGUMENTS...: the command succeeds, and its output is kept.
into() { run 0 pleiad "${@:2}" && cp "$work/out" "$1"; }
create() { run 0 pleiad key create --type "$1" --name "${@:2}"; }
ssh_accepts() { # KEY SIGNATURE FILE
    echo "me $(pleiad key public --key "$1" --format ssh)" > signers &&
        run 0 ssh-keygen -Y verify -f signers -I me -n file -s "$2" < "$3"
}
# Converts a compact JWS to its signing input and a signature that openssl reads.
unpack_jws() {
    python3 - "$1" << 'END'
import base64, json, sys
head, payload, signature = open(sys.argv[1]).read().strip().split(".")
def decode(text): return base64.urlsafe_b64decode(text + "==")
def tlv(tag, body): return bytes([tag, len(body)]) + body
def integer(b): n = int.from_bytes(b, "big"); return tlv(2, n.to_bytes(n.bit_length() // 8 + 1, "big"))
raw = decode(signature)
assert decode(payload) == open("small", "rb").read()
open("jws.input", "w").write(head + "." + payload)
ecdsa = json.loads(decode(head))["alg"] != "EdDSA"
open("jws.sig", "wb").write(tlv(0x30, integer(raw[:32]) + integer(raw[32:])) if ecdsa else raw)
END
}

head -c 3000000 /dev/urandom > app.tar.gz
printf 'hello\n' > small
: > empty

# ---- The first example, and OpenSSH's format
ok "dev up" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1 --tee sgx,tdx,snp,nitro
ok "an Ed25519 key is created" create ed25519 release
ok "it signs a large file" into app.sig sign --key release --format ssh --namespace file app.tar.gz
ok "ssh-keygen accepts the signature" ssh_accepts release app.sig app.tar.gz
ok "verify accepts it" run 0 pleiad verify --key release --format ssh --signature app.sig app.tar.gz
{ printf '\xef\xbb\xbf'; sed 's/$/\r/' app.sig; echo; } > saved.sig
ok "also with a BOM and CRLF" run 0 pleiad verify --key release --format ssh --signature saved.sig app.tar.gz
ok "not over another file" refused 1 '\[SIGNATURE\]' verify --key release --format ssh --signature app.sig small
ok "not in another namespace" refused 1 'SIGNATURE_NAMESPACE' verify --key release --format ssh --namespace git \
    --signature app.sig app.tar.gz
ok "not as a raw signature" refused 1 'app.sig: .*SIGNATURE_FORM' verify --key release --signature app.sig small
ok "not an empty one" refused 1 'SIGNATURE_FORM' verify --key release --signature empty small
ssh-keygen -q -t ed25519 -N '' -f other && ssh-keygen -q -Y sign -f other -n file small
ok "nor ssh-keygen's own by another key" refused 1 'SIGNATURE_SIGNER' verify --key release --format ssh \
    --signature small.sig small
ok "the SDK's example signs" run 0 "$EXAMPLE_SIGN" .pleiad release < app.tar.gz
ok "the same signature" cmp out app.sig

# ---- The other formats and curves
ok "a raw signature of standard input" into raw.sig sign --key release < small
ok "the public key as PEM" into release.pem key public --key release
ok "openssl accepts it" run 0 openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in small -sigfile raw.sig
ok "an empty message is signed" into empty.sig sign --key release empty
ok "and verified" run 0 pleiad verify --key release --signature empty.sig empty
ok "a large raw message is refused" refused 1 'at most 131072 bytes.*INPUT_SIZE' sign --key release app.tar.gz
ok "Ed25519 has no DER form" refused 1 'FORMAT_TYPE' sign --key release --format der small
ok "an EdDSA JWS" into token sign --key release --format jws small
unpack_jws token
ok "openssl accepts it" run 0 openssl pkeyutl -verify -pubin -inkey release.pem -rawin -in jws.input -sigfile jws.sig
ok "verify accepts it" run 0 pleiad verify --key release --format jws --signature token small
ok "but not for another payload" refused 1 'payload' verify --key release --format jws --signature token empty
for type in p256 secp256k1; do
    ok "$type: created" create "$type" "$type"
    ok "$type: public key" into "$type.pem" key public --key "$type"
    ok "$type: signs a large file" into der.sig sign --key "$type" --format der app.tar.gz
    ok "$type: openssl accepts it" run 0 openssl dgst -sha256 -verify "$type.pem" -signature der.sig app.tar.gz
    openssl dgst -sha256 -binary app.tar.gz > digest
    ok "$type: verify accepts it by digest" run 0 pleiad verify --key "$type" --format der --signature der.sig --digest digest
    ok "$type: a JWS" into token sign --key "$type" --format jws small
    unpack_jws token
    ok "$type: openssl accepts that" run 0 openssl dgst -sha256 -verify "$type.pem" -signature jws.sig jws.input
done
ok "a JWK" run 0 pleiad key public --key p256 --format jwk
ok "has the point of the PEM" json "(d['kty'], d['crv'], d['y']) == ('EC', 'P-256',
    '$(openssl pkey -pubin -in p256.pem -outform der | tail -c 32 | basenc --base64url | tr -d =)')"
ok "P-256 signs in OpenSSH's format" into p256.sig sign --key p256 --format ssh app.tar.gz
ok "ssh-keygen accepts it" ssh_accepts p256 p256.sig app.tar.gz
ok "verify accepts it" run 0 pleiad verify --key p256 --format ssh --signature p256.sig app.tar.gz
ok "SSH has no secp256k1" refused 1 'FORMAT_TYPE' key public --key secp256k1 --format ssh
ok "a digest has 32 bytes" refused 1 'DIGEST_SIZE' sign --key p256 --digest small
ok "a BIP-340 signature" into schnorr.sig sign --key secp256k1 --scheme bip340 digest
ok "verifies" run 0 pleiad verify --key secp256k1 --scheme bip340 --signature schnorr.sig digest

# ---- Wrapping and MACs
ok "an AES key" create aes256_gcm kek
ok "wraps" into blob wrap --key kek --context db small
ok "and unwraps" into plain unwrap --key kek --context db blob
ok "the same bytes" cmp plain small
ok "a wrong context is refused" refused 1 'BLOB_CONTEXT' unwrap --key kek --context web blob
ok "so is what is no blob" refused 1 'BLOB_FORMAT' unwrap --key kek small
ok "and a large plaintext" refused 1 '65536.*INPUT_SIZE' wrap --key kek app.tar.gz
ok "an AES key does not sign" refused 1 'aes256_gcm cannot sign' sign --key kek small
ok "and has no public key" refused 1 'no public key' key public --key kek
ok "a blob is stored" create wrapped_blob stored --kek kek --context db blob
ok "and read back" into plain unwrap --key stored
ok "unchanged" cmp plain small
ok "an exportable HMAC key" create hmac_sha256 hook --exportable
ok "is exported" into hook.bin key export --key hook
tag=$(openssl mac -digest sha256 -macopt "hexkey:$(basenc --base16 -w0 hook.bin)" -in small hmac)
ok "mac" run 0 pleiad mac --key hook small
ok "prints openssl's tag" prints "^${tag,,}\$"
ok "mac-verify accepts it" run 0 pleiad mac-verify --key hook --tag "$tag" small
ok "not for another message" refused 1 'MAC_MISMATCH' mac-verify --key hook --tag "$tag" empty
ok "a tag is hex" refused 2 'hex digits' mac-verify --key hook --tag xyz small
ok "other keys are not exported" refused 1 'DENIED|NOT_EXPORTABLE' key export --key release

# ---- BIP-32
ok "a seed" create bip32_seed wallet
ok "derives" run 0 pleiad derive --key wallet --path "m/44'/0'/0'"
ok "an xpub" prints '^xpub[1-9A-Za-z]{107}$'
ok "a malformed path is refused" refused 1 'KEY_PATH' derive --key wallet --path 44/x
ok "a child is kept" run 0 pleiad derive --key wallet --path "m/44'/0'/0'/0/1" --name child
ok "with a public key" into child.pem key public --key child
ok "the seed signs at that path" into der.sig sign --key wallet --path "m/44'/0'/0'/0/1" --format der small
ok "as the child would" run 0 openssl dgst -sha256 -verify child.pem -signature der.sig small

# ---- Versions
for key in release kek; do ok "$key is rotated" run 0 pleiad key rotate --key "$key"; done
ok "to version 2" prints 'version 2'
ok "which signs" into new.sig sign --key release --format ssh small
ok "under the new public key" ssh_accepts release new.sig small
ok "the old public key is still there" run 0 pleiad key public --key release --key-version 1
ok "unchanged" cmp out release.pem
ok "an old signature verifies" run 0 pleiad verify --key release --signature raw.sig small
ok "by version 1" prints 'version 1'
ok "but not by version 2" refused 1 '\[SIGNATURE\]' verify --key release --key-version 2 --signature raw.sig small
ok "there is no version 3" refused 1 'KEY_VERSION' sign --key release --key-version 3 small
ok "an old blob unwraps" run 0 pleiad unwrap --key kek --context db blob
ok "until its version is retired" run 0 pleiad key rotate --key kek --min-version 2
ok "then not" refused 1 'KEY_VERSION_RETIRED' unwrap --key kek --context db blob
ok "describe" run 0 pleiad key describe --key kek --json
ok "lists the versions" json '[v["version"] for v in d[0]["versions"]] == [2, 1] and d[0]["min_version"] == 2 and
    (d[0]["name"], d[0]["custody"], d[0]["exportable"]) == ("kek", "in_vault", False)'

# ---- Names
ok "a secret is split by name" run 0 pleiad key split --name db < small
ok "and recovered" into plain key recover --key db
ok "unchanged" cmp plain small
ok "a name is taken for create" refused 1 'NAME_TAKEN' key create --type p256 --name db
ok "and for split" refused 1 'NAME_TAKEN' key split --name release --generate 32
ok "a name is no path" refused 1 'NAME_FORM' key create --type p256 --name ../escape
ok "an unknown name" refused 1 'nobody: .*NAME_UNKNOWN' sign --key nobody small
ok "a split key does not sign" refused 1 'split key.*DESCRIPTOR_KIND' sign --key db small
ok "a typed key is not recovered" refused 1 'DESCRIPTOR_KIND' key recover --key release
ok "list" run 0 pleiad key list
ok "has one row for each key" test "$(tail -n +2 out | cut -d' ' -f1 | xargs)" = \
    "child db hook kek p256 release secp256k1 stored wallet"
ok "with its type and state" prints '^db +raw_share +active .* 4 of 4 +split\(2 of 4\) +2$'
cp .pleiad/keys/p256.key copy.key
ok "a descriptor file names a key too" run 0 pleiad sign --key copy.key small
python3 -m json.tool copy.key > indented.key
ok "also when it was reformatted" run 0 pleiad sign --key indented.key small
sed 's/"name":"p256"/"name":"renamed"/' copy.key > renamed.key
ok "an edited descriptor is refused" refused 1 'ANCHOR_' sign --key renamed.key small
cp copy.key .pleiad/keys/swapped.key
ok "so is a descriptor under another key's name" refused 1 'ANCHOR_KEY' sign --key swapped small
: > empty.json
ok "an empty policy is not the default one" refused 1 'empty.json:1:1: .*empty' key create --type p256 --name x --policy empty.json
mv .pleiad/keys/p256.key .pleiad/keys/p256.key.pending
ok "a creation that died before its rename" refused 1 'now complete' key create --type p256 --name p256
ok "keeps its key" cmp .pleiad/keys/p256.key copy.key

# ---- States
ok "freeze" run 0 pleiad key freeze --key release
ok "a frozen key does not sign" refused 1 'it is frozen' sign --key release small
ok "status" run 0 pleiad key status --key release
ok "shows it" prints 'frozen'
ok "delete" run 0 pleiad key delete --key release
ok "restore" run 0 pleiad key restore --key release
ok "unfreeze" run 0 pleiad key unfreeze --key release
ok "it signs again" run 0 pleiad sign --key release small
ok "delete and destroy" run 0 pleiad key delete --key hook
ok "destroy" run 0 pleiad key destroy --key hook --yes
ok "a destroyed key does nothing" refused 1 'hook: ' mac --key hook small
ok "dev down" run 0 pleiad dev down
ok "an unreachable vault is named" refused 3 'vault [0-9a-f]{8} 127.0.0.1' sign --key release small
finish
