"""A team on the hosts of harness/hosts.py. Ann has founded it, and two of Ann, Ben and Cy are its quorum."""
import json
import re

from harness.desks import at, does, key_of, ok, pleiad, said, until, write
from harness.updates import all_serve, states
from harness.waiting import id_in

FOUR = ['host1', 'host2', 'host3', 'host4']


def init():
    for who in 'ben', 'cy':
        pleiad('identity', 'new', '--no-passphrase', '--out', who + '.pem')
    pleiad('team', 'init', 'ann', '--no-passphrase', '--admin', 'ben=ben.pem.pub', '--admin', 'cy=cy.pem.pub')


def invite():
    write('invitation.json', pleiad('team', 'invite'))
    for who in 'ben', 'cy':
        does(who, 'join', 'invitation.json', '--identity', who + '.pem')


def create_keys():
    """One of each kind, which the member `app` may use."""
    pleiad('join', 'invitation.json', '--dir', 'app', '--no-passphrase')
    pleiad('team', 'add', f'app={key_of("app")}.pub', '--sign-with', 'ben.pem')
    for purpose in 'signing', 'encryption':
        write(purpose, pleiad('policy', 'new', purpose, '--client', 'app'))
    for name, kind, purpose in [('joint', 'ed25519', 'signing'), ('whole', 'p256', 'signing'),
                                ('data', 'aes256_gcm', 'encryption')]:
        pleiad('key', 'create', '--type', kind, '--name', name, '--policy', purpose)
    pleiad('key', 'split', '--name', 'db', '-k', '2', '-n', '4', input='a secret')


def roster():
    return json.loads(does('cy', 'team', 'show', '--json'))['roster']


def profiles():
    return {profile['tee']: profile['platforms'] for profile in roster()['vault_profiles']}


def ask(admin, *args):
    """Runs a command that needs the quorum. Returns the code of the request, which waits in the team's records."""
    done = at(admin, *args, '--yes')
    code = re.search(r'\b\w{4}-\w{4}-\w{4}\b', said(done))
    if not code or 'pleiad approve' not in said(done):
        raise RuntimeError(f'{args}: {said(done)}')
    return code[0]


def approve(admin, request, *options):
    return at(admin, 'approve', id_in(at(admin, 'approve', '--json').stdout, request), '--yes', *options)


def check_health(after):
    ok(f'{after}: all vaults serve', all_serve(), states())
    done = at('cy', 'drill', '--all')
    ok(f'{after}: every key has all its copies', done.returncode == 0, said(done))
    ok(f'{after}: the keys sign, and the secret opens',
       all(at('app', 'sign', '--json', '--key', key, 'signing').returncode == 0 for key in ('joint', 'whole')) and
       pleiad('key', 'recover', '--key', 'db') == 'a secret')
    ok(f'{after}: the status has no problems', until(lambda: 'no problems' in said(at('cy', 'status'))),
       said(at('cy', 'status')))
