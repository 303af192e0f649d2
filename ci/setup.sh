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

# Installs what is missing; says what it does, and does nothing when nothing is missing.
install_groups() {
    local missing units=() options=() sudo=''
    require_groups "$@"
    mapfile -t missing < <(missing_packages "$@")
    [[ ${#missing[@]} == 0 ]] && return
    if [[ $(id -u) != 0 ]]; then
        command -v sudo >/dev/null || { echo "Please install these Debian packages: ${missing[*]}" >&2; exit 1; }
        sudo='sudo'
    fi
    [[ -n ${apt_is_updated-} ]] || $sudo apt-get update -qq >&2 < /dev/null ||
        { echo "Could not update the package lists to install: ${missing[*]}" >&2; exit 1; }
    apt_is_updated=1
    mapfile -t missing < <(missing_packages "$@") # only the new lists show which optional packages Debian has
    echo "Installing ${missing[*]}" >&2
    # A machine of continuous integration is discarded afterwards, so dpkg need not sync each file.
    [[ -z ${CI-} ]] || options=(-o Dpkg::Options::=--force-unsafe-io)
    [[ -d /run/systemd/system ]] && mapfile -t units < <(units_of "${missing[@]}")
    (
        set -o pipefail
        if [[ ${#units[@]} != 0 ]]; then
            $sudo systemctl -q mask --runtime "${units[@]}"
            trap '$sudo systemctl -q unmask --runtime "${units[@]}"; $sudo systemctl -q disable "${units[@]}"' EXIT
        fi
        $sudo env DEBIAN_FRONTEND=noninteractive \
            apt-get install -qqy --no-install-recommends "${options[@]}" "${missing[@]}" 2>&1 </dev/null |
            sed -u '/^(Reading\|^Selecting\|^Preparing\|^Unpacking/d' >&2
    ) || { echo "Could not install: ${missing[*]}" >&2; exit 1; }
}
