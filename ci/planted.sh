#!/usr/bin/env bash
# Planted violations: shows that the rules, the constant-time tests, the proofs and the tests of the core
# invariants can fail.
#
#     ci/planted.sh [--list] [NAME...]
#
# Each row of ci/planted/INDEX.tsv is
#
#     name.patch <TAB> command <TAB> extended regex
#
# Without names all are tried. A patch that no longer applies fails.
#
# The patch (patch -p1, no fuzz) goes onto a copy of the tree in build/planted that has its own
# meson build folder `build`; there the command must fail, and what it prints, together with meson's
# test log, must match the regex. The same command must pass in the copy without the patch: a check
# that always fails proves as little as one that never does.
# Two copies, each with its own build, serve all rows, those of a command one after another: git puts a copy back after each,
# and ninja builds what changed.
set -u
cd "$(dirname "$0")/.." || exit 1
export index=$PWD/ci/planted/INDEX.tsv home=$PWD/build/planted
export limit=${PL_PLANTED_LIMIT:-300} # seconds for one command
export CCACHE_DIR=$home/cache CCACHE_TEMPDIR=$home/cache/tmp CCACHE_DEPEND=1 # what one copy compiled, or both before a patch
export names=''

list=''
for arg in "$@"; do
    case $arg in
    --list) list=1 ;;
    -*) sed -n '2,/^set/s/^# \{0,1\}//p' "$0" && exit 2 ;;
    *) names+=" ${arg%.patch} " ;;
    esac
done

# The rows asked for, as `name command regex`.
rows() {
    awk -F'\t' -v OFS='\t' -v names="$names" '!/^(#|$)/ {
        sub(/\.patch$/, "", $1)
        if (names == "" || index(names, " " $1 " ")) print $1, $2, $3 }' "$index"
}

# What is wrong with the index itself, and names that no row has, a line each.
index_errors() {
    awk -F'\t' '!/^(#|$)/ && (NF != 3 || $1 !~ /\.patch$/ || $2 == "" || $3 == "") {
            print "INDEX.tsv:" NR ": not a row of three columns: " $0 }
        !/^(#|$)/ && seen[$1]++ { print "INDEX.tsv:" NR ": listed twice: " $1 }' "$index"
    comm -13 <(cut -f1 "$index" | sort -u) <(cd ci/planted && printf '%s\n' ./*.patch | cut -c3- | sort) | sed 's/$/: not in INDEX.tsv/'
    comm -13 <(rows | cut -f1 | sort -u) <(tr -s ' ' '\n' <<<"$names" | grep . | sort -u) | sed 's/$/: no such row/'
}

# ---- a copy: $tree, and what the last command printed: $tree.out ----

# The copy is a repository of its own, filled from the files here that git would track. Git rewrites
# only what differs, so every change is newer than the objects made from what was there before.
prepare() {
    local tree=$1
    mkdir -p "$tree" && git_copy init -q "$tree" || return 1
    git_copy --git-dir="$tree/.git" --work-tree="$PWD" add -A &&
        git_copy --git-dir="$tree/.git" --work-tree="$PWD" commit -q --allow-empty -m tree || return 1
    git_copy -C "$tree" update-index -q --refresh >/dev/null
    restore || return 1
    # At -O1, the least at which every warning is seen; building is most of the time here.
    [[ -e $tree/build/build.ninja ]] ||
        (cd "$tree" && CC="ccache $(packaging/compiler)" CC_LD=gold meson setup build -Doptimization=1 -Ddebug=false) >"$tree.out" 2>&1
}

git_copy() { git -c user.name=check -c user.email=check@localhost "$@"; }

# With build/bin, where commands that build for themselves leave links: `pleiad dev up` would start what they built.
restore() { git -C "$tree" reset -q --hard && git -C "$tree" clean -fdq && rm -rf "$tree/build/bin"; }

# A test that fails, or whose time is over, may leave processes and files behind: of programs in these folders.
clear_up() {
    local p
    for p in /proc/[0-9]*; do
        [[ $(readlink "$p/exe" 2>/dev/null) == @("$tree"|"$1")/* ]] && kill -KILL "${p#/proc/}" 2>/dev/null
    done
    rm -rf "$1"
}

# Runs a command in the copy; with its output goes meson's log when it wrote one.
run() {
    local log=$tree/build/meson-logs/testlog.txt status tmp
    tmp=$(mktemp -d --tmpdir XXXX) && chmod 755 "$tmp" && rm -f "$log" || return 1 # short, because of sockets
    (cd "$tree" && TMPDIR=$tmp exec timeout -k 10 "$limit" bash -c "$1") >"$tree.out" 2>&1 </dev/null
    status=$?
    clear_up "$tmp"
    [[ -e $log ]] && cat "$log" >>"$tree.out"
    return "$status"
}

# What is wrong when a planted violation is not caught for its reason; else nothing.
try() {
    local name=$1 command=$2 regex=$3 status
    patch -d "$tree" -p1 --fuzz=0 -s -N --no-backup-if-mismatch -r - <"ci/planted/$name.patch" \
        >"$tree.out" 2>&1 || { echo 'the patch does not apply'; return; }
    run "$command"
    status=$?
    if [[ $status == 0 ]]; then
        echo "not caught: this passes: $command"
    elif [[ $status == 124 || $status == 137 ]]; then
        echo "no answer after $limit s: $command"
    elif ! grep -qE -- "$regex" "$tree.out"; then
        echo "fails for another reason: no line matches /$regex/"
    fi
}

# All rows of a command, in the copy that is free.
group() {
    local tree=$home/tree${slot:?} command=$1 name of regex why failed=0 clean
    # The suite `proof` runs the proofs without a patch, and they are too slow to run twice.
    [[ $command == ci/proof.py* ]] || run "$command" && clean='' || clean="without the patch too this fails: $command"
    while IFS=$'\t' read -r name of regex; do
        [[ $of == "$command" ]] || continue
        if [[ $command == ci/proof.py* ]] && ! command -v frama-c > /dev/null; then
            echo "ok - planted $name # SKIP Frama-C is not installed"
            continue
        fi
        why=${clean:-$(try "$name" "$command" "$regex")}
        verdict "$name" "$why" "$tree.out" || failed=1
        [[ $clean ]] || restore || failed=1
    done < <(rows)
    return "$failed"
}

verdict() { # name, what is wrong or nothing, output; in one write, for two speak at once
    local text="ok - planted $1"
    [[ -z $2 ]] || text=$(echo "# $2" && tail -n 12 "$3" | sed 's/^/#   /' && echo "not $text")
    echo "$text"
    [[ -z $2 ]]
}

if [[ -n $list ]]; then
    rows | cut -f1
    exit 0
fi
mkdir -p "$home"
exec 9>"$home/lock"
flock 9
errors=$(index_errors)
verdict 'index' "${errors//$'\n'/; }" /dev/null
failed=$?
for copy in "$home"/tree{0,1}; do
    prepare "$copy" || verdict "$copy" 'the tree could not be copied and configured' "$copy.out" || exit 1
done
export -f rows restore clear_up run try group verdict
# The commands with most rows first, so that both copies end at about the same time.
rows | cut -f2 | sort | uniq -c | sort -rn | sed 's/^ *[0-9]* //' |
    xargs -r -d '\n' -n 1 -P 2 --process-slot-var=slot bash -c 'group "$1"' planted 9>&- || failed=1
echo "1..$(($(rows | wc -l) + 1))"
exit "$failed"
