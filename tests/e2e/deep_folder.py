#!/usr/bin/python3
"""Everything that has a socket, in a folder whose path is too long for a socket's address.

    deep_folder.py BYTES     runs every row of ROWS in a folder of that length, which is also TMPDIR
    deep_folder.py guards    the short path's guards, and the limits that remain

The clients are the real ssh-add, curl, gpg and pkcs11-tool."""
import concurrent.futures
import contextlib
import ctypes
import glob
import http.server
import json
import os
import shutil
import signal
import socket
import stat
import subprocess
import sys
import threading
import traceback
import types

MODULE, LOCKSMITHD, SIMD = (os.path.abspath(os.environ[name]) for name in ('MODULE', 'LOCKSMITHD', 'SIMD'))

from harness.agents import (PLEIAD, WAIT_S, end, events, free_port, must, ok, play, pleiad, read, run,  # noqa: E402
                            skip, start, until, work, write)
from harness.kms_client import Client  # noqa: E402

CLONE_NEWNS = 0x20000
GUEST, STRANGER = 61001, 61002
RECORD = 'pleiad-short-path'
CUSTODIANS = 'custodian1', 'custodian2', 'custodian3'
TEAM_AGENT = ('--dir', '.pleiad/agent1', '--policy', '.pleiad/policies/transit.json', '--kv', 'secret',
              '--kv-policy', '.pleiad/policies/kv.json', '--ssh-keys', 'login')


def folder_of(length, name):
    """Makes a folder whose path has this many bytes, or a few more than the test's own folder."""
    path = os.path.realpath(work) + f'/{name} ü 深'
    while (missing := length - len(os.fsencode(path))) > 0:
        path += '/' + 'x' * 80 if missing > 100 else 'x' * missing
    os.makedirs(path)
    return path


def here(name):
    return os.path.abspath(name)


def mode(path):
    return stat.S_IMODE(os.lstat(path).st_mode)


def link_of(folder):
    return read(f'{folder}/{RECORD}').splitlines()[0]


def remove_link(link):
    """What a reboot or a cleaner does to one short path."""
    gone = os.path.dirname(link) + '.gone'
    os.rename(os.path.dirname(link), gone)
    shutil.rmtree(gone)


def refuses(done, cause):
    assert done.returncode != 0 and cause in done.stderr, (done.returncode, done.stderr)


