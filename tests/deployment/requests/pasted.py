#!/usr/bin/python3
"""Files, ids, names and paths as they come out of a mail, a chat or a script from Windows."""
import http.server
import json
import os
import textwrap
import threading

from harness.reference import Reference, end, ok, play, read, refused, run, said, works, write
from harness.waiting import Typed, id_of, waiting


def cut(text):
    return '\n'.join(text[at:at + 76] for at in range(0, len(text.strip()), 76))


def in_mail(text):
    return 'Hi Ben,\r\n\r\n' + textwrap.indent(text, '> ').replace('\n', '\r\n') + '\r\n\r\nAnn\r\n'


def files(team):
    team.does('ann', 'team', 'invite', '--out', 'team.json')
    works('an invitation in a mail', team.at('dan', 'join', write('1.txt', in_mail(cut(read('team.json')))),
                                             '--no-passphrase', '--out', 'dan.reply'))
    team.at('ann', 'team', 'add', write('2.txt', in_mail(cut(read('dan.reply')))), '--out', 'request.json',
            '--reason', 'a new colleague')
    request = read('request.json')
    shown = team.does('ben', 'approval', 'show', 'request.json')
    ok('a reply in a mail gives a request that is not called approved', 'signed, but 1 more must sign' in shown, shown)
    mailed = write('3.txt', in_mail(cut(request)))
    ok('a signer is shown the same for its copy in a mail', team.does('ben', 'approval', 'show', mailed) == shown)

    at_space = write('4.txt', request.replace('a new colleague', 'a new\ncolleague'))
    for what, command, cause in [
            ('a line that is wrapped at a space', ['approve', at_space], 'has wrapped the lines'),
            ('a mail with two requests', ['approve', write('5.txt', in_mail(request + request))], 'remove the text'),
            ('a reply as a request', ['approve', '2.txt'], "member's reply and not a request"),
            ('a private key as a request', ['approve', team.folder('dan') + '/identity.pem'], 'PRIVATE key'),
            ('a large file as a request', ['approve', write('6.txt', json.dumps({'a': 'x' * 2 ** 21}))],
             'not a request'),
            ('an invitation as a policy', ['key', 'create', '--type', 'p256', '--name', 'k', '--policy', 'team.json'],
             'an invitation and not a policy'),
            ("a content as a file's name", ['join', 'x' * 5000], "too long for a file's name")]:
        refused(what, team.at('ben', *command), cause)
    works('the copy in the mail is approved', team.at('ben', 'approve', mailed, '--yes'))
    ok('and that adds the member', 'dan' in team.does('cy', 'team', 'show'))


def ids(team):
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    team.does('ann', 'key', 'freeze', '--key', 'release')
    done = team.at('ann', 'key', 'unfreeze', '--key', 'release', '--verbose')
    refused('--verbose says why a request waits', done, 'takes 2 administrators', 'waits until')
    ok('and is not advised to make another', 'approval request' not in done.stderr, said(done))
    code, = waiting(team)
    refused('a code with dashes is found', team.at('ben', 'approve', code.replace('-', '\u2013') + '\r'),
            'nothing was signed')
    done = team.at('ben', 'approve', code, '\u2014yes')
    ok('a dash before an option is named', done.returncode == 2 and 'typographic dash' in done.stderr, said(done))
    works('an id with spaces around it', team.at('ben', 'approve', f' {id_of(team, "ben", code)}\u00a0\r', '--yes'))


def names(team):
    key = team.folder('dan') + '/identity.pem.pub'
    profile = write('v1.profile', team.does('ann', 'sim', 'measure', '--as', 'shop', '--', '/bin/true'))
    stage = ['profile', 'stage', profile, '--app']
    for what, command in [('member', ['team', 'add', '--', '-x=' + key]),
                          ('group', ['team', 'add', '--group=-x', 'cy']),
                          ('build', [*stage, 'shop', '--name=-x']), ('application', [*stage, '-x', '--name', 'v1']),
                          ('promoted build', ['profile', 'promote', '--app', 'shop', '--name=-x', profile])]:
        refused(f'a hyphen before the name of a new {what}', team.at('ann', *command), 'begins with a hyphen')
    refused('a note with an escape', team.at('ann', *stage, 'shop', '--name', 'v1', '--note', 'a\x1b[2J'), 'the note')
    team.does('ann', *stage, 'shop', '--name', 'v1', '--note', 'Add cards\r\n\r\nFix rounding\n')
    listed = team.does('ann', 'profile', 'list', '--app', 'shop', '--json')
    ok('a note of several lines becomes one', '"Add cards Fix rounding"' in listed, listed)


