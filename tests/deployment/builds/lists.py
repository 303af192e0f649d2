#!/usr/bin/python3
"""An application's list of builds on the reference deployment.

    lists.py PART
"""
import glob
import hashlib
import json
import os
import re
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness import holds, simulator_control
from harness.desks import canonical
from harness.held_team import Team
from harness.killing import can_kill
from harness.listed_app import ListedApp
from harness.parcel import Courier
from harness.reference import Failed, Reference, end, ok, play, policy, read, refused, said, works, write
from harness.waiting import approve, ask, waiting

PASSKEY_EXAMPLE = os.path.dirname(os.path.abspath(__file__)) + '/../../../examples/disk-passkey-approval.json'


def add_deployer(team):
    team.does('ann', 'team', 'add', '--role', 'creator', 'ci=' + team.join('ci'), *team.quorum())


def upgrade():
    team = Reference()
    add_deployer(team)
    app = ListedApp(team)
    refused('a build creates nothing before it is listed', app.create(1, 'release'), 'none of its builds')
    app.promote(1)
    works('the listed build creates a key', app.create(1, 'release'))
    works('and stores a secret', app.store(1, 'cookie', 'crumbs'))
    before = team.does('ann', 'policy', 'render', '--key', 'shop-signing/release', '--json')

    told = works('a deployer stages version 2',
                 app.profile_command('ci', 'stage', '--name', 'shop-v2', '--note', 'Adds carts', app.profile(2)))
    digest = re.search('[0-9a-f]{64}', told)[0]
    refused('which gives it no access', app.read(2, 'cookie'), 'denied')
    shown = works('Ann reviews it', app.profile_command('ann', 'review', 'shop-v2'))
    ok('and sees the proposer, the note, and what differs',
       'ci staged shop-v2' in shown and 'Adds carts' in shown and 'differs from shop-v1 in: measurements' in shown,
       shown)
    code = ask(team, 'ann', 'profile', 'promote', '--app', 'shop', '--yes', '--seen', digest, 'shop-v2')
    refused('her request alone gives no access', app.read(2, 'cookie'), 'denied')
    shown = works('Ben approves it', approve(team, 'ben', code))
    ok('Ben was told what the build gets', 'Let the build shop-v2 use ALL keys' in shown and digest in shown, shown)
    for version in 1, 2:
        ok(f'version {version} reads the secret', app.read(version, 'cookie').stdout == 'crumbs')
        works('signs', app.sign(version, 'release'))
        works('and creates a key with the same template', app.create(version, f'key-{version}'))
    ok('the proposal has ended', app.states() == [('shop-v1', 'listed'), ('shop-v2', 'listed')], app.states())
    team.does('ci', 'profile', 'stage', '--app', 'shpo', '--name', 'typo', app.profile(2))
    team.at('ann', 'profile', 'promote', '--app', 'shpo', '--yes', '--seen', digest, 'typo', '--out', 'typo.json')
    mistyped = said(team.at('ben', 'approval', 'show', 'typo.json'))
    ok('signers are told if an application has no list',
       'No build of shpo' in mistyped and 'No build of' not in shown, mistyped)

    works('one administrator retires version 1', app.retire(1))
    refused('it reads nothing, and is told why', app.read(1, 'cookie'), 'retired the build shop-v1 of shop')
    refused('it signs nothing', app.sign(1, 'key-1'), 'retired')
    refused('and creates nothing', app.create(1, 'late'))
    works('version 2 stores another secret', app.store(2, 'later'))
    refused('which version 1 cannot read', app.read(1, 'later'), 'retired')
    ok('no policy has changed',
       team.does('ann', 'policy', 'render', '--key', 'shop-signing/release', '--json') == before)
    ok('all is well', team.status()['status'] == 'ok', team.status()['advice'])

    log = json.loads(team.does('ann', 'audit', 'read', '--key', 'shop-secret/cookie', '--json'))
    exports = [entry for vault in log for entry in vault['entries'] if entry['op'] == 'export']
    ok('the log names the build behind each use, apart from the principal',
       {(entry['principals'], entry['build'].split('@')[0]) for entry in exports if 'error' not in entry} ==
       {('apps/shop', 'shop-v1'), ('apps/shop', 'shop-v2')}, exports)
    text = team.does('ann', 'audit', 'read', '--key', 'shop-secret/cookie')
    ok('and with its digest', f'apps/shop (build shop-v2@{digest[:14]})' in text, text)


