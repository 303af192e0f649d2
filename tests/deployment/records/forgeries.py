#!/usr/bin/python3
"""Descriptors that one administrator has invented, on the reference deployment. TAP."""
import glob
import json
import os
import re
import shutil

from forging import canonical, forged, stated
from naming import advice, at_console, new_folder, overwrite, spare_vault
from harness.reference import Reference, constellation, end, ok, play, read, said, write
from harness.waiting import Records, approve, waiting


def create(team, who, name, replicas, named=True):
    file = f'{team.folder(who)}/keys/{name}.key' if named else team.new_name('./outside') + '.key'
    team.does(who, 'key', 'create', '--type', 'ed25519', '--name', name, '--replicas', str(replicas),
              *(() if named else ('--descriptor', file)))
    return json.loads(read(file))


def record(team, key, entries, *options):
    overwrite(team, key['name'], write('forged.key', canonical({**key, 'vaults': entries})), *options)


def public_keys(team, other):
    def public(key, version):
        return team.does(new_folder(team, 'ben'), 'key', 'public', '--key', key['name'], '--key-version', str(version))

    def invented(key, version):
        return forged(key['vaults'][0], vault_id=spare_vault(key), version=version,
                      public_key=stated(other['vaults'][0])['public_key'])

    key = create(team, 'ben', 'signer', 3)
    team.does('ben', 'key', 'rotate', '--key', 'signer')
    for version in 2, 1:
        real = public(key, version)
        record(team, key, [invented(key, version), *key['vaults']])
        ok(f'an invented public key of version {version} is ignored', public(key, version) == real)
    record(team, key, [forged(entry) for entry in key['vaults']])
    done = team.at(new_folder(team, 'ben'), 'sign', '--key', 'signer', input='text')
    ok('statements of another signer disable no key', done.returncode == 0, said(done))
    team.at('ann', 'repair', '--all')

    moved = write('./moved.key', canonical(create(team, 'ben', 'moved', 2, named=False)))
    team.does('ben', 'key', 'rotate', '--key', moved)
    key = json.loads(read(moved))
    team.does('ben', 'key', 'hand-over', '--key', moved,
              '--from', key['vaults'][0]['vault_id'], '--to', spare_vault(key))
    key = json.loads(read(moved))
    later = [entry for entry in key['vaults'] if stated(entry)['version'] == 2]
    record(team, key, later, '--pin')
    real = public(key, 1)
    record(team, key, [invented(key, 1), *later])
    ok('nor is one taken if the pins have only later versions', public(key, 1) == real)


def moves(team):
    key = create(team, 'ben', 'hidden', 3)
    for where, vault in ('another vault', spare_vault(key)), ('an unknown vault', 'ab' * 32):
        record(team, key, [forged(key['vaults'][0], vault_id=vault)])
        folder = new_folder(team, 'ben')
        team.does(folder, 'key', 'list')
        done = team.at(folder, 'sign', '--key', 'hidden', input='text')
        ok(f'an invented move to {where} hides no key',
           done.returncode == 0 and advice(team, 'hidden: the name is contested: cy'), done.stderr)
    done = team.at('ann', 'repair', '--all')
    ok('a repair undoes it', done.returncode == 0 and not advice(team, 'the name is'), said(done))


def omissions(team):
    team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'joint', '--threshold', '2')
    joint, whole = json.loads(read(team.folder('ben') + '/keys/joint.key')), create(team, 'ben', 'thinned', 3)
    first = whole['vaults'][0]
    for what, key, entries in (
            ('omits holders', whole, [first]),
            ('replaces holders by a false one', whole, [first, forged(first, vault_id=spare_vault(whole))]),
            ('omits members', joint, joint['vaults'][:2]),
            ('raises the threshold', {**joint, 'threshold': 3}, joint['vaults']),
            ('calls members replicas', {name: joint[name] for name in joint.keys() - {'threshold'}}, joint['vaults'])):
        record(team, key, entries)
        folder, name = new_folder(team, 'ben'), key['name']
        team.does(folder, 'key', 'list')
        done = team.at(folder, 'sign', '--key', name, input='text')
        ok(f'a record that {what} is ignored, and its writer is named',
           done.returncode == 0 and json.loads(read(f'{folder}/keys/{name}.key')) in (joint, whole)
           and any(name in piece['text'] for piece in advice(team, 'the name is contested: cy')), done.stderr)
    done = team.at('ann', 'repair', '--all')
    ok('a repair restores those records', done.returncode == 0 and not advice(team, 'the name is'), said(done))


