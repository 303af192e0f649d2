#!/bin/bash
# Cross-builds the packages for arm64 in a Debian root. Their command, agent and library then run under qemu-user, and
# sign with the reference deployment, which runs natively.
cd "$(dirname "$0")/../../.." || exit 1
unshare -m true 2> /dev/null || { echo 'ok - arm64 # SKIP nothing can be mounted here' && exit; }
PLEIAD=${PLEIAD:-$PWD/build/bin/pleiad}
. tests/e2e/lib.sh
. tests/machines/packaging/root.sh
root=$PWD/build/arm64root
unpacked=$work/unpacked
export PLEIAD_HOME=$work/home

# Makes the root, with a cross compiler and the libraries for arm64, unless it exists for these build dependencies.
cross_root() {
    cmp -s debian/control "$root/control" && return
    base_root && rm -rf "$root" && cp -a build/debroot "$root" && install -D -t "$root/srv/debian" debian/control &&
        run 0 in_root "$root" sh -ec 'dpkg --add-architecture arm64; apt-get -qq update
            apt-get -qq install --no-install-recommends crossbuild-essential-arm64
            apt-get -qq build-dep --arch-only --no-install-recommends --host-architecture arm64 /srv/; apt-get clean' &&
        cp debian/control "$root"
}

build_packages() {
    rm -rf "${root:?}/srv" && mkdir -p "$root/srv/source"
    git ls-files -z -co --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$root/srv/source"
    in_root "$root" env -C /srv/source "DEB_BUILD_OPTIONS=${DEB_BUILD_OPTIONS-noopt}" \
        dpkg-buildpackage --build=any --host-arch arm64 --no-sign > "$root/srv/log" 2>&1 ||
        { tail -n 40 "$root/srv/log" | sed 's/^/# /' && return 1; }
}

# emulated PROGRAM [ARGUMENT...]: qemu-aarch64 refuses a program of any other architecture.
emulated() { qemu-aarch64 -L "$root" -E "LD_LIBRARY_PATH=$unpacked/usr/lib/aarch64-linux-gnu" "$@"; }

# verifies KEY MESSAGE: OpenSSH accepts the output of the last command as a signature of that file.
verifies() {
    echo "me $("$PLEIAD" key public --key "$1" --format ssh)" > signers
    ssh-keygen -q -Y verify -f signers -I me -n file -s "$work/out" < "$2" 2> /dev/null
}
refused() { ! "$@"; }

agent_signs() {
    local status
    mkfifo ready
    qemu-aarch64 -L "$root" "$unpacked/usr/bin/pleiad-agent" --socket-dir run --ssh-keys ed25519 --json > ready &
    read -r < ready && "$PLEIAD" key public --key ed25519 --format ssh > key.pub &&
        run 0 env SSH_AUTH_SOCK=run/ssh.sock ssh-keygen -Y sign -f key.pub -n file < message
    status=$?
    kill $! && wait $! && return "$status"
}

ok "a root for cross builds is made" cross_root
ok "the packages build for arm64" build_packages
[[ $failures == 0 ]] || finish
ok "without a warning of the compiler" refused grep -E '\.[ch]:[0-9]+:[0-9]+: warning' "$root/srv/log"
ok "and their dependencies can be installed" run 0 in_root "$root" sh -c 'apt-get -qq --simulate install /srv/*.deb'
for package in "$root"/srv/*.deb; do dpkg-deb -x "$package" "$unpacked"; done
ok "no file of a package for amd64 has come into them" test -z "$(find "$unpacked" -name 'pleiad-vaultd*')"
cp -a "$unpacked" "$root/srv/"
ok "an example links with the library" run 0 in_root "$root" env -C /srv/unpacked/usr aarch64-linux-gnu-gcc -Iinclude \
    share/pleiad/examples/sign.c -Llib/aarch64-linux-gnu -lpleiad-sim -o /srv/sign

cd "$work" || exit 1
trap '"$PLEIAD" dev down > /dev/null 2>&1; rm -rf "$work"' EXIT
echo 'version 1.0' > message
ok "the reference deployment starts" run 0 "$PLEIAD" dev up
for type in p256 ed25519; do # a replicated key, and a threshold key, whose signature the client assembles
    ok "the command creates a key of the type $type" \
        run 0 emulated "$unpacked/usr/bin/pleiad" key create --type $type --name $type
    ok "and signs with it" \
        run 0 emulated "$unpacked/usr/bin/pleiad" sign --key $type --format ssh --namespace file message
    ok "which OpenSSH verifies" verifies $type message
done
ok "but not for another message" refused verifies ed25519 signers
ok "the library signs" run 0 emulated "$root/srv/sign" "$PLEIAD_HOME" ed25519 < message
ok "which OpenSSH verifies" verifies ed25519 message
ok "the agent signs" agent_signs
ok "which OpenSSH verifies" verifies ed25519 message
finish