def retirement():
    team = Team()
    app, twin = ListedApp(team), ListedApp(team, 'till', ['secret'])
    app.promote(1)
    app.promote(2)
    team.does('ann', 'profile', 'promote', '--app', 'till', '--name', 'same', app.profile(1), *team.quorum())
    team.does(app.build(1), 'key', 'split', '--name', 'drawer', '--grant', twin.template('secret'), input='coins')
    works('version 1 stores a secret', app.store(1, 'cookie'))
    write('before.key', read(team.folder(app.build(1)) + '/keys/cookie.key'))
    works('and reshares it',
          team.at(app.build(1), 'key', 'reshare', '--key', 'cookie', '--grant', app.template('secret')))
    team.does('ann', 'team', 'add', 'guest=' + team.join('guest'), '--out', 'earlier.json')

    away = team.hosts[0]
    away.kill()
    told = works('Cy retires it while a vault is down', app.retire(1))
    ok('and is told which vault has not confirmed it', team.id_of(away)[:8] in told, told)
    team.restart(away)
    ok('that vault learns of it without a repair', holds.count_at(away.endpoint) == 1)
    refused('the present shares refuse the build', app.read(1, 'cookie'), 'retired')
    refused('and so do those of the earlier generation', app.read(1, './before.key'))
    time.sleep(61)  # vaults log such refusals once a minute
    ok('the log gives the cause',
       "the caller's build is retired" in team.does('ann', 'audit', 'read', '--key', 'shop-secret/cookie'))
    ok('another application that lists the same program is not affected', app.read(1, 'drawer').stdout == 'coins')

    team.does('ben', 'approval', 'sign', 'earlier.json', '--yes', '--out', 'earlier.signed')
    team.does('ann', 'team', 'apply', 'earlier.signed')
    refused('a roster that was drafted before does not undo it', app.read(1, 'cookie'), 'retired')
    team.restart(*team.hosts)
    refused('nor does a restart', app.read(1, 'cookie'), 'retired')
    team.does('ann', 'team', 'suspend', '--all')
    away.kill()
    shown = works('the quorum resumes everything else', team.at('ann', 'team', 'resume', '--all', *team.quorum()))
    ok('which drops the build from the list, and keeps its hold',
       'Remove the build shop-v1 from the list of the application shop' in shown and 'etirement' not in shown and
       app.states() == [('shop-v1', 'retired'), ('shop-v2', 'listed')], shown)
    team.restart(away)
    shown = works("the vaults' logs still have its profile", app.profile_command('ann', 'review', 'shop-v1'))
    ok('whose promotion undoes the retirement', 'UNDO THE RETIREMENT of the build shop-v1' in shown, shown)
    refused('and needs a person', app.profile_command('ann', 'promote', 'shop-v1'), 'needs a terminal')

    team.does('ann', 'profile', 'promote', '--app', 'shop', '--name', 'harmless', app.profile(1), '--out', 'again.json')
    refused('one administrator does not undo it', app.read(1, 'cookie'))
    request = json.loads(read('again.json'))
    request['policies'] = [document for document in request['policies'] if 'statement' not in document]
    shown = said(team.at('ben', 'approval', 'show', write('hidden.json', json.dumps(request))))
    ok('a request that leaves the hold out is still shown as an undoing', 'UNDO 1 RETIREMENT' in shown, shown)
    shown = works('Ben signs', team.at('ben', 'approval', 'sign', 'again.json', '--yes', '--out', 'again.signed'))
    ok('and is told that this undoes the retirement, whatever the new name',
       'UNDO THE RETIREMENT of the build shop-v1 of shop' in shown, shown)
    works('Ben retires it once more meanwhile', app.retire(1, 'ben'))
    ok('the list and the status name the same signer',
       [build['by'] for build in app.builds() if build['state'] == 'retired'] == ['ben'] and
       'the build shop-v1, which ben retired' in team.advice(), team.advice())
    shown = said(app.profile_command('ann', 'promote', '--name', 'harmless', app.profile(1), '--out', 'both.json'))
    ok('two retirements of one build are shown as one', shown.count('UNDO THE RETIREMENT') == 1, shown)
    team.does('ann', 'team', 'apply', 'again.signed')
    refused('which that request does not undo', app.read(1, 'cookie'), 'retired')
    app.promote(1)
    works('a promotion that knows of it does', app.read(1, 'cookie'))

    works('Cy retires it for good', app.profile_command('cy', 'retire', '--yes', 'harmless'))
    app.promote(3)
    refused('and the next roster drops it from the list', app.read(1, 'cookie'), 'denied')
    strict = write('strict.profile', json.dumps({**json.loads(read(app.profile(2))), 'min_svn': 0}))
    team.does('ann', 'profile', 'promote', '--app', 'shop', '--name', 'twin', strict, '--yes', *team.quorum())
    refused('a retirement fails while another profile admits the program', app.retire(2), 'retire twin too')
    works('and that is retired next', app.profile_command('cy', 'retire', '--yes', 'twin'))
    ok('the last build is retired with a warning', 'this is the last build' in works('version 3', app.retire(3)))


