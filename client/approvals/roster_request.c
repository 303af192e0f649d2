#include "client/approvals/approval.h"
#include "client/approvals/roster_request.h"
#include "policy/team/annex.h"

#include <stdio.h>
#include <string.h>

enum { PROOFS_MAX = 32, DISPLAY_BYTES = 4 << 20 };

bool pl_is_roster_request(struct pl_span text)
{
    return pl_span_is(pl_json_member(text, "typ"), "\"pleiad-roster-request-1\"");
}

void pl_roster_request_free(struct pl_roster_request *r)
{
    pl_roster_put(r->current);
    pl_roster_put(r->next);
    pl_wr_free(&r->config);
    pl_wr_free(&r->envelopes);
    pl_wr_free(&r->display);
    pl_wr_free(&r->returning);
    pl_parsed_free(&r->memory);
}

static unsigned lacking(const struct pl_roster_request *r, const struct pl_roster *of)
{
    const unsigned have = (unsigned)__builtin_popcount(pl_roster_signers(r->next, of));
    return have < of->m.quorum ? (unsigned)of->m.quorum - have : 0;
}

/* Those of `of` who could bring its quorum nearer, unless `listed` has them too. */
static void list_unsigned(struct pl_wr *w, const struct pl_roster_request *r,
                          const struct pl_roster *of, const struct pl_roster *listed)
{
    const uint32_t signers = pl_roster_signers(r->next, of);
    for (size_t i = 0; lacking(r, of) && i < of->m.members.n; i++) {
        const struct pl_roster_member *who = &of->member[i];
        const struct pl_roster_member *twin = pl_roster_named(listed, pl_span_str(who->name));
        if (!(who->admin_bit & ~signers) || (twin && twin->admin_bit))
            continue;
        pl_wr_str(w, w->n ? ", " : "");
        pl_wr_str(w, who->name);
    }
}

/* The reader of the logins relies on their being canonical, and on no key being repeated. */
static pl_err check_logins(struct pl_span text)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * text.n + 64);
    const bool is_canonical = text.p[0] == '{' && pl_jcs_wide(&canonical, text) == PL_OK &&
                              pl_span_eq(pl_wr_span(&canonical), text);
    return pl_hsm_explain(is_canonical ? PL_OK : PL_FAIL(ROSTER_ANNEX),
                          "its logins are not a canonical JSON object");
}

static pl_err read_supplements(struct pl_roster_request *r, struct pl_crypto *c)
{
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(pl_supplements_unpack(&plain, r->m.supplements));
    struct pl_rd in = pl_rd(pl_wr_span(&plain));
    for (size_t i = 0; i < (size_t)2 * (PL_ANNEX_PARTS - 1) && pl_rd_left(&in); i++) {
        const struct pl_span text = pl_rd_vec(&in, PL_SUPPLEMENT_BYTES);
        PL_TRY(pl_annex_offer(r->current, c, text));
        PL_TRY(pl_annex_offer(r->next, c, text));
    }
    PL_REQUIRE(pl_rd_end(&in) == PL_OK, APPROVAL_FILE);
    if (pl_annex_has_supplements(r->current) && !pl_annex_is_complete(r->current))
        return pl_hsm_explain(PL_FAIL(ROSTER_ANNEX),
                              "the request lacks a supplement of the present annex");
    const struct pl_span logins = pl_annex_part_text(r->next, PL_PART_LOGINS);
    return logins.n ? check_logins(logins) : PL_OK;
}

static pl_err read_annexes(struct pl_roster_request *r, struct pl_crypto *c)
{
    const char *why = "";
    for (size_t i = 0; i < r->m.policies.n; i++) {
        PL_TRY(pl_annex_offer(r->current, c, r->m.policies.v[i]));
        PL_TRY(pl_annex_offer(r->next, c, r->m.policies.v[i]));
    }
    PL_TRY(read_supplements(r, c));
    const pl_err e = pl_annex_follows(r->current, r->next, &why);
    if (pl_roster_has_annex(r->next) && !r->next->annex.n)
        return pl_hsm_explain(e,
                              "%s; copy the files annex.*.json into the requester's folder, from "
                              "the newest backup or from another administrator's folder",
                              why);
    return pl_hsm_explain(e, "%s", why);
}

pl_err pl_roster_request_show(struct pl_roster_request *r, struct pl_crypto *c)
{
    pl_wr_free(&r->display);
    r->display = pl_wr_heap(DISPLAY_BYTES);
    PL_TRY(pl_roster_difference(&r->display, c, r));
    pl_wr_u8(&r->display, 0);
    return pl_wr_end(&r->display);
}

