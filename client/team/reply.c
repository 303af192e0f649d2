/* Replies to an invitation. A reply is a signed envelope (attest/carrier.h) of the statement
 *
 *     {"certificate":B64U, "custodian":team_custodian, "name":NAME, "role":ROLE, "team":ID,
 *      "typ":"pleiad-reply-1"}
 *
 * of which only a custodian's has the first two members. A maintainer's may also have
 * "auditor":B64U, which is its second key. */
#include "policy/customer.h"
#include "private/agent_policies.h"
#include "private/customers.h"
#include "attest/carrier.h"
#include "client/vault_list/agents.h"
#include "client/approvals/roster_request.h"
#include "client/custodians/custodian.h"
#include "client/identity/signing_key.h"
#include "platform/input/input.h"
#include "private/archive.h"
#include "private/founding.h"
#include "private/new_name.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TYP   "pleiad-reply-1"
#define AGAIN "ask its sender for another, from `pleiad join INVITATION --out REPLY`"

enum { CERTIFICATE_BYTES = 48000, ROLE_SIZE = 16, FILE_BYTES = 8 * PL_REPLY_BYTES };

static const char *const roles[] = {
    "admin",           "creator", "user", PL_ROLE_MAINTAINER, PL_REPLY_AGENT, PL_REPLY_CUSTODIAN,
    PL_REPLY_CUSTOMER, NULL};

struct pl_reply {
    struct pl_reply_info info;
    struct pl_wr text;
    char name[PL_POLICY_NAME + 1], role[ROLE_SIZE];
    uint8_t key[PL_SPKI_MAX], certificate[CERTIFICATE_BYTES];
    size_t certificate_n;
    char auditor[PL_POLICY_NAME + 1];
    uint8_t auditor_key[PL_SPKI_MAX];
    struct pl_span entry_text; /* empty unless the sender is a custodian */
    struct pl_api_team_custodian entry;
    struct pl_parsed memory;
};

#define REFUSE(...) pl_hsm_explain(PL_FAIL(TEAM_CHANGE), __VA_ARGS__)

static bool is(const char *role, const char *word) { return strcmp(role, word) == 0; }

/* ---- Reading --------------------------------------------------------------------------------- */

void pl_reply_close(struct pl_reply *reply)
{
    if (!reply)
        return;
    pl_wr_free(&reply->text);
    pl_parsed_free(&reply->memory);
    free(reply);
}

const struct pl_reply_info *pl_reply_about(const struct pl_reply *reply) { return &reply->info; }

static bool read_member(struct pl_reply *r, struct pl_json *j, struct pl_span key)
{
    if (pl_span_is(key, "auditor"))
        return pl_json_b64u(j, r->auditor_key, sizeof(r->auditor_key), &r->info.auditor_key.n);
    if (pl_span_is(key, "certificate"))
        return pl_json_b64u(j, r->certificate, sizeof(r->certificate), &r->certificate_n);
    if (pl_span_is(key, "custodian"))
        return pl_json_raw(j, &r->entry_text);
    if (pl_span_is(key, "name"))
        return pl_json_str(j, r->name, sizeof(r->name), 1, NULL);
    if (pl_span_is(key, "role"))
        return pl_json_str(j, r->role, sizeof(r->role), 1, NULL);
    if (pl_span_is(key, "team"))
        return pl_json_hex_exact(j, r->info.team, sizeof(r->info.team));
    return pl_span_is(key, "typ") && pl_json_skip(j);
}

