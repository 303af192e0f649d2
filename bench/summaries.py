"""The tables of the README and the sizing guide, which are computed from the measured figures."""
import math
import re
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
MARK = '<!-- bench/run --page writes this table. -->\n\n'
# (row, workload, what to call it). BENCHMARKS.md opens with the same.
HEADLINES = [
    ('day', 'with the archive', 'A realistic day through an agent, with the audit archive'),
    ('day', 'without the archive', 'The same day without the archive, which Vault lacks'),
    ('day', 'at 100 a second', 'The same at a steady 100 requests a second, without the archive'),
    ('typed-threshold-sign', 'signatures', 'Threshold key: Ed25519 signatures'),
    ('typed-threshold-wrap', 'wrap', 'Threshold key: encryptions'),
    ('agent-busy', 'wrap', 'Threshold key: encryptions through an agent, 256 at once'),
    ('agent-creation', 'Ed25519 keys', 'Threshold key: new Ed25519 keys, 16 at once'),
    ('typed-operations', 'Ed25519 sign', 'Replicas: Ed25519 signatures'),
    ('typed-operations', 'AES-256-GCM wrap', 'Replicas: encryptions'),
    ('typed-batches', 'AES-256-GCM wrap', 'Replicas: encryptions in batches of 256'),
    ('kv-requests', 'read, 16 in flight', 'KV: reads, 16 at once'),
    ('kv-requests', 'read, 256 in flight', 'KV: reads, 256 at once'),
    ('kv-requests', 'write a new secret, 16 in flight', 'KV: writes, 16 at once'),
    ('kv-requests', 'write a new secret, 256 in flight', 'KV: writes, 256 at once'),
]
README_ROWS = 'day', 'typed-threshold-sign', 'agent-creation'  # and the replicas' signatures
RATES, UTILISATION, DAY_S = (100, 10000), 0.5, 86400
Medians = dict[tuple[str, str, str], float]  # by row, workload and the first word of the contender


def rounded(x: float, digits: int) -> str:
    return f'{float(f"{x:.{digits}g}"):,.10g}'


def headlines(medians: Medians) -> list[list[str]]:
    lines = [['Operations per CPU-second', 'Pleiad', 'HashiCorp Vault', 'Ratio']]
    for row, workload, name in HEADLINES:
        if row not in README_ROWS and workload != 'Ed25519 sign':
            continue
        ours, theirs = medians[row, workload, 'pleiad'], medians[row, workload, 'Vault']
        lines.append([name, rounded(ours, 3), rounded(theirs, 3), rounded(ours / theirs, 2)])
    for column, contender in (1, 'pleiad'), (2, 'Vault'):
        median, p99 = (rounded(medians['day', which, contender], 2) for which in ('median latency', '99th percentile'))
        lines[1][column] += f'<br>median {median} ms<br>p99 {p99} ms'
    return lines


def sizing(medians: Medians) -> list[list[str]]:
    """An asterisk marks a rate that is beyond the one core on which the servers were measured."""
    def cores(load: float) -> str:
        return rounded(math.ceil(load / UTILISATION), 2) + ('\\*' if load > 1 else '')
    lines = [['Operations a second', *(f'{rate:,}' for rate in RATES)],
             ['**Cores of all servers together**', *('' for _ in RATES)]]
    lines += [[name, *(cores(rate / medians[row, workload, 'pleiad']) for rate in RATES)]
              for row, workload, name in HEADLINES if '16 at once' not in name and 'without' not in name]
    for whose in 'a vault', 'the agent':
        mib = medians['agent-busy', f'memory of {whose}', 'pleiad']
        lines.append([f'**Memory of {whose}**', *(f'{rounded(mib, 2)} MiB' for _ in RATES)])
    for workload, name in ("the four vaults' logs", "All vaults' logs"), ('the archive', 'The audit archive'):
        daily_gb = medians['growth-log', workload, 'pleiad'] * DAY_S / 1e9
        lines.append([f'**{name} for a day of encryptions**', *(f'{rounded(rate * daily_gb, 2)} GB' for rate in RATES)])
    return lines


def write(medians: Medians) -> None:
    for name, compute in ('README.md', headlines), ('docs/guides/sizing.md', sizing):
        try:
            head, *body = compute(medians)
        except KeyError as missing:
            print(f'{name} keeps its table, because this figure has not been measured: {missing}')
            continue
        lines = [head, ['---', *('--:' for _ in head[1:])], *body]
        before, after = (ROOT / name).read_text().split(MARK)
        (ROOT / name).write_text(before + MARK + ''.join(f'| {" | ".join(line)} |\n' for line in lines) +
                                 re.sub(r'\A(\|.*\n)*', '', after))
