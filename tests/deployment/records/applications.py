#!/usr/bin/python3
"""The keys of a team's applications: one for each name, out of others' reach, and kept by the maintainer."""
import hashlib
import json
import os
import re
import shutil
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

OVERWRITE, SDK = (os.path.abspath(os.environ[name]) for name in ('OVERWRITE_RECORD', 'SDK_APPLICATION'))
from harness.reference import (ANCHOR, APP, HOME, Build, Reference, end, ok, play, policy, read, said,  # noqa: E402
                               write)
from harness.constellation import vaults  # noqa: E402
from harness.maintainer import eventually  # noqa: E402
from harness.agents import must  # noqa: E402


def refused(what, done, *words):
    ok(what, done.returncode == 1 and all(word in said(done) for word in words), said(done))


def machine(name):
    if not os.path.exists(name):
        os.mkdir(name, 0o700)
        shutil.copytree(HOME + '/authority', name + '/authority')
    return name


def create(team, where, name, kind='aes256_gcm', template='encryption', *options, build=APP):
    return team.at(build, 'key', 'create', '--dir', machine(where), '--name', name, '--type', kind,
                   '--grant', policy(template), '--json', *options)


def approve(team, name, kind, program):
    """Approves a template for another program than `pleiad`, and returns its text."""
    write('own.profile', team.does('ann', 'sim', 'measure', '--as', APP, '--measured', ANCHOR, '--', program))
    write(policy(name), team.does('ann', 'policy', 'new', kind, '--app', 'own.profile'))
    team.does('ann', 'team', 'add', '--policy', policy(name), name, *team.quorum())
    return read(policy(name))


def attested(team, *command, build=APP, **more):
    return team.at('ann', 'sim', 'run', '--as', build, '--measured', ANCHOR, '--', *command, **more)


def items(team):
    return {item['name']: item for item in team.status()['items']}


def bundle(descriptor):
    parts = b'key', read(descriptor).encode()
    return os.fsdecode(struct.pack('>Q24x', 1000) + b''.join(struct.pack('>I', len(part)) + part for part in parts))


def racing(team):
    for name, kind, template, copies in ('orders', 'aes256_gcm', 'encryption', 4), ('invoices', 'p256', 'signing', 3):
        with ThreadPoolExecutor() as pool:
            done = list(pool.map(lambda where: create(team, where, name, kind, template), ('one', 'two')))
        made = [json.loads(each.stdout or '{}') for each in done]
        ok(f'two machines that create {name} at once get one key with {copies} copies',
           all(len(key.get('vaults', ())) == copies and key['handle'] == made[0]['handle'] for key in made),
           list(map(said, done)))
        again = create(team, 'one', name, kind, template)
        ok('a repetition gets it too', json.loads(again.stdout or '{}').get('handle') == made[0]['handle'], said(again))
    refused('unless it asks for another type', create(team, 'one', 'invoices', 'p384', 'signing'), 'NAME_TAKEN')
    ok('the team sees them by application', set(items(team)) == {'encryption/orders', 'signing/invoices'})


def refusals(team):
    other = Build('other')
    refused('another build creates nothing', create(team, 'one', 'new', build=other), 'none of its builds')
    write(policy('mac'), team.does('ann', 'policy', 'new', 'mac', '--app', HOME + '/app/billing.profile'))
    refused('a policy must be approved', create(team, 'one', 'new', 'hmac_sha256', 'mac'), 'has not approved')
    denial = team.at(other, 'wrap', '--dir', 'one', '--key', 'orders', input='text')
    number = re.search(r'request id ([\w-]{22})', denial.stderr)[1]
    cause = team.does('ben', 'policy', 'explain', '--key', 'encryption/orders', '--refused=' + number)
    ok('only an administrator learns why a build is denied',
       "does not list this program's measurement" in cause and 'measurement' not in denial.stderr, cause)


def administrators(team):
    must('openssl', 'genpkey', '-algorithm', 'ed25519', '-out', 'known.pem')
    team.does('ann', 'key', 'create', '--name', 'kek', '--type', 'aes256_gcm', '--replicas', '1')
    blob = team.does('ann', 'wrap', '--key', 'kek', input='known')
    imports = 'import', '--type=ed25519', 'known.pem'
    for what, template, *command in (('a share', 'secret', 'split'),
                                     ('an exportable key', 'signing', 'create', '--type=p256', '--exportable'),
                                     ('an import', 'signing', *imports, '--threshold=1'),
                                     ('an importing ceremony', 'signing', *imports, '--threshold=2'),
                                     ('a ticket', 'secret', 'create', '--type=wrapped_blob', '--kek=kek')):
        refused(f'an administrator is refused {what} under a template',
                team.at('ann', 'key', *command, '--name=known', '--policy', policy(template), input=blob),
                'only unexportable keys')
    generate = 'key', 'create', '--type=ed25519', '--name=generated', '--policy', policy('signing')
    refused('a creator is refused even a generated key', team.at('agent1', *generate), 'TEAM_CONSENT')
    team.does('ann', *generate)
    ok("only the application signs with an administrator's key",
       [team.at(who, 'sign', '--key', 'generated', input='text').returncode for who in (APP, 'ann')] == [0, 1])


