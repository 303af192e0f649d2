#!/usr/bin/python3
"""Every leaf of a request for a roster shows in what its signers read. No vault is needed."""
import copy
import hashlib
import json
import os
import re
import sys
import tempfile

from cryptography.hazmat.primitives.asymmetric import ed25519
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from harness.agents import PLEIAD, run
from harness.desks import ANNEX, annex_entry, b64u, canonical, digest, end, ok, play, pleiad, read, write

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', '..', '..')
DATE = '2026-01-01T00:00:00Z'
WORDS = {'admin': 'creator', 'creator': 'user', 'user': 'creator', 'UpToDate': 'OutOfDate', 'sim-sgx': 'sgx',
         DATE: '2026-01-01T00:00:01Z'}
# The sample policies give these members their default values.
DEFAULTS = '(lifecycle/(replicas|time)|plain/(debug|memory|roots)|lifecycle_acts) removed'


def hexed(seed):
    return hashlib.sha256(seed.encode()).hexdigest()


def spki(name):
    key = ed25519.Ed25519PrivateKey.from_private_bytes(bytes.fromhex(hexed(name)))
    return key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)


def member(name, role):
    return {'name': name, 'role': role, 'key': b64u(spki(name))}


def custodian(name):
    return {'name': name, 'fingerprint': hexed(name)[:40].upper(), 'key': hexed(name + '1'), 'sealed': b64u(bytes(90)),
            'signing_key': hexed(name + '2'), 'hybrid_key': b64u(bytes(1216)), 'signature': b64u(bytes(60))}


PROFILE = {'tee': 'sim-sgx', 'roots': [hexed('root')], 'platforms': 'any', 'config_root': [hexed('config')],
           'measurements': {'mrenclave': [hexed('one'), hexed('two')],
                            'signer': [{'isv_prod_id': 1, 'mrsigner': hexed('signer')}]},
           'min_svn': 1, 'tcb': ['UpToDate']}
BARE = {'typ': 'pleiad-roster-1', 'name': 'acme', 'date': DATE, 'serial': 5, 'team': hexed('team'), 'new_basis': False,
        'basis': hexed('basis'), 'previous': [hexed('previous')], 'quorum': 2, 'replicas': 3,
        'members': [member(name, 'admin') for name in ('ann', 'ben', 'cy')], 'groups': [], 'passkeys': [],
        'policies': [], 'successors': [], 'vault_profiles': [], 'vaults': []}
FULL = {**BARE, 'adopted': b64u(spki('owner')), 'threshold': 2, 'nonce': b64u(bytes(16)),
        'members': BARE['members'] + [member(name, 'user') for name in ('job0', 'job1', 'job2')],
        'groups': [{'name': 'jobs', 'members': ['job0', 'job2']}],
        'passkeys': [{'member': 'job0', 'credential_id': b64u(bytes(18)), 'rp_id': 'example.org',
                      'origins': ['https://example.org'],
                      'public_key': b64u(bytes.fromhex('a4010103272006215820') + spki('passkey')[-32:])}],
        'custodians': [custodian(name) for name in ('dee', 'eli', 'fay')], 'custodian_quorum': 2,
        'vaults': [{'vault_id': hexed(host), 'endpoint': host + ':8443'} for host in ('host1', 'host2')],
        'lost': [hexed('lost')], 'successors': [{'from': hexed('former'), 'to': hexed('host1')}],
        'restored': [{'vault_id': hexed('host1'), 'date': DATE, 'log_size': 7}], 'vault_profiles': [PROFILE],
        # request() replaces these documents by their digests.
        'config': {'name': 'x', 'serial': 2, 'witnesses': {'f': 0, 'list': [{'key': 'k1'}, {'key': 'k2'}]}},
        'policies': [{'name': 'pleiad.annex', 'sha256': {**ANNEX, 'logins': {'apps': {'roles': ['billing']}},
                                                         'holds': {'kept': b64u(bytes(16))}, 'strict': True,
                                                         'threshold_p256': True, 'numbered_holds': True,
                                                         'safe_defaults': True, 'replaced_builds': ['ab' * 32],
                                                         'withdrawn': b64u(bytes(6)), 'replaced_machines': ['cd' * 32],
                                                         'customers': [{'key': hexed('bank'), 'name': 'bank'}],
                                                         'applications': {'shop': {'shop-v1': PROFILE}}}}]}


# supplemented() puts `further` and `logins` into supplements.
LARGE = {**BARE, 'policies': [{'name': f'p{i}', 'sha256': {'n': i}} for i in range(63)],
         'further': [{'name': name, 'sha256': hexed(name)} for name in ('q0', 'q1', 'q2')],
         'logins': {'apps': {'agents': 'jobs', 'roles': {'billing': {'policies': ['a', 'b']}}}}}


def supplements_of(roster):
    return [{'policies': roster['further']}, roster['logins']] if 'further' in roster else []


