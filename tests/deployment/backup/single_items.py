#!/usr/bin/python3
"""`pleiad key restore --from` brings single items back, and nothing else.

usage: single_items.py STORY
"""
import glob
import json
import os
import shutil
import struct
import subprocess
import sys
import time

from harness.agents import skip
from harness.constellation import stop, vaults
from harness.reference import APP, CUSTODIANS, Reference, end, ok, play, policy, read, refused, said, works
from harness.simulator_control import IS_SIMULATED, skip as skip_seconds

FILE = 'restore.json'
DAY_S = 24 * 3600


class Team(Reference):
    def back_up(self):
        self.at('maintainer', 'constellation', 'backup', 'backups')
        return max(glob.glob('backups/2*'))

    def by_quorum(self, *command):
        if self.at('ann', *command, '--yes').returncode:
            request, = json.loads(self.does('ben', 'approve', '--json'))
            self.does('ben', 'approve', request['id'], '--yes')

    def destroy(self, *names):
        for verb in 'delete', 'destroy':
            self.by_quorum('key', verb, '--key', ','.join(names))

    def lead(self, *names, who='ann', backups='backups'):
        return self.at(who, 'key', 'restore', *names, '--from', backups, '--yes', '--json')

    def open(self, custodians=CUSTODIANS[:2]):
        for custodian in custodians:
            self.does(custodian, 'restore', '--open', FILE, '--yes')

    def fetch(self, *names, **more):
        """Takes every step but the confirmation."""
        turn('open', self.lead(*names, **more))
        self.open()
        return turn('approve', self.lead(*names, **more))

    def bring_back(self, *names, **more):
        told = self.fetch(*names, **more)
        return told + self.confirm()

    def confirm(self):
        return works('a colleague confirms the restore', self.at('ben', 'approve', FILE, '--yes'))

    def signer(self, name, *options):
        self.does('ann', 'key', 'create', '--type=ed25519', '--name', name, *options)

    def signs(self, name):
        return self.at('ann', 'sign', '--key', name, input='text').returncode == 0

    def items(self):
        return {item['name']: item['verdict'] for item in self.status()['items']}

    def restart(self, *which):
        for vault in which:
            stop(vault)
        self.does('ann', 'dev', 'up', '--team', '--no-maintainer')

    def pass_days(self, days):
        self.does('ann', 'dev', 'down')
        skip_seconds(days * DAY_S)
        self.restart()
        time.sleep(30)  # The vaults look for lapsed copies every ten seconds.

    def replace(self, vault):
        number = vaults()[vault]['number']
        stop(vault)
        self.does('ann', 'dev', 'up', '--team', '--no-maintainer', '--replace', str(number))

    def require_health(self):
        self.does('ann', 'repair', '--all')
        self.back_up()
        status = self.status()
        ok('nothing is left to do', status['status'] == 'ok', status['advice'])


def turn(step, done):
    ok(f'the next step is "{step}"', done.returncode == 0 and json.loads(done.stdout) == {'next': step}, said(done))
    return said(done)


# ---- Each of these creates an item, and returns its name and a function that says whether it works.

def cipher(who, *options):
    def create(team, name):
        before = set(team.items())
        team.does(who, 'key', 'create', '--type=aes256_gcm', '--name', name, *options)
        label, = set(team.items()) - before
        blob = team.does(who, 'wrap', '--key', name, input='text')
        return label, lambda: team.at(who, 'unwrap', '--key', name, input=blob).stdout == 'text'
    return create


def secret(*options):
    def create(team, name):
        team.does('ann', 'key', 'split', '--name', name, *options, input='value')
        return name, lambda: team.at('ann', 'key', 'recover', '--key', name).stdout == 'value'
    return create


def disk(team, name):
    before = set(team.items())
    team.does(APP, 'luks', 'format', '--name', name, '--grant', policy('disk'), '--size', '17', 'disk.img')
    label, = set(team.items()) - before
    return label, lambda: team.at(APP, 'luks', 'open', '--key', name, 'disk.img').returncode == 0


KINDS = {
    'replicas': cipher('ann', '--replicas=3'),
    'threshold': cipher('ann', '--threshold=2'),
    'split': secret(),
    'unlinkable': secret('--unlinkable'),
    'disk': disk,
    'applications': cipher(APP, '--grant', policy('encryption')),
}


