# shellcheck shell=bash
# What ./check and ./demo begin with: the packages of ci/packages.txt. Sourced from the root of the tree.

# This comes first, because the bash 3 of macOS cannot run the rest.
if [ "$(uname -s)" != Linux ]; then
    echo "Pleiad builds and runs only on Linux, and this system is $(uname -s); use a Linux container or virtual machine." >&2
    exit 1
fi

# The names of the suites of these tiers.
suites_of() {
    awk -F'\t' -v tiers=" $* " '!/^#/ && NF && index(tiers, " " $2 " ") { print $1 }' ci/suites.tsv
}

# subject_is_unchanged SUITE: whether ci/subjects.tsv has a row of two columns for the suite, whose paths are as in
# the last release.
subject_is_unchanged() {
    local paths new git=(git -c safe.directory='*')
    read -ra paths < <(awk -F'\t' -v suite="$1" '$1 == suite && NF == 2 { print $2 }' ci/subjects.tsv) || return 1
    "${git[@]}" diff --quiet "$(last_release)" -- "${paths[@]}" 2> /dev/null || return 1
    "${git[@]}" ls-files --error-unmatch -- "${paths[@]}" > /dev/null 2>&1 || return 1 # a path that has moved
    new=$("${git[@]}" ls-files --others --exclude-standard -- "${paths[@]}") && [[ -z $new ]]
}
last_release() { awk -F'\t' '$1 == "RELEASE" { print $2 }' ci/subjects.tsv; }

# Package groups that the named suites need.
suite_groups() {
    awk -F'\t' -v names=" $* " '!/^#/ && NF && index(names, " " $1 " ") { gsub(",", "\n", $4); print $4 }' ci/suites.tsv
}

has() { command -v "$1" > /dev/null; }
has_apt() { [[ -e /etc/debian_version ]] && has apt-get; }

# is_present KIND NAME [VERSION]: looks for what the last column of ci/packages.txt names.
is_present() {
    case $1 in
    program) has "$2" ;;
    compiler) packaging/compiler ;;
    library) pkg-config --exists "$2${3:+ >= $3}" ;;
    header) gcc -E - <<< "#include <$2>" ;;
    python) /usr/bin/python3 -c "import sys; sys.exit(sys.version_info < (${2/./, }))" ;;
    module) /usr/bin/python3 -c "import $2" ;;
    *) false ;;
    esac > /dev/null 2>&1
}

# missing_rows GROUP...: prints `PACKAGE [KIND NAME [VERSION]]` for each row of these groups that this system lacks.
missing_rows() {
    local package groups kind name version wanted="$*"
    while read -r package groups kind name version; do
        [[ $package != '#'* && ,$groups, == *,@(${wanted// /|}),* ]] || continue
        [[ $(dpkg-query -W -f='${db:Status-Status}' "${package%'?'}" 2> /dev/null) != installed ]] || continue
        [[ $package != *'?' || $(apt-cache show "${package%'?'}" 2> /dev/null) ]] || continue
        is_present "$kind" "$name" "$version" || echo "${package%'?'} $kind $name $version"
    done < ci/packages.txt
}
missing_packages() { missing_rows "$@" | cut -d' ' -f1; }

# describe PACKAGE KIND NAME [VERSION]: names something that is missing, unless the tool that looks for it is missing too.
describe() {
    local version=${4:+ $4 or later}
    case $2 in
    program) echo "  the program $3 (Debian's $1)" ;;
    compiler) echo "  GCC 16 or later, as gcc (or else Debian's $1)" ;;
    library) ! has pkg-config || echo "  the library $3$version, with its development files (Debian's $1)" ;;
    header) ! has gcc || echo "  the header $3 (Debian's $1)" ;;
    python) echo "  Python $3 or later, as /usr/bin/python3" ;;
    module) ! has /usr/bin/python3 || echo "  the Python module $3 (Debian's $1)" ;;
    *) echo "  Debian's package $1, for which the tests accept no substitute" ;;
    esac
}