static bool read_statement(struct pl_reply *r, struct pl_span statement)
{
    struct pl_span key;
    struct pl_json j;
    size_t role = 0;
    pl_json_init(&j, statement);
    for (pl_json_object(&j); pl_json_key(&j, &key);)
        if (!read_member(r, &j, key))
            return false;
    while (roles[role] && !is(r->role, roles[role]))
        role++;
    if (pl_json_end(&j) != PL_OK || !roles[role] || !pl_is_policy_name(pl_span_str(r->name)))
        return false;
    if (!r->entry_text.n)
        return !r->certificate_n && !is(r->role, PL_REPLY_CUSTODIAN);
    if (is(r->role, PL_REPLY_CUSTOMER))
        return false;
    if (pl_parse(&r->memory, PL_API_team_custodian, &r->entry, r->entry_text) != PL_OK)
        return false;
    r->info.custodian = (struct pl_custodian_name){r->entry.name, r->entry.fingerprint};
    return r->entry.has_signature && r->certificate_n;
}

static pl_err refuse_other_file(struct pl_span text)
{
    const struct pl_span typ = pl_json_member(pl_json_member(text, "statement"), "typ");
    if (pl_span_contains(typ, "pleiad-reply-") && !pl_span_is(typ, "\"" TYP "\""))
        return REFUSE("a later release has written this reply; update this program");
    return REFUSE("this is no reply to an invitation, or it is incomplete; " AGAIN);
}

static pl_err read_auditor(struct pl_reply *r, struct pl_crypto *c)
{
    if (!is(r->role, PL_ROLE_MAINTAINER))
        return REFUSE("only a maintainer's reply may have a second key; " AGAIN);
    (void)snprintf(r->auditor, sizeof(r->auditor), PL_AUDITOR_NAME, r->name);
    r->info.auditor = r->auditor;
    r->info.auditor_key.p = r->auditor_key;
    return pl_sha256_one(c, r->info.auditor_sha256, pl_span_of(r->info.auditor_key));
}

static pl_err read_reply(struct pl_reply *r, struct pl_bytes file)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_span statement;
    struct pl_pub signer;
    r->text = pl_wr_heap(FILE_BYTES);
    pl_wr_bytes(&r->text, pl_span_of(file));
    pl_input_canonical(&r->text);
    PL_TRY(pl_wr_end(&r->text) == PL_OK ? PL_OK : refuse_other_file(PL_LIT("")));
    PL_TRY(pl_crypto_new(&c));
    const pl_err e = pl_signed_read(c, &statement, &signer, TYP, pl_wr_span(&r->text));
    if (pl_err_code(e) == PL_E_SIGNATURE)
        return REFUSE(
            "the reply's signature does not verify, so it was damaged or altered; " AGAIN);
    if (e != PL_OK || !read_statement(r, statement))
        return refuse_other_file(pl_wr_span(&r->text));
    PL_TRY(r->info.auditor_key.n ? read_auditor(r, c) : PL_OK);
    r->info.name = r->name;
    r->info.role = r->role;
    r->info.key = (struct pl_bytes){r->key, pl_pub_to_spki(r->key, &signer)};
    return pl_sha256_one(c, r->info.key_sha256, pl_span_of(r->info.key));
}

pl_err pl_reply_open(struct pl_reply **out, struct pl_bytes text)
{
    struct pl_reply *r = calloc(1, sizeof(*r));
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(r, NO_MEMORY);
    const pl_err e = read_reply(r, text);
    if (e == PL_OK)
        *out = r;
    else
        pl_reply_close(r);
    return e;
}

/* ---- Checking -------------------------------------------------------------------------------- */

static const char *role_of(const struct pl_roster *r, const struct pl_roster_member *who)
{
    if (who->maintains)
        return PL_ROLE_MAINTAINER;
    return pl_roster_is_agent(r, who) ? PL_REPLY_AGENT : pl_api_role_word(who->role);
}

static bool names_group(const struct pl_roster *r, const char *name)
{
    return pl_roster_has_group(r, pl_span_str(name)) || is(name, PL_FIRST_AGENTS) ||
           is(name, "auditors");
}