def supplemented(roster):
    if 'further' not in roster:
        return roster
    policies, logins = (annex_entry(each)['sha256'] for each in supplements_of(roster))
    annex = {**ANNEX, 'policies_sha256': policies, 'logins_sha256': logins,
             'logins_bytes': len(canonical(roster['logins']))}
    rest = {key: value for key, value in roster.items() if key not in ('further', 'logins')}
    return {**rest, 'policies': [{'name': 'pleiad.annex', 'sha256': annex}, *roster['policies']]}


def packed(documents):
    plain = b''.join(len(text).to_bytes(4, 'big') + text for text in (canonical(each).encode() for each in documents))
    return b''.join(bytes([len(run)]) + run + b'\0' for run in (plain[at:at + 255] for at in range(0, len(plain), 255)))


def policy_entry(name, document):
    if name == 'pleiad.annex':
        return annex_entry(document)
    text = canonical(document)
    for owner in document.get('principals', {}).get('owner', {}).values():
        text = text.replace(f'"{owner.get("spki_sha256")}"', '""', 1)
    return {'name': name, 'sha256': hexed(re.sub(r'"salt":"[^"]*"', '"salt":""', text))}


def config_root(config):
    members = [bytes([len(key)]) + key.encode() + bytes.fromhex(digest(config[key])) for key in sorted(config)]
    return hashlib.sha256(b'pleiad config root 1\0' + b''.join(members)).hexdigest()


def request(was, now):
    def signed(roster):
        roster = {**roster, 'policies': [policy_entry(each['name'], each['sha256']) for each in roster['policies']]}
        if 'config' in roster:
            roster['config'] = config_root(roster['config'])
        return {'proofs': [], 'roster': roster}
    documents = supplements_of(was) + supplements_of(now)
    was, now = supplemented(was), supplemented(now)
    current, following = signed(was), signed(now)
    following['roster'].update(serial=now['serial'] + 1, previous=[digest(current['roster']), *now['previous']])
    return {'typ': 'pleiad-roster-request-1', 'current': current, 'next': following,
            **({'supplements': b64u(packed(documents))} if documents else {}),
            'configs': [each['config'] for each in (now, was) if 'config' in each],
            'policies': [each['sha256'] for each in now['policies']] +
                        [each['sha256'] for each in was['policies'] if each not in now['policies']]}


def displays(was, rosters):
    """None for a request that is refused."""
    folder = tempfile.mkdtemp(dir='.')
    for i, now in enumerate(rosters):
        try:
            write(f'{folder}/{i}', canonical(request(was, now)))
        except KeyError:  # a required member was removed
            pass
    shown = {each['file']: each['display'] for each in json.loads(pleiad('approval', 'show', '--json', folder))}
    return [shown.get(str(i)) for i in range(len(rosters))]


def other_values(leaf):
    if isinstance(leaf, bool):
        return [not leaf]
    if isinstance(leaf, int):
        return [leaf + 1]
    if leaf in WORDS:
        return [WORDS[leaf]]
    # An abbreviation would hide the end of a long value. The last digit of base64 may have unused bits.
    places = {0, len(leaf) - 1} if 0 < len(leaf) < 20 else {len(leaf) - 2}
    return [leaf[:at] + ('0' if leaf[at] == '1' else '1') + leaf[at + 1:] for at in places]


def alterations(value, path=''):
    """Yields a path, and the document with that leaf altered, or with that member or element removed."""
    if not isinstance(value, (dict, list)):
        yield from ((path, other) for other in other_values(value))
        return
    for key in value if isinstance(value, dict) else range(len(value)):
        for where, other in [(f'{path}/{key} removed', None), *alterations(value[key], f'{path}/{key}')]:
            changed = copy.copy(value)
            changed[key] = other
            if other is None:
                del changed[key]
            yield where, changed


def check(name, was, now, altered, least):
    paths, rosters = zip(*altered)
    plain, *others = displays(was, [now, *rosters])
    hidden = sorted({path for path, shown in zip(paths, others) if shown == plain})
    readable = sum(shown is not None for shown in others)
    ok(f'{name}: each of {readable} valid alterations is shown', plain and readable >= least and not hidden, *hidden)


def leaves():
    schema = re.findall(r'PL_FIELD\((?:roster|annex|succession|team_(?:member|passkey|group|vault|policy|custodian|'
                        r'restore)), \w+, \w+, (\w+)', read(ROOT + '/core/api/api.def'))
    sample = canonical([FULL, supplemented(LARGE)])
    ok('the samples have every field of the schema', schema and all(f'"{name}":' in sample for name in schema))
    now = {**FULL, 'new_basis': True}
    first = {**BARE, 'vaults': FULL['vaults'][1:], 'vault_profiles': [{**PROFILE, 'min_svn': 9}]}
    without_nonce = {key: value for key, value in FULL.items() if key != 'nonce'}
    for name, was in ('changed values', without_nonce), ('added values', first), ('a whole roster', BARE):
        check(name, was, now, alterations(now), 100)
    now = {**FULL, 'previous': []}
    check('a new basis alone', FULL, now, [('/new_basis', {**now, 'new_basis': True})], 1)
    lists = [key for key, value in now.items() if isinstance(value, list) and key != 'previous']
    check('repeated elements', FULL, now, [(key, {**now, key: now[key] * 2}) for key in lists], 4)
    check('another order', FULL, now, [(key, {**now, key: now[key][::-1]}) for key in ('members', 'vaults')], 2)


