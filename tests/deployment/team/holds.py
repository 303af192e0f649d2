#!/usr/bin/python3
"""Suspensions, and restrictions that a vault has missed, on the reference deployment.

    holds.py PART
"""
import copy
import json
import os
import shutil
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness import holds
from harness import simulator_control as control
from harness.desks import b64u, canonical, unb64u
from harness.held_team import REST_S, Team
from harness.killing import can_kill
from harness.parcel import Courier
from harness.reference import CUSTODIANS, Host, end, ok, play, read, refused, said, until, works, write
from harness.waiting import approve, ask, joined, waiting


def suspension():
    team = Team()
    team.does('ann', 'team', 'add', '--role', 'creator', 'dev=' + team.join('dev'), *team.quorum())
    team.create('release')
    team.create('build', 'dev')
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"password": "x"}')
    refused('a creator cannot suspend', team.at('dev', 'team', 'suspend', 'agent1'), 'only an administrator')
    for name, cause in (('ben', 'only the quorum'), ('maintainer', 'only the quorum'), ('agnet1', 'no member')):
        refused(f'{name} cannot be suspended', team.at('cy', 'team', 'suspend', 'agent1', name), cause,
                'nothing was suspended')
    works('and the agent that was named with them still reads', team.at('agent1', 'kv', 'get', 'secret/db'))

    away = team.hosts[0]
    away.kill()
    told = works('Cy suspends two members while a vault is down', team.at('cy', 'team', 'suspend', 'agent1', 'dev'))
    ok('and is told which vault has not confirmed it', team.id_of(away)[:8] in told, told)
    team.restart(away)
    ok('no vault signs for the creator', not team.signers('build', 'dev'))
    refused('who is told why', team.sign('build', 'dev'), 'dev is suspended')
    refused('they create no key', team.at('dev', 'key', 'create', '--type', 'ed25519', '--name', 'x'), 'suspended')
    refused('the agent reads no secret', team.at('agent1', 'kv', 'get', 'secret/db'), 'suspended')
    refused('and writes none', team.at('agent1', 'kv', 'put', 'secret/db', input='{"a": "b"}'), 'suspended')
    refused('and lists none', team.at('agent1', 'kv', 'get', 'secret/'), 'suspended')
    works('the other agent reads it', team.at('agent2', 'kv', 'get', 'secret/db'))
    ok('Ann signs at every replica', len(team.signers('release')) == 3)
    ok('the status names the signer, the member and the remedy',
       'cy suspended agent1' in team.advice() and '`pleiad team resume dev`' in team.advice(), team.advice())

    team.does('cy', 'team', 'resume', 'dev', '--out', 'resume.json')
    ok('one administrator does not resume', team.at('cy', 'team', 'apply', 'resume.json').returncode == 1)
    shown = works('a colleague signs', team.at('ben', 'approval', 'sign', 'resume.json', '--yes', '--out', 'signed'))
    ok('who is shown whom it resumes', 'RESUME dev' in shown and 'agent1' not in shown, shown)
    team.does('cy', 'team', 'apply', 'signed')
    works('the creator signs again', team.sign('build', 'dev'))
    refused('the agent stays suspended under the new roster', team.at('agent1', 'kv', 'get', 'secret/db'), 'suspended')

    team.does('ben', 'team', 'suspend', '--all')
    ok('no vault signs once everything is suspended', not team.signers('release'))
    refused('no secret is read', team.at('agent2', 'kv', 'get', 'secret/db'), 'suspended')
    refused('no key is created', team.at('ann', 'key', 'create', '--type', 'ed25519', '--name', 'x'), 'suspended')
    works('audits go on', team.at('ann', 'audit', 'read', '--key', 'release'))
    works('backups go on', team.at('ann', 'constellation', 'backup', 'backups'))
    away.switch_off()
    team.replace(away)
    works('the quorum replaces a vault, and repairs go on', team.at('ann', 'repair', '--all'))
    ok('the new vault obeys the suspension', not team.signers('release'))
    team.does('ann', 'team', 'resume', '--all', 'agent1', *team.quorum())
    ok('after the resumption, every replica signs', len(team.signers('release')) == 3)
    works('the agent reads its secret', team.at('agent1', 'kv', 'get', 'secret/db'))
    ok('and all is well', team.status()['status'] == 'ok', team.advice())


