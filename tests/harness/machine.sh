#!/bin/bash
# The hardware of a host of hosts.py: its power switch, its TPM and its firmware, which boots the real systemd.
# usage: machine.sh on | off TERM|KILL | enter COMMAND...
# It runs in the host's folder and network namespace.
set -eu
group=$HOSTS_CGROUP/${PWD##*/}

# The machine has this system's /usr below the files of the packages, and its own /etc and /var. Of the other files it
# sees only the test's folder. It cannot change the kernel's settings, modules or clock.
boot() {
    local pid
    read -r pid _ < /proc/self/stat
    mount -t tmpfs -o mode=755 root root
    mkdir -p root/{usr,etc,var,boot,run,proc,sys,dev,root,home} var/{log/journal,tmp,lib/pleiad-vaultd} etc/systemd/system
    mkdir -m 1777 root/tmp
    ln -s usr/{bin,sbin,lib,lib64} root
    mkdir -p usr usr.work
    mount -t overlay -o "lowerdir=$SCENE/packages:/usr,upperdir=usr,workdir=usr.work" usr root/usr
    mount --bind local root/usr/local
    for folder in etc var boot home; do mount --bind "$folder" "root/$folder"; done
    mount --bind units root/etc/systemd/system
    mount --bind state root/var/lib/pleiad-vaultd
    mkdir -p "root$SCENE"
    mount --bind "$SCENE" "root$SCENE"
    mount -t proc proc root/proc
    mount --bind -o ro root/proc/sys root/proc/sys
    mount -t sysfs -o ro sys root/sys
    mount -t cgroup2 cgroup root/sys/fs/cgroup
    mount -t tmpfs -o mode=755 dev root/dev
    cp -a /dev/{null,zero,full,random,urandom,tty} root/dev
    ln -s /proc/self/fd pts/ptmx root/dev
    mkdir root/dev/{pts,swtpm}
    mount -t devpts -o newinstance,ptmxmode=666 pts root/dev/pts
    mount --bind swtpm root/dev/swtpm
    local folder=$PWD
    cd root
    pivot_root . root
    umount -l /root
    cd /
    echo "$pid" > "$folder/init.pid"
    exec setpriv --bounding-set -sys_module,-sys_rawio,-sys_time,-sys_boot env -i container=other \
        /lib/systemd/systemd --unit=multi-user.target
}

# Like a TPM's device, its socket is below /dev and open only to the group tss.
start_tpm() {
    local access=mode=0660,gid=$HOST_TPM_GROUP tpm=swtpm:path=$PWD/swtpm/tpm
    swtpm socket --tpm2 --tpmstate dir=chip --flags not-need-init,startup-clear \
        --server "type=unixio,path=$PWD/swtpm/tpm,$access" --ctrl "type=unixio,path=$PWD/swtpm/tpm.ctrl,$access" &
    chip=$!
    until tpm2_pcrread -T "$tpm" sha256:11 &> /dev/null; do kill -0 "$chip" && sleep 0.05; done
    tpm2_pcrextend -T "$tpm" "11:sha256=$(sha256sum < image | cut -c 1-64)"
}

# Boots again whenever systemd ends, until the power is off.
run() {
    trap 'rm -f powered running' EXIT
    while [[ -e powered ]]; do
        start_tpm
        ip link set eth0 up
        mkdir "$group"
        (echo "$BASHPID" > "$group/cgroup.procs" && exec unshare --mount --pid --uts --ipc --cgroup --fork "$0" boot) || true
        rm init.pid
        find "$group" -depth -type d -exec rmdir {} +
        kill "$chip"
        wait "$chip" || true
        ip link set eth0 down
        [[ ! -e powered ]] || sleep 2
    done
}

enter() {
    exec nsenter -t "$(< init.pid)" -a env -i -C "$PWD" PATH="$PATH" SCENE="$SCENE" PLEIAD_TPM="$HOST_TPM" "$@"
}

has_booted() { [[ -s init.pid && $(enter systemctl is-system-running --wait 2>&1) =~ ^(running|degraded)$ ]]; }

case $1 in
on)
    touch powered running
    umask 022
    setsid "$0" run < /dev/null &>> boot.log &
    until has_booted; do
        [[ -e running ]] || { cat boot.log >&2 && exit 1; }
        sleep 0.2
    done
    ;;
off)
    rm -f powered
    signal=RTMIN+4 # asks systemd to shut down
    [[ $2 != KILL ]] || { signal=KILL && ip link set eth0 down; }
    [[ ! -e init.pid ]] || kill -s "$signal" "$(< init.pid)"
    while [[ -e running ]]; do sleep 0.05; done
    ;;
boot) boot ;;
run) run ;;
enter) enter "${@:2}" ;;
esac
