#!/usr/bin/python3
"""Requests meet restrictions that Cy makes while they wait. The argument names a scenario.

Each kind of request and of restriction passes through the real commands here. Their combinations are rows of
later_holds.c and later_key_changes.c in tests/deployment/team/rules.
"""
import json
import re
import sys
import time

from harness.constellation import stop, vaults
from harness.reference import ANCHOR, Reference, end, ok, play, said, works, write
from harness.waiting import Typed, approve, ask

DONE = 'D'  # The request is carried out, and does not concern the restriction.
KEPT = 'K'  # It is carried out, after its signer has signed the restriction again.
OUTLASTED = 'O'  # It ends only Ben's earlier restriction of the same thing.
REFUSED = 'R'


class Team(Reference):
    cy = 'cy'  # The roster's name for Cy, who gets a new one after each removal.


class Case:
    """A request is a method that prepares it. It returns its command, and a function that tells whether it is done.
    A restriction is a method that prepares it, yields, makes it, and yields a function that tells whether it holds."""

    def __init__(self, team):
        self.team, self.key, self.build = team, team.new_name('key'), team.new_name('build')
        self.has_key = self.has_build = False
        self.versions, self.laptop, self.suspended = 1, None, None

    def signed(self, *command):
        self.team.does('ann', *command, *self.team.quorum())

    def approved(self, *command):
        self.team.does('ann', *command, *self.team.approval('ann', *command))

    def on_key(self, verb, *options):
        if not self.has_key:
            self.team.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--name', self.key)
            self.has_key = True
        return 'key', verb, '--key', self.key, *options

    def on_build(self, verb, *options):
        if not self.has_build:
            write(self.build, self.team.does('ann', 'sim', 'measure', '--as', self.build, '--measured', ANCHOR, '--',
                                             self.team.program))
            self.has_build = True
        return 'profile', verb, '--app', 'shop', *options

    def make_versions(self):
        while self.versions < 3:
            self.team.does('ann', *self.on_key('rotate'))
            self.versions += 1

    def is_frozen(self):
        return 'active' not in self.team.at('ann', 'key', 'status', '--key', self.key).stdout

    def admits(self, member):
        return f'"{member}"' in self.team.at('ann', 'policy', 'render', '--key', self.key, '--json').stdout

    def is_listed(self):
        builds = json.loads(self.team.does('ann', 'profile', 'list', '--app', 'shop', '--json'))
        return any(build['name'] == self.build and build['state'] == 'listed' for build in builds)

    def advises(self, text):
        return any(text in piece['text'] for piece in self.team.status()['advice'])

    def of_roster(self, *command):
        def serial():
            return json.loads(self.team.does('ann', 'team', 'show', '--json'))['roster']['serial']
        before = serial()
        return command, lambda: serial() > before

    # ---- Requests

    def new_agent_key(self):
        return self.of_roster('team', 'agents', 'agent1=' + self.team.join(self.team.new_name('./host')))

    def new_admin_key(self):
        self.laptop = self.team.new_name('./laptop')
        return self.of_roster('team', 'add', f'{self.team.cy}={self.team.join(self.laptop)}')

    def removal(self):
        self.laptop = self.team.new_name('./laptop')
        self.team.join(self.laptop)
        return self.of_roster('team', 'remove', self.team.cy)

    def resumption(self):
        self.team.does('ben', 'team', 'suspend', 'agent1')
        return ('team', 'resume', 'agent1'), lambda: not self.advises('suspended agent1')

    def promotion(self):
        """It brings back a build that Ben has retired, or lists a new one."""
        command = self.on_build('promote', '--name', self.build, self.build)
        if self.is_listed():
            self.team.does('ben', *self.on_build('retire', '--yes', self.build))
        return command, self.is_listed

    def unfreeze(self):
        self.team.does('ben', *self.on_key('freeze'))
        return self.on_key('unfreeze'), lambda: not self.is_frozen()

    def undeletion(self):
        """No restriction of a key applies to a deleted one."""
        other = Case(self.team)
        other.approved(*other.on_key('delete'))
        return other.on_key('restore'), lambda: 'frozen' in self.team.at('ann', *other.on_key('status')).stdout

    def widening(self):
        return self.on_key('allow', '--to', 'agent2', '--op', 'unwrap'), lambda: self.admits('agent2')

    def lowering(self):
        self.make_versions()
        self.team.does('ben', *self.on_key('rotate', '--min-version', '2'))
        return self.on_key('rotate', '--min-version', '1'), lambda: self.minimum() == 1

    def minimum(self):
        described = self.team.at('ann', *self.on_key('describe', '--json')).stdout
        return int(re.search(r'"min_version": *(\d+)', described)[1])

    # ---- Restrictions

    def suspension(self):
        yield
        self.team.does('cy', 'team', 'suspend', 'agent1')
        self.suspended = 'agent1'
        yield lambda: self.advises('suspended agent1')

    def emergency(self):
        yield
        self.team.does('cy', 'team', 'suspend', '--all')
        self.suspended = '--all'
        yield lambda: self.advises('suspended all')

    def retirement(self):
        self.signed(*self.on_build('promote', '--name', self.build, self.build))
        yield
        self.team.does('cy', *self.on_build('retire', '--yes', self.build))
        yield lambda: not self.is_listed()

    def freeze(self):
        command = self.on_key('freeze')
        yield
        self.team.does('cy', *command)
        yield self.is_frozen

    def narrowing(self):
        right = '--to', 'agent1', '--op', 'wrap'
        self.approved(*self.on_key('allow', *right))
        yield
        self.team.does('cy', *self.on_key('disallow', *right))
        yield lambda: not self.admits('agent1')

    def min_version(self):
        self.make_versions()
        yield
        self.team.does('cy', *self.on_key('rotate', '--min-version', '3'))
        yield lambda: self.minimum() == 3

    def missed_freeze(self):
        command = self.on_key('freeze')
        yield
        stop(next(iter(vaults())))
        self.team.does('cy', *command)
        self.team.does('ann', 'dev', 'up', '--team', '--no-maintainer')
        time.sleep(15)
        yield lambda: re.search('it is frozen|missed a freeze', self.team.at('ann', 'wrap', '--key', self.key).stderr)

    def reset(self):
        """Ends the suspension, and gives Cy the laptop that the request has made theirs."""
        if self.laptop:
            if f'\n{self.team.cy} ' not in self.team.does('ann', 'team', 'show'):
                self.team.cy = self.team.new_name('cy')
            self.signed('team', 'add', '--role', 'admin', f'{self.team.cy}={self.laptop}/identity.pem.pub')
            self.team.folders['cy'] = self.laptop
        if self.suspended:
            self.signed('team', 'resume', self.suspended)


