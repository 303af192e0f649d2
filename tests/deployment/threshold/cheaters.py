#!/usr/bin/python3
"""One member of a threshold P-256 key cheats, on the reference deployment. Every vault is that of tests/lying, and
tells the truth unless the test edits its answers.

usage: cheaters.py each|programs     `programs` runs OpenSSL and cosign, in a network namespace that has only loopback
"""
import base64
import json
import os
import re
import shutil
import sys
import time
from contextlib import contextmanager

for variable in {'LYING', 'MODULE'} & set(os.environ):
    os.environ[variable] = os.path.abspath(os.environ[variable])

from harness.agents import Agent, isolate, must  # noqa: E402
from harness.constellation import holders, stop, vaults  # noqa: E402
from harness.desks import b64u, unb64u  # noqa: E402
from harness.ecdsa_keys import ECDSA, SHA256, Key, policy_with_quota  # noqa: E402
from harness.lying import NO_ANSWER, edits, listen  # noqa: E402
from harness.reference import WithVaults, b64, end, ok, play, pleiad, read, run, said, skip, write  # noqa: E402
from harness.transit_api import verifies  # noqa: E402

POINTS_BYTES, PART_BYTES = 192, 64  # the answers of rounds 2 and 3
BASE_POINT = bytes.fromhex('6b17d1f2e12c4247f8bce6e563a440f277037d812deb33a0f4a13945d898c296'
                           '4fe342e2fe1a7f9b8ee7eb4a7c0f9e162bce33576b315ececbb6406837bf51f5')
BATCH = [b'first', b'second', b'third']
LATE_S = 0.5


def changing(size, change):
    """Changes the answers of the round whose data has this size."""
    def edit(result):
        data = unb64u(result.get('data', ''))
        if 'sharing' not in result and len(data) == size:
            result['data'] = b64u(change(data))
    return edit


def flipping(size, at):
    return changing(size, lambda data: data[:at] + bytes([data[at] ^ 1]) + data[at + 1:])


def withholding(size):
    return lambda result: NO_ANSWER if 'sharing' not in result and len(unb64u(result.get('data', ''))) == size else None


def claiming_other_number(result):
    if 'sharing' in result:
        result['member'] = result['member'] % 4 + 1


WRONG_W = flipping(PART_BYTES, 63)
# These spoil each attempt in which the cheater signs.
WRONG = {
    'a wrong point': changing(POINTS_BYTES, lambda data: BASE_POINT + data[64:]),
    'a point off the curve': flipping(POINTS_BYTES, 96 + 63),
    'a wrong tag': flipping(POINTS_BYTES, 64),
    'a wrong u': flipping(PART_BYTES, 31),
    'a wrong w': WRONG_W,
    'zeros for points': changing(POINTS_BYTES, lambda data: bytes(len(data))),
    'zeros for u and w': changing(PART_BYTES, lambda data: bytes(len(data))),
    'points of a wrong length': changing(POINTS_BYTES, lambda data: data + data),
    'a part of a wrong length': changing(PART_BYTES, lambda data: data[:-1]),
}
# These need not look like cheating.
QUIET = {"another member's number": claiming_other_number,
         'no answer in round 2': withholding(POINTS_BYTES), 'no answer in round 3': withholding(PART_BYTES)}


class Requests:
    """The requests for signatures that reach the vaults."""

    def __init__(self):
        self.first_rounds, self.attempts = 0, set()

    def see(self, request):
        item = request.get('items', [request])[-1]
        self.first_rounds += item.get('round') == 1
        if 'salts' in item:
            self.attempts.add(item['salts'])


@contextmanager
def cheating(cheater, edit, late=(), items=slice(None)):
    """The honest vaults `late` send their tickets last, so that the cheater is among the first signers."""
    def cheat(answer):
        told = [edit(result) for result in answer.get('items', [answer])[items] if isinstance(result, dict)]
        return NO_ANSWER if NO_ANSWER in told else None

    def wait(answer):
        if any('sharing' in result for result in answer.get('items', [answer]) if isinstance(result, dict)):
            time.sleep(LATE_S)

    requests = Requests()
    edits.update({'asked': requests.see, ('answer', pids[cheater]): cheat})
    edits.update({('answer', pids[vault]): wait for vault in late})
    try:
        yield requests
    finally:
        edits.clear()