pl_err pl_roster_request_read(struct pl_roster_request *out, struct pl_crypto *c,
                              struct pl_span text)
{
    PL_REQUIRE(pl_parse(&out->memory, PL_API_roster_request, &out->m, text) == PL_OK,
               APPROVAL_FILE);
    PL_TRY(pl_roster_load(&out->current, c, out->m.current, NULL));
    PL_TRY(pl_roster_load(&out->next, c, out->m.next, NULL));
    PL_TRY(pl_roster_descends(out->current, out->next));
    PL_REQUIRE(out->next->m.serial == out->current->m.serial + 1 &&
                   memcmp(out->next->m.basis, out->current->basis, 32) == 0,
               ROSTER_FORK);
    struct pl_wr names = pl_wr_fixed(out->unsigned_admins, sizeof(out->unsigned_admins) - 1);
    list_unsigned(&names, out, out->current, NULL);
    /* Otherwise a new administrator's signature would not lower the number that is missing. */
    if (lacking(out, out->next) > lacking(out, out->current))
        list_unsigned(&names, out, out->next, lacking(out, out->current) ? out->current : NULL);
    PL_TRY(read_annexes(out, c));
    return pl_roster_request_show(out, c);
}

static bool has_new_signer(const struct pl_roster *more, const struct pl_roster_request *r)
{
    return pl_roster_signers(more, r->current) != pl_roster_signers(r->next, r->current) ||
           pl_roster_signers(more, r->next) != pl_roster_signers(r->next, r->next);
}

/* The other administrators have agreed to the configuration before, and can sign without it. */
static pl_err check_seen(const struct pl_roster_request *r, struct pl_crypto *c, bool is_new_admin)
{
    if (!is_new_admin && r->next->m.quorum <= r->current->m.quorum)
        return PL_OK;
    if (!pl_roster_is_shown_whole(r->current, r->next) || !r->next->m.has_config ||
        pl_roster_request_config(r, c, r->next).n)
        return PL_OK;
    return pl_hsm_explain(
        PL_FAIL(TEAM_CHANGE),
        "the signer must see the vaults' configuration, which neither the request, "
        "this folder nor a vault has; first run `pleiad constellation resume`");
}

pl_err pl_roster_request_add(struct pl_wr *out, struct pl_crypto *c,
                             const struct pl_roster_request *r, struct pl_span envelope)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ROSTER_BYTES);
    struct pl_roster *more PL_CLEANUP(pl_roster_cleanup) = NULL;
    struct pl_span proof[PROOFS_MAX];
    const size_t n = r->next->envelopes.n;
    PL_REQUIRE(n < PROOFS_MAX, STATEMENT_COUNT);
    PL_REQUIRE(pl_span_eq(pl_json_member(envelope, "statement"), r->next->statement),
               APPROVAL_FILE);
    for (size_t i = 0; i < n; i++)
        proof[i] = r->next->envelopes.v[i];
    proof[n] = pl_json_member(envelope, "proof");
    PL_TRY(pl_api_write_signed_roster(
        &text,
        &(struct pl_api_signed_roster){.proofs = {proof, n + 1}, .roster = r->next->statement}));
    PL_TRY(pl_roster_load(&more, c, pl_wr_span(&text), NULL));
    const struct pl_roster_member *was = pl_roster_signer(more, n, r->current);
    const struct pl_roster_member *is = pl_roster_signer(more, n, r->next);
    if (!(was && was->admin_bit) && !(is && is->admin_bit))
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE), "only an administrator signs a roster");
    PL_REQUIRE(has_new_signer(more, r), APPROVAL_TWICE);
    PL_TRY(check_seen(r, c, !was || !was->admin_bit));
    const struct pl_span config = pl_wr_span(&r->config);
    struct pl_api_roster_request m = r->m;
    if (config.n)
        m.configs = (struct pl_spans){&config, 1};
    m.next = more->text;
    return pl_api_write_roster_request(out, &m);
}

unsigned pl_team_missing(const struct pl_approval *request, const char **out_who)
{
    const struct pl_roster_request *r = &request->content->roster;
    if (out_who)
        *out_who = r->unsigned_admins;
    if (!r->next)
        return 0;
    const unsigned before = lacking(r, r->current), after = lacking(r, r->next);
    return before > after ? before : after;
}