def renamed(entries, key):
    return [forged(entry, commitment=stated(key['vaults'][0])['commitment']) for entry in entries]


def rivals(team, other):
    mixed, foreign = create(team, 'ben', 'mixed', 3), create(team, 'ben', 'foreign', 3)
    own = [entry for entry in create(team, 'cy', 'mixed', 4, named=False)['vaults']
           if entry['vault_id'] == spare_vault(mixed)]
    for what, key, entries in (("the real key's copies", mixed, own + mixed['vaults']),
                               ("a third key's copies", foreign, renamed(other['vaults'], foreign))):
        sign = 'sign', '--key', key['name']
        signature = team.does('ben', *sign, input='text')
        record(team, key, entries, '--pin')
        done = team.at(new_folder(team, 'ben'), *sign, input='text')
        ok(f'a rival with {what} is ignored, and nobody is advised to delete it',
           done.stdout == signature and not advice(team, 'disputed'), done.stderr)


def alias(team, other):
    """Cy asks to delete `other`, as a worthless key whose descriptor has its handle."""
    team.does('cy', 'approval', 'request', '--op', 'delete', '--key', 'other', '--out', 'delete.json')
    key = create(team, 'cy', 'scrap', 1, named=False)
    record(team, key, renamed(other['vaults'], key))
    folder = new_folder(team, 'ben')
    request = write('scrap.json', read('delete.json').replace('"other"', '"scrap"'))
    done = team.at(folder, 'approval', 'sign', request, '--yes', '--out', 'scrap.signed')
    ok("an invented descriptor verifies no name for another key's copies",
       done.returncode and 'acts on the key other' in done.stderr, said(done))
    done = team.at(folder, 'approval', 'sign', 'delete.json', '--yes', '--out', 'delete.signed')
    ok('nor does it hinder an honest request', 'other, as verified' in said(done), said(done))
    for file, verdict in (request, 'other'), ('delete.json', True):
        server = new_folder(team, 'ben')
        team.at(server, 'key', 'public', '--key', 'scrap')
        known = [shown['key_known'] for shown in at_console(server, file, 'check', {})]
        ok(f'the console asks the vaults about the name in {file}', known[0] is not True and known[1] == verdict, known)
    team.does('ann', 'dev', 'down')
    done = team.at(folder, 'approval', 'sign', request, '--yes', '--out', 'scrap.signed')
    ok('without vaults, copies that two keys claim have no verified name', 'NOT VERIFIED' in said(done), said(done))
    os.remove(folder + '/keys/other.key')
    done = team.at(folder, 'approval', 'show', request)
    ok('nor has a name for which the folder has only an invented descriptor', 'NOT VERIFIED' in said(done), said(done))


def false_entries(team):
    """One invented entry must not discredit a genuine descriptor."""
    def with_false_entry(key):
        return key['vaults'] + [forged(key['vaults'][0], vault_id=spare_vault(key))]

    key = create(team, 'ben', 'padded', 3)
    team.does('cy', 'approval', 'request', '--op', 'delete', '--key', 'padded', '--out', 'padded.json')
    record(team, key, with_false_entry(key))
    request = write('misnamed.json', read('padded.json').replace('"padded"', '"unused"'))
    done = team.at(new_folder(team, 'ben'), 'approval', 'sign', request, '--yes', '--out', 'misnamed.signed')
    ok('a false entry does not let a false name pass', 'acts on the key padded' in done.stderr, said(done))
    key, rival = create(team, 'ben', 'victim', 3, named=False), create(team, 'cy', 'victim', 4, named=False)
    record(team, key, with_false_entry(key), '--pin')
    record(team, rival, [entry for entry in rival['vaults'] if entry['vault_id'] == spare_vault(key)], '--pin')
    done = team.at(new_folder(team, 'ben'), 'key', 'public', '--key', 'victim')
    ok('nor does it give the name to a rival', done.returncode and 'different keys' in done.stderr, said(done))


