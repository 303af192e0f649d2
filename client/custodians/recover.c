/* A custodian opens locked vaults. Nothing is stored: the vaults say what is left to do. */
#include "client/approvals/approval.h"
#include "client/approvals/roster_request.h"
#include "client/custodians/custodian.h"
#include "client/custodians/unlock.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum { POLL_MS = 100, EVIDENCE_BYTES = 8192 };

struct pl_recovery {
    struct pl_custodian *custodian;
    struct pl_team *team;
    const struct pl_approval *request; /* may be NULL */
    struct pl_roster *roster;          /* that judges the vaults */
    struct pl_recovery_info info;
    struct pl_wr signers;
    struct pl_custodian_vault row[PL_VAULTS_MAX];
    struct target {
        struct pl_unlock_view *view; /* as it was verified */
        char evidence[EVIDENCE_BYTES];
    } target[PL_VAULTS_MAX];
};

void pl_recovery_close(struct pl_recovery *r)
{
    if (!r)
        return;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        pl_unlock_view_cleanup(&r->target[i].view);
    pl_roster_put(r->roster);
    pl_wr_free(&r->signers);
    free(r);
}

const struct pl_recovery_info *pl_recovery_about(const struct pl_recovery *r) { return &r->info; }

/* ---- The roster ------------------------------------------------------------------------------ */

/* A request also has the roster that it replaces, which brings an older folder up to date. */
static pl_err follow_request(struct pl_team *team, const struct pl_roster_request *q)
{
    struct pl_vault_list *newer PL_CLEANUP(pl_vault_list_free) = NULL;
    struct pl_vault_list *whole PL_CLEANUP(pl_vault_list_free) = NULL;
    if (q->current->m.serial > team->info.serial)
        PL_TRY(pl_team_list_extend(&newer, team->anchor->list, q->current));
    PL_TRY(pl_team_list_extend(&whole, newer ? newer : team->anchor->list, q->next));
    PL_REQUIRE(memcmp(pl_chain_head(&whole->chain)->sha256, q->next->sha256, 32) == 0,
               ROSTER_STALE);
    if (!newer)
        return PL_OK;
    struct pl_vault_list *taken = newer;
    newer = NULL;
    PL_TRY(pl_anchor_follow(team->anchor, team->app, taken));
    return pl_team_inform(team);
}

static pl_err explain_request(pl_err e, const struct pl_team *team, const struct pl_roster *next)
{
    const unsigned long long known = team->info.serial, given = next->m.serial;
    if (pl_err_code(e) == PL_E_ROSTER_GAP)
        return pl_hsm_explain(PL_FAIL(UNLOCK_ROSTER),
                              "it knows roster %llu, and the request is for %llu", known, given);
    const bool overtaken =
        pl_err_code(e) == PL_E_ROSTER_FORK || pl_err_code(e) == PL_E_ROSTER_STALE;
    return pl_hsm_explain(e, "the request is for roster %llu, and this folder knows roster %llu%s",
                          given, known,
                          overtaken ? "; ask an administrator for a new request" : "");
}

static pl_err choose_roster(struct pl_recovery *r)
{
    const struct pl_roster_request *q = r->request ? &r->request->content->roster : NULL;
    if (q && !q->next)
        return pl_hsm_explain(PL_FAIL(APPROVAL_FILE), "it is about a key, and not about the team");
    const bool is_new = q && memcmp(q->next->sha256, r->team->info.roster_sha256, 32) != 0;
    if (is_new)
        PL_TRY(explain_request(follow_request(r->team, q), r->team, q->next));
    r->roster = is_new ? q->next : pl_chain_head(&r->team->anchor->list->chain);
    r->roster->refs++;
    r->info.in_force = !is_new;
    return PL_OK;
}

