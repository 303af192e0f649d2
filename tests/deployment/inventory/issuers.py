#!/usr/bin/python3
"""Before older vaults are updated or replaced, the commands name the keys whose quorum changes."""
import hashlib
import json
import os
import pathlib
import subprocess
import sys
import threading

from harness.constellation import stop, vaults
from harness.reference import HOME, PLEIAD, WithVaults, end, install, ok, play, refused, said, works, write

WARNING = 'newer vaults count its owners of one OIDC issuer as one'
UNCHECKED = 'it is unknown whether all data owners'
IN_TEAM = sys.argv[1] == 'team'


class SoleOwner(WithVaults):
    def set_up(self, vaultd):
        self.program = install('bin', PLEIAD, vaultd)
        self.does('ann', 'dev', 'up', '--sole-owner', '--vaults', '4')

    def approval(self, *change):
        return ()


def create(team, name, issuers, quorum, is_private=False):
    """The owners are Ann and one subject for each of the issuers."""
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', name)
    policy = json.loads(team.does('ann', 'policy', 'show', '--key', name, '--json'))[0]['policy']
    owners = policy['principals']['owner']
    if owners.pop('team', None):
        spki = subprocess.check_output(['openssl', 'pkey', '-in', HOME + '/identity.pem', '-pubout', '-outform', 'DER'])
        owners['me'] = {'kind': 'key', 'spki_sha256': hashlib.sha256(spki).hexdigest()}
    for i, issuer in enumerate(issuers):
        owners[f'o{i}'] = {'kind': 'oidc', 'issuer': f'https://{issuer}.example', 'sub': str(i)}
    policy['owner_quorum'] = quorum
    if is_private:
        policy['lifecycle']['unlock'] = {'team': policy['vault_profiles']['team']['team']}
        for guard in policy['staging'], *policy['mutability'].values():
            guard['by'] = ['owner/*']
        for rule in policy['operations']:
            rule['allow'].remove('read_policy')
    change = 'policy', 'set', '--key', name, write(name + '.json', json.dumps(policy)), '--yes'
    team.does('ann', *change, *team.approval('ann', *change))


def after_a_wait(team, vault):
    stop(vault)
    restart = threading.Timer(30, team.does, ('ann', 'dev', 'up'))
    restart.start()
    update = 'constellation', 'update', '--measurement', 'ab' * 32, '--run', 'false', *team.quorum()
    done = team.at('ann', *update)
    restart.join()
    refused('an update that first waits for a vault is checked too', done, 'update no further host', 'waiting for',
            'could lose their quorum', 'reboot no host')
    refused('its repetition also says that the build is accepted', team.at('ann', *update), 'reboot no host')


def test():
    def warned():
        return [piece['text'].partition(':')[0] for piece in team.status()['advice'] if WARNING in piece['text']]

    def update(*options):
        return team.at('ann', 'constellation', 'update', '--measurement', 'ab' * 32, '--out', team.new_name('request'),
                       *options)

    def postponed(name, *causes):
        done = update()
        ok(name, done.returncode == 3 and all(text in done.stderr for text in (UNCHECKED, *causes)), said(done))

    team = (WithVaults if IN_TEAM else SoleOwner)(os.environ['OLDER_VAULTD'])
    create(team, 'shared', 'aa', 2)
    create(team, 'separate', 'ab', 2)
    create(team, 'unanimous', 'aa', 3)
    create(team, 'anyone', 'aa', 1, is_private=IN_TEAM)
    ok('current vaults get no warning', warned() == [])
    listed = vaults()
    if IN_TEAM:
        fading = pathlib.Path(f'{HOME}/vault-1/older.fading')
        fading.touch()
        postponed('a vault that stops serving during the check postpones an update')
        fading.unlink()
        ok('without a warning', UNCHECKED not in works('current vaults are updated', update()))
        subprocess.run([os.environ['OVERWRITE_RECORD'], HOME, 'damaged'], input=b'no descriptor', check=True)
        ok('which a damaged record gets', UNCHECKED in works('although it stops no update', update()))
        team.does('ann', 'repair', '--give-up', '--key', 'damaged')
    for vault in listed.values():
        pathlib.Path(f'{HOME}/vault-{vault["number"]}/older').touch()
    ok('with older ones, the status names only the key whose quorum changes', warned() == ['shared'], warned())
    if IN_TEAM:
        refused('their update is refused', update(), 'shared: ' + WARNING, 'pleiad policy set')
        works('unless it is forced', update('--force'))
        busy = [pathlib.Path(f'{HOME}/vault-{vault["number"]}/older.busy') for vault in listed.values()]
        for marker in busy:
            marker.touch()
        postponed('a policy that no vault serves postpones it', 'shared: its policy could not be read')
        for marker in busy:
            marker.unlink()
            ok('any one vault suffices for the check', warned() == ['shared'])
            marker.touch()
        mute = [marker.rename(marker.with_suffix('.mute')) for marker in busy]
        postponed('so do records that cannot be listed')
        done = update('--force')
        ok('a forced update only warns of that', done.returncode == 0 and UNCHECKED in done.stderr, said(done))
        for marker in mute:
            marker.unlink()
        done = team.at('ben', 'constellation', 'update', '--measurement', 'ab' * 32, '--out', team.new_name('request'))
        ok('an administrator who may not read the policies is warned', 'you may not read' in said(done), said(done))
        after_a_wait(team, min(listed))
    done = team.at('ann', 'constellation', 'remove', min(listed), '--force')
    ok('a removal names the key too', 'shared: ' + WARNING in said(done), said(done))


play(test, end)
