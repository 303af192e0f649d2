#!/bin/sh
# All rules that need no build, two at a time; the status says whether all hold.
cd "$(dirname "$0")" || exit 1
echo errors.sh shell.sh layers.py shape.py banned.py names.py format.sh spelling.sh suites.py unsealing.py reading_order.py |
    xargs -n 1 -P 2 sh -c 'said=$("./$1" 2>&1); status=$?; printf "%s\n" "$said"; [ $status = 0 ]' rule
