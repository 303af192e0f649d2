#!/bin/bash
# With only the README's PATH, man finds every manual page in a checkout, and so every page that a --help names.
root=$(realpath "$(dirname "$0")/../..")
PLEIAD=$root/build/bin/pleiad
. "$root/tests/e2e/lib.sh"
unset MANPATH
PATH=$root/build/bin:$PATH

# finds [SECTION] NAME: man finds this checkout's page, and not an installed one.
finds() { run 0 man -w "$@" && [[ $(realpath "$(< "$work/out")") == "$(realpath "$root/docs/man/${!#}".[1-8])" ]]; }

for page in "$root"/docs/man/*; do
    name=${page##*/}
    ok "man ${name##*.} ${name%.*}" finds "${name##*.}" "${name%.*}"
done

# The help of each program, and of each noun and verb of the command.
for program in "$root"/build/bin/*; do "$program" --help; done < /dev/null > "$work/help" 2>&1
for noun in $(pleiad --help --all | sed -n 's/^  pleiad \([a-z-]*\) .*/\1/p'); do
    pleiad "$noun" --help | tee -a "$work/help" | sed -n "s/^  pleiad $noun \([a-z][a-z-]*\) .*/\1/p" |
        while read -r verb; do pleiad "$noun" "$verb" --help; done > "$work/verbs"
    cat "$work/verbs" >> "$work/help"
done
tr -s ' \n' ' ' < "$work/help" | grep -oP '\bman \Kpleiad[\w-]*|[\w-]*pleiad[\w-]*\(\d\)' | sort -u > "$work/named"
ok "the help names pages" grep -qx pleiad-key "$work/named"
for program in "$root"/build/bin/pleiad-*; do
    ok "${program##*/} --help ends with its page" grep -q 'more: man pleiad' <("$program" --help 2>&1 | tail -n 1)
done
while IFS='()' read -r name section _; do
    ok "a help names $name${section:+($section)}, which man finds" finds ${section:+"$section"} "$name"
done < "$work/named"

ok "man shows a page" run 0 man pleiad-key
ok "with its text" prints 'pleiad key create'
finish
