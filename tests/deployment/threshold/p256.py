#!/usr/bin/python3
"""The life of threshold P-256 keys on the reference deployment. cheaters.py has the members that cheat.

usage: p256.py uses|losses
"""
import hashlib
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from cryptography.hazmat.primitives import hashes

from harness.agents import Agent, b64, must, read, run
from harness.disaster import (BEN, Reference, ann, backup, deploy, desks, end, lose, ok, play, pleiad, recover, refused,
                              said, stop, vaults, write)
from harness.ecdsa_keys import ECDSA, MESSAGE, Key, policy_with_quota
from harness.killing import CEREMONY, can_kill
from harness.reference import Host
from harness.simulator_control import arm, end_faults, on_node
from harness.threshold_pair import reshare_by_quorum
from harness.transit_api import payload, verifies

DIGEST = hashlib.sha256(MESSAGE.encode()).digest()
REST_S = 12  # of simulated time, in which vaults start and find their witnesses
team = None


def new_team():
    global team
    team = Reference()
    return team


def attest(key, *options):
    return ann('key', 'verify-attestation', '--require-threshold', '2', '--public-key', write('key.pem', key.pem),
               *options, write('attestation', pleiad('key', 'attest', '--key', key.name)))


def is_healthy(what, *keys):
    """Each has its public key and four listed members, all of which sign in a drill."""
    drills = [key.call('drill', '--json') for key in keys]
    ok(what, all(key.signs() and set(desks.holders(key.name)) == set(vaults()) for key in keys) and
       all(not done.returncode and [v['exercised'] for v in json.loads(done.stdout)['vaults']] == [True] * 4
           for done in drills), *map(said, drills))


def new_key_file():
    must('openssl', 'ecparam', '-genkey', '-name', 'prime256v1', '-noout', '-out', 'old.pem')
    return 'old.pem'


def creation():
    for options, cause in (('--threshold 3', 'members: a p256 key needs k = 2'), ('--threshold 2 -n 2', '3 <= n'),
                           ('--threshold 2 --exportable', '--exportable'),
                           ('--threshold 2 --fault-check', '--fault-check')):
        refused(f'{options} is refused', ann('key', 'create', '--type', 'p256', '--name', 'ca', *options.split()),
                cause)
    for kind in 'p384', 'secp256k1', 'p256_ecdh':
        refused(f'and so is {kind}', ann('key', 'create', '--type', kind, '--name', 'ca', '--threshold', '2'),
                'THRESHOLD_TYPE')
    ok('the refusals have created nothing', not team.status()['items'], team.status())
    key = Key(team, 'ca')
    ok('a new key is called experimental, once', key.created.stderr.count('experimental') == 1, said(key.created))
    is_healthy('it has four members', key)
    ok('it signs a digest', key.has_signed(key.call('sign', '--digest', write('digest', DIGEST))))
    refused('but none of another size', key.call('sign', '--digest', write('long', bytes(48))), '32 bytes')
    signature = write('signature', os.fsencode(key.sign().stdout))
    verdicts = [key.call('verify', '--signature', signature, input=text).returncode for text in (MESSAGE, 'another')]
    ok('its members verify signatures', verdicts == [0, 1], verdicts)
    done = attest(key, '--require-generated')
    ok('an attestation shows that it was generated jointly', done.returncode == 0, said(done))
    return key


def changes(key):
    first = key.public
    pleiad('key', 'rotate', '--key', key.name)
    ok('the first version signs after a rotation', key.signs('--key-version', '1'))
    key.remember()
    ok('and the new one has another public key', key.signs() and key.public.public_numbers() != first.public_numbers())
    done = key.call('key', 'reshare')
    ok('a reshare keeps the public key', 'generation 3' in done.stdout and key.signs(), said(done))
    refused('but cannot raise the threshold', key.call('key', 'reshare', '--threshold', '3'), 'k = 2')
    small = Key(team, 'small', '-n', '3')
    reshare_by_quorum(small.name, '-n', '4')
    is_healthy('the quorum adds a member', small)
    done = reshare_by_quorum(small.name, '-n', '3', '--replace', desks.holders(small.name)[0])
    ok('and removes one', len(desks.holders(small.name)) == 3 and small.signs(), said(done))
    pleiad('key', 'rotate', '--key', key.name, '--min-version', '2')
    refused('a retired version does not sign', key.sign('--key-version', '1'), 'KEY_VERSION_RETIRED')
    pleiad('key', 'freeze', '--key', key.name)
    refused('nor does a frozen key', key.sign(), 'frozen')
    pleiad('key', 'unfreeze', '--key', key.name,
           *team.approval('ann', 'approval', 'request', '--op', 'unfreeze', '--key', key.name))
    ok('until the quorum unfreezes it', key.signs())