def disputed_freeze(team):
    key, rival = create(team, 'ben', 'twice', 3, named=False), create(team, 'cy', 'twice', 4, named=False)
    record(team, key, key['vaults'], '--pin')
    record(team, rival, [entry for entry in rival['vaults'] if entry['vault_id'] == spare_vault(key)], '--pin')
    folder = new_folder(team, 'ben')
    done = team.at(folder, 'key', 'freeze', '--key', 'twice')
    remedy = re.search(r'to stop both keys at once, run `pleiad ([^`]*)`', done.stderr)
    ok('the freeze of a disputed name says what works', done.returncode and remedy, said(done))
    done = team.at(folder, *remedy[1].split(), '--yes')
    ok('which freezes both keys', '2 frozen' in done.stdout, said(done))


def junk_pin(team):
    key = create(team, 'cy', 'spoiled', 3, named=False)
    *first, last = key['vaults']
    record(team, key, first, '--pin')
    record(team, {**key, 'type': 'aes256_gcm'}, [last], '--pin')
    record(team, key, key['vaults'], '--pin')
    ok('status names a holder whose pin is junk',
       advice(team, 'spoiled: the name is wrongly pinned at ' + last['endpoints'][0]), team.status())
    done = team.at('cy', 'key', 'hand-over', '--key', 'spoiled', '--from', last['vault_id'], '--to', spare_vault(key))
    ok('moving that copy corrects it', not advice(team, 'spoiled: the name'), said(done), team.status())


def changed_threshold(team):
    team.does('ben', 'key', 'create', '--type', 'ed25519', '--name', 'raised', '--threshold', '2', '-n', '4')
    first = json.loads(read(team.folder('ben') + '/keys/raised.key'))
    reshare = 'key', 'reshare', '--key', 'raised', '-k', '3'
    team.does('ben', *reshare, *team.approval('ben', *reshare, option='--request'))
    ok("the quorum's new threshold is not contested", not advice(team, 'the name is'), team.status())
    key = json.loads(read(team.folder('ben') + '/keys/raised.key'))
    false = [forged(entry, vault_id=digit * 64) for entry, digit in zip(key['vaults'][2:], 'ab')]
    for what, base, entries in (('omits a member', first, first['vaults'][:3]),
                                ('has false members', key, key['vaults'][:2] + false)):
        record(team, base, entries)
        ok(f'a record that then {what} is', advice(team, 'raised: the name is contested: cy'), team.status())
    done = team.at(new_folder(team, 'ann'), 'repair', '--all')
    signed = team.at(new_folder(team, 'ben'), 'sign', '--key', 'raised', input='text')
    ok('and a repair restores it', not signed.returncode and not advice(team, 'the name is'), said(done), signed.stderr)


