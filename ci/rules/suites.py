#!/usr/bin/python3
"""Suites: ci/suites.tsv is well formed and names only package groups that ci/packages.txt has."""
import sys

from rule import ROOT, Tap

sys.path.append(ROOT + '/ci')
from counts import PARALLEL, TIERS, table  # noqa: E402


def main():
    tap, rows = Tap(), table('suites.tsv')
    # The group `long` is for meson tests of the long tier, and may be empty.
    groups = {g for row in table('packages.txt') for g in row[1].split(',')} | {'long'}
    bad = [f'not five or six columns: {row}' for row in rows if len(row) not in (5, 6)]
    bad += [f'{row[0]}: recorded as {row[5]}' for row in rows if row[5:] not in ([], ['each'], ['manual'])]
    bad += [f'{row[0]}: listed twice' for i, row in enumerate(rows) if row[0] in (other[0] for other in rows[:i])]
    bad += [f'{row[0]}: tier {row[1]}' for row in rows if row[1] not in (*TIERS, PARALLEL)]
    bad += [f'{row[0]}: no package group {g}' for row in rows for g in row[3].split(',') if g not in groups]
    tap.check('suites.tsv is well formed', bad)
    tap.end()


main()