def policies():
    def approving(*documents):
        return {**BARE, 'previous': [], 'policies': [{'name': f'p{i}', 'sha256': d} for i, d in enumerate(documents)]}
    for name in 'all-conditions', 'profiles', 'guards-with-approvals':
        policy = json.loads(read(f'{ROOT}/tests/policy/snapshots/{name}.json'))
        signed = [(path, approving(other)) for path, other in alterations(policy)
                  if policy_entry('', other) != policy_entry('', policy) and not re.search(DEFAULTS, path)]
        check('the policy ' + name, BARE, approving(policy), signed, 10)
    shown, = displays(BARE, [approving(*[policy] * 64)])
    ok('one request approves 64 policies', shown and shown.count('create keys under it') == 64)


def headings():
    def shown(**changes):
        return displays(FULL, [{**FULL, 'previous': [], 'new_basis': True, **changes}])[0]

    def of_profile(**changes):
        return shown(vault_profiles=[{**PROFILE, **changes}])
    measured = PROFILE['measurements']
    ok('a new measurement is announced as a build',
       'Accept a BUILD' in of_profile(measurements={**measured, 'mrenclave': [hexed('three')]}))
    ok('so is another signer', 'Accept a BUILD' in of_profile(
        measurements={**measured, 'signer': [{'isv_prod_id': 2, 'mrsigner': hexed('signer')}]}))
    for words, changes in [('other configurations', {'config_root': [hexed('next')]}),
                           ('other TERMS', {'config_root': [hexed('next')], 'min_svn': 2}),
                           ('Withdraw a build', {'measurements': {**measured, 'mrenclave': [hexed('two')]}})]:
        text = of_profile(**changes)
        ok(f'"{words}" is not', words in text and 'BUILD' not in text, text)
    whole = hexed('signer'), 'k2', 'pleiad-annex-1', 'job2', 'host2:8443'
    ok('a new administrator sees the roster, annex and configuration',
       all(word in shown(members=FULL['members'] + [member('dan', 'admin')]) for word in whole))
    ok('so do the signers of a higher quorum', all(word in shown(quorum=3) for word in whole))
    ok('others see only the change', not any(word in shown(replicas=2) for word in whole))
    ok('text outside ASCII is escaped', r'caf\xc3\xa9' in shown(name='café'))
    first = {**BARE, 'previous': [], 'policies': FULL['policies']}
    hidden, announced = displays(BARE, [first, {**first, 'new_basis': True}])
    ok('the first annex must be a new basis', hidden is None and 'cannot be undone' in announced)
    ok('signers refuse to drop the annex', shown(policies=[]) is None)
    ok('and an annex with an unknown member',
       shown(policies=[{'name': 'pleiad.annex', 'sha256': {**ANNEX, 'later': 1}}]) is None)


def supplements():
    now = {**LARGE, 'previous': []}
    further = LARGE['further']
    check('logins in a supplement', LARGE, now, [(path, {**now, 'logins': other})
                                                 for path, other in alterations(LARGE['logins'])], 4)
    check('further policies', LARGE, now, [('order', {**now, 'further': further[::-1]}),
                                           ('withdrawal', {**now, 'further': further[1:]})], 2)
    for name, entry in ('without its text', {'name': 'q3', 'sha256': hexed('q3')}), ('as a second annex', {
            'name': 'pleiad.annex', 'sha256': hexed('q3')}):
        ok(f'signers refuse a further policy {name}',
           displays(LARGE, [{**now, 'further': further + [entry]}]) == [None])


def summary():
    first = {**BARE, 'vaults': FULL['vaults'][1:], 'vault_profiles': [{**PROFILE, 'tee': 'sgx'}]}
    now = {**FULL, 'previous': [], 'new_basis': True}
    display, = displays(first, [now])
    shown = run(PLEIAD, 'approval', 'show', write('request.json', canonical(request(first, now)))).stdout
    kinds = 'passkey', 'CUSTODIAN', 'Add the vault', 'BUILD', 'configuration', 'logins', 'UNFREEZE', 'group jobs'
    ok('the summary has every change of a roster', display in shown.split('In full:')[0]
       and all(kind in display for kind in kinds), shown)


def test():
    for case in [policies] if sys.argv[1:] == ['--policies'] else [leaves, headings, supplements, summary]:
        case()


play(test, end)
