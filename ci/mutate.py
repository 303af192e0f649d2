#!/usr/bin/python3
"""Mutation testing of whatever decides about a policy: its evaluator and loader, what a change of it
counts as, and the upgrade gate. Each operator, constant, comparison, return and statement of theirs is
changed by itself, and some test must notice.

    ci/mutate.py [--all] [--list] [--only REGEX]     without --all: a sample, always the same

A mutant is noticed when a unit test of the policy fails, or when tests/policy/driver.c no longer answers
as the second evaluator does (tests/policy/evaluator.py and changes.py, --record); if need be with sanitizers. All mutants
are in the same programs: each function stands there once for each of its mutants, and PL_MUTANT says
which is called.
Those that live on are rows of ci/mutants.tsv, each with the reason why nobody could notice them. A
mutant that lives without a row is an error, and so is a row that fits no mutant, or whose mutants are all noticed."""
import concurrent.futures
import fnmatch
import glob
import hashlib
import itertools
import os
import re
import shlex
import subprocess
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
BUILD, OUT = os.environ.get('BUILD', os.path.join(ROOT, 'build/gcc')), os.path.join(ROOT, 'build/mutate')
FILES = ('change.c', 'evaluate.c', 'facts*.c', 'load*.c', 'quota*.c', 'staged.c')
SAMPLE, SITUATIONS, CHANGED, PATIENCE = 120, 4000, 60, 120
DRIVER = 'tests/policy/policy_driver'
# A mutant's run ends with the first test that notices it, so the quickest come first.
TESTS = ('tests/unit/test_policy', 'tests/unit/test_conditions', 'tests/unit/test_tee_profiles',
         'tests/unit/test_team_policy', 'tests/unit/test_data_owner',
         'tests/unit/test_transfer_policy', 'tests/unit/test_change', 'tests/kat/kat_claims', 'tests/unit/test_release',
         'tests/unit/test_staged', DRIVER, 'tests/unit/test_vault_change', 'tests/unit/test_vault_config', 'tests/unit/test_counter')
LIMIT = {}  # seconds of a processor for each test: five times what it takes here without a mutant
FAULTS = 'tests/fault/test_fault_paths'   # without memory
# These cover the policies of teams and customers. They are slow, so they run late, and only without sanitizers.
RULES = ('tests/deployment/team/rules/test_team_rules', 'tests/unit/rules/vault_rules')
SANITIZERS = ['-fsanitize=address,undefined', '-fno-sanitize-recover=all']
TOKEN = re.compile(r'//[^\n]*|/\*.*?\*/|^[ \t]*#(?:\\\n|[^\n])*|"(?:\\.|[^"\\])*"|\'(?:\\.|[^\'\\])*\'|[A-Za-z_]\w*'
                   r'|0[xX][0-9a-fA-F]+[uUlL]*|\d+[uUlL]*|<<=|>>=|->|\+\+|--|&&|\|\||[-+*/%&|^!=<>]=|<<|>>|\S', re.S | re.M)
FUNCTION = re.compile(r'^(?P<head>[A-Za-z_][^;{}=#"]*?\b(?P<name>\w+)\((?P<params>[^{};]*)\))\s*\{', re.M)
SWAPS = {'==': ['!='], '!=': ['=='], '<': ['<=', '>='], '<=': ['<', '>'], '>': ['>=', '<='], '>=': ['>', '<'],
         '&&': ['||'], '||': ['&&'], '+=': ['-='], '|=': ['&=', '='], '&=': ['|='], '<<': ['>>'], '++': ['--'], '--': ['++'],
         'true': ['false'], 'false': ['true'], 'PL_TRUE': ['PL_FALSE', 'PL_UNKNOWN'], 'PL_FALSE': ['PL_TRUE', 'PL_UNKNOWN'],
         'PL_UNKNOWN': ['PL_TRUE', 'PL_FALSE'], 'PL_ALLOW': ['PL_DENY'], 'PL_DENY': ['PL_ALLOW'], 'break': ['continue'],
         'continue': ['break']}
