"""The rows of client/ and of the agent, and the families of tools/, for layers.py. docs/ARCHITECTURE.md explains them.

The tables name folders, and the older files that lie loose beside them. A new file belongs in a folder.
"""
import re
from collections.abc import Callable, Iterator

# A row may include and call only itself and earlier rows.
CLIENT_ROWS = [
    'base/ text.h',
    'identity/ store/ descriptor.c error.c internal.h journal.c owner_grant.c owner_grant.h place.c place.h split.h '
    'use_document.c use_document.h',
    'hsm/ vault_list/ customers/ anchor.c app.c approval.c approval.h ask.c ask.h change.c change.h fan.c grant.c '
    'keys.c list.c registry.c renew.c report.c token.c update.h vault.c work.c',
    'holds/ records/ approve.c update.c earlier/gate.c earlier/gate.h',
    'shares/ threshold/ recover.c resume.c split.c',
    'plan/',
    'inventory/ earlier/advice.c earlier/advice.h',
    'custody/ earlier/unrecorded.c',
    'creation/ keys/ admin/ approvals/ import/',
    'team/ kv/ backup/ custodians/ inbox/ logins/ earlier/',
    'repair/ requests/ history/ sdk/',
]
CYCLE_FILES_MAX = 15

AGENT = 'daemons/agent'
# The protocols share a row, but use each other only as exceptions.tsv and docs/ARCHITECTURE.md both say.
AGENT_PROTOCOLS = 'ssh/ native/ kms/ transit/ kv/ auth/'
AGENT_ROWS = ['clients/ keys/ agent.h capacity.h', 'http/', AGENT_PROTOCOLS, 'server/']
PROTOCOLS = {f'{AGENT}/{name}' for name in AGENT_PROTOCOLS.split()}
NO_CROSSINGS = 'No protocol calls another.'

# A family may include itself and the first one.
TOOL_FAMILIES = [
    'cli/ args.c client.c client.h completion.c help.c home.c home.h job.c job.h main.c nouns.def output.c '
    'policy_diff.c policy_diff.h policy_set.c policy_set.h proc.c proc.h prompt.c registry.c registry.h roots.h '
    'seats.c seats.h tool.h console/config.c console/send.c console/send.h',  # any command may send to the inbox
    'key/ use/ grant/ import/ openpgp/ status/ drill/ repair/ maintain/ grant.c key.c key_list.c key_rows.h',
    'policy/ profile/ approval/ approval.c approval_show.h document.c document.h fido2.c fido2.h policy.c '
    'policy_explain.c policy_new.h policy_simulate.c policy_simulate.h policy_vaults.c policy_vaults.h '
    'policy_what_if.c profile.c profile.h profile_review.c',
    'constellation/ team/ earlier/ approve/ custodian/ restore/ dev/ sim/ config.c config.h identity.c sim.c vault.c '
    'vault_backup.c vault_config.c',
    'luks/ boot/ image/ tee/ luks.c luks.h',
    'attest/ collateral/ attest.c attest.h evidence_files.h',
    'audit/ audit.c audit.h audit_compare.c audit_follow.c audit_key.c audit_key.h audit_read.c audit_verify.c',
    'share/ share.c share_text.h',
    'agent/ move/',
    'console/',
    'secret/',
]
# Outside tools/, a folder may include the first of these, and its own line. Loose files may include all of core/.
EVERY_TOOL_SEES = 'include/ platform/ core/base/'
TOOL_SEES = {
    'agent/': 'daemons/agent/ integrations/agent_protocol/',
    'approval/': 'core/policy/',
    'attest/': 'core/attest/',
    'audit/': 'core/ledger/',
    'boot/': 'core/attest/ integrations/luks/',
    'collateral/': 'core/attest/',
    'console/': 'integrations/console/',
    'constellation/': 'core/policy/team/closing.h',
    'dev/': 'core/policy/',
    'image/': 'core/attest/',
    'luks/': 'integrations/luks/',
    'maintain/': 'daemons/common/daemon.h',
    'move/': 'daemons/agent/',
    'policy/': 'core/policy/',
    'profile/': 'core/policy/team/builds.h',
    'secret/': 'core/api/ core/attest/ core/policy/ integrations/locksmith/',
    'sim/': 'daemons/simd/',
    'team/': 'core/policy/team/annex.h core/policy/team/builds.h',
    'tee/': 'core/attest/ core/crypto/ core/policy/',
}

# The heading in docs/ARCHITECTURE.md, the folder and its rows.
TABLES = [('The library', 'client', CLIENT_ROWS), ('The command', 'tools', TOOL_FAMILIES),
          ('The agent', AGENT, AGENT_ROWS)]
ROW = {f'{top}/{name}': number for _, top, table in TABLES
       for number, names in enumerate(table) for name in names.split()}
# External functions and tables, and the inline functions of headers.
DEFINITION = re.compile(r'^(?!static (?!inline)|extern |typedef )(?:\w[\w \t*]*[ *])?(\w+)'
                        r'(?:\([^;{}]*\)\s*\{|(?:\[\w*\])? =)', re.M)
USE = re.compile(r'(?<!struct )(?<!enum )\b\w+')

