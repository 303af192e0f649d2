#!/usr/bin/python3
"""Each user of an application owns a key. The argument names one part."""
import json
import os
import re
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from harness.reference import CUSTODIANS, HOME, Failed, constellation, end, ok, play, read, said, until, write
from harness.parcel import copies
from users import V1, V2, PasskeyUser, Provider, User, use_fake_time
from harness.vault_host import program


def fails(name, done, *words):
    ok(name, done.returncode != 0 and all(word in done.stderr for word in words), said(done))


def refused(name, word, call, *args, **more):
    try:
        ok(name, False, call(*args, **more))
    except Failed as failure:
        ok(name, word in failure.text, failure.text)


def shown(team, document):
    return json.loads(team.does('ann', 'grant', 'show', document, '--json'))


def unwraps(courier, vault, user):
    return sum(entry['op'] == 'unwrap' for entry in courier.call(vault, user.route + '/audit')['entries'])


def add_vault(team, *options):
    before = set(constellation.vaults())
    team.does('ann', 'dev', 'up', '--add', '1', *options)
    return (set(constellation.vaults()) - before).pop()


def consent(team, alice, bob):
    both = team.template(V1, V2)
    team.approve(both)
    fails('a build that only the quorum has approved is refused', alice.read(V2), 'DENIED')
    bob.decides(both)
    ok('it reads the data of the owner who has agreed with a passkey', bob.readable(V2))
    first = alice.grant
    alice.decides('--state', 'frozen')
    fails('a freeze that a stranger has relayed holds', alice.read(), 'frozen by its owner')
    fails('an earlier grant does not undo it', alice.relay(first), 'GRANT_OUTDATED')
    alice.decides('--state', 'active')


def quorums_build(team, alice):
    """Alice accepts the other build for a while. It then has what a build that plants a key would have: a copy
    under her genuine grant, which does not accept that build."""
    with open(shutil.copy(program('pleiad-vaultd-sim'), 'other-build'), 'ab') as build:
        build.write(b'\0')
    spare = alice.spare(team.courier())
    write(HOME + '/vaults-next.profile', json.dumps({
        **json.loads(read(HOME + '/vaults.profile')),
        **json.loads(team.does('ann', 'sim', 'measure', '--as', 'vault', '--', './other-build'))}))
    other = add_vault(team, '--sealed', '--program', '5=' + os.path.abspath('other-build'))
    ann, source = team.courier(), alice.holders[0]
    refused("a vault build that only the quorum has accepted gets no parcel", 'does not accept the target',
            alice.parcel, ann, source, other)
    alice.decides('--policy', team.template(V1))
    alice.copy(ann, source, other)
    ok('once the owner agrees, it gets a copy and requests',
       alice.readable(first=other) and unwraps(ann, other, alice) == 1)
    alice.decides('--policy', team.first)
    ok('without her consent, the application sends it nothing',
       alice.readable(first=other) and unwraps(ann, other, alice) == 1)
    planted, genuine = alice.parcel(ann, other, spare), alice.parcel(ann, source, spare)
    refused('it plants no key', "does not accept the parcel's source", ann.deliver, spare, planted)
    posing = {**genuine['voucher'], 'signature': planted['voucher']['signature']}
    refused("nor with an accepted vault's evidence", '"parcel"', ann.deliver, spare,
            {**planted, 'source': genuine['source'], 'voucher': posing})
    ok("that vault's own parcel is taken", ann.deliver(spare, genuine)['state'] == 'active')


def sealed():
    team = Provider('--sealed')
    roster = team.does('ann', 'team', 'show', '--json')
    alice, bob = User(team, 'alice').enrol(), PasskeyUser(team, 'bob').enrol()
    ok('the creation says why the key is whole', "because a data owner's key has no" in alice.told, alice.told)
    ok('two owners enrol under one roster', roster == team.does('ann', 'team', 'show', '--json'))
    ok('each key has three replicas', len(alice.holders) == len(bob.holders) == 3)
    ok('nobody else could read their data', shown(team, alice.grant)['readers'] == [])
    consent(team, alice, bob)
    quorums_build(team, alice)


