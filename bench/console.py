"""The rows of the console: how the number of keys affects its overview, and a silent vault its other pages."""
import contextlib
import http.client
import json
import os
import re
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Any, Callable, Iterator

import deployment
from chromium import Chromium
from custody import write_policy
from report import Row

SIZES, QUICK_SIZES, POLL_S, PATIENCE_S = (10, 1000), (10, 100), 0.002, 60


class Browser:
    """Makes the requests of the overview page, one after another."""

    def __init__(self, url: str, link: str) -> None:
        self.connection = http.client.HTTPConnection(url.removeprefix('http://'), timeout=60)
        self.headers = {'Origin': url}
        invitation = json.dumps({'invitation': link.rsplit('/', 1)[1]})
        self.session: str = json.loads(self.send('/api/session', invitation))['session']
        self.headers['Authorization'] = f'Bearer {self.session}'

    def send(self, path: str, body: str | None = None) -> str:
        self.connection.request('POST' if body else 'GET', path, body, self.headers)
        return self.connection.getresponse().read().decode()

    def open_overview(self, keys: int) -> None:
        paths = ['/']
        for path in paths:
            named = re.findall(r'''(?:from '\.|(?:src|href)=")(/\w+\.\w+)''', self.send(path))
            paths += sorted(set(named) - set(paths))
        self.send('/api/session')
        while 'taken' not in (overview := json.loads(self.send('/api/overview'))):
            time.sleep(POLL_S)
        if overview['counts']['ok'] + overview['counts']['at_risk'] != keys:
            raise RuntimeError(f'the overview of {keys} keys counts {overview["counts"]}')


@contextlib.contextmanager
def constellation(w: Any, keys: int) -> Iterator[str]:
    home = tempfile.mkdtemp(prefix='console.', dir=w.dir)
    w.homes.add(home)
    w.run(['pleiad', 'dev', 'up', '--sole-owner', '--vaults', '4', '--dir', home])
    deployment.require(w, home, deployment.Setup(vaults=4))
    if keys:
        vault = json.loads(w.run(['pleiad', 'dev', 'status', '--json', '--dir', home]))['vaults'][0]['vault_id']
        w.run(['bench_custody', home, str(keys), write_policy(w, home), vault])
    yield home
    w.run(['pleiad', 'dev', 'down', '--dir', home])
    w.homes.remove(home)
    shutil.rmtree(home)


@contextlib.contextmanager
def signed_in(w: Any, home: str) -> Iterator[Browser]:
    console = w.start(['pleiad', 'console', '--listen', '127.0.0.1:0', '--json', '--dir', home],
                      stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    yield Browser(**json.loads(console.stdout.readline()))
    w.stop(console)


def visit(w: Any, home: str, keys: int) -> tuple[float, float]:
    """Milliseconds from the console's start to its first overview, and of a later visit."""
    began = time.monotonic()
    with signed_in(w, home) as browser:
        browser.open_overview(keys)
        first = time.monotonic()
        browser.open_overview(keys)
        return 1000 * (first - began), 1000 * (time.monotonic() - first)


def render(w: Any, home: str, chromium: Chromium) -> tuple[float, float]:
    """Milliseconds until the table of keys is drawn: just after the console's start, and on a later visit."""
    with signed_in(w, home) as browser:
        page = f'{browser.headers["Origin"]}/#/overview', ('pleiad-session', browser.session), '.keys tbody tr'
        return chromium.draw(*page), chromium.draw(*page)


def overview(bench: Any) -> Row:
    """A visit is the page's HTTP requests without a browser. Chromium is headless and already running."""
    row = Row('console-overview', "The console's overview", ['pleiad console', 'GET /api/overview', 'chromium'],
              'with 1,000 keys it takes at most three times as long to appear as with 10')
    w = bench.w
    for keys in QUICK_SIZES if bench.quick else SIZES:
        with constellation(w, keys) as home:
            starts, visits = zip(*(visit(w, home, keys) for _ in range(bench.rounds)))
            row.put(f'{keys:,} keys: a visit', 'pleiad', 'ms', list(visits))
            row.put(f"{keys:,} keys: from the console's start to the first visit's end", 'pleiad', 'ms', list(starts))
            if not shutil.which('chromium'):
                print('# chromium is not installed, so the overview is not drawn')
                continue
            with contextlib.closing(Chromium(w)) as chromium:
                render(w, home, chromium)  # the browser's own start is not measured
                first, later = zip(*(render(w, home, chromium) for _ in range(bench.rounds)))
            row.put(f'{keys:,} keys: until Chromium has drawn it', 'pleiad', 'ms', list(later))
            row.put(f"{keys:,} keys: the same, just after the console's start", 'pleiad', 'ms', list(first))
    return row


def time_actions(browser: Browser, vaults: int) -> dict[str, float]:
    """Milliseconds of each action, which must reach this many vaults."""
    def read(path: str) -> int:
        return sum(not vault['error'] for vault in json.loads(browser.send(path))['vaults'])

    def change(action: str) -> int:
        review = json.loads(browser.send('/api/keys/key/review', json.dumps({'action': action})))
        note = json.loads(browser.send('/api/keys/key/change', json.dumps({'action': action, **review})))['note']
        return int(note[0]) if note else 4

    actions: dict[str, Callable[[], int]] = {
        'the first read of a key': lambda: read('/api/keys/key'), 'the next read': lambda: read('/api/keys/key'),
        'the history': lambda: read('/api/keys/key/history'),
        'freezing it': lambda: change('freeze'), 'unfreezing it': lambda: change('unfreeze')}
    times = {}
    for name, action in actions.items():
        began = time.monotonic()
        if (reached := action()) != vaults:
            raise RuntimeError(f'{name} reached {reached} vaults')
        times[name] = 1000 * (time.monotonic() - began)
    return times


def outage(w: Any, home: str, vault: int) -> dict[str, float]:
    with signed_in(w, home) as browser:
        times = {f'all answer: {name}': ms for name, ms in time_actions(browser, 4).items()}
        os.kill(vault, signal.SIGSTOP)
        try:
            times |= {f'one is silent: {name}': ms for name, ms in time_actions(browser, 3).items()}
        finally:
            os.kill(vault, signal.SIGCONT)
        began = time.monotonic()
        while any(json.loads(browser.send('/api/trouble')).values()):
            if time.monotonic() - began > PATIENCE_S:
                raise RuntimeError('the console did not finish its change')
            time.sleep(10 * POLL_S)
        return times | {'it returns: until it has the change that it missed': 1000 * (time.monotonic() - began)}


def silent(bench: Any) -> Row:
    """The key is split 2 of 4, and one vault is stopped with SIGSTOP. The last figure runs from SIGCONT."""
    row = Row('console-silent', 'The console with a silent vault', ['pleiad console', 'kill -STOP'])
    w = bench.w
    with constellation(w, 0) as home:
        w.run(['pleiad', 'key', 'split', '--name', 'key', '-k', '2', '-n', '4', '--generate', '32', '--dir', home])
        vault = re.findall(r'vault-4 .*?pid (\d+)', w.run(['pleiad', 'dev', 'status', '--dir', home]))[0]
        rounds = [outage(w, home, int(vault)) for _ in range(bench.rounds)]
    for name in rounds[0]:
        row.put(name, 'pleiad', 'ms', [times[name] for times in rounds])
    return row


ROWS = {'console-overview': overview, 'console-silent': silent}
