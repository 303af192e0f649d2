"""Reads undo.tsv, which says what each kind of event does to each kind of item."""
import csv
import os

NO_CELL = '-'
LETTERS = *'SBDINVRHGKL', NO_CELL
RESTORES = 'partial', 'total'
ENDING_LETTERS = 'SBDNGK'  # Such an event ends some access, so people repeat it if it fails.


def read_tables(path):
    """The rows of both tables, which an empty line separates."""
    with open(path, encoding='utf-8-sig') as file:
        text = ''.join(line for line in file if not line.startswith('#'))
    return [list(csv.DictReader(table.splitlines(), delimiter='\t')) for table in text.split('\n\n')]


ITEM_ROWS, COLUMN_ROWS = read_tables(os.path.dirname(os.path.abspath(__file__)) + '/undo.tsv')
ITEMS = {row['item']: row for row in ITEM_ROWS if row['things']}
COLUMNS = {row['column']: row['events'].split() for row in COLUMN_ROWS if row['events']}
PAIRED = [column for column in COLUMNS if column not in RESTORES]  # A history has two events of these columns.
CELLS = {(item, column): row[column] for item, row in ITEMS.items() for column in COLUMNS if row[column] != NO_CELL}


def row_of(kind):
    return next(row for row in ITEM_ROWS if kind in f'{row["things"]} {row["alike"]}'.split())


def column_of(event):
    """None unless the histories draw this event."""
    return next((column for column, events in COLUMNS.items() if event in events), None)


def cell(kind, event):
    return row_of(kind)[column_of(event)]


def gaps(kinds, events):
    """Describes each of these things and events that has not exactly one row, and whatever else the rows have."""
    for known, rows, drawn in (kinds, ITEM_ROWS, 'things'), (events, COLUMN_ROWS, 'events'):
        listed = [name for row in rows for name in f'{row[drawn]} {row["alike"]}'.split()]
        yield from (f'{name} is in {listed.count(name)} rows' for name in known if listed.count(name) != 1)
        yield from (f'{name} is none of the {drawn}' for name in listed if name not in known)
    for row in ITEM_ROWS:
        yield from (f'{row["item"]} has no cell for {column}' for column in COLUMNS if row.get(column) not in LETTERS)