/* A reply changes no member, except that a service whose machine was lost gets a new key. */
static pl_err check_place(const struct pl_roster *r, const char *name, const char *role,
                          const uint8_t key_sha256[static 32])
{
    const struct pl_roster_member *self = pl_roster_by_key(r, key_sha256);
    const struct pl_roster_member *named = pl_roster_named(r, pl_span_str(name));
    const bool is_service = is(role, PL_REPLY_AGENT) || is(role, PL_ROLE_MAINTAINER);
    if (self && (self != named || !is(role, role_of(r, self))))
        return REFUSE("this key is that of the member %s, whose role is %s; give %s %s a key and a "
                      "folder of its own",
                      self->name, role_of(r, self), is_service ? "the" : "a new", role);
    if (self)
        return PL_OK;
    if (!named)
        PL_TRY(pl_check_new_name(name));
    if (named && !(is_service && is(role, role_of(r, named))))
        return REFUSE("the member %s has another key; %s joins with --identity and that key, and "
                      "anybody else with another --name",
                      name, name);
    if (is(role, "admin"))
        return REFUSE("a reply cannot make %s an administrator; use `pleiad team add --role admin "
                      "%s=KEY`",
                      name, name);
    return names_group(r, name)
               ? REFUSE("%s is the name of a group; join with another --name", name)
               : PL_OK;
}

/* A customer gets no place among the members, and pl_team_admit_customer() checks its name. */
static pl_err check_reply(const struct pl_roster *r, const char *name, const char *role,
                          const uint8_t key_sha256[static 32])
{
    return is(role, PL_REPLY_CUSTOMER) ? PL_OK : check_place(r, name, role, key_sha256);
}

/* A maintainer whose machine was lost replaces its second key too, but no other member's. */
static pl_err check_auditor(const struct pl_roster *r, const struct pl_reply *reply)
{
    const struct pl_roster_member *named = pl_roster_named(r, pl_span_str(reply->auditor));
    if (named && pl_roster_named(r, pl_span_str(reply->name)) && is(role_of(r, named), "user") &&
        pl_roster_in_group(r, named, PL_LIT(PL_AUDITORS)))
        return PL_OK;
    if (named || is(reply->name, reply->auditor))
        return REFUSE(
            "this maintainer would archive the logs as %s, which is another member's name; "
            "remove that member, or join with another --name",
            reply->auditor);
    return check_place(r, reply->auditor, "user", reply->info.auditor_sha256);
}

pl_err pl_reply_check(const struct pl_reply *reply, const struct pl_team *team,
                      pl_keyring_verify_fn *verify)
{
    pl_hsm_enter();
    if (memcmp(reply->info.team, team->info.id, PL_ID_BYTES) != 0)
        return REFUSE("this replies to the invitation of another team, %.16s; send its sender this "
                      "team's invitation",
                      pl_hex32(reply->info.team).text);
    PL_TRY(check_reply(pl_anchor_roster(team->anchor), reply->name, reply->role,
                       reply->info.key_sha256));
    PL_TRY(reply->info.auditor ? check_auditor(pl_anchor_roster(team->anchor), reply) : PL_OK);
    if (!reply->entry_text.n)
        return PL_OK;
    PL_REQUIRE(verify, CALL_ARGUMENT);
    const struct pl_bytes certificate = {reply->certificate, reply->certificate_n};
    if (pl_custodian_verify_with(team->info.id, &reply->entry, certificate, verify) != PL_OK)
        return REFUSE("the custodian whom this reply names has not signed its recovery key, so "
                      "someone else may have that key; ask the custodian for their own reply");
    return PL_OK;
}

bool pl_reply_is_granted(const struct pl_reply *reply, const struct pl_team *team)
{
    const struct pl_roster *r = pl_anchor_roster(team->anchor);
    if (is(reply->role, PL_REPLY_CUSTOMER))
        return pl_roster_customer(NULL, r, reply->info.key_sha256);
    return (is(reply->role, PL_REPLY_CUSTODIAN) || pl_roster_by_key(r, reply->info.key_sha256)) &&
           (!reply->entry_text.n || pl_roster_has_custodian(r, &reply->entry));
}