def readmission():
    """The agent joins after the founding, so no roster of the chain has its first key."""
    team = Team()
    write('team.json', team.does('ann', 'team', 'invite'))
    for who in 'old', 'new':
        team.does(who, 'join', 'team.json', '--no-passphrase', '--role=agent', '--name=shop', f'--out={who}.reply')
    team.does('ann', 'team', 'add', 'old.reply', *team.quorum())
    refused('a suspension needs a folder', team.at('nowhere', 'team', 'suspend', 'shop'), '--dir')
    team.does('ann', 'team', 'suspend', 'shop')
    for old in 'old.reply', 'shop=old/identity.pem.pub':
        ok('it replaces nothing', "shop's key is UNCHANGED" in works(old, team.at('ann', 'team', 'add', old)))
    refused("a reply is not another member's", team.at('ann', 'team', 'add', 'agent1=new.reply'), 'for the name shop')
    told = works('the key is replaced', team.at('ann', 'team', 'add', 'shop=new.reply', '--out', 'new.json'))
    told += works('with Ben', team.at('ben', 'approve', 'new.json', '--yes'))
    ok('without a warning', 'Withdraw' in told and 'UNCHANGED' not in told, told)
    refused('the old key does not return', team.at('ann', 'team', 'add', 'old.reply', '--out', 'old.json'),
            'has withdrawn the key')
    team.does('ann', 'team', 'remove', 'shop', *team.quorum())
    refused('whoever missed a withdrawal refuses the key too, under any name',
            team.at('cy', 'team', 'add', 'other=new/identity.pem.pub', '--out', 'other.json'), 'has withdrawn the key')


def guards():
    team = Team()
    team.create('release')
    cy, first = holds.Signer(team, 'cy'), team.hosts[0].endpoint
    altered = cy.hold_on_other_keys()
    altered['statement']['keys'] = b64u(unb64u(team.handle('release'))[:8])
    earlier = cy.hold()
    team.does('ann', 'team', 'add', '--role', 'creator', 'dev=' + team.join('dev'), *team.quorum())
    cy = holds.Signer(team, 'cy')
    for name, hold, code in [
        ('is altered', altered, 'hold-forged'),
        ('an agent has signed', holds.Signer(team, 'agent1').hold(), 'hold-forged'),
        ('the maintainer has signed', holds.Signer(team, 'maintainer').hold(), 'hold-forged'),
        ('names another signer', holds.Signer(team, 'agent1').hold(signer=cy.credential), 'hold-forged'),
        ('is for another team', cy.hold(team='ab' * 32), 'hold-forged'),
        ('is for an earlier roster', earlier, 'hold-stale'),
        ('is for a later roster', cy.hold(serial=cy.serial + 1), 'hold-stale'),
        ('names too many keys', cy.hold_on_other_keys(1025), 'hold-form'),
        ('is too large', cy.hold_on_other_keys(4000), 'hold-form'),
        ('lacks its keys', cy.hold('frozen'), 'hold-form'),
    ]:
        answer = holds.deliver(first, hold)
        ok(f'a hold that {name} is refused with its cause', answer.get('code') == code, answer)
    ok('none of them has an effect', len(team.signers('release')) == 3 and holds.count_at(first) == 0)

    ann = holds.Signer(team, 'ann')
    ok('a vault takes a hold on an administrator',
       holds.deliver(first, cy.hold('member', credentials=[ann.credential])) == {'enough': 3})
    until(lambda: all(holds.count_at(host.endpoint) == 1 for host in team.hosts))
    ok('and passes it on, but it suspends nobody', len(team.signers('release')) == 3)

    lifted = cy.hold()
    holds.deliver(first, lifted)
    team.does('ann', 'team', 'resume', '--all', *team.quorum())
    holds.exchange(first, [lifted])
    ok('a lifted hold does not return', len(team.signers('release')) == 3)
    forged_requests(team)
    flood(team)


def dry_run():
    team = Team()
    team.create('release')
    first, folder = team.hosts[0].endpoint, team.folder('ann') + '/holds'
    hold = holds.Signer(team, 'cy').hold_on_other_keys()
    os.makedirs(folder, exist_ok=True)
    write(folder + '/undelivered.jsonl', canonical(hold))
    works('a dry run repairs a key', team.at('ann', 'repair', '--key', 'release', '--dry-run'))
    ok('and gives no vault a hold', not any(holds.count_at(host.endpoint) for host in team.hosts))
    team.does('ann', 'repair', '--key', 'release')
    ok('a real one does', holds.count_at(first) == 1)


