#!/bin/bash
# What holds for every command, from the command's own table: help, usage errors, completion, manual.
. "$(dirname "$0")/lib.sh"
man_dir=$(dirname "$0")/../../docs/man

nouns=$("$PLEIAD" --help --all | sed -n 's/^  pleiad \([a-z-]*\) .*/\1/p')
ok "there are nouns" test -n "$nouns"
ok "help ends well" run 0 "$PLEIAD" --help
ok "help starts with a first step" test "$("$PLEIAD" --help | sed -n 2p)" = "Try it: pleiad dev up"
# Prints the nouns that have a line below this heading.
below() { "$PLEIAD" --help "${@:2}" | sed -n "/^$1:/,/^$/s/^  pleiad \([a-z-]*\) .*/\1/p" | xargs; }
grouped=
while IFS=, read -r heading words; do
    ok "help groups the nouns of '$heading'" test "$(below "$heading")" = "$(xargs <<< "${words//,/}")"
    grouped+=${words//,/}
done < <(sed -n 's/^GROUP(\(.*\))$/\1/p' "$man_dir/../../tools/nouns.def" | tr -d '"')
others=$("$PLEIAD" --help | sed -n '/^Other commands/,/^$/s/^  //p' | tr -d , | xargs)
ok "help names every other noun" test "$(xargs <<< "$grouped $others")" = "$(xargs <<< "$nouns")"
ok "--all explains those too" test "$(below "Other commands" --all)" = "${others:-none}"
ok "version" run 0 "$PLEIAD" --version
ok "no command is a usage error" run 2 "$PLEIAD"
ok "an unknown noun is a usage error" run 2 "$PLEIAD" nonsense
ok "it is named" says 'unknown command nonsense'
ok "a full standard output is an error" bash -c '! "$0" --help > /dev/full 2> /dev/null' "$PLEIAD"

check_command() { # noun verb
    ok "$*: help" run 0 "$PLEIAD" "$@" --help
    ok "$*: help has an example that starts with the command" prints '^  pleiad '"$*|^  .*pleiad $*"
    ok "$*: an unknown option is a usage error" run 2 "$PLEIAD" "$@" --no-such-option
    ok "$*: says so" says 'unknown option --no-such-option'
}

for noun in $nouns; do
    run 0 "$PLEIAD" "$noun" --help
    verbs=$(sed -n "s/^  pleiad $noun \([a-z][a-z-]*\) .*/\1/p" "$work/out")
    ok "$noun: an unknown verb is a usage error" run 2 "$PLEIAD" "$noun" --no-such-option
    if [ -z "$verbs" ]; then check_command "$noun"; fi
    for verb in $verbs; do check_command "$noun" "$verb"; done
done

compare_options=("$(dirname "$0")/man_options.py" "$PLEIAD")
ok "the manual pages describe each command's options, and no others" run 0 "${compare_options[@]}" "$man_dir"
cp -r "$man_dir" "$work/man"
# Another verb of the page has each of the first two options.
sed -i -e '/^\.Ss pleiad team remove/,/^\.Ss/{/^\.It Fl -group/d}' \
    -e '/^\.Ss pleiad team resume/,/^\.Ss/s/^\.It Fl -keys/& , Fl -role/' \
    -e 's/^\.It Fl -sign-with Ar KEY$/& , Fl -gone/' \
    -e 's/^\.Ss pleiad team invite/&s/' "$work/man/pleiad-team.1"
sed -i 's/^It takes the options of$/It resembles/' "$work/man/pleiad-luks.1"
ok "pages that differ from the tables are refused" run 1 "${compare_options[@]}" "$work/man"
ok "for an option that is not described" says 'does not describe --group of .pleiad team remove'
ok "for one whose link is gone" says 'does not describe --[a-z-]* of .pleiad luks '
ok "for an option that the verb lacks" says 'describes --role, which is no option of .pleiad team resume'
ok "for one that no verb has" says 'pleiad-team.1 describes --gone, which is no option of its commands'
ok "for a verb that does not exist" says 'describes .pleiad team invites., which does not exist'

for page in "$man_dir"/*.[1-8]; do
    ok "mandoc finds nothing in $(basename "$page")" mandoc -Tlint -Wwarning "$page"
done

"$PLEIAD" completion bash > "$work/completion"
ok "the completion is bash" bash -n "$work/completion"
complete_words() { # words..., the last is being completed
    bash -c '. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _pleiad; printf "%s\n" "${COMPREPLY[@]}"' \
        "$work/completion" "$@"
}
ok "it completes nouns" test "$(complete_words pleiad comp)" = completion
ok "it completes verbs" test "$(complete_words pleiad collateral f)" = fetch
ok "it completes options" test "$(complete_words pleiad completion bash --ver)" = --verbose
ok "also of a command without verbs" test "$(complete_words pleiad sign --names)" = --namespace
finish
