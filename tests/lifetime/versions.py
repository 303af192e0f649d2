"""Checks that the calls on one KV path are linearizable. Every write has a value of its own, and every answer names a
version, so no search for an order is needed."""
from user_model import Violation


class Versions:
    def __init__(self, name):
        self.name = name
        self.values = {}  # by version, as far as some call has seen them
        self.offered, self.refused = [], []
        self.newest = 0  # in any call that has ended

    def fail(self, invariant, text):
        raise Violation(invariant, None, f'{self.name}: {text}')

    def begin_write(self, value):
        """Returns the least version that the write may get."""
        self.offered.append(value)
        return self.newest + 1

    def refuse(self, value):
        self.refused.append(value)
        if value in self.values.values():
            self.fail('refusal', f'the write of {value} was refused, but somebody has read it')

    def saw(self, version, value, least):
        """A write or read has ended. `least` is from the time at which it began."""
        if value not in self.offered:
            self.fail('lost', f'version {version} is {value}, which nobody has written')
        if value in self.refused:
            self.fail('refusal', f'version {version} is {value}, whose write was refused')
        if self.values.setdefault(version, value) != value:
            self.fail('order', f'version {version} is both {self.values[version]} and {value}')
        if list(self.values.values()).count(value) > 1:
            self.fail('order', f'the one write of {value} has made several versions')
        if version < least:
            self.fail('order', f'a call has got version {version}, although it began after one that had seen more')
        if version > len(self.offered) - len(self.refused):
            self.fail('order', f'there is a version {version} after fewer writes')
        self.newest = max(self.newest, version)

    def saw_nothing(self, least):
        if least:
            self.fail('lost', f'it is absent, although version {least} was acknowledged')