pl_err pl_reply_draft_custodian(const struct pl_reply *reply, struct pl_team *team)
{
    pl_hsm_enter();
    return pl_team_draft_custodian(team, reply->entry_text,
                                   (struct pl_bytes){reply->certificate, reply->certificate_n});
}

/* ---- Writing --------------------------------------------------------------------------------- */

/* GnuPG may have a certificate's signing key without its decryption key. */
static pl_err check_decrypts(const struct pl_reply_spec *spec)
{
    static const uint8_t probe[32] = "a test of the custodian's key";
    const struct pl_openpgp *pgp = spec->openpgp;
    uint8_t sealed[4096], opened[sizeof(probe)];
    size_t sealed_n = sizeof(sealed), opened_n = sizeof(opened);
    PL_TRY(pgp->encrypt(pgp->arg, spec->custodian.fingerprint,
                        (struct pl_bytes){probe, sizeof(probe)}, sealed, &sealed_n));
    PL_TRY(pgp->decrypt(pgp->arg, spec->custodian.fingerprint, (struct pl_bytes){sealed, sealed_n},
                        opened, &opened_n));
    PL_REQUIRE(pl_span_eq(pl_span(opened, opened_n), PL_ARR(probe)), CUSTODIAN_KEY);
    return PL_OK;
}

static pl_err put_custodian(struct pl_jw *j, const struct pl_team *team,
                            const struct pl_reply_spec *spec)
{
    struct pl_wr entry PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REPLY_BYTES);
    if (spec->certificate.n > CERTIFICATE_BYTES)
        return REFUSE("the OpenPGP certificate exceeds %d bytes; remove photos and unused subkeys "
                      "with `gpg --edit-key`",
                      CERTIFICATE_BYTES);
    PL_TRY(check_decrypts(spec));
    PL_TRY(pl_custodian_generate(&entry, team, spec->custodian, spec->openpgp));
    pl_jw_put_b64u(j, "certificate", pl_span_of(spec->certificate));
    pl_jw_put_raw(j, "custodian", pl_wr_span(&entry));
    return PL_OK;
}

static const char *default_role(const struct pl_roster *r, const struct pl_roster_member *self,
                                const struct pl_reply_spec *spec)
{
    if (self)
        return role_of(r, self);
    return spec->openpgp ? PL_REPLY_CUSTODIAN : "user";
}

pl_err pl_reply_make(const struct pl_team *team, const struct pl_reply_spec *spec,
                     struct pl_hsm_result **out)
{
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REPLY_BYTES);
    struct pl_wr reply PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REPLY_BYTES);
    const struct pl_roster *r = pl_anchor_roster(team->anchor);
    const uint8_t *key_sha256 = pl_signing_key_sha256(spec->key);
    const struct pl_roster_member *self = pl_roster_by_key(r, key_sha256);
    const char *name = self ? self->name : spec->name;
    const char *role = spec->role ? spec->role : default_role(r, self, spec);
    struct pl_jw j = pl_jw(&statement);
    *out = NULL;
    pl_hsm_enter();
    if (!pl_is_policy_name(pl_span_str(name)))
        return REFUSE("a member's name has 1 to 31 of a-z A-Z 0-9 - _ . and no other character; "
                      "choose one with --name");
    PL_TRY(check_reply(r, name, role, key_sha256));
    pl_jw_open(&j, '{');
    if (spec->auditor.n)
        pl_jw_put_b64u(&j, "auditor", pl_span_of(spec->auditor));
    PL_TRY(spec->openpgp ? put_custodian(&j, team, spec) : PL_OK);
    pl_jw_put_text(&j, "name", name);
    pl_jw_put_text(&j, "role", role);
    pl_jw_put_hex(&j, "team", PL_ARR(team->info.id));
    pl_jw_put_text(&j, "typ", TYP);
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&statement));
    PL_TRY(pl_any_signed_make(team->app->crypto, &reply, pl_signing_priv(spec->key), TYP,
                              pl_wr_span(&statement)));
    return pl_result_of(out, &reply, 0);
}
