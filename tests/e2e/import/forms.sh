#!/bin/bash
# `pleiad key import` of every form of key file, checked against openssl and ssh-keygen.
# shellcheck source=tests/e2e/import/common.sh
. "$(dirname "$0")/common.sh"
keys=0
import() { keys=$((keys + 1)) && run 0 pleiad key import --name "k$keys" --type "$@"; }
same_key() { import "${@:2}" && has_public "k$keys" "$1"; }                 # PEM TYPE ARGUMENTS...
same_bytes() { import "${@:2}" --exportable && exports "k$keys" "$1"; }     # FILE TYPE ARGUMENTS...
no_import() { refused 1 "$1" key import --name refused --type "${@:2}"; }   # PATTERN TYPE ARGUMENTS...
same_ssh_key() {
    import "$1" "$2" && run 0 pleiad key public --key "k$keys" --format ssh &&
        test "$(cut -d' ' -f1,2 out)" = "$(cut -d' ' -f1,2 "$3")"
}

# ---- PEM and DER
ok "PKCS#8 in PEM" same_key ed25519.pem ed25519 ed25519.pem
echo hello > message
pleiad sign --key k1 message > signature
ok "it signs as openssl does" cmp signature <(openssl pkeyutl -sign -rawin -inkey ed25519.pem -in message)
ok "it is not exportable" refused 1 'KEY_NOT_EXPORTABLE|DENIED' key export --key k1
ok "its name is taken" refused 1 NAME_TAKEN key import --name k1 --type p256 p256.pem
openssl ecparam -name secp256k1 -genkey -out k1.pem
ok "SEC 1 after EC PARAMETERS, from standard input" same_key k1.pem secp256k1 < <(cat k1.pem)
openssl ec -in p256.pem -outform der -out sec1.der 2> /dev/null
ok "SEC 1 in DER" same_key p256.pem p256 sec1.der
{ printf '\xef\xbb\xbfBag Attributes\r\n'; sed 's/^/  /; s/$/\r/' p256.pem; echo; } > saved.pem
ok "PEM with a BOM, a comment, indentation and CRLF" same_key p256.pem p256 saved.pem
iconv -t UTF-16 p256.pem > wide.pem
ok "PEM in UTF-16" same_key p256.pem p256 wide.pem
printf 'open sesame\r\n' > passphrase
openssl pkcs8 -topk8 -in p256.pem -passout 'pass:open sesame' -out locked.pem
openssl pkcs8 -topk8 -in p256.pem -passout 'pass:open sesame' -outform der -out locked.der
ok "encrypted PEM" same_key p256.pem p256 --passphrase-file passphrase locked.pem
ok "encrypted DER" same_key p256.pem p256 --passphrase-file passphrase locked.der
ok "not with a wrong passphrase" no_import IMPORT_PASSPHRASE p256 --passphrase-file message locked.pem
openssl pkey -in ed25519.pem -pubout -out public.pem
ok "a public key" import ed25519 public.pem
ok "is reported as one" says 'only verify'
ok "and verifies" run 0 pleiad verify --key "k$keys" --signature signature message
ok "not another type" no_import 'p256.pem: .*it is p256, not secp256k1' secp256k1 p256.pem
ok "not PEM as an HMAC key" no_import IMPORT_KEY_TYPE hmac_sha256 p256.pem
{ sed 2d p256.pem; openssl pkey -in p256.pem -pubout; } > damaged.pem
ok "not a damaged key" no_import IMPORT_KEY_FILE p256 damaged.pem

# ---- OpenSSH
ssh-keygen -q -t ed25519 -N '' -f id_ed25519
ssh-keygen -q -t ecdsa -N '' -f id_ecdsa
ssh-keygen -q -t ed25519 -N 'open sesame' -a 1 -f id_locked
sed -i 's/$/\r/' id_ecdsa
ok "an OpenSSH Ed25519 key" same_ssh_key ed25519 id_ed25519 id_ed25519.pub
ok "an OpenSSH P-256 key with CRLF" same_ssh_key p256 id_ecdsa id_ecdsa.pub
ok "an encrypted one" import ed25519 --passphrase-file passphrase id_locked
ok "is refused with a wrong passphrase" no_import IMPORT_PASSPHRASE ed25519 --passphrase-file message id_locked
ok "so is the public file" no_import 'without .pub' ed25519 id_ed25519.pub
sed 4d id_ed25519 > id_short
ok "and a damaged one" no_import damaged ed25519 id_short

# ---- Bytes, hex, base64 and text
{ printf '\x30'; head -c 30 /dev/urandom; printf '\n'; } > raw
ok "raw bytes that start like DER and end in a newline" same_bytes raw aes256_gcm raw
printf '0x%s\r\n' "$(hex raw | tr a-f A-F)" > key.hex
ok "hex" same_bytes raw aes256_gcm key.hex
base64 raw > key.b64
ok "base64" same_bytes raw aes256_gcm key.b64
ok "not hex of 16 bytes" no_import 'it has 16 bytes' aes256_gcm <(hex raw | head -c 32; echo)
ok "nor without a line ending" no_import IMPORT_AMBIGUOUS aes256_gcm <(hex raw | head -c 32)
ok "not a scalar out of range" no_import KEY_VALUE p256 <(head -c 32 /dev/zero)
ok "not an empty file" no_import 'it is empty' aes256_gcm /dev/null
ok "not an endless one" no_import FILE_SIZE aes256_gcm < /dev/zero
ok "a text secret with a line ending" import hmac_sha256 <(printf 'Jefe\r\n')
ok "computes a tag" run 0 pleiad mac --key "k$keys" <(printf 'what do ya want for nothing?')
ok "which is that of RFC 4231" prints 5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843
ok "hex digits as an HMAC key are ambiguous" no_import IMPORT_AMBIGUOUS hmac_sha256 key.hex
ok "--format hex decodes them" same_bytes raw hmac_sha256 --format hex key.hex
ok "--format raw keeps every byte" same_bytes key.hex hmac_sha256 --format raw key.hex

# ---- BIP-32, test vector 1
xprv=xprv9s21ZrQH143K3QTDL4LXw2F7HEK3wJUD2nW2nRk4stbPy6cq3jPPqjiChkVvvNKmPGJxWUtg6LnF5kejMRNNU3TGtRBeJgk33yuGBxrMPHi
xpub=xpub68Gmy5EdvgibQVfPdqkBBCHxA5htiqg55crXYuXoQRKfDBFA1WEjWgP6LHhwBZeNK1VTsfTFUHCdrfp1bgwQ9xv5ski8PX9rL2dZXvgGDnw
derives() { import bip32_seed "$1" && run 0 pleiad derive --key "k$keys" --path m/0h && prints "^$xpub\$"; }
ok "a seed in hex" derives <(echo 000102030405060708090a0b0c0d0e0f)
ok "an xprv" derives <(echo "$xprv")
ok "not one with a typing error" no_import checksum bip32_seed <(echo "${xprv/Hi/Hj}")
ok "and the error does not quote it" test "$(grep -c "${xprv:20:20}" err)" = 0
ok "not a mnemonic" no_import mnemonic bip32_seed <(echo zoo zoo zoo zoo zoo zoo zoo zoo zoo zoo zoo wrong)
ok "a refused import leaves no descriptor" test -z "$(find .pleiad/keys -name 'refused*')"
finish
