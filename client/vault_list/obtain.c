/* Finding the current vault list. Files and addresses are untrusted sources of candidates. A
 * candidate is current when a quorum of its own vaults, attested over fresh connections, knows no
 * newer one; that test needs neither a clock nor storage. */
#include "client/hsm/round.h"
#include "client/vault_list/ask.h"
#include "client/vault_list/chain.h"
#include "client/vault_list/documents.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"
#include "platform/retry.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROUNDS = 8, SOURCE_SIZE = 4096 };

static const char system_file[] = "/etc/pleiad/" PL_VAULT_LIST_FILE;

/* ---- Asking vaults for their lists (ask.h) --------------------------------------------------- */

struct pl_broadcast *pl_broadcast_new(void) { return calloc(1, sizeof(struct pl_broadcast)); }

void pl_broadcast_free(struct pl_broadcast **b)
{
    if (*b)
        pl_vault_list_free(&(*b)->newer);
    free(*b);
}

static pl_err take_list(struct pl_broadcast *b, struct pl_span body)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    if (*b->known && pl_span_is(body, PL_ROSTER_UNCHANGED)) {
        b->same++;
        return PL_OK;
    }
    PL_TRY(pl_anchor_read_list(&list, b->app->crypto, b->owner, body));
    const struct pl_roster *head = pl_chain_head(&list->chain);
    if (head && b->shunned && memcmp(head->sha256, b->shunned, sizeof(head->sha256)) == 0)
        return PL_OK;
    if (pl_list_rank(list) <= b->rank) {
        b->same += head && memmem(body.p, body.n, head->statement.p, head->statement.n);
        return PL_OK;
    }
    pl_vault_list_free(&b->newer);
    b->rank = pl_list_rank(list);
    b->newer = list;
    list = NULL;
    return PL_OK;
}

static bool answered(struct pl_round *r, size_t i)
{
    struct pl_broadcast *b = r->user;
    const struct pl_hsm_result *answer = r->answer[i];
    const enum pl_code code = pl_err_code(answer->error);
    if (b->answer && answer->error == PL_OK)
        pl_wr_bytes(b->answer, pl_result_span(answer));
    if (b->owner && answer->error == PL_OK)
        pl_round_reject(r, i, take_list(b, pl_result_span(answer)));
    /* A vault that has no list knows no newer one. */
    if (b->owner && !pl_anchor_follows_rosters(b->owner) && code == PL_E_VAULT_LIST_NONE)
        pl_round_accept(r, i);
    r->stop = b->newer || (b->enough && pl_answered(&b->report) >= b->enough);
    return false;
}

pl_err pl_broadcast_run(struct pl_broadcast *b, struct pl_app *app)
{
    const enum pl_connect_as unanchored = b->inspects ? PL_AS_INSPECTOR : PL_AS_OBSERVER;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = b->vault,
                                                   .vaults = pl_first_vaults(b->places),
                                                   .method = b->method,
                                                   .path = b->path,
                                                   .if_none_match = b->known,
                                                   .body = b->body,
                                                   .deadline_ms = b->deadline_ms ? b->deadline_ms
                                                                                 : PL_RECOVER_MS,
                                                   .as = b->anchor ? PL_AS_CALLER : unanchored,
                                                   .repeatable = true,
                                                   .need = !b->redial  ? 0
                                                           : b->enough ? b->enough
                                                                       : 1,
                                                   .answered = answered,
                                                   .user = b,
                                                   .report = &b->report};
    PL_REQUIRE(b->places > 0, DESCRIPTOR_FORM);
    b->app = app;
    for (size_t i = 0; i < b->places; i++)
        b->vault[i].place = b->place[i];
    return pl_round_run_as(&r, app, b->anchor);
}

/* ---- The search ------------------------------------------------------------------------------ */

