#!/usr/bin/env bash
# tour: a disk key and a signing key that no machine stores, what happens when things go wrong, and a release signed with approval
# shellcheck disable=SC2030,SC2031 # the attacker's vaults are set up in a subshell, on purpose
keep=${1-} targets='tests/lying/pleiad-vaultd-lying examples/billing'
# The last lines point to these, and to the README, whose team needs pleiad-secret.
targets+=' integrations/pkcs11/pleiad-pkcs11.so integrations/luks/plugin/libcryptsetup-token-pleiad.so tools/pleiad-secret'
. "$(dirname "$0")/lib.sh"

billing=$build/examples/billing
vaultd=$build/daemons/vaultd/pleiad-vaultd-sim
faulty_vaultd=$build/tests/lying/pleiad-vaultd-lying
paused=()
clean_up() {
    kill -CONT "${paused[@]}" 2> /dev/null || true
    pleiad dev down --dir "$work/other" > /dev/null 2>&1 || true
}
pid_of() { cut -d' ' -f1 "$PLEIAD_HOME/run/$1.pid"; }
id_of() { sed -n "${1#vault-}s/^\(........\).*/\1/p" "$PLEIAD_HOME/vaults"; }
disk=$work/disk.img
anchor=$work/anchor.json
app=$billing
# The app in a simulated TDX VM on a machine of its own, with the anchor as measured input: the command into app_command.
app_command() {
    app_command=(pleiad sim run --tee tdx --as billing --measured "$anchor" -- "$app" "$1" --disk "$disk"
        --anchor "$anchor" --registry "$(cat "$PLEIAD_HOME/registry")"
        --root "$PLEIAD_HOME/authority/root.pem"
        --collateral "$PLEIAD_HOME/authority/collateral" "${@:2}")
}
run_app() { app_command "$@"; "${app_command[@]}"; }
measure() { pleiad sim measure --tee tdx --as billing --measured "$anchor" -- "$app"; }
mrtd() { sed 's/.*"mrtd":\["\([0-9a-f]*\)"\].*/\1/'; }
measurement() { measure | mrtd; }
grant_for() { # OUT
    measure > "$work/billing.profile"
    rm -f "$1"
    pleiad grant issue --policy "$work/policy.json" \
        --set "profiles.billing-v1=@$work/billing.profile" --out "$1"
}

cat << 'END'
Pleiad keeps keys in vaults: servers that run in trusted hardware, which can prove what program it runs.
This tour shares a disk's key and a signing key among four vaults, so that no machine stores them, and tries to break that.
The programs, connections and disk encryption are real. Only the trusted hardware is simulated.
END

step "Start four vaults and a registry that lists them"
pleiad dev up --sole-owner --program "4=$faulty_vaultd" > "$work/said" || die "the vaults do not start"
head -n 6 "$work/said" | quote
say "Each vault runs on a simulated machine of its own. The fourth is a faulty build that returns wrong data."

step "List the vaults, without trusting the registry"
registry=$(cat "$PLEIAD_HOME/registry")
pleiad vault list --registry "$registry" > "$work/said" || die "the registry's entries do not verify"
cut -c 1-12,65-108 "$work/said" | quote
say "A dishonest registry could change the address of the second vault and omit the third:"
{
    printf '{"entries":['
    sed 's/"endpoints":\["127/"endpoints":["128/' "$PLEIAD_HOME/vault-2/entry.json"
    printf ','; cat "$PLEIAD_HOME/vault-1/entry.json"; printf ','; cat "$PLEIAD_HOME/vault-4/entry.json"
    printf ']}'
} > "$work/altered.json"
expect_output 0 '1 entry does not verify' pleiad vault list --file "$work/altered.json"
grep -q "$(id_of vault-3).*not in the registry" "$work/said" || die "the missing vault is not reported"
say "Each vault signs its own entry, and the client knows which vaults to expect, so it detects both changes."

