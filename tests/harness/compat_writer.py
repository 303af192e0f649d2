"""The policy and the steps with which the released folders were written."""
from harness.outside import stand_for

stand_for(__name__, 'tests/compat/released.py', 'tests/compat/write_fixture.py')
