#!/usr/bin/python3
"""Founding a team from the replies to one invitation, on simulated machines.

usage: one_round.py founding|replies|later|interrupted
"""
import json
import os
import shutil
import subprocess
import sys

from cryptography.hazmat.primitives.serialization import load_pem_private_key
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, utils

from harness import reference
from harness.agents import free_port, must, start
from harness.desks import b64u, canonical
from harness.gnupg import Holder, Home, stop_agents
from harness.killing import CHANGES, MESSAGES, can_kill, kill
from harness.maintainer import Service, eventually, is_safe
from harness.reference import HOME, PLEIAD, Agent, Host, Reference, ok, play, read, said, works, write
from harness.vault_host import program, start_machine

ADMINS = 'ann', 'ben', 'cy'
REPLIES = [name + '.reply' for name in (*ADMINS, 'keeper', 'shop', 'dan')]
FOUND = 'team', 'found', '--yes'
AGENT = '--kv', 'secret', '--fetch-policies'


class Founders(Reference):
    """The administrators are also the custodians."""

    def set_up(self):
        self.folders = {'ann': HOME, 'maintainer': 'keeper'}
        self.keys = {who: Holder(who.title()) for who in ADMINS}
        self.endpoints = [f'127.0.0.1:{free_port()}' for _ in range(4)]
        self.init = ('team', 'init', 'ann', '--no-passphrase', '--admin=ben=ben.pem.pub', '--admin=cy=cy.pem.pub',
                     '--hosts', ','.join(self.endpoints), '--invite', 'team.json')
        self.shown = {}
        for who in 'ben', 'cy':
            self.does(who, 'identity', 'new', '--no-passphrase', '--out', who + '.pem')
        os.mkdir(HOME, 0o700)
        must(program('pleiad-simd'), '--new-authority', HOME + '/authority')

    def reply(self, who, *options, gnupg=None, env=None):
        own = ('--identity', who + '.pem') if who in ('ben', 'cy') else ('--no-passphrase',)
        gnupg = gnupg or self.keys.get(who)
        done = self.at(who, 'join', 'team.json', '--out', who + '.reply', *own, *['--custodian'] * bool(gnupg),
                       *options, env={**({'GNUPGHOME': gnupg.home} if gnupg else {}), **(env or {})})
        self.shown[who] = done.stdout
        return done

    def collect(self):
        self.does('ann', *self.init)
        for who, *options in [*zip(ADMINS), ('keeper', '--role=maintainer'), ('shop', '--role=agent'), ('dan',)]:
            works(who + ' replies', self.reply(who, *options))

    def start_vaults(self):
        start_machine(0)
        self.hosts = [Host(number, endpoint) for number, endpoint in enumerate(self.endpoints, 1)]

    def approve(self, *file, who='ben', **more):
        return self.at(who, 'approve', *file, '--yes', **more)

    def roster(self, who='ann'):
        return json.loads(self.does(who, 'team', 'show', '--json'))['roster']


def refused(name, done, *causes):
    ok(name, done.returncode in (1, 2) and all(cause in done.stderr for cause in causes), done.returncode, said(done))


def serves(agent):
    status, answer = agent.put('encrypt/orders', plaintext='aGk=')
    opened = agent.put('decrypt/orders', ciphertext=answer.get('ciphertext', ''))[1].get('plaintext')
    written = agent.http('PUT', '/v1/secret/data/db', '{"data": {"password": "x"}}')
    return (status, opened, written[0]) == (200, 'aGk=', 200)


class WaitingAgent(Agent):
    def __init__(self, name, *options):
        self.dir, self.log = os.path.abspath(name), name + '.log'
        with open(self.log, 'w') as log:
            self.process = start(PLEIAD, 'agent', '--socket-dir', name, '--json', *options, stdout=subprocess.PIPE,
                                 stderr=log)

    def waits(self):
        return eventually(lambda: self.events('waiting')) and not self.events('listening')

    def starts(self):
        return eventually(lambda: self.events('listening'))


