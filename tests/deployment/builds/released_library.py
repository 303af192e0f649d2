#!/usr/bin/python3
"""Version 1 of examples/shop.c runs on the library of release 0.3.0, and keeps working through an upgrade. TAP.

    released_library.py RELEASED NEW     the build folder of each; tests/lifetime/released.sh runs it
"""
import os
import re
import shutil
import subprocess
import sys
import threading

OLD, NEW = map(os.path.realpath, sys.argv[1:])
HERE = os.path.dirname(os.path.abspath(__file__))
os.environ['PLEIAD'] = NEW + '/tools/pleiad'
sys.dont_write_bytecode = True
from harness.listed_app import ListedApp  # noqa: E402
from harness.reference import ANCHOR, HOME, Reference, end, ok, play, refused, works, write  # noqa: E402
from harness.waiting import approve, ask  # noqa: E402

PROGRAMS = {1: './shop-v1', 2: NEW + '/examples/shop-v2'}
MACHINE = '--as', 'shop', '--measured', 'anchor.json', '--'


def compile_version_1():
    library = OLD + '/client'
    subprocess.run(['gcc', '-DSHOP_VERSION="1"', '-I', OLD + '/../../include', '-include', HERE + '/released_secret.h',
                    HERE + '/../../../examples/shop.c', '-o', PROGRAMS[1], '-L', library, '-Wl,-rpath,' + library,
                    '-lpleiad-sim'], check=True)


def command(version, verb, *args):
    return ['sim', 'run', *MACHINE, PROGRAMS[version], verb, HOME + '/app', *args]


class Serving(threading.Thread):
    """One process of version 1, which takes orders until it is stopped or fails."""

    def __init__(self, team):
        super().__init__(daemon=True)
        self.process = subprocess.Popen([team.program, *command(1, 'serve')], stdin=subprocess.PIPE, text=True,
                                        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.answers, self.stopping, self.answered = [], threading.Event(), threading.Condition()
        self.start()

    def run(self):
        while not self.stopping.is_set() and self.process.poll() is None:
            print(f'web-{len(self.answers)}', file=self.process.stdin, flush=True)
            answer = self.process.stdout.readline()
            with self.answered:
                self.answers.append(answer)
                if 'has a key and a receipt' not in answer:
                    self.stopping.set()
                self.answered.notify()
            self.stopping.wait(0.2)

    def takes_orders(self):
        """Whether it takes a whole further order, and has never failed."""
        with self.answered:
            wanted = len(self.answers) + 2
            self.answered.wait_for(lambda: len(self.answers) >= wanted or self.stopping.is_set())
            return not self.stopping.is_set()


def test():
    team = Reference()
    compile_version_1()
    shutil.copy(ANCHOR, 'anchor.json')
    app = ListedApp(team, kinds=('disk', 'signing'))
    for version, program in PROGRAMS.items():
        write(f'v{version}.profile', team.does('ann', 'sim', 'measure', *MACHINE, program))
    team.does('ann', 'profile', 'promote', '--app', 'shop', '--name', 'shop-v1', 'v1.profile', *team.quorum())
    giving = ask(team, 'ann', 'key', 'split', '--application', 'shop', '--name', 'api-token', input='sk-live')
    works('the team gives the application a token', approve(team, 'ben', giving))
    team.does('ann', 'key', 'status', '--key', 'shop/api-token')
    shutil.copy(HOME + '/keys/app.shop..api-token.key', 'token.key')
    works('version 1 formats its disk under a template with a reference', team.at('ann', *command(1, 'disk', 'a.img')))
    serving = Serving(team)
    ok('it reads its token, creates keys and signs', serving.takes_orders(), serving.answers[-1:])

    staged = works('version 2 is staged', app.profile_command('agent1', 'stage', '--name', 'shop-v2', 'v2.profile'))
    code = ask(team, 'ann', 'profile', 'promote', '--app', 'shop', '--yes', re.search('[0-9a-f]{64}', staged)[0])
    works('and promoted', approve(team, 'ben', code))
    works("it opens version 1's disk", team.at('ann', *command(2, 'disk', 'a.img')))
    works("and uses version 1's keys", team.at('ann', *command(2, 'serve'), input='web-0\n'))
    works('version 1 formats another disk', team.at('ann', *command(1, 'disk', 'b.img')))
    ok('and has had no failed call', serving.takes_orders(), serving.answers[-1:])

    works('it is retired', app.retire(1))
    ok('which ends its running process',
       not serving.takes_orders() and serving.process.wait() == 1, serving.answers[-1:])
    refused('and keeps it from its disk', team.at('ann', *command(1, 'disk', 'a.img')))
    works('version 2 goes on', team.at('ann', *command(2, 'serve'), input='last\n'))


play(test, end)