def separation(team):
    team.does('ann', 'key', 'create', '--type=ed25519', '--name=orders')
    ok('a member and two applications can use one name',
       create(team, 'three', 'orders', 'ed25519', 'signing').returncode == 0
       and {'orders', 'encryption/orders', 'signing/orders'} <= set(items(team)))
    team.does('ann', 'key', 'freeze', '--key', 'signing/o*', '--yes')
    refused('a freeze by pattern reaches it', team.at(APP, 'sign', '--dir=three', '--key=orders', input='x'), 'frozen')
    refused('another type is not taken', create(team, 'three', 'invoices', 'p384', 'signing'), 'NAME_TAKEN')
    refused('nor are more replicas made than the template has',
            create(team, 'one', 'wide', 'p256', 'signing', '--replicas=4'), 'TRANSFER_REPLICAS')
    write(policy('twin'), team.does('ann', 'policy', 'new', 'signing', f'--app=twin={HOME}/app/billing.profile'))
    team.does('ann', 'team', 'add', '--policy', policy('twin'), 'twin', *team.quorum())
    for name, words, *options in (('own', 'too few of its vaults'),
                                  ('twin', 'not created under', '--policy', policy('twin'))):
        team.does('ann', 'key', 'create', '--type=p256', '--name=app.signing..' + name, *options)
        refused(f"an application does not take an administrator's {name} key",
                create(team, 'one', name, 'p256', 'signing'), words)
        refused('nor does it split a secret of that name',
                team.at(APP, 'key', 'split', '--dir=one', '--name', name, '--grant', policy('signing'), input='x'),
                words)
        ok('and keeps no descriptor of it', not os.path.exists(f'one/keys/{name}.key'))


def namesakes(team):
    generate = 'key', 'create', '--type=ed25519', '--policy', policy('signing')
    team.does('cy', *generate, '--name=app.signing..weak', '--threshold=1', '--replicas=1')
    for words, *options in ['lower threshold', '--threshold=2'], ['single copy']:
        refused(f"an application refuses an administrator's key with a {words}",
                create(team, 'one', 'weak', 'ed25519', 'signing', *options), words)
    team.does('cy', *generate, '--name=invoices')
    refused("a new machine does not take a member's key for the application's",
            team.at(APP, 'key', 'public', '--key=invoices', '--dir', machine('new')), 'signing/invoices')


def frozen_name(team):
    create(team, 'one', 'stopped', 'ed25519', 'signing')
    team.does('ann', 'key', 'freeze', '--key=signing/stopped')
    refused('a frozen key is not reported as created', create(team, 'one', 'stopped', 'ed25519', 'signing'), 'frozen')


def shown_names(team):
    key = '--key=signing/invoices'
    for command in (('key', 'list'), ('key', 'describe', key), ('key', 'status', key), ('key', 'access', key),
                    ('key', 'public', key, '--json'), ('key', 'rotate', key), ('key', 'replicate', key),
                    ('sign', key), ('drill', key), ('repair', key), ('policy', 'render', key), ('audit', 'read', key),
                    ('audit', 'read', '--all'), ('key', 'delete', key, '--out=asked'), ('approval', 'show', 'asked'),
                    ('key', 'delete', key), ('key', 'recover', key), ('constellation', 'backup', 'named')):
        done = team.at('ann', *command)
        ok(f'{" ".join(command[:2])} shows no stored name',
           done.returncode != 2 and 'app.signing..' not in done.stdout + done.stderr, said(done))
    ok('the log is read by a pattern', 'signing/invoices' in team.does('ann', 'audit', 'read', '--key=signing/*'))


def second_name(team):
    team.does('ann', 'team', 'add', '--policy', policy('encryption'), 'second', *team.quorum())
    done = create(team, 'late', 'orders', 'aes256_gcm', 'encryption', '--descriptor=again.key')
    ok("a template's second name makes no second key", done.returncode == 0 and 'second/orders' not in items(team),
       said(done))