def forged_pins(team, other):
    """Cy moves a key, pins another public key at the new holder, and asks to delete the copy with the genuine pin."""
    source, target, last, unused = constellation.vaults()
    for name in 'direct', 'rotated', 'earlier', 'onward':
        file, before = f'./{name}.key', f'./{name}.before.key'
        team.does('cy', 'key', 'create', '--type', 'ed25519', '--name', name, '--replicas', '1', '--vault', source,
                  '--descriptor', file)
        key = json.loads(read(shutil.copy(file, before)))
        team.does('cy', 'approval', 'request', '--op', 'delete', '--key', before, '--out', name + '.json')
        if name == 'rotated':
            team.does('cy', 'key', 'rotate', '--key', file)
        team.does('cy', 'key', 'hand-over', '--key', file, '--from', source, '--to', target)
        moved = json.loads(read(file))['vaults']
        if name == 'onward':
            team.does('cy', 'key', 'hand-over', '--key', file, '--from', target, '--to', last)
        invented = forged(key['vaults'][0], vault_id=unused, public_key=stated(other['vaults'][0])['public_key'])
        # A vault that missed the key's creation would accept a forged pin with an earlier ballot.
        for entries in (key['vaults'], [invented, *moved])[::-1 if name == 'earlier' else 1]:
            record(team, key, entries, '--pin')
        record(team, key, [invented, *moved])
        public = 'key', 'public', '--key-version', '1', '--key'
        ok(f'a forged pin gives readers no other public key ({name})',
           team.does(new_folder(team, 'ben'), *public, name) != team.does('ben', *public, 'other'))
        record(team, key, json.loads(read(file))['vaults'], '--pin')
        done = team.at('ben', 'approval', 'sign', name + '.json', '--yes', '--out', name + '.signed')
        ok(f'a pin with another public key satisfies no signer ({name})',
           done.returncode and f'the name `{name}`' in done.stderr, said(done))
        found = advice(team, 'the name is pinned to forged contents at ' + moved[0]['endpoints'][0])
        ok('and status names its vault', found and name in found[0]['text'], team.status())
    remedy = 'key', 'hand-over', '--key', 'onward', '--from', target, '--to', last, '--destroy-source'
    team.does('ann', *remedy, '--request', 'remedy.json')
    team.does('ben', 'approval', 'sign', 'remedy.json', '--yes', '--force', '--out', 'remedy.signed')
    done = team.at('ann', *remedy, '--approval', 'remedy.signed')
    ok('deleting that copy ends the pin', 'onward' not in advice(team, 'forged contents')[0]['text'], said(done))
    ok('and the key still signs', not team.at('cy', 'sign', '--key', 'onward', input='text').returncode, said(done))


def resumed_reshare(team):
    """Ben makes the shares, so that only their secret tells them from those of an interrupted reshare."""
    for name, secret in ('equal', 'original'), ('unequal', 'replaced'):
        file = f'./{name}.key'
        team.does('ben', 'key', 'split', '--name', name, '--descriptor', file, input=secret)
        team.does('ben', 'key', 'reshare', '--name', name, '--descriptor', file)
        team.does('ben', 'key', 'split', '--name', name, input='original')
        team.at('cy', 'key', 'list')
        shutil.copy(file, f'{team.folder("cy")}/keys/{name}.key.next')
        team.at('cy', 'key', 'list')
        done = team.at('ben', 'repair', '--key', name)
        path = f'{team.folder("ben")}/keys/{name}.key'
        places = [path] if name == 'equal' else glob.glob(path + '.retired-*')
        ok(f'a resumed reshare {"takes" if name == "equal" else "retires"} the shares of an {name} secret',
           read(file) in map(read, places) and team.does('ben', 'key', 'recover', '--key', name) == 'original',
           said(done))


def waiting_deletion(team):
    """Cy tracks a descriptor with the handle of Ann's key, and asks a colleague to delete what it describes."""
    handle = create(team, 'ann', 'bystander', 3)['vaults'][0]['handle']
    team.does('cy', 'key', 'split', '--name', 'scrap', '--descriptor', './scrap.key', input='secret')
    scrap = json.loads(read('scrap.key'))
    entries = scrap['descriptor']['vaults']
    entries[3] = {**forged(entries[3], handle=handle), 'handle': handle}
    team.does('cy', 'key', 'track', write('./false-scrap.key', canonical(scrap)))
    team.does('cy', 'approval', 'request', '--op', 'delete', '--key', './scrap.key', '--out', 'scrap.json')
    Records(team, 'cy').run('post', 'scrap.json')
    done = approve(team, 'ben', *waiting(team))
    ok('a colleague refuses a descriptor with a false entry', done.returncode == 1 and 'false entry' in done.stderr,
       said(done))
    ok('and the other key still signs', team.at('ann', 'sign', '--key', 'bystander', input='text').returncode == 0)


def test():
    team = Reference()
    waiting_deletion(team)
    moves(team)
    omissions(team)
    changed_threshold(team)
    resumed_reshare(team)
    junk_pin(team)
    other = create(team, 'ben', 'other', 4)
    rivals(team, other)
    public_keys(team, other)
    false_entries(team)
    disputed_freeze(team)
    forged_pins(team, other)
    alias(team, other)


play(test, end)