def short(vault_ids):
    return {vault_id[:8] for vault_id in vault_ids}


def ids_in(text):
    return {vault for vault in short(pids) if vault in text}


def sign_alone(key):
    """Returns whether it has signed, the vaults that it names, those that it suspects, and its report."""
    done = key.sign()
    lines = done.stderr.splitlines()
    return (key.has_signed(done), ids_in(' '.join(line for line in lines if 'one of the vaults' not in line)),
            ids_in(' '.join(line for line in lines if 'one of the vaults' in line)), done.stderr)


def sign_batch(key):
    """The same through a new agent, since an older one would avoid the cheater."""
    agent = Agent(team.new_name('run'))
    status, answer = agent.put('sign/' + key.name, batch_input=[{'input': b64(message)} for message in BATCH])
    texts = [item.get('signature', '') for item in answer.get('batch_results', ())]
    signatures = [base64.b64decode(text.split(':')[-1]) for text in texts]
    signed = agent.stop() and status == 200 and len(signatures) == len(BATCH) and all(
        verifies(key.public, signature, message, ECDSA(SHA256())) for signature, message in zip(signatures, BATCH))
    return (signed, ids_in(str(agent.events('faulty-member'))), ids_in(str(agent.events('suspected-members'))),
            f'{answer} {read(agent.log)}')


def each_position(key):
    members, turn, outcomes = holders(key.name), 0, set()
    for what, edit in {**WRONG, **QUIET}.items():
        for how, sign, items in (('alone', sign_alone, slice(None)), ('in a batch', sign_batch, slice(None)),
                                 ('for the last item of a batch', sign_batch, slice(-1, None))):
            failures = []
            for cheater in members:
                turn += 1
                late = [vault for vault in members if vault != cheater][turn % 3]
                with cheating(cheater, edit, [late], items) as requests:
                    signed, named, suspects, report = sign(key)
                is_fair = named <= short([cheater]) and (not suspects or len(suspects) > 1 and cheater[:8] in suspects)
                is_noticed = what in QUIET or (named or suspects) and len(requests.attempts) > 1
                if not (signed and is_fair and is_noticed and 1 <= len(requests.attempts) <= 4
                        and requests.first_rounds == 4):
                    failures.append(f'cheater {cheater[:8]}, late {late[:8]}, {len(requests.attempts)} attempts, '
                                    f'{requests.first_rounds} first rounds: {report}')
                outcomes |= {(sign, 'named' if named else len(suspects)), len(requests.attempts)}
            ok(f'{what}, {how}: it is signed within four attempts, and no honest member is named', not failures,
               *failures)
    ok('the command and the agent have named a member, and warned of two and of three suspects', outcomes >= {
        4, *((sign, outcome) for sign in (sign_alone, sign_batch) for outcome in ('named', 2, 3))}, outcomes)


def worst_case(key):
    """The client leaves out the last member last, provided that its new tickets arrive before the others'."""
    *honest, cheater = holders(key.name)
    return cheating(cheater, WRONG_W, honest)


def spending():
    key = Key(team, 'counted', '--policy', policy_with_quota(2))
    for _ in range(2):
        with worst_case(key) as requests:
            ok('four attempts spend one unit of a quota', key.signs() and len(requests.attempts) == 4)
    ok('which then is used up', 'is used up' in key.sign().stderr)
    key = Key(team, 'guarded', '--policy',
              write('guarded.json', pleiad('policy', 'new', 'signing', '--client=ann', '--approver=ben')))
    approval = key.approval()
    with worst_case(key) as requests:
        ok('they need one approval', key.signs(*approval) and len(requests.attempts) == 4)
    ok('which then is spent', 'STATEMENT_' in key.sign(*approval).stderr)


