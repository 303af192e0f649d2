"""The rows that act on every key of a folder: a hand-over to a second vault, a repair, and an update."""
import contextlib
import json
import shlex
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from typing import Any

import deployment
from report import Row

SIZES, QUICK_SIZES, POLL_S = (1000, 10000), (100,), 0.01
REPLICAS = 3
UPDATE_SIZES, UPDATES = (100, 10000), 5


def write_policy(w: Any, home: str) -> str:
    """The default policy, with the vaults' own build as an approved target."""
    key = ['--key', f'{home}/first.key', '--dir', home]
    w.run(['pleiad', 'key', 'create', '--type', 'ed25519', '--name', 'first', '--descriptor', key[1], '--dir', home])
    policy = json.loads(w.run(['pleiad', 'policy', 'render', '--json', *key]))[0]['policy']
    with open(f'{home}/vaults.profile') as f:
        policy['vault_profiles'] = {'same': json.load(f)}
    with open(f'{home}/policy.json', 'w') as f:
        json.dump(policy, f)
    return f'{home}/policy.json'


def peak_mib(process: 'subprocess.Popen[str]') -> float:
    """Waits for its end. The figure of getrusage would include this interpreter, from before exec."""
    kib = 0
    while process.poll() is None:
        with contextlib.suppress(OSError), open(f'/proc/{process.pid}/status') as f:
            kib = next((int(line.split()[1]) for line in f if line.startswith('VmHWM:')), kib)
        time.sleep(POLL_S)
    return kib / 1024


def observe(w: Any, command: list[str]) -> tuple[str, float, float]:
    """Its output, seconds and peak memory in MiB. The output goes to a file, because it may exceed a pipe's buffer."""
    with tempfile.TemporaryFile('w+', dir=w.dir) as out:
        began = time.monotonic()
        with subprocess.Popen(command, env=w.env, stdout=out, text=True) as process:
            memory = peak_mib(process)
        seconds = time.monotonic() - began
        out.seek(0)
        printed = out.read()
    if process.returncode:
        raise RuntimeError(f'{" ".join(command)}: status {process.returncode}\n{printed[-1000:]}')
    return printed, seconds, memory


def measure_hand_over(row: Row, w: Any, home: str, keys: int) -> None:
    status = json.loads(w.run(['pleiad', 'dev', 'status', '--json', '--dir', home]))
    source, target = (v['vault_id'] for v in status['vaults'])
    policy = write_policy(w, home)
    began = time.monotonic()
    w.run(['bench_custody', home, str(keys), policy, source])
    created = time.monotonic()
    command = ['pleiad', 'key', 'hand-over', '--all', '--from', source, '--to', target, '--json', '--dir', home]
    printed, seconds, memory = observe(w, command)
    if json.loads(printed)['moved'] != keys:
        raise RuntimeError(f'the hand-over of {keys} keys printed: {printed}')
    row.put(f'{keys:,} keys: creation', 'pleiad', 's', [created - began])
    row.put(f'{keys:,} keys: hand-over', 'pleiad', 's', [seconds])
    row.put(f"{keys:,} keys: hand-over's rate, as a share of creation's", 'pleiad', '%',
            [100 * (created - began) / seconds])
    row.put(f'{keys:,} keys: peak memory of the command', 'pleiad', 'MiB', [memory])


def measure_repair(row: Row, w: Any, home: str, keys: int) -> None:
    began = time.monotonic()
    w.run(['bench_custody', home, str(keys), str(REPLICAS)])
    creation_rate = keys / (time.monotonic() - began)
    w.run(['pleiad', 'dev', 'up', '--replace', '2', '--dir', home])
    command = ['pleiad', 'repair', '--all', '--json', '--dir', home]
    printed, seconds, memory = observe(w, command)
    repaired = len({event['key'] for event in map(json.loads, printed.splitlines()) if event['action'] == 'transfer'})
    again, idle_seconds, _ = observe(w, command)
    if not repaired or again:
        raise RuntimeError(f'the repair copied {repaired} of {keys} keys, and a second one printed: {again[:1000]}')
    repair_rate = repaired / seconds
    for what, unit, value in (('creation', 'keys/s', creation_rate),
                              ('keys that need a repair', 'keys', repaired),
                              ('repair', 's', seconds),
                              ('repair', 'keys/s', repair_rate),
                              ("repair's rate, as a share of creation's", '%', 100 * repair_rate / creation_rate),
                              ('a second repair, with nothing to do', 's', idle_seconds),
                              ('peak memory of the first repair', 'MiB', memory)):
        row.put(f'{keys:,} keys: {what}', 'pleiad', unit, [value])