def weak_templates(team, alice):
    def edited(path, value):
        part = template = json.loads(read(team.first))
        for name in path[:-1]:
            part = part[name]
        part[path[-1]] = value
        return team.file(template)

    of_team = edited(('vault_profiles', 'vault-1'), {'team': shown(team, team.first)['team']})
    fails("an owner does not sign a sealed template with the roster's builds",
          team.at('alice', 'grant', 'issue', '--name', 'note', '--policy', of_team), 'let the team read')
    unlockable = {**json.loads(read(of_team)), 'lifecycle': {'unlock': {'team': shown(team, team.first)['team']}}}
    fails('or open their key to the team later',
          team.at('alice', 'grant', 'amend', alice.grant, '--policy', team.file(unlockable)), 'GRANT_OTHER')
    for path, value, word in [
            (('profiles', 'notes-v1', 'debug'), True, 'debug mode'),
            (('profiles', 'notes-v1', 'tee'), 'custom-ours', 'adding a root'),
            (('profiles', 'notes-v1', 'measurements'), {'signer': [{'mrsigner': '11' * 32, 'isv_prod_id': 1}]},
             'signing'),
            (('vault_profiles', 'vault-1', 'memory'), 'host_readable', 'reading its memory')]:
        readers = shown(team, edited(path, value))['readers']
        simulator = value == 'custom-ours'  # Beside a real root, the simulator's root is a way in too.
        ok(f'the owner is told of a reader by {word}', len(readers) == 1 + simulator and word in readers[-1], readers)


def creations(team, bob):
    ann, vault = team.courier(), bob.holders[0]
    request = {'policy': bob.signed(), 'type': 'aes256_gcm'}
    refused('an administrator creates no key with a grant', 'grant-profile', ann.call, vault, 'keys', request)
    refused('none is exportable', 'not exportable', ann.call, vault, 'keys', {**request, 'exportable': True})
    refused('or of another type', 'grant-other', ann.call, vault, 'keys', {**request, 'type': 'ed25519'})
    refused('the template alone creates none', 'grant-owner', ann.call, vault, 'keys',
            {**request, 'policy': json.loads(read(team.first))})
    fails('nor does another build', User(team, 'carol').create(V2), 'GRANT_PROFILE')
    fails('nor an unapproved template', User(team, 'dave', team.template(V2)).create(V2), 'GRANT_TEMPLATE',
          'readmit retired builds')
    number = re.search(r'(?:request id |--refused[ =])([\w-]{22})', bob.read(V2).stderr)[1]
    done = team.at('ann', 'policy', 'explain', '--key', bob.descriptor, '--refused=' + number)
    ok('an administrator learns why a build is refused', "does not list this program's measurement" in done.stdout,
       said(done))
    fails('nor a late grant', PasskeyUser(team, 'eve', create_until='2020-01-02T00:00:00Z').create(),
          'STATEMENT_EXPIRED')
    fails('nor one that deletes', PasskeyUser(team, 'fay', state='deleted').create(), 'freezes or deletes')
    fails('a descriptor is not overwritten', bob.create(), 'FILE_EXISTS')


def created_handle(user):
    descriptor = user.team.new_name('descriptor')
    done = user.create(descriptor=descriptor)
    assert done.returncode == 0, said(done)
    return json.loads(read(descriptor))['handle']


def one_key(team):
    hal = User(team, 'hal')
    with ThreadPoolExecutor() as pool:
        handles = set(pool.map(created_handle, [hal] * 3))
    ok('three machines that enrol one owner get one key', handles == {hal.enrol().handle}, handles)
    ida = PasskeyUser(team, 'ida').enrol()
    ida.amend(create_until='2020-01-02T00:00:00Z')
    ok('a lost descriptor is found again after the time for creation', created_handle(ida) == ida.handle)
    jo, vaults = User(team, 'jo'), json.loads(team.does('ann', 'team', 'show', '--json'))['roster']['vaults']
    constellation.stop(vaults[bytes.fromhex(shown(team, jo.grant)['key_id'])[0] % len(vaults)]['vault_id'])
    jo.enrol()
    team.does('ann', 'dev', 'up')
    ok("the vault that was down at a key's creation does not replace that key", created_handle(jo) == jo.handle)
    ok('or get a second one', 'all 3 copies' in jo.relay().stdout)


