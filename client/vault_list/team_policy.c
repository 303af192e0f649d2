/* The policies of a team's new keys. */
#include "client/vault_list/recoverable.h"
#include "client/vault_list/team.h"
#include "policy/change.h"
#include "policy/rights.h"
#include "policy/team/builds.h"
#include "vault/records/register.h"

#include <string.h>

#define ZEROS "0000000000000000000000000000000000000000000000000000000000000000"

#define PUT(w, ...) pl_wr_all(w, (const char *const[]){__VA_ARGS__, NULL})

static void put_operations(struct pl_wr *w, uint64_t ops)
{
    const char *before = "\"";
    for (enum pl_op op = PL_OP_NONE + 1; op < PL_OP_COUNT; op++)
        if (ops & PL_OP_BIT(op)) {
            PUT(w, before, pl_op_row(op)->word, "\"");
            before = ",\"";
        }
}

/* The one principal that uses a key. Names need no escapes. */
struct user {
    const char *group, *name;
    const char *application; /* whose list of builds it admits; NULL: it is the member `name` */
    struct pl_span reference;
    bool replicates;
};

static void put_user(struct pl_wr *w, const struct user *u)
{
    PUT(w, "\"", u->group, "\":{\"", u->name, "\":{\"kind\":");
    if (!u->application) {
        PUT(w, "\"team\",\"member\":\"", u->name, "\",\"team\":\"" ZEROS "\"}}}");
        return;
    }
    PUT(w, "\"tee\",\"profiles\":[\"", u->application, "\"]}}},\"profiles\":{\"", u->application,
        "\":");
    pl_wr_bytes(w, u->reference);
    PUT(w, "}");
}

/* Any administrator looks after the key, and only the quorum widens it. The group of auditors reads
 * its metadata, if the team has one. */
static pl_err put_default(struct pl_wr *w, const struct user *u, uint64_t ops, bool has_auditors)
{
    const uint64_t looks = PL_OP_BIT(PL_OP_DESCRIBE) | PL_OP_BIT(PL_OP_LIST) |
                           PL_OP_BIT(PL_OP_READ_POLICY) | PL_OP_BIT(PL_OP_AUDIT);
    static const char auditors[] = "\"auditors\":{\"auditors\":{\"kind\":\"team\","
                                   "\"group\":\"auditors\",\"team\":\"" ZEROS "\"}},";
    PUT(w, "{\"pleiad_policy\":1,\"salt\":\"AAAAAAAAAAAAAAAAAAAAAA\",\"principals\":{",
        "\"owner\":{\"team\":{\"kind\":\"team\",\"team\":\"" ZEROS "\"}},",
        "\"managers\":{\"admins\":{\"kind\":\"team\",\"group\":\"admins\",\"team\":\"" ZEROS
        "\"}},",
        has_auditors ? auditors : "");
    put_user(w, u);
    PUT(w, ",\"vault_profiles\":{\"team\":{\"team\":\"", ZEROS, "\"}},",
        "\"operations\":[{\"id\":\"use\",\"to\":[\"", u->group, "/", u->name, "\"],\"allow\":[");
    put_operations(w, ops | looks);
    PUT(w, "]},{\"id\":\"maintain\",\"to\":[\"managers/admins\"],\"allow\":[");
    put_operations(w, looks | (ops & PL_OP_BIT(PL_OP_ROTATE)));
    if (has_auditors) {
        PUT(w, "]},{\"id\":\"inspect\",\"to\":[\"auditors/auditors\"],\"allow\":[");
        put_operations(w, looks);
    }
    PUT(w, "]}],\"lifecycle\":{\"recoverable\":true},\"staging\":{\"by\":[\"managers/"
           "admins\"]},\"mutability\":{");
    for (enum pl_guard g = PL_GUARD_OWNER; g <= PL_GUARD_LIFECYCLE_ACTS; g++)
        PUT(w, "\"", pl_guard_word(g), "\":{\"by\":[\"owner/*\"]},");
    PUT(w, "\"narrow\":{\"by\":[\"managers/admins\"]},\"transfer\":{\"by\":[\"managers/admins\"");
    if (u->replicates)
        PUT(w, ",\"", u->group, "/", u->name, "\"");
    PUT(w, "]}}}");
    return pl_wr_end(w);
}

/* Appends the text with `with` and the id in place of each `what`, which ends with zeros. */
static void put_replaced(struct pl_wr *out, struct pl_span text, const char *what, const char *with,
                         const uint8_t team[static 32])
{
    for (const uint8_t *at; text.n && (at = memmem(text.p, text.n, what, strlen(what)));) {
        const size_t before = (size_t)(at - text.p), after = before + strlen(what);
        pl_wr_bytes(out, pl_span(text.p, before));
        PUT(out, with, pl_hex32(team).text);
        text = pl_span_sub(text, after, text.n - after);
    }
    pl_wr_bytes(out, text);
}

