"""Logs in to a real sshd with an agent's keys."""
import os

from harness.agents import must, path, read, run, skip, write

SSHD = '/usr/sbin/sshd'


def log_in(agent, *options):
    """sshd serves one connection on ssh's pipe. As root it needs /run/sshd, which it gets in a private mount."""
    server = f'{SSHD} -i -f {path("sshd_config")}'
    if os.geteuid() == 0:
        server = f"unshare -m sh -c 'mount -t tmpfs -o mode=755 none /run && mkdir /run/sshd && exec {server}'"
    return run('ssh', '-F', 'none', '-o', 'ProxyCommand=' + server, '-o', 'BatchMode=yes', '-o', 'IdentityFile=none',
               '-o', 'UserKnownHostsFile=known_hosts', '-o', 'GlobalKnownHostsFile=none', *options, 'test-host',
               'echo logged in', env=agent.env)


def can_log_in():
    """Reports a skipped test if not."""
    if not os.path.exists(SSHD):
        return skip('ssh logs in', 'sshd is not installed')
    if os.geteuid() == 0 and run('unshare', '-m', 'true').returncode:
        return skip('ssh logs in', 'nothing can be mounted here')
    return True


def configure(more):
    """sshd then accepts the keys in the file `authorized`."""
    if not os.path.exists('host_key'):
        must('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', 'host_key')
    write('known_hosts', 'test-host ' + read('host_key.pub'))
    write('sshd_config', f'HostKey {path("host_key")}\nAuthorizedKeysFile {path("authorized")}\nStrictModes no\n'
          'KexAlgorithms curve25519-sha256\nPermitUserRC no\nAuthenticationMethods publickey\n' + more)
