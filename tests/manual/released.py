#!/usr/bin/python3
"""The last release's guides and examples work with today's programs, apart from the breaks in breaks.toml.

    released.py names             what the pages show still exists, and the C examples still compile
    released.py run [FILE...]     the pages' commands and the examples run; FILE is a page, an example or sdk/LANGUAGE

The release is the commit that ci/subjects.tsv names. ci/docs.py says which blocks of a page are run, and how.
"""
import functools
import io
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import tomllib
from fnmatch import fnmatch
from pathlib import Path

from harness import ROOT
from harness.outside import load
from shown_names import BUILD, Names

Tap = load('ci/rules/rule.py').Tap
docs = load('ci/docs.py')
Toolchains = load('ci/rules/bindings.py').Toolchains

HERE = Path(ROOT, 'tests/manual')
COMMIT = re.search(r'^RELEASE\t(\w+)', Path(ROOT, 'ci/subjects.tsv').read_text(), re.M)[1]
PAGES = 'README.md', 'docs/TUTORIAL.md', 'docs/guides/*.md', 'sdk/*/README.md'
LANGUAGES = 'python', 'go', 'rust'


def read_release():
    """Returns the release's files by their paths, or None if git lacks the commit."""
    git = 'git', '-c', 'safe.directory=*', '-C', ROOT
    if subprocess.run([*git, 'cat-file', '-e', COMMIT + '^{commit}'], capture_output=True).returncode:
        return None
    archive = subprocess.check_output([*git, 'archive', COMMIT, 'README.md', 'CHANGELOG.md', 'docs/TUTORIAL.md',
                                       'docs/guides', 'docs/man', 'examples', 'include/pleiad', 'sdk'])
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        return {entry.name: tar.extractfile(entry).read().decode(errors='replace') for entry in tar if entry.isfile()}


def is_page(path):
    return any(fnmatch(path, pattern) for pattern in PAGES)


def is_c_example(path):
    return fnmatch(path, 'examples/*.c')


def one_line(text):
    return ' '.join(text.split())


def apply(rows, files, but=None):
    """Returns the files as the rows change them. `but` is a row and one of its files, which it then leaves alone."""
    files = dict(files)
    for row in rows:
        for path in row['files']:
            if (row, path) == but or path not in files:
                continue
            if row.get('ported'):
                del files[path]
            else:
                files[path] = files[path].replace(row['old'], row['new'])
    return files


