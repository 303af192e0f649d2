#!/bin/sh
# Format: clang-format 19 with the committed configuration changes nothing. Other versions format some lines
# differently, and this one is in both Debian 12 and 13. The files of unlinted.txt keep the format that they have.
cd "$(dirname "$0")/../.." || exit 1
/usr/bin/python3 ci/rules/rule.py .c .h | grep -vxFf ci/rules/unlinted.txt |
    xargs -r -d '\n' clang-format-19 --dry-run -Werror --style=file && echo 'ok 1 - format' && exit
echo 'not ok 1 - format: run clang-format-19 -i on the files above'
exit 1
