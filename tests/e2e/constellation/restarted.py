#!/usr/bin/python3
"""`constellation add` keeps a member that it is asked to add, while that vault still waits for its witnesses."""
import json

from harness.reference import Reference, end, ok, play, said, skip, until
from harness.simulator_control import IS_SIMULATED, arm, end_faults
from harness.vault_host import Host

SOON_S, NEVER_S = 40, 3600
UNREACHABLE = 3


def vaults(team):
    return json.loads(team.at('ann', 'constellation', 'status', '--json').stdout)['vaults']


def ids(team):
    return [vault['vault_id'] for vault in vaults(team)]


def all_serve(team):
    return until(lambda: {vault['state'] for vault in vaults(team)} == {'serving'})


def restart_without_witnesses(team, host, seconds):
    """The vault does not reach its peers for so long, while the administrator reaches all of them."""
    host.kill()
    for peer in team.hosts:
        if peer is not host:
            arm(f'partition on={peer.node} from={host.node} for={1000 * seconds}')
    host.start()


def add(team, *words):
    return team.at('ann', 'constellation', 'add', '--yes', *words, *team.quorum())


def test():
    if not IS_SIMULATED:
        return skip('a vault that waits for its witnesses', 'it needs the simulator')
    team = Reference()
    team.take_over_hosts()
    ok('all vaults serve at first', all_serve(team))
    host, spare = team.hosts[1], Host(5)
    own, before = host.endpoint, ids(team)
    for what, seconds, words, status, count in [
            ('it is added again', SOON_S, [own], 0, 4),
            ('it is to replace itself', SOON_S, [own, '--replace', own], 0, 4),
            ('a new vault is added with it', SOON_S, [own, spare.endpoint], 0, 5),
            ('the others could do without it', SOON_S, [own, '--replace', own], 0, 5),
            ('it is named by its id', SOON_S, [own, '--replace', before[1]], 0, 5),
            ('it waits for longer than the command', NEVER_S, [own, '--replace', own, '--wait', '5'], UNREACHABLE, 5)]:
        restart_without_witnesses(team, host, seconds)
        was_waiting = vaults(team)[1]['state'] == 'waiting'
        done = add(team, *words)
        end_faults()
        now = ids(team)
        ok(f'a waiting vault stays if {what}', was_waiting and done.returncode == status and now[:4] == before and
           len(now) == count and all_serve(team), was_waiting, done.returncode, said(done))
        team.hosts += [spare] * (count > len(team.hosts))

    for lost in team.hosts[2:]:
        lost.switch_off()
    host.kill()
    host.start()
    new = [Host(6 + n, lost.endpoint).endpoint for n, lost in enumerate(team.hosts[2:])]
    done = add(team, own, *new, *(word for endpoint in (own, *new) for word in ('--replace', endpoint)))
    ok('it also stays if it waits because the quorum is lost', done.returncode == 0 and '2 survive' in said(done) and
       before[1] in ids(team) and all_serve(team), said(done))


play(test, end)
