/* Finding the current vault list. Files and addresses are untrusted sources of candidates. A
 * candidate is current when a quorum of its own vaults, attested over fresh connections, knows no
 * newer one; that test needs neither a clock nor storage. */
#include "client/vault_list/ask.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { ROUNDS = 8, SOURCE_SIZE = 4096 };

static const char system_file[] = "/etc/pleiad/" PL_VAULT_LIST_FILE;

struct search {
    struct pl_anchor *anchor;
    struct pl_app *app;
    uint64_t min_serial;
    struct pl_place address[PL_VAULTS_MAX]; /* without vault ids */
    size_t addresses;
    char path[96];
    char saved[SOURCE_SIZE]; /* the file for the newest list; "": none */
    uint64_t stored;         /* the highest serial in any of the app's files */
    bool redial;             /* nothing else has helped, so the vaults may be starting */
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

static uint64_t known_serial(const struct search *s)
{
    return s->anchor->list ? s->anchor->list->m.serial : 0;
}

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
    if (!newer || newer->m.serial <= known_serial(s))
        return PL_OK;
    *list = NULL;
    return pl_anchor_follow(s->anchor, s->app, newer);
}

/* An unusable file is reported only if no other source has a list. */
static pl_err add_source(struct search *s, const char *source)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    if (!strchr(source, '/') && pl_endpoint_ok(pl_span_str(source))) {
        add_address(s, pl_span_str(source));
        return PL_OK;
    }
    const pl_err e = pl_vault_list_load(&list, s->app->crypto, &s->anchor->owner, source);
    if (e != PL_OK) {
        s->why = e;
        snprintf(s->detail, sizeof(s->detail), "%.*s", (int)sizeof(s->detail) - 1, source);
    }
    return consider(s, &list);
}

/* The saved list is a cache, so a damaged one is no error. It is named after its owner, because one
 * folder may serve the anchors of several. */
static pl_err read_saved(struct search *s)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = NULL;
    char owner[17];
    if (!s->app->list_folder)
        return PL_OK;
    pl_hex(owner, pl_span(s->anchor->owner_sha256, 8));
    snprintf(s->saved, sizeof(s->saved), "%.4000s/vault-list.%s.seen", s->app->list_folder, owner);
    (void)!pl_vault_list_load(&list, s->app->crypto, &s->anchor->owner, s->saved);
    return consider(s, &list);
}

static pl_err read_sources(struct search *s, const struct pl_api_list_anchor *m)
{
    struct pl_vault_list *known PL_CLEANUP(pl_vault_list_free) = NULL;
    char source[SOURCE_SIZE];
    PL_TRY(read_saved(s));
    PL_TRY(add_source(s, system_file));
    for (size_t i = 0; i < s->app->list_sources; i++)
        PL_TRY(add_source(s, s->app->list_source[i]));
    for (const char *rest = secure_getenv("PLEIAD_VAULT_LIST"); rest && *rest;) {
        const size_t n = strcspn(rest, ", ");
        snprintf(source, sizeof(source), "%.*s", (int)n, rest);
        if (n > 0)
            PL_TRY(add_source(s, source));
        rest += n + (rest[n] != '\0');
    }
    for (size_t i = 0; i < m->sources.n; i++)
        add_address(s, m->sources.v[i]);
    s->stored = known_serial(s);
    if (s->app->refreshing)
        PL_TRY(pl_vault_list_read(&known, s->app->crypto, &s->anchor->owner,
                                  pl_wr_span(&s->app->refreshing->list->text)));
    return consider(s, &known);
}

static pl_err request_list(struct search *s, struct pl_broadcast *b)
{
    b->method = "GET";
    b->path = s->path;
    b->redial = s->redial && (b->anchor || !s->anchor->list);
    b->owner = &s->anchor->owner;
    b->serial = known_serial(s);
    return pl_broadcast_run(b, s->app);
}

static void explain_failure(struct search *s, const struct pl_report *report, const char *lead)
{
    char line[PL_REPORT_LINE] = "";
    for (size_t i = 0; !*line && i < report->vaults; i++)
        if (report->vault[i].why)
            pl_report_line(line, &report->vault[i]);
    snprintf(s->detail, sizeof(s->detail), "%.90s%s%.300s", lead, *line ? "; " : "", line);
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
    const bool expired = m->has_not_after && pl_time_before(pl_app_now(), m->not_after) != PL_TRUE;
    if (expired || m->serial < s->min_serial) {
        s->why = PL_FAIL(VAULT_LIST_OLD);
        snprintf(s->detail, sizeof(s->detail), "list %llu %s", (unsigned long long)m->serial,
                 expired ? "has expired" : "is below the anchor's minimum serial");
        return PL_OK;
    }
    b->anchor = s->anchor;
    b->places = pl_anchor_places(s->anchor, b->place);
    b->enough = m->quorum;
    PL_TRY(request_list(s, b));
    const size_t confirmed = pl_answered(&b->report);
    s->why = confirmed >= m->quorum && !b->newer ? PL_OK : PL_FAIL(VAULT_LIST_UNCONFIRMED);
    snprintf(lead, sizeof(lead), "list %llu has %zu of %zu confirmations",
             (unsigned long long)m->serial, confirmed, b->enough);
    explain_failure(s, &b->report, lead);
    return consider(s, &b->newer);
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
    PL_TRY(request_list(s, b));
    if (pl_err_code(s->why) == PL_E_VAULT_LIST_NONE)
        explain_failure(s, &b->report, "no vault gave one");
    return consider(s, &b->newer);
}

static pl_err search(struct search *s, const struct pl_api_list_anchor *m)
{
    PL_TRY(read_sources(s, m));
    for (unsigned round = 0; round < ROUNDS; round++) {
        const uint64_t serial = known_serial(s);
        if (serial > 0)
            PL_TRY(confirm(s));
        if (s->why == PL_OK)
            break;
        if (known_serial(s) == serial)
            PL_TRY(discover(s));
        if (known_serial(s) == serial && (s->redial || s->app->refreshing))
            break;
        s->redial = known_serial(s) == serial;
    }
    if (s->why == PL_OK && *s->saved && known_serial(s) > s->stored) /* it may be read-only */
        (void)!pl_file_write(s->saved, pl_wr_span(&s->anchor->list->text), 0644, PL_FILE_REPLACE);
    pl_app_say(s->app, s->why == PL_OK ? "" : s->detail, "");
    return s->why;
}

pl_err pl_vault_list_obtain(struct pl_anchor *a, struct pl_app *app,
                            const struct pl_api_list_anchor *m)
{
    PL_REQUIRE(app->loop, VAULT_LIST_NONE);
    struct search *s = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    s->anchor = a;
    s->app = app;
    s->min_serial = m->min_serial;
    s->why = PL_FAIL(VAULT_LIST_NONE);
    pl_vault_list_path(s->path, a->owner_sha256);
    const pl_err e = search(s, m);
    free(s);
    return e;
}
