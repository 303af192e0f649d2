#!/bin/bash
# jobs.sh JOB: one job of jobs.py, in an empty folder with the file `message`. $BASE has the certificates and public keys
# of the keys `rsa` and `ec`, which the job `base` creates. A job fails at its first failing command.
# shellcheck disable=SC2317  # the functions are called by name
set -euxo pipefail
export PATH=$PATH:/usr/sbin PKCS11_MODULE_PATH=$MODULE PLEIAD_PKCS11_DEBUG=1 GNUTLS_PIN=any
export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData'
NEW=$(basename "$PWD")
ENGINE=(-engine pkcs11 -keyform engine)
PORT=4433

tool() { pkcs11-tool --module "$MODULE" --token-label pleiad --login --pin any "$@"; }
uri() { echo "pkcs11:token=pleiad;object=$1;type=private;pin-value=any"; }
hex() { printf %s "$1" | od -An -tx1 | tr -d ' \n'; }
generate() { tool --keypairgen --key-type EC:prime256v1 --label "$1" --id "$(hex "$2")" "${@:3}"; }
private_keys() { tool --list-objects --type privkey | grep -cF "$1" || true; }
background() {
    "$@" >&2 &
    # shellcheck disable=SC2064
    trap "kill $!; wait" EXIT
}
await() { for _ in $(seq 300); do "$@" && return; sleep 0.1; done; false; }
listening() { ss -ltn | grep ":$PORT "; }
handshake() {
    await listening
    openssl s_client -connect "127.0.0.1:$PORT" -brief -verify_return_error -CAfile "$BASE/rsa.crt" "$@" < /dev/null
}
outside_store() {
    openssl req -x509 -newkey rsa:2048 -nodes -keyout key.pem -out cert.pem -subj "/CN=$NEW"
    openssl pkcs12 -export -inkey key.pem -in cert.pem -name "$NEW" -passout pass:123456 -out store.p12
}

job_base() {
    for pair in rsa=rsa:2048 ec=EC:prime256v1; do
        name=${pair%=*}
        tool --keypairgen --key-type "${pair#*=}" --label "$name" --id "$(hex "$name")"
        openssl req -x509 "${ENGINE[@]}" -key "$(uri "$name")" -subj "/CN=$name" -out "$name.crt"
        openssl x509 -in "$name.crt" -outform der -out "$name.der"
        openssl x509 -in "$name.crt" -pubkey -noout > "$name.pub"
        tool --write-object "$name.der" --type cert --label "$name" --id "$(hex "$name")"
    done
}

# ---- pkcs11-tool and PyKCS11 ----

job_label_with_space() { generate 'Root CA' root && test "$(private_keys 'Root CA')" = 1; }
job_label_twice() { generate twice one && generate twice two && test "$(private_keys twice)" = 2; }
job_write_pair() {
    openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out key.pem
    openssl pkey -in key.pem -pubout -out public.pem
    tool --write-object key.pem --type privkey --label "$NEW" --id 77
    tool --write-object public.pem --type pubkey --label "$NEW" --id 77
    tool --sign --id 77 -m ECDSA-SHA256 --signature-format openssl -i message -o signature
    openssl dgst -verify public.pem -signature signature message
}
job_beside_a_key() {
    tool --hash -m SHA256 -i message | cmp - <(openssl dgst -binary message)
    tool --generate-random 32 | wc -c | grep -x 32
    tool --sign --id "$(hex rsa)" -m SHA256-RSA-PKCS -i message -o signature
    tool --verify --id "$(hex rsa)" -m SHA256-RSA-PKCS -i message --signature-file signature | grep 'is valid'
}
job_delete() {
    generate gone first
    tool --delete-object --type privkey --label gone
    test "$(private_keys gone)" = 0
    generate gone second
}
aes() { tool --keygen --key-type aes:32 --label "$1" --id "$(hex "$1")" "${@:2}"; }
job_aes_cbc() {
    aes cbc
    tool --encrypt -m AES-CBC-PAD --iv 000102030405060708090a0b0c0d0e0f --id "$(hex cbc)" -i message -o sealed
}
job_wrap() {
    aes outer --usage-wrap
    aes inner --extractable
    tool --wrap -m AES-KEY-WRAP --id "$(hex outer)" --application-id "$(hex inner)" -o wrapped
}
job_own_iv() {
    aes gcm
    /usr/bin/python3 - <<'END'
import os, PyKCS11
library = PyKCS11.PyKCS11Lib()
library.load(os.environ['MODULE'])
session = library.openSession(0)
key, = session.findObjects([(PyKCS11.CKA_LABEL, 'gcm')])
session.encrypt(key, b'hello', PyKCS11.AES_GCM_Mechanism(os.urandom(12), b'', 128))
END
}
job_sign_and_derive() {
    generate both both --usage-derive --usage-sign
    openssl pkey -pubin -in "$BASE/ec.pub" -outform der -out peer.der
    tool --derive -m ECDH1-DERIVE --id "$(hex both)" -i peer.der -o secret
}

