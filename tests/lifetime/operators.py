"""The reference deployment in the hands of patient people, whose commands are sometimes disturbed."""
import json
import re
import signal
import threading
import time

from reference import AGENTS, Agent, Failed, Reference, said

TRY_AGAIN = 3, 4, 500, 503, 504  # the statuses after which the manual expects a repetition
SLOW = re.compile('is working on|another command is|timed out|in time|did not answer|does not answer')
REPETITIONS = 3


class Broken(Exception):
    """A program crashed, or did not understand its command line. That never counts as a refusal."""


class Operators(Reference):
    rebuilds = True  # Its vaults can rebuild a lost share.

    def __init__(self, patience_s, verbose):
        self.patience_s, self.verbose = patience_s, verbose
        self.agents, self.agent_options = {}, ()
        self.predecessors = {}  # for a host, the ids of the vaults whose place it has taken
        self.busy = threading.Event()  # set at each command
        self.disturb = None  # runs the next main command
        super().__init__()
        self.agents = {who: self.agent(who) for who in AGENTS}

    def set_up(self):
        self.insist(super().set_up)
        self.take_over_hosts()
        self.await_vaults()

    def note(self, text):
        if self.verbose:
            text = re.sub(r'[^\n -~]', '?', text.strip())
            print('#  ', time.strftime('%T'), text.replace('\n', '\n#       '), flush=True)

    def at(self, who, *args, **more):
        self.busy.set()
        done = super().at(who, *args, **more)
        self.note(f'{who}$ pleiad {" ".join(args)}' +
                  (f'\nstatus {done.returncode}: {said(done)[-1500:]}' if done.returncode else ''))
        if done.returncode not in (0, 1, 3, 4, -signal.SIGKILL):
            raise Broken(f'status {done.returncode}: {who}: {" ".join(args)}\n{done.stderr}')
        return done

    def main(self, who, *args, **more):
        """Like does(), for the command of a step that may be killed or get a rival."""
        disturb, self.disturb = self.disturb, None

        def command(env=None):
            return self.does(who, *args, env=env, **more)
        return disturb(command) if disturb else command()

    def request(self, who, method, route, **body):
        """Returns the `data` of an agent's response, or raises Failed."""
        try:
            status, response = self.agents[who].http(method, '/v1/' + route, json.dumps(body) if body else None)
        except OSError as error:
            status, response = 503, repr(error)
        if threading.current_thread() is threading.main_thread():
            self.note(f'{who}: {method} {route}' + (f'\nstatus {status}: {response}' if status >= 300 else ''))
        if status >= 300:
            raise Failed(status, f'{who}: {method} {route}: {response}')
        return (response or {}).get('data')

    def request_once(self, who, kv_policy, *request, **body):
        """The same through an agent that this person starts for the purpose."""
        try:
            self.agents[who] = Agent(self.new_name('run'), '--dir', self.folder(who), '--kv', 'secret',
                                     '--kv-policy', kv_policy)
        except RuntimeError as error:
            self.note(f'{who}: {error}')
            raise Failed(1, error) from None
        try:
            return self.request(who, *request, **body)
        finally:
            self.agents.pop(who).process.kill()

    def insist(self, action, *args, already=None, patience_s=None):
        """Repeats an action until it succeeds, so that a slow machine fails no test. A definite refusal stands after a
        few repetitions. `already` matches the refusal that shows that an earlier attempt has done the work."""
        deadline, attempts, refusals, first = time.monotonic() + (patience_s or self.patience_s), 0, 0, None
        while True:
            try:
                return action(*args)
            except Failed as failure:
                if attempts and already and re.search(already, str(failure)):
                    return None
                attempts, first = attempts + 1, first or failure
                refusals += failure.status not in TRY_AGAIN and not SLOW.search(str(failure))
                if refusals > REPETITIONS or (attempts > 1 and time.monotonic() > deadline):
                    raise Failed(failure.status, f'{failure.text}\nThe first attempt ended with {first}') from None
                time.sleep(min(0.1 * 3 ** (attempts - 1), 5))

    def must(self, who, *args):
        return self.insist(self.does, who, *args)

    def track(self, admin, *what):
        self.must(admin, 'key', 'track', *what)

    def await_vaults(self):
        """Waits until all vaults serve, and learns their ids."""
        status = json.loads(self.must(self.admins[0], 'constellation', 'status', '--json'))
        self.endpoints = {vault['vault_id']: vault['endpoint'] for vault in status['vaults']}

    def restart_agent(self, who):
        self.note(f'{who} is killed and started again')
        self.agents[who].process.kill()
        self.agents[who].process.wait()
        self.agents[who] = self.agent(who, *self.agent_options)
