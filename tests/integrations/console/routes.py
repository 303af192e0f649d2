#!/usr/bin/python3
"""Every route of the console for every role, and the lifetimes of links and sessions. TAP."""
import hashlib
import json
import re
import time
from pathlib import Path

from harness.consoles import Console, ok, play, pleiad

SOURCE = Path(__file__).absolute().parents[3] / 'integrations/console/http.c'
DAY_S = 86400
PEOPLE = 'data-owner', 'approver', 'administrator'
ROUTES = {
    ('requester',): 'POST /inbox, GET /inbox/*, POST /inbox/*',
    ('nobody', 'unknown', 'requester', *PEOPLE): """POST /api/session, GET /api/requests/*, GET /api/requests/*/file,
        POST /api/requests/*/check, POST /api/requests/*/approve""",
    ('data-owner',): """GET /api/own, POST /api/own/passkey, GET /api/own/keys/*, POST /api/own/keys/*/begin,
        POST /api/own/keys/*/finish, POST /api/own/grants/*/deliver, POST /api/own/grants/*/decline,
        POST /api/own/grants/*/begin, POST /api/own/grants/*/finish""",
    ('approver', 'administrator'): """GET /api/requests, POST /api/requests/*/decline, POST /api/requests/*/retry,
        GET /api/waiting/*, GET /api/waiting/*/details, POST /api/waiting/*/approve, POST /api/waiting/*/decline,
        GET /api/audit, GET /api/suspensions, GET /api/overview, GET /api/team, GET /api/keys, GET /api/keys/*,
        GET /api/keys/*/history, GET /api/passkeys, POST /api/passkeys, GET /api/builds, GET /api/trouble""",
    ('administrator',): """POST /api/suspensions, POST /api/passkeys/*/remove, POST /api/keys/*/review,
        POST /api/keys/*/change, POST /api/builds/promote, POST /api/builds/discard, POST /api/builds/draft-retirement,
        POST /api/builds/retire, POST /api/unfinished/*/retry, POST /api/unfinished/*/dismiss, POST /api/invitations""",
    PEOPLE: 'GET /api/session, POST /api/session/end',  # This ends the sessions, so it comes last.
}


def invite(role='approver'):
    return pleiad('console', '--invite', role, '--name', 'bob').stdout.strip()


def check_routes(c):
    def admits(route, secret):
        method, path = route.split()
        status, answer = c.send(path.replace('*', 'a'), None if method == 'GET' else {}, secret)
        return status != 401 and not (status == 403 and answer['code'] == 'ROLE')
    expected = {route.strip(): set(roles) for roles, routes in ROUTES.items() for route in routes.split(',')}
    served = {' '.join(row) for row in re.findall(r'\{"([A-Z]+)", "(/.*?)",', SOURCE.read_text())}
    ok(served == set(expected), 'each route of the console has expected roles', served ^ set(expected))
    secrets = {'nobody': '', 'unknown': invite('administrator').rsplit('/', 1)[1], 'requester': c.token,
               **{role: c.sign_in(invite(role)) for role in PEOPLE}}
    for route, roles in expected.items():
        admitted = {role for role, secret in secrets.items() if admits(route, secret)}
        ok(admitted == roles, f'{route} admits only its roles', admitted)


def expire(kind, secret, began_s, lifetime_s):
    """Checks the stored expiry of a link or a session, and moves that to the present."""
    file, = Path('home/console', kind).glob(hashlib.sha256(secret.encode()).hexdigest() + '*')
    record = json.loads(file.read_text())
    ok(began_s - 2 <= record['expires'] - lifetime_s <= time.time(), f'{kind} last {lifetime_s} seconds', record)
    file.write_text(json.dumps({**record, 'expires': record['expires'] - lifetime_s}))


def check_lifetimes(c):
    began_s = time.time()
    link, unused, session = invite(), invite(), c.sign_in(invite())
    expire('invitations', link.rsplit('/', 1)[1], began_s, DAY_S)
    ok(not c.sign_in(link), 'an expired link is refused')
    ok(not c.sign_in('/' + session), 'a session is no link')
    expire('sessions', session, began_s, 30 * DAY_S)
    c.refuses('an expired session is refused', 'SESSION', '/api/session', None, session)
    pleiad('console', '--sign-out-all')
    ok(not c.sign_in(unused), '--sign-out-all ends unused links')


def check_guards(c):
    session, passkey = c.sign_in(invite()), {'name': 'bob', 'credential_id': 'AAAA', 'public_key': 'AAAA'}
    for origin in c.url + '0', c.url[:-1], 'null':
        c.refuses('a GET from another origin is refused', 'ORIGIN', '/api/session', None, session, Origin=origin)
    c.refuses('so is a longer Host', 'HOST', '/api/session', None, session, Host=f'localhost:{c.port}0')
    c.send('/api/passkeys', passkey, session)
    c.refuses('a passkey is never replaced', 'NAME_TAKEN', '/api/passkeys', {**passkey, 'public_key': 'BBBB'}, session)
    for name in '..', 'a/b', 'Bob':
        done = pleiad('console', '--invite', 'data-owner', '--name', name)
        ok(done.returncode != 0, f'no data owner has the name {name}', done.stdout)


def check_all():
    pleiad('dev', 'up', '--sole-owner', '--vaults', '1')
    Path('owners').mkdir()
    c = Console(0, '--data-owners', 'owners')
    check_routes(c)
    check_lifetimes(c)
    check_guards(c)
    c.stop()
    for mode in 0o720, 0o702, 0o700:
        Path('home/console/sessions').chmod(mode)
        ok(bool(invite()) == (mode == 0o700), f'only its user may write to the sessions: mode {mode:o}')
    Path('home/console/token').write_text('a' * 31)
    done = pleiad('console', '--listen', '127.0.0.1:0')
    ok('remove it' in done.stderr, 'a short token for requesters is refused', done.stderr)


play(check_all)
