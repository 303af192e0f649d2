"""A vault that is full displaces idle connections, and no handshake that is merely slow.

The vault judges a handshake by its age, so this test needs the simulator's clock."""
import resource
import sys
import time

from siege import Link, Tap, World, context, raw

FILES = 600
SAFE_S = 0.3  # No connection is displaced within a quarter of a second.


def completes(connection, who, kept):
    try:
        kept.append(context(who).wrap_socket(connection))
    except OSError:
        return False
    return True


def main():
    tap = Tap()
    with World() as world:
        who, kept, limit = world.caller(), [], (FILES, FILES)
        vault = world.vault('few', how={'preexec_fn': lambda: resource.setrlimit(resource.RLIMIT_NOFILE, limit)})
        for i in range(FILES):
            kept.append(Link(vault.port, who, f'127.1.0.{1 + i // 20}'))
            kept[-1].call('GET', '/v1/status')
            time.sleep(0.01)
        for delay_s, stays in (SAFE_S, True), (2, False):
            time.sleep(SAFE_S)
            slow = raw(vault.port, '127.1.1.1')
            time.sleep(delay_s)
            crowd = [raw(vault.port, '127.1.1.2') for _ in range(40)]
            tap.ok(all(completes(each, who, kept) for each in crowd), 'forty simultaneous connections find room')
            tap.ok(completes(slow, who, kept) == stays,
                   f'a handshake that has stalled for {delay_s} s is {"kept" if stays else "displaced"}')
    return tap.end()


sys.exit(main())
