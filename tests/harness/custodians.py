"""Custodians of the team in desks.py, with real gpg keys. Run the test with play(test, end) from here."""
import json
import os
import tempfile

from harness import desks
from harness.desks import PLEIAD, change, key_of, ok, play, pleiad, read, refused, run, said, until, write  # noqa: F401

from harness.gnupg import Holder, keyring, stop_agents


class Custodian(Holder):
    """Has a GnuPG and, after join(), a folder. They are no member of the team."""

    def __init__(self, name, **more):
        super().__init__(name, **more)
        self.folder = name.lower()
        self.env = {'GNUPGHOME': self.home, 'PLEIAD_HOME': self.folder}

    def join(self):
        """With a new invitation from Ann. It also brings the folder up to date."""
        invitation = write(self.folder + '-invitation.json', pleiad('team', 'invite'))
        pleiad('join', invitation, '--dir', self.folder, '--no-passphrase')

    def at(self, *args, env=None):
        return run(PLEIAD, *args, env={**self.env, **(env or {})})

    def does(self, *args):
        return pleiad(*args, env=self.env)

    def reply(self):
        """Answers a new invitation from Ann, in a folder that is not kept. Returns the file."""
        with tempfile.TemporaryDirectory(dir='.') as scratch:
            invitation = write(scratch + '/invitation.json', pleiad('team', 'invite'))
            reply = f'{os.path.basename(scratch)}.reply'
            self.does('join', invitation, '--dir', scratch + '/folder', '--no-passphrase', '--custodian',
                      '--name', 'custodian-' + self.fingerprint[-8:].lower(), '--out', reply)
        return reply

    def renew(self):
        request = f'renewal-{roster()["serial"]}.json'
        self.does('team', 'custodians', '--renew', '--out', request)
        pleiad('team', 'apply', sign(request))


def roster():
    return json.loads(pleiad('team', 'show', '--json'))['roster']


def sign(request):
    """Has Ben sign a request, after Ann if she has not made it. Returns the signed file."""
    # Locked vaults cannot bring his folder up to date.
    desks.does('ben', 'join', write('ben-invitation.json', pleiad('team', 'invite')))
    for member in ('ben',) if json.loads(read(request))['next']['proofs'] else ('ann', 'ben'):
        desks.does(member, 'approval', 'sign', request, '--yes', '--out', f'{member}-{request}')
        request = f'{member}-{request}'
    return request


def appoint(*custodians, quorum=2):
    """After desks.found(): makes these the custodians, and gives each a folder. Returns them."""
    present = {entry['fingerprint'] for entry in roster().get('custodians', [])}
    change('add', *(custodian.reply() for custodian in custodians if custodian.fingerprint not in present))
    change('custodians', '--quorum', str(quorum), keyring('custodians.asc', *custodians))
    for custodian in custodians:
        custodian.join()
    return custodians


def unsign(custodian):
    """Gives them a new recovery key without a signature, as an administrator of an earlier release could."""
    request = f'unsigned-{roster()["serial"]}.json'
    custodian.does('team', 'custodians', '--renew', '--out', request)
    file = json.loads(read(request))
    next(each for each in file['next']['roster']['custodians']
         if each['fingerprint'] == custodian.fingerprint).pop('signature')
    file['next'] = desks.signed(file['next']['roster'], 'ann', 'ben')
    pleiad('team', 'apply', write(request, json.dumps(file)))


def three():
    """Dee, Eli and Fay, of whom two are the quorum."""
    return appoint(Custodian('Dee'), Custodian('Eli'), Custodian('Fay', kind='nist'))


def end():
    desks.end()
    stop_agents()