struct search {
    struct pl_anchor *anchor;
    struct pl_app *app;
    struct pl_list_terms terms;
    bool contested;      /* a vault has a rival of the newest roster */
    bool shuns;          /* a roster that vaults offered has lost to a rival: */
    uint8_t shunned[32]; /* its digest */
    bool settled;        /* half of the vaults have the list, and not only no newer one */
    struct pl_place address[PL_VAULTS_MAX]; /* without vault ids */
    size_t addresses;
    char path[96];
    char saved[SOURCE_SIZE]; /* the file for the newest list; "": none */
    uint64_t stored;         /* the highest rank in any of the app's files */
    bool redial;             /* nothing else has helped, so the vaults may be starting */
    bool is_starting;        /* a vault has said that it will serve soon */
    bool lacks_policies;     /* the roster is confirmed, but its supplement has not come */
    pl_err why;              /* there is no current list so far */
    char detail[400];        /* of `why` */
};

pl_err pl_app_add_vault_list_source(struct pl_app *app, const char *source)
{
    PL_REQUIRE(source && *source && app->list_sources < PL_LIST_SOURCES, CALL_ARGUMENT);
    char *copy = strdup(source);
    PL_REQUIRE(copy, NO_MEMORY);
    app->list_source[app->list_sources++] = copy;
    return PL_OK;
}

static bool has_rosters(const struct search *s) { return pl_anchor_follows_rosters(s->anchor); }

static uint64_t known_serial(const struct search *s)
{
    return s->anchor->list ? s->anchor->list->m.serial : 0;
}

static uint64_t known_rank(const struct search *s) { return pl_list_rank(s->anchor->list); }

static void add_address(struct search *s, struct pl_span address)
{
    for (size_t i = 0; i < s->addresses; i++)
        if (pl_span_is(address, s->address[i].endpoint))
            return;
    if (s->addresses < PL_VAULTS_MAX)
        snprintf(s->address[s->addresses++].endpoint, sizeof(s->address->endpoint), "%.*s",
                 (int)address.n, (const char *)address.p);
}

/* Takes *list over if it is newer than the anchor's. */
static pl_err consider(struct search *s, struct pl_vault_list **list)
{
    struct pl_vault_list *newer = *list;
    if (pl_list_rank(newer) <= known_rank(s))
        return PL_OK;
    *list = NULL;
    return pl_anchor_follow(s->anchor, s->app, newer);
}

/* *out is NULL if there is no such file, or if it has the other kind of list. */
static pl_err load(struct pl_vault_list **out, const struct search *s, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CHAIN_BYTES);
    if (!has_rosters(s))
        return pl_vault_list_load(out, s->app->crypto, &s->anchor->owner, path);
    const pl_err e = pl_chain_file_read(&text, path);
    if (pl_err_code(e) == PL_E_FILE_MISSING || pl_json_member(pl_wr_span(&text), "statement").n)
        return PL_OK;
    return e == PL_OK ? pl_anchor_read_list(out, s->app->crypto, s->anchor, pl_wr_span(&text)) : e;
}

/* An unusable file is reported only if no other source has a list. */
static pl_err add_source(struct search *s, const char *source)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    if (!strchr(source, '/') && pl_endpoint_ok(pl_span_str(source))) {
        add_address(s, pl_span_str(source));
        return PL_OK;
    }
    const pl_err e = load(&list, s, source);
    if (e != PL_OK) {
        s->why = e;
        snprintf(s->detail, sizeof(s->detail), "%.*s", (int)sizeof(s->detail) - 1, source);
    }
    s->stored = pl_list_rank(list) > s->stored ? pl_list_rank(list) : s->stored;
    return consider(s, &list);
}

/* The saved list is a cache, so a damaged one is no error. It is named after its owner, because one
 * folder may serve the anchors of several. */