/* The quorum that signed it may include administrators whom it removes. */
static pl_err describe_roster(struct pl_recovery *r)
{
    const struct pl_chain *chain = &r->team->anchor->list->chain;
    const struct pl_roster *is = r->roster;
    PL_ASSERT(is);
    const size_t at = pl_chain_from(chain, is->m.serial);
    const struct pl_roster *was = at ? chain->roster[at - 1] : is;
    r->signers = pl_wr_heap(PL_ROSTER_BYTES);
    for (size_t i = 0; i < is->envelopes.n; i++) {
        const struct pl_roster_member *who = pl_roster_signer(is, i, was);
        who = who && who->admin_bit ? who : pl_roster_signer(is, i, is);
        if (!who || !who->admin_bit)
            continue;
        pl_wr_str(&r->signers, r->signers.n ? ", " : "");
        pl_wr_str(&r->signers, who->name);
    }
    pl_wr_u8(&r->signers, 0);
    r->info.signers = (const char *)r->signers.p;
    r->info.serial = is->m.serial;
    r->info.date_s = is->m.date;
    memcpy(r->info.roster_sha256, is->sha256, sizeof(is->sha256));
    return pl_wr_end(&r->signers);
}

/* ---- The vaults ------------------------------------------------------------------------------ */

static void count_parts(struct pl_custodian_vault *row, const struct pl_custodian *c,
                        const struct pl_unlock_view *view)
{
    const struct pl_parts *parts = &view->request.parts;
    const struct pl_api_root_part *own = pl_custodian_part(c, parts);
    row->state = view->m.has_request  ? PL_CUSTODIAN_LOCKED
                 : view->m.unlockable ? PL_CUSTODIAN_OPEN
                                      : PL_CUSTODIAN_SEALED;
    row->quorum = (unsigned)parts->m.custodian_quorum;
    row->received = 0;
    row->has_own = false;
    for (size_t i = 0; i < view->m.received.n; i++) {
        const struct pl_api_root_part *part = pl_parts_find(parts, view->m.received.v[i].p);
        row->received += part && !part->has_endpoint;
        row->has_own |= part && part == own;
    }
}

/* If the vault has had a roster that this folder lacks, that one may have withdrawn the build. */
static pl_err judge(const struct pl_recovery *r, const struct pl_unlock_request *request)
{
    const struct pl_api_root_parts *parts = &request->parts.m;
    PL_REQUIRE(memcmp(parts->team, r->team->info.id, PL_ID_BYTES) == 0, ROSTER_TEAM);
    PL_REQUIRE(pl_chain_has_basis(&r->team->anchor->list->chain, parts->basis) &&
                   parts->serial <= r->team->info.serial,
               UNLOCK_ROSTER);
    PL_TRY(pl_unlock_check(r->team->app->crypto, request, r->roster, pl_app_now()));
    PL_REQUIRE(pl_custodian_part(r->custodian, &request->parts), UNLOCK_HOLDER);
    return PL_OK;
}

static pl_err verify_vault(struct pl_recovery *r, size_t i)
{
    struct target *t = &r->target[i];
    struct pl_wr text = pl_wr_fixed(t->evidence, sizeof(t->evidence) - 1);
    struct pl_jw j = pl_jw(&text);
    t->view = calloc(1, sizeof(*t->view));
    PL_REQUIRE(t->view, NO_MEMORY);
    PL_TRY(pl_unlock_look(t->view, r->team->app, &r->roster->m.vaults.v[i]));
    count_parts(&r->row[i], r->custodian, t->view);
    if (r->row[i].state != PL_CUSTODIAN_LOCKED)
        return PL_OK;
    const struct pl_unlock_request *request = &t->view->request;
    pl_show_claims(&j, r->team->app->crypto, &request->claims, &request->parts.self);
    PL_TRY(pl_wr_end(&text));
    r->row[i].evidence = t->evidence;
    return judge(r, request);
}

static pl_err survey(struct pl_recovery *r)
{
    PL_TRY(choose_roster(r));
    PL_TRY(describe_roster(r));
    r->info.vault = r->row;
    r->info.vaults = r->roster->m.vaults.n;
    for (size_t i = 0; i < r->info.vaults; i++) {
        r->row[i] = pl_custodian_row(&r->roster->m.vaults.v[i]);
        r->row[i].error = verify_vault(r, i);
    }
    return PL_OK;
}

