#!/usr/bin/python3
"""Requests that wait in the team's records, approved with passkeys in software. The argument names a scenario."""
import json
import sys
import time

from harness import consoles
from harness.console_user import Administrator, until
from harness.reference import Reference, end, ok, play, read, refused, works, write
from harness.simulator_control import IS_SIMULATED
from harness.waiting import Records, approve, ask, id_of, waiting
from harness.passkeys import Passkey


class Browser(Administrator):
    """A person at the console of a member, who has the passkeys of several people."""

    def __init__(self, team, member, *people):
        super().__init__('--dir', team.folder(member))
        self.passkeys = {name: Passkey(self, name) for name in people}
        for name in people:
            team.does('ann', 'team', 'add', name, '--passkey', name + '.json', *team.quorum())

    def find(self, wanted):
        def found():
            return next(filter(wanted, self.api('requests')['team']['cards']), None)
        until(found)
        assert found(), self.api('requests')
        return self.api('waiting/' + found()['id'])

    def card(self, code, state='waiting'):
        return self.find(lambda card: (card['code'], card['state']) == (code, state))

    def tap(self, who, card, item=0):
        signed = self.passkeys[who].sign(card['items'][item]['challenge'])
        return self.api(f'waiting/{card["id"]}/approve', {'item': item, **signed})


def deployment(*keys):
    """With frozen keys, and the user `server` as an auditor."""
    team = Reference()
    team.does('ann', 'team', 'add', 'server=' + team.join('server'), '--group', 'auditors', *team.quorum())
    for key in keys:
        team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', key)
        team.does('cy', 'key', 'freeze', '--key', key)
    return team


def signs(team, who, key):
    return team.at(who, 'sign', '--key', key, input='message').returncode == 0


def unfreeze(team, keys):
    return ask(team, 'ann', 'key', 'unfreeze', '--key', keys, '--yes')


def is_refused(name, answer, cause):
    ok(name, cause in answer.get('message', ''), answer)


def shared():
    """A console that cannot write records completes each kind of change."""
    team = deployment('one', 'two')
    b = Browser(team, 'server', 'ann', 'ben', 'server')
    card = b.card(ask(team, 'ann', 'team', 'add', 'dora=' + team.join('dora')))
    ok('a card has the requester, the date and the summary',
       card['requester'] == 'ann' and abs(card['date'] - time.time()) < 600 and 'dora' in card['text'], card)
    ok('it needs a session', b.console.send('/api/waiting/' + card['id'])[0] == 401)
    ok("a user's passkey is refused", 'message' in b.tap('server', card))
    answer = b.tap('ben', card)
    ok('a tap adds a member', answer.get('state') == 'done' and 'dora' in team.does('cy', 'team', 'show'), answer)

    card = b.card(unfreeze(team, 'one,two'))
    ok('the summary has verified names and no policy',
       'unfreeze 2 keys' in card['text'] and 'as verified' in card['text'] and
       'mutability' not in json.dumps(card), card)
    ok('which comes on request', 'mutability' in b.api(f'waiting/{card["id"]}/details')['details'][1]['policy'])
    for who in 'ann', 'server':
        is_refused(f'the passkey of {who} does not count', b.tap(who, card), 'does not count')
    signed = b.passkeys['ben'].sign(card['items'][0]['challenge'])
    for item in 1, 2, -1:
        ok(f'a signature for item 0 is refused as item {item}',
           'message' in b.api(f'waiting/{card["id"]}/approve', {'item': item, **signed}))
    answer = b.tap('ben', card)
    ok('the first of two taps changes nothing',
       answer.get('state') == 'waiting' and not signs(team, 'ann', 'one'), answer)
    b.restart()
    answer = b.tap('ben', b.card(card['code']), 1)
    ok('the second unfreezes both keys, after a restart',
       answer.get('state') == 'done' and signs(team, 'ann', 'one') and signs(team, 'ann', 'two'), answer)

    answer = b.tap('ben', b.card(ask(team, 'ann', 'key', 'allow', '--key', 'one', '--to', 'dora', '--op', 'sign')))
    ok('a tap changes a policy', answer.get('state') == 'done' and signs(team, 'dora', 'one'), answer)
    code = ask(team, 'ann', 'key', 'delete', '--key', 'two')
    is_refused('a deletion, which needs a record, is left to the terminal', b.tap('ben', b.card(code)),
               'pleiad approve ' + code)
    team.does('ann', 'approve', code, '--decline')
    time.sleep(100)  # for so long, the maintainer leaves a request to its last signer
    team.start_maintainer()
    ok('the maintainer removes the completed requests', until(lambda: time.sleep(5) or waiting(team) == []))
    works("and has recorded the unfreeze, so that it keeps no key from a repair", team.at('ann', 'repair', '--all'))
    ok('which undoes nothing', signs(team, 'dora', 'one') and signs(team, 'ann', 'two'))
    works('all is well', team.at('ben', 'status'))
    ok('the console ends cleanly', b.console.stop() == 0)


