"""An application that uses a whole store, and so shows from outside when its requests are served."""
import base64
import contextlib
import http.client
import itertools
import math
import random
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor

import kv

SECRETS_PER_KEY, FILL_STEP = 10, 500
PAUSE_S, TIMEOUT_S, RECOVERY_S = 0.25, 5, 120
SAMPLE = 100  # so many uses follow a failure without a pause, to find the items that are not served yet
UNSERVED = RuntimeError, OSError, http.client.HTTPException
Use = Callable[[int, int], None]  # takes the numbers of a connection and of a key


def signs(n: int) -> bool:
    return n % 4 == 1


def text_of(n: int) -> str:
    return base64.b64encode(f'{n:032}'.encode()).decode()


class Application:
    """Stores keys of the default kinds, and secrets. A use raises kv.WrongAnswer if its result is wrong."""

    def __init__(self, server: kv.Server, keys: int) -> None:
        self.server, self.keys = server, keys
        self.earlier = [''] * keys  # a signature or ciphertext from the time of each key's creation
        self.has_ended, self.deadline = threading.Event(), math.inf  # for the probe's thread
        server.repeats = kv.PATIENT_REPEATS
        for first in range(0, keys, FILL_STEP):
            print(f'  {first:,} keys are stored', file=sys.stderr)
            last = min(first + FILL_STEP, keys)
            server.rate(self.create, range(first, last))
            server.rate(server.write, range(first * SECRETS_PER_KEY, last * SECRETS_PER_KEY))
        server.repeats = 0

    def post(self, i: int, verb: str, n: int, **body: str) -> dict[str, str]:
        return dict(self.server.request(i, 'POST', f'transit/{verb}/key-{n}', body) or {})

    def create(self, i: int, n: int) -> None:
        self.post(i, 'keys', n, type='ed25519' if signs(n) else 'aes256-gcm96')
        self.earlier[n] = self.sign_or_encrypt(i, n)

    def sign_or_encrypt(self, i: int, n: int) -> str:
        if signs(n):
            return self.post(i, 'sign', n, input=text_of(n))['signature']
        return self.post(i, 'encrypt', n, plaintext=text_of(n))['ciphertext']

    def use_key(self, i: int, n: int) -> None:
        """Checking the earlier result too shows that the key is still the same."""
        for result in self.sign_or_encrypt(i, n), self.earlier[n]:
            if signs(n) and not self.post(i, 'verify', n, input=text_of(n), signature=result)['valid']:
                raise kv.WrongAnswer(f'a signature of key-{n} is invalid')
            if not signs(n) and self.post(i, 'decrypt', n, ciphertext=result)['plaintext'] != text_of(n):
                raise kv.WrongAnswer(f'key-{n} decrypts to another text')

    def read_secret(self, i: int, n: int) -> None:
        self.server.read(i, n * SECRETS_PER_KEY + n % SECRETS_PER_KEY)

    def write_secret(self, i: int, n: int) -> None:
        """It writes the same value again, into a secret that read_secret() does not read."""
        self.server.write(i, n * SECRETS_PER_KEY + (n + 1) % SECRETS_PER_KEY)

    def require_everything(self) -> None:
        """Fails unless every key works, and a tenth of the secrets has the right values."""
        self.server.rate(self.use_key, range(self.keys))
        self.server.rate(self.read_secret, range(self.keys))

    def uses(self) -> list[tuple[Use, int]]:
        """Their order is the same in each run, and unrelated to any order in which a server may restore items."""
        uses: list[tuple[Use, int]] = [(use, n) for n in range(self.keys) for use in (self.use_key, self.read_secret)]
        uses += [(self.write_secret, n) for n in range(0, self.keys, 10)]
        random.Random(0).shuffle(uses)
        return uses

    def probe(self) -> float:
        """Returns the seconds until the first success after the last failure, or 0 if no use has failed.

        A use that fails is repeated until it succeeds, so the probe cannot overlook an item that it has found."""
        began, served_s, unpaused = time.monotonic(), 0.0, 0
        uses = self.uses()
        for use, n in itertools.cycle(uses):
            if self.attempt(use, n):
                self.repeat(use, n)
                served_s, unpaused = time.monotonic() - began, min(SAMPLE, len(uses))
                print(f'  the application: {use.__name__} succeeds again after {served_s:.1f} s', file=sys.stderr)
            if unpaused:
                unpaused -= 1
            elif self.has_ended.wait(PAUSE_S):
                break
        return served_s

    def repeat(self, use: Use, n: int) -> None:
        while True:
            time.sleep(PAUSE_S)
            error = self.attempt(use, n)
            if not error:
                return
            if time.monotonic() > self.deadline:
                raise RuntimeError(f'the application is still not served after the last command: {error}')

    def attempt(self, use: Use, n: int) -> Exception | None:
        """Returns why the use was not served, if it was not."""
        try:
            use(0, n)
        except UNSERVED as e:
            self.server.connections[0].close()
            return e
        return None

    @contextlib.contextmanager
    def watching(self) -> Iterator[Future[float]]:
        """Probes while the block runs, and then until uses succeed. The future then has the result of probe()."""
        connection = self.server.connections[0]
        connection.close()
        connection.timeout, self.deadline = TIMEOUT_S, math.inf
        self.has_ended.clear()
        with ThreadPoolExecutor(1) as pool:
            served, patience_s = pool.submit(self.probe), 0
            try:
                yield served
                patience_s = RECOVERY_S
            finally:
                self.deadline = time.monotonic() + patience_s
                self.has_ended.set()
        connection.timeout = None
        served.result()