def founding(team):
    team.collect()
    maintainer, agent = Service(team, '--backup=backups'), WaitingAgent('run', '--dir=shop', *AGENT)
    ok('the agent waits', agent.waits(), read(agent.log))
    team.start_vaults()
    first = team.roster()
    request = works('the founder makes one request', team.at('ann', *FOUND, *REPLIES))
    ok('the founder alone changes nothing', team.roster() == first and 'no custodians' not in request, request)
    signer = works('a colleague approves it', team.approve('found.json'))
    for who in (*ADMINS, 'keeper', 'shop', 'dan'):
        line = team.shown[who].partition('reply   ')[2]
        prints = [word.rstrip(';') for word in line.split() if len(word) >= 40]
        ok(f'the founder and the signer see the fingerprints that {who} saw',
           prints and line in request and all(one in signer for one in prints), line, signer)
    roster = team.roster('cy')
    ok('it took one roster', roster['serial'] == 2 and len(roster['vaults']) == 4, roster)
    ok('each custodian has generated their own key', roster['custodian_quorum'] == 2 and
       sorted(c['fingerprint'] for c in roster['custodians'] if 'signature' in c) ==
       sorted(key.fingerprint for key in team.keys.values()), roster)
    ok('everybody has the role of their reply', {m['name']: m['role'] for m in roster['members']} ==
       {**dict.fromkeys(ADMINS, 'admin'), 'keeper': 'user', 'keeper-audit': 'user', 'shop': 'creator', 'dan': 'user'},
       roster)
    ok("the agent starts and serves, without the founder's folder", agent.starts() and serves(agent), read(agent.log))
    ok("the group of auditors can inspect the agents' keys",
       'auditors' in json.loads(read(HOME + '/policies/kv.shop.json'))['principals']['auditors'])
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    works('the founder signs', team.at('ann', 'sign', '--key', 'release', 'team.json'))
    ok('the maintainer backs everything up', eventually(lambda: is_safe(team)), said(team.at('ann', 'status')),
       maintainer.log())
    works('a custodian can open their parts', team.at('cy', 'constellation', 'drill',
                                                      env={'GNUPGHOME': team.keys['cy'].home}))
    works('the command can be repeated', team.at('ann', *FOUND, *REPLIES))
    team.reply('eve')
    refused('but not with a late reply', team.at('ann', *FOUND, *REPLIES, 'eve.reply'), 'eve.reply', 'team add')
    ok('the roster has stayed', team.roster() == roster)


def resigned(file, key_file, **changes):
    """A reply with other contents and a valid signature, as its sender could write it with another program."""
    reply = json.loads(read(file))
    reply['statement'] = {k: v for k, v in {**reply['statement'], **changes}.items() if v is not None}
    signed = f'{reply["proof"]["jws"]["protected"]}.{b64u(canonical(reply["statement"]).encode())}'
    key = load_pem_private_key(read(key_file).encode(), None)
    r, s = utils.decode_dss_signature(key.sign(signed.encode(), ec.ECDSA(hashes.SHA256())))
    reply['proof']['jws']['signature'] = b64u(r.to_bytes(32, 'big') + s.to_bytes(32, 'big'))
    return json.dumps(reply)


def bad_invitations(team):
    for cause, *options in [('needs --hosts', '--invite=a.json'), ('not an address', '--hosts=a,b/c'),
                            ('twice', '--hosts=a,A:8443'), ('at most 16', '--hosts=' + ','.join('abcdefghijklmnopq')),
                            ('separated by commas', '--hosts=,')]:
        refused(' '.join(options), team.at('none', 'team', 'init', 'ann', *options), cause)
    ok('none of them began a team', not os.path.exists('none/team.json'))
    before = read('team.json')
    works('`team init` can be repeated', team.at('ann', *team.init))
    ok('it writes the same invitation', read('team.json') == before)
    for other in (*team.init, '--quorum=3'), team.init[:5] + team.init[6:], (*team.init, '--name=other'):
        refused('but not for another team', team.at('ann', *other), 'a team already')
    refused('the invitation replaces no other file', team.at('ann', *team.init[:-1], 'ben.pem'), 'FILE_EXISTS')


