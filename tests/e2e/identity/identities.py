#!/usr/bin/python3
"""The keys of people and jobs: in files, in OpenSSH's ssh-agent and in a SoftHSM2 token."""
import hashlib
import json
import os
import pty
import select
import signal
import subprocess

from harness.agents import PLEIAD, WAIT_S, Agent, end, must, ok, path, play, pleiad, read, run, start, until, write

MODULE = '/usr/lib/softhsm/libsofthsm2.so'
TYPES = {'ed25519': 'EC:edwards25519', 'ecdsa': 'EC:prime256v1'}
PASSPHRASE = {'PLEIAD_PASSPHRASE_FILE': 'passphrase'}


def uri(label, query='&pin-source=file:pin'):
    return f'pkcs11:token=desk;object={label}?module-path={MODULE}{query}'


def sign(identity, **more):
    return run(PLEIAD, 'sign', '--key', 'release', '--format', 'ssh', '--identity', identity, 'message',
               start_new_session=True, **more)


def signs(name, identity, **more):
    done = sign(identity, **more)
    ok(name, done.returncode == 0 and 'SSH SIGNATURE' in done.stdout, done.stderr)


def refused(name, done, *words):
    ok(name, done.returncode == 1 and not done.stdout and all(word in done.stderr for word in words), done.stderr)


def digest(name, **more):
    return json.loads(pleiad('identity', 'show', '--json', '--identity', name, **more))['spki_sha256']