# ---- Java ----

PROVIDER=(-providerClass sun.security.pkcs11.SunPKCS11 -providerArg java.cfg)
STORE=(-keystore NONE -storetype PKCS11 -storepass unused "${PROVIDER[@]}")
java_config() { printf 'name = pleiad\nlibrary = %s\n%s\n' "$MODULE" "${1:-}" > java.cfg; }
requests() { keytool "${STORE[@]}" -certreq -alias "$NEW" | openssl req -verify -noout 2>&1 | grep 'verify OK'; }
job_keytool_list() { java_config && keytool "${STORE[@]}" -list | grep '^rsa,'; }
job_keytool_ec() {
    java_config
    keytool "${STORE[@]}" -genkeypair -alias "$NEW" -keyalg EC -groupname secp256r1 -dname CN=ec
    requests
}
job_keytool_rsa() {
    java_config
    keytool "${STORE[@]}" -genkeypair -alias "$NEW" -keyalg RSA -keysize 2048 -dname CN=rsa
    requests
}
job_keytool_in_vault() {
    java_config 'attributes(generate,*,*) = { CKA_TOKEN = true }'
    keytool "${STORE[@]}" -providername SunPKCS11-pleiad -genkeypair -alias "$NEW" -keyalg RSA -keysize 2048 -dname CN=rsa
    requests
}
job_keytool_import() {
    java_config
    outside_store
    keytool -importkeystore -srckeystore store.p12 -srcstorepass 123456 -srcalias "$NEW" -destkeystore NONE \
        -deststoretype PKCS11 -deststorepass unused "${PROVIDER[@]}"
    requests
}
job_keytool_delete() {
    job_keytool_in_vault
    keytool "${STORE[@]}" -delete -alias "$NEW"
    test "$(private_keys "$NEW")" = 0
}
job_jarsigner() {
    java_config
    python3 -m zipfile -c a.jar message
    for key in rsa ec; do jarsigner "${STORE[@]}" a.jar $key; done
    jarsigner -verify a.jar | grep 'jar verified'
}
sign_apk() {
    java_config
    cp message AndroidManifest.xml
    python3 -m zipfile -c a.apk message AndroidManifest.xml
    echo "security.provider.12=SunPKCS11 $PWD/java.cfg" > security
    java -Djava.security.properties=security -jar /usr/share/java/apksigner.jar sign --ks NONE --ks-type PKCS11 \
        --ks-pass pass:unused --ks-key-alias rsa --min-sdk-version "$1" a.apk
}
job_apksigner() { sign_apk 21 && jarsigner -verify a.apk | grep 'jar verified'; }
job_apksigner_sha1() { sign_apk 16; }

# ---- GnuTLS, OpenSSL's engine and nginx ----