class Release:
    """The release's files after the upgrade steps, in a temporary folder."""

    def __init__(self, files, names):
        self.files, self.names = files, names
        self.temporary = tempfile.TemporaryDirectory()
        self.tree = Path(self.temporary.name)
        self.programs = self.tree / 'bin'
        self.programs.mkdir()
        for path, text in files.items():
            if path.startswith(('examples/', 'sdk/')):
                (self.tree / path).parent.mkdir(parents=True, exist_ok=True)
                (self.tree / path).write_text(text)

    @functools.cache
    def compile(self, path):
        """Returns the compiler's errors. An example with a version is built twice, as in shop-v1 and shop-v2."""
        name, library = Path(path).stem, BUILD / 'gcc/client'
        macro = name.upper() + '_VERSION'
        builds = {f'{name}-v{n}': [f'-D{macro}="{n}"'] for n in (1, 2)} if macro in self.files[path] else {name: []}
        errors = []
        for program, options in builds.items():
            done = subprocess.run(['gcc', *options, path, '-o', self.programs / program, f'-I{ROOT}/include',
                                   f'-L{library}', f'-Wl,-rpath,{library}', '-lpleiad-sim', '-fmax-errors=3'],
                                  cwd=self.tree, capture_output=True, text=True)
            errors = errors or (done.stderr.splitlines()[:10] if done.returncode else [])
        return errors

    def static_faults(self, path):
        if is_page(path):
            return [f'`{name}` is gone' for name in self.names.gone_from(self.files[path])]
        return self.compile(path) if is_c_example(path) else []

    @functools.cache
    def run_stories(self, path, page, only=None):
        for example in filter(is_c_example, self.files):
            self.compile(example)
        faults = []
        for story, blocks in docs.stories(path, page)[0].items():
            if only in (None, story):
                lines = docs.run_story(blocks, self.tree / 'examples', [str(self.programs)])
                faults += [f'{story}: {line}' for line in lines]
        return faults

    def run_c_example(self, path):
        """An example that no guide runs has a story of its own name in released_examples.md."""
        name, page = Path(path).stem, (HERE / 'released_examples.md').read_text()
        if name in docs.stories(path, page)[0]:
            return self.compile(path) or self.run_stories(path, page, only=name)
        guides = [guide for guide, text in self.files.items() if is_page(guide) and f'{name}-v1' in text
                  and f'({os.path.relpath(path, os.path.dirname(guide))})' in text]
        if not guides:
            return ['no guide runs it, so it needs a story in tests/manual/released_examples.md']
        return self.compile(path) or self.run_stories(guides[0], self.files[guides[0]])

    def run_binding(self, language):
        """The story of the bindings runs all examples but `load`, which is a benchmark and is only built."""
        tools = Toolchains(BUILD / 'gcc', str(self.tree))
        shutil.rmtree(tools.out, ignore_errors=True)  # It has links into an earlier temporary folder.
        try:
            tools.example(language, 'load')
        except subprocess.CalledProcessError:
            return ['the example `load` does not compile']
        done = subprocess.run([ROOT + '/tests/integrations/sdk/story.py', BUILD / 'gcc', language], text=True,
                              env={**os.environ, 'EXAMPLES_TREE': str(self.tree),
                                   'PLEIAD': str(BUILD / 'gcc/tools/pleiad')},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return [f'exit {done.returncode}', *done.stdout.splitlines()[-30:]] if done.returncode else []

    def running_faults(self, path):
        if is_page(path):
            return self.run_stories(path, self.files[path])
        return self.run_c_example(path) if is_c_example(path) else self.run_binding(path.split('/')[1])

    def what_runs(self, path):
        """Returns the part of a file that `run` executes."""
        if is_page(path):
            return [block[4] for block in docs.BLOCK.finditer(self.files[path]) if block[1] == 'run']
        return self.files[path] if is_c_example(path) or fnmatch(path, 'sdk/*/examples/*') else None


def row_faults(row, files, changelog):
    """Checks a row against the release and the changelog. Its step must have been written after that release."""
    if set(row) not in ({'files', 'old', 'new', 'step'}, {'files', 'ported', 'step'}):
        return ['a row has `files`, `step`, and either `old` and `new`, or `ported`']
    faults = [f'the release has no {path}, or it lacks the old text' for path in row['files']
              if path not in files or row.get('old', '') not in files[path]]
    if row.get('ported'):
        faults += [f'{path} is not an example in C' for path in row['files'] if not is_c_example(path)]
    step = one_line(row['step'])
    if step not in one_line(changelog) or step in one_line(files['CHANGELOG.md']):
        faults.append('the changelog has no such step since the release')
    return faults


def is_row_needed(path, without, release, may_run):
    """Returns whether a file fails without its row, or None if only running it could tell."""
    if without.static_faults(path):
        return True
    if path not in release.files or without.what_runs(path) == release.what_runs(path):
        return False
    return bool(without.running_faults(path)) if may_run else None


def main(mode, *wanted):
    tap, files = Tap(), read_release()
    if not files:
        tap.check(f'the guides of {COMMIT} # SKIP the history of git lacks that release', [])
        tap.end()
    rows, names = tomllib.loads((HERE / 'breaks.toml').read_text()).get('break', []), Names(files)
    changelog = Path(ROOT, 'CHANGELOG.md').read_text()
    for row in rows:
        tap.check(f'the changelog gives the step: {one_line(row.get("step", ""))}', row_faults(row, files, changelog))
    if tap.failed:
        tap.end()
    release = Release(apply(rows, files), names)
    paths = [path for path in release.files if is_page(path) or is_c_example(path)]
    if mode == 'names':
        for path in paths:
            tap.check(f'what {path} of {COMMIT} uses still exists', release.static_faults(path))
    else:
        for path in wanted or [*filter(release.what_runs, paths), *(f'sdk/{language}' for language in LANGUAGES)]:
            tap.check(f'{path} of {COMMIT} runs', release.running_faults(path))
    for row in rows:
        for path in row['files']:
            if not wanted or path in wanted:
                without = Release(apply(rows, files, but=(row, path)), names)
                if (is_needed := is_row_needed(path, without, release, mode == 'run')) is not None:
                    tap.check(f'{path} needs the row for {one_line(row.get("old", "its port"))}',
                              [] if is_needed else ['it works without that row of tests/manual/breaks.toml'])
    tap.end()


if __name__ == '__main__':
    if sys.argv[1:] != ['names'] and sys.argv[1:2] != ['run']:
        sys.exit(__doc__)
    sys.stdout.reconfigure(line_buffering=True)
    main(*sys.argv[1:])
