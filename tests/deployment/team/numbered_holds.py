#!/usr/bin/python3
"""What was stopped stays stopped, despite reshares, outages, approvals and restores. The argument names a scenario."""
import glob
import itertools
import json
import os
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness.held_team import Team
from harness.killing import can_kill
from harness.parcel import Courier, copies
from harness.reference import (APP, CUSTODIANS, Failed, Reference, end, ok, play, policy, read, refused, said, until,
                               works, write)
from harness.waiting import CODE, approve

VALUE = 'password'
STALL_S = 150
UNDONE = 'a restore has undone changes of its policy'
SECRETS = {'ordinary': (), 'unlinkable': ('--unlinkable',)}
KEYS = {'threshold': (), 'replicas': ('--replicas', '3')}
# Each ends Ben's access.
RESTRICTIONS = {
    'freeze': lambda op: ('key', 'freeze'),
    'narrow': lambda op: ('key', 'disallow', '--to', 'ben', '--op', op),
    'delete': lambda op: ('key', 'delete', '--yes'),
}
STAGES = {
    'exported': 'nth=2 at=send:*:POST:/v1/keys/*/export',
    'prepared': 'nth=3 at=send:*:POST:/v1/keys',
    'activated': 'nth=3 at=send:*:POST:/v1/keys/*/activate',
    'switching': 'nth=1 at=file:rename:*.key.retired-*',
}


def approved(team, who, *command):
    """Runs a command, and has a colleague approve it if it needs the quorum. Returns the last of the two."""
    done = team.at(who, *command)
    if 'the request cannot wait in the vaults' in done.stderr:  # The key has no record.
        return team.at(who, *command, *team.approval(who, *command))
    waits = done.returncode and CODE.search(done.stderr)
    return approve(team, team.colleague(who), waits[1]) if waits else done


def agree(team, who, *command):
    done = approved(team, who, *command)
    if done.returncode:
        raise Failed(done.returncode, said(done), who)


def create(team, name, kind):
    """Ann and Ben can use the item. If its name is a path, it has only that descriptor and no record."""
    naming = ('--name', os.path.basename(name), '--descriptor', name) if '/' in name else ('--name', name)
    template = 'secret' if kind in SECRETS else 'signing'
    file = write('policy.json', team.does('ann', 'policy', 'new', template, '--client', 'ann', '--client', 'ben'))
    if kind in SECRETS:
        team.does('ann', 'key', 'split', *naming, '--policy', file, *SECRETS[kind], input=VALUE)
    else:
        team.does('ann', 'key', 'create', '--type', 'ed25519', *naming, '--policy', file, *KEYS[kind])


def restrict(team, who, name, kind, how):
    return approved(team, who, *RESTRICTIONS[how]('export' if kind in SECRETS else 'sign'), '--key', name)


def serves(team, who, key, kind):
    if kind in SECRETS:
        return team.at(who, 'key', 'recover', '--key', key).stdout == VALUE
    return team.at(who, 'sign', '--key', key, '--json', input='text').returncode == 0


def keep_descriptors(team, name):
    """Whoever has seen a descriptor may have kept it."""
    for file in glob.glob(f'{team.folder("ann")}/keys/{name}.key*'):
        if os.path.isfile(file) and '"split_id"' in read(file):
            os.makedirs(name, exist_ok=True)
            shutil.copy(file, f'{name}/{len(os.listdir(name))}.json')


def find_working(team, name, kind):
    return [key for key in (name, *glob.glob(f'./{name}/*')) if serves(team, 'ben', key, kind)]


def count_activations(team):
    return team.does('cy', 'audit', 'read', '--all').count('a key was activated')


