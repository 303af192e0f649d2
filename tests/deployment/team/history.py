#!/usr/bin/python3
"""The team's history in the audit, and what every listing says of things that were stopped.

    history.py PART
"""
import glob
import json
import re
import shutil
import sys
import time

from harness import consoles
from harness.constellation import vaults
from harness.console_user import Administrator
from harness.listed_app import ListedApp
from harness.reference import Reference, b64, end, ok, play, read, said, until, works, write
from harness.waiting import Typed, approve, ask

REFUSALS_S = 61  # A vault logs the refusals that it has counted once a minute.


def screen(team, *args, who='ann'):
    """Both outputs on a wide terminal, with the audit's wrapped rows joined."""
    typed = Typed(team, who, *args, shell=('sh', '-c', 'stty cols 200; NO_COLOR=1 "$@"', 'sh'))
    typed.ends()
    return re.sub(r'\n {24}', ' ', typed.screen.replace('\r\n', '\n'))


def acts(team, *options):
    lines = team.at('ann', 'audit', 'read', '--json', *options).stdout.splitlines()
    return [act for act in map(json.loads, lines) if act.get('kind') in ('ROSTER', 'HOLD')]


def told(found):
    return [(act.get('member'), act.get('approved_by'), re.sub(r'^roster \d+: ', '', act['text'])) for act in found]


def events():
    team = Reference()
    founding = acts(team, '--all')
    ok('the history begins with the founding, and skips no roster',
       founding[0]['text'].startswith('roster 1: ') and not any('unknown' in act['text'] for act in founding),
       founding)
    time.sleep(3)
    since = time.strftime('--since=%FT%TZ', time.gmtime(time.time() - 1))
    time.sleep(1)
    works('Ben approves a member', approve(team, 'ben', ask(team, 'cy', 'team', 'add', 'bot=' + team.join('bot'))))
    team.does('ann', 'team', 'suspend', 'bot')
    team.does('ann', 'team', 'remove', 'bot', 'cy', *team.quorum())
    found = acts(team, '--all', since)
    wanted = [('cy', 'ben', 'Add bot as a user'), ('cy', 'ben', r'Accept the key \w+ as bot'),
              ('ann', None, 'suspended bot$'), ('ann', 'ben', 'Remove (cy|bot)'), ('ann', 'ben', 'Remove (cy|bot)'),
              ('ann', 'ben', 'End this restriction: ann suspended bot at 20')]
    ok('each change is one act, with the names of that time', len(found) == len(wanted) and all(
        act[:2] == row[:2] and re.match(row[2], act[2]) for act, row in zip(told(found), wanted)), told(found))
    ok('all vaults have logged each', all(len(act['vaults']) == 4 and 'time' in act for act in found), found)
    ok('--by selects a requester', told(acts(team, '--all', since, '--by=cy')) == told(found[:2]))
    ok('and a signer', told(acts(team, '--all', since, '--by=ben')) == told(found[:2] + found[3:]))
    text = screen(team, 'audit', 'read', '--all', since)
    ok('a terminal has sentences', 'cy (former member) changed the team with ben in roster' in text and
       'ann suspended bot (4 vaults agree' in text, text)
    ok('a pipe has rows', re.search(r'\(team\) +cy \(former\) +ben +roster \d+: Add bot',
                                    team.does('ann', 'audit', 'read', '--all')))
    page = Administrator('--dir', team.folder('ben')).api('audit')['events']
    ok('so has the console', {'cy (former member)', 'ann'} <= {
        event['who'] for event in page if event['of_team'] and ' bot' in event['what']}, page[:8])

    team.does('ann', 'key', 'create', '--type=p256', '--name=ca')
    team.does('maintainer', 'maintain', '--once', '--archive=archive')
    versions = {json.loads(read(file).partition('\n')[0])['typ'] for file in glob.glob('archive/*/*.jsonl')}
    ok('the archive has its own version for them', versions == {'pleiad-audit-archive-3'}, versions)
    ok("a key's history has none of them", acts(team, '--key=ca', '--archive=archive') == [])
    team.does('ann', 'audit', 'read', '--all', since, '--by=cy', '--save=proofs')
    ok('their receipts can be saved', len(glob.glob('proofs/*.tlog-proof')) == 4, glob.glob('proofs/*'))
    team.does('ann', 'dev', 'up', '--replace', '2')
    later = acts(team, '--all', since, '--archive=archive')
    ok('a new vault repeats no event, and is one itself', told(later[:len(found)]) == told(found) and
       [act['time'] for act in later[:len(found)]] == [act['time'] for act in found] and
       sum('Add the vault' in act['text'] for act in later) == 1, told(later))
    ok('its rows have no inner names', not re.search('config_root|TERMS|Change nothing', str(told(later))), told(later))
    team.does('ann', 'dev', 'down')
    alone = acts(team, '--all', since, '--archive=archive')
    ok('the archive alone has them', told(act for act in alone if act['vaults']) == told(found), told(alone))
    ok('the folder adds the newest roster', any('Add the vault' in act['text'] for act in alone), told(alone))
    text = screen(team, 'audit', 'read', '--all', since, '--archive=archive')
    ok('which no vault vouches for', '(from the folder)' in text and '00000000' not in text, text)


