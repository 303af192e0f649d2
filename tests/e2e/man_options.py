#!/usr/bin/python3
"""man_options.py PLEIAD PAGES: compares each command's options with its description, and prints the differences.

An option is described if the command's subsection mentions it, if the rest of that page or pleiad(1) has an item for
it, or if a sentence of the subsection refers to the "options" of another page or command that describes it.

In the other direction, an option in a command's subsection must be that command's, and one in the rest of a page must
belong to a command of that page, or of a noun that the section lists. A sentence may also mention the options of a page
or command that it names.
"""
import functools
import os
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../unit'))
from man_docs import Manual, entries, flags, read_commands  # noqa: E402

COMMANDS, MANUAL = read_commands(sys.argv[1]), Manual(sys.argv[2])


def sentences(text):
    return re.split(r'(?<=\.)\n|^(?=\.(?:It|Pp)\b)', text, flags=re.M)


@functools.cache
def commands_of(page):
    return [name for name in COMMANDS if page in MANUAL.pages_of(name)]


def linked_pages(text):
    return {MANUAL.resolve(f'{name}.{number}') for name, number in re.findall(r'\bXr (\S+) (\d)', text)}


def named_commands(sentence, page):
    verbs = {word for words in re.findall(r'\bCm (.*)', sentence) for word in words.split()}
    return ([name for name in commands_of(page) if name.split()[-1] in verbs]
            + [name for name in COMMANDS if f'pleiad {name} ' in sentence.replace('\n', ' ')])


@functools.cache
def shared_text(page):
    return ''.join(s.text for s in MANUAL.sections if s.page == page and not s.command)


def described_in_place(name):
    own = MANUAL.subsections(name)
    if not own:
        return flags(shared_text(MANUAL.page_of_noun(name)))
    return {flag for s in own for flag in flags(s.text) | entries(shared_text(s.page))}


def described(name):
    found = MANUAL.common | described_in_place(name)
    for section in MANUAL.subsections(name):
        for sentence in sentences(section.text):
            if re.search(r'\boptions\b', sentence):
                found.update(*(entries(shared_text(page)) for page in linked_pages(sentence)))
                found.update(*map(described_in_place, named_commands(sentence, section.page)))
    return found


def options_of(names):
    return {flag for name in names for flag in COMMANDS[name].options}


def undescribed():
    for name, command in COMMANDS.items():
        noun_page = MANUAL.page_of_noun(name)
        for page in MANUAL.pages_of(name) - {noun_page} - linked_pages(MANUAL.texts[noun_page]):
            yield f'{noun_page} does not link to {page}, which describes `pleiad {name}`'
        verb = name.partition(' ')[2]
        if verb and not MANUAL.subsections(name) and not re.search(rf'\bCm .*\b{verb}\b', shared_text(noun_page)):
            yield f'{noun_page} does not describe `pleiad {name}`'
        for flag in sorted(set(command.options.values()) - {command.options.get(flag) for flag in described(name)}):
            yield f'{min(MANUAL.pages_of(name))} does not describe -{flag} of `pleiad {name}`'


def subjects_of(page, name, text):
    if name:
        return [name]
    if page == 'pleiad.1':
        return COMMANDS
    listed_nouns = re.findall(r'^\.It Nm pleiad (\S+)$', text, re.M)
    return commands_of(page) + [other for other in COMMANDS if other.split()[0] in listed_nouns]


def obsolete():
    for page, name, text in MANUAL.sections:
        if name and name not in COMMANDS:
            yield f'{page} describes `pleiad {name}`, which does not exist'
            continue
        subjects, owner = subjects_of(page, name, text), f'`pleiad {name}`' if name else 'its commands'
        for sentence in sentences(text) if subjects else []:
            known = options_of(subjects) | options_of(named_commands(sentence, page))
            for other in linked_pages(sentence):
                known |= options_of(commands_of(other))
            for flag in sorted((flags(sentence) - known) | (entries(sentence) - options_of(subjects))):
                yield f'{page} describes -{flag}, which is no option of {owner}'


differences = [*undescribed(), *obsolete()]
sys.exit('\n'.join(differences) or 0)
