"""The simulated side of test_simulator.py. `probes.py NAME` runs one function, which prints what it saw as JSON."""
import errno
import json
import os
import socket
import subprocess
import sys
import threading
import time

from harness import simulator_control as control

ECHO = '''
import socket, sys, time
server = socket.create_server(('127.0.0.1', 7000))
print(flush=True)
peer = server.accept()[0]
while data := peer.recv(1 << 16):
    print(time.monotonic(), len(data), flush=True)
    peer.sendall(data)
print('end', time.monotonic())
'''


def python(node, code, **more):
    return subprocess.Popen([sys.executable, '-BIS', '-c', code], env=control.on_node(node, more.pop('env', None)),
                            stdout=subprocess.PIPE, text=True, **more)


def output(node, code, **more):
    return python(node, code, **more).communicate()[0].strip()


def echo_server():
    server = python('server', ECHO)
    server.stdout.readline()
    return server, socket.create_connection(('127.0.0.1', 7000))


def chance():
    """Everything that differs from run to run outside the simulator."""
    order = []

    def take_turns(name):
        for _ in range(20):
            time.sleep(0)
            order.append(name)
    threads = [threading.Thread(target=take_turns, args=name) for name in 'abc']
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    shell = 'date +%s.%N; mktemp; touch file; stat -c %y file; head -c 8 /dev/urandom | od -x; echo $$'
    return [''.join(order), os.urandom(8).hex(), time.time(), echo_server()[1].getsockname(),
            subprocess.run(['sh', '-c', shell], capture_output=True, text=True).stdout]


def long_sleep():
    start = time.time()
    status = subprocess.run(['timeout', '3600', 'sleep', '7200']).returncode
    return [status, round(time.time() - start)]


def round_trip(*faults):
    """The seconds until the server has a message, and until its answer is back."""
    server, client = echo_server()
    for fault in faults:
        control.arm(fault)
    start = time.monotonic()
    client.sendall(b'x')
    client.recv(1)
    back = time.monotonic()
    return [round(float(server.stdout.readline().split()[0]) - start, 1), round(back - start, 1)]


def pause():
    return round_trip('pause on=server for=2000')


def latency():
    return round_trip('latency on=server for=9000 by=300')


def partition_in():
    return round_trip('partition on=server from=all for=2000')


def partition_out():
    return round_trip('partition on=server to=test for=2000')


def partition_elsewhere():
    return round_trip('partition on=server to=other from=other for=2000')


def held_stream():
    """More than a socket's buffer arrives whole and in order, also when the latency ends midway."""
    server, client = echo_server()
    control.arm('latency on=server for=5 by=700')
    data, received = os.urandom(600_000), b''
    for at in range(0, len(data), 10_000):
        client.sendall(data[at:at + 10_000])
        time.sleep(0.001)
    client.shutdown(socket.SHUT_WR)
    while piece := client.recv(1 << 16):
        received += piece
    return received == data


def reset():
    server, client = echo_server()
    control.arm('reset on=server for=1000')
    client.sendall(b'x')
    return [client.recv(1).decode(), server.wait(), control.effects()['reset']]


def short_write():
    control.arm('short-write on=writer for=9000')
    return int(output('writer', 'import os; print(os.write(os.open("file", os.O_WRONLY | os.O_CREAT), bytes(9000)))'))


def slow_write():
    control.arm('slow-write on=writer for=3000 nth=2 at=sync:*/file')
    return output('writer', '''
import os, time
fd = os.open('file', os.O_WRONLY | os.O_CREAT | os.O_DSYNC)
for _ in range(3):
    start = time.monotonic()
    os.pwrite(fd, b'x', 0)
    print(round(time.monotonic() - start), end='')''')


def full_disk():
    code = '''
import os
print(os.statvfs('.').f_bavail == 0, end=' ')
try:
    open('file', 'w')
except OSError as error:
    print(error.errno)'''
    control.arm('full-disk on=writer for=9000')
    during, elsewhere = output('writer', code), output('other', code)
    control.end_faults()
    return [during == f'True {errno.ENOSPC}', elsewhere, output('writer', code)]