gnutls() { p11tool --provider "$MODULE" --login "$@"; }
job_p11tool_generate() {
    for type in rsa ecdsa; do
        gnutls --generate-privkey $type --label "new $type" --outfile public.pem pkcs11:token=pleiad
        gnutls --test-sign "pkcs11:token=pleiad;object=new%20$type"
    done
}
job_p11tool_import() {
    for type in rsa ecdsa ed25519; do
        token=pleiad$([ $type != ed25519 ] || echo -ed25519)
        certtool --generate-privkey --key-type $type --outfile key.pem
        gnutls --write --load-privkey key.pem --label "imported-$type" "pkcs11:token=$token"
        gnutls --export-pubkey --outfile public.pem "pkcs11:token=$token;object=imported-$type;type=private"
        openssl pkey -in key.pem -pubout | cmp - <(openssl pkey -pubin -in public.pem)
    done
}
job_certtool() {
    printf 'cn=ca\nca\ncert_signing_key\ncrl_signing_key\nexpiration_days=9\ncrl_next_update=3\n' > template
    for key in rsa ec; do
        certtool --provider "$MODULE" --generate-self-signed --load-privkey "$(uri $key)" \
            --load-pubkey "pkcs11:token=pleiad;object=$key;type=public" --template template --outfile ca.crt
        openssl verify -check_ss_sig -CAfile ca.crt ca.crt
        certtool --provider "$MODULE" --generate-crl --load-ca-privkey "$(uri $key)" --load-ca-certificate ca.crt \
            --template template --outfile ca.crl
    done
}
job_gnutls_serv() {
    background gnutls-serv --provider "$MODULE" -p $PORT --x509keyfile "$(uri rsa)" --x509certfile "$BASE/rsa.crt"
    handshake -tls1_3
}
job_openssl_ca() {
    mkdir -p demoCA/newcerts
    touch demoCA/index.txt
    echo 01 | tee demoCA/serial > demoCA/crlnumber
    for key in rsa ec; do
        ca=("${ENGINE[@]}" -keyfile "$(uri $key)" -cert "$BASE/$key.crt")
        openssl req -new -newkey ed25519 -nodes -keyout leaf.key -subj "/CN=leaf $key" -out leaf.csr
        openssl ca -batch -policy policy_anything "${ca[@]}" -in leaf.csr -out leaf.crt
        openssl verify -CAfile "$BASE/$key.crt" leaf.crt
        openssl ca -gencrl "${ca[@]}" -out ca.crl
    done
}
job_cms_sign() {
    openssl cms -sign "${ENGINE[@]}" -inkey "$(uri rsa)" -signer "$BASE/rsa.crt" -in message -out signed
    openssl cms -verify -CAfile "$BASE/rsa.crt" -in signed
}
job_cms_decrypt() {
    openssl cms -encrypt -binary -aes256 -in message -out sealed "$BASE/rsa.crt"
    openssl cms -decrypt "${ENGINE[@]}" -inkey "$(uri rsa)" -recip "$BASE/rsa.crt" -in sealed | cmp - message
}
job_pss_longest_salt() {
    openssl dgst "${ENGINE[@]}" -sign "$(uri rsa)" -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:auto -out signature message
    openssl dgst -verify "$BASE/rsa.pub" -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:222 -signature signature message
}
job_s_server() {
    background openssl s_server "${ENGINE[@]}" -key "$(uri rsa)" -cert "$BASE/rsa.crt" -accept 127.0.0.1:$PORT -www
    handshake -tls1_3
}
job_nginx() {
    cat > nginx.conf <<END
daemon off; user $(id -un); pid $PWD/pid; error_log stderr info; events {}
http { access_log off; server { listen 127.0.0.1:$PORT ssl; ssl_protocols TLSv1.2 TLSv1.3;
       ssl_certificate $BASE/rsa.crt; ssl_certificate_key "engine:pkcs11:$(uri rsa)"; } }
END
    printf 'openssl_conf = init\n[init]\nengines = engines\n[engines]\npkcs11 = pkcs11\n[pkcs11]\ninit = 1\n' > openssl.cnf
    background env OPENSSL_CONF="$PWD/openssl.cnf" nginx -e stderr -c "$PWD/nginx.conf"
    handshake -tls1_3
    handshake -tls1_2
}

# ---- pkcs11-provider ----

provider_config() {
    printf '%s\n' 'openssl_conf = init' '[init]' 'providers = providers' '[providers]' 'default = builtin' \
        'pkcs11 = pkcs11' '[builtin]' 'activate = 1' '[pkcs11]' "pkcs11-module-path = $MODULE" 'activate = 1' > openssl.cnf
    PROVIDED=(env OPENSSL_CONF="$PWD/openssl.cnf" openssl)
}
provider_request() {
    "${PROVIDED[@]}" req -new -key "$(uri "$1")" -subj /CN=x | openssl req -verify -noout 2>&1 | grep 'verify OK'
}
job_provider_request() { provider_config && provider_request rsa && provider_request ec; }
job_provider_generate() {
    provider_config
    "${PROVIDED[@]}" genpkey -propquery '?provider=pkcs11' -algorithm EC -pkeyopt ec_paramgen_curve:prime256v1 \
        -pkeyopt "pkcs11_uri:pkcs11:token=pleiad;object=$NEW" || true  # it cannot write the private key to a file
    provider_request "$NEW"
}
job_provider_tls() {
    provider_config
    background "${PROVIDED[@]}" s_server -key "$(uri rsa)" -cert "$BASE/rsa.crt" -accept 127.0.0.1:$PORT -www
    handshake -tls1_3
}
# The module then hashes the transcript. It has no finite-field groups, so OpenSSL makes each handshake's key.
job_provider_preferred() {
    provider_config
    background "${PROVIDED[@]}" s_server -propquery '?provider=pkcs11' -key "$(uri rsa)" -cert "$BASE/rsa.crt" \
        -groups ffdhe2048 -accept 127.0.0.1:$PORT -www
    for _ in 1 2 3; do handshake -tls1_3 -groups ffdhe2048; done
}
# On a curve, the provider asks for a token key, whether it is the server or the client.
job_provider_leaves_no_key() {
    provider_config
    before=$(private_keys 'Private Key Object')
    background "${PROVIDED[@]}" s_server -propquery '?provider=pkcs11' -key "$(uri rsa)" -cert "$BASE/rsa.crt" \
        -accept 127.0.0.1:$PORT -www 2> server.log
    for version in -tls1_2 -tls1_3; do
        for group in P-256 P-384 X25519; do
            handshake $version -groups $group || true
            "${PROVIDED[@]}" s_client -propquery '?provider=pkcs11' -connect 127.0.0.1:$PORT $version -groups $group \
                < /dev/null || true
        done
    done
    grep 'at each TLS handshake' server.log
    test "$(private_keys 'Private Key Object')" = "$before"
}
job_provider_decrypt() {
    provider_config
    openssl pkeyutl -encrypt -pubin -inkey "$BASE/rsa.pub" -in message -out sealed
    "${PROVIDED[@]}" pkeyutl -decrypt -inkey "$(uri rsa)" -in sealed | cmp - message
}

