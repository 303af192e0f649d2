# shellcheck shell=bash
# What every story of ./demo begins with: the build, a temporary folder that is also the current one, and the
# functions that print and check its steps. An unexpected result ends the story with status 1.
#
# A story is an executable demos/NAME.sh whose second line is `# NAME: what it shows`. Before it sources this file, it
# may set `packages` to further groups of ci/packages.txt, and `targets` to the ninja targets that it needs besides those
# of a plain `pleiad dev up`. Nothing else is built. Afterwards the story may define `clean_up` to stop what it has started
# besides `pleiad dev up`. DEMO_BUILD names a finished build to use.
set -eu
cd "$(dirname "$0")/.."
source_dir=$PWD
. ci/setup.sh

# prepare: installs the packages on Debian, looks for their contents elsewhere, and builds the programs.
prepare() {
    install_groups build demo ${packages:+"$packages"}
    [[ -e build/bin/pleiad ]] || echo "Building Pleiad, which takes a few minutes. The log is build/log/build.log."
    # shellcheck disable=SC2086 # a list of words
    logged build /usr/bin/python3 ci/meson.py only tools/pleiad daemons/simd/pleiad-simd \
        daemons/vaultd/pleiad-vaultd-sim daemons/registryd/pleiad-registryd ${targets-}
}
[[ -n ${DEMO_BUILD-} ]] || prepare
build=$(realpath "${DEMO_BUILD:-$source_dir/build/gcc}")
PATH=$build/tools:$build/integrations/locksmith:$build/daemons/simd:$PATH

work=$(mktemp -d "${TMPDIR:-/tmp}/pleiad-demo.XXXXXX")
export PLEIAD_HOME=$work/.pleiad PYTHONDONTWRITEBYTECODE=1
unset PLEIAD_SIM_SOCKET PLEIAD_SIM_FD PLEIAD_VAULT_LIST
clean_up() { :; }
finish() {
    local status=$? log
    trap - EXIT INT TERM
    clean_up
    if [[ $status == 0 && -n ${keep-} ]]; then exit 0; fi
    pleiad dev down > /dev/null 2>&1 || true
    for log in "$PLEIAD_HOME"/log/{registry,vault-*}.log; do
        [[ $status != 1 || ! -f $log ]] || { echo "--- ${log##*/}" && tail -n 3 "$log"; }
    done >&2
    rm -rf "$work"
    exit "$status"
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM
cd "$work"

bold='' faint='' red='' plain='' step_number=0
if [[ -t 1 && -z ${NO_COLOR-} && ${TERM-dumb} != dumb ]]; then
    bold=$'\e[1m' faint=$'\e[2m' red=$'\e[31m' plain=$'\e[0m'
fi
# step TITLE: begins the next step.
step() { printf '\n%s%2d  %s%s\n' "$bold" $((++step_number)) "$1" "$plain"; }
# say SENTENCE...: explains something to the reader.
say() { fold -s -w 112 <<< "$*" | sed 's/ $//; s/^/    /'; }
# quote: shows its input as the output of a program.
quote() { sed "s/^/    $faint|$plain /"; }
die() { printf '    %sFAILED%s  %s\n' "$red" "$plain" "$1" >&2 && exit 1; }
# quietly COMMAND...: it must succeed. Its output is left in $work/said, here and in the two functions below.
quietly() { "$@" > "$work/said" 2>&1 || die "$*: $(cat "$work/said")"; }
# expect_output STATUS REGEX COMMAND...: shows the command's output, and checks both status and output.
expect_output() {
    local status=$1 regex=$2 got=0
    shift 2
    "$@" > "$work/said" 2>&1 || got=$?
    quote < "$work/said"
    [[ $got == "$status" ]] || die "the status is $got, not $status"
    grep -qE -e "$regex" "$work/said" || die "the output lacks: $regex"
}
# expect STATUS REGEX COMMAND...: the same, and shows the command first.
expect() {
    echo "    \$ ${*:3}"
    expect_output "$@"
}
# on_terminal COMMAND...: runs it so that it prints what a person sees, in the 94 columns that `quote` leaves of 100.
on_terminal() {
    NO_COLOR=1 python3 - "$@" << 'END'
import contextlib, fcntl, os, struct, subprocess, sys, termios
screen, terminal = os.openpty()
fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack('4H', 45, 94, 0, 0))
process = subprocess.Popen(sys.argv[1:], stdout=terminal)
os.close(terminal)
with contextlib.suppress(OSError):  # the command has closed its terminal
    while text := os.read(screen, 4096):
        os.write(1, text.replace(b'\r', b''))
sys.exit(process.wait())
END
}
# asks COMMAND...: shows the command, which must leave a request for the quorum, and the line that says so.
asks() {
    echo "    \$ $*"
    "$@" > "$work/said" 2>&1 && die "the command has not waited for the quorum"
    grep 'request .* waits' "$work/said" > "$work/request" || die "$*: $(cat "$work/said")"
    quote < "$work/request"
}
# approves FOLDER: that member approves the request which `asks` has left.
approves() {
    run pleiad approve "$(pleiad approve --json --dir "$1" | sed 's/.*"id":"\([0-9a-f]*\)".*/\1/')" --yes --dir "$1"
}
# run COMMAND...: shows the command but not its output. It must succeed.
run() {
    echo "    \$ $*"
    quietly "$@"
}
