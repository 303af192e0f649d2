#!/usr/bin/python3
"""Ann may not read Cy's secrets, and relays their repair dishonestly. The argument names a scenario."""
import json
import sys

from rebuilding import Courier, Run, Team, decode, encode, refused, xor
from harness.reference import end, ok, play, said, write

X_AT = len('pleiad share offer 1') + 1


def replaced(items, position, item):
    return items[:position] + [item] + items[position + 1:]


def flipped(data, at):
    return data[:at] + bytes([data[at] ^ 1]) + data[at + 1:]


def wrong_terms(run):
    a, b, c, evidence = run.a, run.b, run.c, run.members['evidence']
    refused('a share whose vault is listed is not rebuilt', 'share-cards', run.open, a, lost=c)
    refused('one helper is not enough', 'ceremony-terms', run.open, a, helpers=1 << a)
    refused('the target is no helper', 'ceremony-terms', run.open, a, helpers=1 << a | 1 << run.lost)
    refused('there is no further position', 'ceremony-terms', run.open, a, lost=4)
    refused('the threshold is that of the commitment', 'ceremony-terms', run.open, a, split=run.split.terms(k=3))
    refused('a holder does not become the target', 'transfer-target', run.deal, a,
            evidence=replaced(evidence, run.lost, evidence[c]))
    refused("the target does not get a helper's seed", 'transfer-target', run.open, a,
            evidence=replaced(evidence, b, evidence[run.lost]))
    refused("no vault's machine stays hidden", 'transfer-target', run.open, a, evidence=replaced(evidence, c, {}))


def wrong_offers(run):
    a, b, c = run.a, run.b, run.c
    forged = {**run.offers[b], 'data': encode(flipped(decode(run.offers[b]['data']), X_AT))}
    for what, code, position, offer in (
            ('a holder cannot be left out', 'ceremony-signature', c, {}),
            ("a card's point cannot be changed", 'ceremony-signature', b, forged),
            ('one vault does not speak for another', 'ceremony-signature', b, run.offers[c]),
            ('all offers must name the same helpers', 'ceremony-terms', b, run.open(b, helpers=1 << b | 1 << c))):
        refused(what, code, run.deal, a, offers=replaced(run.offers, position, offer))
    refused('only a helper deals', 'ceremony-terms', run.deal, c)


def dishonest(team):
    split, cy = team.split('db'), Courier(team, 'cy', team.endpoints)
    before = split.call(split.position_at(0), 'export', {}, cy)
    team.lose(0)
    run = Run(split)
    refused('a member without a right to the secret is refused', 'denied', run.open, run.a,
            caller=Courier(team, 'agent1', team.endpoints))
    wrong_terms(run)
    wrong_offers(run)
    note, term = run.dealing(run.a)
    ok('the relay cannot add the terms up', xor(term, run.dealing(run.b)[1]) != decode(before['share'])[1:])
    for what, dealing in (('a wrong term', (note, flipped(term, 7))), ('a wrong note', (flipped(note, 70), term)),
                          ('a term from another run', Run(split).dealing(run.a)),
                          ("one helper's term twice", run.dealing(run.b))):
        refused('the target refuses ' + what, 'share-tag', run.deliver, run.seal(dealing))
    parcel = run.seal()
    widened = json.loads(json.dumps(parcel['policy']).replace('"member": "cy"', '"member": "ann"'))
    refused('and another policy', 'parcel', run.deliver, {**parcel, 'policy': widened})
    refused('no other vault opens the parcel', 'parcel', team.ann.deliver, split.vault(run.c), parcel)
    refused('the target needs the offers', 'parcel', run.deliver, {k: v for k, v in parcel.items() if k != 'ceremony'})
    refused('of all holders', 'ceremony-signature', run.deliver,
            {**parcel, 'ceremony': {**parcel['ceremony'], 'offers': replaced(run.offers, run.c, {})}})
    ok('nothing was stored so far', split.state(run.lost) is None)
    run.deliver(parcel)
    ok('an honest run gives the identical share',
       {**split.call(run.lost, 'export', {}, cy), 'index': 0} == {**before, 'index': 0})
    refused('which Ann cannot read', 'denied', split.call, run.lost, 'export', {})
    refused('or overwrite', 'key-exists', run.deliver, Run(split).seal())


