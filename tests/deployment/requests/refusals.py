#!/usr/bin/python3
"""What the commands that sign and carry out a request refuse. The argument names a scenario."""
import json
import os
import struct
import sys
import time

from harness.constellation import stop
from harness.reference import Reference, end, ok, play, read, refused, said, works, write
from harness.waiting import Records, approve, ask, waiting


def advises(team, text):
    return any(text in piece['text'] for piece in team.status()['advice'])


def suspension():
    team = Reference()
    team.does('ann', 'team', 'add', '--role', 'creator', 'dev=' + team.join('dev'), *team.quorum())
    policy = write('policy', team.does('ann', 'policy', 'new', 'signing', '--client', 'ann', '--approver', 'dev'))
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release', '--policy', policy)
    for file in 'first', 'second':
        team.does('ann', 'approval', 'request', '--op', 'sign', '--key', 'release', '--out', file, input='text')
        team.does('dev', 'approval', 'sign', file, '--yes', '--out', file + '.signed')
    sign = 'sign', '--key', 'release', '--json', '--approval'
    works("a member's approval counts", team.at('ann', *sign, 'first.signed', input='text'))
    renamed = write('renamed', read('first').replace('"release"', '"harmless"'))
    done = team.at('dev', 'approval', 'sign', renamed, '--yes', '--out', 'unsigned')
    ok('a request that misnames its key is refused', done.returncode and 'calls it harmless' in said(done), said(done))
    own = ask(team, 'dev', 'team', 'add', '--group', 'ops', 'dev')
    role = ask(team, 'ann', 'team', 'add', '--role', 'maintainer', 'dev')
    team.does('ann', 'team', 'add', 'cy=' + team.join('./laptop'), 'dev=' + team.join('./phone'), '--out', 'keys')

    team.does('cy', 'team', 'suspend', 'dev')
    refused('but not once they are suspended', team.at('ann', *sign, 'second.signed', input='text'), 'DENIED')
    done = team.at('ben', 'approve', own, '--yes')
    refused("--yes needs a request's whole id", done, 'nothing was signed')
    ok('the signer is warned of a suspended requester', 'A THIEF MAY HAVE' in said(done), said(done))
    refused('an earlier request for another role is refused', approve(team, 'ben', role), 'CHANGE_OVERTAKEN')
    refused('a key that leaves keeps no suspension', team.at('cy', 'approve', './keys', '--yes'), 'cannot keep')
    works('a colleague gives new keys to the member and the signer', team.at('ben', 'approve', './keys', '--yes'))
    ok('and the suspension then stops the new key', advises(team, 'ben suspended dev'))


def maintainer():
    team = Reference()

    def is_finished(code, seconds):
        time.sleep(seconds)
        told = said(team.at('maintainer', 'maintain', '--once'))
        ok('the maintainer starts nothing that it cannot finish', 'still unfinished' not in told, told)
        return code not in waiting(team)

    def leave_unpublished(*command):
        """Stores Ben's signature, as `pleiad approve` does just before it publishes the roster."""
        code, records = ask(team, 'ann', *command), Records(team, 'ben')
        (name, head), (_, part) = records.read().items()
        file = write(team.new_name('request'), part[part.index(b'{"configs"'):].decode())
        team.does('ben', 'approval', 'sign', file, '--yes', '--out', file + '.signed')
        proof = json.dumps(json.loads(read(file + '.signed'))['next']['proofs'][-1], separators=(',', ':')).encode()
        records.write({name: head + struct.pack('>II', 0, len(proof)) + proof})
        return code

    code = leave_unpublished('team', 'remove', 'agent2')
    ok('the maintainer leaves a signed roster to its signer at first', not is_finished(code, 60))
    ok('and publishes it after 90 seconds', is_finished(code, 31) and 'agent2' not in team.does('ann', 'team', 'show'))
    code = leave_unpublished('team', 'remove', 'cy')
    team.does('cy', 'team', 'suspend', 'agent1')
    ok('but not if that would end a later suspension', not is_finished(code, 91) and advises(team, 'suspended agent1'))


def removal():
    """A key has two copies. One vault is to leave, and the other stops after the request was made."""
    team = Reference('--spare', '1')
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'pair', '--replicas', '2')
    leaving, silent = (each['vault_id'] for each in json.loads(read(team.folder('ann') + '/keys/pair.key'))['vaults'])
    spare = json.loads(team.does('ann', 'dev', 'status', '--json'))['spares'][0]['endpoint']
    team.does('ann', 'constellation', 'add', '--yes', spare, '--replace', leaving, '--out', 'request')
    team.does('ben', 'approval', 'sign', 'request', '--yes', '--out', 'signed')
    stop(silent)
    for who, *command in (('cy', 'team', 'apply', 'signed', '--accept-unaccounted'),
                          ('ben', 'approve', './signed', '--yes')):
        done = team.at(who, *command)
        ok(f'`{" ".join(command)}` keeps the last copy that answers',
           done.returncode and 'pair would be lost' in said(done), said(done))
    ok('and the vault stays in the roster',
       leaving in str(json.loads(team.does('cy', 'team', 'show', '--json'))['roster']['vaults']))


def enrolment():
    """Ann has an enrolment authority, and adds a profile for it to a request. No host confirms a TPM."""
    team = Reference()
    os.mkdir('programs')
    os.chmod(write('programs/ssh', '#!/bin/sh\nexit 255\n'), 0o755)
    env = {'PATH': os.path.abspath('programs') + ':' + os.environ['PATH']}
    team.does('ann', 'team', 'set', '--replicas', '2', '--out', 'request')
    tpm = '77' * 32

    def request_with(platforms):
        request = json.loads(read('request'))
        profiles = request['next']['roster']['vault_profiles']
        profiles.append({'tee': 'custom-personal-' + 'aa' * 6, 'roots': ['aa' * 32], 'platforms': platforms,
                         'measurements': {'pcr_digest': ['bb' * 32]}, 'config_root': profiles[0]['config_root']})
        request['next']['proofs'] = []
        return write('./altered', json.dumps(request))

    for command in ('approve', '--yes'), ('approval', 'sign', '--yes', '--out', 'signed'):
        done = team.at('ben', *command, '--force', request_with('any'), env=env)
        ok(f'`{command[0]}` refuses an authority without a list of TPMs',
           done.returncode and 'forge evidence alone' in said(done), said(done))
        refused('and a TPM that no host confirms',
                team.at('ben', *command, '--force', request_with([tpm]), env=env), 'TPM_KEY')
        works('unless the signer has its digest', team.at('ben', *command, '--tpm', tpm, request_with([tpm]), env=env))


play({test.__name__: test for test in (suspension, maintainer, removal, enrolment)}[sys.argv[1]], end)