def stall_reshare(team, name, kind, how, stage):
    """A process that stalls while it sends activations may or may not have sent a whole one."""
    create(team, name, kind)
    may_leave_shares = (how, stage) == ('delete', 'activated')
    activations = may_leave_shares and count_activations(team)
    team.does('cy', 'key', 'status', '--key', name)
    fault = {'SIMULATION_FAULT': f'pause {STAGES[stage]} for={STALL_S * 1000}'}
    with ThreadPoolExecutor() as pool:
        reshare = pool.submit(team.at, 'ann', 'key', 'reshare', '--key', name, env=fault)
        time.sleep(5)
        ok(f'{name}: the reshare is stalled', not reshare.done(), reshare.done() and said(reshare.result()))
        keep_descriptors(team, name)
        if how != 'freeze':  # Only a freeze does without the lease.
            time.sleep(70)
        leaves_shares = may_leave_shares and count_activations(team) > activations
        began = time.time()
        done = restrict(team, 'cy', name, kind, how)
        if leaves_shares:
            ok('a deletion reports the new shares, which its approval does not name',
               done.returncode and 'have cy repeat the command' in said(done), said(done))
            ok('which the vaults have stopped', not find_working(team, name, kind))
            done = restrict(team, 'cy', name, kind, how)
        ok('the restriction succeeds without waiting', done.returncode == 0 and time.time() - began < 20, said(done))
    keep_descriptors(team, name)


def stalled_reshares():
    if not can_kill('a reshare stalls', ok):
        return
    team = Reference()
    for kind, how, stage in itertools.product(SECRETS, RESTRICTIONS, STAGES):
        name = f'{kind}-{how}-{stage}'
        stall_reshare(team, name, kind, how, stage)
        working = find_working(team, name, kind)
        ok('no descriptor gives Ben the secret', not working, working)
        if how == 'delete':
            agree(team, 'cy', 'key', 'restore', '--key', name)
        if how != 'narrow':
            agree(team, 'cy', 'key', 'unfreeze', '--key', name)
        ok('the secret is not lost', serves(team, 'ann', name, kind),
           said(team.at('ann', 'key', 'status', '--key', name)))


def old_descriptors():
    """A restriction through a copy of an earlier descriptor concerns only the shares that this names."""
    team = Reference()
    for kind, how in itertools.product(SECRETS, ('freeze', 'narrow')):
        create(team, name := f'{kind}-{how}', kind)
        kept = shutil.copy(f'{team.folder("ann")}/keys/{name}.key', f'./{name}.json')
        team.does('ann', 'key', 'reshare', '--key', name)
        done = restrict(team, 'ann', kept, kind, how)
        ok(f'{name}: the command names the other shares',
           f'repeat the command with --key {name}' in said(done), said(done))
        ok('the secret still opens', serves(team, 'ben', name, kind))


def unlinkable_outage():
    team = Team()
    for how in RESTRICTIONS:
        create(team, how, 'unlinkable')
    shares = {how: copies(f'{team.folder("ann")}/keys/{how}.key') for how in RESTRICTIONS}
    away = next(host for host in team.hosts if all(team.id_of(host) in each for each in shares.values()))
    away.kill()
    for how in RESTRICTIONS:
        works(f'`{how}` succeeds without one vault', restrict(team, 'cy', how, 'unlinkable', how))
    team.restart(away)
    for how in RESTRICTIONS:
        try:
            vault = team.id_of(away)
            Courier(team, 'ben', team.endpoints).call(vault, f'keys/{shares[how][vault]}/export', {})
            ok(f'that vault obeys `{how}`', False)
        except Failed as failure:
            ok(f'that vault obeys `{how}`', 'replica-lags' in failure.text, failure.text)
    team.status('cy')
    holds = [json.loads(read(file))['statement'] for file in glob.glob(team.folder('cy') + '/holds/*.jsonl')]
    ok('each hold names one share', len(holds) == 3 and all(len(hold['keys']) == 11 for hold in holds), holds)


def vaults_accepting(team, file, op):
    """Presents the approval to each vault without the checks of Pleiad's own client."""
    signed, accepting = json.loads(read(file)), 0
    for vault in signed['vaults']:
        try:
            Courier(team, 'ann', team.endpoints).call(vault['vault_id'], f'keys/{vault["handle"]}/{op}',
                                                      {'statements': signed['approvals']})
            accepting += 1
        except Failed as failure:
            if 'code' not in failure.text:
                raise
    return accepting