def has_code(name, answer, code):
    ok(name, answer.get('code') == code, answer)


def actions():
    """Declining, suspending and auditing, at the consoles of an administrator and of a user."""
    team = deployment('one')
    b, server = Browser(team, 'cy', 'ben'), Browser(team, 'server')
    approver = b.console.sign_in(team.does('cy', 'console', '--invite', 'approver', '--name', 'ben'))
    card = b.card(unfreeze(team, 'one'))
    decline = f'/api/waiting/{card["id"]}/decline'
    for path, body in (decline, {}), ('/api/suspensions', {'member': 'agent1'}):
        has_code(f'{path[-11:]} needs a session', b.console.send(path, body)[1], 'SESSION')
        has_code("and not the requesters' token", b.console.send(path, body, b.console.token)[1], 'SESSION')
        has_code("and the console's own page", b.console.send(path, body, b.session, Origin='https://a.example')[1],
                 'ORIGIN')
    for path in 'audit', 'suspensions':
        has_code(f'reading the {path} needs a session', b.console.send('/api/' + path)[1], 'SESSION')
    for path, body in ('', None), ('/approve', b.passkeys['ben'].sign(card['items'][0]['challenge'])):
        has_code("a link does not reach a request in the team's records",
                 b.console.send(f'/api/requests/{card["id"]}{path}', body)[1], 'NOT_FOUND')
    has_code('an unknown request is not declined', b.api(f'waiting/{"ab" * 32}/decline', {}), 'NOT_FOUND')

    answer = server.api(f'waiting/{server.card(card["code"])["id"]}/decline', {})
    ok("a user's console says that it cannot remove a request",
       f'pleiad approve {card["code"]} --decline' in answer.get('note', '') and len(waiting(team)) == 1, answer)
    server.restart()
    server.card(card['code'], 'declined')
    signed = b.passkeys['ben'].sign(card['items'][0]['challenge'], server.console.url)
    has_code('but takes no approval for it, even after a restart',
             server.api(f'waiting/{card["id"]}/approve', signed), 'NOT_FOUND')
    team.does('cy', 'team', 'suspend', 'agent2')
    for role, name in ('approver', 'stranger'), ('approver', 'server'), ('administrator', 'agent2'):
        session = b.console.sign_in(team.does('cy', 'console', '--invite', role, '--name', name))
        for path in decline, f'/api/requests/{card["id"]}/decline':
            has_code(f"{name} does not decline a colleague's request",
                     b.console.send(path, {}, session)[1], 'TEAM_ROLE')
    team.does('ann', 'team', 'resume', 'agent2', *team.quorum())
    answer = b.console.send(decline, {}, approver)[1]
    ok("an administrator of the team removes it with an approver's session",
       answer.get('state') == 'declined' and waiting(team) == [] and not signs(team, 'ann', 'one'), answer)
    has_code('only once', b.console.send(decline, {}, approver)[1], 'NOT_FOUND')

    codes = [ask(team, 'ann', 'team', 'add', '--group', group, 'ben') for group in ('red', 'green', 'blue')]
    joint = server.find(lambda card: len(card['parts']) == 3)
    red = id_of(team, 'ann', codes[0])
    for at in server, b:
        at.card(joint['code'])
        ok('the inbox has only the joint request',
           [each['id'] for each in at.api('requests')['team']['cards'] if each['state'] == 'waiting'] == [joint['id']])
    server.api(f'waiting/{red}/decline', {})
    ok('a joint request is not offered once its part is declined', server.card(joint['code'], 'declined')['note'])
    b.api(f'waiting/{red}/decline', {})
    answer = b.tap('ben', b.find(lambda card: (len(card['parts']), card['state']) == (2, 'waiting')))
    groups = {group['name'] for group in json.loads(team.does('cy', 'team', 'show', '--json'))['roster']['groups']}
    ok('one tap approves the other two',
       groups & {'red', 'green', 'blue'} == {'green', 'blue'} and waiting(team) == [], answer)
    ok('whose cards say so', all(b.card(code, 'done') for code in codes[1:]))

    has_code('an approver suspends nobody',
             b.console.send('/api/suspensions', {'member': 'agent1'}, approver)[1], 'ROLE')
    has_code("nor does a user's console", server.api('suspensions', {'member': 'agent1'}), 'NOT_OWNER')
    has_code('a missing name does not suspend everything', b.api('suspensions', {}), 'NAME_FORM')
    for name in 'ben', 'maintainer', 'nobody', 'auditors':
        has_code(f'{name} cannot be suspended', b.api('suspensions', {'member': name}), 'TEAM_CHANGE')
    ok('none of that has suspended anybody', b.api('suspensions') == {'suspensions': [], 'administrator': True})
    create = 'key', 'create', '--type', 'ed25519', '--name'
    works('an agent creates a key', team.at('agent1', *create, 'before'))
    ok('an administrator suspends it', b.api('suspensions', {'member': 'agent1'}) == {'note': ''})
    refused('at once', team.at('agent1', *create, 'after'), 'suspended')

    events = server.api('audit')['events']
    told = [f'{event["who"]} {event["what"]}' for event in events]
    ok("a user's console tells each event once",
       [told.count(text) for text in ('cy froze the key one', 'agent1 created the key before')] == [1, 1], told)
    ok('of one key on request', all('key one' in event['what'] for event in server.api('audit?key=one')['events']))
    ok('or of a period', server.api(f'audit?since={int(time.time()) + 600}')['events'] == [])
    has_code('which must be a time', server.api('audit?since=-1'), 'TIME')
    team.does('ann', 'team', 'suspend', '--all')
    listed = server.api('suspensions')
    ok('and lists who has suspended what',
       {(each['by'], each['member']) for each in listed['suspensions']} == {('cy', 'agent1'), ('ann', None)}, listed)