def kinds():
    """Every kind comes back after its destruction, and again while the vaults still have it as deleted."""
    team = Team()
    items = dict(create(team, name) for name, create in KINDS.items())
    team.signer('shredded')
    team.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"password": "old"}')
    team.back_up()
    team.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"password": "new"}')
    team.destroy('shredded', *items)
    for round_ in 'destroyed', 'deleted':
        team.fetch(*items)
        for name, is_working in items.items():
            ok(f'{name} stays unusable until the quorum confirms it', not is_working())
        told = team.confirm()
        for name, is_working in items.items():
            ok(f'the text of the request names {name}', f'\n    {name} comes back' in told, told)
            ok(f'the {round_} {name} works again', is_working())
        ok('no other key is back', 'shredded' not in team.items() and not team.status()['unaccounted'])
        ok('and no earlier value', 'new' in team.does('agent1', 'kv', 'get', 'secret/db'))
        team.require_health()
        if round_ == 'destroyed':
            team.by_quorum('key', 'delete', '--key', ','.join(items))
    label, = (name for name in items if '/disk' in name)
    team.by_quorum('key', 'delete', '--key', label)
    team.bring_back('disk.img')
    ok('a disk comes back by its path', items[label]())


def names():
    team = Team()
    agent = team.agent()

    def transit(method, route, body=None):
        return agent.http(method, '/v1/transit/' + route, body and json.dumps(body))

    def delete_orders():
        transit('POST', 'keys/orders/config', {'deletion_allowed': True})
        ok('an agent deletes its key', transit('DELETE', 'keys/orders')[0] == 204)

    def encrypt():
        return {'ciphertext': transit('POST', 'encrypt/orders', {'plaintext': 'aGk='})[1]['data']['ciphertext']}

    encrypt()
    team.back_up()
    transit('POST', 'keys/orders/rotate')
    blob = encrypt()
    delete_orders()
    team.bring_back('orders')
    ok('a deleted key keeps the version that no backup has', transit('POST', 'decrypt/orders', blob)[0] == 200)
    refused('a key that works is left alone', team.lead('orders'), 'neither deleted nor lost')
    refused('an unknown name is refused', team.lead('typo'), 'no backup there has typo')
    team.back_up()
    delete_orders()
    other = encrypt()
    told = team.bring_back('orders')
    loser, = (name for name in team.items() if name.startswith('orders.deleted-'))
    ok('a live key keeps its name', transit('POST', 'decrypt/orders', other)[0] == 200 and loser in told, told)
    ok('and the restored one works under another', team.items()[loser] == 'ok')

    team.signer('twice')
    first = team.back_up()
    team.does('ann', 'key', 'rotate', '--key', 'twice')
    team.back_up()
    team.destroy('twice')
    ok('an older backup gets a warning', 'also in the later' in turn('open', team.lead('twice', backups=first)))
    team.signer('twice')
    team.back_up()
    team.destroy('twice')
    asked = team.lead('twice')
    ok('the user chooses between two keys of one name', said(asked).count('twice.deleted-') == 2, said(asked))

    team.does('ann', 'key', 'split', '--name', 'db', input='value')
    team.back_up()
    team.does('ann', 'key', 'reshare', '--key', 'db')
    refused('superseded shares do not return', team.lead('db'), 'neither deleted nor lost')

    team.signer('stopped')
    team.does('ann', 'key', 'freeze', '--key', 'stopped')
    team.back_up()
    team.destroy('stopped')
    turn('open', team.lead('--key', 'stopped'))
    team.open()
    told = turn('done', team.lead('--key', 'stopped'))
    ok('a frozen key comes back frozen, and the leader is told', 'key unfreeze' in told and not team.signs('stopped'),
       told)

    team.signer('brief')
    team.by_quorum('key', 'delete', '--key', 'brief')
    team.back_up()
    team.by_quorum('key', 'destroy', '--key', 'brief')
    team.bring_back('brief')
    ok('a key that a backup has only as deleted comes back', team.signs('brief'))


