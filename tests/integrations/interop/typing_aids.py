#!/usr/bin/python3
"""Suggestions for mistyped words, and the completion of names. The argument names a scenario."""
import os
import subprocess
import sys

from harness.reference import HOME, PLEIAD, Reference, end, ok, play, run, said, write

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../unit'))
from man_docs import read_commands  # noqa: E402


def slips(word):
    """The word with two letters swapped, with one doubled, and in capitals."""
    return {word[:-2] + word[-1] + word[-2], word + word[-1], word.upper()} - {word}


def suggests(meant, *words):
    done = run(PLEIAD, *words)
    return done.returncode == 2 and not done.stdout and f'(did you mean {meant}?)' in done.stderr


def suggestions():
    commands = read_commands(PLEIAD)
    nouns = {name.split()[0] for name in commands}
    missed = [slip for noun in nouns for slip in slips(noun) if not suggests(noun, slip)]
    ok('every noun is suggested for its slips', not missed, missed)
    verbs = [name.split() for name in commands if ' ' in name]
    missed = [(noun, slip) for noun, verb in verbs for slip in slips(verb) if not suggests(verb, noun, slip)]
    ok('so is every verb', not missed, missed)
    missed, tried = [], set()
    for name, command in commands.items():
        for option in {'-' + word for word in command.options.values()} - tried:
            tried.add(option)
            if not suggests(option, *name.split(), option + option[-1] + '=value'):
                missed.append((name, option))
    ok('and every option', len(tried) > 300 and not missed, len(tried), missed)
    for meant, line in [('wrap', 'encrypt'), ('--version', 'version'), ('list', 'key ls'), ('describe', 'key desc'),
                        ('`pleiad constellation backup` or `pleiad vault backup`', 'backup'), ('--key', 'sign -key'),
                        ('ed25519', 'key create --type ed2519'), ('status', 'stuats'), ('approval', 'aprovall')]:
        ok(f'`pleiad {line}` gets a suggestion', suggests(meant, *line.split()))
    for line in 'nonsense', '-v', 'x' * 5000, 'key frobnicate', 'sign --wibble', 'key create --type rsa':
        done = run(PLEIAD, *line.split())
        ok(f'`pleiad {line[:30]}` gets none', done.returncode == 2 and 'did you mean' not in done.stderr, said(done))
    for words, shown in ([], 'pleiad status'), (['key'], 'pleiad key create'):
        done = run(PLEIAD, *words)
        ok(f'a missing command after {words} prints the commands as an error',
           done.returncode == 2 and not done.stdout and shown in done.stderr, said(done))


def completion():
    team = Reference()
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    for build in 'v1', 'v2':
        profile = write(build, team.does('ann', 'sim', 'measure', '--as', build, '--', '/bin/true'))
        team.does('ann', 'profile', 'promote', '--app', 'shop', '--name', build, profile, *team.quorum())
    script = write('script', team.does('ann', 'completion', 'bash'))
    team.does('ann', 'dev', 'down')

    def offered(line, home=HOME):
        path = os.path.dirname(PLEIAD) + ':' + os.environ['PATH']
        return subprocess.run(
            ['bash', '-c', '. "./$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _pleiad; echo "${COMPREPLY[@]}"',
             script, 'pleiad', *line.split(' ')], env={**os.environ, 'PLEIAD_HOME': home, 'PATH': path},
            capture_output=True, text=True, check=True).stdout.split()

    for line, names in [('sign --key r', ['release']), ('key restore ', ['release']), ('sign --key scr', ['script']),
                        ('team remove a', ['ann', 'agent1', 'agent2']), ('team suspend b', ['ben']),
                        ('audit read --by c', ['cy']), ('key allow --to ag', ['agent1', 'agent2', 'agents']),
                        ('team add --group ag', ['agents']), ('policy new signing --approver b', ['ben']),
                        ('profile list --app ', ['shop'])]:
        ok(f'`pleiad {line}` completes while no vault runs', offered(line) == names, offered(line))
    ok('a missing folder has no names', offered('team remove a', 'none') == [])
    for words in '--dir ', '--dir = ':
        ok(f'{words}chooses the folder', offered(f'sign {words}{HOME} --key rel', 'none') == ['release'])
    ok('an unknown kind is refused', team.at('ann', 'completion', 'vaults').returncode == 2)


play({'suggestions': suggestions, 'completion': completion}[sys.argv[1]], end)
