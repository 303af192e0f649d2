"""The commands and folders of a development constellation's callers."""
from harness.outside import stand_for

stand_for(__name__, 'tests/e2e/scene.py', 'tests/e2e/callers.py')
