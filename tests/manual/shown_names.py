"""Finds the commands, options and functions that a page of the last release shows, and looks for them in today's build.

A word counts only if that release had it, which its manual pages and sources tell. The options of other programs, such
as curl, are therefore ignored.
"""
import functools
import re
import subprocess
from pathlib import Path

from harness import ROOT
from harness.outside import load

man_docs = load('tests/unit/man_docs.py')
BUILD = Path(ROOT, 'build')
FENCED = re.compile(r'^ *```\w*\n(.*?)^ *```', re.M | re.S)
OPTION = re.compile(r'--[a-z][\w-]*|-[a-zA-Z]$')
C_NAME = re.compile(r'\b(?:pl|PL)_\w+')
PYTHON_NAME = re.compile(r'^ *(?:def|class) ([A-Za-z]\w*)', re.M)


def options_in(manual_text):
    return {'-' + flag for flag in man_docs.flags(manual_text)}


def released_commands(files):
    """Maps each command, such as `pleiad key list` or `pleiad-service`, to its options and subcommands."""
    commands, common = {}, {'-' + flag for flag in man_docs.entries(files['docs/man/pleiad.1'])}
    for path, text in files.items():
        page = re.fullmatch(r'docs/man/(.*pleiad.*)\.[18]', path)
        synopsis = re.search(r'^\.Sh SYNOPSIS\n(.*?)^\.Sh ', text, re.M | re.S)
        if not page or not synopsis or page[1] == 'pleiad':
            continue
        entries = re.findall(r'^\.Nm (pleiad(?: \S+)??) (\S+(?: \| \S+)*)\n((?:(?!\.Nm).*\n)*)', synopsis[1], re.M)
        for start, last_words, usage in entries:
            commands.update({f'{start} {word}': options_in(usage) | common for word in last_words.split(' | ')})
        if not entries:
            commands[page[1]] = options_in(text) | set(re.findall(r'^\.Cm (\w+)$', synopsis[1], re.M))
    return commands


@functools.cache
def todays_pleiad():
    return {f'pleiad {name}': {'-' + spelling for spelling in command.options}
            for name, command in man_docs.read_commands(BUILD / 'bin/pleiad').items()}


@functools.cache
def todays_options(command):
    """Returns None if the command does not exist."""
    if command.startswith('pleiad '):
        return todays_pleiad().get(command)
    for program in BUILD / 'bin' / command, *Path(ROOT, 'packaging').rglob(command):
        if program.is_file():
            done = subprocess.run([program, '--help'], stdin=subprocess.DEVNULL, capture_output=True, text=True)
            return set(re.findall(r'[\w-]+', done.stdout + done.stderr))
    return None


def library_names(files):
    """The names that the public headers and the Python binding define."""
    names = set()
    for path, text in files.items():
        if path.startswith('include/pleiad/'):
            names.update(C_NAME.findall(re.sub(r'/\*.*?\*/', '', text, flags=re.S)))
        elif path.startswith('sdk/python/pleiad/'):
            names.update(PYTHON_NAME.findall(text))
    return names


@functools.cache
def todays_library_names():
    paths = [*Path(ROOT).glob('include/pleiad/*.h'), *Path(ROOT).glob('sdk/python/pleiad/*.py')]
    return library_names({str(path.relative_to(ROOT)): path.read_text() for path in paths})


def code_in(page):
    """Yields the text of each block and of each span in backticks."""
    for block in FENCED.findall(page):
        yield block.replace('\\\n', ' ')
    for span in re.findall(r'`([^`]+)`', FENCED.sub('', page)):
        yield span.replace('\n', ' ')


class Names:
    def __init__(self, released_files):
        self.commands = released_commands(released_files)
        self.library = library_names(released_files)

    def command_at(self, words, i):
        """Running text and shell functions often leave out the word `pleiad`. HashiCorp's command is `vault`."""
        word, before = words[i].rpartition('/')[2], words[i - 1] if i else ''
        after = words[i + 1] if i + 1 < len(words) else ''
        candidates = [word] if not i or after.startswith('-') or before == 'sudo' else []
        if before.endswith('pleiad') or 'vault' not in words[:i + 1]:
            candidates.append(f'pleiad {words[i]} {after}')
        if before.endswith('pleiad') or not i and after.startswith('-'):
            candidates.append('pleiad ' + words[i])
        return next((name for name in candidates if name in self.commands), None)

    def uses_in(self, line):
        """Yields (command, None), (command, option), and (None, option) for an option whose command is unknown."""
        words, command = re.findall(r'[^\s"\'`\[\],]+', line), None
        is_fragment = line.startswith('-')
        for i, word in enumerate(words):
            option = OPTION.match(word)
            spelling = option[0] if option else word
            if found := self.command_at(words, i):
                command = found
                yield command, None
            elif word == '--':
                command, is_fragment = None, False
            elif command and spelling in self.commands[command]:
                yield command, spelling
            elif option and (command or is_fragment):
                yield None, spelling

    def is_option_gone(self, option, shown):
        """An option without its command belongs to one that the page shows or, failing that, to any command."""
        having = {command for command, options in self.commands.items() if option in options}
        return having and not any(option in (todays_options(command) or ()) for command in having & shown or having)

    def shown_by(self, page):
        """Returns the page's uses of commands, as uses_in() yields them, and its names of the library."""
        code = '\n'.join(code_in(page))
        uses = {use for line in re.split(r'[\n|;&()]', code) for use in self.uses_in(line.strip())}
        return uses, self.library & set(re.findall(r'\w+', code))

    def gone_from(self, page):
        """Returns the names that the page shows and today's build lacks."""
        uses, names = self.shown_by(page)
        shown = {command for command, _ in uses}
        gone = names - todays_library_names()
        for command, option in uses:
            if not command:
                gone |= {option} if self.is_option_gone(option, shown) else set()
            elif todays_options(command) is None:
                gone.add(command)
            elif option and option not in todays_options(command):
                gone.add(f'{command} {option}')
        return sorted(gone)