# ---- NSS ----

NSS=(-d sql:db -h pleiad -f pin)
nss() {
    mkdir db
    echo any > pin
    head -c 99 /dev/urandom > noise
    certutil -N -d sql:db --empty-password
    modutil -force -dbdir sql:db -add pleiad -libfile "$MODULE"
}
has_nickname() { certutil -L "${NSS[@]}" -n "pleiad:$NEW" > /dev/null && certutil -L "${NSS[@]}" | grep "$NEW .*u,.*u,.*u"; }
job_nss_list() { nss && certutil -K "${NSS[@]}" | grep rsa && certutil -L "${NSS[@]}" | grep 'rsa .*u,u,u'; }
job_nss_rsa() { nss && certutil -S "${NSS[@]}" -z noise -n "$NEW" -s "CN=$NEW" -x -t CT,C,C -k rsa -g 2048 && has_nickname; }
job_nss_ec() { nss && certutil -S "${NSS[@]}" -z noise -n "$NEW" -s "CN=$NEW" -x -t ,, -k ec -q nistp256 && has_nickname; }
job_nss_request() {
    nss
    certutil -R "${NSS[@]}" -z noise -s "CN=$NEW" -k rsa -g 2048 -o request.der
    openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -out ca.crt -subj /CN=ca
    openssl x509 -req -inform der -in request.der -CA ca.crt -CAkey ca.key -out leaf.crt
    certutil -A "${NSS[@]}" -n "$NEW" -t ,, -a -i leaf.crt
    has_nickname
}
job_nss_import() { nss && outside_store && pk12util -i store.p12 -d sql:db -h pleiad -K any -W 123456 && has_nickname; }

# ---- DNSSEC ----

