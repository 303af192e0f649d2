#!/bin/sh
# Shell: shellcheck finds nothing in any script, whatever its name.
cd "$(dirname "$0")/../.." || exit 1
/usr/bin/python3 ci/rules/rule.py | xargs -r -d '\n' grep -asHm1 '' |
    sed -nE 's/:(#!.*sh|# shellcheck shell.*)$//p' |
    xargs -r -P 2 -n 6 shellcheck && echo 'ok 1 - shellcheck' && exit
echo 'not ok 1 - shellcheck'
exit 1