def room():
    team = Team()
    app = ListedApp(team, kinds=())
    app.promote(1)
    first = team.hosts[0]
    long_ago = time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(time.time() - 31 * 24 * 3600))

    def retire(name, digest=None, application='shop', **more):
        hold = holds.Signer(team, 'cy').hold('build', application=application, build=name,
                                             profile=digest or os.urandom(32).hex(), **more)
        for host in team.hosts:
            holds.deliver(host.endpoint, hold)
        return hold

    def ended(guest):
        shown = works('a roster follows', team.at('ann', 'team', 'add', f'{guest}={team.join(guest)}', *team.quorum()))
        return re.findall('END the old retirement of the build ([^ ]+)', shown)

    template = json.loads(read(policy('secret')))['profiles']['billing-v1']
    retire('in-a-template', hashlib.sha256(canonical(template).encode()).hexdigest(), 'billing', date=long_ago)
    old = retire('old', date=long_ago)
    ok('an old retirement stays while there is room', ended('first') == [] and holds.count_at(first.endpoint) == 2)
    for number in range(66):
        retire(f'recent-{number}')
    first.kill()
    ok('it also stays while a vault is silent', ended('second') == [])
    team.restart(first)
    ok('then it ends, but no recent one and none that a template needs',
       ended('third') == ['old'] and holds.count_at(first.endpoint) == 67)
    ok('and cannot be brought back', holds.deliver(first.endpoint, old).get('code') == 'hold-stale')


def edited(app, name, change):
    document = json.loads(read(app.template('signing')))
    change(document)
    return write(name, json.dumps(document))