def restored():
    """All vaults are lost, and the archive ends before Cy's acts."""
    team = Reference()
    team.does('ann', 'key', 'create', '--type=p256', '--name=ca')
    team.does('maintainer', 'maintain', '--once', '--archive=archive')
    shutil.copytree('archive', 'behind')
    team.does('cy', 'team', 'suspend', 'agent1')
    works('Ben approves a member', approve(team, 'ben', ask(team, 'cy', 'team', 'add', 'mal=' + team.join('mal'))))
    team.does('maintainer', 'maintain', '--once', '--archive=archive')
    team.does('ann', 'dev', 'up', '--replace', '2')
    team.does('ann', 'repair', '--all')
    team.does('ann', 'constellation', 'backup', 'backups')
    team.does('ann', 'dev', 'lose', *[str(vault['number']) for vault in vaults().values()])
    team.does('ann', 'restore', 'backups', '--yes', *team.quorum())
    for custodian in 'custodian1', 'custodian2':
        team.does(custodian, 'restore', '--open', 'restore.json', '--yes')
    team.does('ann', 'restore', 'backups', '--yes', *team.quorum())
    for archive in ('--archive=behind',), ():
        for by in 'cy', 'ben', 'agent2':
            found = told(acts(team, '--all', '--by', by, *archive))
            added = [act for act in found if 'Add mal' in act[2]]
            ok(f'--by {by} {archive} shows the change, and blames nobody', len(added) == 1 and
               added[0][:2] == (None, None) and re.match(r'between rosters \d+ and \d+, authors unknown', added[0][2]),
               found)
        text = screen(team, 'audit', 'read', '--all', '--by=cy', *archive)
        ok('a suspension names its member', 'cy suspended agent1' in text, text)
        ok('a sentence has the gap too',
           re.search(r'somebody changed the team between rosters \d+ and \d+, authors unknown: Add mal', text), text)
    found = told(acts(team, '--all', '--by=ben', '--archive=behind'))
    ok('the signers of the next roster are named', ('ann', 'ben', 'Sign this roster, whose own changes are unknown.')
       in found, found)
    found = told(acts(team, '--all', '--archive=archive'))
    ok('an archive with that roster names its signers',
       [act[:2] for act in found if 'Add mal' in act[2]] == [('cy', 'ben')], found)


def requester():
    team = Reference()
    team.does('cy', 'key', 'create', '--type=p256', '--name=ca')
    works('Ben presents a change', approve(team, 'ben', ask(
        team, 'cy', 'key', 'allow', '--key=ca', '--to=agent1', '--op=sign')))
    for by, is_named in (['--by=cy'], True), (['--by=team/cy'], True), (['--by=ben'], False), ([], False):
        rows = [row for row in team.does('ann', 'audit', 'read', '--all', *by).splitlines() if 'was replaced' in row]
        ok(f'with {by}, a pipe names the requester only if that explains the match',
           rows and all(('; cy requested this' in row) == is_named for row in rows), rows)


