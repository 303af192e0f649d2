/* A team's TPM enrolment authorities. The configuration has each authority's certificate, and the
 * roster has a profile for it. Adding or withdrawing one is a new basis, so the chain of rosters
 * shows every authority that was ever accepted, and a stale file cannot bring one back.
 *
 * A personal authority is in the roster only while it certifies a vault. Its certificate stays in
 * the configuration until another one is added, because each change of the roots freezes keys. */
#include "attest/tpm/personal.h"
#include "attest/x509.h"
#include "policy/config.h"
#include "tools/constellation/tpms.h"
#include "tools/roots.h"

#include <stdlib.h>
#include <string.h>

#define FREEZES                                                                                    \
    "It freezes every key that the team does not own alone, until its owners unfreeze it."

struct change {
    struct constellation *c;
    struct pl_crypto *crypto;
    struct pl_root_paths files;
    struct pl_authorities listed;     /* by the present roster */
    struct pl_authorities ever;       /* by any roster of the chain */
    struct pl_authorities configured; /* by the next configuration */
    struct pl_jw roots;               /* writes c->roots */
    const char *withdraws;            /* a label, or "" */
    bool configures;
    bool adds_shared; /* the configuration gets an authority that is not personal */
    bool prunes;      /* the roots change anyway, so unused personal authorities can go */
};

static void change_free(struct change **ch)
{
    if (*ch)
        pl_crypto_free((*ch)->crypto);
    free(*ch);
}

static const struct pl_authority *named(const struct pl_authorities *set, const char *label)
{
    for (size_t i = 0; i < set->n; i++)
        if (strcmp(set->one[i].label, label) == 0)
            return &set->one[i];
    return NULL;
}

bool member_authority(uint8_t out_sha256[static PL_SHA256_BYTES], const struct member *m)
{
    const struct pl_span evidence = pl_span_str(m->evidence);
    char tee[PL_TEE_NAME_MAX + 1], hex[HEX_SIZE];
    tool_json_text(tee, sizeof(tee), evidence, "tee");
    tool_json_text(hex, sizeof(hex), evidence, "root_spki_sha256");
    return strncmp(tee, PL_CUSTOM_TEE, strlen(PL_CUSTOM_TEE)) == 0 &&
           pl_json_member(evidence, "pcr_digest").n &&
           pl_unhex(out_sha256, PL_SHA256_BYTES, pl_span_str(hex)) == PL_OK;
}

static bool has_enrolled_vault(const struct record *r)
{
    uint8_t digest[PL_SHA256_BYTES];
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if (!m->leaves && member_authority(digest, m))
            return true;
    return false;
}

/* A vault that leaves must be verifiable until it is retired. */
static bool certifies_member(const struct record *r, const struct pl_authority *authority)
{
    uint8_t digest[PL_SHA256_BYTES];
    for (const struct member *m = r->member; m < r->member + r->members; m++)
        if ((!m->leaves || m->retires) && member_authority(digest, m) &&
            memcmp(digest, authority->spki_sha256, sizeof(digest)) == 0)
            return true;
    return false;
}

/* Whether a vault that joins has an authority whose label the configuration lacks. */
static bool brings_authority(const struct record *r)
{
    char tee[PL_TEE_NAME_MAX + 1];
    uint8_t digest[PL_SHA256_BYTES];
    for (const struct member *m = r->member; m < r->member + r->members; m++) {
        tool_json_text(tee, sizeof(tee), pl_span_str(m->evidence), "tee");
        if (m->joins && member_authority(digest, m) &&
            !pl_span_contains(record_setting(r, "roots"), tee + strlen(PL_CUSTOM_TEE)))
            return true;
    }
    return false;
}

static pl_err read_rosters(struct change *ch)
{
    struct pl_hsm_result *invitation;
    struct pl_span item;
    struct pl_json j;
    pl_authorities_of_roster(&ch->listed, tool_roster(&ch->c->team));
    PL_TRY(pl_team_invite(ch->c->team.team, &invitation));
    size_t n;
    const void *text = pl_hsm_result_bytes(invitation, &n);
    const struct pl_span chain = pl_json_member(pl_span(text, n), "chain");
    pl_json_init(&j, pl_json_member(chain, "rosters"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &item);)
        pl_authorities_of_roster(&ch->ever, pl_json_member(item, "roster"));
    const pl_err e = pl_json_end(&j);
    pl_hsm_result_free(invitation);
    return e;
}

static pl_err identify(struct pl_authority *out, struct pl_crypto *crypto, struct pl_span der)
{
    struct pl_cert cert;
    PL_TRY(pl_cert_parse(&cert, der, PL_CERT_MAX, NULL, 0));
    return pl_sha256_one(crypto, out->spki_sha256, cert.spki);
}

