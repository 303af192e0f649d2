#!/usr/bin/python3
"""deleted_key.py PLEIAD: that command, of release 0.2.0, deletes a KV key that a secret needs. TAP."""
import os
import subprocess
import sys

from writers import Team, end, ok, play

OLD = os.path.abspath(sys.argv[1])


def test():
    team = Team()

    def old(who, *args):
        subprocess.run([OLD, *args, '--dir', team.folder(who)], check=True, capture_output=True)
    key = '--key', team.migrate()['key']
    team.does('agent1', 'kv', 'put', 'secret/db', input='{"a":1}')
    team.status()  # fetches the key's descriptor
    old('ann', 'approval', 'request', '--op', 'delete', *key, '--out', 'request')
    sign = 'approval', 'sign', 'request', '--yes', '--out', 'signed'
    team.refuses('a signer with this release refuses the deletion', 'secret/db still needs', 'ben', *sign)
    old('ben', *sign)
    old('ann', 'key', 'delete', *key, '--approval', 'signed')
    team.refuses('otherwise status names the secret', 'secret/db: unreadable', 'cy', 'status')
    old('ann', 'approval', 'request', '--op', 'destroy', *key, '--out', 'destruction')
    team.refuses('a signer refuses to destroy the deleted key', 'secret/db still needs', 'ben', 'approval', 'sign',
                 'destruction', '--yes', '--out', 'destruction.signed')
    team.follow_advice('the KV key is deleted')
    team.follow_advice('the KV key is frozen')
    ok('and its advice brings it back', team.does('agent2', 'kv', 'get', 'secret/db') == '{"a":1}\n')


play(test, end)
