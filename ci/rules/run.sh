#!/bin/sh
# All rules that need no build, two at a time; the status says whether all hold.
cd "$(dirname "$0")" || exit 1
echo layers.py shape.py banned.py errors.sh words.py suites.py names.py format.sh spelling.sh shell.sh planted.sh |
    xargs -n 1 -P 2 sh -c 'said=$("./$1" 2>&1); status=$?; printf "%s\n" "$said"; [ $status = 0 ]' rule
