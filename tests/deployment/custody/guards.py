#!/usr/bin/python3
"""What the custody loop must refuse, because it would lose a key or let one escape."""
import fcntl
import json
import os
import shutil
from subprocess import PIPE

from harness.constellation import (PLEIAD, copies, end, holders, ok, play, pleiad, replace, run, said, start, stop,
                                   vaults, write)
from harness.killing import can_kill, kill


def path(name, suffix=''):
    return f'.pleiad/keys/{name}.key{suffix}'


def replicated(name, n=2, kind='ed25519'):
    pleiad('key', 'create', '--type', kind, '--name', name, '--replicas', str(n))
    return holders(name)


def repair(name, *options):
    return run(PLEIAD, 'repair', '--key', name, *options)


def policy_of(name):
    return json.loads(pleiad('policy', 'render', '--key', name, '--json'))[0]['policy']


def set_policy(name, policy):
    return run(PLEIAD, 'policy', 'set', '--yes', '--key', name, write('policy.json', json.dumps(policy)))


def interrupted_reshare(name):
    """Leaves complete new shares beside the present ones."""
    pleiad('key', 'split', '--name', name, '-k', '2', '-n', '3', input='secret')
    run(PLEIAD, 'key', 'reshare', '--key', name, env=kill('file:remove:*.key.next.journal'))
    return shutil.copy(path(name, '.next'), name + '.next')


def interrupted_split():
    splitting = ('key', 'split', '--name', 'half', '-k', '2', '-n', '3')
    run(PLEIAD, *splitting, input='secret', env=kill('file:write:*.key.journal'))
    for done in repair('half'), run(PLEIAD, 'repair', '--all'):
        ok('a repair reports a split that was killed', done.returncode == 3 and 'half' in said(done)
           and 'repeat `pleiad key split`' in said(done), said(done))
    pleiad(*splitting, input='secret')
    ok('until it is repeated', run(PLEIAD, 'repair', '--all').returncode == 0)


def reshares():
    unused = interrupted_reshare('split')
    with open(path('split')) as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        done = run(PLEIAD, 'key', 'freeze', '--key', 'split')
    ok('a freeze does not claim the shares of a running reshare', done.returncode and 'new shares' in done.stderr,
       said(done))
    os.rename(path('split'), 'aside')
    done = run(PLEIAD, 'key', 'split', '--name', 'split', '-k', '2', '-n', '3', input='another')
    ok("a new key does not inherit an earlier key's reshare", done.returncode and '.next' in done.stderr, said(done))
    os.rename('aside', path('split'))
    ok('the unused shares give the secret', pleiad('key', 'recover', '--key', unused) == 'secret')
    pleiad('key', 'delete', '--key', 'split')
    ok('until the key is deleted', run(PLEIAD, 'key', 'recover', '--key', unused).returncode != 0)


def changes_without_a_witness():
    """Each change misses the second holder, and is then undone through a copy of the descriptor."""
    for name, before, missed, undoing in (('opened', ['freeze'], 'unfreeze', ['freeze']),
                                          ('removed', [], 'delete', ['restore', 'unfreeze'])):
        first, second = replicated(name)
        for verb in before:
            pleiad('key', verb, '--key', name)
        stop(second)
        run(PLEIAD, 'key', missed, '--key', name)
        pleiad('dev', 'up')
        for verb in undoing:
            run(PLEIAD, 'key', verb, '--key', shutil.copy(path(name), 'copy'))
        stop(first)
        repair(name)
        ok(f'a repair does not {missed} while no holder confirms that', copies(name)[1]['state'] == 'frozen',
           copies(name))
        pleiad('dev', 'up')


def former_copies():
    old = replicated('former')[0]
    stop(old)
    pleiad('key', 'replicate', '--key', 'former', '--replace', old)
    done = run(PLEIAD, 'key', 'freeze', '--key', 'former')
    ok('a freeze names a former copy that it misses', done.returncode and old[:8] in done.stderr, said(done))
    pleiad('dev', 'up')
    os.truncate(path('former', '.removed-' + old[:8]), 100)
    done = run(PLEIAD, 'key', 'delete', '--key', 'former')
    ok('a deletion names a damaged list of copies', done.returncode and '.removed-' in done.stderr, said(done))
    replicated('kek', kind='aes256_gcm')
    run('sh', '-c', 'echo text | "$0" wrap --key kek > blob', PLEIAD)
    pleiad('key', 'create', '--type', 'wrapped_blob', '--name', 'blob', '--kek', 'kek', 'blob')
    pleiad('key', 'replicate', '--key', 'kek', '--replace', holders('blob')[0])
    done = repair('kek')
    ok('a former copy that a blob needs is kept', 'wrapped_blob' in done.stdout and 'done:' not in done.stdout,
       said(done))


