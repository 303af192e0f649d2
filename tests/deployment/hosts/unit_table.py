"""Where each unit and drop-in below packaging/ does its job. units.py has the rows of those that need a device."""

# services.py runs these in the guide's deployment. Each has the host on which it must have succeeded by the end.
IN_DEPLOYMENT = {
    'systemd/pleiad-agent.service': 'shop',
    'systemd/pleiad-agent.socket': 'shop',
    'systemd/pleiad-backup.service': 'keeper',
    'systemd/pleiad-backup.timer': 'keeper',
    'systemd/pleiad-collateral.service': 'host1',
    'systemd/pleiad-collateral.timer': 'host1',
    'systemd/pleiad-collateral@.service': 'keeper',
    'systemd/pleiad-collateral@.timer': 'keeper',
    'systemd/pleiad-console.service': 'keeper',
    'systemd/pleiad-hold.service': 'host1',
    'systemd/pleiad-hold.timer': 'host1',
    'systemd/pleiad-maintain.service': 'keeper',
    'systemd/pleiad-registryd.service': 'keeper',
    'systemd/pleiad-vaultd.service': 'host1',
    'systemd/pleiad-witnessd.service': 'keeper',
    'systemd/user/pleiad-agent.service': 'keeper',
    'systemd/user/pleiad-agent.socket': 'keeper',
    'systemd/user/pleiad-collateral.service': 'keeper',
    'systemd/user/pleiad-collateral.timer': 'keeper',
    'systemd/user/pleiad-drill.service': 'keeper',
    'systemd/user/pleiad-drill.timer': 'keeper',
    'systemd/user/pleiad-ratings.service': 'keeper',
    'systemd/user/pleiad-ratings.timer': 'keeper',
}

# These need dm-crypt or an initramfs, so they run in the virtual machines of tests/machines/boot. Those are started
# only for a release, and so these files may have no sandbox.
IN_VIRTUAL_MACHINE = {
    'boot/dracut/check-resume.conf',
    'boot/dracut/check-root.conf',
    'boot/dracut/pleiad-unlock-initrd.service',
    'boot/pleiad-unlock@.service',
}