def old_approvals():
    team = Team()

    def approval(op, name, *options):
        return team.approval('ann', 'approval', 'request', '--op', op, '--key', name, *options)[1]

    def delete_again(name):
        agree(team, 'cy', 'key', 'restore', '--key', name)
        agree(team, 'cy', 'key', 'delete', '--key', name, '--yes')

    later = {'unfreeze': ('freeze', lambda name: team.does('cy', 'key', 'freeze', '--key', name)),
             'restore': ('delete', delete_again)}
    for kind, (op, (how, restrict_again)) in itertools.product((*KEYS, *SECRETS), later.items()):
        name = f'{kind}-{op}'
        create(team, name, kind)
        works(f'{name}: the item is stopped', restrict(team, 'cy', name, kind, how))
        old = approval(op, name)
        renewed = approval(op, name, '--like', old)
        restrict_again(name)
        ok('no vault takes an approval from before the second restriction', not vaults_accepting(team, old, op))
        ok('nor a renewed one', not vaults_accepting(team, renewed, op))
        refused('the command says why', team.at('ann', 'key', op, '--key', name, '--approval', old), 'CHANGE_OVERTAKEN')
        fresh = approval(op, name)
        team.does('ann', 'team', 'add', '--group', team.new_name('group'), 'ben', *team.quorum())
        team.await_vaults()
        ok('each takes a later one, despite a change of the team',
           vaults_accepting(team, fresh, op) == len(json.loads(read(fresh))['vaults']) >= 3)

    create(team, 'widened', 'replicas')
    allow = 'key', 'allow', '--key', 'widened', '--to', 'cy', '--op', 'sign'
    widening = team.approval('ann', *allow)
    removal = team.approval('ann', 'approval', 'request', '--op', 'delete', '--key', 'widened')
    team.does('cy', 'key', 'freeze', '--key', 'widened')
    agree(team, 'cy', 'key', 'unfreeze', '--key', 'widened')
    done = team.at('ann', *allow, *widening)
    ok('a freeze voids a widening even after its unfreeze',
       done.returncode and not serves(team, 'cy', 'widened', 'replicas'), said(done))
    team.does('cy', 'key', 'freeze', '--key', 'widened')
    works('but no freeze voids a deletion', team.at('ann', 'key', 'delete', '--key', 'widened', '--yes', *removal))


def back_up(team):
    return json.loads(team.does('maintainer', 'constellation', 'backup', 'backups', '--json'))[0]['backup']


def open_backup(team):
    for custodian in CUSTODIANS[:2]:
        team.does(custodian, 'restore', '--open', 'restore.json', '--yes')


def unfreeze(team, name, kind):
    agree(team, 'ann', 'key', 'unfreeze', '--key', name)
    ok(f'the quorum unfreezes {name}', until(lambda: serves(team, 'ann', name, kind)))


def unfreeze_narrowed(team, name, kind, refusal='missed a change of its policy'):
    done = approved(team, 'ann', 'key', 'unfreeze', '--key', name)
    ok(f'an unfreeze does not bring the earlier policy of {name} back',
       done.returncode and refusal in said(done), said(done))
    works('the narrowing is repeated', restrict(team, 'ann', name, kind, 'narrow'))
    unfreeze(team, name, kind)
    ok('Ben stays excluded', not serves(team, 'ben', name, kind))


def unfreeze_retired(team, name):
    unfreeze(team, name, 'replicas')
    done = team.at('ann', 'sign', '--key', name, '--key-version', '1', '--json', input='text')
    ok('and the first version stays retired', done.returncode == 1, said(done))