def lagging_policy():
    first, second = replicated('narrowed')
    policy = policy_of('narrowed')
    policy['vault_profiles']['spare'] = {**min(policy['vault_profiles'].values(), key=str), 'min_svn': 7}
    set_policy('narrowed', policy)
    policy['operations'][0]['allow'] = ['verify']
    stop(first)
    set_policy('narrowed', policy)
    pleiad('dev', 'up')
    stop(second)
    run(PLEIAD, 'profile', 'retire', '--key', 'narrowed', '--yes', 'spare')
    replace(second)
    done = repair('narrowed')
    ok("a lagging replica's policy is not spread", done.returncode and holders('narrowed') == [first, second],
       said(done))


def outdated_descriptor():
    lost = replicated('restored')[0]
    shutil.copy(path('restored'), 'backup')
    pleiad('dev', 'up', '--drop', str(vaults()[lost]['number']))
    pleiad('repair', '--key', 'restored')
    shutil.copy('backup', path('restored'))
    done = repair('restored')
    ok('a descriptor from a backup gets no replica beyond the limit',
       'KEY_EXISTS' in done.stdout and 'done:' not in done.stdout, said(done))


def moved_key():
    source = replicated('moved')[0]
    target = min(v for v, about in vaults().items() if v not in holders('moved') and about['tee'] == 'sim-sgx')
    done = run(PLEIAD, 'key', 'hand-over', '--all', '--from', 'deadbeef', '--to', target)
    ok('a hand-over from an unknown vault fails', done.returncode and 'no vault deadbeef' in done.stderr, said(done))
    os.mkdir('old')
    old = shutil.copy(path('moved'), 'old')
    pleiad('key', 'hand-over', '--key', 'moved', '--from', source, '--to', target)
    os.rename(path('moved'), 'new')
    with open(shutil.copy(old, path('moved'))) as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        deletion = start(PLEIAD, 'key', 'delete', '--key', path('moved'), stderr=PIPE, stdout=PIPE, text=True)
        deletion.stderr.readline()  # it has read the descriptor, and names the key that the file belongs to
        os.rename('new', path('moved'))
    ok('a deletion that a hand-over overtakes is refused', 'has moved' in deletion.stderr.read() and deletion.wait())
    done = run(PLEIAD, 'key', 'freeze', '--key', old)
    ok('a freeze with an old descriptor names the active copy', done.returncode and target[:8] in done.stderr,
       said(done))


def profile_names():
    """A replaced witness changes the configuration, which a repair writes into the vault profiles."""
    home = ('--dir', 'witnessed')
    try:
        pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--witnesses', *home)
        pleiad('key', 'create', '--type', 'ed25519', '--name', 'named', '--replicas', '4', *home)
        before = json.loads(pleiad('policy', 'render', '--key', 'named', '--json',
                                   *home))[0]['policy']['vault_profiles']
        pleiad('dev', 'up', '--replace', '2', *home)
        pleiad('repair', '--key', 'named', *home)
        after = json.loads(pleiad('policy', 'render', '--key', 'named', '--json', *home))[0]['policy']['vault_profiles']
        ok('a repair keeps the names of vault profiles', after != before and list(after) == list(before), after)
    finally:
        run(PLEIAD, 'dev', 'down', *home)


def refused_vault():
    other, = (v for v, about in vaults().items() if about['tee'] == 'sim-snp')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'model', '--replicas', '2')
    policy = policy_of('model')
    policy['vault_profiles'] = {k: v for k, v in policy['vault_profiles'].items() if v['tee'] == 'sim-sgx'}
    policy['operations'][0]['allow'] = ['export']
    del policy['lifecycle'], policy['salt'], policy['principals']['owner']['me']['spki_sha256']
    stop(other)
    pleiad('key', 'split', '--name', 'picky', '-k', '2', '-n', str(len(vaults()) - 1),
           '--policy', write('policy.json', json.dumps(policy)), input='secret')
    pleiad('dev', 'up', '--drop', str(vaults()[holders('picky')[0]]['number']))
    done = repair('picky')
    ok('no share goes to a vault that the policy refuses',
       'TRANSFER_PROFILE' in done.stdout and other not in holders('picky'), said(done))


def another_caller():
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'young')
    os.rename(path('young'), path('young', '.pending'))
    run('openssl', 'genpkey', '-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', 'other.pem')
    refused = repair('young', '--identity', 'other.pem')
    ok('only the owner settles an interrupted creation', 'only the owner' in said(refused)
       and repair('young').returncode == 0 and os.path.exists(path('young')), said(refused))


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '5', '--tee',
           'sgx,sgx,sgx,sgx,snp')
    if can_kill('an interrupted split and reshare', ok):
        interrupted_split()
        reshares()
    refused_vault()
    moved_key()
    for case in changes_without_a_witness, former_copies, another_caller, lagging_policy, outdated_descriptor:
        case()
    profile_names()


play(test, end)
