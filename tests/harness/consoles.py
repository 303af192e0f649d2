"""A console and its HTTP interface, with checks as TAP. Run the test with play() from here."""
import http.client
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

PLEIAD = os.environ['PLEIAD']
results = []
children = []


def ok(good, name, detail=''):
    assert isinstance(name, str) and name, 'the condition comes first'
    results.append(bool(good))
    print(f'{"ok" if good else "not ok"} {len(results)} - {name}', flush=True)
    if not good:
        print(f'# {detail!r}')


def pleiad(*words):
    return subprocess.run([PLEIAD, *words], capture_output=True, text=True, timeout=120)


def start(*words, **pipes):
    children.append(subprocess.Popen([PLEIAD, *words], text=True, **pipes))
    return children[-1]


class Console:
    address = '127.0.0.1'

    def __init__(self, port=0, *options, deadline=30000):
        self.process = start('console', '--listen', f'127.0.0.1:{port}', '--json', '--deadline', str(deadline),
                             *options, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        hello = json.loads(self.process.stdout.readline())
        self.url, self.link = hello['url'], hello['link']
        self.port = int(self.url.rsplit(':', 1)[1])
        folder = options[options.index('--dir') + 1] if '--dir' in options else 'home'
        self.token = Path(folder, 'console/token').read_text()

    def stop(self):
        self.process.terminate()
        return self.process.wait()

    def send(self, path, body=None, secret='', **headers):
        """Returns the status and the JSON. The headers are a browser's, or a requester's for /inbox."""
        sent = {'Host': f'localhost:{self.port}', 'Origin': '' if path.startswith('/inbox') else self.url,
                'Authorization': secret and f'Bearer {secret}', **{k.replace('_', '-'): v for k, v in headers.items()}}
        connection = http.client.HTTPConnection(self.address, self.port, timeout=60)
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        present = {k: v for k, v in sent.items() if v}
        connection.request('GET' if body is None else 'POST', path, text and text.encode(), present)
        response = connection.getresponse()
        data = response.read()
        connection.close()
        self.headers = response.headers
        return response.status, json.loads(data) if response.headers['Content-Type'] == 'application/json' else data

    def refuses(self, name, code, *call, **headers):
        status, answer = self.send(*call, **headers)
        ok(status >= 400 and answer['code'] == code, name, answer)

    def sign_in(self, link):
        return self.send('/api/session', {'invitation': link.strip().rsplit('/', 1)[1]})[1].get('session')


def play(checks):
    with tempfile.TemporaryDirectory(prefix='pleiad-console.') as work:
        os.chdir(work)
        os.environ['PLEIAD_HOME'] = f'{work}/home'
        try:
            checks()
        finally:
            for child in children:
                child.kill()
                child.wait()
            pleiad('dev', 'down')
    print(f'1..{len(results)}')
    sys.exit(not all(results))