def hide_runtime_folders():
    """GnuPG puts its sockets below /run/user/UID if that exists. Returns whether the test controls that."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0 or run('mount', '--make-rprivate', '/').returncode:
        return False
    return run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'none', '/run').returncode == 0


# ---- Agents ----


def start_agent(name, *options, **more):
    """Returns the process, with the printed variables as `env`."""
    with open(name + '.log', 'w') as log:
        process = start(PLEIAD, 'agent', '--socket-dir', name, '--json', *options, stdout=subprocess.PIPE, stderr=log,
                        **more)
    line = process.stdout.readline()
    assert line, read(name + '.log')
    process.env = json.loads(line)
    return process


def stop(process):
    process.terminate()
    assert process.wait(WAIT_S) == 0


@contextlib.contextmanager
def serving(*options, **more):
    process = start_agent('run', *options, **more)
    try:
        yield process.env
    finally:
        stop(process)


def curl(env, route, *args, **more):
    """Runs in another folder, so that only an absolute address works."""
    return must('curl', '-sS', '--fail-with-body', '--unix-socket', env['VAULT_ADDR'].removeprefix('unix://'),
                'http://localhost/v1/' + route, *args, cwd='/', **more)


def offers_login(env, **more):
    return 'login' in run('ssh-add', '-l', env=env, cwd='/', **more).stdout


# ---- GnuPG ----


def gnupg(who):
    return here(f'.pleiad/{who}/gnupg')


def person(who, *args):
    return pleiad(*args, env={'GNUPGHOME': gnupg(who), 'PLEIAD_HOME': here('.pleiad/' + who)})


def gpg_signs(who):
    assert 'BEGIN PGP' in must('gpg', '--batch', '--armor', '--sign', env={'GNUPGHOME': gnupg(who)}, cwd='/')


def is_untouched(who):
    return not [name for name in os.listdir(gnupg(who)) if name.startswith(('S.', 'pleiad-'))]


def gpg_agents():
    """The running agents whose homes are below the current folder."""
    found = []
    for name in glob.glob('/proc/[0-9]*/cmdline'):
        with contextlib.suppress(OSError), open(name, 'rb') as f:
            words = f.read()
            found += [words] * (b'gpg-agent' in words and os.fsencode(os.getcwd()) in words)
    return found


def custodian_decrypts(who):
    person(who, 'constellation', 'drill')


def invite():
    pleiad('team', 'init', 'eve', '--dir', 'founder', '--no-passphrase', '--hosts', '127.0.0.1:1',
           '--invite', 'team.json')


def replies(home, name):
    """Signs and decrypts in this GnuPG home, and needs no vault."""
    pleiad('join', 'team.json', '--custodian', '--no-passphrase', '--dir', name, '--out', name + '.reply',
           env={'GNUPGHOME': home})


# ---- The rows. Each raises an exception if it fails. ----


def dev_up():
    pleiad('dev', 'up', '--team', '--no-maintainer')
    assert mode('.pleiad/machine-1/simd.sock') == 0o600


def a_second_simulator_is_refused():
    assert os.path.exists('.pleiad/machine-0/simd.sock')
    refuses(run(SIMD, '--dir', here('.pleiad/machine-0'), '--authority', here('.pleiad/authority')), 'SOCKET_BUSY')


def a_failed_start_gives_its_reason():
    """The registry refuses a database that is a link."""
    os.makedirs('broken/registryd', 0o700)
    os.symlink(here('linked.db'), 'broken/registryd/entries.db')
    done = run(PLEIAD, 'dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--dir', 'broken',
               '--vaults', '1')
    run(PLEIAD, 'dev', 'down', '--dir', 'broken')
    refuses(done, '[REGISTRY_STORE] [DEV_START]')
    assert not os.path.exists('linked.db')


def sim_run():
    anchor = here('.pleiad/anchor.json')
    pleiad('sim', 'run', '--socket', here('.pleiad/machine-0/simd.sock'), '--as', 'billing', '--measured', anchor, '--',
           PLEIAD, 'luks', 'format', '--dir', here('.pleiad/app'), '--anchor', anchor, '--grant',
           here('.pleiad/policies/disk.json'), '--size', '17', here('disk.img'))


def gpg_in_a_custodians_home():
    gpg_signs('custodian1')


def custodians_after_their_links_are_gone():
    for who in CUSTODIANS[:2]:
        remove_link(link_of(gnupg(who)))
    custodian_decrypts('custodian1')
    pleiad('dev', 'up')
    gpg_signs('custodian2')


class Vault(http.server.BaseHTTPRequestHandler):
    answers = {'sys/seal-status': {}, 'sys/mounts': {'plain/': {'type': 'kv'}}, 'plain/': {'keys': ['old']},
               'plain/old': {'word': 'moved'}}

    def do_GET(self):
        data = self.answers.get(self.path.split('?')[0].removeprefix('/v1/'))
        self.send_response(404 if data is None else 200)
        self.end_headers()
        self.wfile.write(json.dumps({'errors': []} if data is None else {'data': data}).encode())

    def log_message(self, *args):
        pass


def transit_kv_and_move():
    with serving(*TEAM_AGENT, '--kv-v1', 'plain') as env, http.server.HTTPServer(('127.0.0.1', 0), Vault) as vault:
        curl(env, 'transit/keys/login', '-d', '{"type":"ed25519"}')
        assert 'vault:v1:' in curl(env, 'transit/encrypt/orders', '-d', '{"plaintext":"aGk="}')
        curl(env, 'secret/data/db', '-d', '{"data":{"word":"swordfish"}}')
        threading.Thread(target=vault.serve_forever, daemon=True).start()
        pleiad('move', '--from', f'http://127.0.0.1:{vault.server_port}', '--socket-dir', here('run'), '--token-file',
               write('token', 'token'), 'plain')
        vault.shutdown()
        assert 'moved' in curl(env, 'plain/old')
    assert pleiad('kv', 'get', 'secret/db', '--field', 'word', '--dir', here('.pleiad/agent2')) == 'swordfish'


def ssh_pkcs11_and_kms():
    with serving(*TEAM_AGENT, '--kms-key', 'orders') as env:
        must('ssh-add', '-T', here(write('login.pub', must('ssh-add', '-L', env=env))), env=env, cwd='/')
        for address in env['PLEIAD_AGENT'], here('run/agent.sock'):
            assert 'login' in must('pkcs11-tool', '--module', MODULE, '--token-label', 'pleiad-ed25519', '-O',
                                   env={'PLEIAD_AGENT': address}, cwd='/')
        status, fields = Client(types.SimpleNamespace(dir=os.path.dirname(env['SSH_AUTH_SOCK']))).call('Status')
        assert status == 0 and fields[2] == b'ok', (status, fields)
        assert [mode(name) for name in glob.glob('run/*.sock')] == [0o600] * 4
        refuses(run(PLEIAD, 'agent', '--socket-dir', 'run', *TEAM_AGENT), 'SOCKET_BUSY')
        assert offers_login(env)
    assert not glob.glob('run/*.sock') and not os.path.exists(os.path.dirname(link_of('run')))


def a_detached_agent():
    script = 'eval "$("$0" agent --detach "$@")"; echo $PLEIAD_AGENT_PID; cd /; ssh-add -l'
    shown = run('sh', '-c', script, PLEIAD, '--socket-dir', 'run', *TEAM_AGENT).stdout
    os.kill(int(shown.split()[0]), signal.SIGTERM)
    assert until(lambda: not glob.glob('run/*.sock')) and 'login' in shown, shown


def the_notify_socket():
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind('notify.socket')
        manager.settimeout(WAIT_S)
        agent = start_agent('notifying', *TEAM_AGENT, env={**os.environ, 'NOTIFY_SOCKET': here('notify.socket')})
        assert manager.recv(100) == b'READY=1'
        stop(agent)


def an_identity_in_ssh_agent():
    must('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', 'own')
    agent = start('ssh-agent', '-D', '-a', 'own-agent.socket', stdout=subprocess.DEVNULL)
    assert until(lambda: run('ssh-add', 'own', env={'SSH_AUTH_SOCK': 'own-agent.socket'}).returncode == 0)
    fingerprint = must('ssh-keygen', '-l', '-f', 'own.pub').split()[1]
    show = 'identity', 'show', '--json', '--identity'
    shown = pleiad(*show, 'ssh-agent:' + fingerprint, env={'SSH_AUTH_SOCK': here('own-agent.socket')})
    assert shown == pleiad(*show, 'own')
    agent.terminate()


def the_locksmith():
    keys, address = here('locksmith.socket'), f'127.0.0.1:{free_port()}'
    enclave = '--tee', 'nitro', '--as', 'app', '--', LOCKSMITHD
    daemon = (PLEIAD, 'sim', 'run', *enclave, '--bundle', here('.caution/secrets/bundle.json'), '--socket', keys)
    pleiad('secret', 'new', '.pleiad/custodians.asc', '--threshold', '2')
    pleiad('secret', 'add', 'word', input='swordfish')
    write('app.profile', pleiad('sim', 'measure', *enclave))
    with socket.socket(socket.AF_UNIX) as stale:
        stale.bind('locksmith.socket')
    process = start(*daemon, '--listen', address, stderr=subprocess.DEVNULL)
    assert until(lambda: 'locked' in run(PLEIAD, 'secret', 'status', '--socket', keys).stdout)
    assert mode(keys) == 0o600
    refuses(run(*daemon, '--listen', '127.0.0.1:0'), 'LOCKSMITH_LISTEN')
    for who in CUSTODIANS[:2]:
        pleiad('secret', 'send', '--to', address, '--profile', 'app.profile', '--yes', env={'GNUPGHOME': gnupg(who)})
    assert pleiad('secret', 'exec', '--socket', keys, '--', 'printenv', 'word') == 'swordfish\n'
    stop(process)
    assert not os.path.exists(keys)


def dev_up_replace():
    pleiad('dev', 'up', '--replace', '1')
    pleiad('repair', '--all')


def a_restore():
    person('maintainer', 'maintain', '--backup', here('backups'), '--once')
    pleiad('dev', 'lose', '2', '3', '4', '5')
    pleiad('dev', 'down')
    assert pleiad('dev', 'up').count('(spare)') == 4
    person('cy', 'restore', here('backups'), '--yes')
    person('ben', 'approve', 'restore.json', '--yes')
    for who in CUSTODIANS[:2]:
        person(who, 'restore', '--open', 'restore.json', '--yes')
    person('cy', 'restore', here('backups'))
    assert 'is complete' in person('ben', 'approve', 'restore.json', '--yes')
    run(PLEIAD, 'status')  # Ann's folder follows the restore.


def dev_down():
    links = [link_of(gnupg(who)) for who in CUSTODIANS]
    pleiad('dev', 'down')
    assert not any(os.path.exists(os.path.dirname(link)) for link in links)
    assert all(map(is_untouched, CUSTODIANS)) and not glob.glob('.pleiad/*/simd.sock')
    assert until(lambda: not gpg_agents()), gpg_agents()


def gnupg_homes_without_dev_up():
    """Three commands share the home. The option would fail them if they did not leave gpg.conf behind."""
    write(gnupg('custodian3') + '/gpg.conf', 'local-user nobody\n')
    invite()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(replies, [gnupg('custodian3')] * 3, ('dee', 'eli', 'fay')))
    assert is_untouched('custodian3') and until(lambda: not gpg_agents()), gpg_agents()


ROWS = (dev_up, a_second_simulator_is_refused, a_failed_start_gives_its_reason, sim_run, gpg_in_a_custodians_home,
        custodians_after_their_links_are_gone, transit_kv_and_move, ssh_pkcs11_and_kms, a_detached_agent,
        the_notify_socket, an_identity_in_ssh_agent, the_locksmith, dev_up_replace, a_restore, dev_down,
        gnupg_homes_without_dev_up)


def with_a_runtime_folder():
    os.makedirs(f'/run/user/{os.getuid()}', 0o700)
    pleiad('dev', 'up')
    gpg_signs('custodian1')
    replies(gnupg('custodian1'), 'gus')
    assert glob.glob(f'/run/user/{os.getuid()}/gnupg/*/S.gpg-agent')
    dev_down()


# ---- The guards ----


def a_sole_owner():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'login')


def only_long_paths_get_a_link():
    for length, is_linked in (94, False), (95, True):
        folder = folder_of(length, str(length))
        agent = start_agent(folder)
        assert offers_login(agent.env)
        is_linked |= len(os.fsencode(folder)) > length
        assert (agent.env['SSH_AUTH_SOCK'] != folder + '/ssh.sock') == is_linked
        stop(agent)


def the_link_is_private_and_returns():
    with serving() as env:
        assert mode(os.path.dirname(link_of('run'))) == 0o700
        remove_link(link_of('run'))
        assert until(lambda: offers_login(env))


def addresses_outlast_a_crash_and_a_reboot():
    killed = start_agent('run')
    killed.kill()
    killed.wait()
    for _ in 'with the link left behind', 'without it':
        with serving() as env:
            assert offers_login(killed.env) and env['SSH_AUTH_SOCK'] == killed.env['SSH_AUTH_SOCK']


def a_copy_gets_its_own_link():
    shutil.copytree('run', 'copy')
    stop(start_agent('copy'))
    assert link_of('copy') != link_of('run')


def is_passed_over(link, is_unchanged):
    """The agent must not use what has taken the place of its recorded link."""
    try:
        with serving() as env:
            assert link_of('run') != link and env['SSH_AUTH_SOCK'] == link_of('run') + '/ssh.sock' and offers_login(env)
        assert is_unchanged()
    finally:
        must('rm', '-rf', os.path.dirname(link))


def a_link_in_place_of_the_folder_is_passed_over():
    link = link_of('run')
    os.mkdir('elsewhere', 0o700)
    os.symlink(here('elsewhere'), os.path.dirname(link))
    is_passed_over(link, lambda: not os.listdir('elsewhere'))


def a_folder_that_others_can_write_is_passed_over():
    link = link_of('run')
    os.mkdir(os.path.dirname(link))
    os.chmod(os.path.dirname(link), 0o777)
    is_passed_over(link, lambda: mode(os.path.dirname(link)) == 0o777)


def a_link_to_another_folder_is_passed_over():
    link = link_of('run')
    os.mkdir(os.path.dirname(link), 0o700)
    os.symlink(here('copy'), link)
    is_passed_over(link, lambda: os.readlink(link) == here('copy'))


def a_damaged_record_is_replaced():
    links = '/run/.pleiad-../' + 'x' * 30, '/tmp/.pleiad-0123456789ab/to'
    for text in '', 'x' * 10000, *(f'{link}\n{here("run")}\n' for link in links):
        write('run/' + RECORD, text)
        with serving() as env:
            assert offers_login(env) and link_of('run') not in links and len(link_of('run')) < 80


def the_limits_that_remain():
    refuses(run(PLEIAD, 'agent', '--socket-dir', folder_of(3001, 'agent')), 'SOCKET_PATH')
    refuses(run(PLEIAD, 'dev', 'up', '--dir', folder_of(3001, 'dev')), 'SOCKET_PATH')
    refuses(run(PLEIAD, 'dev', 'up', '--team', '--dir', here('a:b')), 'has a colon')
    deepest = folder_of(3000, 'deepest')
    try:
        pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', '1', '--dir', deepest)
        refuses(run(PLEIAD, 'dev', 'up', '--drop', '1', '--dir', deepest), 'at least one vault must remain')
        stop(start_agent(deepest, '--dir', deepest))
    finally:
        pleiad('dev', 'down', '--dir', deepest)
    os.mkdir('machine', 0o700)
    simulator = SIMD, '--dir', 'machine', '--authority', '.pleiad/authority', '--socket'
    refuses(run(*simulator, here('machine/' + 's' * 81)), 'SOCKET_PATH')
    process = start(*simulator, here('machine/' + 's' * 80), stderr=subprocess.DEVNULL)
    assert until(lambda: os.path.exists('machine/' + 's' * 80))
    stop(process)


def a_users_own_redirection_stays():
    home, own = here('gnupg'), f'%Assuan%\nsocket={work}/S.gpg-agent\n'
    os.mkdir(home, 0o700)
    write(home + '/S.gpg-agent', own)
    for name in 'browser', 'extra', 'ssh':
        write(f'{home}/S.gpg-agent.{name}', f'%Assuan%\nsocket={work}/S.{name}\n')
    try:
        must('gpg', '--homedir', home, '--batch', '--passphrase', '', '--quick-generate-key', 'Dee', 'future-default')
        invite()
        replies(home, 'dee')
        assert read(home + '/S.gpg-agent') == own and gpg_agents()
    finally:
        run('gpgconf', '--homedir', home, '--kill', 'gpg-agent')


GUARDS = (a_sole_owner, only_long_paths_get_a_link, the_link_is_private_and_returns,
          addresses_outlast_a_crash_and_a_reboot, a_copy_gets_its_own_link,
          a_link_in_place_of_the_folder_is_passed_over,
          a_folder_that_others_can_write_is_passed_over, a_link_to_another_folder_is_passed_over,
          a_damaged_record_is_replaced, the_limits_that_remain, a_users_own_redirection_stays)


def another_users_folder_is_passed_over():
    link = link_of('run')
    os.mkdir(os.path.dirname(link), 0o700)
    os.chown(os.path.dirname(link), STRANGER, STRANGER)
    is_passed_over(link, lambda: not os.listdir(os.path.dirname(link)))


def a_running_agent_reports_a_lost_link():
    with serving():
        folder = os.path.dirname(link_of('run'))
        os.chown(folder, STRANGER, STRANGER)
        is_reported = until(lambda: events(read('run.log'), 'socket-directory'))
    is_left = bool(os.listdir(folder))
    shutil.rmtree(folder)
    assert is_reported and is_left


def the_link_gives_the_access_of_the_deep_folder():
    agent = start_agent('shared', '--allow', f'{GUEST}=login')
    assert not offers_login(agent.env, user=GUEST)  # the test's own folder is closed
    os.chmod(work, 0o711)
    assert offers_login(agent.env, user=GUEST) and not offers_login(agent.env, user=STRANGER)
    assert run('ls', os.path.dirname(link_of('shared')), user=GUEST, cwd='/').returncode != 0
    stop(agent)


GUARDS_OF_ROOT = (another_users_folder_is_passed_over, a_running_agent_reports_a_lost_link,
                  the_link_gives_the_access_of_the_deep_folder)


def the_link_is_only_where_no_other_user_can_make_its_path():
    """Otherwise they could listen at the address that the clients have, once the agent has stopped."""
    home, runtime = work + '/home', f'/run/user/{os.getuid()}'
    os.mkdir(home, 0o700)

    def start_in(name, *options, home=home):
        return start_agent(name, *options, env={**os.environ, 'HOME': home})

    def parent_for(name, *options, **more):
        stop(start_in(name, *options, **more))
        return link_of(name).rsplit('/', 2)[0]

    def is_refused(*options, home=home):
        refuses(run(PLEIAD, 'agent', '--socket-dir', 'nowhere', *options, env={'HOME': home}), 'SHORT_PATH')

    assert parent_for('first') == '/run'
    os.chmod('/run', 0o1777)
    assert parent_for('first') == home
    is_refused('--allow', f'{GUEST}=login')
    is_refused(home=os.getcwd())
    os.chmod(home, 0o770)
    is_refused()
    os.chmod(home, 0o700)
    os.chown(home, STRANGER, STRANGER)
    is_refused()
    os.makedirs(runtime, 0o700)
    assert parent_for('second') == runtime


def check(row, unless=None):
    name = row.__name__.replace('_', ' ')
    if unless:
        return skip(name, unless)
    try:
        row()
    except (AssertionError, OSError, RuntimeError, IndexError, subprocess.SubprocessError):
        return ok(name, False, traceback.format_exc())
    return ok(name, True)


def test():
    is_guards = sys.argv[1] == 'guards'
    os.umask(0o022)
    has_mounts = hide_runtime_folders()
    os.chdir(folder_of(300 if is_guards else int(sys.argv[1]), 'my project'))
    os.environ['TMPDIR'] = os.getcwd()
    os.environ.pop('GNUPGHOME', None)
    for row in GUARDS if is_guards else ROWS:
        check(row)
    if is_guards:
        for row in GUARDS_OF_ROOT:
            check(row, unless=os.geteuid() != 0 and 'only root may act as another user')
        check(the_link_is_only_where_no_other_user_can_make_its_path,
              unless=not has_mounts and 'nothing can be mounted here')
    else:
        check(with_a_runtime_folder, unless=not has_mounts and 'nothing can be mounted here')


play(test, end)