def forgeries(team, alice, bob):
    ann, vault = team.courier(), bob.holders[0]
    altered, unsigned = bob.signed(serial=2), bob.signed(serial=2)
    altered['data_owner']['state'] = 'deleted'
    unsigned['data_owner']['proof'] = {}
    for name, grant, word in [
            ('that was altered', altered, 'passkey-challenge'), ('without a signature', unsigned, 'grant-owner'),
            ('from another site', bob.signed(serial=2, origin='https://other.example'), 'grant-owner'),
            ('for another key of the owner', bob.signed(serial=2, nonce='A' * 22), 'grant-other'),
            ('of another owner', PasskeyUser(team, 'eve', nonce=bob.terms['nonce']).signed(serial=2), 'grant-other'),
            ('with the same serial', bob.signed(state='frozen'), 'grant-outdated')]:
        refused('a vault refuses a grant ' + name, word, ann.call, vault, bob.route + '/policy', {'policy': grant},
                'PUT')
    team.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--name', 'known', '--threshold', '1', '--exportable')
    holder, handle = copies(HOME + '/keys/known.key').popitem()
    refused("a key of the team cannot become an owner's", 'grant-required', ann.call, holder, f'keys/{handle}/policy',
            {'policy': bob.signed()}, 'PUT', version=1)
    for route, method in ('/freeze', 'POST'), ('/rotate', 'POST'), ('', 'DELETE'):
        refused(f'an administrator cannot {route[1:] or "delete"} it', '"denied"', ann.call, vault, bob.route + route,
                {}, method)
    refused('or hand it over', 'grant-required', ann.seal, bob.handle, vault, bob.spare(ann), 'hand_over')
    shutil.copy('alice/owner.pem', 'alice/identity.pem')
    refused('even the owner changes one copy only by a grant', 'grant-required', team.courier('alice').call,
            alice.holders[0], alice.route + '/freeze', {})
    fails("only the owner amends a grant", team.at('carol', 'grant', 'amend', alice.grant, '--state', 'frozen'),
          'GRANT_OWNER')
    wrap = 'wrap', '--anchor', alice.grant, '--key'
    fails("another owner's descriptor is refused", team.at(V1, *wrap, bob.descriptor), 'GRANT_OTHER')
    fails("and so is another owner's handle", team.at(V1, *wrap, team.file({**alice.about, 'handle': bob.handle})),
          'DENIED')
    fails("an owner's key does not pass for one of the team", team.at(V1, 'wrap', '--key', bob.descriptor),
          'GRANT_REQUIRED')


def states(team, alice):
    maintainer, source = team.courier('maintainer'), alice.holders[0]
    spare = alice.spare(maintainer)
    kept = alice.parcel(maintainer, source, spare)
    refused('a member whom the grant does not name delivers no parcel', 'create-denied',
            team.courier('agent1').deliver, spare, kept)
    alice.decides('--state', 'frozen')
    refused('a parcel from before the freeze is useless', 'has changed', maintainer.deliver, spare, kept)
    ok('the maintainer copies a frozen key, which stays frozen', alice.copy(maintainer, source, spare) == 'frozen')
    ok('relaying a grant again succeeds', 'all 4 copies' in alice.relay().stdout)
    constellation.stop(spare)
    fails('a deletion that misses a vault fails', alice.amend('--state', 'deleted').relay(), 'KEYS_SOME', '3 copies')
    team.does('ann', 'dev', 'down')
    team.does('ann', 'dev', 'up')
    ok('it is completed by relaying it again', alice.relay().returncode == 0 and
       {maintainer.state(vault, alice.handle) for vault in maintainer.endpoints} == {'deleted'})
    refused('a deleted key is not copied', 'deleted', alice.parcel, maintainer, source, spare)
    alice.decides('--state', 'active', '--policy', team.template(V2))
    ok('the owner takes the deletion back, for the new build only', alice.readable(V2) and not alice.readable(V1))
    items = [[key for key in maintainer.call(source, f'keys?details={n}')['keys'] if key['handle'] == alice.handle][0]
             for n in (1, 2)]
    ok('a list has the serial on request', 'data_owner' not in items[0] and items[1]['data_owner'][0]['serial'] == 4,
       items)