/* Quotes within strings are escaped, so these patterns match only members. */
pl_err pl_team_fill(struct pl_wr *out, struct pl_span template, const uint8_t team[static 32])
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct pl_wr named PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    PL_TRY(pl_jcs(&canonical, template));
    put_replaced(&named, pl_wr_span(&canonical), "\"team\":\"" ZEROS, "\"team\":\"", team);
    PL_TRY(pl_wr_end(&named));
    const struct pl_span text = pl_wr_span(&named);
    if (pl_json_member(text, "data_owner").n) { /* its owner stays blank */
        pl_wr_bytes(out, text);
        return pl_wr_end(out);
    }
    const struct pl_span owners = pl_json_member(pl_json_member(text, "principals"), "owner");
    const size_t start = owners.n ? (size_t)(owners.p - text.p) : 0, end = start + owners.n;
    pl_wr_bytes(out, pl_span(text.p, start));
    put_replaced(out, owners, "\"kind\":\"key\",\"spki_sha256\":\"" ZEROS,
                 "\"kind\":\"team\",\"team\":\"", team);
    pl_wr_bytes(out, pl_span_sub(text, end, text.n - end));
    return pl_wr_end(out);
}

static pl_err explain_caller(const struct pl_anchor *a, const struct pl_app *app)
{
    const struct pl_roster_member *member = pl_anchor_member(a, app);
    PL_REQUIRE(member, TEAM_MEMBER);
    return pl_hsm_explain(PL_FAIL(TEAM_ROLE),
                          "%s is a %s, and only a creator or an administrator "
                          "creates keys",
                          member->name, member->maintains ? PL_ROLE_MAINTAINER : "user");
}

static pl_err write_default(struct pl_wr *out, const struct pl_roster *r, const struct user *u,
                            uint64_t ops)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_REQUIRE(r, TEAM_MEMBER);
    PL_TRY(put_default(&w, u, ops, pl_roster_has_group(r, PL_LIT("auditors"))));
    return pl_team_fill(out, pl_wr_span(&w), r->team);
}

/* A creator who is no administrator makes the key's first replicas. */
pl_err pl_team_policy_allowing(struct pl_wr *out, const struct pl_anchor *a,
                               const struct pl_app *app, uint64_t ops)
{
    const struct pl_roster_member *creator = pl_anchor_member(a, app);
    if (!pl_member_creates(creator))
        return explain_caller(a, app);
    const struct user u = {
        .group = "clients", .name = creator->name, .replicates = !creator->admin_bit};
    return write_default(out, pl_anchor_roster(a), &u, ops);
}

pl_err pl_team_policy_for_builds(struct pl_wr *out, struct pl_crypto *c, const struct pl_roster *r,
                                 const char *application, const char *principal)
{
    struct pl_wr reference PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REFERENCE_BYTES);
    PL_TRY(pl_reference_write(&reference, c, application));
    const struct user u = {.group = "apps",
                           .name = principal,
                           .application = application,
                           .reference = pl_wr_span(&reference)};
    return write_default(out, r, &u, PL_OP_BIT(PL_OP_EXPORT));
}

static bool is_approved(const struct pl_roster *roster, struct pl_span policy)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    uint8_t digest[PL_SHA256_BYTES];
    return pl_crypto_new(&c) == PL_OK && pl_policy_common(c, digest, policy) == PL_OK &&
           pl_roster_template(roster, digest);
}

/* Any addition would make a policy differ from the one that the team has approved. */
static pl_err fill_for_new_key(struct pl_wr *out, const struct pl_anchor *a,
                               struct pl_span template)
{
    struct pl_wr filled PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    const struct pl_roster *roster = pl_anchor_roster(a);
    PL_TRY(pl_team_fill(&filled, template, a->owner_sha256));
    const struct pl_span policy = pl_wr_span(&filled);
    if (pl_policy_forgets_backups(roster, policy) && !is_approved(roster, policy))
        return pl_policy_with_backups(out, policy);
    pl_wr_bytes(out, policy);
    return pl_wr_end(out);
}

pl_err pl_team_policy(struct pl_wr *out, const struct pl_anchor *a, const struct pl_app *app,
                      struct pl_span template, enum pl_key_type type, bool exportable)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_owner_policy(&w, type, exportable));
    if (template.n && !pl_span_eq(template, pl_wr_span(&w)))
        return fill_for_new_key(out, a, template);
    return pl_team_policy_allowing(out, a, app, pl_type_operations(type, exportable));
}