def guards():
    team = Team()
    for name in 'first', 'second', 'third':
        team.signer(name)
    team.back_up()
    team.destroy('first', 'second', 'third')
    refused('an agent leads no restore', team.lead('first', who='agent1'))
    turn('open', team.lead('first'))
    team.open(CUSTODIANS[:1])
    turn('open', team.lead('first'))
    ok('one custodian opens nothing', 'first' not in team.items())
    team.open(CUSTODIANS[1:2])
    turn('approve', team.lead('first'))
    request = json.loads(read(FILE))['request']
    turn('approve', team.lead('first'))
    ok('a repeated command keeps its request', json.loads(read(FILE))['request'] == request)

    shutil.move(FILE, 'abandoned.json')
    told = team.fetch('second')
    ok('the leader is told of an abandoned restore', 'never confirmed' in told, told)
    refused('whose request nobody can sign any more', team.at('ben', 'approve', 'abandoned.json', '--yes'),
            'does not show the restored copies')
    team.restart(*vaults())
    team.confirm()
    ok('a confirmation outlasts restarts, and covers only its key', team.signs('second') and not team.signs('first'))

    team.fetch('third')
    team.restart(*vaults())
    ok('an earlier confirmation does not unfreeze later copies', not team.signs('third'))
    team.does('cy', 'key', 'freeze', '--key', 'third')
    team.at('ben', 'approve', FILE, '--yes')
    ok('a freeze after the request stays', not team.signs('third'))


def restrictions():
    """No backup has the restriction, and an agent's record does not carry it."""
    team = Team()
    agent = team.agent()
    for route, body in ('', {}), ('/rotate', {}):
        agent.http('POST', '/v1/transit/keys/orders' + route, json.dumps(body))
    saved = team.back_up()
    agent.http('POST', '/v1/transit/keys/orders/config', '{"min_decryption_version": 2, "deletion_allowed": true}')
    ok('an agent deletes its key', agent.http('DELETE', '/v1/transit/keys/orders')[0] == 204)
    agent.process.kill()
    team.replace(next(iter(vaults())))
    turn('open', team.lead('orders', backups=saved))
    team.open()
    told = turn('done', team.lead('orders', backups=saved))
    ok('a deleted copy shows the retirement', 'orders stays frozen' in told and 'retired versions' in told, told)

    team.signer('old')
    team.by_quorum('key', 'delete', '--key', 'old')
    team.back_up()
    team.does('ann', 'dev', 'lose', *[str(each['number']) for each in vaults().values()])
    team.does('ann', 'restore', 'backups', '--yes', *team.quorum())
    team.open()
    team.does('ann', 'restore', 'backups', '--yes', *team.quorum())
    team.back_up()
    team.bring_back('old')
    ok('a whole restore does not make a deleted key a frozen one', team.signs('old'))


def reshared():
    """The shares from after the backup are lost with three hosts."""
    team = Team()
    team.does('ann', 'key', 'split', '--name', 'db', input='value')
    team.back_up()
    team.does('ann', 'key', 'reshare', '--key', 'db')
    team.does('ann', 'dev', 'lose', '1', '2', '3')
    team.does('ann', 'restore', 'backups', '--yes', *team.quorum())
    team.open()
    team.does('ann', 'restore', 'backups', '--yes')
    team.confirm()
    ok("the name has the backup's shares", team.at('ann', 'key', 'recover', '--key', 'db').stdout == 'value',
       team.at('ann', 'status').stdout)
    team.follow_restore()
    team.by_quorum('key', 'unfreeze', '--key', 'db')  # The status asks for that, for the survivor's earlier share.
    team.require_health()


def bystanders():
    """Only a whole restore makes every item suspect, and a later one of single items does not hide it."""
    team = Team()

    def confirmations():
        entries = json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['restored']
        return sorted({'listed' if entry['date'].startswith('1970') else 'whole' for entry in entries})

    def missing_secret():
        return said(team.at('agent1', 'kv', 'get', 'secret/never'))

    team.does('agent1', 'kv', 'put', 'secret/db', '--policy', policy('kv'), input='{"password": "old"}')
    team.signer('first', '--replicas=4')
    team.signer('second', '--replicas=4')
    team.back_up()
    before = missing_secret()
    team.destroy('first')
    team.bring_back('first')
    ok('a path without a secret is not called lost', missing_secret() == before, missing_secret())
    team.back_up()
    team.does('ann', 'dev', 'lose', '1', '2', '3')
    team.does('ann', 'restore', 'backups', '--yes', *team.quorum())
    team.open()
    team.does('ann', 'restore', 'backups', '--yes', *team.quorum())
    team.follow_restore()
    team.require_health()
    team.destroy('second')
    team.bring_back('second')
    ok('the roster confirms both restores', confirmations() == ['listed', 'whole'] and team.signs('second'))
    ok('and the whole one still explains a missing secret', 'RESTORE_LOST' in missing_secret(), missing_secret())


