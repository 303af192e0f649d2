"""OpenSSH and git with the agent's keys."""
import os
import pwd

from harness.agents import must, ok, path, pleiad, read, run, until, write
from harness.sshd import can_log_in, configure, log_in


def logins(agent):
    if not can_log_in():
        return
    configure(f'TrustedUserCAKeys {path("ssh-ed.pub")}\n')
    for name, kind in (('ssh-rsa', 'rsa2048'), ('ssh-p384', 'p384')):
        pleiad('key', 'create', '--type', kind, '--name', name)
        write(name + '.pub', pleiad('key', 'public', '--key', name, '--format', 'ssh'))
    for name in ('ssh-ed', 'ssh-ec', 'ssh-rsa', 'ssh-p384'):
        write('authorized', read(name + '.pub'))
        done = log_in(agent)
        ok(f'ssh logs in with {name}', 'logged in' in done.stdout, done.stderr)
    write('authorized', '')
    ok('but not without an authorised key', 'Permission denied' in log_in(agent).stderr)
    done = log_in(agent, '-o', 'CertificateFile=ssh-ec-cert.pub')
    ok("sshd accepts the CA's certificate", 'logged in' in done.stdout, done.stderr)


def commits(agent, names):
    write('signers', ''.join('dev@example.org ' + read(name + '.pub') for name in names))
    git = ['git', '-C', 'repo', '-c', 'user.name=Dev', '-c', 'user.email=dev@example.org', '-c', 'gpg.format=ssh',
           '-c', 'gpg.ssh.allowedSignersFile=' + path('signers')]
    must('git', 'init', '-q', 'repo')
    for name in names:
        made = run(*git, '-c', f'user.signingKey={path(name)}.pub', 'commit', '-S', '--allow-empty', '-m', name,
                   env=agent.env)
        checked = run(*git, 'verify-commit', 'HEAD')
        ok(f'git signs a commit with {name}, and verifies it', made.returncode == 0 and checked.returncode == 0
           and 'Good "git" signature for dev@example.org' in checked.stderr, made.stderr, checked.stderr)


def test(agent):
    for name, kind in (('ssh-ed', 'ed25519'), ('ssh-ec', 'p256')):
        pleiad('key', 'create', '--type', kind, '--name', name)
        write(name + '.pub', pleiad('key', 'public', '--key', name, '--format', 'ssh'))
    agent.put('keys/coin', type='ecdsa-secp256k1')
    listed = must('ssh-add', '-L', env=agent.env)
    ok('ssh-add lists the keys that SSH can use', listed == read('ssh-ec.pub') + read('ssh-ed.pub'), listed)
    ok('it cannot remove them', run('ssh-add', '-D', env=agent.env).returncode == 1)
    commits(agent, ('ssh-ed', 'ssh-ec'))
    signed = run('ssh-keygen', '-U', '-s', 'ssh-ed.pub', '-I', 'dev', '-n', pwd.getpwuid(os.geteuid()).pw_name,
                 'ssh-ec.pub', env=agent.env)
    ok('ssh-keygen signs a certificate', 'Signing CA: ED25519' in run('ssh-keygen', '-Lf', 'ssh-ec-cert.pub').stdout,
       signed.stderr)
    logins(agent)
    must('ssh-keygen', '-U', '-s', 'ssh-ec.pub', '-I', 'dev', 'ssh-ed.pub', env=agent.env)
    for name in ('ssh-ed', 'ssh-ec'):
        signed = run('ssh-keygen', '-Y', 'sign', '-U', '-f', name + '-cert.pub', '-n', 'file', env=agent.env)
        checked = run('ssh-keygen', '-Y', 'check-novalidate', '-n', 'file', '-s', write('cert.sig', signed.stdout))
        ok(f'ssh-keygen signs with the certificate of {name}', '-CERT key' in checked.stdout, signed.stderr)
    pleiad('key', 'freeze', '--key', 'ssh-ec')
    refused = run('ssh-add', '-T', 'ssh-ec.pub', env=agent.env)
    ok('a frozen key gets the refusal of the protocol', 'agent refused operation' in refused.stderr, refused.stderr)
    ok('and the log has the reason', until(lambda: agent.events('denied'))[-1]['protocol'] == 'ssh')