def waiting(team, command):
    """Makes the request, and yields. It then yields the processes that approve it and carry it out."""
    code = ask(team, 'ann', *command)
    yield
    done = approve(team, 'ben', code)
    yield [done, *([team.at('ann', *command)] if "ann's command" in said(done) else [])]


def files(team, command):
    file = team.new_name('request')
    team.does('ann', *command, '--out', file)
    time.sleep(2)  # A file has only its date, in whole seconds.
    yield
    done = [team.at('ben', 'approval', 'sign', file, '--yes', '--out', file + '.signed')]
    if done[0].returncode == 0:
        presentation = (*command, '--approval') if command[0] == 'key' else ('team', 'apply')
        done.append(team.at('ann', *presentation, file + '.signed'))
    yield done


def meet(team, route, request, restriction, expected):
    case = Case(team)
    restricting = getattr(case, restriction)()
    next(restricting)
    command, is_done = getattr(case, request)()
    asking = route(team, command)
    next(asking)
    holds = next(restricting)
    processes = next(asking)
    text = ''.join(map(said, processes))
    if any(done.returncode for done in processes):
        outcome = REFUSED if re.search(rf'\b{team.cy}\b.*CHANGE_OVERTAKEN', text) else 'a failure that names nobody'
    else:
        outcome = KEPT if 'stays in force' in text else DONE if is_done() else OUTLASTED
    ok(f'{request} meets a later {restriction} ({route.__name__})', outcome == expected and holds() and
       is_done() == (outcome in (DONE, KEPT)), outcome, text)
    case.reset()


