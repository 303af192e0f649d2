#!/bin/bash
# Imports from a SoftHSM2 token in the test's own folder.
# shellcheck source=tests/e2e/import/common.sh
. "$(dirname "$0")/common.sh"
module=/usr/lib/softhsm/libsofthsm2.so
export SOFTHSM2_CONF=$work/softhsm2.conf
mkdir tokens && echo "directories.tokendir = $work/tokens" > "$SOFTHSM2_CONF"
for label in spare 'root hsm'; do
    slot=$(softhsm2-util --init-token --free --label "$label" --pin 123456 --so-pin 654321 | awk 'END {print $NF}')
done
token() { run 0 pkcs11-tool --module "$module" --token-label 'root hsm' --login --pin 123456 "$@"; }
printf '123456\r\n' > pin
from=(--module "$module" --pin-file pin --from-pkcs11)
uri='pkcs11:token=root%20hsm'
no_import() { refused 1 "$1" key import --name refused --type "$2" "${from[@]}" "${@:3}"; }

head -c 32 /dev/urandom > aes
openssl pkey -in p256.pem -outform der -out p256.der
ok "the token holds a sensitive P-256 key" token --write-object p256.der --type privkey --label signing --id 01 \
    --sensitive --extractable
ok "a sensitive AES key" token --write-object aes --type secrkey --key-type AES:32 --label kek --id 02 \
    --sensitive --extractable
ok "and one that cannot be extracted" token --keygen --key-type AES:32 --label fixed --id 03 --sensitive
ok "and an Ed25519 key that is not sensitive" run 0 python3 "$(dirname "$0")/store_ed25519.py" "$module" "$slot" \
    123456 edwards < <(openssl pkey -in ed25519.pem -outform der | tail -c 32)

ok "import the P-256 key" run 0 pleiad key import --type p256 --name signing "${from[@]}" "$uri;object=signing"
ok "the token wrapped it" says 'the token wrapped'
ok "it is the same key" has_public signing p256.pem
pleiad import prepare --type aes256_gcm --name kek --exportable --out offer
ok "seal the AES key by its id" run 0 pleiad import seal --offer offer --out sealed --pin-file pin \
    --from-pkcs11 "$uri;id=%02;type=secret-key?module-path=$module"
ok "load it" run 0 pleiad import load sealed
ok "it has the same bytes" exports kek aes
ok "import the Ed25519 key" run 0 pleiad key import --type ed25519 --name edwards "${from[@]}" "$uri;object=edwards"
ok "SoftHSM2 cannot wrap it, and the note says so" says 'revealed in clear'
ok "it is the same Ed25519 key" has_public edwards ed25519.pem

for kind in 'rsa2048 rsa rsa_keygen_bits:2048' 'p384 ec ec_paramgen_curve:P-384'; do
    read -r type algorithm option <<< "$kind"
    openssl genpkey -quiet -algorithm "$algorithm" -pkeyopt "$option" -out "$type.pem"
    token --write-object "$type.pem" --type privkey --label "$type" --sensitive --extractable
    ok "import the $type key" run 0 pleiad key import --type "$type" --name "$type" "${from[@]}" "$uri;object=$type"
    ok "it is the same $type key" has_public "$type" "$type.pem"
done

ok "not an unextractable key" no_import IMPORT_UNEXTRACTABLE aes256_gcm "$uri;object=fixed"
ok "not another curve" no_import 'it is p256, not secp256k1' secp256k1 "$uri;object=signing"
ok "not a missing key" no_import 'no keys' p256 "$uri;object=absent"
ok "not one of several keys" no_import 'several keys' aes256_gcm "$uri"
ok "not one of several tokens" no_import '2 tokens match' p256 'pkcs11:object=signing'
ok "not with the PIN in the URI" no_import IMPORT_URI p256 "$uri;object=signing?pin-value=123456"
ok "which is not repeated" test "$(grep -c 123456 err)" = 0
ok "not without a module" refused 1 IMPORT_MODULE key import --name refused --type p256 --pin-file pin \
    --module ./absent.so --from-pkcs11 "$uri"
echo 000000 > pin
ok "not with a wrong PIN" no_import 'PIN is wrong' p256 "$uri;object=signing"
finish
