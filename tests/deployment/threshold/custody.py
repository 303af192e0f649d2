#!/usr/bin/python3
"""Threshold keys in the custody loop: members that are down, lost, replaced and returning."""
import os
import shutil
import signal
import sys

from joint_keys import (MESSAGE, PLEIAD, Agent, Application, Key, both, end, forget_all, ok, play, pleiad, refused,
                        replace, run, said, stop, stray_files, vaults, write)


def creation():
    for options, code in (('p384', 'THRESHOLD_TYPE'), ('ed25519 --exportable', 'KEY_THRESHOLD'),
                          ('ed25519 -n 7', 'SPLIT_FEW'), ('ed25519 --diversity vendor:3', 'SPLIT_FEW'),
                          ('ed25519 --replicas 2', 'CALL_ARGUMENT'), ('aes256_gcm -n 2', 'SUBKEY_PARAMS')):
        done = run(PLEIAD, 'key', 'create', '--name', 'no', '--threshold', '2', '--type', *options.split())
        ok(f'{options} is refused', refused(done, code), said(done))
    key = Key('diverse', 'ed25519', '-n', '2', '--diversity', 'vendor:2')
    ok('members run on the TEEs of two vendors', {vaults()[v]['number'] % 2 for v in key.members()} == {0, 1})
    done = run(PLEIAD, 'key', 'create', '--name', 'diverse', '--type', 'ed25519', '--threshold', '2')
    ok('a name is not given twice', done.returncode and key.works(), said(done))
    ok('nothing is left of the refusals', not stray_files(), stray_files())


def outages():
    keys = both('down', '-n', '5')
    application = Application(Agent('agent'), ciphers=['down-wrap'], signers=['down-sign'])
    ok('an application uses both', application.goes_on(), application.failures[:2])
    silent = next(v for v in keys[0].members() if v in keys[1].members())
    os.kill(vaults()[silent]['vault_pid'], signal.SIGSTOP)
    ok('a silent member is passed over', all(key.works() for key in keys) and application.goes_on(),
       application.failures[:2])
    stop(silent)
    ok('so is one that is down', all(key.works() for key in keys) and application.goes_on(), application.failures[:2])
    done = keys[0].call('key', 'rotate', '--fresh')
    ok('a fresh rotation needs every member', refused(done, 'THRESHOLD_FEW') and silent[:8] in done.stderr, said(done))
    pleiad('dev', 'up')
    for key in keys:
        pleiad('key', 'rotate', '--key', key.name)
        done = key.reshare('--replace', silent)
        ok(f'{key.name} is rotated and reshared under load', done.returncode == 0 and key.works()
           and silent not in key.members() and application.goes_on(), said(done), application.failures[:2])
    ok('the agent ends cleanly', application.end())
    key = Key('few', 'aes256_gcm')
    for vault in key.members()[:2]:
        stop(vault)
    ok('two of four unwrap, and do not wrap', key.opens(key.blob) and not key.wrapped())
    stop(key.members()[2])
    done = key.call('unwrap', write('blob', key.blob))
    ok('one does neither', refused(done, 'THRESHOLD_FEW') and key.members()[2][:8] in done.stderr, said(done))
    pleiad('dev', 'up')


def changes():
    key, cipher = both('change')
    stale = shutil.copy('.pleiad/keys/change-sign.key', 'stale.key')
    ok('a refresh keeps the public key', 'generation 2' in key.reshare().stdout and key.is_whole())
    ok('a descriptor from before it still works',
       key.has_signed(run(PLEIAD, 'sign', '--json', '--key', stale, write('message', MESSAGE))))
    ok('the threshold rises', '3-of-5' in key.reshare('--threshold', '3', '-n', '5').stdout and key.is_whole(5))
    done = key.reshare('-k', '2', '-n', '3')
    ok('the owner says who leaves', done.returncode and '--replace' in done.stderr, said(done))
    leaving = key.members()[:2]
    done = key.reshare('-k', '2', '-n', '3', '--replace', leaving[0], '--replace', leaving[1])
    ok('and it falls', '2-of-3' in done.stdout and key.is_whole(3) and not set(leaving) & set(key.members()),
       said(done))
    ok('an encryption key keeps its sizes', refused(cipher.reshare('-n', '5'), 'SUBKEY_RESHARE'))
    for k in key, cipher:
        source, target = k.members()[0], k.spare()
        move = ['key', 'hand-over', '--from', source, '--to', target]
        done = k.call(*move)
        ok(f'a member of {k.name} is handed over', '1 moved' in done.stdout and k.members()[0] == target
           and k.is_whole(len(k.members())), said(done))
        ok('which can be repeated', '1 already' in k.call(*move).stdout)
    done = cipher.reshare('--replace', cipher.members()[1], '--to', source)
    ok("a machine gets no second member's subkeys", refused(done, 'SUBKEY_MACHINE') and cipher.is_whole(), said(done))
    done = cipher.reshare('--replace', target, '--to', source)
    ok('but may return to its own place', done.returncode == 0 and cipher.is_whole(), said(done))
    ok('no stray file is left', not stray_files(), stray_files())