# require_groups GROUP...: on a system where install_groups cannot install, names what is missing and exits.
require_groups() {
    local missing package kind name version
    ! has_apt || return 0
    missing=$(missing_rows "$@")
    [[ -n $missing ]] || return 0
    {
        echo "This system lacks the following. Install it with your package manager, and run the command again."
        while read -r package kind name version; do describe "$package" "$kind" "$name" "$version"; done <<< "$missing"
        has pkg-config || echo "The libraries cannot be looked for until pkg-config is installed."
    } >&2
    exit 1
}

# The units that Debian would start and enable for these packages. Tests start their own servers.
units_of() {
    local package
    for package; do
        case $package in
        etcd-server) echo etcd.service ;;
        openssh-server) printf '%s\n' ssh.service ssh.socket ;;
        nginx | nginx-light) echo nginx.service ;;
        prometheus | prometheus-node-exporter) echo "$package.service" ;;
        tang) echo tangd.socket ;;
        esac
    done
}

# show_progress: on a terminal, shows each line of its input in place of the one before. Elsewhere it prints the latest
# line every 20 seconds. The time that has passed is shown too, so a silent step still shows progress.
show_progress() {
    local line latest='' status start=$SECONDS told=$SECONDS on_terminal=''
    [[ ! -t 1 || ${TERM-dumb} == dumb ]] || on_terminal=1
    while :; do
        status=0
        IFS= read -r -t 5 line || status=$?
        [[ $status != 1 ]] || break # the end of the input; a timeout gives more than 128
        line=${line%$'\r'} line=${line##*$'\r'} # dpkg overwrites its own lines
        latest=${line:-$latest}
        if [[ $on_terminal ]]; then
            printf '\e[K%4d s  %.70s\r' $((SECONDS - start)) "$latest"
        elif ((SECONDS - told >= 20)); then
            printf '%4d s  %.110s\n' $((SECONDS - start)) "$latest"
            told=$SECONDS
        fi
    done
    [[ -z $on_terminal ]] || printf '\e[K'
}

# logged NAME COMMAND...: shows the command's progress, and keeps its output in build/log/NAME.log. Exits if it fails.
logged() {
    local log=$PWD/build/log/$1.log
    mkdir -p build/log
    "${@:2}" 2>&1 < /dev/null | tee "$log" | show_progress
    [[ ${PIPESTATUS[0]} != 0 ]] || return 0
    { tail -n 20 "$log" && echo "The $1 has failed. Its whole output is in $log."; } >&2
    exit 1
}

# apt_install GROUP...: uses $sudo, and must run in a subshell.
apt_install() {
    local missing options=()
    echo 'Updating the package lists'
    $sudo apt-get update -qq || return
    mapfile -t missing < <(missing_packages "$@") # only the new lists show which optional packages Debian has
    # A machine of continuous integration is discarded afterwards, so dpkg need not sync each file.
    [[ -z ${CI-} ]] || options=(-o Dpkg::Options::=--force-unsafe-io)
    units=()
    [[ ! -d /run/systemd/system ]] || mapfile -t units < <(units_of "${missing[@]}")
    if [[ ${#units[@]} != 0 ]]; then
        $sudo systemctl -q mask --runtime "${units[@]}"
        trap '$sudo systemctl -q unmask --runtime "${units[@]}"; $sudo systemctl -q disable "${units[@]}"' EXIT
    fi
    $sudo env DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "${options[@]}" "${missing[@]}"
}

# Installs what is missing; says what it does, and does nothing when nothing is missing.
install_groups() {
    local missing
    sudo='' # not local, because the trap of apt_install needs it after a failure
    require_groups "$@"
    mapfile -t missing < <(missing_packages "$@")
    [[ ${#missing[@]} != 0 ]] || return 0
    if [[ $(id -u) != 0 ]]; then
        sudo='sudo' # It asks for a password now, since the progress would overwrite its prompt.
        if ! has sudo || ! sudo true; then
            echo "Packages are missing, and only root can install them. Have root run: apt-get install ${missing[*]}" >&2
            exit 1
        fi
    fi
    echo "Installing ${missing[*]}" | fold -s -w 112
    logged installation apt_install "$@"
}