def faulty_application(team):
    template = approve(team, 'faulty', 'secret', OVERWRITE)

    def overwrite(name, **more):
        return attested(team, OVERWRITE, machine('faulty'), name, ANCHOR, template,
                        input=bundle('one/keys/orders.key'), **more).stdout.strip()
    outcomes = overwrite('orders'), overwrite('app.encryption..orders'), overwrite('app.faulty..x', build='other')
    ok("it writes neither a member's record nor another application's, and another build writes none",
       outcomes == ('RECORD_DENIED', 'RECORD_DENIED', 'TEAM_CONSENT'), outcomes)
    overwrite('unused')
    done = team.at('ben', 'wrap', '--key', 'unused', input='text')
    ok('nobody takes what it writes outside its names', 'RECORD_ALTERED' in done.stderr, said(done))
    done = team.at('ann', 'repair', '--all', '--accept-loss')
    ok('and one administrator frees that name',
       team.at('ben', 'key', 'create', '--type=p256', '--name=unused').returncode == 0, said(done))


def occupied_retirement(team):
    def occupy(application):
        profile = json.loads(read(policy(application)))['profiles']['billing-v1']
        digest = hashlib.sha256(json.dumps(profile, sort_keys=True, separators=(',', ':')).encode()).digest()
        fnv = 0x811c9dc5
        for byte in application.encode():
            fnv = (fnv ^ byte) * 0x01000193 % 2**32
        name = 'retired-' + struct.pack('>4s8sI', b'\0old', digest, fnv).hex()
        return attested(team, OVERWRITE, 'faulty', name, ANCHOR, read(policy('faulty')), input='text').stdout.strip()
    team.does('ann', 'profile', 'retire', '--key=encryption/orders', 'billing-v1')
    ok("an application cannot overwrite a retirement's record", occupy('encryption') == 'RECORD_DENIED')
    occupy('signing')
    done = team.at('ann', 'profile', 'retire', '--key=signing/invoices', 'billing-v1')
    ok('nor prevent one by occupying its name', done.returncode == 0
       and any('retire --key signing/' in piece['text'] for piece in team.status()['advice']), said(done))


def library(team):
    templates = approve(team, 'shop', 'signing', SDK), approve(team, 'shop-secrets', 'secret', SDK)
    with ThreadPoolExecutor() as pool:
        done = list(pool.map(lambda where: attested(team, SDK, machine(where), ANCHOR, *templates), ('sdk1', 'sdk2')))
    ok('two machines get one key and one secret through the library',
       all(each.returncode == 0 and each.stdout == done[0].stdout for each in done)
       and done[0].stdout.startswith('receipts\n'), list(map(said, done)))
    ok('both are recorded', {'shop/receipts', 'shop-secrets/token'} <= set(items(team)))


def maintained(team):
    def is_whole():
        status = team.status()
        return (all(item['margin'] >= 1 for item in status['items'] if item['name'] != 'signing/single')
                and all(piece['command'] != 'pleiad repair --all' for piece in status['advice']))
    team.does(APP, 'key', 'split', '--dir=one', '--name=token', '--grant', policy('secret'), input='a token')
    blob = team.does(APP, 'wrap', '--dir=one', '--key=orders', input='order 1')
    holders = [vault['vault_id'] for vault in json.loads(read('two/keys/invoices.key'))['vaults']]
    create(team, 'one', 'single', 'p256', 'signing', '--vault', holders[0], '--descriptor=single.key')
    refused('a repair reports a single copy', team.at('ann', 'repair', '--key', 'single.key'), '1 of the 3 replicas')
    team.start_maintainer()
    ok('the maintainer backs them up', eventually(lambda: 'AT RISK' not in team.at('ann', 'status').stdout))
    for number in [vault['number'] for vault_id, vault in vaults().items() if vault_id in holders]:
        team.does('ann', 'dev', 'up', '--replace', str(number))
        ok(f'it repairs them after the loss of vault {number}', eventually(is_whole), team.at('ann', 'status').stdout)
    ok('machines that were off throughout still use them',
       team.does(APP, 'unwrap', '--dir=two', '--key=orders', input=blob) == 'order 1'
       and team.does(APP, 'sign', '--dir=two', '--key=invoices', input='text')
       and team.does(APP, 'key', 'recover', '--dir=one', '--key=token') == 'a token')
    late = create(team, 'late', 'orders'), create(team, 'late', 'invoices', 'p256', 'signing')
    ok('and so does a new machine', not any(done.returncode for done in late)
       and team.does(APP, 'unwrap', '--dir=late', '--key=orders', input=blob) == 'order 1'
       and team.does(APP, 'key', 'recover', '--dir=late', '--key=secret/token') == 'a token', list(map(said, late)))
    refused('the loss of an only copy is named', team.at(APP, 'sign', '--key=single.key', input='x'), 'lost with')


def test():
    team = Reference()
    racing(team)
    long = (library, shown_names, maintained, administrators, separation, second_name, faulty_application, namesakes,
            occupied_retirement, frozen_name)
    for part in long if '--long' in sys.argv else (refusals,):
        part(team)


play(test, end)