def guards():
    team = Provider('--sealed')
    alice, bob = User(team, 'alice').enrol(), PasskeyUser(team, 'bob').enrol()
    weak_templates(team, alice)
    creations(team, bob)
    forgeries(team, alice, bob)
    one_key(team)
    states(team, alice)
    other = add_vault(team)
    refused('an unlockable vault with the accepted build gets no parcel', 'does not accept the target',
            bob.parcel, team.courier(), bob.holders[0], other)


def rivals(team):
    jo = PasskeyUser(team, 'jo').enrol()
    for vault in jo.holders[1:]:
        team.does('ann', 'dev', 'up', '--replace', str(constellation.vaults()[vault]['number']))
    constellation.stop(next(vault for vault in constellation.vaults() if vault not in jo.holders))
    fails('a single copy is not taken for the key while a vault is silent', jo.create(descriptor='again'), 'may exist')
    team.does('ann', 'dev', 'up')
    constellation.stop(jo.holders[0])
    fails('a key that is down to one silent copy is not created again', jo.create(descriptor='again'), 'may exist')
    second = jo.misdated().enrol()
    team.does('ann', 'dev', 'up')
    jo.decides()
    fails('a second key does not replace the first', jo.create(descriptor='again'), 'several keys')
    team.does('ann', 'repair', '--all')
    ok('a repair replicates both',
       team.status()['data_owners']['notes']['ok'] == 2 and jo.readable() and second.readable())
    fails('and neither hides the other', jo.create(descriptor='again'), 'several keys')
    done = team.at('ann', 'grant', 'apply', jo.amend(state='frozen').grant, '--descriptor', second.descriptor)
    ok("a freeze with one's descriptor reaches both", 'all 6 copies' in done.stdout and not jo.readable(), said(done))
    ann, deletion = team.courier(), json.loads(read(jo.amend(state='deleted').grant))
    for vault in second.holders:
        ann.call(vault, second.route + '/policy', {'policy': deletion}, 'PUT')
    team.does('ann', 'repair', '--all')
    ok('a repair brings the grant of one to the other', ann.state(jo.holders[0], jo.handle) == 'deleted')


def deletion_quota():
    use_fake_time()
    team = Provider()
    reconfigure(team, '--with', team.file({'limits': {'keys': 1}}))
    PasskeyUser(team, 'kim').enrol().decides(state='deleted')
    for days in 8, 9:
        team.restart_after(days)
        until(lambda: 'remembers as many deletions' in PasskeyUser(team, team.new_name('user')).create().stderr)
    reconfigure(team, '--with', team.file({'limits': {'keys': 3}}))
    ok('remembered deletions stop enrolment until the limit is raised', PasskeyUser(team, 'lou').enrol().readable())


def missed_deletion(team):
    kim = PasskeyUser(team, 'kim').enrol()
    first = kim.grant
    ok("a list of keys leaves the owners' out", kim.handle not in team.does('ann', 'key', 'list', '--json'))
    constellation.stop(kim.holders[0])
    last = kim.amend(state='deleted').grant
    kim.relay()
    kim.grant = first
    fails('an earlier grant creates no second key', kim.create(descriptor='second'), 'GRANT_OUTDATED')
    team.restart_after(8)
    fails('nor does it after the destruction', kim.create(descriptor='second'), 'has deleted the key')
    done = team.at('ann', 'repair', '--all')
    ok('the copy that missed the deletion is not replicated', done.returncode and 'has deleted the key' in said(done),
       said(done))
    team.restart_after(9)
    fails('the vaults remember that after a restart', kim.relay(), 'has deleted the key')
    ok('and the last grant still deletes it', kim.relay(last).returncode == 0 and not kim.readable())