Allow = Callable[[str, str], bool]  # whether exceptions.tsv lets a file use a header or a function
Calls = dict[str, dict[str, str]]  # for each file, the names that it uses and the files that define them


def unit(path: str) -> str:
    """The name under which the tables list a file: its folder's, unless it is loose or listed itself."""
    parts = path.split('/')
    depth = 3 if path.startswith(f'{AGENT}/') else 2
    return path if path in ROW or len(parts) <= depth else '/'.join(parts[:depth]) + '/'


def is_upward(file: str, other: str) -> bool:
    return unit(file) in ROW and ROW.get(unit(other), 0) > ROW[unit(file)]


def crosses_protocols(file: str, other: str) -> bool:
    return unit(file) != unit(other) and {unit(file), unit(other)} <= PROTOCOLS


def misplaced(files: list[str]) -> Iterator[str]:
    for file in files:
        if unit(file) not in ROW:
            yield (f'{file}: a new loose file; move it into a folder' if unit(file) == file else
                   f'{file}: add {unit(file)} to ci/rules/rows.py and docs/ARCHITECTURE.md')


def stale(files: list[str]) -> list[str]:
    return [f'ci/rules/rows.py: {name} no longer exists' for name in ROW
            if not name.endswith('/') and name not in files]


def refuses_include(file: str, header: str) -> str | None:
    """Why a file must not include this path of the tree."""
    here = unit(file)
    if here not in ROW:
        return None
    if crosses_protocols(file, header):
        return f'{header} belongs to another protocol'
    for top in 'client/', f'{AGENT}/':
        if file.startswith(top):
            return f'{header} is in a later row' if header.startswith(top) and is_upward(file, header) else None
    if header.startswith('tools/'):
        return None if ROW.get(unit(header), 0) in (0, ROW[here]) else f'{header} belongs to another family of commands'
    own = 'core/' if here == file else TOOL_SEES.get(here.removeprefix('tools/'), '')
    return None if header.startswith((*EVERY_TOOL_SEES.split(), *own.split())) else f'{here} must not include {header}'


def calls(code: dict[str, str], prefix: str = 'pl_') -> Calls:
    """Finds the uses of names with this prefix, in C text without comments and strings.

    In a header, only the bodies of inline functions count."""
    home = {name: file for file in code for name in DEFINITION.findall(code[file]) if name.startswith(prefix)}
    bodies = {file: text if file.endswith('.c') else ' '.join(re.findall(r'\) \{[^\n]*|^\{.*?^\}', text, re.M | re.S))
              for file, text in code.items()}
    return {file: {name: home[name] for name in USE.findall(text) if home.get(name, file) != file}
            for file, text in bodies.items()}


def upward_calls(graph: Calls, allow: Allow) -> list[str]:
    return [f'{file}: {name} is defined in a later row, in {home}' for file in graph
            for name, home in graph[file].items() if is_upward(file, home) and not allow(file, name)]


def protocol_calls(graph: Calls, allow: Allow, architecture: str) -> Iterator[str]:
    """A call between protocols needs an exception, and an item "* `FOLDER` calls `NAME`" under "The agent"."""
    section = section_of(architecture, 'The agent')
    shown = set(re.findall(r'^\* `(\S+)` calls `(\w+)`', section, re.M))
    made = [(file, name) for file in graph for name, home in graph[file].items() if crosses_protocols(file, home)]
    yield from (f'{file}: {name} belongs to another protocol' for file, name in made if not allow(file, name))
    for folder, name in sorted(shown ^ {(unit(file)[:-1], name) for file, name in made}):
        fault = 'is no longer true' if (folder, name) in shown else 'is missing'
        yield f'docs/ARCHITECTURE.md: the item "* `{folder}` calls `{name}`" {fault}'
    if bool(made) == (NO_CROSSINGS in section):
        yield f'docs/ARCHITECTURE.md: "The agent" must {"not " if made else ""}say "{NO_CROSSINGS}"'


def large_cycles(graph: Calls) -> list[str]:
    reach: dict[str, set[str]] = {}
    for start in graph:
        reach[start], todo = set(), [start]
        while todo:
            new = set(graph[todo.pop()].values()) - reach[start]
            reach[start] |= new
            todo += new
    cycles = {tuple(sorted(b for b in reach[a] if a in reach[b])) for a in graph}
    return [f'{len(cycle)} files call each other, more than {CYCLE_FILES_MAX}: {" ".join(cycle)}'
            for cycle in sorted(cycles) if len(cycle) > CYCLE_FILES_MAX]


def section_of(architecture: str, heading: str) -> str:
    return architecture.partition(f'\n## {heading}\n')[2].partition('\n#')[0]


def undocumented(architecture: str) -> Iterator[str]:
    for heading, top, table in TABLES:
        section = section_of(architecture, heading)
        shown = [re.findall(f'`{top}/(.*?)`', cell) for cell in re.findall(r'^\| (`.*?) \|', section, re.M)]
        if shown != [[name[:-1] for name in names.split() if name.endswith('/')] for names in table]:
            yield f'docs/ARCHITECTURE.md: the table under "{heading}" differs from ci/rules/rows.py'