step "The key's owner writes a policy, and allows an application to create a key under it"
pleiad identity anchor --out "$anchor"
# The platform, which builds and runs the app, may propose new builds of it.
pleiad identity new --no-passphrase --json --dir "$work/platform" > "$work/platform.json"
platform_key=$(sed 's/.*"owner_spki_sha256":"\([0-9a-f]*\)".*/\1/' "$work/platform.json")
sed -e "s/\"apps\": {/\"platforms\": { \"ci\": { \"kind\": \"key\", \"spki_sha256\": \"$platform_key\" } }, &/" \
    -e 's/"owner_quorum"/"staging": { "by": ["platforms\/ci"] }, &/' "$source_dir/examples/disk.json" > "$work/policy.json"
grant_for "$work/grant.json"
pleiad policy render --set "profiles.billing-v1=@$work/billing.profile" "$work/policy.json" |
    sed -nE 's/^[0-9]+\. (apps\/billing is|\[)/\1/p' | quote
say "The owner has signed this policy in advance, and need not be present when the application creates its key."

step "The application tries to split a disk key across all four vaults"
expect_output 1 "vault $(id_of vault-4) .*PROFILE_MEASUREMENT" run_app format --grant "$work/grant.json"
[[ ! -e $disk ]] || die "a disk image was left behind"
say "The application has a list of the vault builds that it trusts, called its anchor. The faulty build is not" \
    "listed, so the application has sent it nothing."

step "Suppose that the faulty build is trusted by mistake, and split the key again"
cp "$anchor" "$work/anchor.strict"
rm "$anchor" && pleiad identity anchor --profile "$PLEIAD_HOME/vaults.profile" \
    --profile "$PLEIAD_HOME/vault-4.profile" --out "$anchor"
grant_for "$work/grant.json"
expect_output 0 'split 2-of-4' run_app format --grant "$work/grant.json" --descriptor "$work/disk.key"
say "The disk is encrypted with LUKS2. Each vault has one share of its key, and any two shares recover the key."

step "Sign with a key that no vault has, while the fourth vault sends wrong data"
expect_output 0 '2-of-4 threshold key' pleiad key create --type ed25519 --name notes --threshold 2 --anchor "$anchor"
pleiad key public --key notes --format pem --anchor "$anchor" > notes.pem
echo 'version 1.0' > notes.txt
say "The first two vaults that answer will sign, so two honest ones are paused until the faulty one has answered."
paused=("$(pid_of vault-2)" "$(pid_of vault-3)")
kill -STOP "${paused[@]}"
pleiad sign --key notes --anchor "$anchor" --deadline 30000 notes.txt 2>&1 > notes.sig |
    { IFS= read -r warning || true; kill -CONT "${paused[@]}"; echo "$warning"; cat; } > "$work/said"
paused=()
quote < "$work/said"
grep -q "vault $(id_of vault-4) sent a wrong part" "$work/said" || die "the faulty vault is not named"
expect_output 0 'Verified' openssl pkeyutl -verify -pubin -inkey notes.pem -rawin -in notes.txt -sigfile notes.sig
say "The vaults generated this key jointly, and it has never been whole. Two honest ones finished the signature."

step "Open the disk while the first vault is down and the fourth returns a wrong share"
kill -9 "$(pid_of vault-1)"
expect_output 0 "vault $(id_of vault-4) .*FAULTY" run_app open --linger 1000
grep -q 'opens with the recovered key' "$work/said" || die "the disk does not open"
say "The two correct shares are enough, and the faulty vault is identified."

step "Change one byte of the application, and try to open the disk"
mkdir "$work/changed" && cp "$billing" "$work/changed/billing" && printf '\n' >> "$work/changed/billing"
app=$work/changed/billing
expect_output 1 'RECOVER_FEW' run_app open
[[ $(grep -c DENIED "$work/said") == 3 ]] || die "not every running vault refused the new build"
printf 'the policy lists the measurement %.16s, and this program has %.16s\n' \
    "$(mrtd < "$work/billing.profile")" "$(measurement)" | quote