def bad_senders(team):
    refused('an administrator who forgets their key', team.reply('ben2', '--name=ben'), 'ben has another key')
    refused("a group's name", team.reply('dan', '--name=agents'), 'name of a group')
    refused("a service with an administrator's key", team.reply('cy', '--role=agent'), 'member cy')
    refused('a name with a space', team.reply('dan', '--name=d n'), '--name')
    refused('a custodian without a key', team.reply('dee', gnupg=Home('empty')), 'no valid secret key')
    refused('a custodian who cannot decrypt', team.reply('dee', gnupg=Holder('Signer', subkeys=0)), 'Signer')
    two = Holder('Dee')
    two.generate('--quick-generate-key', 'Work <work@example.org>', 'future-default', 'default', 'never')
    refused('a custodian with two keys', team.reply('dee', gnupg=two), two.fingerprint, '--openpgp')
    works('who can choose one', team.reply('dee', '--openpgp=dee@', gnupg=two))
    ok('and asks for no membership', 'reply   Dee, custodian, OpenPGP key ' + two.fingerprint in team.shown['dee'])
    refused("a reply replaces nobody else's", team.at('dan', 'join', 'team.json', '--out', 'shop.reply'), 'FILE_EXISTS')
    refused('--custodian without a reply', team.at('dan', 'join', 'team.json', '--custodian'), '--out')


def bad_replies(team):
    team.does('other', 'team', 'init', 'olga', '--no-passphrase', '--hosts', team.endpoints[0], '--invite=other.json')
    team.does('olaf', 'join', 'other.json', '--no-passphrase', '--out', 'olaf.reply')
    team.reply('shop2', '--name=shop', '--role=agent')
    team.reply('ben3', gnupg=team.keys['ben'])
    ben, dee = (json.loads(read(who + '.reply'))['statement'] for who in ('ben', 'dee'))
    team.reply('eve')
    eve = 'eve.reply', 'eve/identity.pem'
    for name, text, cause in [
        ("another team's", read('olaf.reply'), 'another team'),
        ('an altered', read('eve.reply').replace('"user"', '"agent"'), 'damaged or altered'),
        ('a truncated', read('eve.reply')[:-40], 'truncated'),
        ('an empty', '', 'no reply'),
        ('an invitation as a', read('team.json'), 'is an invitation'),
        ("a later release's", read('eve.reply').replace('pleiad-reply-1', 'pleiad-reply-2'), 'later release'),
        ('a copied', read('dan.reply'), 'same key as dan.reply'),
        ("a namesake's", read('shop2.reply'), 'same name as shop.reply'),
        ("a custodian's second", read('ben3.reply'), 'same custodian as ben.reply'),
        ("a would-be administrator's", resigned(*eve, role='admin'), 'cannot make eve an administrator'),
        ("an impostor's", resigned(*eve, name='cy'), 'cy has another key'),
        ('an unknown role in a', resigned(*eve, role='root'), 'no reply'),
        ('an unknown member in a', resigned(*eve, groups=['admins']), 'no reply'),
        ("a forged custodian's", resigned(*eve, certificate=dee['certificate'],
                                          custodian={**dee['custodian'], 'key': ben['custodian']['key']}),
         'not signed'),
        ("an unsigned custodian's", resigned(*eve, certificate=dee['certificate'], custodian={
            k: v for k, v in dee['custodian'].items() if k != 'signature'}), 'no reply'),
        ('a huge', ' ' * 400_000 + read('eve.reply'), 'bad.reply'),
    ]:
        others = [reply for reply in REPLIES if reply != 'cy.reply']
        refused(name + ' reply', team.at('ann', *FOUND, *others, write('bad.reply', text)), 'bad.reply', cause)
    refused('one custodian', team.at('ann', *FOUND, 'ann.reply'), 'quorum of 2', 'more replies')
    refused('too high a quorum', team.at('ann', *FOUND, *REPLIES, '--custodian-quorum=4'), 'quorum of 4')
    refused('another file as the request', team.at('ann', *FOUND, *REPLIES, '--out=ben.pem'), 'FILE_EXISTS')
    team.does('bare', 'team', 'init', 'ann', '--no-passphrase')
    refused('a team without hosts', team.at('bare', *FOUND), '--hosts')
    ok('none of them left a request', not os.path.exists('found.json'))


