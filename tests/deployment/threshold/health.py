#!/usr/bin/python3
"""What drills, lists, logs and the console say about threshold keys."""
import json
import shutil

from joint_keys import MESSAGE, PLEIAD, Key, both, end, ok, play, pleiad, read, run, said, stop, write

from harness.consoles import Console


def drilled(key):
    return json.loads(key.call('drill', '--json').stdout)


def has_margin(key, margin, status):
    """In a drill of the key, a drill of all, the list and the metrics."""
    everything = run(PLEIAD, 'drill', '--all', '--json', '--metrics', 'keys.prom').stdout.splitlines()
    listed = json.loads(run(PLEIAD, 'key', 'list', '--json').stdout)
    rows = [drilled(key)] + [row for row in [*map(json.loads, everything), *listed] if row.get('name') == key.name]
    return (len(rows) > 2 and {row['margin'] for row in rows} == {margin}
            and f'pleiad_key_margin{{key="{key.name}",status="{status}"}} {margin}\n' in read('keys.prom'))


def entries(key, kind):
    logs = json.loads(pleiad('audit', 'read', '--key', key.name, '--json'))
    return [[entry for entry in log['entries'] if entry['kind'] == kind] for log in logs]


def healthy(signer, cipher):
    described = pleiad('key', 'describe', '--key', cipher.name)
    ok('describe names the threshold and the members',
       '2-of-4 threshold key with the members ' + ', '.join(v[:8] for v in cipher.members()) in described, described)
    first = json.loads(pleiad('key', 'describe', '--key', signer.name, '--json'))[0]
    ok('also for programs', (first['threshold'], first['members']) == (2, signer.members()), first)
    ok('so does status', '2-of-4 threshold key' in signer.call('key', 'status').stderr)
    ok('they use no key', not any(entries(signer, 'USE')))
    ok('the list has the threshold', pleiad('key', 'list').count('threshold(2 of 4)') == 2)
    ok('a signing key can lose two of four', has_margin(signer, 2, 'ok'))
    ok('an encryption key only one', has_margin(cipher, 1, 'ok'))
    for key, ops in (signer, {'sign'}), (cipher, {'wrap', 'unwrap'}):
        ok(f'a drill has used {key.name} at every member', all(v['exercised'] for v in drilled(key)['vaults'])
           and all({entry['op'] for entry in log} == ops for log in entries(key, 'USE')))


def counted():
    policy = json.loads(pleiad('policy', 'new', 'owner'))
    policy['operations'].insert(0, {'id': 'sign', 'allow': ['sign'], 'to': ['owner/*']})
    policy['quotas'] = [{'id': 'one', 'ops': ['sign'], 'max': 1, 'per': '1d', 'by': 'key'}]
    key = Key('counted', 'ed25519', '--policy', write('counted.json', json.dumps(policy)))
    report = drilled(key)
    ok('a drill spends no quota', report['status'] == 'ok' and not any(v['exercised'] for v in report['vaults'])
       and key.works(), report)


def logs():
    key = Key('logged', 'ed25519', '-n', '3')
    key.works()
    operations = [entry['operation'] for log in entries(key, 'USE') for entry in log]
    ok('the members log one id for a signature', len(operations) >= 2 and len(set(operations)) == 1, operations)
    ok('which people see too', f'operation {operations[0]}' in pleiad('audit', 'read', '--key', key.name))
    key.reshare('-n', '4')
    steps = [[(entry['ceremony'], entry['step']) for entry in log] for log in entries(key, 'CEREMONY')]
    ok('and the steps of each ceremony', steps[0] == [('generate', step) for step in ('deal', 'certify', 'commit')]
       + [('reshare', step) for step in ('open', 'deal', 'certify', 'vote', 'commit')], steps)
    ok('these logs verify', pleiad('audit', 'verify', '--key', key.name).count('verified') == 4)
    done = key.call('audit', 'compare')
    ok('a member that joined later is no anomaly',
       done.returncode == 0 and 'reshare, step commit' in done.stdout, said(done))
    return key


def former_member(key):
    stale = shutil.copy(f'.pleiad/keys/{key.name}.key', 'stale.key')
    key.reshare('-n', '3', '--replace', key.members()[0])
    ok('a key with fewer members than before is healthy', has_margin(key, 1, 'ok'), drilled(key))
    report = json.loads(run(PLEIAD, 'drill', '--key', stale, '--json').stdout)
    ok('an old descriptor has a member that is not ready',
       not report['vaults'][0]['ready'] and report['repairable'], report)


def requests(signer, cipher):
    pleiad('identity', 'new', '--dir', 'client')
    client = ['--identity', 'client/owner.pem']
    for op, key, data in ('sign', signer, 'message'), ('wrap', cipher, 'message'), ('unwrap', cipher, 'blob'):
        write('message', MESSAGE), write('blob', cipher.blob)
        pleiad('approval', 'request', '--op', op, '--key', key.name, '--as', 'owner', *client, '--out', op, data)
    pleiad('key', 'reshare', '--key', signer.name, '--threshold', '3', *client, '--request', 'reshare')
    console = Console(0, '--dir', '.pleiad')
    try:
        session = console.sign_in(console.link)
        for name, words in (('sign', 'data with SHA-256'), ('wrap', 'the vaults do not see it'),
                            ('unwrap', 'the blob with fingerprint '),
                            ('reshare', 'reshare it so that any 3 of these vaults')):
            shown = pleiad('approval', 'show', name)
            posted = console.send('/inbox', read(name), console.token)[1]
            record = console.send(f'/api/requests/{posted["id"]}/check', {}, session)[1]
            ok(f'an approver reads what the request to {name} does, also in the console',
               words in shown and words in record['summary']['document']['summary']
               and record['key_known'] is True and record['check']['state'] == 'confirmed', shown, record)
    finally:
        console.stop()


def outages(signer, cipher):
    stop(signer.members()[0])
    ok('with one vault down a signing key can lose another', has_margin(signer, 1, 'degraded'))
    ok('and an encryption key none', has_margin(cipher, 0, 'degraded'))
    ok('the others are still used', all([v['exercised'] for v in drilled(key)['vaults']].count(True) == 3
                                        for key in (signer, cipher)))
    stop(signer.members()[1])
    ok('with two down the signing key still works', has_margin(signer, 0, 'degraded') and signer.works())
    done = cipher.call('drill')
    ok('the encryption key is unavailable, although it unwraps', has_margin(cipher, -1, 'unavailable')
       and done.returncode == 3 and 'can still unwrap, but not wrap' in done.stdout
       and cipher.opens(cipher.blob), said(done))


def test():
    pleiad('dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '-n', '4')
    keys = both('well')
    healthy(*keys)
    counted()
    former_member(logs())
    requests(*keys)
    outages(*keys)


play(test, end)
