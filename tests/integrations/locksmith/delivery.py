#!/usr/bin/python3
"""Secrets on their way to the application, and key derivation."""
import json
import os
import shutil

import holders as w
from holders import Holder, Locksmith, fails, ok, run, secret, succeeds

VALUES = {'quotes': 'it\'s "quoted" \\ \'\'', 'lines': 'one\n\ntwo\r\nthree', 'dash': '-n --help',
          'Substitution': '$(touch executed) `touch executed` $HOME !! *', '_unicode': 'pässwörd ✓'}
ENV_FILE = '# comment\n\nexport A=plain # note\nB = "two\\nlines $x"\nC=\'one\n#two\'\nD=\nE=a#b=c\n'
ENV_VALUES = {'A': 'plain', 'B': 'two\nlines $x', 'C': 'one\n#two', 'D': '', 'E': 'a#b=c'}


def arrived(name, done, values):
    got = dict(item.split('=', 1) for item in done.out.split('\0') if '=' in item)
    ok(name, done.returncode == 0 and all(got.get(k) == v for k, v in values.items()) and
       not os.path.exists('executed'), {k: got.get(k) for k in values}, done.err)


def adding():
    for name, value in VALUES.items():
        succeeds(f'add {name}', secret('add', name, data=f' {value}\n'.encode()))
    fails('an existing secret is kept', secret('add', 'dash', data=b'x'), 'FILE_EXISTS', '--force')
    fails('a path is no name', secret('add', '../x', data=b'x'), 'VARIABLE_NAME')
    fails('an empty value', secret('add', 'x'), 'empty')
    fails('a NUL byte', secret('add', 'x', data=b'a\0b'), 'NUL')
    fails('a value past the limit', secret('add', 'x', data=b'x' * 130001), '130000')
    succeeds('an env file as Windows saves it',
             secret('add', '--env-file', w.write('.env', ENV_FILE.replace('\n', '\r\n').encode('utf-16'))))
    done = secret('add', '--env-file', w.write('bad.env', 'F=1\nhunter2\n'))
    fails('a bad line is named', done, 'bad.env: line 2')
    ok('but not quoted, and nothing is written', 'hunter2' not in done.err and
       not os.path.exists('.caution/secrets/F.asc'))
    fails('a name that is defined twice', secret('add', '--env-file', w.write('bad.env', 'F=1\nF=2')), 'lines 1 and 2')


def with_gpg(home):
    w.write('quorum.asc', secret('inspect', '--public-key').out)
    home.gpg('--recipient-file', 'quorum.asc', '--armor', '-o', '.caution/secrets/piped.asc', '--sign', '--encrypt',
             data=b'from gpg\n')
    home.gpg('--hidden-recipient-file', 'quorum.asc', '-o', '.caution/secrets/named.asc', '--encrypt',
             w.write('named', 'binary, hidden recipient'))
    return {'piped': 'from gpg', 'named': 'binary, hidden recipient'}


def bad_folders(enclave, home):
    good = w.read('.caution/secrets/dash.asc')
    binary = home.gpg('--dearmor', data=good.encode()).stdout

    def encrypted(data):
        return home.gpg('--recipient-file', 'quorum.asc', '--encrypt', data=data).stdout

    for what, name, data, word in (
            ('a file name that is no variable name', 'x;touch executed.asc', good, 'VARIABLE_NAME'),
            ('a swapped file', 'swapped.asc', good, 'under the name dash.asc'),
            ('a damaged file', 'dash.asc', binary[:-1] + bytes([binary[-1] ^ 1]), 'PGP_DECRYPT'),
            ('a file for another key', 'z.asc', home.gpg('-r', home.fingerprint, '-e', data=b'x').stdout,
             'PGP_DECRYPT'),
            ('a file that is not encrypted', 'z.asc', home.gpg('--store', data=b'x').stdout, 'PGP_DECRYPT'),
            ('a compressed value past the limit', 'z.asc', encrypted(b'x' * 2000000), '130000')):
        shutil.rmtree('bad', ignore_errors=True)
        w.write('bad/A.asc', w.read('.caution/secrets/A.asc'))
        w.write('bad/' + name, data)
        done = run('dash', '-c', f'eval "$(pleiad-locksmith-oneshot --socket {enclave.socket} --secrets bad)" || '
                   '{ echo "stopped$A"; exit 1; }')
        ok(f'{what} stops the start, and nothing is exported',
           done.out == 'stopped\n' and name in done.err and word in done.err, done.out, done.err)
    fails('the exit status says so too', enclave.oneshot('bad'), 'z.asc')
    w.write('special/RANDOM.asc', encrypted(b'1'))
    fails('a name that shells evaluate is not printed', enclave.oneshot('special'), 'VARIABLE_NAME', 'RANDOM')
    for name, stored in (('A', b"'p&ss word'"), ('B', b'"it\'s \\"so\\""\'$x\''), ('C', b'"$(touch executed)"'),
                         ('D', b"''")):
        literal = b'b' + bytes(5) + stored  # without a name or a time, as Caution's command writes it
        w.write(f'quoted/{name}.asc', home.gpg('--recipient-file', 'quorum.asc', '--no-literal', '-z', '0', '--encrypt',
                                               data=bytes([0xcb, len(literal)]) + literal).stdout)
    w.write('quoted/E.asc', encrypted(b"'from gpg'"))
    arrived("Caution's quotes are removed, and no others", enclave.oneshot('quoted', '--', 'env', '-0'),
            {'A': 'p&ss word', 'B': 'it\'s "so"$x', 'C': '"$(touch executed)"', 'D': '', 'E': "'from gpg'"})
    fails('exec runs nothing',
          secret('exec', '--socket', enclave.socket, '--secrets', 'bad', '--', 'touch', 'executed'))


