"""Writes docs/BENCHMARKS.md. The figures are kept in results.tsv, so that a run of some rows leaves the
others as they were. The page's prose is in methods.md, under the name of each row."""
import collections
import os
import platform
import statistics
import subprocess

HERE = os.path.dirname(os.path.abspath(__file__))
TSV, MARKDOWN, NOTES = (os.path.join(HERE, n) for n in ('results.tsv', '../docs/BENCHMARKS.md', 'methods.md'))
PACKAGES = ('libssl3', 'libsodium23', 'libnghttp2-14', 'libgfshare2', 'libgfshare-bin', 'ssss', 'clevis', 'tang')
UNITS = {'1/cpu-s': 'per CPU-second', '1/s': 'per second', 'us': 'µs', 't': ''}
# Labels that the measuring programs print, in the manual's terms.
LABELS = {
    'the same without simulated hardware': 'recover, less the simulator',
    'pleiad, who it is found too': 'pleiad, with matching the caller',
    'pleiad, turned by hand': 'pleiad, without the thread',
    'nothing in it': 'empty',
    'shares made, for a cpu-second of the vault': 'shares created',
    'shares made, for a second': 'shares created',
    'releases per cpu-second': 'releases',
    "nothing but one's own requests": 'no attack',
    'one who looks at his keys all the time': 'a flood of metadata reads',
    'hellos that boast': 'oversized ClientHello lengths',
    'handshakes that are hung up': 'abandoned handshakes',
    'strangers who ask for evidence': 'a flood of evidence requests',
    'strangers who sign for nothing': 'a flood of useless signatures',
    'readers who do not read': 'unread responses',
    'short answers that a stranger does not read': 'unread short responses',
    'one who asks for what he is refused': 'a flood of refused requests',
    'one who asks again for what he was told': 'a flood of repeated requests',
    'a crowded site beside hoarders': 'a shared address beside connection hoarders',
    'a full house': 'every connection slot taken',
    'long answers that wait for a slow disk': 'long responses behind a slow disk',
    ': it': ': the probed key',
    ': one that is missing': ': a missing key',
    'neither is there': 'control with two missing keys',
    'a key like others': 'an ordinary key',
    'a public read right behind it': 'a public read that follows it',
}


class Row:
    """One table of the page. A contender's name starts with `pleiad` or `floor`, or else names a peer."""

    def __init__(self, key: str, title: str, commands: list[str], targets: str = '') -> None:
        self.key, self.title, self.commands, self.targets = key, title, commands, targets
        self.values = []

    def put(self, workload: str, contender: str, unit: str, samples: list[float]) -> None:
        s = sorted(samples)
        self.values.append((workload, contender, unit, statistics.median(s), s[0], s[-1]))

    def put_lines(self, text):
        """What bench_shamir and its like print."""
        for line in text.splitlines():
            _, workload, contender, unit, *numbers = line.split('\t')
            self.values.append((workload, contender, unit, *map(float, numbers)))


def number(x):
    return f'{x:,.0f}' if x >= 1000 else f'{x:.3g}' if x < 100 else f'{x:.1f}'


def load():
    """{row: (facts, values)} of the last runs."""
    rows = {}
    if os.path.exists(TSV):
        for line in open(TSV):
            kind, key, *rest = line.rstrip('\n').split('\t')
            facts, values = rows.setdefault(key, ({}, []))
            if kind == 'value':
                values.append((*rest[:3], *map(float, rest[3:])))
            else:
                facts.setdefault(kind, []).append(rest[0])
    return rows


def save(rows):
    with open(TSV + '.new', 'w') as f:
        for key, (facts, values) in rows.items():
            for kind, texts in facts.items():
                f.writelines(f'{kind}\t{key}\t{text}\n' for text in texts)
            for workload, contender, unit, *numbers in values:
                f.write('\t'.join(['value', key, workload, contender, unit, *(f'{n:.6g}' for n in numbers)]) + '\n')
    os.replace(TSV + '.new', TSV)


def facts_of(row, compiler):
    facts = {'title': [row.title], 'command': row.commands, 'machine': machine(compiler)}
    if row.targets:
        facts['target'] = [row.targets]
    return facts