def forgetful_restore():
    """Only a later backup knows of the restrictions, since the signers' folders are as old as the restored one."""
    team = Reference()
    cells = list(itertools.product((*KEYS, *SECRETS), (*RESTRICTIONS, 'unfrozen', 'untouched')))
    for kind, how in cells:
        create(team, f'{kind}-{how}', kind)
    for kind in KEYS:
        create(team, kind + '-retired', kind)
        team.does('ann', 'key', 'rotate', '--key', kind + '-retired')
    team.does('ben', 'status')
    older = back_up(team)
    for who in 'ann', 'ben':
        shutil.copytree(team.folder(who) + '/keys', who + '-keys', symlinks=True)
    for kind, how in cells:
        name = f'{kind}-{how}'
        if kind in SECRETS:
            team.does('ann', 'key', 'reshare', '--key', name)
        if how != 'untouched':
            works(f'{name} is restricted', restrict(team, 'cy', name, kind, how if how in RESTRICTIONS else 'freeze'))
    for kind in KEYS:
        team.does('cy', 'key', 'rotate', '--key', kind + '-retired', '--min-version', '2')
    back_up(team)
    for kind in *KEYS, *SECRETS:
        agree(team, 'cy', 'key', 'unfreeze', '--key', kind + '-unfrozen')
    back_up(team)
    team.does('ann', 'dev', 'lose', '1', '2', '3', '4')
    for who in 'ann', 'ben':
        shutil.rmtree(team.folder(who) + '/keys')
        shutil.move(who + '-keys', team.folder(who) + '/keys')
    team.does('ann', 'restore', older, '--yes', *team.quorum())
    open_backup(team)
    holds = sorted(glob.glob('backups/*/holds/numbered'))[-1]
    os.rename(holds, 'good')
    write(holds, 'pleiad numbered holds 1\ncut')
    done = team.at('ann', 'restore', older, '--yes', *team.quorum())
    ok('a damaged list of holds is named', done.returncode and 'holds/numbered' in said(done), said(done))
    os.rename('good', holds)
    text = works('the older backup is restored', team.at('ann', 'restore', older, '--yes', *team.quorum()))
    for kind, how in cells:
        name = f'{kind}-{how}'
        ok(f'{name} has the later state', serves(team, 'ben', name, kind) == (how not in RESTRICTIONS), text)
        ok('which the leader was told', (f'{name} stays frozen' in text) == (how in RESTRICTIONS), text)
    for kind in *KEYS, *SECRETS:
        unfreeze_narrowed(team, kind + '-narrow', kind)
    for kind in KEYS:
        ok('retired versions do not return', not serves(team, 'ben', kind + '-retired', kind), text)
        unfreeze_retired(team, kind + '-retired')


def remembered_restore():
    """No vault or backup has the holds, and only the record in a signer's folder shows the restrictions."""
    team = Reference()
    kinds = *KEYS, *SECRETS
    for kind in kinds:
        create(team, kind + '-narrow', kind)
    for kind in KEYS:
        create(team, kind + '-retired', kind)
        team.does('ann', 'key', 'rotate', '--key', kind + '-retired')
    create(team, 'regretted', 'replicas')
    earlier = shutil.copy('policy.json', 'earlier.json')
    backup = back_up(team)
    for name, kind in *((kind + '-narrow', kind) for kind in kinds), ('regretted', 'replicas'):
        works(f'{name} is restricted', restrict(team, 'ann', name, kind, 'narrow'))
    for kind in KEYS:
        team.does('ann', 'key', 'rotate', '--key', kind + '-retired', '--min-version', '2')
    team.does('ann', 'dev', 'lose', '1', '2', '3', '4')
    team.does('ann', 'restore', backup, '--yes', *team.quorum())
    open_backup(team)
    text = works('the backup is restored', team.at('ann', 'restore', backup, '--yes', *team.quorum()))
    team.at('maintainer', 'maintain', '--once')
    team.at('cy', 'repair', '--all')
    for kind in kinds:
        done = approved(team, 'cy', 'key', 'unfreeze', '--key', kind + '-narrow')
        ok('somebody who took no part cannot unfreeze it after a repair',
           done.returncode and UNDONE in said(done), said(done))
    for kind in kinds:
        ok('the record shows the policy', f"{kind}-narrow stays frozen, because the team's record" in text, text)
        unfreeze_narrowed(team, kind + '-narrow', kind, UNDONE)
    for kind in KEYS:
        unfreeze_retired(team, kind + '-retired')
    works("the quorum can choose the backup's policy",
          approved(team, 'ann', 'policy', 'set', '--yes', '--key', 'regretted', earlier))
    unfreeze(team, 'regretted', 'replicas')
    ok('which lets Ben sign', serves(team, 'ben', 'regretted', 'replicas'))


