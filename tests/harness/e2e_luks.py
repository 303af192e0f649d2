"""LUKS containers and their headers."""
from harness.outside import stand_for

stand_for(__name__, 'tests/e2e/luks.py')