def leftovers():
    use_fake_time()
    team = Provider('--sealed')
    rivals(team)
    missed_deletion(team)
    team.does('ann', 'dev', 'up', '--add', '3', '--sealed')
    for vault in list(constellation.vaults())[:2]:
        constellation.stop(vault)
    fails('two silent vaults of seven could have what is left of a key', User(team, 'lou').create(), 'may exist')


def reconfigure(team, *options):
    team.does('ann', 'constellation', 'set', '--yes', *options, *team.quorum())


def trust():
    team = Provider('--sealed')
    bob = PasskeyUser(team, 'bob').enrol()
    new = add_vault(team, '--sealed')
    ann, source = team.courier(), bob.holders[0]
    ok('a new host with the same build needs no owner',
       bob.copy(ann, source, new) == 'active' and bob.readable(first=new))
    earlier = {'offer': ann.call(bob.spare(ann), 'import-key'), 'vault_id': bob.spare(ann)}
    create = json.loads(read(HOME + '/config.json'))['config']['create']
    kept = bob.parcel(ann, source, bob.spare(ann))
    reconfigure(team, '--with', team.file({'create': {**create, 'keys_per_owner': 1}}))
    fails("the owners' keys count against their application", User(team, 'alice').create(), 'OWNER_KEYS')
    refused('a vault with another configuration gets no parcel', 'different configurations',
            ann.call, source, bob.route + '/replicate', earlier)
    refused('a parcel from the earlier configuration has no valid voucher', 'not vouched for', ann.deliver,
            bob.spare(ann), {**kept, 'source': ann.call(source, 'import-key')})
    reconfigure(team, '--pin-witnesses')
    fails('a change of trust freezes the key', bob.read(), 'trust settings changed')
    fails('a grant from before that change does not accept it', bob.amend().relay(), 'KEY_ACCEPT')
    ok('the owner can still freeze it', bob.amend(state='frozen').relay().returncode == 0)
    refused('it is not copied under the new trust', '"state"', bob.parcel, ann, source, bob.spare(ann))
    fails('and the freeze has accepted nothing', bob.amend(state='active').relay(), 'KEY_ACCEPT')
    later = time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime(time.time() + 600))
    ok('a later grant accepts it', bob.amend(accepted=later).relay().returncode == 0 and bob.readable())


def unlockable():
    team = Provider()
    alice, bob = User(team, 'alice').enrol(), PasskeyUser(team, 'bob').enrol()
    template = 'ann', 'policy', 'new', 'mac', '--data-owner', '--app', V1 + '.profile'
    fails('no template falls back to unlockable vaults', team.at(*template), 'accept that with --unlockable')
    for command in ((*template, '--unlockable'),
                    ('alice', 'grant', 'issue', '--policy', team.first, '--name', 'other')):
        done = team.at(*command)
        ok(f'{command[1]} {command[2]} says who could read the data',
           "the provider's administrators or a quorum of the provider's custodians could also read" in done.stderr,
           said(done))
    consent(team, alice, bob)
    bob.amend(state='frozen').relay()
    team.does('ann', 'constellation', 'backup', 'backups')
    late = User(team, 'late', team.template(V1, V2)).enrol()
    for vault in constellation.vaults():
        constellation.stop(vault)
    team.does('ann', 'dev', 'up', *[f'--replace={number}' for number in range(1, 5)])
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    team.does('ann', 'identity', 'anchor', '--out', 'new.anchor')
    shutil.copy('new.anchor', team.folder(V1) + '/anchor.json')
    fails('a restored key waits for the quorum', alice.read(), 'restored from a backup')
    fails('no key is created meanwhile', late.create(descriptor='second'), 'RESTORE_AWAITED')
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    ok('and then works without its owner', alice.readable(), said(alice.read()))
    fails('the application is told that a newer key may be lost', late.read(), 'lost with them')
    fails('and a relay confirms that', late.relay(), 'it is lost')
    fails('one that its owner had frozen stays frozen', bob.read(), 'frozen by its owner')
    reconfigure(team, '--pin-witnesses')
    ok('a change of trust needs no owner here', alice.readable())


