#!/usr/bin/python3
"""A team's unlinkable secret: what its vaults are told, and what it gives up. TAP.

    unlinkable.py life | limits | readers

The vaults are those of $WITNESS_VAULT, which write down all that they receive and log.
"""
import base64
import contextlib
import glob
import itertools
import json
import os
import re
import sys

from rebuilding import Team, decode
from harness import vault_host
from harness.joining import PARTS, grams, only, recorded_at
from harness.reference import (APP, CUSTODIANS, WithVaults, end, ok, play, policy, read, refused, said, works,
                               write)
from harness.waiting import approve, ask

WITNESS = os.environ['WITNESS_VAULT']
TAG_BYTES = 8  # A hold has only the start of each handle.
CHECKPOINT = re.compile(rb'old \d+\n([\w+/=]+\n)*\npleiad/vault/([^\n]+\n)+\n|\xe2\x80\x94 pleiad/[^\n]+\n|'
                        rb'/witness/[^\n]+\n')
NEEDS_READER = 'its maker or an administrator must read and reshare it'


class Witnessed(Team, WithVaults):
    """Cy makes the secrets, and nobody else may read them."""

    def set_up(self):
        self.splits, self.held = {}, set()
        os.environ['PL_RECORD'] = os.path.abspath('founding')
        super().set_up(WITNESS)

    def start_hosts(self):
        vault_host.start_machine(0)
        self.hosts = [vault_host.Host(*vault, WITNESS) for vault in json.loads(read(vault_host.ENDPOINTS))]

    def lose(self, *places):
        super().lose(*places, build=WITNESS)

    def create(self, name, *options):
        return self.at('cy', 'key', 'split', '--name', name, *options, input='the secret of ' + name)

    def recovers(self, name):
        return self.at('cy', 'key', 'recover', '--key', name).stdout == 'the secret of ' + name

    def descriptor(self, name):
        """It also notes each split for linked_by_one()."""
        file = json.loads(read(f'{self.folder("cy")}/keys/{name}.key'))
        self.splits[file['descriptor']['split_id']] = file['descriptor']
        return {**file['descriptor'], 'vaults': file.get('vaults', file['descriptor']['vaults'])}

    def note_holds(self):
        """Remembers the holds that name a single share, for linked_by_one()."""
        for file in (file for who in self.admins for file in glob.glob(self.folder(who) + '/holds/*.jsonl')):
            tags = decode(json.loads(read(file))['statement'].get('keys', ''))
            self.held |= {tags} if len(tags) == TAG_BYTES else set()

    def holders(self, name):
        return [vault['vault_id'] for vault in self.descriptor(name)['vaults']]

    def place_of(self, vault):
        return [host.endpoint for host in self.hosts].index(self.addresses[vault])

    def by_quorum(self, *command):
        return approve(self, 'ben', ask(self, 'ann', *command))

    @contextlib.contextmanager
    def without_holder(self, name):
        vault = self.holders(name)[0]
        host = self.hosts[self.place_of(vault)]
        host.kill()
        yield vault[:8]
        host.start()
        self.await_vaults()

    def restore(self):
        self.lose(0, 1, 2, 3)
        for custodian in CUSTODIANS[:2]:
            self.join(custodian)
            self.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
        self.does('ann', 'constellation', 'confirm', *self.quorum())
        for follower in 'ben', 'cy', 'maintainer':
            self.join(follower)
        self.follow_restore()

    def verdict(self, name):
        return next(item for item in self.status()['items'] if item['name'] == name)['verdict']


# ---- What one vault is told