def drills(key):
    for what, edit in {**WRONG, **QUIET}.items():
        found = []
        for cheater in holders(key.name):
            with cheating(cheater, edit):
                report = json.loads(key.call('drill', '--json').stdout)
            found.append([vault['vault_id'] for vault in report['vaults'] if not vault['ready']])
        ok(f'a drill finds the member that gives {what}', found == [[vault] for vault in holders(key.name)], found)


def with_outage(key):
    cheater, *honest, down = holders(key.name)
    stop(down)
    for what, edit in WRONG.items():
        with cheating(cheater, edit):
            done = key.sign()
        suspects = ids_in(re.search(r'the parts of vaults [0-9a-f, ]+|$', done.stderr)[0])
        ok(f'with one vault down, {what} gives no signature, and the suspects are named',
           done.returncode and not done.stdout and '[THRESHOLD_PART]' in done.stderr and cheater[:8] in suspects
           and len(suspects) > 1 and down[:8] not in suspects, said(done))
    ok('without the cheating, three members sign', key.signs())


def issues_certificate(agent, key):
    engine = '-engine', 'pkcs11'
    uri = f'pkcs11:token=pleiad;object={key.name};type=private'
    env = {**agent.env, 'PKCS11_MODULE_PATH': os.environ['MODULE']}
    must('openssl', 'req', *engine, '-keyform', 'engine', '-key', uri, '-x509', '-subj', '/CN=Test CA',
         '-addext', 'keyUsage=keyCertSign', '-out', 'ca.crt', env=env)
    must('openssl', 'req', '-new', '-newkey', 'ed25519', '-nodes', '-keyout', 'leaf.key', '-subj', '/CN=localhost',
         '-out', 'leaf.csr')
    must('openssl', 'x509', '-req', *engine, '-CAkeyform', 'engine', '-CAkey', uri, '-CA', 'ca.crt', '-in', 'leaf.csr',
         '-out', 'leaf.crt', env=env)
    return (must('openssl', 'x509', '-in', 'ca.crt', '-noout', '-pubkey') == key.pem and
            run('openssl', 'verify', '-check_ss_sig', '-CAfile', 'ca.crt', 'leaf.crt').returncode == 0)


def signs_image(agent, key):
    write('signing.json', must('cosign', 'signing-config', 'create'))
    write('root.json', must('cosign', 'trusted-root', 'create'))
    must('cosign', 'sign-blob', '--key', 'hashivault://' + key.name, '--signing-config', 'signing.json',
         '--trusted-root', 'root.json', '--oidc-disable-ambient-providers', '--bundle', 'image.bundle', '--yes',
         write('image.tar', os.urandom(32)), env=agent.env)
    return run('cosign', 'verify-blob', '--key', write('cosign.pub', key.pem), '--bundle', 'image.bundle',
               '--trusted-root', 'root.json', '--insecure-ignore-tlog', 'image.tar').returncode == 0


def programs(key):
    jobs = {'OpenSSL issues a certificate through PKCS#11': issues_certificate}
    if shutil.which('cosign'):
        jobs['cosign signs through Transit'] = signs_image
    else:
        skip('cosign signs through Transit', 'there is no cosign on PATH')
    for what, job in jobs.items():
        agent = Agent(team.new_name('run'))
        with worst_case(key):
            done = job(agent, key)
        ok(f'{what} while a member cheats', agent.stop() and done and
           {event['vault'] for event in agent.events('faulty-member')} == {holders(key.name)[-1]}, read(agent.log))
    stop(holders(key.name)[0])
    agent = Agent(team.new_name('run'))
    for what, job in jobs.items():
        ok(f'{what} while a vault is down', job(agent, key), read(agent.log))
    ok('the agent ends cleanly', agent.stop())


def test():
    global team, pids
    if sys.argv[1] == 'programs' and not isolate():
        return skip('OpenSSL and cosign', 'no network of its own can be made here')
    os.environ.update(listen(threads=8))
    team = WithVaults(os.environ['LYING'])
    pids = {vault_id: vault['vault_pid'] for vault_id, vault in vaults().items()}
    key = Key(team, 'ca')
    if sys.argv[1] == 'programs':
        return programs(key)
    each_position(key)
    spending()
    drills(key)
    with_outage(key)


play(test, end)