def keys():
    team = Team()
    meet(team, waiting, 'unfreeze', 'freeze', REFUSED)
    meet(team, files, 'unfreeze', 'missed_freeze', REFUSED)
    meet(team, waiting, 'widening', 'narrowing', REFUSED)
    meet(team, files, 'widening', 'freeze', REFUSED)
    meet(team, waiting, 'lowering', 'min_version', REFUSED)
    meet(team, files, 'lowering', 'min_version', REFUSED)
    meet(team, waiting, 'lowering', 'suspension', DONE)
    meet(team, files, 'unfreeze', 'emergency', DONE)
    meet(team, waiting, 'undeletion', 'freeze', DONE)


def rosters():
    team = Team()
    first = Case(team)
    first.signed(*first.on_build('promote', '--name', first.build, first.build))
    meet(team, files, 'new_agent_key', 'suspension', REFUSED)
    meet(team, files, 'new_admin_key', 'emergency', KEPT)
    meet(team, waiting, 'removal', 'retirement', KEPT)
    meet(team, waiting, 'resumption', 'suspension', OUTLASTED)
    meet(team, waiting, 'promotion', 'retirement', OUTLASTED)
    meet(team, waiting, 'removal', 'missed_freeze', KEPT)


def choices():
    """Whoever has stolen Cy's laptop suspends members while Cy's removal waits."""
    team = Team()
    case = Case(team)
    code = ask(team, 'ann', *case.removal()[0])
    for agent in 'agent1', 'agent2':
        team.does('cy', 'team', 'suspend', agent)
    ben = Typed(team, 'ben', 'approve', code, typing='yes\nyes\nno\n')
    ok('the signer is asked about each suspension',
       ben.ends() == 0 and ben.screen.count('End that with') == 2, ben.screen)
    ok('as the summary has said', ben.screen.count('KEEPS THAT in force, unless you choose') == 2, ben.screen)
    kept = [agent for agent in ('agent1', 'agent2') if case.advises('ben suspended ' + agent)]
    ok('and keeps one, which does not delay the removal',
       len(kept) == 1 and not case.advises('cy') and '\ncy ' not in team.does('ann', 'team', 'show'), team.status())

    case.reset()
    case.signed('team', 'resume', *kept)  # The questions come in the order of random ids, so this is either agent.
    code = ask(team, 'ann', *case.removal()[0])
    team.does('cy', 'team', 'suspend', '--all')
    text = works('--force ends the restriction', approve(team, 'ben', code, '--force'))
    ok('and names it',
       f'{team.cy} suspended all keys and secrets' in text and not case.advises('suspended all'), text)
    ok('before the signature', 'ENDS THAT' in text and 'KEEPS' not in text, text)

    case.reset()
    code = ask(team, 'ann', *case.removal()[0])
    team.does('cy', 'team', 'suspend', 'agent1')
    text = works('--yes keeps the restriction', approve(team, 'ben', code))
    ok('and says so first, with the way to end it', case.advises('ben suspended agent1') and 'ENDS' not in text and
       re.search(r'KEEPS THAT in force, in your name.\n.*`pleiad team resume agent1`', text), text)

    case.reset()
    team.does('ann', *case.removal()[0], '--out', 'removal')
    team.does('ben', 'approval', 'sign', 'removal', '--yes', '--out', 'removal.signed')
    team.does('cy', 'team', 'suspend', '--all')
    silent = {'SIMULATION_NODE': 'cut-off', 'SIMULATION_FAULT': 'reset for=3500 at=send:*:POST:/v1/team/holds/exchange'}
    text = said(team.at('ann', 'team', 'apply', 'removal.signed', env=silent))
    ok('a suspension that follows the last signature outlasts a failed search', case.advises('suspended all'), text)
    case.signed('team', 'resume', '--all')

    for route in waiting, files:
        case = Case(team)
        right = '--to', 'agent2', '--op', 'unwrap'
        case.approved(*case.on_key('allow', *right))
        document = json.loads(team.does('ann', 'policy', 'render', '--key', case.key, '--json'))[0]['policy']
        document['mutability']['narrow'] = {'by': ['owner/*']}
        case.approved('policy', 'set', '--key', case.key, '--yes', write('strict.json', json.dumps(document)))
        asking = route(team, case.on_key('disallow', *right))
        next(asking)
        case.approved(*case.on_key('freeze'))
        text = ''.join(map(said, next(asking)))
        ok(f'a later freeze blocks no narrowing ({route.__name__})',
           case.is_frozen() and not case.admits('agent2'), text)


play({test.__name__: test for test in (keys, rosters, choices)}[sys.argv[1]], end)
