"""A daemon that is started again when it dies, as its systemd unit would do."""
import threading
import time

from harness import simulator_control as control

RESTART_S = 5


class Service:
    def __init__(self, name, start):
        """`start` gets the name. It returns the process, or raises RuntimeError if that has not started."""
        self.name, self.start, self.is_wanted = name, start, True
        self.process = start(name)
        threading.Thread(target=self.supervise, daemon=True).start()

    def supervise(self):
        while True:
            self.process.wait()
            time.sleep(RESTART_S)
            if not self.is_wanted:
                return
            try:
                self.process = self.start(self.name)
            except RuntimeError as error:
                control.note('note', f'{self.name}: {error}')
            if not self.is_wanted:
                self.process.kill()

    def stop(self):
        self.is_wanted = False
        self.process.kill()
        self.process.wait()
