#!/bin/sh
# Spelling: codespell, with the words that are right here in ci/rules/spelling.txt.
cd "$(dirname "$0")/../.." || exit 1
/usr/bin/python3 ci/rules/rule.py | grep -Ev '^tests/.*(corpus|vectors|fixtures)/|^LICENSE$' |
    xargs -r -d '\n' codespell --ignore-words=ci/rules/spelling.txt && echo 'ok 1 - spelling' && exit
echo 'not ok 1 - spelling'
exit 1