def approvals():
    policy = write('guarded.json', pleiad('policy', 'new', 'signing', '--client=ann', '--approver=ben'))
    key = Key(team, 'guarded', '--policy', policy)
    refused('a guarded key does not sign without an approval', key.sign(), 'waits until ben')
    approval = key.approval()
    refused('or for another message', key.call('sign', *approval, input='another'), 'STATEMENT_PARAMS')
    ok('it signs the approved one', key.signs(*approval))
    for vault in vaults():
        stop(vault)
        refused('but only once, whichever vault is down', key.sign(*approval), 'STATEMENT_')
        pleiad('dev', 'up')
    approval = key.approval('--digest', input=os.fsdecode(DIGEST))
    shown = pleiad('approval', 'show', approval[1])
    ok('an approver is shown a digest as such', f'the digest {DIGEST.hex()}' in shown and 'blob' not in shown, shown)
    command = 'sign', *approval, '--digest', write('digest', DIGEST)
    ok('its approval gives a signature', key.has_signed(key.call(*command)))
    refused('and no second one', key.call(*command), 'STATEMENT_')


def quotas():
    key = Key(team, 'counted', '--policy', policy_with_quota(3))
    key.call('sign', '--digest', write('long', bytes(48)))
    key.call('drill')
    ok('a quota allows its signatures, also after a drill and a wrong digest', all(key.signs() for _ in range(3)))
    refused('and no further one', key.sign(), 'is used up')


def transit(agent, key):
    def signed(algorithm, **request):
        status, answer = agent.put('sign/' + key.name, **request)
        return status == 200 and verifies(key.public, payload(answer['signature']), text, ECDSA(algorithm))

    text = MESSAGE.encode()
    for name, algorithm in (('sha2-256', hashes.SHA256()), ('sha2-224', hashes.SHA224()), ('sha2-384', hashes.SHA384()),
                            ('sha2-512', hashes.SHA512()), ('sha3-256', hashes.SHA3_256())):
        digest = hashlib.new(algorithm.name, text).digest()
        ok(f'Transit signs with {name}, also a prehashed input', signed(algorithm, input=b64(text), hash_algorithm=name)
           and signed(algorithm, input=b64(digest), hash_algorithm=name, prehashed=True))
    status, answer = agent.put('sign/' + key.name, input=b64(text), prehashed=True)
    ok('it refuses a prehashed input that is no digest', status == 400 and '32 bytes' in str(answer), answer)
    messages = [b'', bytes(128 * 1024), bytes(200 * 1024), *(b'%d' % i for i in range(300))]
    items = agent.put('sign/' + key.name, batch_input=[{'input': b64(m)} for m in messages])[1]['batch_results']
    ok('it signs a batch beyond one request to a vault, in order', len(items) == len(messages) and
       all('signature' in item and verifies(key.public, payload(item['signature']), m, ECDSA(hashes.SHA256()))
           for item, m in zip(items, messages)), items[:4])
    verdicts = [agent.put('verify/' + key.name, input=b64(m), signature=items[3]['signature'])[1] for m in (b'0', b'1')]
    ok('and verifies', verdicts == [{'valid': True}, {'valid': False}], verdicts)
    with ThreadPoolExecutor(16) as pool:
        ok('calls that share batches get their own signatures', all(pool.map(
            lambda m: verifies(key.public, payload(agent.put('sign/' + key.name, input=b64(m))[1]['signature']), m,
                               ECDSA(hashes.SHA256())), messages[3:67])))
    ok('it rotates the key', agent.put(f'keys/{key.name}/rotate')[1].get('latest_version') == 2)
    key.remember()
    ok('and signs with the new version', signed(hashes.SHA256(), input=b64(text)))


