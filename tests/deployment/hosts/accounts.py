#!/usr/bin/python3
"""`constellation add --ssh` on hosts that differ in their addresses, accounts, shells and settings."""
import os

from harness import hosts

hosts.isolate()
from harness.desks import at, end, ok, play, pleiad, read, refused, said, write  # noqa: E402
from harness.hosts import make_site, must, on, put  # noqa: E402
from harness.updates import all_serve  # noqa: E402

FOUR = ['host1', 'host2', 'host3', 'host4']


def add(*names):
    return at('ann', 'constellation', 'add', '--ssh', '--yes', *names or FOUR)


def append(name, text):
    put(name, read(name) + text)


def use_ipv6():
    """host1 has only an IPv6 address. host4 has both kinds, and keeps IPv4 off its IPv6 sockets."""
    must('ip address add fd00::100/64 dev lan nodad')
    for number, host in (1, 'host1'), (4, 'host4'):
        must(f'nsenter -n -t "$(cat {host}/pid)" sh -ec "ip address add fd00::{number}/64 dev eth0 nodad;'
             'echo 1 > /proc/sys/net/ipv6/bindv6only"')
        append(host + '/sshd_config', 'ListenAddress ::\n')
        on([host], 'systemctl restart sshd')
    for number, host in enumerate(FOUR[1:3], 2):
        must(f'nsenter -n -t "$(cat {host}/pid)" ip address add fd00::{number}/64 dev eth0 nodad')
    for folder in '.', *FOUR:
        put(folder + '/etc/hosts', read('etc/hosts').replace('203.0.113.1 ', 'fd00::1 '))
    append('etc/hosts', 'fd00::4 host4\n')
    put('etc/host.conf', 'multi on\n')  # as in Debian; the C library otherwise takes only a name's first line


def log_in_to_host2_as(shell):
    accounts = [line for line in read('host2/etc/passwd').splitlines(True) if not line.startswith('admin:')]
    put('host2/etc/passwd', ''.join(accounts) + f'admin:*:1000:1000::/:{shell}\n')


def accounts():
    os.chmod('.', 0o755)
    os.chmod('.ssh/id_ed25519.pub', 0o644)
    append('.ssh/config', 'Host host2\nUser admin\nHost host3\nRemoteCommand tmux\nRequestTTY force\n'
                          'Host alias\nHostName host3\n')
    refused('a name that only ssh knows is refused', add('host3', 'alias'), 'alias: this computer cannot resolve')
    ok('before any login', not os.path.exists('host3/logins'))
    log_in_to_host2_as('/usr/sbin/nologin')
    refused('an account that cannot log in is quoted', add(), 'host2', 'ends with: This account is currently not')
    log_in_to_host2_as('/usr/bin/tcsh')
    refused('an account without sudo is named', add(), 'host2', 'cannot use sudo without a password')
    ok('and its host is left as it was', not must('find host2/etc/pleiad host2/state ! -type d'))
    put('host2/etc/pam.d/sudo', 'account required pam_permit.so\nsession required pam_permit.so\n')
    put('host2/etc/sudoers', 'Defaults env_keep += PLEIAD_TPM\nDefaults secure_path = /usr/bin:/bin\n'
                             'admin ALL = (ALL) NOPASSWD: ALL\n', 0o440)


def settings():
    write('host3/etc/pleiad/vaultd.conf', 'listen = "127.0.0.1:8443" # from an earlier trial\n')
    must('echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6')
    done = add('host4', 'host3', 'host2')
    must('echo 0 > /proc/sys/net/ipv6/conf/all/disable_ipv6; ip address add fd00::100/64 dev lan nodad')
    ok("a host's IPv6 address counts although this computer has none",
       '[::]:8443' in read('host4/etc/pleiad/vaultd.conf'), said(done))
    ok('a vault that listens elsewhere is explained', done.returncode == 3 and
       'host3: its vault is running' in said(done) and 'has listen = 127.0.0.1:8443.' in said(done), said(done))
    on(['host3'], 'sed -i /^listen/d /etc/pleiad/vaultd.conf')
    done = add()
    ok('all four then found the constellation', done.returncode == 0 and all_serve(), said(done))
    files = [read(host + '/etc/pleiad/vaultd.conf') for host in FOUR]
    ok('only the hosts whose names have an IPv6 address listen on one',
       ['[::]:8443' in file for file in files] == [True, False, False, True], files)
    ok('and they take IPv4 too', not hosts.shell('exec 3<> /dev/tcp/203.0.113.4/8443').returncode)


def test():
    if not all(map(os.path.exists, ('/usr/bin/sudo', '/usr/bin/tcsh'))):
        hosts.skip_all('sudo and tcsh are not both installed')
    make_site(FOUR)
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    for part in use_ipv6, accounts, settings:
        part()


play(test, end)
