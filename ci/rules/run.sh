#!/bin/sh
# All rules that need no build, one after another; the status says whether all hold.
cd "$(dirname "$0")" || exit 1
status=0
for rule in layers.py shape.py banned.py errors.sh words.py suites.py names.py format.sh spelling.sh shell.sh planted.sh; do
    ./$rule || status=1
done
exit $status
