"""Reads waiting.tsv, the kinds of fault that the product is known to have."""
import os
import re
from typing import NamedTuple

HERE = os.path.dirname(os.path.abspath(__file__))


class Row(NamedTuple):
    name: str
    invariant: str
    step: str
    past: str
    message: str
    reason: str

    def explains(self, violation):
        return (re.fullmatch(self.invariant, violation['invariant']) and re.fullmatch(self.step, violation['step']) and
                all(any(re.fullmatch(wanted, word) for word in violation['past']) for wanted in self.past.split()) and
                re.search(self.message, violation['text'], re.S))


def read_rows(path):
    with open(path, encoding='utf-8-sig') as file:
        for number, line in enumerate(file, 1):
            if line.strip() and not line.startswith('#'):
                try:
                    row = Row(*line.rstrip('\r\n').split('\t'))
                    for pattern in row.invariant, row.step, row.message, *row.past.split():
                        re.compile(pattern)
                except (TypeError, re.error) as error:
                    raise SystemExit(f'{path}, line {number}: a row has six columns, separated by tabs, of which the '
                                     f'second to fifth are regular expressions ({error})') from None
                yield row


ROWS = list(read_rows(HERE + '/waiting.tsv'))


def row_of(violation):
    return next((row for row in ROWS if row.explains(violation)), None)
