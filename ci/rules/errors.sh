#!/bin/sh
# Errors: no vault or daemon takes a pl_err for a truth value, or compares it with NULL. PL_OK is an address like any
# error's, so `if (e)` holds for success, too. Only `e ? :` may guard a parameter against a caller's NULL.
cd "$(dirname "$0")/../.." || exit 1
export GLIBC_TUNABLES=glibc.malloc.hugetlb=1 # fewer page faults
found=$(/usr/bin/python3 ci/rules/rule.py .c | grep -E '^(core|platform|daemons)/' |
    xargs -r -P 2 -n 32 sh -c 'clang-query-19 -f ci/rules/errors.query "$@" -- -std=gnu23 -w -I. -Icore -Iinclude \
        -D_GNU_SOURCE -DPL_VERSION=\"\" 2>&1 || echo "error: clang-query-19 failed"' - |
    grep -E 'binds here|error:' | sed 's/^/# /; s/note: "\(.*\)" binds here/\1/')
[ -z "$found" ] && echo 'ok 1 - no error is a truth value' && exit
echo "$found"
echo 'not ok 1 - no error is a truth value'
exit 1
