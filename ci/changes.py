"""Asks git for the files of the tree, and for those that differ from a commit."""
import subprocess

from counts import ROOT, environment


def git(*args: str) -> str:
    """Returns the command's output, which is empty if it has failed."""
    done = subprocess.run(['git', *args], cwd=ROOT, env=environment(), capture_output=True, text=True)
    return done.stdout if done.returncode == 0 else ''


def commit_of(revision: str) -> str | None:
    """Returns None if this clone lacks the revision, or the tree is not a git checkout."""
    return git('rev-parse', '--verify', '--quiet', '--end-of-options', revision + '^{commit}').strip() or None


def tree_files() -> set[str]:
    """Returns the files that git tracks or would track, without those that have been deleted."""
    names = git('ls-files', '-z', '--cached', '--others', '--exclude-standard').split('\0')[:-1]
    return set(names) - set(git('ls-files', '-z', '--deleted').split('\0'))


def differing(commit: str, *options: str) -> set[str]:
    """Returns the tracked files that differ from the commit. A renamed file counts under both names."""
    names = subprocess.run(['git', 'diff', '-z', '--name-only', '--no-renames', *options, commit, '--'], cwd=ROOT,
                           env=environment(), stdout=subprocess.PIPE, text=True, check=True).stdout
    return set(names.split('\0')[:-1])


def changed_since(commit: str) -> set[str]:
    """Returns the files that differ from the commit in the index or the working tree, and the untracked ones."""
    untracked = git('ls-files', '-z', '--others', '--exclude-standard').split('\0')[:-1]
    return differing(commit) | differing(commit, '--cached') | set(untracked)
