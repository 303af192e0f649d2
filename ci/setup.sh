# shellcheck shell=bash
# What ./check and ./demo begin with: packages. Sourced from the root of the tree.

# The names of the suites of these tiers.
suites_of() {
    awk -F'\t' -v tiers=" $* " '!/^#/ && NF && index(tiers, " " $2 " ") { print $1 }' ci/suites.tsv
}

# Package groups that the named suites need.
suite_groups() {
    awk -F'\t' -v names=" $* " '!/^#/ && NF && index(names, " " $1 " ") { gsub(",", "\n", $4); print $4 }' ci/suites.tsv
}

# Packages of the groups that are not installed.
missing_packages() {
    awk -F'\t' -v groups="$*" 'BEGIN { n = split(groups, a, " "); for (i = 1; i <= n; i++) want[a[i]] = 1 }
        !/^#/ && NF { n = split($2, g, ","); for (i = 1; i <= n; i++) if (g[i] in want) { print $1, $3; next } }' \
        ci/packages.txt | while read -r package program; do
        [[ -n $program ]] && command -v "$program" >/dev/null && continue
        dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null | grep -qx installed || echo "$package"
    done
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
    mapfile -t missing < <(missing_packages "$@")
    [[ ${#missing[@]} == 0 ]] && return
    if [[ $(id -u) != 0 ]]; then
        command -v sudo >/dev/null || { echo "Please install these Debian packages: ${missing[*]}" >&2; exit 1; }
        sudo='sudo'
    fi
    echo "Installing ${missing[*]}" >&2
    [[ -n ${apt_is_updated-} ]] || $sudo apt-get update -qq >&2 < /dev/null ||
        { echo "Could not update the package lists to install: ${missing[*]}" >&2; exit 1; }
    apt_is_updated=1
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
