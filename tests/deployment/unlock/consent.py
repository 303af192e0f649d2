#!/usr/bin/python3
"""A vault that its team can open takes only keys that accept this. A sealed vault takes the others."""
import json
import os
import shutil

from harness.updates import REBOOT, new_build, status, update

from harness.desks import at, does, end, ok, play, pleiad, policy_file, policy_of, read, refused, said, vaults, write


def create(name, policy, *options):
    return at('ann', 'key', 'create', '--type', 'ed25519', '--name', name, '--replicas', '1', '--policy',
              policy_file(policy), *options)


def ways(name):
    return pleiad('key', 'verify-attestation', '--json', write('attestation', pleiad('key', 'attest', '--key', name)))


def offline_import(team):
    """Only a sole owner can prepare one, so Sol's folder lists the team's vaults."""
    def seal(offer):
        return at('sol', 'import', 'seal', '--offer', offer, '--out', 'parcel', input='ab' * 32)

    does('sol', 'identity', 'new', '--no-passphrase')
    shutil.copytree('.pleiad/authority', 'sol/authority')
    shutil.copy('.pleiad/vaults', 'sol')
    shutil.copy('.pleiad/vaults.profile', 'sol')
    prepare = 'sol', 'import', 'prepare', '--type', 'ed25519', '--name', 'imported', '--threshold', '1'
    does(*prepare, '--out', 'plain.offer')
    refused('an offline import needs a policy that accepts the team', seal('plain.offer'), 'UNLOCK_POLICY')
    ok('nothing is sealed without one', not os.path.exists('parcel'))
    policy = json.loads(read('plain.offer'))['terms']['policy']
    policy.setdefault('lifecycle', {})['unlock'] = {'team': team}
    does(*prepare, '--policy', policy_file(policy), '--out', 'consenting.offer')
    done = seal('consenting.offer')
    ok('with one, the key is sealed', done.returncode == 0 and os.path.exists('parcel'), said(done))


def test():
    pleiad('team', 'init', 'ann', '--threshold', '1', '--no-passphrase')
    pleiad('dev', 'up')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'model')
    model = policy_of('model')
    team = model['vault_profiles']['team']['team']
    pinned = {**model, 'vault_profiles': {'first': json.loads(read('.pleiad/vaults.profile'))}}
    refused('a policy that pins its builds is refused', create('pinned', pinned), 'UNLOCK_POLICY')
    refused("so is one that accepts another team's ways",
            create('pinned', {**pinned, 'lifecycle': {'unlock': {'team': 'ab' * 32}}}), 'UNLOCK_POLICY')
    pleiad('identity', 'new', '--out', 'lea.pem')
    guarded = json.loads(pleiad('policy', 'new', 'signing', '--approver', 'lea=lea.pem.pub'))
    done = create('guarded', guarded)
    ok('a generated policy with approvers accepts updates', done.returncode == 0, said(done))
    del guarded['lifecycle']['unlock'], guarded['mutability']['transfer']
    refused("naming the team's builds is not enough where a hand-over needs approval", create('approved', guarded),
            'UNLOCK_POLICY')
    done = create('consenting', {**pinned, 'lifecycle': {'unlock': {'team': team}}})
    ok('lifecycle.unlock accepts them', done.returncode == 0, said(done))
    ok('the policy says so', 'may open its vaults with a new build' in
       pleiad('policy', 'render', 'policy.json'))
    ok('and so does the attestation', 'update_vault' in ways('consenting'), ways('consenting'))
    refused('a later policy cannot take that back while the key is there',
            at('ann', 'policy', 'set', '--yes', '--key', 'model', policy_file(pinned)), 'UNLOCK_POLICY')
    refused('a threshold above that of the peers is refused',
            at('ann', 'key', 'split', '--name', 'db', '-k', '4', '-n', '4', input='secret'), 'UNLOCK_THRESHOLD')
    offline_import(team)

    pleiad('dev', 'up', '--add', '2', '--sealed')
    sealed = list(vaults())[4]
    ok('status shows which vaults are sealed', [v['opened_by'] for v in status()] == ['peers'] * 4 + ['seal only'] * 2)
    done = create('pinned', pinned, '--vault', sealed)
    ok('a sealed vault takes the key', done.returncode == 0 and 'update_vault' not in ways('pinned'), said(done))
    fixed = {**pinned, 'mutability': {k: v for k, v in pinned['mutability'].items() if k != 'vault_profiles'}}
    create('fixed', fixed, '--vault', sealed).check_returncode()
    widened = {**policy_of('fixed'), 'lifecycle': {**fixed['lifecycle'], 'unlock': {'team': team}}}
    refused('where the builds are immutable, lifecycle.unlock cannot be added',
            at('ann', 'policy', 'set', '--yes', '--key', 'fixed', policy_file(widened)), '`vault_profiles`: nobody')
    refused('a pinned key cannot be handed over to an unlockable one',
            at('ann', 'key', 'hand-over', '--key', 'pinned', '--from', sealed, '--to', list(vaults())[0]),
            'UNLOCK_POLICY')
    done = at('ann', 'sign', '--key', 'pinned', '--json', input='text')
    ok('its own vault refuses that, so no parcel leaves and the key still works', done.returncode == 0, said(done))
    new_build()
    before = pleiad('team', 'show')
    done = update('--build', 'next.profile', '--run', REBOOT, signer=None)
    refused('an update of a sealed vault is refused before anything changes', done, 'would destroy it')
    ok('the roster too', pleiad('team', 'show') == before and 'updating' not in done.stderr)

    pleiad('key', 'split', '--name', 'db', '-k', '4', '-n', '6', input='secret')
    pleiad('dev', 'up', '--drop', '6')
    done = at('ann', 'drill', '--key', 'db')
    ok('with fewer vaults, a drill shows the effective threshold', 'effective threshold is 3' in done.stdout,
       said(done))


play(test, end)