BINARY = {'+': ['-'], '-': ['+'], '&': ['|'], '|': ['&'], '*': ['+'], '/': ['*'], '%': ['/']}
KEYWORDS = {'return', 'if', 'for', 'while', 'switch', 'case', 'default', 'break', 'continue', 'else', 'do', 'struct',
            'enum', 'const', 'static', 'sizeof', 'unsigned', 'int', 'bool', 'char'}
# What only words for people are made of: no test can tell one from another that reads as well.
WORDING = {'pl_say_text', 'pl_load_say', 'snprintf'}


class Function:
    """One function of a file: its text, and where its tokens stand in it."""

    def __init__(self, source, match):
        end, depth = match.end(), 1
        for t in TOKEN.finditer(source, match.end()):
            depth += (t[0] == '{') - (t[0] == '}')
            if depth == 0:
                end = t.end()
                break
        self.head, self.name, self.params = match['head'], match['name'], match['params']
        self.start, self.end, self.body = match.start(), end, source[match.end() - 1:end]
        self.at = match.end() - 1
        self.kind = re.sub(r'\b(static|inline|const|PL_CHECKED)\b', '', self.head[:self.head.index(self.name + '(')]).strip()
        self.tokens = [t for t in TOKEN.finditer(self.body) if not t[0].startswith(('//', '/*', '#')) and t[0][:1] not in '"\'#'
                       and not t[0].lstrip().startswith('#')]

    def arguments(self):
        names = []
        # Neither sizes of arrays nor the parameters of a function's pointer.
        for one in re.sub(r'\[[^]]*\]|(?<=\))\([^()]*\)', '', self.params).split(','):
            pointer = re.search(r'\(\*(\w+)\)', one)
            names.append(pointer[1] if pointer else re.findall(r'\w+', one)[-1])
        return '' if self.params.strip() in ('', 'void') else ', '.join(names)

    def named(self, suffix):
        head = re.sub(rf'\b{self.name}\(', f'{self.name}{suffix}(', self.head, count=1)
        return 'static ' + re.sub(r'\b(static|PL_CHECKED)\b\s*', '', head)


def closing(tokens, i):
    """Index of the token that closes the parenthesis at i."""
    depth = 0
    for j in range(i, len(tokens)):
        depth += (tokens[j][0] in '([') - (tokens[j][0] in ')]')
        if depth == 0:
            return j
    return len(tokens) - 1


def statements(tokens):
    """(first, last) of each statement that is a call or an assignment."""
    for i, t in enumerate(tokens):
        if i == 0 or t[0] in KEYWORDS or not re.match(r'[A-Za-z_*]', t[0]):
            continue
        before = tokens[i - 1][0]
        opened = before == ')' and any(closing(tokens, k) == i - 1 and tokens[k - 1][0] in ('if', 'for', 'while')
                                       for k in range(1, i) if tokens[k][0] == '(')
        if before not in (';', '{', '}', 'else', ':') and not opened:
            continue
        j, depth = i, 0
        while j < len(tokens) and not (tokens[j][0] == ';' and depth == 0):
            depth += (tokens[j][0] in '([{') - (tokens[j][0] in ')]}')
            if depth < 0:
                break
            j += 1
        if j >= len(tokens) or tokens[j][0] != ';':
            continue
        inner = [x[0] for x in tokens[i:j]]
        call = len(inner) > 1 and inner[1] == '(' and closing(tokens, i + 1) == j - 1
        changes = any(x in ('=', '|=', '&=', '+=', '-=', '++', '--') for x in inner)
        declares = len(inner) > 1 and (re.match(r'[A-Za-z_]', inner[1]) or inner[1] == '*')
        if call or (changes and not declares):
            yield i, j