def asked(team, user, template):
    done = team.at(user.name, 'grant', 'amend', user.grant, '--policy', template)
    assert done.returncode == 0, done.stderr
    return done.stderr


def two_questions(team, alice, both):
    offer = json.loads(read(both))
    offer['vault_profiles']['vault-1']['measurements']['mrenclave'].append('ee' * 32)
    offer = team.file(offer)
    keeps, loses, hint = 'notes-v1 keeps its access', 'you LOSE it and your data', '--only vaults'
    for only, sentences, builds, vaults in [((), {keeps, loses, hint}, offer, offer),
                                            (('--only', 'application'), {keeps}, offer, team.first),
                                            (('--only', 'vaults'), {loses}, team.first, offer)]:
        done = team.at('alice', 'grant', 'amend', alice.grant, '--policy', offer, *only)
        ok(f'amend {only} says what declining costs',
           {words for words in (keeps, loses, hint) if words in done.stderr} == sentences, done.stderr)
        grant = shown(team, team.file(done.stdout))
        ok('and accepts only those builds', grant['profiles'] == shown(team, builds)['profiles'] and
           grant['vault_profiles'] == shown(team, vaults)['vault_profiles'], grant)
    fails('--only needs a template',
          team.at('alice', 'grant', 'amend', alice.grant, '--state', 'frozen', '--only', 'vaults'), '--policy')
    team.does('alice', 'grant', 'amend', alice.grant, '--policy', offer, '--only', 'vaults', '--out', 'vaults.grant')
    ok('the vaults take such a grant', alice.enrol().relay('vaults.grant').returncode == 0)


def words():
    team = Provider('--sealed')
    alice, both = User(team, 'alice'), team.template(V1, V2)
    first = team.at('alice', 'grant', 'issue', '--policy', team.first, '--name', 'other').stderr
    ok('the first grant begins with the decision, and says that nobody else reads the data', first.startswith(
        'The application notes asks to read your data, with its build notes-v1.\nOnly these builds can read'), first)
    text = asked(team, alice, both)
    ok('so does a later one', text.startswith('The application notes asks to read your data with a new build, '
                                              'notes-v2. If you decline, notes-v1 keeps its access.\n'), text)
    ok('neither shows a digest or policy text', not re.search('[0-9a-f]{32}|WIDENS|/principals', first + text))
    details = team.at('alice', 'grant', 'amend', alice.grant, '--policy', both, '--details').stderr
    ok('--details does', shown(team, both)['profiles']['notes-v2']['measurements']['mrenclave'][0] in details
       and 'WIDENS' in details, details)
    text = asked(team, alice, team.template(V2))
    names = re.search(r'a new build, (notes-v1 \(\w{8}\))\. If you agree, the present build (notes-v1 \(\w{8}\)) loses '
                      r'its access\. If you decline, \2 keeps', text)
    ok('two builds of one name are told apart', names and names[1] != names[2], text)
    wider = json.loads(read(both))
    wider['principals']['auditors']['eve'] = {'kind': 'key', 'spki_sha256': 'ee' * 32}
    ok('nor is a change of the rules by a new build', 'change the rules' in asked(team, alice, team.file(wider)))
    wider = json.loads(read(team.first))
    wider['vault_profiles']['vault-1']['measurements'] = {'mrenclave': ['ee' * 32]}
    ok('a new build of the vaults is named', 'new build of its vaults' in asked(team, alice, team.file(wider)))
    two_questions(team, alice, both)
    listed = json.loads(read(team.first))
    listed['profiles'] = json.loads(team.does('ann', 'policy', 'new', 'mac', '--application', 'notes'))['profiles']
    listed['principals']['apps']['notes']['profiles'] = ['notes']
    for who, *command in (('alice', 'grant', 'amend', alice.grant), ('alice', 'grant', 'issue', '--name', 'other'),
                          ('ann', 'team', 'add', 'notes', *team.quorum())):
        fails(f"{command[0]} {command[1]} refuses a template that refers to the team's list of builds",
              team.at(who, *command, '--policy', team.file(listed)), 'name the builds themselves')
    signing = team.at('ann', 'policy', 'new', 'signing', '--data-owner', *team.risks,
                      '--app', V1 + '.profile').stderr
    ok('a signing key is not described as reading', 'asks to sign in your name' in signing, signing)
    done = team.at('ann', 'team', 'add', '--policy', both, 'notes', *team.quorum())
    ok('the team is not advised to retire a build of these keys',
       'until its owner signs' in done.stderr and 'profile retire' not in done.stderr, said(done))