@contextlib.contextmanager
def constellation(w: Any, vaults: int) -> Iterator[str]:
    """The folder of a new development constellation. After a failure, the world stops it."""
    home = tempfile.mkdtemp(prefix='custody.', dir=w.dir)
    w.authority()
    shutil.copytree(w.path('authority'), f'{home}/authority')
    # This configuration has room for more keys than the default one.
    w.run(['bench_load', 'config', f'{home}/authority/root.pem', f'{home}/operator.pem', f'{home}/config.json',
           'anyone'])
    w.homes.add(home)
    w.run(['pleiad', 'dev', 'up', '--sole-owner', '--replicas', '1', '--threshold', '1', '--vaults', str(vaults),
           '--dir', home])
    deployment.require(w, home, deployment.Setup(vaults))
    yield home
    w.run(['pleiad', 'dev', 'down', '--dir', home])
    w.homes.remove(home)
    shutil.rmtree(home)


def hand_over(bench: Any) -> Row:
    """The client and both vaults share the cores and the disk, with 32 keys in progress. There is no team, so no
    records are written, and there are no witnesses."""
    row = Row('hand-over', 'Hand-over of all keys',
              ['bench_custody FOLDER KEYS POLICY VAULT', 'pleiad key hand-over --all --from VAULT --to VAULT'],
              "linear time, constant memory, and a quarter of key creation's rate")
    for keys in QUICK_SIZES if bench.quick else SIZES:
        with constellation(bench.w, 2) as home:
            measure_hand_over(row, bench.w, home, keys)
    return row


def repair(bench: Any) -> Row:
    """The client and three vaults share the cores and the disk, without a team or witnesses. Every key has three
    replicas and loses one."""
    row = Row('repair', 'Repair of all keys after a vault is replaced',
              [f'bench_custody FOLDER KEYS {REPLICAS}', 'pleiad dev up --replace 2', 'pleiad repair --all'],
              "linear time, constant memory, and half of key creation's rate")
    for keys in QUICK_SIZES if bench.quick else SIZES:
        with constellation(bench.w, REPLICAS) as home:
            measure_repair(row, bench.w, home, keys)
    return row


def measure_update(w: Any, keys: int, rounds: int) -> list[float]:
    """Seconds for each host, from the command's start until the vault serves with a new build."""
    home = tempfile.mkdtemp(prefix='update.', dir=w.dir)
    here, seconds = ['--dir', home], []
    w.run(['pleiad', 'team', 'init', 'ann', '--threshold', '1', '--no-passphrase', *here])
    w.homes.add(home)
    w.run(['pleiad', 'dev', 'up', '--witnesses', *here])
    deployment.require(w, home, deployment.Setup(vaults=4, witnesses=3, administrators=1, quorum=1))
    w.run(['bench_custody', home, str(keys), str(REPLICAS)])
    endpoint = json.loads(w.run(['pleiad', 'dev', 'status', '--json', *here]))['vaults'][0]['endpoint']
    for _ in range(rounds):
        with open(f'{home}/next.profile', 'w') as f:
            f.write(w.run(['pleiad', 'dev', 'build', *here]))
        began = time.monotonic()
        w.run(['pleiad', 'constellation', 'update', '--build', f.name, *here, endpoint,
               '--run', f'pleiad dev update --dir {shlex.quote(home)} {endpoint}'])
        seconds.append(time.monotonic() - began)
    w.run(['pleiad', 'dev', 'down', *here])
    w.homes.remove(home)
    shutil.rmtree(home)
    return seconds


def update(bench: Any) -> Row:
    """The time covers accepting the build, the vault's restart, its opening by three peers and its wait for witnesses.
    A real host's reboot takes far longer. The team has one administrator, each key has three replicas, and all
    processes share both cores."""
    row = Row('update', 'Update of one host, with witnesses',
              [f'bench_custody FOLDER KEYS {REPLICAS}',
               "pleiad constellation update --build FILE --run 'pleiad dev update …' VAULT"],
              'at most 1.5 times as long with 10,000 keys as with 100')
    for keys in QUICK_SIZES if bench.quick else UPDATE_SIZES:
        row.put(f'{keys:,} keys', 'pleiad', 's', measure_update(bench.w, keys, 1 if bench.quick else UPDATES))
    return row


ROWS = {'hand-over': hand_over, 'repair': repair, 'update': update}
