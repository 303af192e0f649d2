#!/bin/bash
# Pleiad as users install it, on a clean Debian of this machine's release: from its packages, and from a clone with meson.
# usage: long.sh [packages|bindings|boot|source|measurement|kubernetes]...
cd "$(dirname "$0")/../../.." || exit 1
unshare -m true 2> /dev/null || { echo 'ok - installation # SKIP nothing can be mounted here' && exit; }
PLEIAD=none
. tests/e2e/lib.sh
. tests/machines/packaging/root.sh
root=$work/root
CC=$(packaging/compiler)
export CC # or meson would use an installed ccache, which writes to the home folder

# inside SCRIPT: runs it in a new folder of the root.
inside() { run 0 in_root "$root" bash -euo pipefail -c "cd \$(mktemp -d); $1"; }

new_root() { base_root && rm -rf "$root" && cp -a build/debroot "$root"; }

build_debs() {
    [[ -e $work/built ]] || ok "the packages build" run 0 packaging/build-debs
    touch "$work/built"
}

# A repository whose only commit is the tree that the packages were built from.
snapshot() {
    [[ -d $work/repository ]] && return
    git init -q "$work/repository"
    git ls-files -z -co --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$work/repository"
    git -C "$work/repository" add --all
    git -C "$work/repository" -c user.name=test -c user.email=test@example.org commit -qm snapshot
}

# The README's first example, in an empty folder and as a user without privileges.
readme() {
    awk '/^<!-- run: first -->/ { wanted = 1 } wanted && /^```/ { wanted = inside = !inside; console = /console/; next }
        inside && (!console || sub(/^\$ /, ""))' README.md > "$root/srv/readme.sh"
    inside "chown nobody .; runuser -u nobody -- bash -eu /srv/readme.sh" &&
        prints '^Keys  *1 degraded' && prints '^Good "file" signature' && prints '^Keys  *1 healthy'
}

# examples PREFIX: each is linked with both shared libraries, and one with the static library.
examples() {
    inside "for example in $1/share/pleiad/examples/*.c; do for library in libpleiad libpleiad-sim; do
            cc -Wall -Werror -DSHOP_VERSION='\"1\"' \$example \$(pkg-config --cflags --libs \$library jansson)
            ./a.out 2> /dev/null || [[ \$? == 2 ]]
        done; done
        cc $1/share/pleiad/examples/sign.c \$(pkg-config --cflags --static --libs libpleiad | sed 's/-lpleiad /-l:libpleiad.a /')"
}