def at_terminal(answers, *args):
    """Types the next answer at each prompt. Returns the exit status and all that the terminal showed."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.execv(PLEIAD, [PLEIAD, *args])
    shown, answers = b'', list(answers)
    try:
        while select.select([terminal], [], [], WAIT_S)[0]:
            shown += os.read(terminal, 4096)
            if shown.endswith(b': ') and answers:
                os.write(terminal, answers.pop(0).encode() + b'\n')
        os.kill(pid, signal.SIGKILL)
    except OSError:
        pass
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    os.close(terminal)
    return status, shown.decode()


def start_ssh_agent(*keys):
    process = start('ssh-agent', '-D', '-a', path('ssh.sock'), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    process.stdout.readline()
    os.environ['SSH_AUTH_SOCK'] = path('ssh.sock')
    must('ssh-add', *keys)
    return process


def set_up():
    os.mkdir('tokens')
    os.environ['SOFTHSM2_CONF'] = path(write('softhsm2.conf', f'directories.tokendir = {path("tokens")}\n'))
    must('softhsm2-util', '--init-token', '--free', '--label', 'desk', '--pin', '246810', '--so-pin', '654321')
    token = ['pkcs11-tool', '--module', MODULE, '--login', '--pin', '246810', '--keypairgen', '--key-type']
    write('pin', '246810\r\n')
    write('passphrase', 'open sesame\n')
    write('wrong', 'barley\n')
    write('message', 'hello\n')
    for i, (kind, curve) in enumerate(TYPES.items()):
        must('ssh-keygen', '-q', '-t', kind, '-N', '', '-f', kind)
        write(kind + '.locked', read(kind), 0o600)
        must('ssh-keygen', '-q', '-p', '-a', '1', '-N', 'open sesame', '-f', kind + '.locked')
        must(*token, curve, '--label', kind, '--id', f'0{i}')
    must(*token, 'EC:prime256v1', '--label', 'piv', '--id', '9c', '--always-auth')
    must('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', 'outsider')
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '2')
    clients = [f'--client={kind}={kind}.pub' for kind in TYPES]
    clients += [f'--client=token-{label}={uri(label)}' for label in (*TYPES, 'piv')]
    pleiad('policy', 'new', 'signing', *clients, '--out', 'policy.json')
    for name in 'release', 'deploy':
        pleiad('key', 'create', '--type', 'ed25519', '--name', name, '--policy', 'policy.json')


def files():
    for kind in TYPES:
        signs(f'an OpenSSH {kind} file is an identity', kind)
        signs('and so is its encrypted copy', kind + '.locked', env=PASSPHRASE)
        refused('a wrong passphrase is refused', sign(kind + '.locked', env={'PLEIAD_PASSPHRASE_FILE': 'wrong'}),
                kind + '.locked', 'IMPORT_PASSPHRASE')
    refused('without a terminal the remedy is named', sign('ecdsa.locked'), 'PLEIAD_PASSPHRASE_FILE')
    refused('an Ed25519 key that the policy does not name is denied', sign('outsider'), 'DENIED')
    signs('a key may come through a pipe', '/dev/stdin', input=read('ed25519'))
    write('certified', read('ed25519') + pleiad('identity', 'show', '--certificate', '--identity', 'ed25519'))
    signs('and with a certificate behind it', 'certified')
    write('gcm', read('ed25519'), 0o600)
    must('ssh-keygen', '-q', '-p', '-a', '1', '-Z', 'aes256-gcm@openssh.com', '-N', 'open sesame', '-f', 'gcm')
    refused('an unsupported cipher points to the agent', sign('gcm', env=PASSPHRASE), 'ssh-agent')
    status, shown = at_terminal(['open sesame'], 'sign', '--key', 'release', '--format', 'ssh', '--identity',
                                'ed25519.locked', 'message')
    ok('a terminal is asked once, and does not show the passphrase',
       status == 0 and shown.count('Passphrase of') == 1 and 'sesame' not in shown, shown)


def public_keys():
    pem = write('ecdsa.spki', must('ssh-keygen', '-e', '-m', 'PKCS8', '-f', 'ecdsa.pub'))
    must('openssl', 'pkey', '-pubin', '-in', pem, '-outform', 'DER', '-out', 'ecdsa.der')
    with open('ecdsa.der', 'rb') as der:
        expected = hashlib.sha256(der.read()).hexdigest()
    options = f'from="10.0.0.0/8",command="echo \\" {read("outsider.pub").strip()}"'
    write('authorized_keys', f'# ssh-ed25519 was here\n\n{options}\t{read("ecdsa.pub")}')
    for name in pem, 'ecdsa.pub', 'ecdsa', 'ecdsa.locked', 'authorized_keys':
        ok(f'{name} gives the public key, without an agent or a passphrase', digest(name) == expected)
    write('mislabelled', 'ssh-ed25519 ' + read('ecdsa.pub').split()[1])
    refused('a line whose type is not that of its key', run(PLEIAD, 'identity', 'show', '--identity', 'mislabelled'),
            'mislabelled', 'KEY_FORMAT')


def new_keys():
    made = json.loads(pleiad('identity', 'new', '--json', '--out', 'job'))['spki_sha256']
    ok('without a terminal a new key is plain, private, and has its .pub',
       'BEGIN PRIVATE KEY' in read('job') and os.stat('job').st_mode & 0o777 == 0o600 and digest('job.pub') == made)
    before = read('job')
    refused('it is never overwritten', run(PLEIAD, 'identity', 'new', '--out', 'job'), 'FILE_EXISTS')
    write('taken.pub', 'mine')
    refused('nor is a .pub', run(PLEIAD, 'identity', 'new', '--out', 'taken'), 'taken.pub', 'FILE_EXISTS')
    ok('and both refusals change nothing',
       read('job') == before and read('taken.pub') == 'mine' and not os.path.exists('taken'))
    status, shown = at_terminal(['two words'] * 2, 'identity', 'new', '--out', 'ann')
    ok('on a terminal it is encrypted', status == 0 and 'ENCRYPTED' in read('ann'), shown)
    ok('and OpenSSH reads it', must('ssh-keygen', '-y', '-P', 'two words', '-f', 'ann') == read('ann.pub'))
    for answers in ['one', 'other'], ['']:
        status, shown = at_terminal(answers, 'identity', 'new', '--out', 'ben')
        ok(f'the answers {answers} create no key', status == 1 and not os.path.exists('ben'), shown)
    status, shown = at_terminal([], 'identity', 'new', '--out', 'ben', '--no-passphrase')
    ok('--no-passphrase asks nothing', status == 0 and 'BEGIN PRIVATE KEY' in read('ben'), shown)
    status, shown = at_terminal(['two words'] * 2, 'identity', 'new', '--dir', 'guarded')
    ok("a sole owner's key is encrypted too", status == 0 and 'ENCRYPTED' in read('guarded/owner.pem'), shown)
    status, shown = at_terminal([], 'identity', 'new', '--dir', 'sole', '--no-passphrase')
    ok('unless --no-passphrase is given',
       status == 0 and sorted(os.listdir('sole')) == ['instance', 'owner.pem'], shown)


def ssh_agent():
    refused('a .pub file without an agent', sign('ed25519.pub'), 'ed25519.pub', 'SSH_AUTH_SOCK is not set')
    process = start_ssh_agent(*TYPES)
    for kind in TYPES:
        signs(f'the agent signs for {kind}.pub', kind + '.pub')
        signs('for its fingerprint', 'ssh-agent:' + must('ssh-keygen', '-l', '-f', kind + '.pub').split()[1])
    signs('and for an encrypted private file', 'ssh-agent:gcm')
    refused('an agent that lacks the key', sign('outsider.pub'), 'outsider.pub', 'SSH_AGENT_KEY')
    refused('or the fingerprint', sign('ssh-agent:SHA256:' + 'A' * 43), 'SSH_AGENT_KEY')
    write('sole/owner.pem', read('ecdsa.pub'))
    refused("a sole owner's key cannot be in the agent", run(PLEIAD, 'identity', 'show', '--dir', 'sole'),
            'owner.pem', 'KEY_NOT_IN_FILE')
    return process


def token():
    for label in *TYPES, 'piv':
        signs(f'the token signs with its {label} key', uri(label))
    done = sign(uri('ecdsa', '&pin-source=wrong'))
    refused('a wrong PIN is refused', done, 'the PIN is wrong', 'IMPORT_PIN')
    refused('a passphrase is not tried as the PIN', sign(uri('ecdsa', ''), env={'PLEIAD_PASSPHRASE_FILE': 'pin'}),
            'pin-source', 'IMPORT_PIN')
    done = sign(uri('ecdsa', '&pin-value=246810'))
    ok('a PIN in the URI is refused, and not repeated', 'IMPORT_URI' in done.stderr and '246810' not in done.stderr,
       done.stderr)
    refused('a key that the token lacks', sign(uri('absent')), 'IMPORT_OBJECT')
    status, shown = at_terminal(['246810'], 'sign', '--key', 'release', '--format', 'ssh', '--identity',
                                uri('ed25519', ''), 'message')
    ok('a terminal is asked for the PIN once', status == 0 and shown.count('PIN of') == 1, shown)


def approvals():
    approvers = ['ed25519.pub', 'ecdsa.pub', uri('ed25519'), uri('ecdsa')]
    pleiad('policy', 'new', 'signing', '--client', f'ci={uri("piv")}', '--approvals', '4', '--out', 'guarded.json',
           *(f'--approver=a{i}={name}' for i, name in enumerate(approvers)))
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'guarded', '--policy', 'guarded.json')
    use = ['--key', 'guarded', '--format', 'ssh', '--identity', uri('piv')]
    pleiad('approval', 'request', '--op', 'sign', *use, '--out', 'request.json', 'message')
    for i, name in enumerate(approvers):
        pleiad('approval', 'sign', 'request.json', '--identity', name, '--yes', '--out', f'approval{i}.json')
    done = run(PLEIAD, 'sign', *use, *(f'--approval=approval{i}.json' for i in range(4)), 'message')
    ok('a vault accepts approvals from the agent and the token, of both types', done.returncode == 0, done.stderr)


def offered(agent):
    return sorted(line.split()[-1] for line in run('ssh-add', '-L', env=agent.env).stdout.splitlines()
                  if line.startswith('ssh-'))


def ssh_signs(agent, name):
    write('offered.pub', pleiad('key', 'public', '--key', name, '--format', 'ssh'))
    return run('ssh-keygen', '-Y', 'sign', '-n', 'file', '-f', 'offered.pub', env=agent.env).returncode == 0


def reloads(agent, event='reloaded'):
    before = len(agent.events(event))
    agent.process.send_signal(signal.SIGHUP)
    return until(lambda: len(agent.events(event)) > before)


def daemons(ssh_agent_process):
    agent = Agent('untold', '--identity', uri('ed25519'))
    ok('an agent signs over SSH with an identity in a token', ssh_signs(agent, 'release'), read(agent.log))
    ok('it serves Transit from its token, also after a reload',
       reloads(agent) and agent.put('sign/release', input='')[0] == 200 and agent.stop(), read(agent.log))

    write('once', read('passphrase'))
    agent = Agent('told', '--identity', 'ed25519.locked', '--ssh-keys', 'deploy',
                  env={**os.environ, 'PLEIAD_PASSPHRASE_FILE': 'once'})
    os.remove('once')
    ok('a reload needs no passphrase', reloads(agent), read(agent.log))
    ok('it offers the keys that it was told to, and signs with no other', offered(agent) == ['deploy']
       and ssh_signs(agent, 'deploy') and not ssh_signs(agent, 'release') and agent.stop(), read(agent.log))

    agent = Agent('orphan', '--identity', 'ed25519.pub')
    ssh_agent_process.terminate()
    ssh_agent_process.wait()
    refused('a command finds that the ssh-agent is gone', sign('ed25519.pub'), 'ssh.sock', '[SSH_AGENT]')
    ok('so does a running agent',
       agent.put('sign/release', input='')[0] != 200 and 'SSH_AGENT' in read(agent.log), read(agent.log))
    start_ssh_agent('ed25519')
    ok('which recovers when it is back',
       until(lambda: agent.put('sign/release', input='')[0] == 200) and agent.stop(), read(agent.log))


def test():
    set_up()
    files()
    public_keys()
    new_keys()
    process = ssh_agent()
    token()
    approvals()
    daemons(process)


play(test, end)