def agents():
    key, agent = Key(team, 'served'), Agent('run', '--ssh-keys', 'served')
    transit(agent, key)
    public = pleiad('key', 'public', '--key', key.name, '--format', 'ssh')
    must('ssh-keygen', '-Y', 'sign', '-n', 'file', '-f', write('served.pub', public), write('message', MESSAGE),
         env=agent.env)
    done = run('ssh-keygen', '-Y', 'verify', '-n', 'file', '-f', write('signers', 'ann ' + public), '-I', 'ann',
               '-s', 'message.sig', input=MESSAGE)
    ok('ssh-keygen signs through the agent', done.returncode == 0, said(done))
    ok('the agent ends cleanly, and suspects nobody', agent.stop() and not agent.events('suspected-members'),
       read(agent.log))


def imports():
    def key_file(name, *algorithm):
        must('openssl', 'genpkey', '-algorithm', *algorithm, '-out', name)
        return name, must('openssl', 'pkey', '-in', name, '-pubout')

    def imported(name, file, public):
        key = Key(team, name, file, verb='import')
        ok(f'{name}: the imported key signs', key.pem == public and key.signs(), said(key.created))
        return key

    ours = key_file('p256.pem', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256')
    key = imported('moved', *ours)
    ok('its attestation verifies', attest(key).returncode == 0)
    refused('but not as that of a generated key', attest(key, '--require-generated'), 'import')
    stop(list(vaults())[1])
    key = imported('hasty', *ours)
    ok('it has a vacancy, since a vault is down', 'only 3 of its 4 members' in key.created.stderr, said(key.created))
    for kind in 'ed25519', 'x25519':
        file, public = key_file(kind + '.pem', kind)
        done = ann('key', 'import', '--type', kind, '--threshold', '2', '--name', kind, file)
        ok(f'so has an imported {kind} key', 'only 3 of its 4 members' in done.stderr and
           pleiad('key', 'public', '--key', kind) == public, said(done))
    created = Key(team, 'meanwhile')
    ok('a key that is generated meanwhile signs too', created.signs(), said(created.created))
    refused('a rotation needs every member', ann('key', 'rotate', '--key', 'moved'), 'needs every member')
    pleiad('dev', 'up')
    pleiad('repair', '--all')
    is_healthy('a repair fills the vacancies', key, created)
    drills = [ann('drill', '--key', kind) for kind in ('ed25519', 'x25519')]
    ok('also those of the other types', all(d.stdout.count('trial use was correct') == 4 for d in drills),
       *map(said, drills))


def missed_commit():
    """The member that misses the commit serves the old version, and the other two cannot sign alone."""
    if not can_kill('an interrupted rotation', ok):
        return
    key = Key(team, 'interrupted', '-n', '3')
    team.stop_for_hosts()
    Host.restarts_after_failure = True
    team.start_hosts()
    time.sleep(REST_S)
    last_vote = 4 * 3  # the fourth step at the third member
    arm(f'kill on=peer when=ann for=600000 nth={last_vote} at={CEREMONY}')
    rotated = key.call('key', 'rotate', env=on_node('ann'))
    end_faults()
    time.sleep(REST_S)
    drill = key.call('drill')
    signed = key.sign()
    key.remember()
    ok('a signature finishes a rotation whose commit has missed a member',
       '2 of 3 vaults ready' in drill.stdout and key.has_signed(signed), said(rotated), said(drill), signed.stderr)


def setting():
    def threshold_of(name):
        return json.loads(read(f'{team.folder("ann")}/keys/{name}.key')).get('threshold')

    def create(name, *options):
        return team.at('ann', 'key', 'create', '--type', 'p256', '--name', name, *options)

    def agents_threshold(name):
        agent.put('keys/' + name, type='ecdsa-p256')
        assert agent.put('sign/' + name, input=b64(b'text'))[0] == 200
        return threshold_of(name)

    def set_p256(form):
        pleiad('team', 'set', '--p256', form, '--out', form + '.request')
        signed = team.at('ben', 'approval', 'sign', form + '.request', '--yes', '--out', form + '.signed')
        pleiad('team', 'apply', form + '.signed')
        return signed

    agent = Agent('run')
    create('before')
    ok('without the setting, new keys are whole', not threshold_of('before') and not agents_threshold('early'))
    refused('the setting needs a default of threshold keys',
            ann('team', 'set', '--p256', 'threshold', '--threshold', '1'), 'add --threshold 2')
    done = set_p256('threshold')
    ok('its signers are told that the protocol is experimental', 'EXPERIMENTAL' in said(done), said(done))
    done = create('chosen')
    ok('a new key is then a threshold key', threshold_of('chosen') == 2 and 'experimental' in done.stderr, said(done))
    agent.stop()
    agent = Agent('run')
    ok("and so is an agent's", agents_threshold('later') == 2)
    done = create('checked', '--fault-check')
    ok('--fault-check still makes a whole key', not threshold_of('checked') and 'faults' in done.stderr, said(done))
    ok('the team shows the setting', 'New p256 keys' in pleiad('team', 'show'))
    done = set_p256('whole')
    create('after')
    ok('the quorum can end it', 'WHOLE' in said(done) and not threshold_of('after'), said(done))
    agent.stop()


def uses():
    deploy(team=new_team)
    changes(creation())
    approvals()
    quotas()
    agents()
    imports()
    setting()
    missed_commit()


def two_members_left(key):
    """The team's records keep their majority, since the key has only three of the four vaults."""
    member = desks.holders(key.name)[0]
    stop(member)
    refused('two members do not sign', key.sign(), 'THRESHOLD_FEW', member[:8] + ' does not answer')
    done = key.call('drill')
    ok('a drill says that they keep the key', done.returncode == 3 and '2 of 3 vaults ready, 3 needed;' in done.stdout
       and 'keep the key' in done.stdout and 'wrap' not in done.stdout, said(done))
    done = ann('status')
    ok('the status has the vault started', f'{key.name}: unavailable until more vaults serve' in done.stdout
       and 'lost' not in done.stdout.lower(), said(done))
    lose([member])
    done = key.sign()
    ok('once it is replaced, a signature fails for now and names the remedy',
       done.returncode == 3 and 'pleiad repair' in done.stderr, said(done))
    for done in ann('status'), key.call('drill'):
        ok('so do the status and a drill', 'keep the key' in done.stdout and 'pleiad repair' in done.stdout, said(done))
    pleiad('repair', '--all')
    ok('after that repair the key signs', key.signs())


def replaced_hosts(keys):
    first = set(vaults())
    for vault in first:
        lose([vault])
        ok('the keys sign without a lost host', all(key.signs() for key in keys))
        done = team.at('maintainer', 'maintain', '--once')
        ok('and the maintainer gives its successor a share', not team.at('ann', 'status').returncode, said(done))
    ok('none of the first hosts is left', not first & set(vaults()))


def restore(lost, custodians, folder):
    lose(lost, *custodians)
    done = [recover(custodian, folder) for custodian in custodians] + [ann('constellation', 'confirm', *BEN)]
    ok(f'{len(lost)} vaults are restored', not any(d.returncode for d in done), *map(said, done))


def losses():
    custodians = deploy(team=new_team)[1:]
    two_members_left(Key(team, 'small', '-n', '3'))
    keys = Key(team, 'ca'), Key(team, 'moved', new_key_file(), verb='import')
    frozen = Key(team, 'frozen')
    pleiad('key', 'freeze', '--key', frozen.name)
    replaced_hosts(keys)
    pleiad('key', 'unfreeze', '--key', frozen.name,
           *team.approval('ann', 'approval', 'request', '--op', 'unfreeze', '--key', frozen.name))
    is_healthy('the keys are the same, also one that was frozen meanwhile', *keys, frozen)

    backup('all')
    restore(list(vaults()), custodians, 'all')
    ok('restored members sign at once', all(key.signs() for key in keys))
    pleiad('repair', '--all')
    is_healthy('and a repair keeps the public keys', *keys)

    backup('outdated')
    pleiad('key', 'reshare', '--key', keys[0].name)
    restore(list(vaults())[:2], custodians, 'outdated')
    done = keys[0].sign()
    ok('shares from before and after a reshare do not sign together, and nobody is suspected',
       done.returncode == 1 and not done.stdout and '[RESHARE_UNFINISHED]' in done.stderr
       and 'wrong part' not in done.stderr, said(done))
    done = keys[0].call('drill')
    ok('a drill names the remedy', 'keep the key' in done.stdout and 'pleiad repair' in done.stdout, said(done))
    pleiad('repair', '--all')
    is_healthy('the two newer shares suffice for the repair', *keys)


play({'uses': uses, 'losses': losses}[sys.argv[1]], end)
