"""Writes docs/BENCHMARKS.md from the figures in results.tsv and the prose in methods.md."""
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
PACKAGES = ('libssl3', 'libsodium23', 'libnghttp2-14', 'clevis', 'tang')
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
    ('growth-log', 'an encryption', 'Disk for one encryption, with the archive'),
    ('cold-start', 'recover', 'A new process recovers a disk key'),
]
WIDE = {'distance'}  # rows whose figures get a column each
# The page's sections, each with a pattern for the names of its rows. The first that matches takes a row.
SECTIONS = {
    'Using keys': r'typed-',
    'The agent': r'day|agent-|kv-requests',
    'Between distant sites': r'distance|round-trips',
    'Memory, disk and starts': r'growth-|kv-memory|cold-start',
    'Maintenance': r'maintain',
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


def section_of(key: str) -> str:
    return next(heading for heading, pattern in SECTIONS.items() if re.match(pattern, key))


def main_table(rows):
    lines = []
    for key, workload, name in MAIN:
        _, values = rows.get(key, ({}, []))
        for line in lines_of([v for v in values if v[0] == workload]):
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


def wide_table(values: list) -> str:
    """For workloads that are named `CASE: FIGURE`. It has a line for each case, and a column for each kind of figure."""
    cells: dict[str, dict[str, str]] = collections.defaultdict(dict)
    for (workload, unit), (ours, *others) in grouped(values).items():
        case, kind = workload.split(': ')
        cells[case][f'{kind.capitalize()} ({UNITS.get(unit, unit)})'] = ' / '.join(number(v[3]) for v in (ours, *others))
    columns = list(next(iter(cells.values())))
    lines = [['Pleiad / Vault', *columns], ['---', *('--:' for _ in columns)],
             *([case, *(row.get(column, '') for column in columns)] for case, row in cells.items())]
    return '\n'.join('| ' + ' | '.join(line) + ' |' for line in lines)


def machine_of_page(rows: dict) -> list[str]:
    facts, _ = next(iter(rows.values()))
    return facts['machine']


def section(heading: str, rows: dict, methods: dict[str, str]) -> str:
    """One table, in which each row's figures follow its title, and then the rows' methods."""
    lines, wide, how = [], [], []
    for key, (facts, values) in rows.items():
        if section_of(key) != heading:
            continue
        above = [workload for row, workload, _ in MAIN if row == key]
        figures = list(lines_of([v for v in values if v[0] not in above]))
        title = facts['title'][0].removesuffix(', on the reference deployment')
        if key in WIDE:
            wide += [f'**{title}** (`{key}`)', wide_table(values)]
        elif figures:
            lines += [[f'**{title}** (`{key}`)', '', ''], *figures]
        elsewhere = f' This row was measured on another machine: {"; ".join(facts["machine"][:2])}.'
        method = methods[key] + (elsewhere if facts['machine'] != machine_of_page(rows) else '')
        how.append(textwrap.fill(f'* `{key}`: {method}', 120, subsequent_indent='  ',
                                 break_on_hyphens=False, break_long_words=False))
    return '\n\n'.join(filter(None, [f'## {heading}', *wide, layout(lines), '\n'.join(how)]))


def write(rows, published):
    """Saves the published ones among `rows`, and writes the pages."""
    rows, methods = {key: rows[key] for key in published if key in rows}, notes()
    save(rows)
    summaries.write({(key, v[0], v[1].split()[0]): v[3] for key, (_, values) in rows.items() for v in values})
    text = ['# Benchmarks', '<!-- Written by bench/run from bench/results.tsv and bench/methods.md. -->',
            main_table(rows), methods['introduction']]
    text += [section(heading, rows, methods) for heading in SECTIONS]
    text += ['## Machine', '\n'.join(f'* {line}' for line in machine_of_page(rows))]
    with open(MARKDOWN, 'w') as f:
        f.write('\n\n'.join(text) + '\n')