def forged_requests(team):
    """The requester tries to end a suspension without showing that."""
    team.does('cy', 'team', 'suspend', 'agent1')
    team.does('ann', 'team', 'resume', 'agent1', '--out', 'request.json')
    request = json.loads(read('request.json'))
    lists = [each for each in request['policies'] if 'key_list' in each]
    others = [each for each in request['policies'] if each not in lists]
    emptied = copy.deepcopy(lists)
    for each in emptied:
        each['list']['statement']['holds'] = ''
    for name, shown, cause in (('too few lists', lists[:2], 'enough'), ('altered lists', emptied, 'forged'),
                               ('one list three times', lists[:1] * 3, 'repeated')):
        file = write('forged.json', json.dumps({**request, 'policies': others + shown}))
        refused(f'nobody signs a request with {name}', team.at('ben', 'approval', 'sign', file, '--yes'), cause)
    team.does('ann', 'team', 'resume', 'agent1', *team.quorum())


def lost_hold():
    """The roster keeps a hold that nobody has, which only `team resume --all` ends."""
    team = Team()
    team.create('release')
    team.does('cy', 'team', 'suspend', 'agent1')
    team.does('ann', 'team', 'add', '--group', 'first', 'ben', '--out', 'request.json')
    request = json.loads(read('request.json'))
    named = json.dumps(request['next'])
    annex = next(each for each in request['policies'] if 'holds' in each and holds.annex_digest(each) in named)
    honest = holds.annex_digest(annex)
    annex['holds']['kept'] = b64u(bytes(16) + unb64u(annex['holds']['kept']))
    request['next']['proofs'] = []
    write('request.json', json.dumps(request).replace(honest, holds.annex_digest(annex)))
    team.does('ann', 'approval', 'sign', 'request.json', '--yes', '--out', 'once.json')
    team.does('ben', 'approval', 'sign', 'once.json', '--yes', '--out', 'twice.json')
    team.does('ann', 'team', 'apply', 'twice.json')
    ok('a lost hold stops the keys', not team.signers('release'))

    resumption = ask(team, 'ann', 'team', 'resume', '--all')
    groups = {ask(team, 'ann', 'team', 'add', '--group', group, 'ben') for group in ('one', 'two')}
    ok('only the other changes are joined', joined(team) == groups, resumption, joined(team))
    works('the resumption is approved by itself', approve(team, 'ben', resumption))
    ok('and the keys work again', len(team.signers('release')) == 3)


def flood(team):
    cy, first = holds.Signer(team, 'cy'), team.hosts[0].endpoint

    def give(host, count):
        time.sleep(2 * control.IS_SIMULATED)  # A stranger's requests are limited.
        answer = holds.exchange(host.endpoint, [cy.hold_on_other_keys() for _ in range(count)])
        ok(f'vault {host.number} takes {count} further holds', 'have' in answer, answer)

    for host in team.hosts:
        give(host, 64)
    until(lambda: all(holds.count_at(host.endpoint) >= 256 for host in team.hosts))
    ok('256 holds stop no other key', len(team.signers('release')) == 3)
    answer = holds.deliver(first, cy.hold())
    ok('a further one is refused with its cause', answer.get('code') == 'hold-limit', answer)
    works('another administrator still suspends', team.at('ben', 'team', 'suspend', 'agent2'))
    for host in team.hosts:
        give(host, 64)
    team.restart(*team.hosts)
    ok('a flood suspends everything', not team.signers('release'))
    ok('the status names its signer, and no command that would let a thief go on',
       [piece['command'] for piece in team.status()['advice'] if 'cy has signed more holds' in piece['text']] == [''],
       team.advice())
    codes = [ask(team, 'ann', 'team', *change) for change in (('resume', '--all'), ('add', '--group', 'late', 'ben'))]
    ok('a joint request does not leave out the end of a flood',
       not joined(team) and sorted(waiting(team)) == sorted(codes))
    for code in codes:
        team.does('ann', 'approve', '--decline', code)
    team.does('ann', 'team', 'remove', 'cy', '--out', 'removal.json')
    ok('signers see that the holds end unread', 'cy UNREAD' in team.does('ben', 'approval', 'show', 'removal.json'))
    works('the quorum removes the signer', team.at('ann', 'team', 'remove', 'cy', *team.quorum()))
    ok('which ends the flood', len(team.signers('release')) == 3)
    ok("and keeps the colleague's suspension", 'ben suspended agent2' in team.advice(), team.advice())