def votes():
    """The vaults count the connection of Cy's console as Cy's approval."""
    team = deployment('one', 'two')
    team.does('ann', 'team', 'add', 'dora=' + team.join('dora'), *team.quorum())
    b, server = Browser(team, 'cy', 'ann', 'ben', 'dora'), Browser(team, 'server', 'ben')
    code = unfreeze(team, 'one')
    card = b.card(code)
    is_refused("the requester's own passkey is refused", b.tap('ann', card), 'does not count')
    ok("an administrator's console does not complete a request on its own vote", not signs(team, 'ann', 'one'))
    ok("it completes one that has its quorum, and removes it",
       b.tap('ben', card).get('state') == 'done' and signs(team, 'ann', 'one') and waiting(team) == [])

    document = json.loads(team.does('ann', 'policy', 'render', '--key', 'one', '--json'))[0]['policy']
    clients = document['principals']['clients']
    ann = next(name for name, who in clients.items() if who.get('member') == 'ann')
    clients['dora'] = {**clients[ann], 'member': 'dora'}
    for guard in document['mutability'].keys() - {'narrow', 'transfer'}:
        document['mutability'][guard] = {'by': ['clients/' + ann],
                                         'approvals': {'of': ['clients/dora'], 'at_least': 1, 'fresh_for': '1h'}}
    works('approve', approve(team, 'ben', ask(team, 'ann', 'policy', 'set', '--key', 'one', '--yes',
                                              write('policy.json', json.dumps(document)))))
    team.does('cy', 'key', 'freeze', '--key', 'one')
    code = unfreeze(team, 'one')
    answer = b.tap('dora', b.card(code))
    ok('with fewer signatures than the quorum, it does not lend its key',
       "console's own key" in answer.get('note', '') and not signs(team, 'ann', 'one'), answer)
    team.does('ann', 'approve', code, '--decline')

    team.does('ann', 'team', 'set', '--quorum', '3', *team.quorum(), '--sign-with', team.folder('cy') + '/identity.pem')
    code = unfreeze(team, 'two')
    answer = b.tap('ben', b.card(code))
    ok('two signatures of three change nothing', answer.get('missing') == 1 and not signs(team, 'ann', 'two'), answer)
    b.console.stop()
    works('the records have that signature for the third', approve(team, 'cy', code))
    ok('who completes the change', signs(team, 'ann', 'two'))

    team.does('cy', 'key', 'freeze', '--key', 'two')
    code = unfreeze(team, 'two')
    ok("a user's console keeps a signature", server.tap('ben', server.card(code)).get('missing') == 1)
    works('the third signs at a terminal', approve(team, 'cy', code))
    ok('and the console completes the change, although nobody looks',
       until(lambda: time.sleep(2) or signs(team, 'ann', 'two')))


