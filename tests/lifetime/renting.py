"""A vault moves to a cloud provider."""
import json

import on_hosts
from user_model import Violation
from harness.rented import PROVIDER, Rented

OBJECTIONS = {2: 'keys of the default threshold alone', 3: 'another provider, or give --force'}  # of four vaults


def rent(life, thing, admin):
    """Replaces one of the team's own hosts. Giving the provider a majority must need --force."""
    team = life.team
    old = next(host for host in on_hosts.victims(life, thing, len(team.hosts)) if not host.provider)
    new = Rented(team, admin)
    evidence = json.loads(team.does(admin, 'vault', 'status', '--json', new.endpoint))['evidence']
    options = '--measurement', evidence['main_measurement']
    hosted = 1 + sum(bool(host.provider) for host in team.hosts)
    if hosted in OBJECTIONS:  # Without a second signature, the command changes nothing.
        done = team.at(admin, 'constellation', 'add', '--yes', new.endpoint, '--replace', old.endpoint, *options)
        if OBJECTIONS[hosted] not in done.stderr:
            raise Violation('status', None, f'{PROVIDER} gets {hosted} vaults without an objection: {done.stderr}')
    options += ('--force',) * (2 * hosted > len(team.hosts))
    for other in team.admins if hosted == 1 else ():
        if other != admin:
            team.join(other, admin)  # Only an invitation gives them the root of the new enrolment authority.
    accepting = ('--force',) * (hosted > 1)  # The signer accepts that the provider may get k shares of a secret.
    on_hosts.exchange(life, admin, [old], [new], options, approving=('--tpm', new.tpm, *accepting))
    on_hosts.finish_exchange(life, admin, 1)