pl_err pl_recovery_open(struct pl_recovery **out, struct pl_custodian *custodian,
                        const struct pl_approval *request)
{
    struct pl_recovery *r = calloc(1, sizeof(*r));
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(r, NO_MEMORY);
    r->custodian = custodian;
    r->team = custodian->team;
    r->request = request;
    const pl_err e = survey(r);
    if (e == PL_OK)
        *out = r;
    else
        pl_recovery_close(r);
    return e;
}

/* ---- Sending --------------------------------------------------------------------------------- */

static bool is_verified(const struct pl_custodian_vault *row)
{
    return row->state == PL_CUSTODIAN_LOCKED && row->error == PL_OK;
}

static pl_err send_part(struct pl_recovery *r, size_t i)
{
    struct pl_wr part PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    const struct pl_unlock_request *request = &r->target[i].view->request;
    PL_TRY(pl_custodian_send(&part, r->custodian, &request->parts, &request->key, 0));
    return pl_unlock_call(&answer, r->team->app, r->row[i].endpoint, "/v1/unlock/part",
                          pl_wr_span(&part));
}

/* A vault does not answer while it opens, and its peers may open it before the part arrives. So
 * the result is what it says afterwards, and not `sent`. */
static pl_err await_vault(struct pl_recovery *r, size_t i, pl_err sent, int64_t until_ms)
{
    struct pl_custodian_vault *row = &r->row[i];
    for (;; (void)poll(NULL, 0, POLL_MS)) {
        struct pl_unlock_view *view PL_CLEANUP(pl_unlock_view_cleanup) = calloc(1, sizeof(*view));
        PL_REQUIRE(view, NO_MEMORY);
        const pl_err e = pl_unlock_look(view, r->team->app, &r->roster->m.vaults.v[i]);
        if (e == PL_OK)
            count_parts(row, r->custodian, view);
        if (e == PL_OK && row->state != PL_CUSTODIAN_LOCKED)
            return PL_OK;
        if (e == PL_OK && row->received < row->quorum)
            return row->has_own ? PL_OK : sent != PL_OK ? sent : PL_FAIL(UNLOCK_PART);
        if (pl_clock_mono_ms() >= until_ms)
            return e == PL_OK ? PL_FAIL(NET_DEADLINE) : e;
    }
}

/* Does nothing until a majority is open. Vaults that have just opened may still be starting. */
static pl_err apply(struct pl_recovery *r, int64_t until_ms)
{
    size_t open = 0;
    for (size_t i = 0; i < r->info.vaults; i++)
        open += r->row[i].state == PL_CUSTODIAN_OPEN || r->row[i].state == PL_CUSTODIAN_SEALED;
    if (!r->request || 2 * open <= r->info.vaults)
        return PL_OK;
    pl_err e;
    while (pl_err_code(e = pl_team_apply(r->team, r->request, NULL)) == PL_E_ROSTER_UNCONFIRMED &&
           pl_clock_mono_ms() < until_ms)
        (void)poll(NULL, 0, 5 * POLL_MS);
    r->info.in_force = e == PL_OK;
    return e;
}

pl_err pl_recovery_send(struct pl_recovery *r, unsigned wait_ms)
{
    pl_err sent[PL_VAULTS_MAX] = {0};
    pl_hsm_enter();
    for (size_t i = 0; i < r->info.vaults; i++) {
        struct pl_custodian_vault *row = &r->row[i];
        if (!is_verified(row) || row->has_own)
            continue;
        const pl_err e = pl_custodian_check(r->custodian, &r->target[i].view->request.parts);
        if (e != PL_OK && pl_err_code(e) != PL_E_UNLOCK_PART)
            return e; /* the recovery key is unusable, and would be for every vault */
        row->error = e == PL_OK ? e : PL_FAIL(UNLOCK_PARTS);
    }
    for (size_t i = 0; i < r->info.vaults; i++)
        if (is_verified(&r->row[i]))
            sent[i] = r->row[i].has_own ? PL_OK : send_part(r, i);
    const int64_t until_ms = pl_clock_mono_ms() + wait_ms;
    for (size_t i = 0; i < r->info.vaults; i++)
        if (sent[i])
            r->row[i].error = await_vault(r, i, sent[i], until_ms);
    return apply(r, until_ms);
}
