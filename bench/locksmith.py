"""The locksmith's row: from the last shard to decrypted secrets, beside one gpg call for each secret."""
import json
import os
import subprocess
import time
from typing import Any

TARGETS = ['tools/pleiad-secret', 'integrations/locksmith/pleiad-locksmithd',
           'integrations/locksmith/pleiad-locksmith-oneshot']
HOLDERS = 'alice', 'bob'
WAIT_S = 60


class Quorum:
    """Two holders, and the same secrets encrypted to their quorum and, for gpg, to a key of the same algorithm."""

    def __init__(self, world: Any, count: int) -> None:
        self.w, self.count = world, count
        self.daemon, self.oneshot = (os.path.join(world.build, target) for target in TARGETS[1:])
        self.values = {f'SECRET_{i:03}': os.urandom(24).hex() for i in range(count)}

    def gpg(self, holder: str, *args: str, text: str = '') -> str:
        return str(self.w.run(['gpg', '--homedir', self.w.path(holder), '--batch', '--disable-dirmngr', *args],
                              input=text))

    def secret(self, holder: str, *args: str, text: str = '') -> None:
        self.w.run(['env', '-u', 'KEYMAKER_URL', f'GNUPGHOME={self.w.path(holder)}', f'PLEIAD_HOME={self.w.dir}',
                    'pleiad', 'secret', *args], input=text)

    def prepare(self) -> None:
        for holder in HOLDERS:
            os.mkdir(self.w.path(holder), 0o700)
            self.gpg(holder, '--passphrase', '', '--quick-generate-key', holder, 'future-default')
        self.secret('alice', 'new', '-', '-k', '2', text=''.join(self.gpg(h, '--export', '--armor') for h in HOLDERS))
        self.secret('alice', 'add', '--env-file', '-', text=''.join(f'{k}={v}\n' for k, v in self.values.items()))
        for name, value in self.values.items():
            self.gpg('alice', '--armor', '-r', 'alice', '-o', f'alice/{name}.asc', '--encrypt', text=value)
        self.w.authority()
        self.w.machine('locksmith')
        with open(self.w.path('locksmith.profile'), 'w') as f:
            f.write(self.w.run(['pleiad', 'sim', 'measure', '--tee', 'nitro', '--as', 'app', '--', self.daemon]))

    def unlock_ms(self) -> float:
        """From the start of the last holder's command, with its gpg calls, to the one-shot's end."""
        daemon = self.w.start(['pleiad', 'sim', 'run', '--tee', 'nitro', '--as', 'app', '--socket',
                               'locksmith/simd.sock', '--', self.daemon, '--bundle', '.caution/secrets/bundle.json',
                               '--listen', '127.0.0.1:0', '--socket', 'keys.sock'], stderr=subprocess.PIPE)
        send = 'send', '--to', json.loads(daemon.stderr.readline())['listen'], '--profile', 'locksmith.profile', '-y'
        oneshot = self.w.start([self.oneshot, '--socket', 'keys.sock', '--secrets', '.caution/secrets'],
                               stdout=subprocess.PIPE, text=True)
        self.secret('alice', *send)
        begin = time.monotonic()
        self.secret('bob', *send)
        printed = oneshot.communicate(timeout=WAIT_S)[0]
        ms = (time.monotonic() - begin) * 1000
        self.w.stop(daemon)
        if printed != ''.join(f"export {k}='{v}'\n" for k, v in self.values.items()):
            raise RuntimeError('the one-shot did not print the secrets')
        return ms

    def gpg_ms(self) -> float:
        begin = time.monotonic()
        if any(self.gpg('alice', '--decrypt', f'alice/{name}.asc') != value for name, value in self.values.items()):
            raise RuntimeError('gpg did not print a secret')
        return (time.monotonic() - begin) * 1000

    def close(self) -> None:
        for holder in HOLDERS:
            for action in ['--kill', 'gpg-agent'], ['--remove-socketdir']:
                subprocess.run(['gpgconf', '--homedir', self.w.path(holder), *action], capture_output=True)


def measure(bench: Any, row: Any) -> Any:
    quorum = Quorum(bench.w, 5 if bench.quick else 100)
    try:
        quorum.prepare()
        bench.turns(row, f'{quorum.count} secrets', 'ms', {
            'pleiad: last shard, unlock and one-shot': quorum.unlock_ms,
            'gpg --decrypt for each, with a running agent': quorum.gpg_ms})
    finally:
        quorum.close()
    return row
