#!/bin/sh
# long.sh PERCENT: the second evaluator, and the searches for a way to fewer approvals and for one that locks
# others out. At 100 per cent the evaluator gets a million situations, and the searches go as far as they can.
cd "$(dirname "$0")/../.." || exit 1
ci/meson.py build gcc >/dev/null || exit 1
driver=build/gcc/tests/policy/policy_driver
tests/policy/evaluator.py $driver $((10000 * $1))
first=$?
tests/policy/sequence.py $driver examples/full.json $((150 * $1 / 100))
second=$?
tests/policy/lockout.py $driver examples $((4 * $1)) $((27 + $1 / 3))
third=$?
exit $((first | second | third))