def changes(f):
    """(from, to, new text) of each mutant of a function, in positions of its body."""
    tokens, skip = f.tokens, set()
    for i, t in enumerate(tokens):
        if t[0] in WORDING and tokens[i + 1][0] == '(':
            skip |= set(range(i, closing(tokens, i + 1) + 1))
    for i, t in enumerate(tokens):
        if i in skip:
            continue
        before, text = tokens[i - 1][0] if i else '', t[0]
        operand = re.match(r'[\w)\]]', before) and before not in KEYWORDS
        for new in SWAPS.get(text, []) + (BINARY.get(text, []) if operand else []):
            yield t.start(), t.end(), new
        if text == '!':
            yield t.start(), t.end(), ''
        if re.fullmatch(r'\d+[uUlL]*', text) and before != '[':
            value, suffix = re.match(r'(\d+)(.*)', text).groups()
            yield t.start(), t.end(), f'{int(value) + 1}{suffix}'
            if value == '1':
                yield t.start(), t.end(), f'0{suffix}'
        if text == 'return' and tokens[i + 1][0] != ';':
            j = next(j for j in range(i, len(tokens)) if tokens[j][0] == ';')
            old = f.body[tokens[i + 1].start():tokens[j].start()]
            new = {'bool': [f'!({old})'], 'enum pl_tri': ['PL_TRUE', 'PL_FALSE', 'PL_UNKNOWN'], 'pl_err': ['PL_OK']}.get(f.kind, [])
            yield from ((tokens[i + 1].start(), tokens[j].start(), n) for n in new if n != old)
        if text == 'if' and tokens[i + 1][0] == '(':
            j = closing(tokens, i + 1)
            yield tokens[i + 1].end(), tokens[j].start(), f'!({f.body[tokens[i + 1].end():tokens[j].start()]})'
    for i, j in statements(tokens):
        if i not in skip:
            yield tokens[i].start(), tokens[j].start(), '(void)0'


class Mutant:
    def __init__(self, number, path, source, f, change):
        self.number, self.path, self.f, (self.a, self.b, self.new) = number, path, f, change
        self.file, at = os.path.basename(path), f.at + self.a
        self.line = source.count('\n', 0, at) + 1
        begin = source.rfind('\n', 0, at) + 1
        self.text = ' '.join(source[begin:source.find('\n', at)].split())
        self.old = ' '.join(f.body[self.a:self.b].split())
        self.column = at - begin
        self.what = f'{self.old} -> {" ".join(self.new.split()) or "nothing"}'
        self.key = (self.file, f.name, self.text, self.what)
        self.hash = hashlib.sha256(f'{self.key} {self.column}'.encode()).hexdigest()

    def code(self):
        return f'{self.f.named(f"__{self.number}")}\n{self.f.body[:self.a]} {self.new} {self.f.body[self.b:]}\n'

    def __str__(self):
        return f'core/policy/{self.file}:{self.line}: {self.f.name}: {self.what}: {self.text}'


def mutants_of(path, first):
    """A file's functions and mutants. What takes a list of unknown length cannot stand twice."""
    with open(path) as file:
        source = file.read()
    functions, mutants = [], []
    for m in FUNCTION.finditer(source):
        f = Function(source, m)
        if '...' in f.params or 'va_list' in f.params:
            continue
        functions.append(f)
        for change in dict.fromkeys(changes(f)):
            mutants.append(Mutant(first + len(mutants), path, source, f, change))
    return source, functions, mutants


def text_of(source, functions, mutants):
    """The file with every function once as it is, once for each mutant, and one that chooses."""
    out, at, owner, line = ['extern int pl_mutant;\n'], 0, {}, 2

    def add(text, mutant=None):
        nonlocal line
        if mutant:
            owner.update((n, mutant) for n in range(line, line + text.count('\n')))
        line += text.count('\n')
        out.append(text)
    for f in functions:
        mine = [m for m in mutants if m.f is f]
        add(source[at:f.start] + f'{f.head};\n')
        add(f'{f.named("__0")}\n{f.body}\n')
        for m in mine:
            add(m.code(), m)
        call = (lambda n: f'{f.name}__{n}({f.arguments()}); return;') if f.kind == 'void' else \
            (lambda n: f'return {f.name}__{n}({f.arguments()});')
        add(f.head + ' { switch (pl_mutant) {' + ''.join(f'case {m.number}: {call(m.number)} ' for m in mine) +
            f'default: {call(0)} }} }}\n')
        at = f.end
    add(source[at:])
    return ''.join(out), owner