def states(team):
    policy = json.loads(team.does('cy', 'policy', 'new', 'secret', '--client', 'cy'))
    policy['mutability']['lifecycle_acts']['by'].append('clients/*')
    policy['quotas'] = [{'id': 'reads', 'ops': ['export'], 'max': 2, 'per': '1d', 'by': 'key'}]
    team.does('ann', 'team', 'add', '--policy', write('policy.json', json.dumps(policy)), 'own', *team.quorum())
    partly, frozen, kept, deleted, counted = (team.split(name, '--policy', 'policy.json')
                                              for name in ('partly', 'frozen', 'kept', 'deleted', 'counted'))
    cy = Courier(team, 'cy', team.endpoints)
    team.does('ben', 'key', 'freeze', '--key', 'frozen')
    team.lose(0)

    partly.call(Run(partly).c, 'freeze', {})
    run = Run(partly)
    ok('a share is frozen if any holder is, even one that does not help', run.deliver(run.seal())['state'] == 'frozen')

    ok('status advises a repair for a frozen secret',
       [piece['command'] for piece in team.advice('frozen')] == ['pleiad repair --all'], team.advice('frozen'))
    done = team.at('ben', 'repair', '--key', 'frozen')
    ok('which rebuilds it frozen', done.returncode == 0 and frozen.state(frozen.position_at(0)) == 'frozen', said(done))

    for split, verb in (kept, 'freeze'), (deleted, 'delete'):
        run = Run(split)
        parcel = run.seal()
        team.does('cy', 'key', verb, '--key', split.descriptor['name'])
        refused(f'a parcel that was kept is void after `key {verb}`', 'parcel', run.deliver, parcel)
    refused('a deleted share makes no offer', 'state', run.open, run.c)
    refused('and does not deal for earlier offers', 'state', run.deal, run.a)

    run = Run(counted)
    for position in run.a, run.a, run.b:
        counted.call(position, 'export', {}, cy)
    run.deliver(run.seal())
    refused("the share has its helpers' highest quota count", 'denied', counted.call, run.lost, 'export', {}, cy)


def imitations(team):
    """Ann knows the descriptor, so she can create shares with its commitments."""
    split = team.split('db')
    real = list(split.handles)
    policy = split.call(0, 'policy')['policy']

    def imitate(position):
        commitment = split.descriptor['vaults'][position]['statement']['statement']['commitment']
        created = team.ann.call(split.vault(position), 'keys', {
            'type': 'raw_share', 'policy': policy, 'commitment': commitment, 'generation': 0,
            'share': encode(b'\1' * 97), 'tag': encode(bytes(32))})
        split.handles[position] = created['statement']['statement']['handle']
        split.call(position, 'activate', {})
        return position
    position = imitate(split.position_at(1))
    refused('a later share with the same commitment gets no card', 'share-cards', split.step, position, 'open')
    team.lose(0)  # The other vaults restart for the new configuration.
    refused('not after a restart either', 'share-cards', split.step, position, 'open')
    refused('nor does one that was created at a successor', 'share-cards', split.step, imitate(split.position_at(0)),
            'open')
    split.handles = real
    done = team.at('ben', 'repair', '--key', 'db')
    ok('they do not hinder the repair', done.returncode == 0 and split.state(split.position_at(0)) == 'active',
       said(done))


def omitted(team):
    """The relay does not tell the other holders that a successor has its share."""
    split, other = team.split('db'), team.split('other')
    team.lose(0, 1)
    first = Run(split, (0, 2, 3, 1))
    refused('an ordinary member is not told that a share is absent', 'denied', first.open, first.c,
            caller=Courier(team, 'agent1', team.endpoints))
    first.deliver(first.seal())
    split.call(first.lost, 'freeze', {})
    run, unrelated = Run(split, (1, 2, 3, 0)), Run(other, (1, 2, 3, 0))
    for what, code, offer in (
            ('that successor cannot be left out', 'ceremony-signature', {}),
            ('the absence of another share does not count', 'ceremony-terms', unrelated.offers[unrelated.c]),
            ('nor does an absence at another vault', 'ceremony-signature', first.offers[first.c])):
        refused(what, code, run.deal, run.a, offers=replaced(run.offers, run.c, offer))
    ok('its freeze reaches the next share', run.deliver(run.seal())['state'] == 'frozen')
    team.hosts[1].kill()
    team.hosts[1].start()
    team.await_vaults()
    ok('a log with a statement of absence is replayed', split.state(run.lost) == 'frozen')


play(lambda: {each.__name__: each for each in (dishonest, states, imitations, omitted)}[sys.argv[1]](Team()), end)