def large_logins():
    team = Reference()
    roles = {f'role-{n}': {'role_id': f'role-{n}-' + 'x' * 40, 'policies': ['shop'], 'secret_ids': []}
             for n in range(700)}
    for path in 'secret/shop/*', 'secret/*':
        document = {'pleiad_logins': 2, 'agents': 'agents', 'mounts': {'approle': {'type': 'approle', 'roles': roles}},
                    'policies': {'shop': [{'paths': [path], 'operations': ['read']}]}}
        team.does('cy', 'team', 'add', '--logins', write('logins.json', json.dumps(document)), 'main',
                  *team.quorum('cy'))
    found = [act['text'] for act in acts(team, '--all', '--by=cy') if "the workloads' logins" in act['text']]
    ok('both changes of logins that fit no log entry are acts', len(found) == 2, acts(team, '--all', '--by=cy'))


def later_keys():
    """A vault that has left matters only to the keys that it may have had."""
    kinds = {'replicas': ('create', '--type=p256', '--replicas=4'), 'threshold': ('create', '--type=ed25519'),
             'secret': ('split', '--generate=32')}
    team = Reference()
    for kind, command in kinds.items():
        team.does('ann', 'key', *command, '--name=old-' + kind)
    team.does('ann', 'dev', 'up', '--replace', '2')
    team.does('ann', 'repair', '--all')
    for kind, command in kinds.items():
        team.does('ann', 'key', *command, '--name=new-' + kind)
        for reading in ('read',), ('read', '--since=2000-01-01'), ('compare',):
            warned = ['[LEFT]' in team.at('ann', 'audit', *reading, f'--key={age}-{kind}').stderr
                      for age in ('old', 'new')]
            ok(f'{kind}: `{" ".join(reading)}` warns only for the older key', warned == [True, False], warned)


def foreign_key():
    """An agent uses a key that Ann has created."""
    team = Reference()
    team.does('ann', 'key', 'create', '--type=aes256_gcm', '--name=ca')
    agent = team.agent()
    ok('the agent is refused', agent.put('encrypt/ca', plaintext=b64(b'text'))[0] != 200)
    ok('its log names the remedy', 'agent1 may not use the key ca' in read(agent.log) and
       'pleiad key allow --key ca --to agent1' in read(agent.log), read(agent.log))
    time.sleep(REFUSALS_S)
    text = screen(team, 'audit', 'read', '--key=ca')
    ok('the audit names the member', 'agent1 was refused' in text and 'unknown caller' not in text, text)
    for who in 'agent1', 'agent2', 'agent1':
        team.at(who, 'key', 'describe', '--key=ca')
    time.sleep(REFUSALS_S)
    text = screen(team, 'audit', 'read', '--key=ca')
    ok("it does not blame one member for two members' requests", 'an unknown caller was refused' in text, text)
    works('the remedy is approved', approve(team, 'ben', ask(
        team, 'ann', 'key', 'allow', '--key=ca', '--to=agent1', '--op=wrap')))
    ok('and works', until(lambda: agent.put('encrypt/ca', plaintext=b64(b'text'))[0] == 200), read(agent.log))


