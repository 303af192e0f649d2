#!/usr/bin/python3
"""Suspensions and freezes while one vault of the reference deployment lies about them."""
import contextlib
import json
import os
from http import HTTPStatus

from harness import holds, lying
from harness.desks import b64u, unb64u
from harness.held_team import Team
from harness.reference import end, ok, play, read, refused, said, works, write

LIAR = 3  # its index among the hosts


@contextlib.contextmanager
def editing(kind, field, change):
    """The liar changes each answer or signed text that has this field, and must get to do so."""
    edited = []

    def edit(document):
        if field in document:
            edited.append(document)
            return change(document)
    lying.edits[kind] = edit
    yield
    lying.edits.clear()
    ok(f'the liar has changed `{field}`', edited)


def shown_request(team, who):
    file = team.new_name('request')
    team.does('ann', 'team', 'add', '--role', 'user', f'{who}=' + team.join(who), '--out', file)
    return team.does('ben', 'approval', 'show', file), file


def apply(team, file):
    team.does('ben', 'approval', 'sign', file, '--yes', '--out', file + '.signed')
    return team.at('ann', 'team', 'apply', file + '.signed')


def false_lists(team):
    team.does('cy', 'team', 'suspend', 'agent1')
    invented = os.urandom(16) + bytes([0, 0, 0, 1]) + bytes(8)
    for name, change in (
            ('is empty', lambda listed: listed.update(holds='')),
            ('claims a flood', lambda listed: listed.update(holds='', omitted=7)),
            ('invents a hold', lambda listed: listed.update(holds=b64u(unb64u(listed['holds']) + invented)))):
        with editing('sign', 'omitted', change):
            shown, file = shown_request(team, team.new_name('user'))
        ok(f'a list that {name} shows signers no flood as a fact', 'UNREAD' not in shown and
           ('One vault claims that cy' in shown) == ('flood' in name), shown)
        works('the roster changes', apply(team, file))
        refused('and the suspension lasts', team.at('agent1', 'kv', 'get', 'secret/db'), 'suspended')
    team.does('ann', 'team', 'resume', 'agent1', *team.quorum())


def false_description(team):
    """The requester adds the liar's list to honest ones from before the suspension."""
    def lists_in(file):
        return {document['list']['statement']['vault_id']: document
                for document in json.loads(read(file))['policies'] if 'key_list' in document}

    def name_nobody(listed):
        item = unb64u(listed['holds'])
        listed.update(holds=b64u(item[:22] + bytes(2) + item[24:]))

    earlier = lists_in(shown_request(team, team.new_name('user'))[1])
    team.does('cy', 'team', 'suspend', 'agent1')
    with editing('sign', 'omitted', name_nobody):
        team.does('ann', 'team', 'resume', 'agent1', '--out', 'hidden.json')
    false = {vault: document for vault, document in lists_in('hidden.json').items()
             if unb64u(document['list']['statement']['holds'])[22:24] == bytes(2)}
    request = json.loads(read('hidden.json'))
    request['policies'] = [*{**earlier, **false}.values(), *(d for d in request['policies'] if 'key_list' not in d)]
    shown = team.does('ben', 'approval', 'show', write('hidden.json', json.dumps(request)))
    ok('a hold that only the liar describes does not end unseen',
       len(false) == 1 and 'END 1 hold that too few vaults have described' in shown, shown)
    team.does('ann', 'team', 'resume', 'agent1', *team.quorum())


def false_receipt(team):
    def acknowledge(problem):
        problem.clear()
        problem.update(enough=1)
        return HTTPStatus.OK

    for host in team.hosts[:LIAR]:
        host.kill()
    with editing('answer', 'code', acknowledge):
        done = team.at('cy', 'team', 'suspend', 'agent2')
    ok('a liar that calls itself enough makes no suspension succeed',
       done.returncode == 3 and '1 of 4 have' in said(done), said(done))
    team.restart(*team.hosts)
    team.does('ann', 'team', 'resume', 'agent2', *team.quorum())


def false_state(team):
    team.create('active', at=LIAR)

    def freeze(answer):
        for key in answer.get('keys', [answer]):
            if key.get('state') == 'active':
                key.update(state='frozen', frozen_by='request')
    lying.edits['answer'] = freeze
    done = team.at('ann', 'repair', '--all')
    lying.edits.clear()
    ok("a repair does not spread one vault's claim that it is frozen",
       'active' in said(done) and len(team.signers('active')) == 3, said(done))


def false_refusal(team):
    def deny(receipt):
        receipt.clear()
        receipt.update(code='denied', status=403, title='denied', type='about:blank')
        return HTTPStatus.FORBIDDEN

    team.create('refused', at=LIAR)
    before = holds.count_at(team.hosts[0].endpoint)
    lying.edits['answer'] = lambda answer: deny(answer) if answer.get('state') == 'frozen' else None
    done = team.at('cy', 'key', 'freeze', '--key', 'refused')
    lying.edits.clear()
    ok('a vault that refuses a freeze is reported, and cannot prevent its hold',
       done.returncode and holds.count_at(team.hosts[0].endpoint) == before + 1, said(done))


def test():
    os.environ.update(lying.listen())
    team, build = Team(), os.environ['LYING_VAULT']
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"password": "x"}')
    profile = write('liar.profile', team.does('ann', 'sim', 'measure', '--as', 'vault', '--', build))
    team.hosts[LIAR].switch_off()
    team.replace(team.hosts[LIAR], build=build, options=('--build', profile))
    team.does('ann', 'repair', '--all')
    false_lists(team)
    false_description(team)
    false_receipt(team)
    false_state(team)
    false_refusal(team)


play(test, end)
