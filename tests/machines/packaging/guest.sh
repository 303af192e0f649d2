#!/bin/bash
# Runs in the virtual machine of long.sh: the packaged units under systemd, with the kernel's TPM device.
PLEIAD=pleiad
# shellcheck source=tests/e2e/lib.sh
. /srv/lib.sh
export PLEIAD_HOME=$work/home
cd "$work" || exit 1

shows() { [[ $(systemctl show --value -p "$2" "$1") == "$3" ]]; }

eventually() {
    for _ in {1..120}; do
        "$@" && return
        sleep 0.5
    done
    journalctl -q -n 15 -u 'pleiad*' | sed 's/^/# /'
    return 1
}

restarts() { for _ in {1..7}; do run 0 systemctl restart pleiad-vaultd || return; done; }

enrol() { pleiad tpm key | pleiad tpm certify --name guest --out /etc/pleiad/tpm.pem && chmod 644 /etc/pleiad/tpm.pem; }

configure() {
    run 0 pleiad constellation "$@" --yes &&
        eventually run 0 pleiad vault status --config "$PLEIAD_HOME/config.json" 127.0.0.1:8443 > /dev/null
}

pleiad constellation init > /dev/null 2>&1
systemctl set-environment PLEIAD_RAM_DISK=yes # This machine has no disk.
ok "the machine is enrolled" enrol
ok "one command starts the vault" run 0 pleiad-service enable vault --operator "$(pleiad vault operator)"
ok "it waits for a configuration" eventually shows pleiad-vaultd StatusText 'Waiting for its first configuration'
ok "adding it initialises it" configure add 127.0.0.1:8443
echo '{"limits": {"log_days": 90}}' > with.json
ok "its configuration is changed" configure set --with with.json
ok "it survives seven restarts in a row" restarts
systemctl kill --signal=KILL --kill-whom=main pleiad-vaultd
ok "and a crash" eventually shows pleiad-vaultd NRestarts 1
ok "and serves again" eventually shows pleiad-vaultd StatusText Serving
ok "a registry starts" run 0 pleiad-service enable registry
ok "a witness starts" run 0 pleiad-service enable witness

ok "the collateral timer is active" shows pleiad-collateral.timer ActiveState active
ok "its service does nothing without collateral" run 0 systemctl start pleiad-collateral
mkdir /etc/pleiad/collateral/sgx-0
echo "PLEIAD_COLLATERAL_OPTIONS=--url http://127.0.0.1:1 --retries 0 --product Milan" > /etc/pleiad/collateral.env
systemctl start pleiad-collateral 2> /dev/null
ok "otherwise it gets as far as the server, which is down" eventually shows pleiad-collateral ExecMainStatus 3
ok "and owns what root fetched" test "$(stat -c %U /etc/pleiad/collateral/sgx-0)" = pleiad-collateral
finish