RETIRED, SUSPENDED = r'shop-v1\b.*retired', r'agent2.*suspended|suspended agent2'
FROZEN, DELETED = r'cold\b.*frozen', r'gone\b.*deleted'
# For each command that lists something: who runs it, its arguments, and what it must say.
LISTINGS = {
    'team show': ('ann', [], [RETIRED, SUSPENDED]),
    'profile list': ('ann', ['--app=shop'], [RETIRED + ' .* cy ']),
    'status': ('ann', ['--verbose'], ['frozen', 'deleted', SUSPENDED, 'refuse the build shop-v1']),
    'key list': ('ann', [], [FROZEN, DELETED]),
    'key describe': ('ann', ['--key=cold'], [r'frozen .* cold', r'^1 .* retired']),
    'key status': ('ann', ['--key=gone'], [' deleted ']),
    'key access': ('ann', ['--key=cold,gone'], [r'cold\b.*\n.*frozen', r'gone\b.*\n.*deleted', SUSPENDED]),
    'key access --all': ('ann', [], [r'^  cold\n +frozen', r'^  warm\n(?! +(frozen|deleted))', SUSPENDED]),
    'drill': ('ann', ['--all'], [FROZEN, DELETED]),
    'kv get': ('agent1', ['secret'], [r'db +\(deleted\)']),
}
# A script reads this mark from `kv get` of the secret instead.
TERMINAL_ONLY = {'kv get': 1}
# These show files, documents or machines, which nobody retires, suspends, freezes or deletes.
WITHOUT_STATES = {'approval show', 'collateral status', 'constellation status', 'dev status', 'grant show',
                  'identity show', 'luks list', 'secret status', 'tee show', 'vault list', 'vault status',
                  'approval sign', 'policy render', 'profile review', 'secret inspect'}
PAGES = {
    'suspensions': lambda page: [each['member'] for each in page['suspensions']] == ['agent2'],
    'builds': lambda page: [(each['state'], each.get('by')) for each in page['builds']] == [('retired', 'cy')],
    'overview': lambda page: {(key['name'], key['verdict'], key['vaults'][0]['state']) for key in page.get('keys', ())}
    >= {('cold', 'suspended', 'frozen'), ('gone', 'suspended', 'deleted')},
}


def listing_commands(team):
    nouns = re.findall(r'^  pleiad (\S+)', team.does('ann', '--help', '--all'), re.M)
    lists = r'(?=(?:\S+ +)?(?:list|show|status|describe|access)\b)'  # in its name, or first in its description
    return {'status', 'drill', 'key access --all', 'kv get'} | {
        f'{noun} {verb}' for noun in nouns
        for verb in re.findall(rf'^  pleiad {noun} {lists}([a-z-]+) ', team.does('ann', noun, '--help'), re.M)}


def listings():
    team = Reference()
    commands = listing_commands(team)
    ok('every listing has a row here', commands == LISTINGS.keys() | WITHOUT_STATES,
       commands ^ (LISTINGS.keys() | WITHOUT_STATES))
    app = ListedApp(team, kinds=('signing',))
    app.promote(1)
    for key in 'cold', 'gone', 'warm':
        team.does('ann', 'key', 'create', '--type=p256', '--name', key)
    team.does('ann', 'key', 'rotate', '--key=cold')
    team.does('ann', 'key', 'rotate', '--key=cold', '--min-version=2')
    team.does('ann', 'key', 'freeze', '--key=cold')
    works('a key is deleted', approve(team, 'ben', ask(team, 'ann', 'key', 'delete', '--key=gone', '--yes')))
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"a": "b"}')
    team.does('agent1', 'kv', 'delete', 'secret/db')
    works('a build is retired', app.retire(1))
    team.does('cy', 'team', 'suspend', 'agent2')
    for command, (who, args, marks) in LISTINGS.items():
        piped = said(team.at(who, *command.split(), *args))
        for where, text, wanted in (('a terminal', screen(team, *command.split(), *args, who=who), marks),
                                    ('a pipe', piped, marks[TERMINAL_ONLY.get(command, 0):])):
            missing = [mark for mark in wanted if not re.search(mark, text, re.I | re.M)]
            ok(f'`{command}` marks them on {where}', not missing, missing, text)
    console = Administrator('--dir', team.folder('ben'))
    for path, is_marked in PAGES.items():
        ok(f"so does the console's {path}", until(lambda: is_marked(console.api(path))), console.api(path))
    team.does('ann', 'team', 'remove', 'cy', *team.quorum())
    text = team.does('ann', 'profile', 'list', '--app=shop')
    ok('a list still names who retired a build after they have left', re.search(RETIRED + ' .* cy ', text), text)


def stop():
    for child in consoles.children:
        child.kill()
        child.wait()
    end()


play(globals()[sys.argv[1]], stop)
