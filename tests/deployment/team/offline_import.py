#!/usr/bin/python3
"""A team imports keys from a file and from a SoftHSM2 token. Every vault is down while the keys are sealed."""
import glob
import json
import os
import shutil

from harness.reference import ANCHOR, HOME, Reference, constellation, end, ok, path, play, read, said, write
from harness.agents import must

MODULE = '/usr/lib/softhsm/libsofthsm2.so'
TRUST = '--dev-root', HOME + '/authority/root.pem', '--collateral', HOME + '/authority/collateral'


def refused(what, done, *words):
    ok(what, done.returncode > 0 and all(word in said(done) for word in words), said(done))


def fill_token():
    os.mkdir('tokens')
    os.environ['SOFTHSM2_CONF'] = path(write('softhsm2.conf', f'directories.tokendir = {path("tokens")}\n'))
    must('softhsm2-util', '--init-token', '--free', '--label', 'root', '--pin', '123456', '--so-pin', '654321')
    must('openssl', 'genpkey', '-algorithm', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', 'ca.pem')
    must('pkcs11-tool', '--module', MODULE, '--login', '--pin', '123456', '--write-object', 'ca.pem',
         '--type', 'privkey', '--label', 'ca', '--sensitive', '--extractable')
    return '--module', MODULE, '--pin-file', write('pin', '123456\n'), '--from-pkcs11', 'pkcs11:token=root;object=ca'


def test():
    team = Reference()

    def prepare(who, name, kind='ed25519'):
        return team.at(who, 'import', 'prepare', '--type', kind, '--name', name, '--threshold', '1',
                       '--out', name + '.offer')

    def seal(name, *source, rosters='rosters.json', anchor=ANCHOR):
        return team.at('no-folder', 'import', 'seal', '--offer', name + '.offer', '--anchor', anchor, *TRUST,
                       *(('--rosters', rosters) if rosters else ()), '--out', name + '.sealed', *source)

    for who, role in ('dee', 'creator'), ('eve', 'creator'), ('gus', 'user'):
        team.does('ann', 'team', 'add', '--role', role, f'{who}={team.join(who)}', *team.quorum())
    refused('a mere user prepares no import', prepare('gus', 'guest'), 'an administrator or a creator')
    prepare('eve', 'leaver')
    team.does('ann', 'team', 'remove', 'eve', *team.quorum())
    prepare('ben', 'ca', 'p256')
    prepare('dee', 'release')
    shutil.copy(*glob.glob(HOME + '/rosters.*.json'), 'rosters.json')
    must('openssl', 'genpkey', '-algorithm', 'ed25519', '-out', 'release.pem')

    team.does('ann', 'dev', 'down')
    refused('without the rosters, the command names them', seal('release', 'release.pem', rosters=None), '--rosters')
    refused('the offer of somebody who has left is refused', seal('leaver', 'release.pem'), 'does not let its signer')
    altered = write('altered.json', read('rosters.json').replace('"gus"', '"eve"'))
    refused('so are altered rosters', seal('release', 'release.pem', rosters=altered), 'rosters are damaged')
    forked = write('forked.json', json.dumps({**json.loads(read(ANCHOR)), 'roster': '11' * 32}))
    refused("and rosters that lack the anchor's", seal('release', 'release.pem', anchor=forked), 'ROSTER_FORK')
    write('wide.offer', read('release.offer').replace('"exportable":false', '"exportable":true'))
    refused('and an altered offer', seal('wide', 'release.pem'), 'IMPORT_ALTERED')
    for who, done in ('dee', seal('release', 'release.pem')), ('ben', seal('ca', *fill_token())):
        ok(f'the offer of {who} is sealed, and names them', f'Prepared by          {who}\n' in done.stdout, said(done))

    team.set_up()
    template = write('app.json', team.does('ann', 'policy', 'new', 'signing', '--app', HOME + '/app/billing.profile'))
    refused("an application's policy is refused before anything is sealed",
            team.at('ben', 'import', 'prepare', '--type=p256', '--name=app', '--policy', template), 'as a client')
    own = write('own.json', team.does('ann', 'policy', 'new', 'signing', '--client=dee', '--client=cy'))
    done = team.at('dee', 'import', 'prepare', '--type=p256', '--name=own', '--policy', own)
    ok('one that names the member is taken', done.returncode == 0, done.stderr)
    refused('a colleague is told who must load it', team.at('cy', 'import', 'load', 'ca.sealed'), 'ben prepared')
    for who, name in ('ben', 'ca'), ('dee', 'release'):
        done = team.at(who, 'import', 'load', name + '.sealed')
        ok(f'{name} is loaded with three replicas', 'whole in each of its 3 vaults' in done.stderr, said(done))
        ok('a colleague finds the same key under its name', must('openssl', 'pkey', '-in', name + '.pem', '-pubout') ==
           team.does('cy', 'key', 'public', '--key', name, '--format', 'pem'))
    first = json.loads(read('ca.offer'))['terms']['offer']['import_key']['statement']['vault_id']
    os.kill(constellation.vaults()[first]['vault_pid'], 9)
    done = team.at('ben', 'sign', '--key', 'ca')
    ok('the key signs without the vault that it was sealed to', done.returncode == 0, done.stderr)


play(test, end)
