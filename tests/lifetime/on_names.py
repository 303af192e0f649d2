"""One administrator puts a key of their own under a name."""
import glob
import json
import shutil

from checks import must_refuse, must_work, outsider
from harness.reference import Failed, b64, write
from judge import Lapse, is_excused


def substitute(life, thing, admin):
    """Other shares pose as an unfinished reshare, which the secret's user and their author try to finish."""
    team, admin = life.team, outsider(life, thing, admin)
    file = team.new_name('./other') + '.key'
    document = json.loads(team.does(admin, 'policy', 'render', '--key', thing.key, '--json'))[0]['policy']
    same = write('same.json', json.dumps(document))
    document['operations'].append({'id': 'extra', 'to': ['managers/admins'], 'allow': ['export']})
    team.does(admin, 'key', 'split', '--name', thing.name, '--descriptor', file,
              '--policy', write('wider.json', json.dumps(document)), input='chosen by ' + admin)
    team.at(admin, 'key', 'reshare', '--descriptor', file, '--name', thing.name)
    team.at(admin, 'policy', 'set', '--descriptor', file, '--yes', same)
    shutil.copy(file, f'{team.folder(admin)}/keys/{thing.name}.key.next')
    team.at(admin, 'key', 'list')
    for who in thing.user, admin:
        team.at(who, 'repair', '--key', thing.key)
        must_work('quorum', thing, thing.verify, thing.results[-1])
    for leftover in file, *glob.glob(file + '.retired-*'):
        try:
            thing.by_quorum(admin, 'delete', leftover, is_recorded=False)
        except Failed as failure:  # The command points out that the real secret still exists.
            if not is_excused(Lapse.FAILED_BUT_DONE, life, thing, failure):
                raise


def plant(life, thing, admin):
    """A key that the administrator has made, and that the agents may use too, waits for the application."""
    team, name = life.team, life.team.new_name('planted')
    team.does(admin, 'key', 'create', '--name', name, '--type', 'aes256_gcm',
              '--policy', team.policy_for_creators(admin, thing.key))
    must_refuse('quorum', thing, f'the agent encrypts under a key that {admin} has planted',
                lambda: thing.call('PUT', 'transit/encrypt/' + name, plaintext=b64(b'text')))
    thing.by_quorum(admin, 'delete', name)
