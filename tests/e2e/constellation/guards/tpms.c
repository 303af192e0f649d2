/* A roster lists only the TPMs that its requester has named and its signers have checked. */
#include "client/approvals/approval.h"
#include "tools/constellation/ssh.h"
#include "tools/constellation/tpm_check.h"
#include "tools/constellation/tpms.h"

#include "planned.h"

#define OLD     HEX("01")
#define NEW     HEX("02")
#define FORGED  HEX("03")
#define TPM(id) "'" id "'"
#define PROFILE(claim, tpms) \
    "{'measurements':{'" claim "':[]},'platforms':[" tpms "],'tee':'custom-site'}"
#define LISTING(tpms) PROFILE("pcr_digest", tpms)
#define VAULT(n) "{'endpoint':'" #n ".invalid:1','vault_id':'" HEX(#n "f") "'}"
#define PRESENT  "{'vault_profiles':[" LISTING(TPM(OLD)) "],'vaults':[" VAULT(0) "]}"

/* Vault 1 joins vault 0. */
static const struct row {
    const char *name, *profiles;
    const char *at_host, *given; /* the TPM that the new host shows, and the one of --tpm */
    bool is_refused;
} rows[] = {
    {"no new TPM", LISTING(TPM(OLD)), NULL, NULL, false},
    {"the host confirms its TPM", LISTING(TPM(OLD) "," TPM(NEW)), NEW, NULL, false},
    {"the signer names it", LISTING(TPM(NEW)) "," LISTING(TPM(NEW)), NULL, NEW, false},
    {"nobody confirms it", LISTING(TPM(OLD) "," TPM(NEW)), NULL, NULL, true},
    {"the host has another TPM", LISTING(TPM(OLD) "," TPM(FORGED)), NEW, NULL, true},
    {"the signer names another TPM", LISTING(TPM(FORGED)), FORGED, NEW, true},
    {"the signer names an old TPM", LISTING(TPM(OLD) "," TPM(FORGED)), NULL, OLD, true},
    {"the signer names only its start", LISTING(TPM(NEW)), NULL, "0202020202020202", true},
    {"a further TPM", LISTING(TPM(NEW) "," TPM(FORGED)), NEW, NEW, true},
    {"a TPM in a further profile", LISTING(TPM(NEW)) "," LISTING(TPM(FORGED)), NEW, NULL, true},
    {"a profile that names a register", PROFILE("pcr4", TPM(FORGED)), NEW, NULL, true},
    {"a longer id", LISTING(TPM(NEW "00")), NEW, NULL, true},
};
static const struct row *current;

DOUBLE(int, ssh_read_tpm, char out[static HEX_SIZE], UNUSED const struct tool *t,
       const char *endpoint)
{
    (void)snprintf(out, HEX_SIZE, "%s", *endpoint == '0' ? OLD : text_or(current->at_host, ""));
    return *out ? -1 : TOOL_UNREACHABLE;
}

DOUBLE(unsigned, pl_team_missing, UNUSED const struct pl_approval *request,
       UNUSED const char **out_who)
{
    return 1;
}

TEST(a_signer_confirms_each_new_tpm)
{
    static struct pl_approval_content content = {.info.op = "roster"};
    static uint8_t file[1024];
    content.text = pl_wr_fixed(file, sizeof(file));
    pl_wr_bytes(&content.text, json("{'current':{'roster':" PRESENT "}}"));
    pl_wr_u8(&content.text, 0);
    for (EACH_ROW(row, rows)) {
        const struct tool *t = planned_change("")->t;
        current = row;
        planned_option("yes", "");
        if (row->given)
            planned_option("tpm", row->given);
        content.info.statement = pl_bytes_of(
            json("{'vault_profiles':[%s],'vaults':[%s,%s]}", row->profiles, VAULT(0), VAULT(1)));
        CHECK_ROW(row, (tool_check_new_tpms(t, &(struct pl_approval){.content = &content}) >= 0) ==
                           row->is_refused);
    }
}

/* The first vault shows the listed TPM, and the second another. */
static const struct {
    const char *name, *vaults;
    const char *listed; /* NULL if the change is refused */
} plans[] = {
    {"a named vault brings its TPM", "sj", TPM(OLD) "," TPM(NEW)},
    {"a member shows another TPM", "ss", NULL},
    {"a dead vault's TPM is dropped", "lj", TPM(NEW)},
    {"a running vault's TPM stays for now", "rj", TPM(OLD) "," TPM(NEW)},
    {"a vault that leaves brings no TPM", "sr", TPM(OLD)},
};

TEST(evidence_alone_brings_no_tpm_into_the_roster)
{
    for (EACH_ROW(row, plans)) {
        struct profiles profiles PL_CLEANUP(profiles_free) = {0};
        struct constellation *change = planned_change(row->vaults);
        planned_roster(json(PRESENT));
        for (size_t i = 0; i < 2; i++)
            set_evidence(
                &change->r.member[i],
                json(
                    "{'tee':'custom-site','pcr_digest':'','root_spki_sha256':'%s','platform':'%s'}",
                    HEX("aa"), i ? NEW : OLD));
        CHECK_ROW(row, (tpms_plan(change) >= 0) == !row->listed);
        if (!row->listed)
            continue;
        MUST(profiles_add(&profiles, json(LISTING(""))));
        MUST(tpms_put(&profiles, change));
        CHECK_ROW(row, pl_span_is(json(LISTING("%s"), row->listed), profiles.text[0]));
    }
}

TEST(a_new_team_lists_its_tpms) { CHECK(tpms_are_listed(planned_change("jjjj"))); }