def replies(team):
    team.collect()
    for case in bad_invitations, bad_senders, bad_replies:
        case(team)
    team.start_vaults()
    for file in 'ben.reply', 'shop.reply':
        text = json.dumps(json.loads(read(file)), indent=4).replace('\n', '\r\n')
        with open(file, 'wb') as f:
            f.write(text.encode('utf-16' if file == 'ben.reply' else 'utf-8-sig'))
    told = works('two custodians suffice', team.at('ann', *FOUND, 'ann.reply', 'ben.reply'))
    ok('with a warning', 'needs 2 of 2 custodians' in told, told)
    told = works('replies that an editor has saved again', team.at('ann', *FOUND, *REPLIES, 'dee.reply'))
    ok('more custodians get no warning', 'a recovery needs' not in told, told)
    roster = json.loads(read('found.json'))['next']['roster']
    ok('a custodian need not be a member',
       len(roster['custodians']) == 4 and 'dee' not in [m['name'] for m in roster['members']], roster)


def later(team):
    """In the reference deployment, but with records that lack the policies' texts, as after an earlier release."""
    for approved in json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['policies']:
        if approved['name'] in ('transit', 'kv'):
            subprocess.run([os.environ['OVERWRITE_RECORD'], HOME, 'template-' + approved['sha256'][:32]], input=b'',
                           check=True)
    write('team.json', team.does('ann', 'team', 'invite'))
    team.does('shop', 'join', 'team.json', '--no-passphrase', '--role=agent', '--out=shop.reply')
    stopped, agent = (WaitingAgent(name, '--dir=shop', *AGENT) for name in ('stopped', 'run'))
    ok('a signal ends the wait', stopped.waits() and stopped.stop(), read(stopped.log))
    done = team.at('ben', 'team', 'add', '--group=agents', 'shop.reply', *team.quorum('ben'))
    ok('an administrator who lacks the policies is warned', done.returncode == 0 and 'records lack' in done.stderr,
       said(done))
    ok('the agent goes on waiting, and says why',
       eventually(lambda: 'records lack' in read(agent.log)) and agent.waits(), read(agent.log))
    works('one who has them repeats the command', team.at('ann', 'team', 'add', 'shop.reply'))
    ok('the agent serves', agent.starts() and serves(agent), read(agent.log))

    team.does('dan', 'join', 'team.json', '--no-passphrase', '--out=dan.reply')
    for option in '--role=admin', '--passkey=team.json', '--policy=team.json', '--logins=team.json', '--drop-passkeys':
        refused('a reply with ' + option, team.at('ann', 'team', 'add', 'dan.reply', option),
                'takes no ' + option.split('=')[0])
    team.does('dee', 'join', 'team.json', '--no-passphrase', '--custodian', '--out=dee.reply',
              env={'GNUPGHOME': Holder('Dee').home})
    refused("a custodian's reply with a group", team.at('ann', 'team', 'add', 'dan.reply', 'dee.reply', '--group=a'),
            'dee.reply adds no member')
    team.does('eve', 'join', 'team.json', '--no-passphrase', '--out=eve.reply')
    works('two replies with groups',
          team.at('ann', 'team', 'add', 'dan.reply', 'eve.reply', '--group=a', '--group=b', *team.quorum()))
    groups = json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['groups']
    for who in 'dan', 'eve':
        ok(f'put {who} into both', [g['name'] for g in groups if who in g['members']] == ['a', 'b'], groups)

    policy = json.loads(read(reference.policy('transit')))
    policy['operations'][0]['id'] = 'renamed'
    write('next.json', json.dumps(policy))
    team.does('ben', 'team', 'add', '--policy', 'next.json', 'transit', '--out', 'next.request')
    team.does('cy', 'approval', 'sign', 'next.request', '--yes', '--out', 'next.signed')
    team.does('cy', 'team', 'apply', 'next.signed')
    agent.stop()
    copies = [name for name in os.listdir(team.folder('cy')) if name.startswith('policy.')]
    write('shop/' + copies[0], json.dumps({**policy, 'owner_quorum': 2}))
    agent = Agent('again', '--dir=shop', *AGENT)
    agent.put('encrypt/fresh', plaintext='aGk=')
    ok("it fetches a replaced policy, and ignores a copy that lacks the roster's digest",
       '"renamed"' in team.does('ann', 'policy', 'render', '--key', 'fresh', '--json'), read(agent.log))
    reader = Agent('reader', '--dir=shop', '--kv', 'secret')
    ok('without the option it still writes no secret',
       reader.http('PUT', '/v1/secret/data/db', '{"data": {}}')[0] == 400)
    team.does('ann', 'dev', 'down')
    ok('it starts while the vaults are down', Agent('alone', '--dir=shop', *AGENT).stop())
    refused('the option needs a team', team.at('none', 'agent', '--socket-dir=no', '--fetch-policies'), 'pleiad join')


