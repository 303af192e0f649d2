"""The reference deployment in the hands of its people. Each call is made once, and goes into the trace."""
import http.client
import json
import re
import shutil
import signal
import subprocess
import threading
import time
from collections import Counter, defaultdict

from harness import simulator_control as control
from harness.reference import AGENTS, HOME, PLEIAD, Agent, Build, Failed, Reference, said, unpack_kept_deployment
from harness.waiting import CODE, id_in
from restarting import Service

NO_ANSWER = 0  # the status of a request whose connection failed
REST_S = 12  # longer than the agents keep a roster, and than the vaults wait before they dial a peer again
START_S = 120
COLLEAGUE_S = 0.3  # for which a request waits, so that rivals and tamperers meet it
IN_A_FILE = re.compile(r'for `pleiad approve (\S+)`')
SIGNED = re.compile(r'the quorum has signed request (\S+);')


class Broken(Exception):
    """A program crashed, or did not understand its command line. That never counts as a refusal."""


def node_of(who):
    """Each member has a computer, and the application has one. Everybody else shares one."""
    return 'app' if isinstance(who, Build) else who if re.fullmatch(r'[a-z]+\d*', who) else 'elsewhere'


class Operators(Reference):
    is_sealed = False  # whether its vaults are, including every successor
    is_released = False  # whether `program` is that of the last release
    observer = None  # a copy of an administrator's folder, in which every status is read
    uses_files = True  # Administrators pass files and keys to each other, instead of running `pleiad approve`.

    def __init__(self, clients=PLEIAD, updated=lambda who: False, agents=AGENTS):
        """People and agents run the program `clients`, unless they have `updated`. The `agents` are started."""
        self.clients, self.updated, self.last = clients, updated, threading.local()
        self.agents, self.agent_options = {}, ()
        self.predecessors = {}  # for a host, the ids of the vaults whose place it has taken
        self.exchange = None  # the old and new hosts of a replacement that has failed
        self.calls = Counter()
        self.commands = defaultdict(list)  # the command lines of each node since the crowd began
        self.finished = []  # the ids of the requests that a colleague has completed
        self.presented = []  # the administrator and the command, for each approval in a file
        super().__init__()
        self.agent_services = {who: Service(who, self.start_agent) for who in agents}
        self.maintainer = None

    def set_up(self):
        if not unpack_kept_deployment():
            super().set_up()
            self.stop_for_hosts()
        self.start_hosts()
        self.await_vaults()

    def program_of(self, who, *args):
        """The application's build is measured, so it stays the same."""
        is_new = isinstance(who, Build) or self.clients == PLEIAD or self.updated(who)
        return self.program if is_new else self.clients

    def runs_release(self, who):
        return self.is_released or self.program_of(who) != self.program

    def has_said(self, text):
        """Whether this lane's last command has printed that on its standard error."""
        return text in vars(self.last).pop('stderr', '')

    @staticmethod
    def note(text):
        control.note('note', text)

    def at(self, who, *args, env=None, **more):
        """A lane that has set `node` runs its commands there, so that a fault can stop them alone."""
        command = f'{who}$ pleiad {" ".join(args)}'
        control.note('call', command)
        self.commands[node_of(who)].append(command)
        try:
            done = super().at(who, *args, env=control.on_node(vars(self.last).get('node') or node_of(who), env), **more)
        except subprocess.TimeoutExpired as hang:
            raise Broken(f'{command} has not ended after {hang.timeout:.0f} seconds') from None
        self.last.stderr = done.stderr
        self.calls['failed' if done.returncode else 'succeeded'] += 1
        if done.returncode:
            control.note('result', f'{command}: status {done.returncode}\n{said(done)[-2000:]}')
        if done.returncode not in (0, 1, 3, 4, -signal.SIGKILL):
            raise Broken(f'status {done.returncode}: {command}\n{done.stderr}')
        return done

    def does(self, who, *args, **more):
        done = self.at(who, *args, **more)
        if done.returncode:
            raise Failed(done.returncode, f'{who}: {" ".join(args)}\n{said(done)}', who)
        return done.stdout

    def status(self, who='ann'):
        return super().status(self.observer or who)

    def new_observer(self):
        """A folder learns of every change by reading the status, and would later tell a restore what the checks saw."""
        self.observer = shutil.copytree(self.folder('cy'), self.new_name('observer'))

    def ask(self, admin, *command, **more):
        """Returns the code or file of the command's request, or None if it has needed nobody."""
        self.last.has_approved = False
        done = self.at(admin, *command, **more)
        found = CODE.search(done.stderr) or SIGNED.search(done.stderr) or IN_A_FILE.search(done.stderr)
        if done.returncode and (done.returncode != 1 or not found):
            raise Failed(done.returncode, f'{admin}: {" ".join(command)}\n{said(done)}', admin)
        return found[1] if done.returncode else None

    def approve(self, admin, request, *options):
        """A lane that has set `before_approval` decides how long its request waits."""
        vars(self.last).pop('before_approval', lambda: None)()
        listed = self.at(admin, 'approve', '--json') if len(request) == 14 else None  # Otherwise it is a file.
        if listed and listed.returncode:
            raise Failed(listed.returncode, f'{admin}: approve --json\n{said(listed)}', admin)
        request = id_in(listed and listed.stdout, request)
        time.sleep(COLLEAGUE_S)
        self.last.has_approved = True
        done = self.at(admin, 'approve', request, '--yes', *options)
        if done.returncode or 'is complete' not in done.stdout:
            raise Failed(done.returncode or 1, f'{admin}: approve {request}\n{said(done)}', admin)
        self.finished.append(request)

    def has_approved(self):
        """Whether a colleague has agreed to this lane's last request, even if their command has then failed."""
        return vars(self.last).get('has_approved', False)

    def by_quorum(self, admin, *command, request=None, is_recorded=True, **more):
        """Changes keys. `request` is the command that writes the file, if it is another. A request can wait in the
        vaults only if the team has recorded its key."""
        if self.uses_files or not is_recorded:
            approved = admin, *command, *self.approval(admin, *request or command, **more)
            self.does(*approved)
            self.presented.append(approved)
        elif asked := self.ask(admin, *command, **more):
            self.approve(self.colleague(admin), asked)

    def change_roster(self, admin, *command, at_once=False, approving=()):
        """`at_once` has both administrators sign in one command, after which nobody repairs. Otherwise the colleague
        gives the options `approving`."""
        if self.uses_files or at_once:
            self.does(admin, *command, *self.quorum(admin))
        elif asked := self.ask(admin, *command):
            self.approve(self.colleague(admin), asked, *approving)

    def http(self, who, method, route, headers=None, **body):
        """Returns an agent's response, or raises Failed."""
        request = f'{who}: {method} {route}'
        control.note('call', request)
        try:
            text = json.dumps(body) if body else None
            status, response = self.agents[who].http(method, '/v1/' + route, text, headers)
        except (OSError, http.client.HTTPException) as error:
            status, response = NO_ANSWER, repr(error)
        self.calls['succeeded' if status // 100 == 2 else 'failed'] += 1
        if status // 100 != 2:
            control.note('result', f'{request}: status {status}: {response}')
            raise Failed(status, f'{request}: {response}{self.hidden_reason(who) if status == 403 else ""}', who)
        return response or {}

    def hidden_reason(self, who):
        """An agent tells only its log why it has refused."""
        return ''.join(f'; its log says: {event.get("reason") or event["text"]} [{event["code"]}]'
                       for event in self.agents[who].events('denied')[-1:] if 'code' in event)

    def request(self, who, method, route, **body):
        return self.http(who, method, route, **body).get('data')

    def request_once(self, who, kv_policy, *request, **body):
        """The same through an agent that this person starts for the purpose."""
        try:
            self.agents[who] = Agent(self.new_name('run'), '--dir', self.folder(who), '--kv', 'secret',
                                     '--kv-policy', kv_policy, env=control.on_node(node_of(who)))
        except RuntimeError as error:
            control.note('result', f'{who}: {error}')
            raise Failed(1, str(error), who) from None
        try:
            return self.request(who, *request, **body)
        finally:
            self.agents.pop(who).process.kill()

    def track(self, admin, *what):
        self.does(admin, 'key', 'track', *what)

    def agent(self, who, *options):
        return super().agent(who, *options, command=(self.program_of(who), 'agent'), env=control.on_node(who))

    def start_agent(self, who):
        self.agents[who] = self.agent(who, *self.agent_options)
        return self.agents[who].process

    def restart_agent(self, who):
        self.note(f'{who} is killed and started again')
        self.agent_services[who].stop()
        self.agent_services[who] = Service(who, self.start_agent)

    def backup(self, folder):
        """The maintainer's options for backups."""
        return () if self.is_sealed else ('--backup', folder)

    def start_maintainer(self, *options):
        def start(who):
            command = 'maintain', '--json', '--interval=4', '--dir', self.folder(who), *self.backup(HOME + '/backups')
            with open('maintainer.log', 'a') as log:
                return subprocess.Popen([self.program_of(who), *command, *options], env=control.on_node(who),
                                        stdout=log, stderr=log)
        self.maintainer = Service('maintainer', start)

    def stop_maintainer(self):
        if self.maintainer:
            self.maintainer.stop()

    def stop(self):
        self.stop_maintainer()
        for service in self.agent_services.values():
            service.stop()

    def learn_vaults(self, admin):
        """A vault that is down is listed too."""
        done = self.at(admin, 'constellation', 'status', '--json')
        if not done.stdout:
            raise Failed(done.returncode, f'{admin}: constellation status\n{said(done)}', admin)
        self.endpoints = {vault['vault_id']: vault['endpoint'] for vault in json.loads(done.stdout)['vaults']}

    def await_vaults(self):
        """Waits until each vault has logged that it serves, and until the others have had time to notice."""
        deadline = time.monotonic() + START_S
        while late := [host for host in self.hosts if not host.events('ready')]:
            if time.monotonic() > deadline:
                raise Failed(3, f'{late[0].node} does not serve after {START_S} seconds')
            time.sleep(0.5)
        self.rest()
        self.learn_vaults(self.admins[0])

    @staticmethod
    def rest():
        time.sleep(REST_S * control.IS_SIMULATED)


class SealedOperators(Operators):
    """A team that can have customers, but neither backups nor updates of its vaults."""
    is_sealed = True

    def set_up(self):
        Reference.set_up(self, '--sealed')
        self.take_over_hosts()
        self.await_vaults()
        self.announced = {}  # the file of each further vault build's profile

    def newest_build(self):
        return [self.hosts[0].build, *self.announced][-1]

    def listed_builds(self):
        return {self.newest_build(), *(host.build for host in self.hosts)}