def forms(raw):
    """As bytes, in hexadecimal, and at each position that it can have in base64url."""
    shifted = (base64.urlsafe_b64encode(bytes(i) + raw)[(0, 2, 3)[i]:(i + len(raw)) * 4 // 3] for i in range(3))
    return raw, raw.hex().encode(), *shifted


def linked_by_one(team, name):
    """Describes each vault that knows two shares of a split, or the terms that come with its k and n.

    A hold on one share is public, but has only the start of its handle, and does not say whose share that is."""
    found = []
    for host in vault_host.hosts:
        view = recorded_at(host.record)

        def knows(text):
            start, rest = decode(text)[:TAG_BYTES], decode(text)[TAG_BYTES:]
            return any(form in view[part] for form in forms(rest if start in team.held else start) for part in PARTS)

        for split in (split for split in team.splits.values() if split['name'] == name):
            known = [field for field in ('link_secret', 'split_id', 'key_id') if knows(split[field])]
            shares = [vault['statement']['statement'] for vault in split['vaults']]
            known += [field + 's' for field in ('handle', 'commitment') if sum(knows(s[field]) for s in shares) > 1]
            found += [(host.node, split['generation'], known)] if known else []
    return found


# ---- What two vaults have in common

def during(team, action):
    """What each vault has learnt meanwhile, apart from the checkpoints that every vault sends to all its witnesses."""
    before = [recorded_at(host.record) for host in team.hosts]
    action()
    return [{part: CHECKPOINT.sub(b'', now[len(old[part]):]) for part, now in recorded_at(host.record).items()}
            for old, host in zip(before, team.hosts)]


def linked_by_two(views, others):
    pairs = itertools.combinations(map(grams, views), 2)
    return only(set().union(*(one & other for one, other in pairs)), [grams(view) for view in others])


def life(team):
    """The search of two vaults leaves out approvals, holds and restarts, which all vaults see alike."""
    def split(name):
        return during(team, lambda: team.create(name, '-n', '3', *['--unlinkable'] * (name != 'ordinary')))

    def run(who, name, *commands):
        return during(team, lambda: [team.at(who, *command.split(), '--key', name) for command in commands])

    def use(name):
        ok(f'{name} is recovered', team.recovers(name))
        return run('cy', name, 'key recover', 'key status', 'key describe', 'key access', 'policy render', 'audit read',
                   'drill', 'repair')

    def disallow(name):
        right = 'allow --to ben --op export'
        works(f'the quorum lets Ben read {name}', team.by_quorum('key', *right.split(), '--key', name))
        return run('ann', name, 'key dis' + right)

    def freeze(name):
        team.descriptor(name)
        views = run('ann', name, 'key freeze')
        works(f'{name} is unfrozen', team.by_quorum('key', 'unfreeze', '--key', name))
        return views

    def freeze_in_outage(name):
        with team.without_holder(name):
            works('it is frozen without one vault', team.at('ann', 'key', 'freeze', '--key', name))
        team.note_holds()
        team.at('ann', 'repair', '--key', name)
        works('and unfrozen', team.by_quorum('key', 'unfreeze', '--key', name))

    def reshare(name):
        team.descriptor(name)
        return run('cy', name, 'key reshare')

    def none_is_told(when):
        found = linked_by_one(team, 'hidden')
        ok(when + ', no vault has been told of another share', not found, found)

    def by_everybody(when):
        for command in 'status', 'drill --all', 'audit read', 'key list', 'repair --all':
            team.at('ann', *command.split())
        team.at('maintainer', 'maintain', '--once', '--backup', 'backups', '--archive', 'archive')
        team.agent().stop()
        works(f'{when}, the reader repairs', team.at('cy', 'repair', '--key', 'hidden'))
        ok('the secret opens, and has its type',
           team.recovers('hidden') and team.descriptor('hidden')['typ'] == 'pleiad-unlinkable-1')
        none_is_told(when)

    for step in split, use, disallow, freeze, reshare:
        others = step('twin')
        common = linked_by_two(step('hidden'), others)
        ok(f'{step.__name__}: no two vaults have anything of the secret in common', not common, sorted(common)[:9],
           len(common))
        if step in (split, freeze):
            ok("they have something of an ordinary secret's", linked_by_two(step('ordinary'), others))
        if step is freeze:
            freeze_in_outage('hidden')
    ok('one vault knows the other shares of that one', linked_by_one(team, 'ordinary'))
    ok('the secret has got new shares', team.descriptor('hidden')['generation'] == 1)
    none_is_told('so far')

    for position in 0, 1:  # The second target must not be asked for the share that has moved first.
        holders = team.holders('hidden')
        target, = team.endpoints.keys() - set(holders)
        move = 'key', 'hand-over', '--key', 'hidden', '--from', holders[position], '--to', target
        works('a share moves', team.at('cy', *move, *team.approval('cy', *move)))
        team.lose(team.place_of(holders[position]))
        for name in 'twin', 'ordinary':
            team.does('cy', 'repair', '--key', name)
    team.lose(team.place_of(team.holders('hidden')[2]))
    by_everybody('after two hand-overs and a loss')
    team.does('ann', 'constellation', 'backup', 'backups')
    team.restore()
    by_everybody('after a restore')
    with team.without_holder('hidden'):
        team.by_quorum('key', 'delete', '--key', 'hidden')
    team.note_holds()
    ok('it is deleted', not team.recovers('hidden'))
    none_is_told('in the end')


# ---- What it gives up

def limits(team):
    made = team.create('db', '--unlinkable')
    ok('the command says what the secret gives up', made.returncode == 0 and NEEDS_READER in made.stderr, said(made))
    ok('the status has no complaint', team.verdict('db') == 'ok' and not team.advice('db'), team.advice('db'))
    for who, *options in (APP, '--grant', policy('secret')), ('ann', '--application', 'shop'):
        done = team.at(who, 'key', 'split', '--name', 'token', '--unlinkable', *options, input='a token')
        ok(f'{options[0]} is refused', done.returncode == 2 and "an application's secret" in done.stderr, said(done))
    template, shared = ('--policy', policy('secret')), ('--descriptor', 'shared.key')
    team.create('shared', '--unlinkable', *shared)
    approval = team.approval('cy', 'approval', 'request', '--op', 'update-policy', *template, *shared)
    works('the quorum gives one to an application',
          team.at('cy', 'policy', 'set', '--yes', template[1], *shared, *approval))
    works('the application reads it', team.at(APP, 'key', 'recover', *shared))
    refused('but cannot reshare it', team.at(APP, 'key', 'reshare', '--key', './shared.key', '--grant', template[1]),
            'an application cannot reshare')
    team.create('ordinary', '--descriptor', 'ordinary.key')
    write('ordinary.key.lock', '')  # A split that was killed at its end leaves this.
    refused('an earlier, ordinary split does not pass for one',
            team.create('ordinary', '--descriptor', 'ordinary.key', '--unlinkable'), 'that is not unlinkable')

    team.lose(team.place_of(team.holders('db')[0]))
    for who, command in ('maintainer', 'maintain --once'), ('ann', 'repair --all'):
        done = team.at(who, *command.split())
        ok(f'{who} leaves a lost share to the reader', done.returncode and '--all` as cy' in said(done), said(done))
    advice = [(piece['command'], piece['as']) for piece in team.advice('db') if NEEDS_READER in piece['text']]
    ok('so does the status', team.verdict('db') == 'degraded' and advice == [('pleiad repair --all', 'cy')],
       team.advice('db'))
    team.does('ann', 'key', 'freeze', '--key', 'db')
    ok('even while it is frozen', team.verdict('db') == 'degraded' and NEEDS_READER in str(team.advice('db')),
       team.advice('db'))
    works('it is unfrozen', team.by_quorum('key', 'unfreeze', '--key', 'db'))
    works('and repaired', team.at('cy', 'repair', '--key', 'db'))
    ok('which makes it well', team.verdict('db') == 'ok' and team.recovers('db'), team.advice('db'))

    with team.without_holder('db') as vault:
        done = team.at('ann', 'key', 'freeze', '--key', 'db')
    ok('a freeze names the vault that it has missed', done.returncode == 0 and vault in done.stderr, said(done))
    ok('that share does not open it', not team.recovers('db'))
    ok('the status advises a repair', [piece['command'] for piece in team.advice('db')] == ['pleiad repair --all'],
       team.advice('db'))
    team.at('ann', 'repair', '--all')
    ok('which freezes that share', team.verdict('db') == 'suspended', team.advice('db'))

    # Its retired shares name the vault that was lost, whose successor must not pass for one that is down.
    with team.without_holder('db') as vault:
        done = team.by_quorum('key', 'delete', '--key', 'db')
    ok('a deletion names it too', done.returncode == 0 and vault in said(done) and 'RECORD_FEW' not in said(done),
       said(done))
    ok('the status asks for a repetition', 'repeat `pleiad key delete`' in str(team.advice('db')), team.advice('db'))
    works('which succeeds', team.by_quorum('key', 'delete', '--key', 'db'))


def readers(team):
    """Ann makes secrets that she may not read. Dee is no administrator."""
    def split(name, *clients):
        options = [word for client in clients for word in ('--client', client)]
        file = write(name + '.json', team.does('ann', 'policy', 'new', 'secret', *options))
        return team.at('ann', 'key', 'split', '--name', name, '--unlinkable', '--policy', file, input=name)

    def advice(who, name):
        return [(piece['command'], piece['as'], piece['text']) for piece in team.status(who)['advice']
                if name in piece['text'] and NEEDS_READER in piece['text']]

    team.does('ann', 'team', 'add', '--role', 'user', 'dee=' + team.join('dee'), *team.quorum())
    refused('a secret that nobody could repair is refused', split('dees', 'dee'), 'nobody could repair')
    ok('nothing of it is stored', not team.status()['items'], team.status())
    works('an administrator may be the reader', split('bens', 'ben'))
    works('or one of them', split('dees', 'dee', 'cy'))
    works('until that right is taken away', team.at('ann', *'key disallow --key dees --to cy --op export'.split()))

    team.lose(0)
    done = team.at('ann', 'key', 'status', '--key', 'bens')
    ok("the key's status advises a repair", done.returncode == 3 and '`pleiad repair --all`' in done.stderr, said(done))
    named = advice('ann', 'bens')
    ok('the status names the reader', [piece[:2] for piece in named] == [('pleiad repair --all', 'ben')], named)
    remedy = '`pleiad key allow --key NAME --to ADMIN --op export`'
    for who in 'ann', 'dee':
        (command, named, text), = advice(who, 'dees')
        ok(f"{who}'s status gives the remedy if no writer may read", not command and not named and remedy in text, text)
        refused('so does their repair', team.at(who, 'repair', '--all'), remedy)
        refused('a repair of one key refers to it', team.at(who, 'repair', '--key', 'dees'), '`pleiad status` says who')
    refused('a repair names the reader', team.at('ann', 'repair', '--all'), '`pleiad repair --all` as ben')
    allowed = team.by_quorum('key', 'allow', '--key', 'dees', '--to', 'ben', '--op', 'export')
    works('the quorum lets Ben read', allowed)
    works('and Ben repairs', team.at('ben', 'repair', '--all'))
    ok('both are well', team.verdict('bens') == team.verdict('dees') == 'ok', team.status())
    ok('Dee still reads hers', team.does('dee', 'key', 'recover', '--key', 'dees') == 'dees')


# ---- Release 0.4.0

play(lambda: globals()[sys.argv[1]](Witnessed()), end)
