#!/usr/bin/python3
"""Changes of the constellation do not take a restarted vault for dead while it still waits for its witnesses."""
import json

from harness.reference import Reference, end, ok, play, said, skip, until
from harness.simulator_control import IS_SIMULATED, arm, end_faults, now
from harness.vault_host import Host

SOON_S, WAIT_S, NEVER_S = 5, 30, 3600
REFUSED, UNREACHABLE = 1, 3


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
    assert [vault['state'] for vault in vaults(team) if vault['endpoint'] == host.endpoint] == ['waiting']


def change(team, *words):
    """Returns the finished command, and its simulated seconds."""
    start = now()
    done = team.at('ann', 'constellation', *words, '--yes', *team.quorum())
    return done, now() - start


def with_quorum(team):
    host, spare = team.hosts[1], Host(5)
    own, other, vault = host.endpoint, team.hosts[0].endpoint, ids(team)[1]
    alias = own.replace('127.0.0.1', 'localhost')
    for what, seconds, words, status, says, count in [
            ('it is added again', SOON_S, ['add', own], 0, 'has not reached its witnesses yet', 4),
            ('it is to replace itself', SOON_S, ['add', own, '--replace', own], 0, '', 4),
            ('it is added under a second name', SOON_S, ['add', alias], REFUSED, 'the same vault as', 4),
            ('a new vault is added with it', SOON_S, ['add', own, spare.endpoint], 0, '', 5),
            ('the others could do without it', SOON_S, ['add', own, '--replace', own], 0, '', 5),
            ('it is named by its id', SOON_S, ['add', own, '--replace', vault], 0, '', 5),
            ('it outlasts --wait', NEVER_S, ['add', own, '--replace', own, '--wait', '5'], UNREACHABLE, '', 5),
            ('only another vault is named', NEVER_S, ['add', other], UNREACHABLE, '', 5)]:
        restart_without_witnesses(team, host, seconds)
        done, took_s = change(team, *words)
        end_faults()
        kept = [(each['vault_id'], each['endpoint']) for each in vaults(team)]
        ok(f'a waiting vault stays if {what}', done.returncode == status and says in said(done) and took_s < WAIT_S and
           (vault, own) in kept and len(kept) == count and all_serve(team), done.returncode, took_s, said(done))
        if count > len(team.hosts):
            team.hosts.append(spare)


def leaving(team):
    for what, seconds, is_retired in ('soon serves', SOON_S, True), ('never serves', NEVER_S, False):
        old, new = team.hosts[-1], Host(team.hosts[-1].number + 1)
        restart_without_witnesses(team, old, seconds)
        done, _ = change(team, 'add', new.endpoint, '--replace', old.endpoint, '--wait', str(3 * SOON_S))
        old.switch_off()
        end_faults()
        team.hosts[-1] = new
        ok(f'a replaced vault that {what} is {"retired" if is_retired else "removed as lost"}',
           done.returncode == 0 and ('serves no more' in said(done)) == is_retired and all_serve(team), said(done))


def without_quorum(team):
    host, vault = team.hosts[1], ids(team)[1]
    for lost in team.hosts[2:]:
        lost.switch_off()
    restart_without_witnesses(team, host, 0)
    named = [host.endpoint, *(Host(10 + lost.number, lost.endpoint).endpoint for lost in team.hosts[2:])]
    done, took_s = change(team, 'add', *named, *(word for endpoint in named for word in ('--replace', endpoint)))
    ok('a vault that waits because the quorum is lost survives', done.returncode == 0 and took_s < WAIT_S and
       '2 survive' in said(done) and vault in ids(team) and all_serve(team), took_s, said(done))


def test():
    if not IS_SIMULATED:
        return skip('a vault that waits for its witnesses', 'a partition needs the simulator')
    team = Reference()
    team.take_over_hosts()
    ok('all vaults serve at first', all_serve(team))
    with_quorum(team)
    leaving(team)
    without_quorum(team)


play(test, end)
