"""Who may connect and use which keys, clients that misbehave, and the ways to start the agent."""
import contextlib
import http.client
import json
import os
import resource
import signal
import socket
import struct

from harness.agents import (AGENT, PLEIAD, WAIT_S, Agent, connect, is_closed, must, ok, path, read, receive_frame, run,
                            skip, until, vec, work, write)

WEB, STRANGER = 61001, 61002
TOKEN = 'a-token-of-some-length'


def curl(*args, **more):
    """The status, and the body."""
    text = run('curl', '-s', '-w', '%{http_code}', *args, **more).stdout
    return int(text[-3:]), text[:-3]


def users(agent):
    if os.geteuid() != 0:
        return skip('other users get their keys only', 'only root may act as another user')
    os.chmod(work, 0o711)

    def ask(user, route, *args):
        return curl('--unix-socket', agent.dir + '/transit.sock', 'http://localhost/v1/transit/' + route, *args,
                    user=user)
    listed = json.loads(ask(WEB, 'keys?list=true')[1])['data']['keys']
    ok('another user lists the allowed keys only', listed == ['ec', 'ed', 'orders'], listed)
    ok('and uses them', ask(WEB, 'encrypt/orders', '-d', '{"plaintext":""}')[0] == 200)
    denied = ask(WEB, 'hmac/hook', '-d', '{"input":""}')
    ok('but no other', denied == (403, '{"errors":["permission denied"]}\n'), denied)
    ok('whether or not it exists', ask(WEB, 'keys/none') == denied)
    ok('the log names user and key',
       [(e['uid'], e['key']) for e in agent.events('denied')] == [(str(WEB), 'hook'), (str(WEB), 'none')])
    ok('using a key is not managing it', ask(WEB, 'keys/orders/rotate', '-d', '')[0] == 403
       and ask(WEB, 'encrypt/eh', '-d', '{"plaintext":""}')[0] == 403)
    ok('--manage lets the user create', ask(WEB, 'keys/app-1', '-d', '')[0] == 200)
    listed = run('ssh-add', '-l', env=agent.env, user=WEB).stdout.split()
    ok('ssh gets the keys that both options allow', listed[2::4] == ['ed', 'ed@2'], listed)
    offered = run('ssh-add', '-L', env=agent.env).stdout.splitlines()
    write('web.pub', next(line for line in offered if not line.endswith((' ed', ' ed@2'))))
    ok("and no signature by another user's key",
       'refused' in run('ssh-add', '-T', 'web.pub', env=agent.env, user=WEB).stderr)
    ok('a user without a rule is disconnected', ask(STRANGER, 'keys/orders')[0] == 0
       and run('ssh-add', '-l', env=agent.env, user=STRANGER).returncode != 0
       and [e['uid'] for e in agent.events('connection-dropped')] == [str(STRANGER)] * 2)


def tcp(agent):
    url = agent.env['VAULT_ADDR'] + '/v1/'
    for name, status, route, header in (('no token', 403, 'transit/keys/orders', 'X: y'),
                                        ('a wrong token', 403, 'transit/keys/orders', f'X-Vault-Token: {TOKEN}x'),
                                        ('the token', 200, 'transit/keys/orders', f'X-Vault-Token: {TOKEN}'),
                                        ('a bearer token', 200, 'transit/keys/ed', f'Authorization: Bearer {TOKEN}'),
                                        ("another user's key", 403, 'transit/keys/hook', f'X-Vault-Token: {TOKEN}'),
                                        ('health without a token', 200, 'sys/health', 'X: y')):
        got = curl(url + route, '-H', header)
        ok(f'over TCP, {name} gets {status}', got[0] == status, got)
    ok('the token is not logged', TOKEN not in read(agent.log))


def strangers(agent):
    """A user without the token opens as many TCP connections as the agent serves."""
    host, port = agent.env['VAULT_ADDR'].removeprefix('http://').split(':')

    def ask(connection, **headers):
        connection.request('GET', '/v1/auth/token/lookup-self', headers=headers)
        response = connection.getresponse()
        response.read()
        return response.status
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    known, *held, late = [http.client.HTTPConnection(host, int(port), timeout=WAIT_S) for _ in range(1026)]
    bearer = {'Authorization': 'Bearer ' + TOKEN}
    ask(known, **bearer)
    refused = {ask(connection) for connection in held}
    ok('clients without the token lock out neither a new nor a connected client',
       (refused, ask(late, **bearer), ask(known, **bearer)) == ({403}, 200, 200))
    ok('and do not fill the log', len(agent.events('denied')) < 200 and agent.events('log-limited'))
    for connection in (known, *held, late):
        connection.close()


def slow_clients(agent):
    idle = connect(agent.dir + '/ssh.sock')
    slow = []
    for name, data in (('ssh.sock', b'\0\0'), ('agent.sock', vec(bytes(30))[:-1]), ('transit.sock', b'GET /v1/'),
                       ('transit.sock', b'PUT /v1/transit/keys/a HTTP/1.1\r\nHost: x\r\nContent-Length: 9\r\n\r\n{')):
        slow.append(connect(f'{agent.dir}/{name}'))
        slow[-1].sendall(data)
    ok('unfinished requests delay nobody', agent.put('encrypt/orders', plaintext='')[0] == 200)
    ok('and are disconnected', all(is_closed(s) for s in slow))
    idle.sendall(vec(b'\x63'))
    ok('an idle connection is not', receive_frame(idle) == b'\x05')