def refusals():
    team = deployment('one', 'two')
    b, records = Browser(team, 'server', 'ben'), Records(team, 'cy')
    card = b.card(unfreeze(team, 'one'))
    genuine = records.read()
    head, part = genuine
    records.write({part: genuine[part].replace(b'"name":"one"', b'"name":"two"')})
    is_refused('altered contents are refused', b.tap('ben', card), 'not what its requester has signed')
    records.write({head: genuine[head].replace(b'"op":"unfreeze"', b'"op":"describe"')})
    forged = b.find(lambda card: not card['code'])
    ok('a forgery shows only its cause', forged['state'] == 'refused' and 'does not verify' in forged['note'] and
       not forged['op'] and 'text' not in forged, forged)
    records.write({head: b'', part: b''})

    card = b.card(unfreeze(team, 'one,two'))
    b.tap('ben', card)
    team.does('cy', 'key', 'freeze', '--key', 'one')
    answer = b.tap('ben', card, 1)
    ok('a freeze between two taps overtakes the whole request', 'was frozen by' in json.dumps(answer) and
       not signs(team, 'ann', 'one') and not signs(team, 'ann', 'two'), answer)

    card = b.card(ask(team, 'ann', 'team', 'add', '--group', 'late', 'ben'))
    team.does('ann', 'team', 'set', '--replicas', '2', *team.quorum())
    is_refused('an overtaken roster is refused', b.tap('ben', card), 'overtaken')

    team.does('ann', 'team', 'add', 'dora=' + team.join('dora'), *team.quorum())
    outsider = Browser(team, 'dora', 'cy')
    card = outsider.card(unfreeze(team, 'two'))
    is_refused('a console that may not read the key takes no signature', outsider.tap('cy', card),
               'pleiad approve ' + card['code'])
    outsider.console.stop()
    team.does('ann', 'approve', card['code'], '--decline')

    vault = json.loads(team.does('ann', 'dev', 'status', '--json'))['vaults'][-1]
    card = b.card(ask(team, 'ann', 'constellation', 'remove', '--yes', '--force', vault['endpoint']))
    ok("a vault's removal is left to the terminal", not card['signable'] and
       'pleiad approve ' + card['code'] in card['note'], card)
    is_refused('even if a passkey signs it', b.tap('ben', card), 'what that would lose')

    if not IS_SIMULATED:
        return ok('requests expire # SKIP waiting for an hour needs the simulator', True)
    card = b.card(unfreeze(team, 'two'))
    time.sleep(3700)
    is_refused('an expired request is refused', b.tap('ben', card), 'has expired')


def tpms():
    """Neither the inbox nor the records get a passkey's signature on a TPM that nobody has confirmed."""
    team = deployment()
    b = Browser(team, 'server', 'ben')
    team.does('ann', 'team', 'add', '--group', 'jobs', 'ben', '--out', 'plain.json')

    def with_profile(tee, platforms):
        request = json.loads(read('plain.json'))
        request['next']['proofs'] = []
        profiles = request['next']['roster']['vault_profiles']
        profiles.append(
            {'tee': tee, 'measurements': {'pcr_digest': ['ab' * 32]}, 'platforms': platforms, 'roots': ['cd' * 32],
             'memory': 'host_readable', 'config_root': profiles[0]['config_root']})
        return json.dumps(request)

    def inbox_text(file):
        return b.api('requests/' + b.console.send('/inbox', read(file), b.console.token)[1]['id'])['text']

    leaving = json.loads(read('plain.json'))['next']['roster']['vaults'][0]['endpoint']
    team.at('ann', 'constellation', 'remove', leaving, '--force', '--yes', '--out', 'removal.json')
    ok('the inbox warns of a removal, which it cannot check', 'cannot check what' in inbox_text('removal.json'))
    ok('but not of a new group', 'WARNING' not in inbox_text('plain.json'))
    posted = b.console.send('/inbox', with_profile('custom-personal-' + 'cd' * 6, 'any'), b.console.token)[1]
    is_refused('the inbox refuses a personal authority without a list', posted, 'any TPM')
    posted = b.console.send('/inbox', with_profile('custom-personal-' + 'cd' * 6, ['ef' * 32]), b.console.token)[1]
    assert 'id' in posted, posted
    ok("the inbox's record has the summary", 'efef' in b.api('requests/' + posted['id'])['text'])
    is_refused('a passkey cannot sign a new TPM there', b.passkeys['ben'].tap(posted['id']), 'new TPM')
    for platforms, cause in (['ef' * 32], 'new TPM'), ('any', 'any TPM'):
        file = write('tpm.json', with_profile('custom-personal-' + 'cd' * 6, platforms))
        card = b.card(Records(team, 'ann').run('post', file).strip())
        is_refused(f'a request in the records is refused for {cause}', b.tap('ben', card), cause)


def stop():
    for child in consoles.children:
        child.kill()
        child.wait()
    end()


play(globals()[sys.argv[1]], stop)