def missed():
    """Each restriction misses the first vault, which has a replica of each key."""
    team = Team()
    away, names = team.hosts[0], ('frozen', 'deleted', 'narrowed', 'undone')
    for name in *names, 'other':
        team.create(name)
    away.kill()
    deletion = team.approval('ann', 'key', 'delete', '--key', 'deleted')
    for name, who, *command in (('frozen', 'cy', 'freeze'), ('deleted', 'ann', 'delete', *deletion),
                                ('narrowed', 'cy', 'disallow', '--to', 'ann', '--op', 'sign'),
                                ('undone', 'cy', 'freeze')):
        works(f'{name}: the command succeeds', team.at(who, 'key', *command, '--key', name))
    team.does('ann', 'team', 'add', '--role', 'admin', 'dee=' + team.join('dee'), *team.quorum())
    works('the signer leaves', team.at('ann', 'team', 'remove', 'cy', *team.quorum()))
    for host in team.hosts:
        host.options = ['--snapshot-every', '16']
    team.restart(*team.hosts)
    for name in names:
        ok(f'{name}: no vault signs after all have started at once', not team.signers(name))
    ok('another key signs at every replica', len(team.signers('other')) == 3)
    refused('the quorum is kept from ending the holds', team.at('ann', 'team', 'resume', '--keys', *team.quorum()),
            'would then serve')

    team.does('ann', 'repair', '--key', 'undone')
    team.does('ann', 'key', 'unfreeze', '--key', 'undone', *team.approval('ann', 'key', 'unfreeze', '--key', 'undone'))
    ok('a key that is repaired and unfrozen signs at every replica', len(team.signers('undone')) == 3)
    for _ in range(8):
        team.does('ann', 'key', 'status', '--key', 'other')
    until(lambda: len(away.events('snapshot')) > 1)
    team.restart(*team.hosts)
    ok('a snapshot keeps the holds, and which copies are free of them',
       not team.signers('narrowed') and len(team.signers('undone')) == 3)

    paused = team.hosts[0]
    paused.process.send_signal(signal.SIGSTOP)
    works('a freeze succeeds while a vault is paused', team.at('ben', 'key', 'freeze', '--key', 'other'))
    paused.process.send_signal(signal.SIGCONT)
    time.sleep(REST_S)
    ok('which obeys it without a restart', not team.signers('other'))

    team.replace(away)
    ok("the vault's successor does not sign either",
       not any(team.signers(name) for name in ('frozen', 'deleted', 'narrowed', 'other')))
    away.switch_off()


def old_approval():
    """The first vault misses both a widening and its undoing, so it has not spent the approval."""
    team = Team()
    away, right = team.hosts[0], ('--key', 'ca', '--to', 'ben', '--op', 'sign')
    team.create('ca')
    approval = team.approval('ann', 'key', 'allow', *right)
    away.kill()
    team.at('ann', 'key', 'allow', *right, *approval)
    time.sleep(2)
    team.does('cy', 'key', 'disallow', *right)
    team.restart(away)
    done = team.at('ann', 'key', 'allow', *right, *approval)
    team.does('ben', 'key', 'status', '--key', 'ca')
    ok('the approval does not undo the narrowing there', done.returncode and not team.signers('ca', 'ben'), said(done))
    team.does('ann', 'team', 'add', '--role', 'user', 'dev=' + team.join('dev'), *team.quorum())
    ok('the next roster ends the hold, which every copy obeys', holds.count_at(away.endpoint) == 0)
    away.options, snapshot_before = ['--snapshot-every', '16'], away.events('log-open')[-1]['entries']
    for when in 'after that', 'after a restart', 'after a snapshot':
        done = team.at('ann', 'key', 'allow', *right, *approval)
        ok(f'the approval stays void {when}', done.returncode and not team.signers('ca', 'ben'), said(done))
        for _ in range(8):
            team.does('ann', 'key', 'status', '--key', 'ca')
        team.restart(away)
    ok('from which the vault has started', away.events('log-open')[-1]['from_snapshot'] > snapshot_before)
    team.does('ann', 'key', 'allow', *right, *team.approval('ann', 'key', 'allow', *right))
    ok('a new approval works', len(team.signers('ca', 'ben')) == 3)