/* Copies a root of the present configuration, unless it is being withdrawn. */
static pl_err keep_root(struct change *ch, struct pl_span root)
{
    struct pl_authority one = {0};
    uint8_t der[PL_CERT_MAX];
    struct pl_json j;
    size_t n = 0;
    const bool is_authority = pl_span_is(pl_json_member(root, "tee"), "\"tpm\"") &&
                              pl_span_is(pl_json_member(root, "trust"), "\"custom\"");
    tool_json_text(one.label, sizeof(one.label), root, "label");
    if (is_authority && strcmp(one.label, ch->withdraws) == 0) {
        ch->configures = true;
        return PL_OK;
    }
    if (!is_authority) {
        pl_jw_raw(&ch->roots, root);
        return PL_OK;
    }
    pl_json_init(&j, pl_json_member(root, "cert"));
    pl_json_b64u(&j, der, sizeof(der), &n);
    PL_TRY(pl_json_end(&j));
    PL_TRY(identify(&one, ch->crypto, pl_span(der, n)));
    const bool is_listed = pl_authorities_find(&ch->listed, one.spki_sha256) != NULL;
    const bool is_personal = pl_label_is_personal(one.label);
    if (ch->prunes && is_personal && !is_listed && !certifies_member(&ch->c->r, &one))
        return PL_OK;
    pl_jw_raw(&ch->roots, root);
    pl_authorities_add(&ch->configured, &one);
    if (is_listed && (!is_personal || certifies_member(&ch->c->r, &one)))
        pl_authorities_add(&ch->c->r.authorities, &one);
    return PL_OK;
}

static pl_err keep_roots(struct change *ch)
{
    struct pl_span root;
    struct pl_json j;
    pl_json_init(&j, record_setting(&ch->c->r, "roots"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &root);)
        PL_TRY(keep_root(ch, root));
    return PL_OK;
}

static bool is_withdrawn(const struct change *ch, const uint8_t *spki_sha256)
{
    const struct pl_authority *listed = pl_authorities_find(&ch->listed, spki_sha256);
    return listed ? strcmp(listed->label, ch->withdraws) == 0
                  : pl_authorities_find(&ch->ever, spki_sha256) != NULL;
}

static pl_err propose_file(struct change *ch, const struct pl_root_path *file, enum proposal what)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = {0};
    struct constellation *c = ch->c;
    struct pl_authority one = {0};
    memcpy(one.label, file->label, sizeof(one.label));
    PL_TRY(tool_root_read(&der, file->path));
    PL_TRY(identify(&one, ch->crypto, pl_wr_span(&der)));
    const struct pl_authority *configured = pl_authorities_find(&ch->configured, one.spki_sha256);
    const bool is_personal = pl_label_is_personal(one.label);
    if (configured && what == PROPOSE_ALL && !pl_label_is_personal(configured->label))
        pl_authorities_add(&c->r.authorities, configured);
    if (configured ||
        (is_personal ? !certifies_member(&c->r, &one) || strcmp(one.label, ch->withdraws) == 0
                     : is_withdrawn(ch, one.spki_sha256)))
        return PL_OK;
    if (named(&ch->configured, one.label) || strcmp(one.label, ch->withdraws) == 0) {
        tool_note(c->t, "%s has the name of another enrolment authority; rename it to propose it",
                  file->path);
        return PL_OK;
    }
    pl_authorities_add(&ch->configured, &one);
    if (c->r.config.n == 0) /* a first configuration takes all roots of the folder */
        return PL_OK;
    pl_authorities_add(&c->r.authorities, &one);
    ch->configures = true;
    ch->adds_shared |= !is_personal;
    return tool_config_write_root(&ch->roots, file);
}

static int propose_files(struct change *ch, enum proposal what)
{
    pl_err e = pl_root_paths_of_folder(&ch->files, ch->c->h.dir);
    const char *path = ch->c->h.dir;
    for (size_t i = 0; e == PL_OK && i < ch->files.n; i++) {
        path = ch->files.root[i].path;
        if (ch->files.root[i].tee == PL_TEE_TPM)
            e = propose_file(ch, &ch->files.root[i], what);
    }
    return e == PL_OK ? -1 : tool_fail(ch->c->t, path, e);
}

/* The other vaults can verify a vault only under an authority of their configuration. */
static int admit_member(struct change *ch, const struct member *m)
{
    uint8_t digest[PL_SHA256_BYTES];
    if (m->leaves || !member_authority(digest, m))
        return -1;
    const struct pl_authority *own = pl_authorities_find(&ch->configured, digest);
    if (own && pl_label_is_personal(own->label) && !tpms_are_listed(ch->c))
        return tool_fail_with(ch->c->t, m->endpoint, PL_FAIL(CONSTELLATION_MEMBER),
                              "its TPM's certificate is from a personal authority, which needs a "
                              "roster that lists the TPMs; %s",
                              tpms_can_be_listed(&ch->c->r)
                                  ? "add --list-tpms"
                                  : "a team with sealed vaults must use its shared authority");
    if (own) {
        pl_authorities_add(&ch->c->r.authorities, own);
        return -1;
    }
    if (is_withdrawn(ch, digest))
        tool_fail_as(ch->c->t, m->endpoint, PL_FAIL(CONSTELLATION_MEMBER),
                     "its TPM's certificate is from the enrolment authority %s, which %s; certify "
                     "it again with another one, and restart its vault",
                     pl_authorities_find(&ch->ever, digest)->label,
                     m->joins ? "the team has withdrawn" : "it therefore still needs");
    else
        tool_fail_as(ch->c->t, m->endpoint, PL_FAIL(CONSTELLATION_MEMBER),
                     "the vaults do not trust its TPM's enrolment authority; put that certificate "
                     "into roots/tpm under a new name, and run `pleiad constellation set`");
    return tool_exit_of(PL_E_CONSTELLATION_MEMBER);
}