sign_zone() {
    printf '%s\n' "\$TTL 300" '@ SOA ns admin 1 1 1 1 1' '@ NS ns' 'ns A 127.0.0.1' > example.zone
    cat > knot.conf <<END
server:
  rundir: $PWD
database:
  storage: $PWD
keystore:
  - id: token
    backend: pkcs11
    config: "pkcs11:token=pleiad;pin-value=any $MODULE"
    key-label: $1
policy:
  - id: policy
    keystore: token
    algorithm: ecdsap256sha256
zone:
  - domain: example
    storage: $PWD
    dnssec-signing: on
    dnssec-policy: policy
END
    mkdir signed
    kzonesign -c knot.conf -o signed example
    dnssec-verify -o example signed/*
}
job_knot() { sign_zone off; }
job_knot_label() { sign_zone on && test "$(private_keys 'example. KSK')" = 1; }
job_knot_delete() {
    sign_zone off
    id=$(keymgr -c knot.conf example generate algorithm=13 | sed -n 1p)
    test "$(private_keys "$id")" -ge 1
    keymgr -c knot.conf example delete "$id"
    test "$(private_keys "$id")" = 0
}
job_powerdns() {
    sqlite3 zones.db '.read /usr/share/pdns-backend-sqlite3/schema/schema.sqlite3.sql'
    printf '%s\n' launch=gsqlite3 "gsqlite3-database=$PWD/zones.db" gsqlite3-dnssec=yes local-address=127.0.0.1 \
        local-port=$PORT socket-dir=/run security-poll-suffix= disable-syslog=yes > pdns.conf
    for pair in ec=ecdsa256 rsa=rsasha256; do
        name=${pair%=*}
        pdnsutil --config-dir=. create-zone "$name.test" "ns.$name.test"
        pdnsutil --config-dir=. hsm assign "$name.test" "${pair#*=}" ksk pleiad pleiad any "$name" "$name"
    done
    background pdns_server --config-dir=.
    await listening
    for name in ec rsa; do
        dig +onesoa -p $PORT @127.0.0.1 "$name.test" AXFR > "$name.zone"
        dnssec-verify -z -o "$name.test" "$name.zone"
    done
}
opendnssec_config() {
    echo "<Configuration><RepositoryList><Repository name=\"token\"><Module>$MODULE</Module>
          <TokenLabel>pleiad</TokenLabel><PIN>any</PIN></Repository></RepositoryList></Configuration>" > conf.xml
}
job_opendnssec() {
    opendnssec_config
    id=$(ods-hsmutil -c conf.xml generate token rsa 2048 | grep -o '[0-9a-f]\{32\}')
    ods-hsmutil -c conf.xml dnskey "$id" example 257 8 | grep DNSKEY
}
job_opendnssec_speed() { opendnssec_config && ods-hsmspeed -c conf.xml -r token -i 5 -s 2048 -t 1; }

# ---- Booting, disks and logins ----

EFI=(/usr/lib/systemd/boot/efi/systemd-boot*.efi)
job_osslsigncode() {
    osslsigncode sign -pkcs11engine "$(openssl info -enginesdir)/pkcs11.so" -pkcs11module "$MODULE" \
        -certs "$BASE/rsa.crt" -key "$(uri rsa)" -in "${EFI[0]}" -out signed.efi
    sbverify --cert "$BASE/rsa.crt" signed.efi
}
job_sbsign() {
    sbsign --engine pkcs11 --key "$(uri rsa)" --cert "$BASE/rsa.crt" --output signed.efi "${EFI[0]}"
    sbverify --cert "$BASE/rsa.crt" signed.efi
}
job_mkimage() {
    cat > image.its <<END
/dts-v1/;
/ { description = "test";
    images { kernel { data = /incbin/("message"); type = "kernel"; arch = "arm"; os = "linux"; compression = "none";
                      load = <0>; entry = <0>;
                      signature { algo = "sha256,rsa2048"; padding = "pss"; key-name-hint = "rsa"; }; }; };
    configurations { only { kernel = "kernel"; }; }; };
END
    mkimage -N pkcs11 -k 'token=pleiad;object=rsa;pin-value=any' -f image.its image.fit
    # shellcheck disable=SC2046  # one word for each byte
    printf %b $(fdtget -t bx image.fit /images/kernel/signature value | sed 's/\b\w/\\x&/g') > signature
    openssl dgst -verify "$BASE/rsa.pub" -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:222 -signature signature message
}
job_cryptenroll() {
    truncate -s 20M disk
    printf old | cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 disk -
    PASSWORD=old PIN=any systemd-cryptenroll --pkcs11-token-uri='pkcs11:token=pleiad;object=rsa' --wipe-slot=password disk
    printf any | cryptsetup open --test-passphrase --token-only disk
}
ssh_keys() {
    printf '#!/bin/sh\necho any\n' > askpass
    chmod +x askpass
    export SSH_ASKPASS=$PWD/askpass SSH_ASKPASS_REQUIRE=force SSH_AUTH_SOCK=$PWD/socket
    for key in rsa ec; do ssh-keygen -i -m PKCS8 -f "$BASE/$key.pub" > $key.pub; done
}
job_ssh_ca() {
    ssh_keys
    ssh-keygen -q -t ed25519 -N '' -f user
    for key in rsa ec; do ssh-keygen -s $key.pub -D "$MODULE" -I user user.pub; done
}
job_ssh_add() {
    ssh_keys
    background ssh-agent -D -a "$SSH_AUTH_SOCK" -P "$(readlink -f "$MODULE")"
    await test -S socket
    ssh-add -s "$MODULE"
    for key in rsa ec; do ssh-keygen -Y sign -n file -f $key.pub < message; done
}
job_p11kit_server() {
    background p11-kit server -f -n "$PWD/socket" --provider "$MODULE" pkcs11:token=pleiad
    await test -S socket
    P11_KIT_SERVER_ADDRESS=unix:path=$PWD/socket MODULE=$(pkg-config --variable p11_module_path p11-kit-1)/p11-kit-client.so \
        tool --sign -m SHA256-RSA-PKCS --id "$(hex rsa)" -i message -o signature
    openssl dgst -verify "$BASE/rsa.pub" -signature signature message
}

"job_$1"
