#!/usr/bin/python3
"""A backup that is taken while Cy contests names restores their pinned keys, also for folders that never knew them."""
import json
import os
import struct
import subprocess

from harness.disaster import (BEN, ann, deploy, desks, end, fresh_desk, lose, ok, play, read, recover, recovers, said,
                              signature, vaults)


def overwrite(name, payload):
    subprocess.run([os.environ['OVERWRITE_RECORD'], desks.folder('cy'), name], input=payload, check=True)


def record_of(descriptor):
    parts = b'key', read(descriptor).encode()
    return struct.pack('>Q24x', 1000) + b''.join(struct.pack('>I', len(part)) + part for part in parts)


def test():
    dee, eli, fay = deploy()
    for name in 'replaced', 'emptied':
        desks.does('ben', 'key', 'create', '--type', 'ed25519', '--name', name)
    for name in 'secret', 'reshared':
        desks.does('ben', 'key', 'split', '--name', name, input='the secret of ' + name)
    desks.does('ben', 'key', 'reshare', '--key', 'reshared')
    public = {name: desks.does('ben', 'key', 'public', '--key', name) for name in ('replaced', 'emptied')}
    desks.does('cy', 'key', 'create', '--type', 'ed25519', '--name', 'replaced', '--descriptor', 'replaced.key')
    desks.does('cy', 'key', 'split', '--name', 'secret', '--descriptor', 'secret.key', input='chosen')
    for name in 'replaced', 'secret':
        overwrite(name, record_of(name + '.key'))
    overwrite('emptied', b'junk')
    desks.does('ben', 'constellation', 'backup', 'backups')

    lose(list(vaults()), dee, fay)
    recover(dee)
    recover(fay)
    done = ann('constellation', 'confirm', '--force', *BEN)
    ok('the restore is confirmed', done.returncode == 0, said(done))
    folder = fresh_desk('laptop')
    for name, genuine in public.items():
        found = desks.at(folder, 'key', 'public', '--key', name)
        ok(f'the name "{name}" has its key again', found.stdout == genuine and signature(name, 'ben'), said(found))
    for name in 'secret', 'reshared':
        ok(f'and "{name}" its secret', recovers(name, 'ben') and read(f'{desks.folder("ben")}/keys/{name}.key')
           == (desks.at(folder, 'key', 'list') and read(f'{folder}/keys/{name}.key')))
    done = ann('repair', '--all')
    advice = json.loads(ann('status', '--json').stdout)['advice']
    ok('all are pinned', not [piece for piece in advice if 'the name is' in piece['text']], said(done), advice)


play(test, end)