static const char *caveat(const struct change *ch, bool withdraws)
{
    if (withdraws)
        return "This withdraws a TPM enrolment authority, so disks and applications that it "
               "certified can no longer attest. " FREEZES;
    if (!tpms_are_listed(ch->c))
        return "This adds a TPM enrolment authority, whose key can forge a vault's "
               "evidence. " FREEZES;
    return ch->adds_shared ? "This adds a TPM enrolment authority, whose key can forge the "
                             "evidence of applications that it certifies. " FREEZES
                           : "This adds a personal TPM enrolment authority. " FREEZES;
}

static int announce(struct change *ch)
{
    struct constellation *c = ch->c;
    const bool withdraws = named(&ch->listed, ch->withdraws) != NULL;
    c->new_authorities = withdraws;
    for (size_t i = 0; c->r.config.n && i < c->r.authorities.n; i++)
        c->new_authorities |=
            !pl_authorities_find(&ch->listed, c->r.authorities.one[i].spki_sha256);
    pl_jw_close(&ch->roots, ']');
    const pl_err e = pl_wr_end(&c->roots);
    if (!ch->configures) {
        pl_wr_free(&c->roots);
        return -1;
    }
    c->pending = c->order.configures = true;
    c->team.caveat = caveat(ch, withdraws);
    if (withdraws)
        tool_note(c->t,
                  "disks and applications that %s certified will no longer be able to attest; "
                  "move them first, as pleiad-tpm(1) describes",
                  ch->withdraws);
    return e == PL_OK ? -1 : tool_fail(c->t, "configuration", e);
}

static pl_err begin(struct change **out, struct constellation *c, const char *withdraws)
{
    struct change *ch = *out = calloc(1, sizeof(*ch));
    PL_REQUIRE(ch, NO_MEMORY);
    ch->c = c;
    ch->withdraws = withdraws ? withdraws : "";
    ch->prunes = brings_authority(&c->r);
    c->roots = pl_wr_heap(PL_CONFIG_BYTES);
    ch->roots = pl_jw(&c->roots);
    pl_jw_open(&ch->roots, '[');
    PL_TRY(pl_crypto_new(&ch->crypto));
    PL_TRY(read_rosters(ch));
    return keep_roots(ch);
}

int authorities_plan(struct constellation *c, enum proposal what, const char *withdraws)
{
    struct change *ch PL_CLEANUP(change_free) = NULL;
    int code = tpms_plan(c);
    if (code >= 0 || !c->team.team || (!withdraws && !has_enrolled_vault(&c->r)))
        return code;
    const pl_err e = begin(&ch, c, withdraws);
    if (e != PL_OK)
        return tool_use_fail(c->t, c->h.dir, e);
    if (withdraws && !named(&ch->ever, withdraws))
        return tool_usage(c->t,
                          "the roster has no enrolment authority %s; `pleiad team show` lists "
                          "each one as the TEE custom-NAME",
                          withdraws);
    code = what == PROPOSE_NONE ? -1 : propose_files(ch, what);
    for (size_t i = 0; code < 0 && i < c->r.members; i++)
        code = admit_member(ch, &c->r.member[i]);
    return code < 0 ? announce(ch) : code;
}

void tool_team_warn_of_authorities(const struct tool *t, const struct tool_team *team,
                                   const char *leaver)
{
    struct pl_authorities listed = {0};
    bool is_admin = false;
    struct pl_span member;
    struct pl_json j;
    pl_json_init(&j, tool_roster_field(team, "members"));
    for (pl_json_array(&j); pl_json_item(&j) && pl_json_raw(&j, &member);) {
        char name[64];
        tool_json_text(name, sizeof(name), member, "name");
        is_admin |=
            strcmp(name, leaver) == 0 && pl_span_is(pl_json_member(member, "role"), "\"admin\"");
    }
    if (pl_tpm_rule_of_roster(tool_roster(team)) == PL_TPMS_LISTED)
        return;
    pl_authorities_of_roster(&listed, tool_roster(team));
    for (size_t i = 0; is_admin && i < listed.n; i++)
        tool_note(t,
                  "with a copy of tpm-ca.key, %s could still forge a vault's evidence. Once they "
                  "are removed, replace the enrolment authority %s (see pleiad-tpm(1)): create "
                  "another with `pleiad tpm certify --self --dir NEW --out %s/roots/tpm/NEW.pem`, "
                  "accept it "
                  "with `pleiad constellation set`, certify and restart the hosts one at a time, "
                  "and run `pleiad constellation set --withdraw-authority %s`",
                  leaver, listed.one[i].label, team->h.dir, listed.one[i].label);
}
