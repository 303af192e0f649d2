"""An administrator who uses a console without a browser."""
import base64
import hashlib
import json
import re
import time
from pathlib import Path

from harness.consoles import Console, pleiad

DEADLINE_MS = 600000
# A P-256 generator as a COSE key; nothing signs with it.
PASSKEY = ('pQECAyYgASFYIGsX0fLhLEJH-Lzm5WOkQPJ3A32BLeszoPShOUXYmMKWIlggT-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU')


def must(*words):
    done = pleiad(*words)
    if done.returncode != 0:
        raise RuntimeError(f'{words}: {done.stderr}')
    return done.stdout


def until(condition):
    """Returns the condition's first true value, or its last after two minutes."""
    end = time.monotonic() + 120
    while not (value := condition()) and time.monotonic() < end:
        time.sleep(0.1)
    return value


class Administrator:
    def __init__(self, *options, deadline=DEADLINE_MS):
        self.start = lambda port: Console(port, *options, deadline=deadline)
        self.console = self.start(0)
        self.session = self.console.sign_in(self.console.link)

    def restart(self):
        self.console.process.kill()
        self.console.process.wait()
        self.console = self.start(self.console.port)

    def api(self, path, body=None):
        return self.console.send(f'/api/{path}', body, self.session)[1]

    def change(self, key, action, **more):
        review = self.api(f'keys/{key}/review', {'action': action, **more})
        if 'digest' not in review:
            return review
        return self.api(f'keys/{key}/change', {'action': action, 'digest': review['digest'], **more})

    def approve(self, request_id):
        """Adds ann's signature, and has the console apply the change."""
        c = self.console
        Path('waiting.json').write_text(json.dumps(c.send(f'/inbox/{request_id}', None, c.token)[1]))
        c.send('/inbox', must('approval', 'sign', 'waiting.json', '--identity', 'ann/owner.pem', '--yes'), c.token)
        return self.api(f'requests/{request_id}/retry', {})

    def state(self, request_id):
        return self.api(f'requests/{request_id}')['state']

    def unfinished(self, state=None):
        return [each for each in self.api('trouble')['unfinished'] if state in (None, each['state'])]

    def down(self):
        return self.api('trouble')['down']

    def settles(self):
        return until(lambda: self.api('trouble') == {'down': [], 'unfinished': []})


def write_profile(build):
    measurement = hashlib.sha256(build.encode()).hexdigest()
    Path(f'{build}.profile').write_text(json.dumps(
        {'tee': 'sim-sgx', 'measurements': {'mrenclave': [measurement]}, 'tcb': ['UpToDate'], 'platforms': 'any'}))
    return f'{build}.profile'


def listed(key, member):
    return [vault[member] for vault in json.loads(must('profile', 'list', '--key', key, '--json'))]


def split(name, *policy_options):
    must('policy', 'new', 'disk', '--app', f'app={write_profile("v1")}', '--out', f'{name}.policy', *policy_options)
    must('key', 'split', '--name', name, '-k', '2', '-n', '4', '--policy', f'{name}.policy', '--generate', '32')


def stage(key, build):
    pleiad('profile', 'stage', '--key', key, '--app', 'app', '--name', build, '--deadline', '10000',
           '--note', 'a "note"', '--claim', 'commit=1', write_profile(build))


def has_profile(key, build):
    return [build in profiles for profiles in listed(key, 'profiles')]


def states(key):
    return re.findall(r'\b(active|frozen)\b', must('key', 'status', '--key', key))


def errors(answer):
    return sorted(vault['error'] for vault in answer.get('vaults', []))


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip('=')
