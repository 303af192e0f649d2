"""Folders that released programs wrote, and commands that run on them."""
from harness.outside import stand_for

stand_for(__name__, 'tests/compat/released.py')
