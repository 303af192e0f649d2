"""Clients that keep the agents busy."""
import itertools
import threading

from model import ACTIVE, Violation
from reference import Failed
from things import Served


class Load(threading.Thread):
    """Makes at most one request for each command, so a slow machine gets no more work. A request may fail, because
    vaults stop and keys end meanwhile, but an answer must be right."""

    def __init__(self, team, model):
        super().__init__(daemon=True)
        self.team, self.model = team, model
        self.answers, self.violation, self.ending = 0, None, threading.Event()
        self.start()

    def run(self):
        for turn in itertools.count():
            self.team.busy.wait()
            if self.ending.wait(0.2):
                return
            self.team.busy.clear()
            work = [(thing, result) for thing in self.model.having(ACTIVE) if isinstance(thing, Served)
                    for result in thing.results]
            try:
                if work:
                    thing, result = work[turn % len(work)]
                    thing.verify(result)
                    self.answers += 1
            except Failed:
                pass
            except Violation as violation:
                self.violation = violation

    def stop(self):
        self.ending.set()
        self.team.busy.set()