static pl_err read_saved(struct search *s)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    if (!s->app->list_folder)
        return PL_OK;
    snprintf(s->saved, sizeof(s->saved), "%.4000s/vault-list.%.16s.seen", s->app->list_folder,
             pl_hex32(s->anchor->owner_sha256).text);
    if (has_rosters(s))
        PL_TRY(pl_team_chain_path(s->saved, s->app->list_folder, s->anchor->team_id));
    /* An application's copy is only a cache. In a member's folder it may be the only one. */
    const pl_err e = load(&list, s, s->saved);
    if (e != PL_OK && has_rosters(s) && s->anchor->is_folders) {
        pl_app_say(s->app, s->saved, "`pleiad join` replaces this file");
        return e;
    }
    s->stored = pl_list_rank(list);
    return consider(s, &list);
}

/* What the process has known comes first, so that no file can lead it to a fork. */
static pl_err read_sources(struct search *s)
{
    struct pl_vault_list *known PL_CLEANUP(pl_vault_list_free) = NULL;
    char source[SOURCE_SIZE];
    if (s->app->refreshing)
        PL_TRY(pl_anchor_read_list(&known, s->app->crypto, s->anchor,
                                   pl_wr_span(&s->app->refreshing->list->text)));
    PL_TRY(consider(s, &known));
    PL_TRY(read_saved(s));
    PL_TRY(add_source(s, system_file));
    for (size_t i = 0; i < s->app->list_sources; i++)
        PL_TRY(add_source(s, s->app->list_source[i]));
    const char *rest = secure_getenv("PLEIAD_VAULT_LIST");
    for (struct pl_span item; pl_text_item(&item, &rest, ", ");) {
        snprintf(source, sizeof(source), "%.*s", (int)item.n, (const char *)item.p);
        if (item.n > 0)
            PL_TRY(add_source(s, source));
    }
    for (size_t i = 0; i < s->terms.sources.n; i++)
        add_address(s, s->terms.sources.v[i]);
    return PL_OK;
}

static pl_err request_list(struct search *s, struct pl_broadcast *b)
{
    if (has_rosters(s))
        snprintf(s->path, sizeof(s->path), "/v1/team/rosters/%llu",
                 (unsigned long long)known_serial(s));
    if (pl_anchor_hosts(s->anchor) && !s->shuns)
        pl_roster_tag(b->known, pl_anchor_hosts(s->anchor));
    b->shunned = s->shuns ? s->shunned : NULL;
    b->method = "GET";
    b->path = s->path;
    b->redial = s->redial && (b->anchor || !s->anchor->list);
    b->owner = s->anchor;
    b->rank = known_rank(s);
    return pl_broadcast_run(b, s->app);
}

static void explain_failure(struct search *s, const struct pl_report *report, const char *lead)
{
    char line[PL_REPORT_LINE] = "";
    for (size_t i = 0; !*line && i < report->vaults; i++)
        if (report->vault[i].why)
            pl_report_line(line, &report->vault[i]);
    snprintf(s->detail, sizeof(s->detail), "%.90s%s%.300s", lead, *lead && *line ? ": " : "", line);
}

static bool has_required_roster(const struct search *s)
{
    const struct pl_chain *chain = &s->anchor->list->chain;
    bool found = !s->terms.roster;
    for (size_t i = 0; !found && i < chain->n; i++)
        found = memcmp(chain->roster[i]->sha256, s->terms.roster, 32) == 0;
    return found;
}

/* Whether the anchor's terms exclude the list, so that no vault need be asked. */
static bool is_excluded(struct search *s)
{
    const struct pl_api_vault_list *m = &s->anchor->list->m;
    const bool expired = m->has_not_after && pl_time_before(pl_app_now(), m->not_after) != PL_TRUE;
    if (expired || m->serial < s->terms.min_serial) {
        s->why = PL_FAIL(VAULT_LIST_OLD);
        snprintf(s->detail, sizeof(s->detail), "list %llu %s", (unsigned long long)m->serial,
                 expired ? "has expired" : "is below the anchor's minimum serial");
        return true;
    }
    if (!has_required_roster(s) || m->vaults.n == 0) {
        s->why = m->vaults.n ? PL_FAIL(ROSTER_FORK) : PL_FAIL(ROSTER_NONE);
        snprintf(s->detail, sizeof(s->detail), "roster %llu %s", (unsigned long long)m->serial,
                 m->vaults.n ? "does not descend from the one that the anchor names"
                             : "lists no vault");
        return true;
    }
    return false;
}

