#!/usr/bin/python3
"""The decisions on data owners' grants that the console refuses. grants.mjs makes them in a browser. TAP."""
import json
from pathlib import Path

from harness.console_user import encode
from harness.consoles import PLEIAD, Console, ok, play, pleiad
from harness.passkeys import Passkey

GRANT = Path('data/alice/note.grant')


class Owner:
    def __init__(self, console, name):
        self.console = console
        self.session = console.sign_in(pleiad('console', '--invite', 'data-owner', '--name', name).stdout)
        self.passkey = Passkey(self, name)

    def api(self, _, passkey):
        """Passkey registers itself through this method."""
        return {'principal': self.console.send('/api/own/passkey', passkey, self.session)[1]}

    def send(self, route, **body):
        return self.console.send('/api/own/grants/' + route, body, self.session)

    def begin(self, signer=None, **decision):
        draft = self.send('note/begin', **decision)[1]
        return (signer or self).passkey.sign(encode(bytes.fromhex(draft['statement_sha256'])))


def check_offer(alice):
    ok(alice.send('note/deliver')[0] >= 400, 'a template that the team has not approved is not offered')
    pleiad('team', 'add', '--policy', 'data/note.template', 'notes').check_returncode()
    alice.console.stop()
    alice.console = Console(alice.console.port, '--data-owners', 'data')
    template = alice.send('note/deliver')[1]['offer']['template_sha256']
    for route, body in ('begin', {}), ('begin', {'template': '00'}), ('begin', {'state': 'active'}), ('decline', {}):
        ok(alice.send('note/' + route, **body)[0] == 409, f'{route} needs the template that was shown, not {body}')
    descriptor = Path('data/alice/note.key')
    descriptor.write_text('{}')
    ok(alice.send('note/begin', template=template)[0] >= 400 and alice.send('note/deliver')[0] >= 400,
       'a key that has lost its grant gets no grant for another key')
    descriptor.unlink()
    GRANT.touch()
    ok(alice.send('note/begin', template=template)[0] >= 400, 'nor does one whose grant is empty')
    GRANT.unlink()
    return template


def check_decisions(alice, bob, template):
    ok(alice.send('note/finish', **alice.begin(bob, template=template))[0] >= 400, "another's passkey signs no grant")
    signed = alice.begin(template=template)
    ok(bob.send('note/finish', **signed)[0] == alice.send('other/finish', **signed)[0] == 409 and not GRANT.exists(),
       'a decision is for one person and one key')
    ok(alice.send('note/finish', **alice.begin(template=template))[0] == 200, 'the owner consents')
    first = GRANT.read_text()
    assert alice.send('note/finish', **alice.begin(state='frozen'))[0] == 200
    signed = alice.begin(state='active')
    GRANT.write_text(first)
    ok(alice.send('note/finish', **signed)[0] == 409 and GRANT.read_text() == first,
       'a decision does not replace a grant that has changed since it began')


def offer_two_builds(alice, digit):
    template = json.loads(Path('data/note.template').read_text())
    next(iter(template['profiles'].values()))['measurements']['mrenclave'] = [digit * 64]
    template['vault_profiles'][digit] = {**next(iter(template['profiles'].values())), 'config_root': [digit * 64]}
    Path('data/note.template').write_text(json.dumps(template))
    done = pleiad('team', 'add', '--policy', 'data/note.template', 'notes')
    assert done.returncode == 0, done.stderr
    alice.console.stop()
    alice.console = Console(alice.console.port, '--data-owners', 'data')
    return alice.send('note/deliver')[1]


def check_questions(alice):
    fields = {'application': 'profiles', 'vaults': 'vault_profiles'}
    for digit, accepted, declined in ('a', 'vaults', 'application'), ('b', 'application', 'vaults'):
        key = offer_two_builds(alice, digit)
        template, asked = key['offer']['template_sha256'], {one['only']: one['terms'] for one in key['questions']}
        ok('keeps its access' in asked['application']['decision'] and 'LOSE' not in asked['application']['decision']
           and 'LOSE' in asked['vaults']['decision'] and 'keeps' not in asked['vaults']['decision'],
           'each question says what declining it costs')
        for route in 'begin', 'decline':
            ok(alice.send('note/' + route, template=template, only='other')[0] == 409, f'{route} knows the parts')
        questions = alice.send('note/decline', template=template, only=declined)[1]['questions']
        ok([one['only'] for one in questions if one['declined']] == [declined], f'the owner declines the {declined}')
        after = alice.send('note/finish', **alice.begin(template=template, only=accepted))[1]
        ok(after['grant'][fields[accepted]] == key['offer'][fields[accepted]] and
           after['grant'][fields[declined]] == key['grant'][fields[declined]], f'and accepts the {accepted}')
        ok(after['declined'] and not after['questions'], 'the refusal stays')


def check_all():
    pleiad('team', 'init', '--no-passphrase', 'ann')
    pleiad('dev', 'up', '--vaults', '1')
    Path('data').mkdir()
    Path('notes.profile').write_text(pleiad('sim', 'measure', '--as', 'notes', '--', PLEIAD).stdout)
    pleiad('policy', 'new', 'encryption', '--data-owner', '--unlockable', '--app', 'notes.profile',
           '--out', 'data/note.template')
    alice = Owner(Console(0, '--data-owners', 'data'), 'alice')
    template = check_offer(alice)
    check_decisions(alice, Owner(alice.console, 'bob'), template)
    check_questions(alice)


play(check_all)