def other_owner():
    """The quorum has approved a second owner, with whom no hold would apply to the key."""
    team = Team()
    away = team.hosts[0]

    def approved(name, change):
        document = json.loads(team.does('ann', 'policy', 'render', '--key', name, '--json'))[-1]['policy']
        change(document)
        command = 'policy', 'set', '--key', name, '--yes', write(team.new_name('policy'), json.dumps(document))
        return *command, *team.approval('ann', *command)

    def add_owner(document):
        document['principals']['owner']['partner'] = {'kind': 'key', 'spki_sha256': '1' * 64}
        document['owner_quorum'] = 1

    def versions(name):
        return {row['version'] for row in json.loads(team.does('ann', 'policy', 'render', '--key', name, '--json'))}

    for name in 'frozen', 'widened', 'open':
        team.create(name)
    earlier = {name: approved(name, add_owner) for name in ('frozen', 'open')}
    earlier['widened'] = approved('widened', lambda document: document['lifecycle'].update(replicas=4))
    time.sleep(2)
    away.kill()
    team.does('cy', 'key', 'freeze', '--key', 'frozen', '--key', 'widened')
    team.does('cy', 'team', 'suspend', 'agent1')
    team.restart(away)
    for name, title in (('frozen', 'a copy that has missed a freeze takes no other owner'),
                        ('widened', 'nor a wider policy that was approved before it'),
                        ('open', "an approval from before a member's suspension gives no key another owner")):
        before, done = versions(name), team.at('ann', *earlier[name])
        ok(title, done.returncode and versions(name) == before, said(done))
    team.does('cy', 'team', 'suspend', '--all')
    time.sleep(2)
    fresh = approved('open', add_owner)
    refused('not even a fresh one does while everything is suspended', team.at('ann', *fresh), 'suspended until')
    team.does('ann', 'team', 'resume', '--all', *team.quorum())
    works('but it does afterwards', team.at('ann', *fresh))


def lagging_leaver():
    """The requester ends a hold in the roster that removes the lagging vault, which still hands its copies over."""
    team = Team()
    away = team.hosts[0]
    team.create('release')
    away.kill()
    team.does('cy', 'key', 'freeze', '--key', 'release')
    team.restart(away)
    new = Host(len(team.hosts) + 1)
    team.does('ann', 'constellation', 'add', '--yes', new.endpoint, '--replace', team.id_of(away), '--out', 'next.json')
    request = json.loads(read('next.json'))
    annex = next(each for each in request['policies'] if 'kept' in each.get('holds', {}))
    honest = holds.annex_digest(annex)
    annex['holds']['lifted'] = annex['holds'].pop('kept')
    request['next']['proofs'] = []
    forged = write('forged.json', json.dumps(request).replace(honest, holds.annex_digest(annex)))
    shown = team.at('ben', 'approval', 'show', forged)
    ok('signers learn that the leaver has missed the freeze',
       f'Vault {team.id_of(away)[:8]} has missed 1 such change' in shown.stdout, said(shown))


def two_steps():
    """The requester both keeps and lifts a hold in one roster, and no longer keeps it in the next."""
    team = Team()

    def forge(change, with_lists):
        who, file = team.new_name('user'), team.new_name('request')
        team.does('ann', 'team', 'add', '--role', 'user', f'{who}=' + team.join(who), '--out', file)
        request = json.loads(read(file))
        named = json.dumps(request['next'])
        annex = next(each for each in request['policies'] if 'holds' in each and holds.annex_digest(each) in named)
        honest = holds.annex_digest(annex)
        annex['holds'] = change(annex['holds'])
        request['next']['proofs'] = []
        request['policies'] = [each for each in request['policies'] if with_lists or 'key_list' not in each]
        return write(file, json.dumps(request).replace(honest, holds.annex_digest(annex))), annex['holds']

    team.does('cy', 'team', 'suspend', 'agent1')
    file, both = forge(lambda manifest: {**manifest, 'lifted': manifest['kept']}, with_lists=True)
    team.does('ann', 'approval', 'sign', file, '--yes', '--out', 'once.json')
    team.does('ben', 'approval', 'sign', 'once.json', '--yes', '--out', 'twice.json')
    team.does('ann', 'team', 'apply', 'twice.json')
    refused('a hold that is kept and lifted stays in force', team.at('agent1', 'kv', 'get', 'secret/db'), 'suspended')
    file, _ = forge(lambda _: {key: value for key, value in both.items() if key != 'kept'}, with_lists=False)
    shown = team.does('ben', 'approval', 'show', file)
    ok('and its end is shown, although the request has no lists', 'END 1 hold' in shown, shown)


