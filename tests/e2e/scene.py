"""What a test of the whole needs, whoever plays in it: a private folder that goes away, named checks as TAP."""
import contextlib, itertools, json, os, random, shutil, signal, socket, sys, tempfile, time

WAIT_S = 30
work = tempfile.mkdtemp(prefix="pleiad-test.")
checks = failures = 0
ports = itertools.count(random.randrange(10000, 19900))


def ok(name, good, *why):
    global checks, failures
    assert isinstance(name, str) and name, "the name comes first"
    checks += 1
    failures += not good
    print("%s %d - %s" % ("ok" if good else "not ok", checks, name), flush=True)
    for line in () if good else why:
        print("#  ", str(line)[-2000:].replace("\n", "\n#   "), flush=True)
    return good


def path(*parts):
    return os.path.join(work, *parts)


def until(what):
    """The pauses grow, because a command takes processor time but hardly any of the simulator's time."""
    start = time.monotonic()
    while (waited := time.monotonic() - start) < WAIT_S:
        got = what()
        if got:
            return got
        time.sleep(min(max(0.02, waited / 8), 1))
    return None


def free_port():
    """For who comes back to it: below the ports that outgoing connections take, and none twice."""
    for port in ports:
        with socket.socket() as s, contextlib.suppress(OSError):
            s.bind(("127.0.0.1", port))
            with socket.socket(socket.AF_UNIX) as claim:  # other tests leave the port alone until this one exits
                claim.bind(f"\0pleiad-test-port-{port}")
                claim.detach()
            return port


def events(text, name):
    """The events of this name in a daemon's log. The last line is skipped while it is still being written."""
    return [json.loads(line) for line in text.split("\n")[:-1] if f'"event":"{name}"' in line]


def event(text, name):
    """The last event of this name in a daemon's log."""
    found = events(text, name)
    return found[-1] if found else None


def play(test, end):
    """Runs it, ends in any case what it started, and exits."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        test()
    finally:
        end()
        shutil.rmtree(work, ignore_errors=True)
    print("1..%d" % checks)
    sys.exit(1 if failures or not checks else 0)