say "The hardware reports a hash of each program, called its measurement. The policy does not list the new one, so" \
    "every vault refuses."

step "Upgrade the application: the CI system proposes the new build, and the owner approves it"
on_profile() { pleiad profile "$1" --anchor "$anchor" --descriptor "$work/disk.key" "${@:2}"; }
measure > "$work/new.profile"
on_profile stage --identity "$work/platform/owner.pem" --app billing --name billing-v2 "$work/new.profile" \
    > "$work/said" 2>&1 || true # one vault is down
[[ $(grep -c 'waits for the owner' "$work/said") == 3 ]] || die "not every running vault has the proposal"
! run_app open > "$work/said" || die "a proposal opened the disk"
on_profile review billing-v2 > "$work/review" 2> /dev/null || true
grep '^new' "$work/review" | cut -c 1-108 | quote
read -ra reviewed < <(sed -n 's/^To promote this.*: --yes/--yes/p' "$work/review")
on_profile promote "${reviewed[@]}" > "$work/said" 2>&1 || true
[[ $(grep -c ' promoted$' "$work/said") == 3 ]] || die "not every running vault has promoted the build"
expect_output 0 'opens with the recovered key' run_app open
app=$billing
say "The proposal alone did not open the disk. After the owner's approval, the new build reads the old data."

step "An attacker replaces the disk with one whose key is in their own vaults"
(
    export PLEIAD_HOME=$work/other
    disk=$work/other.img anchor=$work/other-anchor/anchor.json
    mkdir -m 700 "$work/other" "$work/other-anchor"
    cp "$work/.pleiad/instance" "$work/other" # not a secret; their key gets the same name and id
    pleiad dev up --sole-owner > /dev/null
    pleiad identity anchor --out "$anchor"
    grant_for "$work/other-grant.json"
    run_app format --grant "$work/other-grant.json" > /dev/null
) || die "the attacker's vaults do not work"
disk=$work/other.img
expect_output 1 'ANCHOR_OWNER' run_app open
disk=$work/disk.img
say "The anchor also names the key's owner, so the application refuses a disk that someone else has prepared."

step "The attacker replaces the application's anchor too"
mine=$(measurement)
anchor=$work/other-anchor/anchor.json
theirs=$(measurement)
printf "measurement with the owner's anchor     %s\\nmeasurement with the attacker's anchor  %s\\n" "$mine" "$theirs" | quote
[[ $mine != "$theirs" ]] || die "the measurement is the same"
mkdir "$work/near" && { cat "$work/anchor.json"; echo; } > "$work/near/anchor.json"
anchor=$work/near/anchor.json
expect_output 1 'RECOVER_FEW' run_app open
anchor=$work/anchor.json
say "The anchor is part of the application's measurement. If even one byte of it differs, the vaults refuse."

step "Copy a vault's data to another machine, and start a vault on it"
cp -a "$PLEIAD_HOME/vault-2" "$work/copy"
! pleiad sim run --as vault -- "$vaultd" --dir "$work/copy" \
    --listen 127.0.0.1:0 --config "$PLEIAD_HOME/config.json" \
    --collateral "$PLEIAD_HOME/authority/collateral" > "$work/said" 2>&1 || die "the copy started"
grep ROOT_SEAL "$work/said" | sed 's/.*"text":"\([^"]*\)".*/\1/' | quote | grep . || die "$(cat "$work/said")"
say "The data is encrypted with a key that only the original machine and program can derive."