def lapses():
    """The copies of a deleted key lapse again unless the quorum confirms their return."""
    if not IS_SIMULATED:
        return skip('lapses', 'waiting for days needs the simulator')
    team = Team()
    names = 'confirmed', 'deleted', 'destroyed', 'held-back'
    holder, other, *_ = vaults()
    for name in names:
        team.signer(name, '--replicas=1', '--vault', other)
    team.signer('lost', '--replicas=1', '--vault', holder)
    saved = team.back_up()
    team.destroy('confirmed', 'destroyed', 'held-back')
    team.by_quorum('key', 'delete', '--key', 'deleted')
    team.bring_back('confirmed')
    team.replace(holder)
    team.fetch('deleted', 'destroyed', 'held-back', 'lost', backups=saved)
    team.does('cy', 'key', 'freeze', '--key', 'held-back')

    def frozen():
        return {name for name in (*names, 'lost') if 'frozen' in team.at('ann', 'key', 'status', '--key', name).stdout}

    team.pass_days(6)
    ok('unconfirmed copies wait for six days', frozen() == {*names[1:], 'lost'}, frozen())
    team.pass_days(2)
    ok('after seven, only the key that was never deleted has its copy', frozen() == {'lost'}, frozen())
    ok('and the confirmed key works', team.signs('confirmed'))


def pins():
    """Cy has given the names to keys of their own when the backup is taken."""
    team = Team()
    team.signer('release')
    team.does('ann', 'key', 'split', '--name', 'db', input='genuine')
    public = team.does('ann', 'key', 'public', '--key', 'release')
    team.does('cy', 'key', 'create', '--type', 'ed25519', '--name', 'release', '--descriptor', 'release.key')
    team.does('cy', 'key', 'split', '--name', 'db', '--descriptor', 'db.key', input='chosen')
    for name in 'release', 'db':
        parts = b'key', read(name + '.key').encode()
        record = struct.pack('>Q24x', 1000) + b''.join(struct.pack('>I', len(part)) + part for part in parts)
        subprocess.run([os.environ['OVERWRITE_RECORD'], team.folder('cy'), name], input=record, check=True)
    team.back_up()
    team.at('ann', 'repair', '--all')
    team.destroy('release', 'db')
    team.bring_back('release', 'db')
    ok('the pinned key has its name', team.does('ben', 'key', 'public', '--key', 'release') == public)
    ok('and so has the pinned secret', team.does('ann', 'key', 'recover', '--key', 'db') == 'genuine')


def outdated_folders():
    """An agent deletes its key nine days before all vaults are lost, and no administrator's folder has seen that."""
    if not IS_SIMULATED:
        return skip('a deletion before a loss', 'waiting for days needs the simulator')
    team = Team()
    agent = team.agent()
    agent.http('POST', '/v1/transit/keys/orders', '{}')
    agent.http('POST', '/v1/transit/keys/orders/config', '{"deletion_allowed": true}')
    team.signer('kept')
    team.follow_restore()
    ok('an agent deletes its key', agent.http('DELETE', '/v1/transit/keys/orders')[0] == 204)
    agent.process.kill()
    team.back_up()
    team.pass_days(9)
    team.does('maintainer', 'repair', '--all')
    team.back_up()
    team.does('ann', 'dev', 'lose', '1', '2', '3', '4')
    team.does('ann', 'restore', 'backups', '--yes', *team.quorum())
    team.open()
    team.does('ann', 'restore', 'backups', '--yes')
    told = team.confirm()
    ok('the report calls it deleted', 'DELETED   orders' in told and '--from' in told and 'LOST' not in told, told)
    team.follow_restore()
    ok('no folder brings its name back', 'orders' not in team.items(), team.at('ann', 'status').stdout)
    works('so a new key can have that', team.at('cy', 'key', 'create', '--type=ed25519', '--name=orders'))
    team.bring_back('orders')
    ok('and the advice works', 'ok' in (verdict for name, verdict in team.items().items() if '.deleted-' in name))


play(globals()[sys.argv[1]], end)