def own_log():
    team = Provider('--sealed')
    alice, bob = User(team, 'alice').enrol(), User(team, 'bob').enrol()

    def ask(*command, user=alice, key=alice, grant=alice):
        return team.at(team.folder(V1), *command, '--key', './' + key.descriptor, '--anchor', grant.grant,
                       '--identity', user.name + '/owner.pem')

    def states():
        return {row['vault_id']: row['state'] for row in json.loads(ask('key', 'status', '--json').stdout)}

    ok('an owner sees the state of each copy', states() == dict.fromkeys(alice.holders, 'active'), states())
    ok('and their number', 'it has 3 copies, and its grant asks for 3' in ask('key', 'status').stderr)
    ann = team.courier()
    spare = alice.spare(ann)
    alice.copy(ann, alice.holders[0], spare)
    assert alice.readable(first=spare)
    done = ask('audit', 'read', '--json')
    uses = [log['vault_id'] for log in json.loads(done.stdout) for entry in log['entries'] if entry['op'] == 'unwrap']
    ok('and a use at a vault that the descriptor does not name', done.returncode == 0 and uses == [spare], said(done))
    done = ask('audit', 'verify')
    ok('the logs verify', done.returncode == 0, said(done))
    done = ask('policy', 'simulate', write('other.json', team.does('ann', 'policy', 'new', 'signing')))
    ok('another policy would refuse the use', re.search('REFUSED +unwrap', done.stdout), said(done))
    number = re.search(r'(?:request id |--refused[ =])([\w-]{22})', alice.read(V2).stderr)[1]
    explain = 'policy', 'explain', '--refused=' + number
    done = ask(*explain)
    ok('the owner learns why a build is refused',
       done.returncode == 0 and "does not list this program's measurement" in done.stdout, said(done))
    fails('another owner does not', ask(*explain, user=bob), 'DENIED')
    alice.decides('--state', 'frozen')
    ok('a freeze shows at all four copies', list(states().values()) == ['frozen'] * 4, states())
    for command in ('key', 'status'), ('audit', 'read'):
        fails(f'another owner gets no {" ".join(command)}', ask(*command, user=bob), 'DENIED')
        fails("nor does a grant open another's key", ask(*command, key=bob), 'GRANT_OTHER')
    fails('other commands say what an owner can run', ask('policy', 'render'), 'takes no data owner')
    constellation.stop(spare)
    done = ask('audit', 'read')
    ok('a log that lacks a silent vault is not reported as complete', done.returncode == 3, said(done))
    team.does('ann', 'dev', 'up')
    team.does('ann', 'dev', 'up', '--replace', str(constellation.vaults()[bob.holders[0]]['number']))
    for options in (), ('--json',):
        done = ask('key', 'status', *options, user=bob, key=bob, grant=bob)
        ok(f'key status {options} warns of a missing copy', 'only 2 of 3 copies' in done.stderr, said(done))
    ok('JSON has the wanted number', {row['replicas'] for row in json.loads(done.stdout)} == {3}, done.stdout)


play(globals()[sys.argv[1]], end)