def malformed_clients(agent):
    for name in ('ssh.sock', 'agent.sock'):
        with connect(f'{agent.dir}/{name}') as s:
            s.sendall(struct.pack('>I', 256 * 1024 + 1))
            ok(f'an oversized message ends its connection to {name}', is_closed(s))
    with connect(agent.dir + '/ssh.sock') as s:
        s.sendall(vec(b'') + vec(b'\x0d\xff') + vec(b'\x0b'))
        ok('malformed ssh messages are refused one by one', [receive_frame(s)[0] for _ in range(3)] == [5, 5, 12])
    got = agent.http('PUT', '/v1/transit/encrypt/orders', headers={'Content-Length': str(2 ** 30)})
    ok('a huge body is refused before it is sent', got[0] == 413, got)
    ok('an oversized one after it', agent.http('PUT', '/v1/transit/encrypt/orders', bytes(2 ** 20 + 1))[0] == 413)
    write('large', bytes(2 ** 20 + 1))
    ok('also in chunks',
       curl('--unix-socket', agent.dir + '/transit.sock', '-H', 'Expect:', '-H', 'Transfer-Encoding: chunked',
            '-T', 'large', 'http://localhost/v1/transit/encrypt/orders')[0] == 413)
    with connect(agent.dir + '/transit.sock') as s:
        s.sendall(b'PUT /v1/transit/encrypt/orders HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n')
        with contextlib.suppress(BrokenPipeError, ConnectionResetError):
            for chunks in range(1000):
                s.sendall(b'10000\r\n' + bytes(0x10000) + b'\r\n')
        ok('an endless body is cut off with a response', chunks < 100 and s.recv(12) == b'HTTP/1.1 413', chunks)
    ok('the log states the limit', '1 MiB' in agent.events('failed')[-1]['reason']
       and '256 KiB' not in str(agent.events('failed')[-1]))
    for name, filler in ('objects', [{}] * 5000), ('numbers', [0] * 40000):
        got = agent.put('encrypt/orders', plaintext='', filler=filler)
        ok(f'a body of too many {name} is not parsed', got[0] == 400 and 'JSON values' in str(got), got)
    ok('punctuation in a string does not count',
       agent.put('encrypt/orders', plaintext='', note='"{,' * 40000)[0] == 200)
    held = [connect(agent.dir + '/ssh.sock') for _ in range(513)]
    ok("one user's connections are limited", is_closed(held[-1]))
    for s in held:
        s.close()
    ok('and count no more once they are closed', until(lambda: run('ssh-add', '-l', env=agent.env).returncode == 0))


def refusals():
    os.mkdir('open')
    os.chmod('open', 0o777)
    for name, words, *options in (
            ('a directory that another agent serves', 'SOCKET_BUSY', '--socket-dir', 'run'),
            ('a directory that others can write to', 'SOCKET_FOLDER', '--socket-dir', 'open'),
            ('an address that is not loopback', 'not a loopback', '--socket-dir', 'r', '--listen', '0.0.0.0:0'),
            ('a token that others can read', 'closed to other', '--socket-dir', 'r', '--listen', '127.0.0.1:0',
             '--listen-token', write('public', TOKEN)),
            ('an empty token', 'blank must hold', '--socket-dir', 'r', '--listen', '127.0.0.1:0', '--detach',
             '--listen-token', write('blank', '\n', 0o600)),
            ('an unknown user', 'no user "no-such-user"', '--socket-dir', 'r', '--allow', 'no-such-user=a')):
        done = run(PLEIAD, 'agent', *options)
        ok(f'it refuses {name}', done.returncode in (1, 2) and words in done.stderr and not done.stdout, done.stderr)


def detached():
    script = '''eval "$("$0" agent --socket-dir "it's here" --detach --listen 127.0.0.1:0)"; echo $PLEIAD_AGENT_PID
                ssh-add -l && curl -sf -H "X-Vault-Token: $VAULT_TOKEN" $VAULT_ADDR/v1/transit/keys/ed'''
    done = run('sh', '-c', script, PLEIAD)
    os.kill(int(done.stdout.split()[0]), signal.SIGTERM)
    ok('a shell evaluates the output of a detached agent', done.returncode == 0, done.stderr)
    ok('which stops on a signal', until(lambda: not os.path.exists("it's here/ssh.sock")))


def activated():
    """Passes a listening socket as sd_listen_fds(3) describes, with a client already waiting."""
    os.mkdir('unit', 0o700)
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(path('unit/ssh.sock'))
        listener.listen()
        early = connect('unit/ssh.sock')
        early.sendall(vec(b'\x0b'))
        agent = Agent('unit', command=('sh', '-c', 'LISTEN_PID=$$ LISTEN_FDS=1 exec "$@" 3<&0', 'sh', AGENT),
                      stdin=listener)
    ok('an inherited socket is served', receive_frame(early)[0] == 12)
    ok('and left in place', agent.stop() and 'ssh.sock' in must('ls', 'unit'), read(agent.log))


def test(main):
    ok('the sockets are private by default', os.stat(main.env['SSH_AUTH_SOCK']).st_mode & 0o777 == 0o600)
    write('token', f'\ufeff{TOKEN}\r\n', 0o600)
    agent = Agent('shared', '--allow', f'{WEB}=orders,e?', '--manage', f'{WEB}=app-*', '--ssh-keys', 'ed,web',
                  '--listen', '127.0.0.1:0', '--listen-token', 'token', '--listen-user', str(WEB),
                  '--client-timeout', '2')
    users(agent)
    tcp(agent)
    slow_clients(agent)
    ok('that agent ends cleanly', agent.stop(), read(agent.log))
    agent = Agent('crowded', '--listen', '127.0.0.1:0', '--listen-token', 'token', '--client-timeout', '600')
    strangers(agent)
    ok('so does the crowded one', agent.stop(), read(agent.log))
    malformed_clients(main)
    refusals()
    detached()
    activated()