def clock_skew():
    control.arm('clock-skew on=laptop for=9000 by=-7200000')
    return [round(float(output(node, 'import time; print(time.time())')) - time.time()) for node in ('laptop', 'other')]


def kill():
    """The node stays down for a while, and the other one goes on."""
    victim, other = (python(node, 'import time; time.sleep(5)') for node in ('host', 'other'))
    time.sleep(1)
    control.arm('kill on=host for=60000')
    start = time.monotonic()
    return [victim.wait(), other.wait(), round(float(output('host', 'import time; print(time.monotonic())')) - start)]


def kill_at_point():
    child = python('test', 'for name in "abc": open(name, "w").write(name)',
                   env={'SIMULATION_FAULT': 'kill nth=2 at=file:write:*', 'SIMULATION_POINTS': 'points'})
    return [child.wait(), files('abc'), open('points').read().replace(os.getcwd(), '').split()]


def kill_at_either_point():
    """The pattern leaves out the syncs of folders."""
    child = python('test', 'import os\n'
                   'for name in "abc": os.fsync(os.open(".", 0)), os.fsync(os.open(name, os.O_CREAT))',
                   env={'SIMULATION_FAULT': 'kill nth=4 at=@(file:*|sync:*[!/])'})
    return [child.wait(), files('abc')]


def terminal():
    pid, fd = os.forkpty()
    if pid == 0:
        os.execv('/bin/sh', ['sh', '-c', 'sleep 2; printf "name: "; read name; exit ${#name}'])
    prompt = os.read(fd, 100).decode()
    os.write(fd, b'ann\n')
    return [prompt, os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])]


def named_pipe():
    """Whichever end is opened first waits for the other."""
    os.mkfifo('pipe')
    seen = []
    for mode, other in ('r', '"w").write("text")'), ('w', '"r").read()'):
        start = time.monotonic()
        child = python('test', f'import time; time.sleep(3); open("pipe", {other}')
        with open('pipe', mode) as pipe:
            seen += [round(time.monotonic() - start), pipe.read() if mode == 'r' else pipe.write('text')]
        seen.append(child.wait())
    return seen


def files(names):
    return {name: open(name).read() for name in names if os.path.exists(name)}


def power_cut(keep=0):
    for name in 'old', 'replaced', 'removed':
        with open(name, 'w') as file:
            file.write('before')
    control.arm(f'power-cut on=host keep={keep} at=sync:*/last')
    status = python('host', '''
import os
def write(name, text, sync=False):
    fd = os.open(name, os.O_WRONLY | os.O_CREAT)
    os.write(fd, text)
    if sync:
        os.fsync(fd)
write('old', b'x' * 1000)
write('empty.new', b'data')
os.rename('empty.new', 'empty')
write('durable', b'data', sync=True)
write('new', b'data', sync=True)
os.rename('new', 'replaced')
os.unlink('removed')
write('last', b'data', sync=True)''').wait()
    return [status, files(['old', 'empty', 'durable', 'new', 'replaced', 'removed', 'last'])]


def links():
    """A removed name does not count, although a power cut could still bring it back."""
    return output('host', '''
import os
fd = os.open('file', os.O_CREAT)
for change in (lambda: os.link('file', 'lock'), lambda: os.unlink('lock')) * 2 + (lambda: os.unlink('file'),):
    change()
    print(os.fstat(fd).st_nlink, end='')''')


def torn_write():
    return power_cut(keep=1)[1]['old'] == 'x' * 512


def crash():
    return [python('host', 'import os; os.abort()').wait(), control.crashes()]


def bad_faults():
    refused = []
    for text in ('flood on=a', 'pause', 'pause on=a for=soon', 'pause on=a colour=red', 'partition on=a for=1',
                 'pause on=a to=b', 'kill on=a nth=0 at=*', 'kill on=all', 'kill on='):
        try:
            control.arm(text)
        except ValueError:
            refused.append(text)
    return len(refused)


os.chdir(os.environ['TMPDIR'])
print(json.dumps(globals()[sys.argv[1]]()))