def unrecorded_restore():
    """The items have no records, and only a later backup knows of their restrictions. Through a descriptor file,
    a freeze or deletion leaves a hold only for a threshold key or a disk, since the file may otherwise name just some
    of the copies."""
    team = Reference()
    cells = [(f'./{kind}-{how}', kind, how) for kind in (*KEYS, *SECRETS)
             for how in ('untouched', *(RESTRICTIONS if kind == 'threshold' else ['narrow']))]
    cells += [(f'./{kind}-cold-narrow', kind, 'narrow') for kind in (*KEYS, *SECRETS)]
    retired = [(f'./{kind}{state}-retired', kind) for kind in KEYS for state in ('', '-cold')]
    cold = [name for name, *_ in cells + retired if '-cold-' in name]  # These are frozen in the earlier backup.
    for name, kind, *_ in cells + retired:
        create(team, name, kind)
    for name, _ in retired:
        team.does('ann', 'key', 'rotate', '--key', name)
    for image in 'frozen.img', 'untouched.img':
        team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--size', '17', image)
    for name in cold:
        team.does('ann', 'key', 'freeze', '--key', name)
    older = back_up(team)
    for name in cold:
        agree(team, 'ann', 'key', 'unfreeze', '--key', name)
    team.does('cy', 'key', 'freeze', '--key', 'frozen.img')
    for name, kind, how in cells:
        if how in RESTRICTIONS:
            works(f'{name} is restricted', restrict(team, 'cy', shutil.copy(name, name + '.copy'), kind, how))
    for name, _ in retired:
        team.does('cy', 'key', 'rotate', '--key', shutil.copy(name, name + '.copy'), '--min-version', '2')
    back_up(team)
    team.does('ann', 'dev', 'lose', '1', '2', '3', '4')
    team.does('ann', 'restore', older, '--yes', *team.quorum())
    open_backup(team)
    text = works('the older backup is restored', team.at('ann', 'restore', older, '--yes', *team.quorum()))
    for name, kind, how in cells:
        ok(f'{name} has the later state', serves(team, 'ben', name, kind) == (how not in RESTRICTIONS), text)
        if how == 'narrow':
            unfreeze_narrowed(team, name, kind)
    for name, kind in retired:
        ok('retired versions do not return', not serves(team, 'ben', name, kind), text)
        unfreeze_retired(team, name)
    refused('the frozen disk does not open', team.at(APP, 'luks', 'open', '--test', 'frozen.img'), 'frozen')
    works('the other disk does', team.at(APP, 'luks', 'open', '--test', 'untouched.img'))


def listed_restore():
    """The keys' records have gone with them, so only the vaults' holds know what preceded their destruction."""
    team = Reference()
    names = 'freeze', 'narrow', 'retire', 'untouched'
    for name in names:
        create(team, name, 'replicas')
    team.does('ann', 'key', 'rotate', '--key', 'retire')
    back_up(team)
    for name in names[:2]:
        works(f'{name} is restricted', restrict(team, 'cy', name, 'replicas', name))
    team.does('cy', 'key', 'rotate', '--key', 'retire', '--min-version', '2')
    for name, verb in itertools.product(names, ('delete', 'destroy')):
        agree(team, 'cy', 'key', verb, '--key', name, '--yes')
    for name in names:
        command = 'key', 'restore', name, '--from', 'backups', '--yes', *team.quorum()
        team.at('ann', *command)
        open_backup(team)
        text = said(team.at('ann', *command))
        ok(f'{name} comes back with its restriction', serves(team, 'ben', name, 'replicas') == (name == 'untouched') and
           ('stays frozen' in text) == (name != 'untouched'), text)
    unfreeze(team, 'freeze', 'replicas')
    unfreeze_narrowed(team, 'narrow', 'replicas')
    unfreeze_retired(team, 'retire')


play({each.__name__: each for each in (stalled_reshares, old_descriptors, unlinkable_outage, old_approvals,
                                       forgetful_restore, remembered_restore, unrecorded_restore,
                                       listed_restore)}[sys.argv[1]], end)
