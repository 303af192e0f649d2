#!/usr/bin/python3
"""A team with more approved policies than its roster holds, and more logins than its annex does."""
import glob
import hashlib
import json
import os
import shutil
import sys
import uuid

MANY_POLICIES = os.path.abspath(os.environ['MANY_POLICIES'])
from harness.agents import must  # noqa: E402
from harness.held_team import Team  # noqa: E402
from harness.parcel import Courier  # noqa: E402
from harness.reference import (APP, CUSTODIANS, HOME, Failed, end, ok, play,  # noqa: E402
                               policy, read, refused, said, until, works, write)

SUPPLEMENTS = 'policies_sha256', 'logins_sha256'


def shown(team, who='ann'):
    return json.loads(team.does(who, 'team', 'show', '--json'))


def annex_of(team):
    digest, = (entry['sha256'] for entry in shown(team)['roster']['policies'] if entry['name'] == 'pleiad.annex')
    path = f'{HOME}/annex.{digest}.json'
    return json.loads(read(path)) if os.path.exists(path) else {}


def sign_and_apply(team, request):
    for admin in 'ann', 'ben':
        signed = team.new_name('signed')
        team.does(admin, 'approval', 'sign', request, '--yes', '--out', signed)
        request = signed
    team.does('ann', 'team', 'apply', request)


def add_policies(team, total):
    names = [f'policy-{number}' for number in range(len(shown(team)['policies']), total)]
    for at in range(0, len(names), 64):
        sign_and_apply(team, write('policies', must(MANY_POLICIES, HOME, policy('disk'), *names[at:at + 64])))


def secret_id(number):
    return hashlib.sha256(b'secret %d' % number).hexdigest()


def role_id(number):
    return str(uuid.UUID(bytes=hashlib.sha256(b'role %d' % number).digest()[:16]))


def logins(roles):
    """A file with so many AppRoles, each of which reads its own secret. The names are not in canonical order."""
    return write(f'logins-{roles}.json', json.dumps({
        'pleiad_logins': 2, 'agents': 'agents',
        'policies': {f'p{i}': [{'paths': [f'secret/{i}/*'], 'operations': ['read']}] for i in range(roles)},
        'mounts': {'approle': {'type': 'approle', 'roles': {f'r{i}': {
            'role_id': role_id(i), 'policies': [f'p{i}'],
            'secret_ids': [{'name': 'a', 'sha256': hashlib.sha256(secret_id(i).encode()).hexdigest()}]}
            for i in range(roles)}}}}, indent=1))


def add_logins(team, file, *options):
    return team.at('ann', 'team', 'add', '--logins', file, 'main', *(options or team.quorum()))


def warnings(team):
    return ' '.join(piece['text'] for piece in team.status()['advice'] if 'and the limit is' in piece['text'])


def use_role(team, name, number, who='agent1'):
    agent = team.agent(who, '--logins', 'main')
    body = {'role_id': role_id(number), 'secret_id': secret_id(number)}
    token = agent.http('POST', '/v1/auth/approle/login', json.dumps(body))[1]['auth']['client_token']
    statuses = [agent.http('GET', f'/v1/secret/data/{owner}/db', headers={'X-Vault-Token': token})[0]
                for owner in (number, number - 1)]
    body['secret_id'] = secret_id(number - 1)
    statuses.append(agent.http('POST', '/v1/auth/approle/login', json.dumps(body))[0])
    ok(name, statuses[:2] == [404, 403] and statuses[2] in (400, 403), statuses)
    assert agent.stop()


def create(team, name):
    return team.at(APP, 'key', 'create', '--type', 'ed25519', '--name', name, '--grant', policy('signing'))


def serves_supplements(team, host):
    courier, annex = Courier(team, 'ann', team.endpoints), annex_of(team)
    try:
        return all(courier.call(team.id_of(host), 'team/annexes/' + annex[member]) ==
                   json.loads(read(f'{HOME}/annex.{annex[member]}.json')) for member in SUPPLEMENTS)
    except Failed:
        return False


def forget_annexes(team, *who):
    for path in (path for one in who for path in glob.glob(team.folder(one) + '/annex.*.json')):
        os.remove(path)