step "Kill the application while it splits a new key, and start it again"
pleiad dev up > /dev/null
# True when the app was killed in the middle; false when it was faster.
interrupt() {
    disk=$work/second-$1.img
    app_command format --grant "$work/grant.json"
    : > "$work/killed"
    "${app_command[@]}" > "$work/killed" 2>&1 &
    local victim=$! text='' until=$((${EPOCHREALTIME/[.,]/} + 10000000)) # sim run execs the app
    while [[ $text != *'"handle"'* && ${EPOCHREALTIME/[.,]/} -lt $until ]]; do
        if [[ -e $disk.pleiad.journal ]]; then
            read -r -d '' text 2> /dev/null < "$disk.pleiad.journal" || true
        elif [[ $text || -s $work/killed ]]; then
            break # it was faster
        fi
    done
    kill -9 "$victim" 2> /dev/null || true
    wait "$victim" 2> /dev/null || true
    [[ -e $disk.pleiad.journal ]]
}
for try in {1..10}; do ! interrupt "$try" || break; done
[[ -e $disk.pleiad.journal ]] || die "the application was always faster: $(tail -n 1 "$work/killed")"
say "The application is killed. Shares that it had already stored: $(grep -c '"handle"' "$disk.pleiad.journal" || true)."
expect_output 0 'interrupted format' run_app format --grant "$work/grant.json"
[[ $(echo "$disk".pleiad*) == "$disk.pleiad*" ]] || die "the interrupted split has left files"
expect_output 0 'opens with the recovered key' run_app open
say "The application has cleaned up after the interruption, and the new disk opens."

step "Sign a release with a key that needs both the attested CI job and a manager's approval"
mkdir "$work/release" && cd "$work/release"
tar -czf app.tar.gz -C "$source_dir" README.md LICENSE
new_manager() { pleiad identity new --no-passphrase --json --dir "$1" | sed 's/.*"owner_spki_sha256":"\([0-9a-f]*\)".*/\1/'; }
sed -e "s/1\{64\}/$(new_manager ann)/" -e "s/\(12\)\{32\}/$(new_manager ben)/" \
    "$source_dir/examples/release-enclave.json" > policy.json
pleiad sim measure --as ci --measured "$anchor" -- pleiad > ci.profile
ci() { pleiad sim run --as ci --measured "$anchor" -- pleiad "$@" --anchor anchor.json --identity ci.pem; }
release=(--key release --format ssh --namespace file app.tar.gz)
expect_output 0 'created' pleiad key create --type ed25519 --name release --policy policy.json \
    --set profiles.ci-v1=@ci.profile --vault "$(id_of vault-2)"
ci approval request --op sign "${release[@]}" --out request.json
expect_output 1 'approval from managers' ci sign "${release[@]}"
pleiad approval sign request.json --identity ann/owner.pem --yes --out approved.json 2> "$work/said"
say "Ann, a manager, sees what she is asked to approve, and approves it:"
grep '^signs ' "$work/said" | quote
ci sign "${release[@]}" --approval approved.json > app.tar.gz.sig || die "the approved release is not signed"
echo "ci@example.org $(pleiad key public --key release --format ssh)" > allowed_signers
expect_output 0 'Good "file" signature' ssh-keygen -Y verify -f allowed_signers -I ci@example.org -n file \
    -s app.tar.gz.sig < app.tar.gz
say "The vault refused until a manager had approved this file. It then signed, and OpenSSH accepts the signature."

cat << END

These programs are in $source_dir/build/bin, and README.md shows how to use them.
The PKCS#11 module is $build/integrations/pkcs11/pleiad-pkcs11.so.
The cryptsetup plugin is $build/integrations/luks/plugin/libcryptsetup-token-pleiad.so.
./demo --help lists the other stories.
END
if [[ -n $keep ]]; then
    cat << EOF

Four vaults are running. To try next:
    export PLEIAD_HOME=$PLEIAD_HOME PATH=$build/tools:\$PATH
    pleiad dev status
    pleiad grant show $work/grant.json
    pleiad sim run --tee tdx --as billing --measured $anchor -- $billing open --disk $work/disk.img \\
        --anchor anchor.json --registry $(cat "$PLEIAD_HOME/registry") \\
        --root \$PLEIAD_HOME/authority/root.pem --collateral \$PLEIAD_HOME/authority/collateral
To stop them:
    pleiad dev down && rm -r $work
EOF
fi