# units_verify FOLDER: also with each drop-in.
units_verify() {
    inside "systemd-analyze verify --man=no $1/pleiad-*.{service,socket,timer}
        mkdir -p /etc/systemd/system/pleiad-vaultd.service.d
        install -D -t /etc/pleiad/gramine $2/share/pleiad/gramine/*
        for tee in $2/share/pleiad/systemd/*.conf; do
            cp \$tee /etc/systemd/system/pleiad-vaultd.service.d/tee.conf
            systemd-analyze verify --man=no pleiad-vaultd.service
        done
        rm -r /etc/systemd/system/pleiad-vaultd.service.d /etc/pleiad/gramine" && ! grep . "$work/err"
}

# completes WORDS PATTERN: what zsh offers after a tab.
completes() {
    inside "zsh -f -c 'zmodload zsh/zpty; zpty z zsh -f -i
        zpty -w z \"autoload compinit; compinit -u -D\"; zpty -w -n z \"$1\$(printf \"\\t\")\"
        repeat 300 { zpty -r -t z more && all+=\$more; [[ \$all == *$2* ]] && exit; sleep 0.1 }; exit 1'"
}

packages() {
    local all
    build_debs
    ok "a clean root is made" new_root
    ok "the command line and the simulator install" run 0 install_debs "$root" pleiad pleiad-{sim,locksmith} \
        gpg{,-agent} openssh-client
    ok "the README's first example runs" readme
    mapfile -t all < <(sed -n 's/^Package: //p' debian/control)
    ok "all packages install together" run 0 install_debs "$root" "${all[@]}" gcc libc6-dev libjansson-dev pkg-config \
        systemd kmod zsh
    ok "the site is installed whole" diff -r build/debs/source/build/site "$root/usr/share/doc/pleiad/html"
    ok "every example compiles against them" examples /usr
    ok "systemd accepts the units" units_verify /lib/systemd/system /usr
    ok "the users exist" inside 'id pleiad pleiad-{registry,witness,collateral}'
    ok "no service is enabled" test -z "$(find "$root/etc/systemd" -name 'pleiad*')"
    ok "zsh completes a command" completes 'pleiad vault ver' verify
    ok "and an option" completes 'pleiad sign --names' namespace
    ok "and a value" completes 'pleiad key create --type ed2' ed25519
    ok "bash has its completion" inside '. /usr/share/bash-completion/completions/pleiad; complete -p pleiad'
    ok "a purge leaves a vault's data" inside "mkdir /var/lib/pleiad-vaultd; touch /var/lib/pleiad-vaultd/root.sealed
        apt-get -qq purge ${all[*]}; test -e /var/lib/pleiad-vaultd/root.sealed; ! command -v pleiad"
}

# Each binding's README, with Debian's toolchains and the binding from a git URL.
bindings() {
    build_debs
    snapshot
    ok "a clean root is made" new_root
    ok "the Python package installs" run 0 install_debs "$root" pleiad pleiad-{sim,locksmith} python3-pleiad
    ok "and calls the production library" inside "! python3 -c 'import pleiad; pleiad.Client()'"
    ok "which refuses a client without an anchor" says CALL_ARGUMENT
    ok "the toolchains install" run 0 install_debs "$root" libpleiad-dev git gpg{,-agent} gcc libc6-dev golang-go cargo \
        librust-{serde-json,zeroize}-dev python3-{pip,setuptools,wheel}
    cp -a "$work/repository" "$root/srv/"
    for language in python go rust; do
        ok "the README of sdk/$language works" inside "/srv/repository/tests/integrations/sdk/installed.sh file:///srv/repository $language"
    done
}

# The units under systemd itself, in a virtual machine with a TPM. guest.sh has the checks.
boot() {
    build_debs
    ok "a clean root is made" new_root
    ok "the services and a kernel install" run 0 install_debs "$root" pleiad-{vault,registry,witness} tpm-udev \
        systemd-sysv udev linux-image-cloud-amd64
    cp tests/machines/packaging/guest.sh tests/e2e/lib.sh "$root/srv/"
    printf '%s\n' '[Unit]' SuccessAction=poweroff FailureAction=poweroff 'Wants=basic.target' \
        '[Service]' ExecStart=/srv/guest.sh StandardOutput=file:/dev/ttyS1 > "$root/etc/systemd/system/test.service"
    mke2fs -q -t ext4 -d "$root" "$work/disk" 2G > /dev/null
    mkdir "$work/tpm"
    swtpm socket --tpm2 --tpmstate "dir=$work/tpm" --ctrl "type=unixio,path=$work/tpm/socket" \
        --daemon --pid "file=$work/tpm/pid"
    run 0 timeout 1200 qemu-system-x86_64 -accel tcg -cpu max,erms=off,la57=off -m 1024 \
        -nodefaults -display none -no-reboot \
        -kernel "$root/vmlinuz" -initrd "$root/initrd.img" -drive "file=$work/disk,format=raw,if=virtio,cache=unsafe" \
        -append 'root=/dev/vda rw console=ttyS0 panic=-1 quiet mitigations=off cryptomgr.notests systemd.unit=test.service' \
        -chardev "socket,id=tpm,path=$work/tpm/socket" -tpmdev emulator,id=tpm,chardev=tpm -device tpm-tis,tpmdev=tpm \
        -serial "file:$work/console" -serial "file:$work/guest"
    [[ ! -e $work/tpm/pid ]] || kill "$(cat "$work/tpm/pid")"
    tail -n 5 "$work/console" | cat - "$work/guest" | sed 's/^/# guest: /'
    ok "the guest ran its checks" grep -q '^1\.\.[1-9]' "$work/guest"
    ok "and none failed" test "$(grep -c '^not ok' "$work/guest")" = 0
}

# The clone is built on this machine, which has the compiler, and then removed.
source_install() {
    local clone=$work/clone libraries quickly='-Doptimization=0 -Ddebug=false'
    ok "a clean root is made" new_root
    snapshot
    git clone -q "$work/repository" "$clone"
    ok "the optional parts can be left out" run 0 meson setup "$clone/build/least" "$clone" \
        -D{tests,benchmarks,simulator,registry,witness,agent,pkcs11,luks,locksmith,console}=false
    # The manual is always installed whole, because its pages link to each other.
    meson introspect --installed "$clone/build/least" | grep -oE '"/usr/local/[^"]*"' |
        grep -v /share/doc/pleiad/docs/ > "$work/least"
    ok "and none of them is then installed" \
        test -s "$work/least" -a -z "$(grep -E 'simd|-sim\.(so|pc)|vaultd-sim|registryd|witnessd|agent|pkcs11|locksmith|console|bin/pleiad-secret' "$work/least")"
    ok "the clone builds" run 0 sh -c "cd '$clone' && meson setup build/release -Dtests=false -Dbenchmarks=false $quickly &&
        ninja -C build/release"
    ok "and installs" run 0 meson install -C "$clone/build/release" --destdir "$root"
    rm -rf "$clone"
    mapfile -t libraries < <(find "$root/usr/local" -type f -perm -u+x -exec ldd {} + 2> /dev/null |
        grep -o '=> /[^ ]*' | sed 's|.*/|*/x86_64-linux-gnu/|' | sort -u | xargs dpkg-query -S | cut -d: -f1 | sort -u)
    ok "its libraries install" run 0 in_root "$root" bash -c "apt-get -qq update && apt-get -qq install \
        --no-install-recommends ${libraries[*]} gpg{,-agent} openssh-client gcc libc6-dev pkg-config \
        lib{ssl,sodium,nghttp2,jansson}-dev \
        systemd kmod procps cryptsetup-bin && ldconfig"
    ok "the README's first example runs without the checkout" readme
    ok "every example compiles against the installation" examples /usr/local
    ok "systemd accepts its units" units_verify /usr/local/lib/systemd/system /usr/local
    ok "and creates its users and folders" inside 'systemd-sysusers; systemd-tmpfiles --create --prefix=/etc/pleiad
        id pleiad; runuser -u pleiad-collateral -- test -w /etc/pleiad/collateral'
}