def fill(team):
    """Leaves the application's policy for signing keys as the last of 512."""
    team.does('ann', 'team', 'remove', '--policy', 'signing', *team.quorum())
    add_policies(team, 63)
    works('a request adds 200 roles', add_logins(team, logins(200), '--out', 'first'))
    shown = team.does('ben', 'approval', 'show', 'first')
    ok('its signers see each role on a line of its own',
       all(f' + /logins/main/mounts/approle/roles/r{n} ' in shown for n in range(200)), shown[:2000])
    document = json.loads(read(logins(200)))
    document['policies'] = {'p' * 63: [{'paths': [f'{n}' for n in range(5000)], 'operations': ['read']}],
                            **document['policies']}
    works('a request adds a long list', add_logins(team, write('list.json', json.dumps(document)), '--out', 'list'))
    ok('whose elements do not each repeat its path',
       team.does('ben', 'approval', 'show', 'list').count('/logins/main/policies/' + 'p' * 63) == 1)
    works('200 roles are approved', add_logins(team, logins(200)))
    ok('a team below the old limits has no supplement',
       set(annex_of(team)) == {'holds', 'logins', 'numbered_holds', 'safe_defaults', 'strict', 'typ', 'withdrawn'},
       list(annex_of(team)))
    ok('and no warning', warnings(team) == '', warnings(team))
    team.hosts[3].kill()
    refused('it stays below them while a vault is silent', add_logins(team, logins(300)), 'its release is unknown')
    team.restart(team.hosts[3])
    add_policies(team, 511)
    refused('a policy that is not approved creates no key', create(team, 'early'), 'approved')
    works('1,999 roles are approved', add_logins(team, logins(1999)))

    team.hosts[3].kill()
    works('a request adds a role', add_logins(team, logins(2000), '--out', 'request'))
    lines = [line.strip() for line in team.does('ben', 'approval', 'show', 'request').splitlines()
             if line.strip()[:2] in ('+ ', '- ', '~ ')]
    ok('its signers see only that role and its policy', [line.split()[:2] for line in lines] ==
       [['+', '/logins/main/mounts/approle/roles/r1999'], ['+', '/logins/main/policies/p1999']], lines[:4])
    bare = {name: value for name, value in json.loads(read('request')).items() if name != 'supplements'}
    refused('nobody signs it without its supplements',
            team.at('ben', 'approval', 'sign', write('bare', json.dumps(bare)), '--yes', '--out', 'x'), 'supplement')
    team.does('ben', 'approval', 'sign', 'request', '--yes', '--out', 'signed')
    team.does('ann', 'team', 'apply', 'signed')
    team.does('ann', 'team', 'add', '--policy', policy('signing'), 'signing', *team.quorum())
    team.restart(team.hosts[3])
    ok('a vault that was down gets both supplements from its witnesses',
       until(lambda: serves_supplements(team, team.hosts[3])))


def full():
    team = Team()
    fill(team)
    names = [entry['name'] for entry in shown(team, 'cy')['policies']]
    ok('a colleague sees 512 policies', len(names) == 512 and names[-1] == 'signing', names[-2:])
    works('an application creates a key under the last', create(team, 'first'))
    use_role(team, 'the last of 2,000 roles has its own rights only', 1999)
    ok('the status warns of both limits', '512 approved policies, and the limit is 512' in warnings(team) and
       'logins documents, and the limit is 512000' in warnings(team), warnings(team))
    refused('a further policy is refused', team.at('ann', 'team', 'add', '--policy', policy('disk'), 'more',
                                                   *team.quorum()), 'at most 512 policies', 'pleiad team remove')
    refused('and so are too many roles', add_logins(team, logins(2300)), '500 KiB', 'remove unused roles')
    for name, old, new in ('name', '"r1998"', '"r1997"'), ('role_id', role_id(1998), role_id(1997)):
        refused(f'a repeated {name} is found among thousands',
                add_logins(team, write('twice.json', read(logins(2000)).replace(old, new))),
                'twice' if name == 'name' else 'the same role_id')
    ok('a folder keeps only the parts of its last two rosters', 3 <= len(glob.glob(HOME + '/annex.*.json')) <= 5,
       glob.glob(HOME + '/annex.*.json'))

    team.restart(*team.hosts)
    ok('the vaults replay the supplements', all(serves_supplements(team, host) for host in team.hosts))
    team.does('ann', 'team', 'add', '--role', 'admin', 'dee=' + team.join('dee'), *team.quorum())
    team.does('ann', 'team', 'remove', '--policy', 'policy-100', *team.quorum())
    team.restart(*team.hosts)
    ok('and read them from the snapshot of a new generation',
       all(serves_supplements(team, host) and int(host.events('log-open')[0]['from_snapshot']) for host in team.hosts))
    forget_annexes(team, 'ann', 'agent2', APP)
    new, = team.replace(team.hosts[0])
    ok('a new vault gets them', serves_supplements(team, new))
    works('the last policy still works', create(team, 'second'))
    use_role(team, 'and so does the last role', 1999, 'agent2')

    works('the team goes back to 200 roles', add_logins(team, logins(200)))
    ok('which return to the annex',
       set(annex_of(team)) == {'holds', 'logins', 'numbered_holds', 'policies_sha256', 'safe_defaults',
                               'strict', 'typ', 'withdrawn'})


