#!/usr/bin/env bash
# intro: a team signs a file and stores a secret, loses a host, works without it and replaces it
keep=${1-} targets='tools/pleiad-secret tools/pleiad-agent'
. "$(dirname "$0")/lib.sh"

agent_pid=''
clean_up() {
    [[ -n $agent_pid ]] || return 0
    kill "$agent_pid" 2> /dev/null || true
    wait "$agent_pid" || true
}
agent=(pleiad agent --dir .pleiad/agent1 --kv secret --kv-policy .pleiad/policies/kv.json --socket-dir run)
secret=(curl -fsS --unix-socket run/transit.sock http://localhost/v1/secret/data/db)
start_agent() {
    mkfifo ready
    "${agent[@]}" --json > ready 2> agent.log &
    agent_pid=$!
    read -r < ready || die "the agent does not start: $(cat agent.log)"
}
# sign_and_verify TEXT: signs a file with this text, which OpenSSH verifies with the public key in allowed_signers.
sign_and_verify() {
    echo "$1" > app.txt
    pleiad sign --key release --format ssh --namespace file app.txt > app.txt.sig || die "the key does not sign"
    expect_output 0 '^Good "file" signature' verify
}
verify() { # with a shortened fingerprint
    ssh-keygen -Y verify -f allowed_signers -I acme -n file -s app.txt.sig < app.txt > verified &&
        sed -E 's/(SHA256:.{16}).*/\1.../' verified
}
read_secret() { "${secret[@]}" | sed 's/.*"data":\({[^}]*}\).*/secret\/db is \1/'; }
headline() { # once the maintainer has finished
    for _ in {1..720}; do
        if pleiad status > status.txt && grep -q 'all is well' status.txt; then break; fi
        sleep 0.25
    done
    head -n 1 status.txt
}

step "Start four vaults for a team of three administrators. Only the hardware is simulated."
run pleiad dev up

step "Sign a file with a key that no vault has and any two can use. OpenSSH verifies the signature."
run pleiad key create --type ed25519 --name release
echo "acme $(pleiad key public --key release --format ssh)" > allowed_signers
sign_and_verify 'version 1.0'

step "Store a secret that no single vault can decrypt. The agent speaks HashiCorp Vault's API."
start_agent
quietly "${secret[@]}" -d '{"data": {"password": "correct horse"}}'
expect_output 0 'correct horse' read_secret

step "Lose the second host, with its disk."
quietly headline
kill -9 "$(cut -d' ' -f1 .pleiad/run/vault-2.pid)" "$(cut -d' ' -f1 .pleiad/run/machine-2.pid)"
rm -rf .pleiad/vault-2 .pleiad/machine-2
echo '    $ pleiad status'
expect_output 1 '3 of 4 serving' on_terminal pleiad status

step "Use the key and the secret without that host."
sign_and_verify 'version 1.1'
expect_output 0 'correct horse' read_secret

step "Replace the host. The maintainer, which can read no secret, restores the lost shares."
run pleiad dev up --replace 2
echo '    $ pleiad status | head -n 1'
expect_output 0 'all is well' headline
{ sign_and_verify 'version 1.2' && expect_output 0 'correct horse' read_secret; } > /dev/null

printf '\n%s\n' "These programs are in build/bin. ./demo tour shows attacks that fail; ./demo --help lists more."
if [[ -n $keep ]]; then
    cat << END

Four vaults are running. To try next:
    cd ${work@Q} && export PLEIAD_HOME=\$PWD/.pleiad PATH=${build@Q}/tools:\$PATH
    pleiad status
    pleiad audit read --key release
    eval "\$(${agent[*]} --detach)"
    ${secret[*]}
    kill "\$PLEIAD_AGENT_PID"
To stop them:
    pleiad dev down && cd - && rm -r ${work@Q}
END
fi
