"""Searches processes and files for keys."""
from harness.outside import stand_for

stand_for(__name__, 'tests/siege/siege.py', 'tests/siege/memory.py')