def restore():
    team = Team()
    team.does('ann', 'team', 'remove', '--policy', 'signing', *team.quorum())
    add_policies(team, 70)
    team.does('ann', 'team', 'add', '--policy', policy('signing'), 'signing', *team.quorum())
    works('600 roles are approved', add_logins(team, logins(600)))
    groups = [word for number in range(len(shown(team)['roster']['groups']), 64) for word in ('--group', f'g{number}')]
    for part in groups[:60], groups[60:]:
        team.does('ann', 'team', 'add', 'agent1', *part, *team.quorum())
    team.create('release')
    team.does('maintainer', 'maintain', '--once', '--backup', 'backups')
    try:
        told = Courier(team, 'ann', team.endpoints).call(team.id_of(team.hosts[0]), 'backup', {'manifest': 64 * '0'})
    except Failed as failure:
        told = failure.text
    ok('a client that does not know supplements gets no backup', 'roster-annex' in told, told)
    for host in team.hosts:
        host.switch_off()
    forget_annexes(team, *team.folders)
    for what in '--logins', '--json':
        done = team.at('ann', 'team', 'show', what)
        ok(f'`team show {what}` takes no missing part for an empty one',
           done.returncode and not done.stdout and 'annex.*.json' in done.stderr, said(done))
    for path in glob.glob('backups/*/annex.*.json'):
        shutil.copy(path, HOME)
    team.replace(*team.hosts)
    ok('with 64 groups, the signers learn that nobody waits for the restore', 'NOT WAIT' in team.told, team.told)
    for custodian in CUSTODIANS[:2]:
        team.join(custodian)
        team.does(custodian, 'constellation', 'recover', '--backup', 'backups', '--yes')
    team.does('ann', 'constellation', 'confirm', *team.quorum())
    ok('the new vaults have the supplements', all(serves_supplements(team, host) for host in team.hosts))
    works('the key is back', team.sign('release'))
    team.join('agent1')
    use_role(team, 'the last role logs in', 599)


def waiting_logins():
    team = Team()
    team.at('ann', 'team', 'add', '--logins', logins(2000), 'main')
    waiting, = json.loads(team.does('ben', 'approve', '--json'))
    team.does('ben', 'approve', waiting['id'], '--yes')
    ok('a request with 2,000 roles can wait in the vaults for a colleague',
       'r1999' in team.does('cy', 'team', 'show', '--logins'))


def supplemented_policy():
    team = Team()
    team.does('ann', 'team', 'add', '--group', 'agents', 'uma=' + team.join('uma'), *team.quorum())
    team.does('agent1', 'key', 'create', '--type=p256', '--name=model', '--policy', policy('transit'))
    document = json.loads(team.does('ann', 'policy', 'render', '--key=model', '--json'))[0]['policy']
    courier = Courier(team, 'uma', team.endpoints)

    def creates():
        try:
            return courier.call(team.id_of(team.hosts[0]), 'keys', {'policy': document, 'type': 'p256'})['state']
        except Failed as failure:
            return failure.text

    add_policies(team, 66)
    ok("an agent creates a key under one of the roster's own policies", creates() == 'prepared', creates())
    team.does('ann', 'team', 'remove', '--policy', 'transit', *team.quorum())
    team.does('ann', 'team', 'add', '--policy', policy('transit'), 'transit', *team.quorum())
    ok('and under a policy in the supplement', creates() == 'prepared', creates())

    before = glob.glob(HOME + '/annex.*.json')
    write(HOME + '/rosters.0123456789abcdef.json', '')
    for total in 67, 68:
        add_policies(team, total)
    ok('a folder that also serves another team keeps all annexes', all(map(os.path.exists, before)))


play({part.__name__: part for part in (full, restore, waiting_logins, supplemented_policy)}[sys.argv[1]],
     end)