/* Sets s->why to PL_OK if the anchor's list is current. It may instead adopt a newer one. */
static pl_err confirm(struct search *s)
{
    const struct pl_api_vault_list *m = &s->anchor->list->m;
    struct pl_broadcast *b PL_CLEANUP(pl_broadcast_free) = pl_broadcast_new();
    char lead[96];
    PL_REQUIRE(b, NO_MEMORY);
    for (size_t i = 0; i < m->vaults.n; i++)
        add_address(s, pl_span_str(m->vaults.v[i].endpoint));
    if (is_excluded(s))
        return PL_OK;
    b->anchor = s->anchor;
    b->places = pl_anchor_places(s->anchor, b->place);
    b->enough = m->quorum;
    PL_TRY(request_list(s, b));
    const size_t confirmed = pl_answered(&b->report);
    for (size_t i = 0; i < b->report.vaults; i++)
        s->contested |=
            b->report.vault[i].why && pl_err_code(b->report.vault[i].why) == PL_E_ROSTER_FORK;
    s->settled = !has_rosters(s) || b->same >= m->quorum;
    s->why = confirmed >= m->quorum && !b->newer ? PL_OK
             : has_rosters(s)                    ? PL_FAIL(ROSTER_UNCONFIRMED)
                                                 : PL_FAIL(VAULT_LIST_UNCONFIRMED);
    snprintf(lead, sizeof(lead), "%s %llu has %zu of %zu confirmations",
             has_rosters(s) ? "roster" : "list", (unsigned long long)m->serial, confirmed,
             b->enough);
    explain_failure(s, &b->report, lead);
    return consider(s, &b->newer);
}

/* A vault that does not serve now may have the team's roster later. */
static void explain_absence(struct search *s, const struct pl_report *report)
{
    explain_failure(s, report, "");
    for (size_t i = 0; has_rosters(s) && i < report->vaults; i++) {
        if (report->vault[i].why && pl_err_may_pass(report->vault[i].why))
            s->why = pl_for_now(s->why);
        s->is_starting |= pl_err_code(report->vault[i].why) == PL_E_WITNESSES_AWAITED;
    }
}

/* Asks every known address, whatever vault answers there: the list proves itself. */
static pl_err discover(struct search *s)
{
    struct pl_broadcast *b PL_CLEANUP(pl_broadcast_free) = pl_broadcast_new();
    PL_REQUIRE(b, NO_MEMORY);
    if (s->addresses == 0)
        return PL_OK;
    memcpy(b->place, s->address, sizeof(b->place));
    b->places = s->addresses;
    /* After a lost quorum, only vaults that wait for witnesses may have the roster that ends it. */
    b->inspects = s->anchor->team && s->anchor->is_folders;
    /* The team may have moved every vault to a TPM authority that only the newer roster names. */
    s->app->authorities.insecure_any = s->anchor->team && !s->app->locked_in;
    const pl_err e = request_list(s, b);
    s->app->authorities.insecure_any = false;
    PL_TRY(e);
    if (!s->anchor->list && pl_err_class(s->why) == pl_code_class(PL_E_VAULT_LIST_NONE))
        explain_absence(s, &b->report);
    return consider(s, &b->newer);
}

/* Whether the caller has a list to go on with. */
static bool is_hurried(const struct search *s)
{
    return s->app->refreshing || s->anchor->is_folders;
}

