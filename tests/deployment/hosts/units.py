#!/usr/bin/python3
"""Each packaged unit has a test, and those that need a TEE's device can use it under the real systemd.

usage: units.py PLEIAD_DOUBLED VAULTD_DOUBLED

The devices are nodes without a driver, with the owners and modes that udev gives them. The programs are linked with
the doubles of tests/machines/tee, which answer only after the kernel has allowed the same call.
"""
import json
import os
import re
import shutil
import sys
from pathlib import Path

from harness import ROOT, hosts
from unit_table import IN_DEPLOYMENT, IN_VIRTUAL_MACHINE

DOUBLED = [os.path.abspath(name) for name in sys.argv[1:]]
hosts.isolate()
from harness.desks import end, ok, play  # noqa: E402
from harness.founded import attempt, run  # noqa: E402
from harness.hosts import must, put  # noqa: E402
from harness.vault_host import program  # noqa: E402
from harness.vendor import Vendor  # noqa: E402

HOST = 'guest'
PACKAGING = Path(ROOT, 'packaging')
# Linux reserves the major number 60 and the misc devices from 240 for local use.
NODES = {'sev-guest': ('10 240', 'root', 600), 'tdx_guest': ('10 241', 'root', 600), 'nsm': ('10 242', 'root', 600),
         'sgx_enclave': ('10 243', 'sgx', 660), 'tpmrm0': ('60 0', 'tss', 660)}
VM_DEVICES = {'snp': 'sev-guest', 'tdx': 'tdx_guest', 'nitro': 'nsm'}
# A module's node appears when it is loaded, which is after systemd has set the unit's device policy.
MODPROBE = '''#!/bin/sh
for name; do [ ! -e "/dev/unloaded/$name" ] || mv "/dev/unloaded/$name" /dev; done
[ -e "/dev/$name" ]
'''
# Each command whose failure systemd ignores, and why that hides nothing.
MAY_FAIL = {
    ('systemd/pleiad-agent.service', 'listen-token'): 'the agent serves with an unsaved token, and cp logs the cause',
    ('systemd/pleiad-agent.service.d/vm.conf', 'modprobe'): 'only one of the modules can load',
    ('boot/dracut/pleiad-unlock-initrd.service', 'modprobe'): 'the unlock itself reports what is missing',
    ('boot/dracut/pleiad-unlock-initrd.service', 'setupcon'): 'the passphrase prompt must still appear',
}
SANDBOX = r'^(User|DynamicUser|NoNew|Capability|Private|Protect|Restrict|Device|SystemCall|Read(Only|Write)|Memory)'


def drop_in(unit, name, settings):
    os.makedirs(f'{HOST}/units/{unit}.d', 0o755, exist_ok=True)
    put(f'{HOST}/units/{unit}.d/{name}.conf', settings)


def set_hardware(tee, loaded=True, more=''):
    """The host has a TPM, SGX and this one of the devices of a virtual machine. No unit has a drop-in."""
    run(HOST, 'systemctl stop pleiad-vaultd pleiad-agent.socket pleiad-collateral; systemctl reset-failed;'
              'rm -rf /etc/systemd/system/pleiad-*.d /dev/unloaded; mkdir /dev/unloaded;' +
              ''.join(f'rm -f /dev/{name};' for name in NODES))
    for name in VM_DEVICES[tee], 'sgx_enclave', 'tpmrm0':
        numbers, group, mode = NODES[name]
        node = f'/dev/{name}' if loaded or name != VM_DEVICES[tee] else f'/dev/unloaded/{name}'
        run(HOST, f'mknod -m {mode} {node} c {numbers}; chgrp {group} {node}')
    drop_in('pleiad-.service', 'double', f'[Service]\nEnvironment=DOUBLE={tee} DOUBLE_NODES=1 {more}\n')


def start(unit):
    """Whether it succeeds, and what it logs."""
    run(HOST, 'systemctl daemon-reload; systemctl reset-failed; journalctl --sync')
    before = len(hosts.journal(HOST, unit))
    status = attempt(HOST, 'systemctl start ' + unit)[0]
    run(HOST, 'journalctl --sync')
    return status == 0, hosts.journal(HOST, unit)[before:]


