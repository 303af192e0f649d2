#!/usr/bin/python3
"""The second signer of a succession checks which secrets the successor's cloud provider could then read."""
import json
import os
import sys

from harness.constellation import holders
from harness.reference import Reference, end, ok, play, refused, until, works
from harness.rented import Rented
from harness.vault_host import Host


def vaults(team):
    until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    return {vault['vault_id']: vault['endpoint']
            for vault in json.loads(team.does('ann', 'constellation', 'status', '--json'))['vaults']}


def measurement(team, host):
    return json.loads(team.does('ann', 'vault', 'status', '--json', host.endpoint))['evidence']['main_measurement']


def replace(team, old, new, *options, how='--replace'):
    return team.at('ann', 'constellation', 'add', '--yes', new.endpoint, how, old,
                   '--measurement', measurement(team, new), *options)


def request(team, old, new, *options, **more):
    file = team.new_name('request')
    done = replace(team, old, new, '--out', file, *options, **more)
    assert os.path.exists(file), done.stderr
    return file, '--yes', '--tpm', new.tpm


def test():
    def sign(asked):
        return team.at('ben', 'approval', 'sign', *asked)

    team = Reference()
    team.take_over_hosts()
    own = vaults(team)
    team.does('ann', 'key', 'split', '--name', 'pair', '-k', '2', '-n', '3', input='a secret')
    first, second, third = holders('pair', team.folder('ann'))
    spare, = own.keys() - {first, second, third}
    works('one share goes to the provider', replace(team, first, Rented(team, 'ann'), *team.quorum()))
    team.does('ann', 'repair', '--all')
    team.join('ben')

    new = Rented(team, 'ann')
    works('a successor there that gets no share is signed', sign(request(team, spare, new)))
    exposure = 'aws could get enough shares to read pair'
    refused('one that would get a second share is refused', replace(team, second, new, *team.quorum()), exposure)
    asked = request(team, second, new, '--force')
    refused('by the second signer too', sign(asked), exposure, 'another provider')
    refused('by pleiad approve too', team.at('ben', 'approve', *asked), exposure)
    new.kill()
    refused('the requester cannot hide the provider by stopping that vault', sign(asked), exposure, 'not be verified')
    new.start()
    said = works('the signer can accept the exposure', team.at('ben', 'approve', *asked, '--force'))
    ok('and is told of it', exposure in said, said)

    vaults(team)
    team.does('ann', 'repair', '--all')
    ok('a repair still avoids the provider if it can', spare in holders('pair', team.folder('ann')))
    team.does('ann', 'key', 'reshare', '--key', 'pair', '-n', '4')
    next(host for host in team.hosts if host.endpoint == own[third]).kill()
    works('a lost host is replaced at a provider that can read the secret anyway',
          sign(request(team, third, Rented(team, 'ann'), '--force')))


def in_turn():
    """A successor counts from the moment when it is signed, although its predecessor still has the share."""
    team = Reference()
    team.take_over_hosts()
    team.does('ann', 'key', 'split', '--name', 'pair', '-k', '2', '-n', '3', input='a secret')
    first, second, _ = holders('pair', team.folder('ann'))
    works('one holder gets a successor', replace(team, first, Rented(team, 'ann'), *team.quorum(), how='--succeeds'))
    vaults(team)
    team.join('ben')
    asked = request(team, second, Rented(team, 'ann'), '--force', how='--succeeds')
    refused('a second one there is refused', team.at('ben', 'approval', 'sign', *asked), 'enough shares to read pair')


def swap():
    """A provider can keep the share of a vault that leaves, and that share stays valid."""
    team = Reference()
    team.take_over_hosts()
    team.does('ann', 'key', 'split', '--name', 'pair', '-k', '2', '-n', '4', input='a secret')
    first, second, *_ = own = holders('pair', team.folder('ann'))
    works('one share goes to the provider', replace(team, first, Rented(team, 'ann'), *team.quorum()))
    rented, = vaults(team).keys() - set(own)
    team.does('ann', 'repair', '--all')
    team.join('ben')
    home = Host(9)
    asked = request(team, second, Rented(team, 'ann'), home.endpoint, '--replace', rented, '--force',
                    '--measurement', measurement(team, home))
    refused('it cannot exchange that share for another', team.at('ben', 'approval', 'sign', *asked),
            'enough shares to read pair')


play({'in_turn': in_turn, 'swap': swap}.get(sys.argv[-1], test), end)
