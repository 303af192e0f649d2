"""The test's private folder, and named checks as TAP."""
from harness.outside import stand_for

stand_for(__name__, 'tests/e2e/scene.py')