def compiled(path, flags, source, functions, mutants):
    """The object of all mutants of a file that are C; the others are dropped."""
    name = os.path.join(OUT, 'sane' if SANITIZERS[0] in flags else '', os.path.basename(path))
    while True:
        text, owner = text_of(source, functions, mutants)
        with open(name, 'w') as f:
            f.write(text)
        done = subprocess.run([*flags, '-I', os.path.dirname(path), '-O0', '-g0', '-w', '-fmax-errors=0', '-c', name, '-o', name + '.o'],
                              cwd=BUILD, capture_output=True, text=True)
        if done.returncode == 0:
            return name + '.o', mutants
        wrong = {owner[int(n)].number for n in re.findall(r'\.c:(\d+):\d+: error', done.stderr) if int(n) in owner}
        if not wrong:
            sys.exit(f'{done.stderr}\nBail out! {name} does not compile')
        mutants = [m for m in mutants if m.number not in wrong]


def flags_of(path):
    """How the build compiles a file, without what is of one object, of warnings and of optimising."""
    commands = subprocess.run(['ninja', '-C', BUILD, '-t', 'commands', DRIVER], capture_output=True,
                              text=True, check=True).stdout.splitlines()
    line = next(c for c in commands if c.endswith(f'/{os.path.basename(path)}') and 'policy' in c)
    words = shlex.split(line)
    compiler = itertools.takewhile(lambda w: not w.startswith('-'), words)  # with any wrapper before it
    return [*compiler, *(w for w in words if w.startswith(('-I', '-D', '-std', '-f')) and
                         not re.search('FORTIFY|diagnostics|prefix-map', w))]


def link(target, objects, out, more):
    commands = subprocess.run(['ninja', '-C', BUILD, '-t', 'commands', target], capture_output=True, text=True,
                              check=True).stdout.splitlines()
    words = [w for w in shlex.split(commands[-1])]
    out = os.path.join(out, os.path.basename(target))
    words[words.index('-o') + 1] = out
    first = next(i for i, w in enumerate(words) if w == '-Wl,--start-group' or w.endswith('.a'))
    done = subprocess.run(words[:first] + more + objects + words[first:], cwd=BUILD, capture_output=True, text=True)
    if done.returncode:
        sys.exit(f'{done.stderr}\nBail out! {target} does not link')
    return out


def programs(out, targets, objects, more):
    """These tests with these objects in place of the library's."""
    chooser = os.path.join(out, 'chooser.c')
    with open(chooser, 'w') as f:
        f.write('#include <stdlib.h>\nint pl_mutant;\n__attribute__((constructor)) static void choose(void)\n'
                '{ const char *n = getenv("PL_MUTANT"); pl_mutant = n ? atoi(n) : 0; }\n')
    subprocess.run(['gcc', '-c', chooser, '-o', chooser + '.o'], check=True)
    return [link(t, [chooser + '.o', *objects], out, more) for t in targets]


def fails(program, number):
    """Crashing and not ending are failing."""
    command = [program] + (['--check', os.path.join(OUT, 'situations')] if program.endswith('driver') else [])
    try:
        seconds = LIMIT.get(program, PATIENCE)
        return subprocess.run(['sh', '-c', f'ulimit -t {seconds}; exec "$@"', '-', *command], env={**os.environ, 'PL_MUTANT': str(number)},
                              cwd=OUT, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
                              timeout=PATIENCE).returncode != 0
    except subprocess.TimeoutExpired:
        return True


class Excuses:
    """Rows of ci/mutants.tsv: file, function, line, change (patterns of the shell), reason."""

    def __init__(self):
        with open(os.path.join(ROOT, 'ci/mutants.tsv')) as f:
            self.rows = [tuple(line.rstrip('\n').split('\t')) for line in f if line.strip() and line[0] != '#']
        self.bad = [f'not five columns: {r}' for r in self.rows if len(r) != 5 or not r[-1].strip()]
        self.fits, self.lives = {}, set()

    def find(self, mutants):
        """Which mutants each row fits."""
        for m in mutants:
            for row in self.of(m):
                self.fits.setdefault(row, set()).add(m)

    def stale(self, tried):
        """What is wrong with the table, as far as these mutants tell."""
        return self.bad + [f'no such mutant: {r[:4]}' for r in self.rows if len(r) == 5 and r not in self.fits] + [
            f'every mutant of this row is noticed: {r[:4]}' for r, some in self.fits.items() if some <= tried and r not in self.lives]

    def of(self, mutant):
        return [r for r in self.rows if len(r) == 5 and
                all(a == b or fnmatch.fnmatchcase(a, b.replace('[', '[[]')) for a, b in zip(mutant.key, r[:4]))]


