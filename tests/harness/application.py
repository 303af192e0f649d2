"""An application that keeps an agent busy."""
import threading
import time

from harness.agents import b64, until

HELLO = b64(b'hello')


class Application(threading.Thread):
    """Encrypts, decrypts and signs through an agent, and keeps every failure."""

    def __init__(self, agent, ciphers=('data',), signers=('signer',)):
        super().__init__(daemon=True)
        self.ciphers, self.signers = ciphers, signers
        self.agent, self.rounds, self.failures, self.ending = agent, 0, [], False
        self.start()

    def call(self, route, **body):
        try:
            status, data = self.agent.put(route, **body)
        except OSError as error:
            status, data = error, {}
        if status != 200:
            self.failures.append((route, status, data))
        return data

    def run(self):
        while not self.ending:
            cipher, signer = (names[self.rounds % len(names)] for names in (self.ciphers, self.signers))
            self.call('decrypt/' + cipher, ciphertext=self.call('encrypt/' + cipher, plaintext=HELLO).get('ciphertext'))
            self.call('sign/' + signer, input=HELLO)
            self.rounds += 1
            time.sleep(0.01)

    def goes_on(self):
        before = self.rounds
        return until(lambda: self.rounds > before + 2) and not self.failures

    def has_recovered(self):
        """Forgets the failures of an outage, and says whether the next rounds had none."""
        self.failures.clear()
        return self.goes_on()

    def end(self):
        self.ending = True
        self.join()
        return self.agent.stop()