def states():
    key = Key('state', 'ed25519')
    missed = key.members()[0]
    stop(missed)
    key.call('key', 'freeze')
    pleiad('dev', 'up')
    ok('a freeze that one member has missed stops the key', not key.works())
    ok('a frozen key is not reshared', refused(key.reshare(), 'STATE'))
    ok('it works again when unfrozen', key.call('key', 'unfreeze').returncode == 0 and key.is_whole())
    key.call('key', 'delete')
    ok('a deleted key does not sign', not key.works())
    key.call('key', 'restore')
    ok('a restored one does', key.call('key', 'unfreeze').returncode == 0 and key.is_whole())


def outdated():
    key = Key('grown', 'ed25519')
    write('grown.pub', pleiad('key', 'public', '--key', key.name))
    old = ['--key', shutil.copy('.pleiad/keys/grown.key', 'old.key')]
    pleiad('key', 'reshare', '--key', key.name, '-n', '6')
    done = run(PLEIAD, 'key', 'allow', *old, '--to', 'grown.pub', '--op', 'sign', '--yes')
    ok('an outdated descriptor changes no policy',
       done.returncode and 'other members' in said(done) and key.is_whole(6),
       said(done))
    done = run(PLEIAD, 'key', 'freeze', *old)
    ok('but its freeze reaches every member', done.returncode == 0 and not key.works(), said(done))
    ok('which the newest one undoes', key.call('key', 'unfreeze').returncode == 0 and key.is_whole(6))
    done = run(PLEIAD, 'key', 'delete', *old)
    ok('so does its deletion', done.returncode == 0 and not key.works(), said(done))


def absence():
    key = Key('absent', 'ed25519')
    away = key.members()[:2]
    stop(away[0])
    done = key.reshare()
    ok('a refresh names the member that is down', done.returncode and away[0][:8] in done.stderr, said(done))
    stop(away[1])
    without = ['--replace', away[0], '--replace', away[1]]
    done = key.reshare(*without)
    ok('two of four do not reshare', refused(done, 'RESHARE_QUORUM') and key.works(), said(done))
    ok('which may pass, since their vaults may return', done.returncode == 3, done.returncode)
    done = key.reshare(*without, '--force')
    ok('unless the owner forces it, and hears who can still sign',
       done.returncode == 0 and all(v[:8] in done.stderr for v in away) and key.works(), said(done))
    pleiad('dev', 'up')
    done = key.call('repair')
    ok('a repair deletes their shares when they return',
       done.returncode == 0 and all(v[:8] in done.stdout for v in away) and key.is_whole(), said(done))
    done = key.reshare('--replace', key.members()[0], '--to', away[0])
    ok('and one can be a member again', done.returncode == 0 and key.is_whole(), said(done))


def losses():
    forget_all()
    keys = both('lost', '-n', '4')
    shared = [v for v in keys[0].members() if v in keys[1].members()]
    replace(shared[0])
    done = run(PLEIAD, 'repair', '--all')
    ok('a repair replaces a lost member', '2 repaired' in done.stdout and all(k.is_whole() for k in keys), said(done))
    lost = [v for v in keys[0].members() if v in keys[1].members()][:2]
    for vault in lost:
        replace(vault)
    done = run(PLEIAD, 'repair', '--all')
    ok('and two at once', '2 repaired' in done.stdout and all(k.is_whole() for k in keys), said(done))
    ok('it names those, since they could still use the key', all(v[:8] in done.stdout for v in lost), said(done))
    for vault in keys[0].members()[:3]:
        replace(vault)
    done = keys[0].call('repair')
    ok('with one member left, it reports the loss', done.returncode and 'RECOVER_FEW' in done.stdout, said(done))


def many():
    """With witnesses, each replacement also changes the configuration that the policies name."""
    keys = [key for i in range(int(sys.argv[2]) // 2) for key in both(f'many{i}')]
    for _ in range(3):
        replace(min(vaults(), key=lambda v: vaults()[v]['number']))
        done = run(PLEIAD, 'repair', '--all')
        ok('a repair follows a replacement', done.returncode == 0 and f'{len(keys)} repaired' in done.stdout,
           said(done)[-900:])
    ok('every key is as it was', all(key.works() for key in keys))
    source = min(vaults())
    pleiad('dev', 'up', '--add', '1')
    done = run(PLEIAD, 'key', 'hand-over', '--all', '--from', source, '--to', keys[0].spare())
    ok('a vault is drained', f'{len(keys)} moved' in done.stdout and all(key.is_whole() for key in keys[:8]),
       said(done)[-900:])


def test():
    if '--long' in sys.argv:
        pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--witnesses', '--tee', 'sgx,snp')
        return many()
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '6', '--tee', 'sgx,snp')
    for part in creation, outages, changes, states, outdated, absence, losses:
        part()


play(test, end)