def grouped(values):
    groups = collections.OrderedDict()
    for v in values:
        groups.setdefault((v[0], v[2]), []).append(v)
    return groups


def label(text):
    for printed, shown in LABELS.items():
        text = text.replace(printed, shown)
    return text


def figure(value):
    median, least, most = value[3:]
    return number(median) + (f' ({number(least)}–{number(most)})' if least != most else '')


def comparison(ours, others):
    """Two cells: the other contenders' figures, and the ratio of ours to each."""
    names = [v[1].removeprefix('floor').lstrip(': ') for v in others]
    return ['<br>'.join(f'{name}: {figure(v)}' if name else figure(v) for name, v in zip(names, others)),
            '<br>'.join(f'{ours[3] / v[3]:.2g}' if ours[3] < v[3] / 10 else f'{ours[3] / v[3]:.2f}' for v in others)]


def table(values):
    """A line for each variant of ours. Columns without any figure are left out."""
    lines = [['Workload', 'Unit', 'Pleiad', 'Peer', 'Ratio to peer', 'Floor', 'Ratio to floor']]
    for (workload, unit), group in grouped(values).items():
        floors = [v for v in group if v[1].startswith('floor')]
        ours = [v for v in group if v[1].startswith('pleiad')] or [v for v in group if v not in floors]
        peers = [v for v in group if v not in ours + floors]
        for v in ours:
            variant = label(v[1]).removeprefix('pleiad').lstrip(',: ')
            lines.append([label(workload) + (f', {variant}' if variant else ''), UNITS.get(unit, unit), figure(v),
                          *comparison(v, peers), *comparison(v, floors)])
    used = [i for i in range(len(lines[0])) if any(line[i] for line in lines[1:])]
    lines.insert(1, ['---', '---'] + ['--:'] * 5)
    return '\n'.join('| ' + ' | '.join(line[i] for i in used) + ' |' for line in lines)


def notes():
    """{row: text} of methods.md, a heading a row."""
    found, key = {}, None
    for line in open(NOTES) if os.path.exists(NOTES) else []:
        if line.startswith('## '):
            key = line[3:].strip()
        elif key:
            found[key] = found.get(key, '') + line
    return {k: v.strip() for k, v in found.items()}


def machine(compiler):
    cpu = next((line.split(':', 1)[1].strip() for line in open('/proc/cpuinfo') if line.startswith('model name')), '')
    lines = [f'{platform.machine()}, {os.cpu_count()} cores, {cpu}', f'Linux {platform.release()}, {compiler}']
    shown = subprocess.run(['dpkg-query', '-W', '-f', '${Package} ${Version}\\n', *PACKAGES], capture_output=True, text=True)
    return lines + [', '.join(shown.stdout.split('\n')[:-1])]


def section(key, facts, values, method, hardware):
    target = f'Target: {facts["target"][0]}.' if 'target' in facts else ''
    how = f'`bench/run {key}` on machine {hardware} runs ' + ', '.join(f'`{c}`' for c in facts['command']) + '.'
    return '\n\n'.join(part for part in (f'## {facts["title"][0]}', table(values), method, target, how) if part)


def write(measured, order, compiler):
    """Adds what was measured to the kept figures, and writes the page."""
    rows, methods = load(), notes()
    for row in measured:
        rows[row.key] = facts_of(row, compiler), row.values
    rows = {key: rows[key] for key in order if key in rows}
    save(rows)
    machines = list(dict.fromkeys(tuple(facts['machine']) for facts, _ in rows.values()))
    text = ['# Benchmarks', '<!-- Written by bench/run from bench/results.tsv and bench/methods.md. -->',
            methods['introduction']]
    text += [section(key, facts, values, methods.get(key), machines.index(tuple(facts['machine'])) + 1)
             for key, (facts, values) in rows.items()]
    text += ['## Hardware', '\n'.join(f'{i}. ' + '; '.join(lines) for i, lines in enumerate(machines, 1))]
    with open(MARKDOWN, 'w') as f:
        f.write('\n\n'.join(text) + '\n')