def in_sandbox(unit, script, settings=''):
    """Runs a script in place of the unit's program, with these further settings."""
    put(HOST + '/etc/pleiad/probe', script)
    os.chmod(HOST + '/etc/pleiad/probe', 0o644)
    drop_in(unit, 'tee', settings)
    drop_in(unit, 'zz-probe', '[Service]\nType=oneshot\nRestart=no\nRestartForceExitStatus=\nExecStopPost=\n'
                              'ExecStart=\nExecStart=/bin/bash -e /etc/pleiad/probe\n')
    return start(unit)


def opens(node):
    """Without a driver, a permitted open ends with ENODEV or ENXIO."""
    return f'said=$( (exec 3<> /dev/{node}) 2>&1) || echo "$said"; [[ $said == *"No such device"* ]]\n'


def grants(file, what, script):
    """The script succeeds with this drop-in, and fails in the same unit without it."""
    unit = Path(file).parent.stem
    works, log = in_sandbox(unit, script, (PACKAGING / file).read_text())
    ok(f'with {file}, the service {what}', works, log)
    works, log = in_sandbox(unit, script)
    ok('and without it, it cannot', not works and re.search(r'/dev/|/sys/kernel/config', log), log)


def opening(node):
    def job(file):
        set_hardware('snp')
        grants(file, f'opens /dev/{node}', opens(node))
    return job


def agent_in_guest(file):
    for tee in 'snp', 'tdx':
        set_hardware(tee, loaded=False)
        grants(file, f'gets evidence from {tee}', f'pleiad tee show --tee {tee} --evidence /tmp/evidence')
    for tee, node in VM_DEVICES.items():
        set_hardware(tee)
        works, log = in_sandbox('pleiad-agent.service', f'pleiad tee show --tee {tee}',
                                '[Service]\nPrivateDevices=no\nDevicePolicy=closed\n')
        ok(f'a denied /dev/{node} is reported as denied',
           not works and f'/dev/{node}: Operation not permitted' in log and 'TEE_ACCESS' in log, log)
    run(HOST, 'chmod 700 /etc/pleiad')
    screen = attempt(HOST, 'runuser -u pleiad-agent -- pleiad tee show --tee tpm')[1]
    run(HOST, 'chmod 755 /etc/pleiad')
    ok("so is a TPM's certificate", 'tpm.pem: Permission denied' in screen, screen)


def vault_in_guest(file):
    set_hardware('snp', loaded=False)
    run(HOST, 'openssl req -x509 -config /dev/null -newkey ec -pkeyopt ec_paramgen_curve:P-384 -nodes'
              ' -subj /CN=SEV-VCEK -addext keyUsage=digitalSignature -keyout snp.key -out snp.pem;'
              'install -m 644 snp.pem /etc/pleiad;'
              f'pleiad-service enable vault --tee snp --no-start --operator {"11" * 32}')
    works, log = start('pleiad-vaultd.service')
    ok(f'with {file}, a vault seals its root and serves', works and os.path.exists(HOST + '/state/root.sealed'), log)
    run(HOST, 'systemctl stop pleiad-vaultd; rm /etc/systemd/system/pleiad-vaultd.service.d/tee.conf')
    drop_in('pleiad-vaultd.service', 'once', '[Service]\nRestart=no\nExecStopPost=\n')
    works, log = start('pleiad-vaultd.service')
    ok('and without it, it says that it is denied', not works and 'TEE_ACCESS' in log, log)


def collateral(file):
    def valid_to():
        status = run(HOST, f'pleiad collateral status --json {folder} --roots /etc/pleiad/mock-roots')
        return json.loads(status)['collateral'][0]['valid_to']

    unit, folder = Path(file).name, '--collateral /etc/pleiad/collateral'
    report = bytearray(1184)  # of version 3, from a Genoa
    report[0], report[10], report[0x34], report[0x188:0x18b], report[0x1a0] = 3, 3, 1, b'\x19\x11\1', 7
    Path(HOST, 'etc/pleiad/report').write_bytes(report)
    set_hardware('snp', more='DOUBLE_REPORT=/etc/pleiad/report')
    Vendor.asked.clear()
    log = start(unit)[1]
    ok(f"{unit} takes a report, and asks for its product's certificates",
       os.path.exists(HOST + '/etc/pleiad/collateral/machine.evidence') and
       any(path.startswith('/vcek/v1/Genoa/') for path in Vendor.asked), log, Vendor.asked)

    run(HOST, 'rm -rf /etc/pleiad/collateral/*; rmdir /sys/kernel/config/tsm/report;'
              f'pleiad collateral fetch {folder} $(cut -d = -f 2- /etc/pleiad/collateral.env)'
              ' --tee sgx --fmspc 0053494d0000')
    before = valid_to()
    must('sleep 1; find vendor/collateral -type f -exec touch -d "2 days ago" {} +')
    Vendor.publish()
    works, log = start(unit)
    ok('without a report it renews the rest, and fails',
       not works and valid_to() > before and 'no SEV-SNP report was taken' in log, log)
    run(HOST, 'mkdir /sys/kernel/config/tsm/report; rm /dev/sev-guest')
    works, log = start(unit)
    ok('on a host without that device it succeeds', works, log)


