"""Updates of a development team's hosts."""
import json

from harness.desks import PLEIAD, at, key_of, pleiad, read, until, vaults, write
from harness.agents import events

REBOOT = f'"{PLEIAD}" dev update "$PLEIAD_ENDPOINT"'


def status():
    return json.loads(at('ann', 'constellation', 'status', '--json').stdout)['vaults']


def states():
    return [vault['state'] for vault in status()]


def all_serve():
    return until(lambda: set(states()) == {'serving'})


def vault(number):
    return next(v for v in vaults().values() if v['number'] == number)


def logged(number, name):
    return events(read(f'.pleiad/log/vault-{number}.log'), name)


def new_build():
    """Writes next.profile, and returns the measurement on SGX."""
    return json.loads(read(write('next.profile', pleiad('dev', 'build'))))[0]['measurements']['mrenclave'][0]


def update(*options, signer='ben', wait=25):
    return at('ann', 'constellation', 'update', '--wait', str(wait), *options,
              *(['--sign-with', key_of(signer)] if signer else []))


def accepted():
    roster = json.loads(pleiad('team', 'show', '--json'))
    return {value for profile in roster.get('roster', roster)['vault_profiles']
            for values in profile['measurements'].values() for value in values}
