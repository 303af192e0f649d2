#!/bin/bash
# Adds Pleiad to the initramfs if /etc/pleiad/lukstab has a disk with the option initramfs.
# shellcheck disable=SC2154 # dracut sets dracutbasedir, moddir, initdir and systemdsystemunitdir

check() {
    require_binaries pleiad || return 1
    [[ -e /etc/pleiad/lukstab ]] || return 255
    # A table with an error is included, so that install() stops dracut.
    local files
    files=$(/usr/share/pleiad/initramfs-contents files 2> /dev/null) || return 0
    [[ -n $files ]] || return 255
}

depends() {
    echo systemd dm network
    # The fallback passphrase must be typed with the keymap with which it was chosen.
    if [[ -x /bin/setupcon && -d $dracutbasedir/modules.d/09console-setup ]]; then
        echo console-setup
    elif [[ -e /etc/vconsole.conf ]] && type -P loadkeys setfont kbd_mode > /dev/null; then
        echo i18n
    fi
}

installkernel() {
    # A disk or its passphrase's keyslot may use any cipher.
    hostonly='' instmods dm-crypt dm-integrity '=crypto' tpm_tis tpm_crb
}

install() {
    local files path unit units=$systemdsystemunitdir
    files=$(/usr/share/pleiad/initramfs-contents files) || {
        dfatal "pleiad: correct /etc/pleiad, and run dracut again"
        exit 1
    }
    while read -r path; do
        [[ -z $path ]] || command install -D -m 644 "$path" "$initdir$path"
    done <<< "$files"
    chmod -R go-w "$initdir/etc/pleiad"
    for path in pleiad systemd-ask-password $(/usr/share/pleiad/initramfs-contents libraries); do
        inst_binary "$path"
    done
    inst_simple "$moddir/pleiad-unlock-initrd.service" "$units/pleiad-unlock-initrd.service"
    $SYSTEMCTL -q --root "$initdir" add-requires initrd-root-device.target pleiad-unlock-initrd.service

    inst_hook initqueue/settled 90 "$moddir/start-degraded.sh"

    for unit in initrd-parse-etc initrd-switch-root; do
        inst_simple "$moddir/check-root.conf" "$units/$unit.service.d/pleiad.conf"
    done
    inst_simple "$moddir/check-resume.conf" "$units/systemd-hibernate-resume@.service.d/pleiad.conf"
    # systemd 254 and later use this unit instead, which also resumes from a device that an EFI variable names.
    mkdir -p "$initdir/etc/systemd/system"
    ln -sf /dev/null "$initdir/etc/systemd/system/systemd-hibernate-resume.service"

    # A rescue shell, or another prompt, would run with the measurements for which the vaults release the key.
    echo 'rd.neednet=1 rd.shell=0 rd.emergency=reboot rd.luks=0 rd.retry=1000000' > "$initdir/etc/cmdline.d/60-pleiad.conf"
    ln -sf /dev/null "$initdir$units/cryptsetup.target"
}