def costly_lists():
    team = Team()
    cy, first = holds.Signer(team, 'cy'), team.hosts[0].endpoint
    for _ in range(16):
        holds.exchange(first, [cy.hold_on_other_keys(1024) for _ in range(4)])
    until(lambda: all(holds.count_at(host.endpoint) == 64 for host in team.hosts))
    time.sleep(REST_S)
    with ThreadPoolExecutor(8) as pool:
        codes = [answer.get('code') for answer in pool.map(lambda _: holds.ask_for_list(first), range(96))]
    ok('a stranger pays for the keys that a list of holds looks up', None in codes and 'peer-budget' in codes, codes)


def unrecorded():
    """One administrator hides a replica in a vault, and may have the holders forget it."""
    team = Team()
    policy = json.loads(team.does('ann', 'policy', 'new', 'signing', '--client', 'ann'))
    policy.setdefault('lifecycle', {})['replicas'] = 8
    courier, away = Courier(team, 'ann', team.endpoints), team.hosts[3]
    source, other, _, target = map(team.id_of, team.hosts)
    for name in 'counted', 'uncounted':
        team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', name, '--replicas', '1', '--vault', source,
                  '--policy', write('policy.json', json.dumps(policy)))
    courier.deliver(target, courier.seal(team.handle('counted'), source, target))
    handle = team.handle('uncounted')  # It passes through a vault whose own copy then stops counting.
    courier.deliver(other, courier.seal(handle, source, other))
    courier.deliver(target, courier.seal(handle, other, target))
    ok('no recorded holder counts the second copy',
       target not in courier.call(source, f'keys/{handle}?copies')['holders'])
    ok('both hidden copies sign', team.signs_at(away, 'counted') and team.signs_at(away, 'uncounted'))
    away.kill()
    for name in 'counted', 'uncounted':
        works(f'{name}: a freeze succeeds without that vault', team.at('cy', 'key', 'freeze', '--key', name))
    team.restart(away)
    for name in 'counted', 'uncounted':
        ok(f'{name}: no copy signs when it returns', not team.signers(name), team.signers(name))


def restore():
    """The backup is older than the signer's removal, and only it has the suspension."""
    team = Team()
    team.create('release')
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"password": "x"}')
    team.does('cy', 'team', 'suspend', 'agent1')
    team.does('maintainer', 'maintain', '--once', '--backup', 'backups')
    for who in team.folders:
        shutil.rmtree(team.folder(who) + '/holds', ignore_errors=True)
    for host in team.hosts:
        host.switch_off()
    team.replace(*team.hosts)
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    works('the keys are back', team.sign('release'))
    works('and so are the secrets', team.at('agent2', 'kv', 'get', 'secret/db'))
    refused('the agent is still suspended', team.at('agent1', 'kv', 'get', 'secret/db'), 'suspended')


def full_disk():
    """A vault cannot log a freeze or its hold. When its disk has room again, it has not heard from its witnesses."""
    if not can_kill('a vault resumes after a full disk', ok):
        return
    team = Team()
    team.create('release')
    host = next(host for host in team.hosts if host.endpoint in read(team.folder('ann') + '/keys/release.key'))
    control.arm(f'full-disk on={host.node} for=20000')
    ok('the other replicas sign', len(team.signers('release')) == 2 and until(lambda: host.events('log-locked')))
    team.does('cy', 'key', 'freeze', '--key', 'release')
    for other in team.hosts:
        if other is not host:
            control.arm(f'partition on={other.node} to={host.node} for=60000')
    ok('its log resumes without a restart',
       until(lambda: host.events('log-resumed')) and len(host.events('ready')) == 1)
    ok('and it signs nothing before a round of witnesses', not team.signers('release'))


play({part.__name__: part for part in (suspension, readmission, guards, missed, old_approval, other_owner,
                                       lagging_leaver, two_steps, costly_lists, unrecorded, restore,
                                       dry_run, full_disk, lost_hold)}[sys.argv[1]], end)
