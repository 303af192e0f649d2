#!/bin/busybox sh
# shellcheck shell=dash
# The first program of a guest in which two holders unlock a simulated enclave over the kernel's vsock loopback.
# No IP interface is up. The results go to the second serial line.
/bin/busybox mkdir -p /proc /sys /dev /work /usr
/bin/busybox --install -s /bin
ln -s /bin /usr/bin # where gpg looks for its agent
mount -t proc proc /proc && mount -t sysfs sys /sys && mount -t devtmpfs dev /dev
exec < /dev/null > /dev/ttyS1 2>&1
stty -F /dev/ttyS1 -opost
export PATH=/bin HOME=/work
cd /work || exit

ok() {
    name=$1
    shift
    if "$@" > out 2>&1; then
        echo "ok - $name"
    else
        tail -n 20 out ./*.log | sed 's/^/# /'
        echo "not ok - $name"
    fi
}
appears() {
    for _ in $(seq 120); do
        [ -S "$1" ] && return
        sleep 1
    done
    return 1
}
quorum() {
    for holder in alice bob carol; do
        mkdir -m 700 $holder
        GNUPGHOME=/work/$holder gpg --batch --quiet --passphrase '' --quick-generate-key $holder future-default
        GNUPGHOME=/work/$holder gpg --export --armor >> keyring.asc
    done
    pleiad secret new keyring.asc --threshold 2 && echo 'postgres://db/app' | pleiad secret add database_url
}
enclave() {
    mkdir -m 700 .pleiad .pleiad/machine-0
    pleiad-simd --new-authority .pleiad/authority
    pleiad-simd --dir .pleiad/machine-0 --authority .pleiad/authority > simd.log 2>&1 &
    appears .pleiad/machine-0/simd.sock || return
    pleiad sim measure --tee nitro --as app -- pleiad-locksmithd > app.profile
    pleiad sim run --tee nitro --as app -- pleiad-locksmithd --bundle .caution/secrets/bundle.json \
        --listen vsock:any:8084 --socket keys.sock > locksmith.log 2>&1 &
    appears keys.sock
}
send() { GNUPGHOME=/work/$1 pleiad secret send --to "vsock:1:$2" --profile app.profile --yes; }
send_fails() { ! send "$@"; }
is_locked() { pleiad secret status --json --socket keys.sock | grep '"locked"'; }
has_secret() { pleiad-locksmith-oneshot --socket keys.sock --secrets .caution/secrets | grep postgres://db/app; }

for module in /modules/*; do
    insmod "$module"
done
ok "three holders have a bundle with a secret" quorum
ok "the locksmith listens on vsock" enclave
ok "another port does not reach it" send_fails alice 8085
ok "one holder sends a shard over vsock" send alice 8084
ok "the enclave is still locked" is_locked
ok "a second holder sends a shard" send carol 8084
ok "the application gets its secret" has_secret
echo "end of boot 1"
poweroff -f
