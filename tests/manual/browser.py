#!/usr/bin/python3
"""Opens build/site under file:// in Chromium, at a phone's width, and searches it. TAP."""
import json
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from harness import ROOT
from harness.e2e_scene import ok, path, play, until
from harness.outside import load

SITE = Path(ROOT, 'build/site')
WIDTH = 390
# Each query must find these pages.
SEARCHES = {'restore': ['docs/guides/recover.html', 'docs/man/pleiad-restore.1.html'],
            '--drop-passkeys': ['docs/guides/incident.html', 'docs/man/pleiad-team.1.html']}
requests: set[str] = set()
errors: list[Any] = []


class Browser(load('bench/chromium.py').Chromium):
    def receive(self) -> Any:
        message = super().receive()
        if message.get('method') == 'Network.requestWillBeSent':
            requests.add(message['params']['request']['url'])
        elif message.get('method') in ('Network.loadingFailed', 'Runtime.exceptionThrown'):
            errors.append(message['params'])
        return message

    def value(self, expression: str) -> Any:
        return self.call('Runtime.evaluate', expression=expression, returnByValue=True)['result'].get('value')

    def wait_for(self, page: Path) -> None:
        loaded = f'location.href.split(/[?#]/)[0] == {json.dumps(page.as_uri())} && document.readyState == "complete"'
        assert until(lambda: self.value(loaded)), f'{page} does not load'

    def open(self, page: Path) -> None:
        self.call('Page.navigate', url=page.as_uri())
        self.wait_for(page)

    def search(self, query: str) -> list[str]:
        """Types into the header of a manual page, and returns the pages of the results."""
        self.open(SITE / 'docs/man/pleiad.1.html')
        self.value('document.querySelector("[name=q]").focus()')
        self.call('Input.insertText', text=query)
        self.call('Input.dispatchKeyEvent', type='keyDown', key='Enter', text='\r', windowsVirtualKeyCode=13)
        self.wait_for(SITE / 'search.html')
        return self.value('[...document.querySelectorAll("#results a")].map(a => a.getAttribute("href").split("#")[0])')


def test() -> None:
    browser.call('Network.enable')
    browser.call('Runtime.enable')
    browser.call('Emulation.setDeviceMetricsOverride', width=WIDTH, height=844, deviceScaleFactor=1, mobile=True)
    for query, pages in SEARCHES.items():
        found = browser.search(query)
        ok(f'the search for {query} finds a guide and a manual page', set(pages) <= set(found), found)
    ok('an option that does not exist is not found', browser.search('--own-locks') == [])
    ok('the characters of a pattern are taken literally', browser.search('.*(') == [])

    too_wide = []
    for page in [SITE / 'index.html', SITE / 'LICENSE.html', *sorted(SITE.glob('docs/**/*.html'))]:
        browser.open(page)
        if browser.value('document.documentElement.scrollWidth') > WIDTH:
            too_wide.append(page)
    ok(f'no page is wider than {WIDTH} pixels', not too_wide, *too_wide)
    outside = [url for url in requests if not url.startswith((SITE.as_uri(), 'data:'))]
    ok('no page requests anything outside the site', requests and not outside, *outside)
    ok('no request and no script fails', not errors, *errors[:5])


browser = Browser(SimpleNamespace(path=path, start=subprocess.Popen))
play(test, browser.close)