def guards():
    team = Reference()
    add_deployer(team)
    app = ListedApp(team)
    app.promote(1)
    app.promote(2)
    works('version 1 creates a key', app.create(1, 'release'))
    refused('a creator retires nothing', app.retire(1, 'ci'), 'only an administrator')
    refused('a mistyped name is refused', app.profile_command('cy', 'retire', '--yes', 'shop-v9'), 'shop-v1, shop-v2')
    refused('and so is a mistyped application', team.at('cy', 'profile', 'retire', '--app', 'shp', '--yes', 'shop-v1'),
            'nothing was retired')
    refused('a retirement asks first', app.profile_command('cy', 'retire', 'shop-v1'), 'needs a terminal')
    refused('a name is not given to a second build',
            app.profile_command('ann', 'promote', '--name', 'shop-v1', app.profile(3), *team.quorum()), 'a new name')
    zeros = json.loads(read(app.profile(3)))
    zeros['measurements'] = {name: ['0' * len(values[0])] for name, values in zeros['measurements'].items()}
    any_tpm = {'tee': 'custom-personal-' + 'ab' * 6, 'roots': ['ab' * 32], 'platforms': 'any',
               'memory': 'host_readable', 'measurements': {'pcr_digest': ['ab' * 32]}}
    for name, text, cause in (('a placeholder', json.dumps(zeros), 'all zeros'), ('a policy', '{"salt": 1}', '/salt'),
                              ("any TPM of one administrator's authority", json.dumps(any_tpm), 'forge evidence')):
        done = app.profile_command('ann', 'promote', '--name', 'x', write('wrong', text), *team.quorum())
        ok(f'{name} is no build', done.returncode and cause in said(done), said(done))
    works('none of that has stopped version 1', app.sign(1, 'release'))

    def needs_manager(document):
        document['principals']['managers'] = {'cy': {**document['principals']['owner']['team'], 'member': 'cy'}}
        for name in document['mutability'].keys() - {'narrow', 'transfer'}:
            document['mutability'][name]['approvals'] = {'of': ['managers/*'], 'at_least': 1, 'fresh_for': '15m'}

    managed = edited(app, 'managed.json', needs_manager)
    for name, command in (('a template', ('team', 'add', '--policy', managed, 'managed', *team.quorum())),
                          ('a key', ('policy', 'set', '--key', 'shop-signing/release', '--yes', managed))):
        done = team.at('ann', *command)
        ok(f'{name} with managers cannot refer to a list',
           done.returncode and 'list of builds' in said(done), said(done))

    def spells_build_out(document):
        document['profiles']['old'] = json.loads(read(app.profile(1)))
        document['principals']['apps']['tool'] = {'kind': 'tee', 'profiles': ['old']}

    change = 'policy', 'set', '--key', 'shop-signing/release', '--yes', edited(app, 'literal.json', spells_build_out)
    team.does('ann', *change, *team.approval('ann', *change))
    works('Cy retires version 1', app.retire(1))
    refused('which also stops it where a policy spells it out', app.sign(1, 'release'), 'retired')

    def leaves_application(document):
        spells_build_out(document)
        del document['principals']['apps']['shop'], document['profiles']['shop']

    refused('one administrator cannot narrow that key out of the retirement',
            team.at('cy', 'policy', 'set', '--key', 'shop-signing/release', '--yes', '--verbose',
                    edited(app, 'escape.json', leaves_application)), 'would get the key back')
    shown = app.promote(3)
    refused('and the next roster keeps the hold for that key', app.sign(1, 'release'), 'retired')
    ok('although the list no longer has the build', 'Remove the build shop-v1' in shown, shown)

    passkey = next(principal for group in json.loads(read(PASSKEY_EXAMPLE))['principals'].values()
                   for principal in group.values() if principal['kind'] == 'passkey')
    team.does('ann', 'team', 'add', '--passkey', write('passkey.json', json.dumps(passkey)), 'cy', *team.quorum())
    shown = works("Cy's passkey is withdrawn", team.at('ann', 'team', 'add', '--drop-passkeys', 'cy', *team.quorum()))
    ok('and the signers are told which retirements that could end',
       'UNDO any retirement that cy has signed with a withdrawn passkey since' in shown, shown)
    refused('an earlier one stays', app.sign(1, 'release'), 'retired')

    cy, first = holds.Signer(team, 'cy'), json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['vaults'][0]
    create = {'type': 'ed25519', 'policy': json.loads(read(managed).replace('0' * 64, cy.team_id))}
    try:
        answer = Courier(team, 'ann', {'first': first['endpoint']}).call('first', 'keys', create)
    except Failed as failure:
        answer = failure.text
    ok('a vault refuses such a reference by itself', 'list of builds' in str(answer), answer)

    build = {'application': 'shop', 'build': 'shop-v2', 'profile': 'ab' * 32}
    for name, hold in [*((f'lacks its {field}', cy.hold('build', **{k: v for k, v in build.items() if k != field}))
                         for field in build),
                       ('has a malformed name', cy.hold('build', **{**build, 'build': 'a\nb'})),
                       ('has another subject', cy.hold('everything', **build))]:
        answer = holds.deliver(first['endpoint'], hold)
        ok(f'a hold on a build that {name} is refused', answer.get('code') == 'hold-form', answer)