def existing_names(team):
    def earlier(*args):
        done = run(os.environ['ANY_NAME'], *args, env={'PLEIAD_HOME': team.folder('ann')})
        assert done.returncode == 0, said(done)

    b1, b2 = (write(name, team.does('ann', 'sim', 'measure', '--as', name, '--', '/bin/true')) for name in ('b1', 'b2'))
    earlier('profile', 'promote', '--app', 'till', '--name=-b1', b1, *team.quorum())
    done = team.at('ann', 'profile', 'promote', '--app', 'till', '--name=-b1', b1)
    ok('a listed build with a hyphen is said to be listed', 'already lists' in done.stdout, said(done))
    build = '--app', 'till', '--name=-b2', b2
    earlier('profile', 'stage', *build)
    works('a staged one is staged again', team.at('ann', 'profile', 'stage', *build))
    works('and promoted from its file', team.at('ann', 'profile', 'promote', *build, *team.quorum()))

    template = write('old.policy', team.does('ann', 'policy', 'new', 'secret', '--application', 'till'))
    write(template, read(template).replace('till', '-old'))
    earlier('team', 'add', '--policy', template, *team.quorum(), '--', '-old')
    works('an application that has only a template gets its first build',
          team.at('ann', 'profile', 'stage', '--app=-old', '--name', 'v1', b1))

    team.does('ann', 'policy', 'new', 'mac', '--app', 'till=' + b1, '--out', 'own.policy')
    team.does('ann', 'team', 'add', '--policy', 'own.policy', 'own', *team.quorum())
    team.does('ann', 'key', 'create', '--type', 'hmac_sha256', '--name', 'own', '--policy', 'own.policy')
    stage = 'profile', 'stage', '--key', 'own', '--app', 'till', '--name=-b2', b2
    refused("a hyphen before the name of a key's new build", team.at('ann', *stage), 'begins with a hyphen')
    earlier(*stage)
    works("a key's staged build with a hyphen is staged again", team.at('ann', *stage))


def secrets(team):
    value = json.dumps({'p': 'a\x1b[2Jb'})
    team.does('agent1', 'kv', 'put', 'secret/db', input=value)
    for path in 'secret/db\r', 'secret/db\u009b', 'secret/\u202ebd':
        refused(f'the new path {path!a}', team.at('agent1', 'kv', 'put', path, input=value), 'control character')
    ok('no second secret exists', team.does('agent1', 'kv', 'get', 'secret').split() == ['db'])
    deep = '{"a":' + '[' * 9000 + ']' * 9000 + '}'
    refused('deep nesting', team.at('agent1', 'kv', 'put', 'secret/deep', input=deep), 'nested')
    refused('an administrator is told how to store a secret', team.at('ann', 'kv', 'put', 'secret/db', input=value),
            "on that agent's host")
    ok('a pipe gets the very value', team.does('agent1', 'kv', 'get', 'secret/db', '--field', 'p') == 'a\x1b[2Jb')
    reader = Typed(team, 'agent1', 'kv', 'get', 'secret/db', '--field', 'p')
    ok('a terminal gets no escape', reader.ends() == 0 and 'a?[2Jb' in reader.screen, reader.screen)


class VaultDouble(http.server.BaseHTTPRequestHandler):
    answers = {}

    def do_GET(self):
        data = self.answers.get(self.path.split('?')[0].removeprefix('/v1/'))
        self.send_response(404 if data is None else 200)
        self.end_headers()
        self.wfile.write(json.dumps({'errors': []} if data is None else {'data': data}).encode())

    def log_message(self, *args):
        pass


def moved_paths(team):
    agent = team.agent('agent1', '--kv-v1', 'plain')
    value, listing = {'p': 'moved'}, {'keys': ['old\u202e']}
    VaultDouble.answers = {
        'sys/seal-status': {}, 'secret/config': agent.http('GET', '/v1/secret/config')[1]['data'],
        'sys/mounts': {'secret/': {'type': 'kv', 'options': {'version': '2'}}, 'plain/': {'type': 'kv'}},
        'secret/metadata/': listing,
        'secret/metadata/old%E2%80%AE': agent.http('GET', '/v1/secret/metadata/db')[1]['data'],
        'secret/data/old%E2%80%AE': {'data': value}, 'plain/': listing, 'plain/old%E2%80%AE': value}
    with http.server.HTTPServer(('127.0.0.1', 0), VaultDouble) as vault:
        threading.Thread(target=vault.serve_forever, daemon=True).start()
        done = team.at('agent1', 'move', '--from', f'http://127.0.0.1:{vault.server_port}', '--socket-dir', agent.dir,
                       '--token-file', write('token', 'token'), '--json', 'secret', 'plain')
        vault.shutdown()
    agent.stop()
    ok("Vault's path with a control character is moved",
       team.at('agent1', 'kv', 'get', 'secret/old\u202e', '--field', 'p').stdout == 'moved', said(done))
    left = [item for item in json.loads(done.stdout)['items'] if item['outcome'] == 'left']
    ok('but in version 1 it is left behind, with a remedy', done.returncode == 1 and len(left) == 1 and
       left[0]['path'].startswith('plain/old') and 'another path in Vault' in left[0]['reason'], said(done))


def retired_versions(team):
    for kind, cause in [('ed25519', 'version 1 of the key has made'), ('p256', 'version 1 of the key has made'),
                        ('p384', 'version 1 of the key has made'), ('rsa2048', 'version 1 of the key has made'),
                        ('secp256k1', 'version 1 and older are retired')]:
        team.does('ann', 'key', 'create', '--type', kind, '--name', kind)
        signature = write('old.jws', team.does('ann', 'sign', '--key', kind, '--format', 'jws', input='message'))
        team.does('ann', 'key', 'rotate', '--key', kind)
        team.does('ann', 'key', 'rotate', '--key', kind, '--min-version', '2')
        verify = ['verify', '--key', kind, '--format', 'jws', '--signature']
        refused(f'a signature by a retired version of {kind}', team.at('ann', *verify, signature, input='message'),
                cause)
        text = read(signature).strip()
        forged = write('forged.jws', text[:-8] + ('B' if text[-8] == 'A' else 'A') + text[-7:])
        refused('and a forged one', team.at('ann', *verify, forged, input='message'),
                'before you use the data' if kind == 'secp256k1' else 'do not use the signed data')


def main():
    team = Reference()
    for part in files, ids, names, existing_names, secrets, moved_paths, retired_versions:
        part(team)


play(main, end)
