"""Writes docs/BENCHMARKS.md. The figures are kept in results.tsv, so that a run of some rows leaves the
others as they were. The page's prose is in methods.md, under the name of each row."""
import collections
import os
import platform
import re
import statistics
import subprocess
import textwrap

import summaries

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
    'p99 of an honest request, ': 'p99, ',
    'a key like others': 'an ordinary key',
    'a public read right behind it': 'a public read that follows it',
}
# The page opens with these, and their rows leave them out: (row, workload, what to call it there).
MAIN = [
    *summaries.HEADLINES,
    ('growth-log', 'idle', 'Memory of an idle vault'),
    ('growth-log', 'a use', 'Disk for one use'),
    ('cold-start', 'recover', 'A new process recovers a disk key'),
]
# The page's sections, each with a pattern for the names of its rows. The first that matches takes a row.
SECTIONS = {
    'Using keys': r'typed-|sdk-',
    'The agent': r'day|agent-|kv-',
    'Between distant sites': r'distance|round-trips',
    'Memory, disk and starts': r'growth-|share-memory|scale',
    'Maintenance and the console': r'counts|hand-over|repair|update|status|generation|holds|builds|console-|maintain|data-owners',
    'Split secrets': r'cold-start|.*silent-vault|share-|workers|shamir',
    'Under attack': r'hostile-peers|refusal-timing',
    'Components': r'',
}
# Workloads and variants that are only in results.tsv.
DETAILS = {
    'evidence': r'event|collateral loaded|platform|seen before',
    'hostile-peers': r'^(?!.*(own requests|sign for nothing|bursts|slow disk|idle conn|one address))',
    'refusal-timing': r'^mean|neither is there',
    'durable-writes': r'turned by hand|^16 ',
    'hand-over': r'^1,000 keys|share of|creation',
    'repair': r'^1,000 keys|share of|that need|keys/s',
    'console-overview': r"console's start|^10 keys",
    'console-silent': r'^all answer|history|unfreez',
    'scale': r'p50|after the start|100,000',
    'shamir': r'check',
    'growth-endurance': r'after 5,',
    'growth-start': r'after 100,000',
    'one-silent-vault': r'^all three',
    'share-memory': r'nothing in it',
    'workers': r'',
    'registry-etcd': r'',
    'share-creation': r'p50|for a second',
}


class Row:
    """One group of figures. A contender's name starts with `pleiad` or `floor`, or else names a peer."""

    def __init__(self, key: str, title: str, commands: list[str], targets: str = '') -> None:
        self.key, self.title, self.commands, self.targets = key, title, commands, targets
        self.values = []
        self.profiles: list[str] = []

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
    return {'title': [row.title], 'machine': machine(compiler), 'profile': row.profiles}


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


def ratio(ours, other):
    return f'×{ours[3] / other[3]:.{2 if ours[3] < other[3] else 3}g}'


def comparison(ours, others):
    """The other contenders' figures, each with the ratio of ours to it."""
    return '<br>'.join(f'{v[1].removeprefix("floor: ")}: {number(v[3])}' + (f' ({ratio(ours, v)})' if v[3] else '')
                       for v in others)


def lines_of(values):
    """A line for each variant of ours: workload, figure, comparison."""
    for (workload, unit), group in grouped(values).items():
        floors = [v for v in group if v[1].startswith('floor')]
        ours = [v for v in group if v[1].startswith('pleiad')] or [v for v in group if v not in floors]
        for v in ours:
            variant = label(v[1]).removeprefix('pleiad').lstrip(',: ')
            yield [label(workload) + (f', {variant}' if variant else ''), f'{figure(v)} {UNITS.get(unit, unit)}'.strip(),
                   comparison(v, [other for other in group if other not in ours + floors] + floors)]


def layout(lines):
    """The last column is left out if it is empty."""
    columns = 3 if any(line[2] for line in lines) else 2
    lines = [['Workload', 'Pleiad', 'For comparison'], ['---', '--:', '--:'], *lines]
    return '\n'.join('| ' + ' | '.join(line[:columns]) + ' |' for line in lines) if lines[2:] else ''


def table(values):
    return layout(list(lines_of(values)))


def is_detail(key, value):
    return key in DETAILS and re.search(DETAILS[key], ' '.join(value[:3]))


def section_of(key: str) -> str:
    return next(heading for heading, pattern in SECTIONS.items() if re.match(pattern, key))


def main_table(rows):
    lines = []
    for key, workload, name in MAIN:
        _, values = rows.get(key, ({}, []))
        for line in lines_of([v for v in values if v[0] == workload and not is_detail(key, v)]):
            anchor = re.sub(r'[^\w -]', '', section_of(key).lower()).replace(' ', '-')
            lines.append([f'[{name}](#{anchor})', *line[1:]])
    return layout(lines)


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


def section(heading: str, rows: dict, methods: dict[str, str], machines: list[tuple[str, ...]]) -> str:
    """One table, in which each row's figures follow its title, and then the rows' methods."""
    lines, how = [], []
    for key, (facts, values) in rows.items():
        if section_of(key) != heading:
            continue
        above = [workload for row, workload, _ in MAIN if row == key]
        figures = list(lines_of([v for v in values if v[0] not in above and not is_detail(key, v)]))
        hardware = machines.index(tuple(facts['machine'])) + 1
        name = f'`{key}`' + (f', machine {hardware}' if hardware > 1 else '')
        if figures:
            lines += [[f'**{facts["title"][0]}** ({name})', '', ''], *figures]
        if key in methods and (figures or above):
            how.append(textwrap.fill(f'* {f"`{key}`" if figures else name}: {methods[key]}', 120, subsequent_indent='  ',
                                     break_on_hyphens=False, break_long_words=False))
    return '\n\n'.join(filter(None, [f'## {heading}', layout(lines), '\n'.join(how)]))


def write(measured, order, compiler):
    """Adds what was measured to the kept figures, and writes the page."""
    rows, methods = load(), notes()
    for row in measured:
        rows[row.key] = facts_of(row, compiler), row.values
    rows = {key: rows[key] for key in order if key in rows}
    save(rows)
    summaries.write({(key, v[0], v[1].split()[0]): v[3] for key, (_, values) in rows.items() for v in values})
    machines = list(dict.fromkeys(tuple(facts['machine']) for facts, _ in rows.values()))
    text = ['# Benchmarks', '<!-- Written by bench/run from bench/results.tsv and bench/methods.md. -->',
            main_table(rows), methods['introduction']]
    text += [section(heading, rows, methods, machines) for heading in SECTIONS]
    parts = [', '.join(lines).split(', ') for lines in machines]
    text += ['## Machines', '\n'.join([f'1. {", ".join(parts[0])}'] + [
        f'{i}. As 1, but ' + (', '.join(p for p in others if p not in parts[0]) or "without Debian's peers")
        for i, others in enumerate(parts[1:], 2)])]
    with open(MARKDOWN, 'w') as f:
        f.write('\n\n'.join(text) + '\n')