def kill_each(name, folder, files, command, at=CHANGES):
    """Kills the command at each point in turn, from the same state, and repeats it."""
    shutil.copytree(folder, 'before', ignore=shutil.ignore_patterns('machine-*', 'vault-*'))
    failed, nth = [], 1
    while command(kill(at, nth)).returncode < 0:
        done = command({})
        failed += [(nth, said(done))] * (done.returncode != 0)
        for entry in os.listdir(folder):
            if not entry.startswith(('machine-', 'vault-')):
                (shutil.rmtree if os.path.isdir(f'{folder}/{entry}') else os.remove)(f'{folder}/{entry}')
        shutil.copytree('before', folder, dirs_exist_ok=True)
        for file in filter(os.path.exists, files):
            os.remove(file)
        nth += 1
    shutil.rmtree('before')
    ok(f'{name} can be repeated after each of {nth - 1} kills', nth > 2 and not failed, failed)


def interrupted(team):
    if not can_kill('interrupted commands', ok):
        return
    kill_each('team init', HOME, ['team.json'], lambda env: team.at('ann', *team.init, env=env))
    os.mkdir('shop', 0o700)
    kill_each('join', 'shop', ['shop.reply'], lambda env: team.reply('shop', '--role=agent', env=env))
    team.collect()
    team.start_vaults()
    kill_each('team found', HOME, ['found.json'], lambda env: team.at('ann', *FOUND, *REPLIES, env=env))
    kills = 0
    while (done := team.approve('found.json', env=kill(MESSAGES, 1 + int(1.6 ** kills)))).returncode < 0:
        kills += 1
    ok(f'approve finishes after {kills} kills in a row', kills > 5 and done.returncode == 0, said(done))
    agent = WaitingAgent('run', '--dir=shop', *AGENT)
    ok('the agent serves', agent.starts() and serves(agent), read(agent.log))


def test():
    case = {case.__name__: case for case in (founding, replies, later, interrupted)}[sys.argv[1]]
    case(Reference() if case is later else Founders())


def end():
    reference.end()
    stop_agents()


play(test, end)