def hold(file):
    set_hardware('snp')
    put(HOST + '/var/lib/dpkg/status', 'Package: grub\nStatus: install ok installed\nMaintainer: m\n'
                                       'Architecture: all\nVersion: 1\nDescription: d\n')
    works, log = in_sandbox(Path(file).name, opens('tpmrm0') + 'echo grub hold | dpkg --set-selections')
    ok(f'{file} can read the TPM and hold a package',
       works and 'Status: hold' in Path(HOST, 'var/lib/dpkg/status').read_text(), log)


WITH_DEVICES = {
    'systemd/pleiad-agent.service.d/tpm.conf': opening('tpmrm0'),
    'systemd/pleiad-agent.service.d/vm.conf': agent_in_guest,
    'systemd/pleiad-collateral.service': collateral,
    'systemd/pleiad-hold.service': hold,
    'systemd/pleiad-vaultd.service.d/gramine.conf': opening('sgx_enclave'),
    'systemd/pleiad-vaultd.service.d/snp.conf': vault_in_guest,
    'systemd/pleiad-vaultd.service.d/tpm.conf': opening('tpmrm0'),
}


def rows():
    texts = {str(file.relative_to(PACKAGING)): file.read_text(errors='replace').replace('\\\n', '')
             for file in PACKAGING.rglob('*') if file.is_file()}
    units = {name: text for name, text in texts.items()
             if name.startswith('systemd/') or re.search(r'^\[(Unit|Service)]$', text, re.M)}
    unmatched = units.keys() ^ {*IN_DEPLOYMENT, *IN_VIRTUAL_MACHINE, *WITH_DEVICES}
    ok('each packaged unit and drop-in has a row, and each row a file', not unmatched, unmatched)
    for name in sorted(IN_VIRTUAL_MACHINE):
        ok(f'{name} has no sandbox', not re.search(SANDBOX, units[name], re.M))
    for name, text in sorted(units.items()):
        for command in re.findall(r'^Exec\w+=[@:+!]*-.*', text, re.M):
            ok(f'{name} has a reason to ignore the failure of {command[:40]}',
               any(name == file and word in command for file, word in MAY_FAIL))


def set_up():
    """The mock of the vendors listens on the site's own network, which has no route out."""
    hosts.make_site([HOST])
    Vendor.authority = 'vendor'
    must(f'{program("pleiad-simd")} --new-authority vendor')
    options = ' '.join(Vendor.open('203.0.113.100')[:2]) + ' --roots /etc/pleiad/mock-roots --retries 0'
    put(HOST + '/etc/pleiad/collateral.env', f'PLEIAD_COLLATERAL_OPTIONS={options}\n')
    put(HOST + '/modprobe', MODPROBE)
    for file in DOUBLED:
        shutil.copy(file, HOST)
    run(HOST, '''install pleiad-doubled /usr/bin/pleiad; install pleiad-vaultd-doubled /usr/sbin/pleiad-vaultd
        install modprobe /usr/sbin; install -D -m 644 -t /etc/pleiad/mock-roots ../roots/root.pem
        umask 022; systemd-sysusers; systemd-tmpfiles --create --prefix=/etc/pleiad
        mount -t tmpfs -o mode=755 kernel /sys/kernel; mkdir -p /sys/kernel/config/tsm/report''')


def test():
    rows()
    set_up()
    for file, job in WITH_DEVICES.items():
        job(file)


play(test, end)