def build():
    """The tests as they are, and how they are made."""
    if not os.path.exists(os.path.join(BUILD, 'build.ninja')):
        subprocess.run([os.path.join(ROOT, 'ci/meson.py'), 'build', 'gcc'], check=True, stdout=subprocess.DEVNULL)
    subprocess.run(['ninja', '-C', BUILD, *TESTS, *RULES, FAULTS], check=True, stdout=subprocess.DEVNULL)


def mutated(files, chosen, pool):
    """The tests with the chosen mutants in them, in the order of their runs; and the mutants that are C."""
    work = [(path, flags_of(path), source, functions, [m for m in chosen if m.path == path]) for path, source, functions in files]
    plain = list(pool.map(lambda w: compiled(*w), work))
    sane = list(pool.map(lambda w, p: compiled(w[0], w[1] + SANITIZERS, w[2], w[3], p[1]), work, plain))
    tests = programs(OUT, (*TESTS, *RULES, FAULTS), [o for o, _ in plain], [])
    tests[-1:-1] = programs(os.path.join(OUT, 'sane'), TESTS, [o for o, _ in sane], SANITIZERS)
    some = {m for _, mine in plain for m in mine}
    return tests, [m for m in chosen if m in some]


def survivors(tests, chosen, pool):
    """Each mutant that no test notices."""
    for test in tests:
        before = sum(os.times()[2:4])
        if fails(test, 0):
            sys.exit('Bail out! without a mutant, too, the tests fail')
        LIMIT[test] = 1 + int(5 * (sum(os.times()[2:4]) - before))
    seen = pool.map(lambda m: any(fails(t, m.number) for t in tests), chosen)
    return (m for m, noticed in zip(chosen, seen) if not noticed)


def main():
    only = sys.argv[sys.argv.index('--only') + 1] if '--only' in sys.argv else ''
    os.makedirs(os.path.join(OUT, 'sane'), exist_ok=True)
    files, mutants = [], []
    for path in sorted(p for pattern in FILES for p in glob.glob(os.path.join(ROOT, 'core/policy', pattern))):
        source, functions, mine = mutants_of(path, 1 + len(mutants))
        files.append((path, source, functions))
        mutants += mine
    chosen = [m for m in mutants if re.search(only, str(m))] if '--all' in sys.argv or only else sorted(mutants, key=lambda m: m.hash)[:SAMPLE]
    if '--list' in sys.argv:
        print('\n'.join(map(str, chosen)))
        return 0
    excuses = Excuses()
    excuses.find(mutants)
    count = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        build()
        tests, chosen = mutated(files, chosen, pool)
        with open(os.path.join(OUT, 'situations'), 'w') as all_of_them:
            for script, many in ('evaluator.py', SITUATIONS), ('changes.py', CHANGED):
                part = os.path.join(OUT, script)
                subprocess.run([os.path.join(ROOT, 'tests/policy', script), tests[TESTS.index(DRIVER)], str(many), '--record', part],
                               check=True, stdout=subprocess.DEVNULL)
                all_of_them.write(open(part).read())
        for m in survivors(tests, chosen, pool):
            rows = excuses.of(m)
            excuses.lives.update(rows)
            if not rows:
                count += 1
                print(f'# survives: {m}\n# ' + '\t'.join(m.key), flush=True)
    problems = excuses.stale(set(chosen))
    for p in problems:
        print('# ci/mutants.tsv: ' + p)
    good = len(chosen) > 0 and not problems and not count
    print(f'{"ok" if good else "not ok"} 1 - of {len(chosen)} mutants (of {len(mutants)}) {count} live without a reason; '
          f'{len(excuses.rows)} rows say why one lives\n1..1')
    return 0 if good else 1


sys.exit(main())