def derivation(enclave):
    def derive(path):
        return secret('derive', '--socket', enclave.socket, '--path', path)

    key = derive("m/44'/0'").out
    ok('an allowed path gives a key', len(bytes.fromhex(key)) == 32 and derive('m/44h/0h').out == key, key)
    ok('a path below it gives another', derive("m/44'/0'/1'").out not in ('', key))
    for path in "m/44'", "m/44'/1'", "m/7366512'":
        fails(f'{path} is not allowed', derive(path), 'DERIVE_DENIED')
    fails("another user's path is not allowed", derive("m/45'"), 'DERIVE_DENIED', f'user {os.geteuid()}')
    for path in 'm', "m/44'/0", "m/2147483648'":
        fails(f'{path} is no path', derive(path), 'DERIVE_PATH')


def start_script(holders, values):
    script = os.path.join(w.HERE, '../../../integrations/locksmith/pleiad-locksmith-start')
    daemon = shutil.which('pleiad-locksmithd')
    os.chmod(w.write('bin/pleiad-locksmithd',
                     f'#!/bin/sh\nexec pleiad sim run --tee nitro --as app -- "{daemon}" "$@"\n'),
             0o755)
    env = {'PATH': w.path('bin') + ':' + os.environ['PATH'], 'LOCKSMITH_ROOT': 'image',
           'LOCKSMITH_LISTEN': '127.0.0.1:0'}
    shutil.copytree('.caution/secrets', 'image/etc/caution/secrets')
    shutil.copy(w.V0, 'image/etc/caution')
    w.write('image/etc/environment', 'PUBLIC="a b"\ndash=overridden\n')
    w.write('image/Procfile', 'run: env -0\n')
    arrived('without the locksmith, the application gets /etc/environment', run(script, env=env),
            {'PUBLIC': 'a b', 'dash': 'overridden', 'quotes': None})
    w.write('image/Procfile', 'locksmith: maybe\n')
    fails('an unclear Procfile stops the start', run(script, 'true', env=env), 'locksmith: true')
    w.write('image/Procfile', '\ufefflocksmith: true\r\nrun: env -0\r\n')
    app = w.start([script], 'image.log', env={**os.environ, **env}, stdout=w.subprocess.PIPE)
    address = w.until(lambda: w.event(w.read('image.log'), 'ready'))['listen']
    for holder in holders:
        succeeds('a shard for the image',
                 secret('send', '--to', address, '--profile', w.profile(), '-y', holder=holder))
    app.out, app.err = app.communicate(timeout=60)[0].decode(), w.read('image.log')
    arrived('with it, the secrets follow /etc/environment', app, {'PUBLIC': 'a b', **values})
    ok('the daemon ends with the application', w.until(lambda: not os.path.exists('image/run/pleiad-locksmith.sock')))
    w.write('image/etc/caution/secrets/api-key.asc', '')
    fails('a bad file name stops the start before any shard', run(script, env=env), 'api-key.asc', 'VARIABLE_NAME')


def test():
    w.machine()
    holders = Holder('Alice'), Holder('Bob')
    succeeds('secret new', secret('new', w.keyring('keyring.asc', *holders), '-k', '2'))
    adding()
    values = {**VALUES, **ENV_VALUES, **with_gpg(holders[0])}
    ok('the names are sorted', secret('inspect', '--names').out.split() == sorted(values))
    enclave = Locksmith('--allow', f"m/44'/0',m/45'={os.geteuid() + 1}")
    fails('no key before the quorum', secret('derive', '--socket', enclave.socket, '--path', "m/44'/0'"),
          'still locked')
    for holder in holders:
        done = enclave.send(holder, '--json')
    ok('send --json', json.loads(done.out) == {'result': 'accepted', 'remaining': 0, 'holder': holder.fingerprint},
       done.err)
    names = [line[7:].split('=')[0] for line in enclave.oneshot().out.split('\n') if line.startswith('export ')]
    ok('the one-shot sorts its lines', names == sorted(values), names)
    for shell in 'dash', 'bash':
        arrived(f'values pass through {shell} unchanged', run(
            shell, '-c',
            f'eval "$(pleiad-locksmith-oneshot --socket {enclave.socket} --secrets .caution/secrets)"; env -0'),
            values)
    arrived('and through exec',
            secret('exec', '--socket', enclave.socket, '--secrets', '.caution/secrets', '--', 'env', '-0'),
            values)
    bad_folders(enclave, holders[0])
    derivation(enclave)
    enclave.stop()
    start_script(holders, values)


w.main(test)
