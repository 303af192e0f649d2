#!/usr/bin/python3
"""man_docs.py PLEIAD PAGES OUT: writes the commands' manual pages to the folder OUT, each with a SYNOPSIS that is made
from `pleiad ... --help`, and so from the commands' tables.

A command is described by the subsections `.Ss pleiad NOUN VERB`, on whichever page they are. A command without such a
subsection is described by its noun's page as a whole.
"""
import collections
import os
import re
import subprocess
import sys

# `options` maps each spelling, such as `-name` or `n`, to the long one. Both are written as they follow the macro Fl.
Command = collections.namedtuple('Command', 'name usage options')
# `command` is the name of the command whose subsection this is, or None.
Section = collections.namedtuple('Section', 'page command text')


def read_commands(pleiad):
    def help_of(*words):
        return subprocess.run([pleiad, *words], check=True, capture_output=True, text=True).stdout

    def command(name, text):
        options = {}
        for letter, word in re.findall(r'^  (?:-(\w),|   ) -(-[\w-]+)', text, re.M):
            options.update({word: word, letter or word: word})
        return Command(name, text.splitlines()[0].removeprefix(f'usage: pleiad {name}'), options)

    commands = {}
    for noun in re.findall(r'^  pleiad (\S+)', help_of('--help', '--all'), re.M):
        text = help_of(noun, '--help')
        if text.startswith('usage:'):
            commands[noun] = command(noun, text)
            continue
        for name in re.findall(rf'^  pleiad ({noun} \S+)', text, re.M):
            commands[name] = command(name, help_of(*name.split(), '--help'))
    return commands


def flags(text):
    """The options that the macro Fl marks in this text, also in a list such as `.Fl -a , -b`."""
    lists = re.findall(r'\bFl ([\w-]+(?: , (?![A-Z][a-z] )[\w-]+)*)', '\n'.join(re.findall(r'^\..*', text, re.M)))
    return {word for words in lists for word in words.split(' , ')} - {'-'}


def entries(text):
    """The options that have an item of a list in this text."""
    return flags('\n'.join(re.findall(r'^\.It .*', text, re.M)))


class Manual:
    def __init__(self, folder):
        self.folder = folder
        self.texts, self.sections = {}, []
        for page in sorted(os.listdir(folder)):
            if page != self.resolve(page):
                continue
            with open(os.path.join(folder, page), encoding='utf-8') as f:
                self.texts[page] = f.read()
            for text in re.split(r'^(?=\.S[hs] )', self.texts[page], flags=re.M):
                heading = re.match(r'\.Ss pleiad (\S+ \S+)', text)
                if not text.startswith('.Sh SYNOPSIS'):
                    self.sections.append(Section(page, heading and heading[1], text))
        self.common = entries(self.texts['pleiad.1'])

    def resolve(self, page):
        return os.path.basename(os.path.realpath(os.path.join(self.folder, page)))

    def page_of_noun(self, name):
        return self.resolve(f'pleiad-{name.split()[0]}.1')

    def subsections(self, name):
        return [s for s in self.sections if s.command == name]

    def pages_of(self, name):
        return {s.page for s in self.subsections(name)} or {self.page_of_noun(name)}


def synopsis_lines(command, common):
    lines, arguments, has_common = [], [], False
    for word in re.findall(r'\[--?\w[\w-]*(?: (?:[^][]|\[[^]]*\])+)?\]|--?\w[\w-]* \S+|\S+', command.usage):
        option = re.fullmatch(r'-(-?\w[\w-]*)(?: (.+))?', word[1:-1] if word.startswith('[-') else word)
        if not option:
            arguments.append(word)
        elif word.startswith('[') and option[1] in common:
            has_common = True
        else:
            macro = '.Op Fl' if word.startswith('[') else '.Fl'
            lines.append(f'{macro} {option[1]} Ar {option[2]}' if option[2] else f'{macro} {option[1]}')
    if has_common:
        lines.append('.Op Ar common-options')
    if arguments[:1] == ['--']:
        lines.append('.Fl -')
        del arguments[0]
    rest = ' '.join(arguments)
    if rest:
        lines.append(f'.Op Ar {rest[1:-1]}' if re.fullmatch(r'\[[^][]*\]', rest) else f'.Ar {rest}')
    return tuple(lines)


def synopsis(manual, commands):
    """Verbs of one noun that take the same options share an entry, and so do nouns without verbs."""
    alike = {}
    for command in commands:
        *noun, last = command.name.split()
        described = entries(''.join(s.text for s in manual.subsections(command.name)))
        alike.setdefault((*noun, synopsis_lines(command, manual.common - described)), []).append(last)
    text = '.Sh SYNOPSIS\n.\\" Generated from the commands\' tables by `ninja docs`.\n'
    for (*noun, lines), words in alike.items():
        text += '\n'.join([' '.join(['.Nm pleiad', *noun, ' | '.join(words)]), *lines]) + '\n'
    return text


def main(pleiad, folder, out):
    manual, pages = Manual(folder), {}
    for command in read_commands(pleiad).values():
        for page in manual.pages_of(command.name):
            pages.setdefault(page, []).append(command)
    for page, commands in pages.items():
        if page not in manual.texts:
            sys.exit(f'{folder} has no page {page} for `pleiad {commands[0].name}`')
        before, after = re.split(r'^\.Sh SYNOPSIS\n.*?(?=^\.Sh )', manual.texts[page], flags=re.M | re.S)
        with open(os.path.join(out, page), 'w', encoding='utf-8') as f:
            f.write(before + synopsis(manual, commands) + after)


if __name__ == '__main__':
    main(*sys.argv[1:])