def proposals():
    team = Reference()
    add_deployer(team)
    team.does('ann', 'team', 'add', 'guest=' + team.join('guest'), *team.quorum())
    app = ListedApp(team, kinds=())
    app.promote(1)

    def stage(who, name, version):
        return app.profile_command(who, 'stage', '--name', name, app.profile(version))

    done = app.profile_command('ci', 'stage', '--name', 'shop-v2', '--note', 'a\x1b[2Jb', app.profile(2))
    ok('a note cannot steer a terminal', done.returncode and 'the note or a claim' in said(done), said(done))
    refused('a user stages nothing', stage('guest', 'shop-v2', 2), 'role creator')
    refused('the name of a listed build is taken', stage('ci', 'shop-v1', 2), 'a new name')
    ok('a listed build needs no proposal', 'already lists' in works('staging it again', stage('ci', 'again', 1)))
    saved = write('saved.profile',
                  '\ufeff' + json.dumps(json.loads(read(app.profile(2))), indent=2).replace('\n', '\r\n'))
    works('a profile that Windows has saved is staged', app.profile_command('ci', 'stage', '--name', 'shop-v2', saved))
    works('the clean file is the same build', stage('ci', 'shop-v2', 2))
    refused('the name of a proposal is taken', stage('agent1', 'shop-v2', 3), 'pleiad profile revoke')
    ok('there is one proposal', app.states() == [('shop-v1', 'listed'), ('shop-v2', 'staged')], app.states())
    refused('another creator cannot discard it', app.profile_command('agent1', 'revoke', 'shop-v2'), 'only ci or')
    refused('a promoted build is not revoked', app.profile_command('ann', 'revoke', 'shop-v1'), 'pleiad profile retire')

    digest = next(build['sha256'] for build in app.builds() if build['state'] == 'staged')
    done = app.profile_command('ann', 'promote', '--yes', 'shop-v2')
    ok('a script cannot promote a name unseen', done.returncode == 2 and '--seen' in said(done), said(done))
    refused('a person is asked before they sign', app.profile_command('ann', 'promote', 'shop-v2'), 'needs a terminal',
            '--yes --seen')
    works('a script asks', app.profile_command('ann', 'promote', '--yes', '--seen', digest, 'shop-v2', '--out=v2.json'))
    refused('its signer is asked', done := team.at('ben', 'approve', 'v2.json'), 'nothing was signed')
    ok('without a warning', 'staged' not in said(done).lower(), said(done))
    works('the deployer discards their proposal', app.profile_command('ci', 'revoke', 'shop-v2'))
    refused('which the signer is told', team.at('ben', 'approve', 'v2.json'), 'shop-v2 of shop is NOT STAGED')
    works('and stages another build under its name', stage('ci', 'shop-v2', 3))
    refused('which is not what Ann has seen',
            app.profile_command('ann', 'promote', '--yes', '--seen', digest, 'shop-v2', *team.quorum()),
            'review it again')
    ok('none of that has left a request', waiting(team) == [])
    ok('the proposal is no key or secret', team.status()['status'] == 'ok' and
       'pleiad.builds' not in team.does('ann', 'key', 'list'))

    works('another creator stages beside it', stage('agent1', 'shop-v4', 4))
    works('an administrator discards that', app.profile_command('ann', 'revoke', 'shop-v4'))
    works('and a creator still stages after them', stage('agent1', 'shop-v4', 4))
    works('and discards it', app.profile_command('agent1', 'revoke', 'shop-v4'))

    team.does('ann', 'team', 'remove', 'ci', *team.quorum())
    ok("a leaver's proposal is void", app.states() == [('shop-v1', 'listed')], app.states())
    works('an administrator stages', stage('cy', 'shop-v2', 2))
    team.does('ann', 'profile', 'promote', '--app', 'shop', '--yes', digest, *team.quorum())
    works('the build is promoted by its digest, and retired', app.retire(2))
    app.promote(3)
    ok('its proposal does not come back', app.states() ==
       [('shop-v1', 'listed'), ('shop-v2', 'retired'), ('shop-v3', 'listed')], app.states())


