#!/usr/bin/python3
"""Applications keep working while vaults are replaced. The arguments go to the first `pleiad dev up`."""
import json
import os
import sys

from world import PLEIAD, end, ok, play, pleiad, read, run, write


def numbers():
    return {v['vault_id']: v['number'] for v in json.loads(pleiad('dev', 'status', '--json'))['vaults']}


def holders(name):
    return [v['vault_id'] for v in json.loads(read(f'.pleiad/keys/{name}.key'))['vaults']]


def successors():
    return {s['from']: s['to'] for s in json.loads(pleiad('vault-list', 'show', '--json'))['statement']['successors']}


def replace(lost):
    """Returns the id of the new vault."""
    before = numbers()
    pleiad('dev', 'up', '--replace', str(before[lost]))
    new, = set(numbers()) - set(before)
    ok('the new vault is the successor', successors().get(lost) == new and lost not in numbers(), successors())
    ok('and the old one is gone',
       not any(os.path.exists(f'.pleiad/{kind}-{before[lost]}') for kind in ('vault', 'machine')))
    return new


def test():
    pleiad('dev', 'up', *sys.argv[1:])
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'signer', '--replicas', '3')
    pleiad('key', 'split', '--name', 'db', '-k', '2', '-n', '4', input='secret')
    sign = ['sign', '--key', 'signer', '--format', 'jws', write('message', 'hello')]
    signature = pleiad(*sign)
    lost = holders('signer')[0]
    newest = replace(replace(lost))
    ok('the successor of a successor stands for the first vault', successors()[lost] == newest)
    ok('the other replicas sign', pleiad(*sign) == signature)
    ok('the other shares recover', pleiad('key', 'recover', '--key', 'db') == 'secret')
    run(PLEIAD, 'key', 'freeze', '--key', 'signer')
    ok('the other replicas are frozen', 'STATE' in run(PLEIAD, *sign).stderr)
    run(PLEIAD, 'key', 'unfreeze', '--key', 'signer')
    ok('and unfrozen', pleiad(*sign) == signature)


play(test, end)