# Gramine is a double here, which writes a SIGSTRUCT whose ENCLAVEHASH is 32 times the letter A.
measurement() {
    local packaged=$work/packaged rebuild=$work/repository/packaging/rebuild-vault expected
    build_debs
    snapshot
    for package in pleiad pleiad-{vault,registry,sim}; do dpkg-deb -x build/debs/"$package"_*.deb "$packaged"; done
    PATH=$packaged/usr/bin:$packaged/usr/sbin:$PATH
    # shellcheck disable=SC2016 # the double expands it
    printf '%s\n' '#!/bin/bash' ': > "${*: -1}"' | install /dev/stdin "$packaged/usr/bin/gramine-manifest"
    ln -s gramine-manifest "$packaged/usr/bin/gramine-sgx-gen-private-key"
    # shellcheck disable=SC2016 # the double expands it
    printf '%s\n' '#!/bin/bash' '{ head -c 960 /dev/zero; printf "A%.0s" {1..32}; echo rest; } | tee "${*: -3:1}" > "${*: -1}"' |
        install /dev/stdin "$packaged/usr/bin/gramine-sgx-sign"
    ok "an unknown commit is refused" run 1 "$rebuild" no-such-commit
    ok "the vault is rebuilt from its commit" run 0 "$rebuild" HEAD
    ok "with the bytes of the package" prints "^pleiad-vaultd +$(sha256sum < "$packaged/usr/sbin/pleiad-vaultd" | cut -c-64)"
    ok "MRENCLAVE is read from the SIGSTRUCT" prints '^gramine +(41){32}$'
    expected=$(awk '$1 == "sim-sgx" { print $2 }' "$work/out")
    export PLEIAD_HOME=$work/home
    ok "the packaged simulator starts" run 0 pleiad dev up --sole-owner --replicas 1 --threshold 1
    ok "its evidence shows the rebuilt measurement" run 0 pleiad vault status --measurement "$expected"
    ok "another measurement is refused" run 1 pleiad vault status --measurement "$(tr 0-9a-f 1-9a-f0 <<< "$expected")"
    ok "and the actual one is named" says "$expected"
    run 0 pleiad dev down
}

kubernetes() {
    local package program
    for program in kube-apiserver helm; do
        command -v $program > /dev/null || { ok "the image and the chart # SKIP there is no $program on PATH" true && return; }
    done
    build_debs
    ok "a folder without the packages is refused" run 1 packaging/kubernetes/build-oci "$work" "$work/image.tar"
    ok "the image builds" run 0 packaging/kubernetes/build-oci build/debs "$work/image.tar"
    for package in build/debs/pleiad*.deb; do dpkg-deb -x "$package" "$work/programs"; done
    ok "the chart runs it" run 0 env PLEIAD="$work/programs/usr/bin/pleiad" PYTHONDONTWRITEBYTECODE=1 \
        PATH="$work/programs/usr/bin:$work/programs/usr/sbin:$PATH" tests/machines/packaging/kubernetes.py "$work/image.tar"
    sed 's/^/# /' "$work/out"
}

[[ $# -gt 0 ]] || set -- packages kubernetes bindings boot source measurement
for part; do
    case $part in
    kubernetes) kubernetes ;;
    packages) packages ;;
    bindings) bindings ;;
    boot) boot ;;
    source) source_install ;;
    measurement) measurement ;;
    *) ok "there is a part called $part" false ;;
    esac
done
finish