def lost_annex():
    """Cy's folder lacks the roster's annex, and something happens just before the vaults get the request for it."""
    if not can_kill('a retirement without the annex', ok):
        return
    team = Team()
    app = ListedApp(team, kinds=['secret'])
    for version in range(1, 5):
        app.promote(version)
    works('a build stores a secret', app.store(1, 'cookie'))

    def overtaken(event, *command):
        team.restart(*(host for host in team.hosts if not host.process or host.process.poll() is not None))
        for file in glob.glob(team.folder('cy') + '/annex.*.json'):
            os.remove(file)
        asking = 'when=cy at=send:*:GET:/v1/team/annexes/*'
        simulator_control.arm(f'kill on=peer for=1 {asking}')  # the first vault has got its request by then
        delay = simulator_control.arm(f'partition on=cy to=all for=600000 {asking}')
        with ThreadPoolExecutor() as pool:
            done = pool.submit(team.at, 'cy', *command, env={'SIMULATION_NODE': 'cy'})
            while not (simulator_control.fired(delay) or done.done()):
                time.sleep(0.001)
            assert not done.done(), 'it has not asked for the annex'
            event()
            simulator_control.end_faults()
            return done.result()

    def stop_vaults():
        for host in team.hosts:
            host.kill()

    def restart_vaults():
        stop_vaults()
        simulator_control.end_faults()
        time.sleep(0.5)
        team.restart(*team.hosts)

    retire = 'profile', 'retire', '--app', 'shop', '--yes'
    works('a retirement waits for vaults that restart', overtaken(restart_vaults, *retire, 'shop-v1'))
    works('and follows a new roster, whose vaults have forgotten the annex',
          overtaken(lambda: app.promote(5), *retire, 'shop-v2'))
    told = said(overtaken(lambda: app.promote(6), 'profile', 'retire', '--key', 'shop*', '--yes', 'shop-v3'))
    ok('so does a retirement that names keys', 'the vaults now refuse the build shop-v3' in told, told)
    for version in 1, 2, 3:
        refused(f'version {version} is retired', app.read(version, 'cookie'))
    works('a suspension waits too', overtaken(restart_vaults, 'team', 'suspend', 'agent1'))
    told = said(overtaken(lambda: app.promote(7), 'status'))
    ok('the status shows it despite a new roster', 'cy suspended agent1' in told and 'upgrade' not in told, told)
    done = overtaken(stop_vaults, *retire, 'shop-v4')
    ok('an outage is a temporary failure', done.returncode in (3, 4) and 'upgrade' not in said(done), said(done))
    told = said(team.at('cy', 'team', 'remove', 'agent2', '--out', 'removal.json'))
    ok('a draft without vaults says where to get the annex', 'copy the files annex.*.json' in told, told)


if __name__ == '__main__':
    play({part.__name__: part for part in (upgrade, retirement, room, guards, proposals, lost_annex)}[sys.argv[1]], end)