static pl_err search(struct search *s)
{
    pl_vault_list_free(&s->anchor->list);
    s->why = has_rosters(s) ? PL_FAIL(ROSTER_NONE) : PL_FAIL(VAULT_LIST_NONE);
    PL_TRY(read_sources(s));
    for (unsigned round = 0; round < ROUNDS; round++) {
        const uint64_t rank = known_rank(s);
        if (rank > 0)
            PL_TRY(confirm(s));
        if (s->why == PL_OK)
            break;
        if (known_rank(s) == rank)
            PL_TRY(discover(s));
        if (known_rank(s) == rank && (s->redial || is_hurried(s)))
            break;
        s->redial = known_rank(s) == rank;
    }
    return PL_OK;
}

/* All vaults restart after a roster has changed their configuration. */
static pl_err search_patiently(struct search *s)
{
    const int64_t start_ms = pl_now_ms();
    for (struct pl_retry retry = pl_retry_within(PL_RECOVER_MS, 4 * PL_REDIAL_MS);;) {
        const int64_t began_ms = pl_now_ms();
        PL_TRY(search(s));
        if (s->is_starting)
            retry.until_ms = start_ms + (int64_t)3 * PL_RECOVER_MS;
        if (!pl_err_may_pass(s->why) || is_hurried(s) || s->contested ||
            s->app->setback_ms < began_ms || !pl_retry_pause(&retry))
            return PL_OK;
    }
}

/* One vault may have offered a roster whose rival the others have. */
static pl_err search_again(struct search *s)
{
    const struct pl_roster *head = pl_anchor_hosts(s->anchor);
    if (!head || known_rank(s) <= s->stored || !s->contested)
        return PL_OK;
    s->shuns = true;
    memcpy(s->shunned, head->sha256, sizeof(s->shunned));
    return search(s);
}

/* A roster counts as confirmed only with all its approved policies. */
static pl_err search_with_policies(struct search *s)
{
    const struct pl_anchor *known = s->app->refreshing;
    PL_TRY(search_patiently(s));
    PL_TRY(s->why == PL_OK ? PL_OK : search_again(s));
    if (!s->anchor->list || s->anchor->customer)
        return PL_OK;
    const pl_err e = pl_anchor_complete_policies(
        s->anchor, s->app, known ? &known->list->chain : NULL, s->why == PL_OK);
    s->lacks_policies = e != PL_OK;
    if (s->lacks_policies)
        pl_app_say(s->app, "no vault has sent the roster's list of approved policies", "");
    return e;
}

static pl_err obtain(struct search *s)
{
    struct pl_anchor *a = s->anchor;
    const pl_err e = search_with_policies(s);
    /* The vaults drop a roster's annex for the next one's, which may have come meanwhile. */
    PL_TRY(s->lacks_policies ? search_with_policies(s) : e);
    if (s->why == PL_OK && s->settled && *s->saved && known_rank(s) > s->stored)
        (void)!pl_chain_file_write(s->saved, a->list);
    a->unconfirmed = s->why != PL_OK && a->is_folders && a->list && has_required_roster(s);
    pl_app_say(s->app, s->why == PL_OK || a->unconfirmed ? "" : s->detail, "");
    return a->unconfirmed ? PL_OK : s->why;
}

static pl_err take_given(struct search *s)
{
    struct pl_vault_list *list = NULL;
    pl_app_say(s->app, "the rosters are damaged, or are another team's, so copy them again", "");
    const pl_err e = pl_anchor_read_list(&list, s->app->crypto, s->anchor, s->terms.given);
    PL_REQUIRE(e == PL_OK && list, ROSTER_FORM);
    PL_TRY(pl_anchor_follow(s->anchor, s->app, list));
    const bool excluded = is_excluded(s);
    pl_app_say(s->app, s->detail, "");
    return excluded ? s->why : PL_OK;
}

pl_err pl_vault_list_obtain(struct pl_anchor *a, struct pl_app *app,
                            const struct pl_list_terms *terms)
{
    PL_REQUIRE(app->loop, VAULT_LIST_NONE);
    struct search *s PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    s->anchor = a;
    s->app = app;
    s->terms = *terms;
    pl_vault_list_path(s->path, a->owner_sha256);
    return terms->given.n ? take_given(s) : obtain(s);
}
