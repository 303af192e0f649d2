/* The team's part of a history: the rosters and holds that the vaults have logged, and the rosters
 * of the folder. A vault could log anything, so each one counts only if the administrators of its
 * time have signed it. */
#include "client/admin/audit.h"
#include "client/approvals/roster_display.h"
#include "client/approvals/roster_request.h"
#include "client/history/history.h"
#include "client/holds/holds.h"
#include "private/archive.h"
#include "private/builds.h"
#include "private/cleanup.h"
#include "policy/team/closing.h"

#include <stdio.h>
#include <string.h>

enum { NAME_SIZE = PL_POLICY_NAME + 1, SIGNERS = 2 * PL_ROSTER_ADMINS, CHANGES_BYTES = 4 << 20 };
enum { DETAILED_TEXT = 200, PATIENCE_S = 60 };

/* A roster or a hold. */
struct document {
    struct pl_roster *roster;
    struct pl_hold *hold;
    char signer[SIGNERS][NAME_SIZE]; /* in the order of their signatures */
    size_t signers;
    struct logged {
        uint8_t vault_id[PL_ID_BYTES];
        uint64_t index;
        int64_t when_s;
        bool proved;
    } at[PL_VAULTS_MAX];
    size_t vaults; /* 0: only the folder has it */
};

struct pl_history_team {
    struct pl_crypto *crypto;
    struct document *document;
    size_t documents;
    struct named_key {
        uint8_t sha256[32];
        char name[NAME_SIZE];
        int64_t since_s;
    } *key;
    size_t keys;
};

void pl_history_team_free(struct pl_history_team *team)
{
    if (!team)
        return;
    for (size_t i = 0; i < team->documents; i++) {
        pl_roster_put(team->document[i].roster);
        pl_hold_free(team->document[i].hold);
    }
    free(team->document);
    free(team->key);
    pl_crypto_free(team->crypto);
    free(team);
}

/* The last roster of the folder's chain with at most this serial, or NULL. A chain has every change
 * of the administrators, so that roster has those who could sign at the time. */
static const struct pl_roster *basis_at(const struct pl_history *h, uint64_t serial)
{
    const struct pl_chain *chain = &h->hsm->anchor->list->chain;
    const size_t later = pl_chain_from(chain, serial + 1);
    return later ? chain->roster[later - 1] : NULL;
}

/* The newest known roster with at most this serial, or NULL. With `next`, it must lead to that. */
static const struct pl_roster *roster_at(const struct pl_history *h, uint64_t serial,
                                         const struct pl_roster *next)
{
    const struct pl_roster *best = basis_at(h, serial);
    for (size_t i = 0; best && i < h->team->documents; i++) {
        const struct pl_roster *r = h->team->document[i].roster;
        if (r && r->m.serial >= best->m.serial && r->m.serial <= serial &&
            (!next || pl_roster_descends(r, next) == PL_OK))
            best = r;
    }
    return best;
}

static bool has_left(const struct pl_history *h, const char *member)
{
    return !pl_roster_named(pl_anchor_roster(h->hsm->anchor), pl_span_str(member));
}

/* ---- The names of former keys ---------------------------------------------------------------- */

static pl_err learn_key(struct pl_history_team *team, const struct named_key *key)
{
    for (size_t i = 0; i < team->keys; i++)
        if (memcmp(team->key[i].sha256, key->sha256, sizeof(key->sha256)) == 0 &&
            strcmp(team->key[i].name, key->name) == 0)
            return PL_OK;
    struct named_key *more = pl_array_grow(team->key, team->keys, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    team->key = more;
    more[team->keys++] = *key;
    return PL_OK;
}

static pl_err learn_keys(struct pl_history_team *team, const struct pl_roster *r)
{
    for (size_t i = 0; i < r->m.members.n; i++) {
        struct named_key key = {.since_s = r->m.date};
        if (!r->m.members.v[i].has_key)
            continue;
        (void)snprintf(key.name, sizeof(key.name), "%s", r->member[i].name);
        PL_TRY(pl_sha256_one(team->crypto, key.sha256, r->m.members.v[i].key));
        PL_TRY(learn_key(team, &key));
    }
    return PL_OK;
}

struct pl_audit_entry pl_history_team_name(const struct pl_history *h,
                                           const struct pl_audit_entry *entry)
{
    struct pl_audit_entry named = *entry;
    uint8_t caller[32];
    if (!h->team || entry->member || entry->build || !entry->caller ||
        pl_unhex(caller, sizeof(caller), pl_span_str(entry->caller)) != PL_OK)
        return named;
    for (size_t i = 0; i < h->team->keys; i++) {
        const struct named_key *key = &h->team->key[i];
        if (memcmp(key->sha256, caller, sizeof(caller)) == 0 &&
            (!named.member || key->since_s <= entry->when_s))
            named.member = key->name;
    }
    named.former = named.member && has_left(h, named.member);
    return named;
}

/* ---- Collecting ------------------------------------------------------------------------------ */

static void add_signer(struct document *d, const struct pl_roster_member *who)
{
    for (size_t i = 0; who && i < d->signers; i++)
        if (strcmp(d->signer[i], who->name) == 0)
            return;
    if (who && who->admin_bit && d->signers < SIGNERS)
        (void)snprintf(d->signer[d->signers++], NAME_SIZE, "%s", who->name);
}

/* Finds the document with the digest of this roster or hold, or adds an empty one. */
static pl_err document_of(struct document **out, struct pl_history_team *team,
                          const struct pl_roster *r, const struct pl_hold *hold)
{
    for (size_t i = 0; i < team->documents; i++) {
        const struct document *d = *out = &team->document[i];
        if (r && d->roster && memcmp(d->roster->sha256, r->sha256, sizeof(r->sha256)) == 0)
            return PL_OK;
        if (hold && d->hold && memcmp(d->hold->id, hold->id, sizeof(hold->id)) == 0)
            return PL_OK;
    }
    struct document *more = pl_array_grow(team->document, team->documents, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    team->document = more;
    *out = memset(&more[team->documents++], 0, sizeof(*more));
    return PL_OK;
}

static struct pl_span document_in(const struct pl_audit_entry *entry)
{
    return pl_payload_team_document(pl_span_of(entry->payload));
}

static pl_err unless_invalid(pl_err e) { return pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_OK; }

/* This and take_hold() leave *out NULL if the text is not the team's. */
static pl_err take_roster(struct document **out, struct pl_history *h, struct pl_span text)
{
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    const pl_err e = pl_roster_load(&r, h->team->crypto, text, NULL);
    if (e != PL_OK)
        return unless_invalid(e);
    const struct pl_roster *basis = basis_at(h, r->m.serial - 1);
    if (memcmp(r->team, pl_anchor_roster(h->hsm->anchor)->team, sizeof(r->team)) != 0)
        return PL_OK;
    const struct pl_roster *previous = roster_at(h, r->m.serial - 1, r);
    const bool closes = previous && pl_roster_closes(previous, r);
    if (!closes && pl_roster_follows(basis, r) != PL_OK)
        return PL_OK;
    PL_TRY(document_of(out, h->team, r, NULL));
    for (size_t i = 0; i < r->envelopes.n; i++) {
        const struct pl_roster_member *was = basis ? pl_roster_signer(r, i, basis) : NULL;
        add_signer(*out, was && was->admin_bit ? was : pl_roster_signer(r, i, r));
    }
    const struct pl_roster_member *closer = closes ? pl_roster_signer(r, 0, r) : NULL;
    if (!(*out)->signers && pl_member_maintains(closer))
        (void)snprintf((*out)->signer[(*out)->signers++], NAME_SIZE, "%s", closer->name);
    if ((*out)
            ->roster) /* the signatures also verify for a copy whose vault has left out the annex */
        return unless_invalid(pl_annex_offer((*out)->roster, h->team->crypto, r->annex));
    (*out)->roster = r;
    r = NULL;
    return learn_keys(h->team, (*out)->roster);
}

static pl_err take_hold(struct document **out, struct pl_history *h, struct pl_span text)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    const pl_err e = pl_hold_load(&hold, h->team->crypto, text);
    if (e != PL_OK)
        return unless_invalid(e);
    const struct pl_roster *basis = basis_at(h, hold->m.serial);
    if (!basis || memcmp(hold->m.team, basis->team, sizeof(basis->team)) != 0 ||
        !pl_hold_signer(hold, basis))
        return PL_OK;
    PL_TRY(document_of(out, h->team, NULL, hold));
    add_signer(*out, pl_hold_signer(hold, basis));
    if (!(*out)->hold) {
        (*out)->hold = hold;
        hold = NULL;
    }
    return PL_OK;
}

/* An archive repeats the live logs. */
static void note_entry(struct document *d, const uint8_t *vault_id, const struct pl_audit_entry *m)
{
    for (struct logged *at = d->at; at < d->at + d->vaults; at++)
        if (memcmp(at->vault_id, vault_id, PL_ID_BYTES) == 0)
            return;
    if (d->vaults == PL_VAULTS_MAX)
        return;
    d->at[d->vaults] =
        (struct logged){.index = m->index, .when_s = m->when_s, .proved = m->receipt != NULL};
    memcpy(d->at[d->vaults++].vault_id, vault_id, PL_ID_BYTES);
}

struct approvers {
    char plain[PL_AUDIT_FIELD_SIZE], principals[SIGNERS * (NAME_SIZE + sizeof("team/"))];
};

/* Names the first signer as the entry's member, and the others as its approvers. */
static void name_signers(struct pl_audit_entry *entry, struct approvers *names,
                         const struct pl_history *h, const struct document *d)
{
    struct pl_wr plain = pl_wr_fixed(names->plain, sizeof(names->plain) - 1);
    struct pl_wr principals = pl_wr_fixed(names->principals, sizeof(names->principals) - 1);
    for (size_t i = 1; i < d->signers; i++) {
        pl_wr_str(&plain, i > 1 ? "," : "");
        pl_wr_str(&plain, d->signer[i]);
        pl_wr_str(&principals, i > 1 ? ",team/" : "team/");
        pl_wr_str(&principals, d->signer[i]);
    }
    names->plain[plain.n] = names->principals[principals.n] = '\0';
    entry->member = d->signers ? d->signer[0] : NULL;
    entry->former = entry->member && has_left(h, entry->member);
    entry->approved_by = plain.n ? names->plain : NULL;
    entry->approvers = plain.n ? names->principals : NULL;
}

pl_err pl_history_team_add(struct pl_history *h, const struct pl_audit_log *log,
                           const struct pl_audit_entry *entry)
{
    struct pl_audit_entry named = *entry;
    struct approvers names;
    struct document *d = NULL;
    if (!pl_anchor_roster(h->hsm->anchor))
        return PL_OK;
    if (!h->team)
        h->team = calloc(1, sizeof(*h->team));
    PL_REQUIRE(h->team, NO_MEMORY);
    if (!h->team->crypto)
        PL_TRY(pl_crypto_new(&h->team->crypto));
    if (strcmp(entry->kind, "ROSTER") == 0)
        PL_TRY(take_roster(&d, h, document_in(entry)));
    else
        PL_TRY(take_hold(&d, h, document_in(entry)));
    if (!d)
        return PL_OK;
    note_entry(d, log->vault_id, entry);
    name_signers(&named, &names, h, d);
    if (h->order.added && pl_history_selects(h, &named))
        return h->order.added(h->order.arg, log, entry);
    return PL_OK;
}

/* ---- Events ---------------------------------------------------------------------------------- */

/* The median of the times at which the vaults of that time logged it, so that one of them cannot
 * move an act out of the reader's period. A vault that joined later has logged it only then, so
 * without any other, the date is the one that was signed. */
static int64_t time_of(const struct pl_history *h, const struct document *d)
{
    const struct pl_roster *then = d->roster ? d->roster : roster_at(h, d->hold->m.serial, NULL);
    int64_t sorted_s[PL_VAULTS_MAX];
    size_t n = 0;
    for (const struct logged *at = d->at; at < d->at + d->vaults; at++) {
        if (!at->when_s || !pl_roster_vault(then, at->vault_id))
            continue;
        size_t i = n++;
        for (; i && sorted_s[i - 1] > at->when_s; i--)
            sorted_s[i] = sorted_s[i - 1];
        sorted_s[i] = at->when_s;
    }
    if (n)
        return sorted_s[n / 2];
    return d->roster ? d->roster->m.date : d->hold->m.date;
}

/* Adds one act, which has an event for each vault that has logged the document. Anybody may be the
 * author of an act that is not `by_signers`, so only its time can leave it out. */
static pl_err add_act(struct pl_history *h, const struct document *d, const char *op,
                      const char *text, bool by_signers)
{
    struct approvers names;
    struct pl_descriptor_info no_key = {0};
    struct pl_audit_entry entry = {.kind = d->roster ? "ROSTER" : "HOLD",
                                   .op = op,
                                   .text = text,
                                   .when_s = time_of(h, d),
                                   .of_vault = true};
    if (by_signers)
        name_signers(&entry, &names, h, d);
    if (by_signers ? !pl_history_selects(h, &entry) : entry.when_s < h->order.since_s)
        return PL_OK;
    h->matched |= by_signers;
    for (const struct logged *at = d->at; at < d->at + (d->vaults ? d->vaults : 1); at++) {
        entry.index = at->index;
        entry.receipt = at->proved || !d->vaults ? "" : NULL;
        memcpy(no_key.vault->place.vault_id, at->vault_id, PL_ID_BYTES);
        PL_REQUIRE(h->ready.n < h->order.events_max, AUDIT_LONG);
        PL_TRY(pl_audit_events_add(&h->ready, &entry, NULL, &no_key));
    }
    return PL_OK;
}

/* If the hold's own roster is missing, a later one may name the member whom it suspends. */
static const char *name_subject(char out[static PL_HOLD_TEXT_SIZE], const struct pl_history *h,
                                const struct pl_hold *hold)
{
    const struct pl_roster *then = roster_at(h, hold->m.serial, NULL);
    const struct pl_roster *best = pl_hold_member(hold, then) ? then : NULL;
    for (size_t i = 0; i < h->team->documents; i++) {
        const struct pl_roster *r = h->team->document[i].roster;
        if (r && r->m.serial >= hold->m.serial && (!best || r->m.serial < best->m.serial) &&
            pl_hold_member(hold, r))
            best = r;
    }
    if (!best && hold->m.subject == PL_API_HOLD_MEMBER)
        return "suspended a member whom no known roster names";
    pl_hold_name_subject(out, hold, best ? best : then);
    return out;
}

static pl_err tell_hold(struct pl_history *h, const struct document *d)
{
    char text[PL_HOLD_TEXT_SIZE];
    const enum pl_api_hold_subject subject = d->hold->m.subject;
    const char *op = subject == PL_API_HOLD_BUILD ? "retire_build" : "suspend";
    return add_act(h, d, pl_subject_is_keys(subject) ? "hold_keys" : op,
                   name_subject(text, h, d->hold), true);
}

static void list_ended_holds(struct pl_wr *w, const struct pl_history *h,
                             const struct pl_roster *was, const struct pl_roster *is)
{
    char text[PL_HOLD_TEXT_SIZE];
    for (size_t i = 0; pl_roster_takes_holds(is) && i < h->team->documents; i++) {
        const struct pl_hold *hold = h->team->document[i].hold;
        if (hold && hold->m.serial < is->m.serial && pl_hold_check(hold, is) != PL_OK &&
            (hold->m.serial > was->m.serial || pl_hold_check(hold, was) == PL_OK))
            pl_display_line(w, "End this restriction: %s %s at %s.", h->team->document[i].signer[0],
                            name_subject(text, h, hold), pl_date(hold->m.date).text);
    }
}

/* Appends a line for each change, whose details follow on indented lines. */
static pl_err list_changes(struct pl_wr *w, const struct pl_history *h, const struct pl_roster *was,
                           const struct pl_roster *is)
{
    PL_TRY(pl_roster_compare(w, h->team->crypto, was, is, true));
    list_ended_holds(w, h, was, is);
    if (!w->n)
        pl_display_line(w, pl_span_eq(pl_json_member(was->statement, "vault_profiles"),
                                      pl_json_member(is->statement, "vault_profiles"))
                               ? "Change nothing that the audit can describe."
                               : "Adjust the accepted builds to the vaults' configuration.");
    pl_wr_u8(w, '\0');
    return pl_wr_end(w);
}

/* Removes the first change from *lines. It keeps the start of the details that a colon announces.
 */
static void next_change(char out[static PL_AUDIT_FIELD_SIZE], const char **lines, const char *where)
{
    size_t n = strcspn(*lines, "\n");
    const bool has_details = n && (*lines)[n - 1] == ':';
    (void)snprintf(out, PL_AUDIT_FIELD_SIZE, "%s: %.*s", where, (int)n, *lines);
    for (*lines += n; strncmp(*lines, "\n ", 2) == 0; *lines += n) {
        const size_t at = strlen(out);
        *lines += 1 + strspn(*lines + 1, " ");
        n = strcspn(*lines, "\n");
        if (has_details && at < DETAILED_TEXT &&
            (size_t)snprintf(out + at, DETAILED_TEXT + 1 - at, " %.*s", (int)n, *lines) >=
                DETAILED_TEXT - at)
            memcpy(out + DETAILED_TEXT, "...", sizeof("..."));
    }
    *lines += **lines == '\n';
}

static bool is_next(const struct pl_roster *was, const struct pl_roster *is)
{
    for (size_t i = 0; i < is->m.previous.n; i++)
        if (pl_span_eq(is->m.previous.v[i], PL_ARR(was->sha256)))
            return true;
    return !is->m.previous.n;
}

/* After a gap, any of the missing rosters may have made a change, so none has known authors. */
static pl_err tell_roster(struct pl_history *h, const struct document *d)
{
    static const struct pl_roster nothing = {.m.name = ""};
    const struct pl_roster *before = roster_at(h, d->roster->m.serial - 1, d->roster);
    const struct pl_roster *was = before ? before : &nothing;
    const unsigned long long from = was->m.serial, to = d->roster->m.serial;
    const bool is_known = is_next(was, d->roster);
    struct pl_wr changes PL_CLEANUP(pl_wr_free) = pl_wr_heap(CHANGES_BYTES);
    char text[PL_AUDIT_FIELD_SIZE], where[96];
    (void)snprintf(where, sizeof(where), "roster %llu", to);
    if (!is_known) {
        (void)snprintf(text, sizeof(text), "%s: Sign this roster, whose own changes are unknown.",
                       where);
        PL_TRY(add_act(h, d, "change_team", text, true));
        (void)snprintf(where, sizeof(where), "between rosters %llu and %llu, authors unknown", from,
                       to);
        pl_display_line(&changes, "The rosters in between are missing, and so is any change that "
                                  "one of them undid.");
    }
    PL_TRY(list_changes(&changes, h, was, d->roster));
    for (const char *lines = (const char *)changes.p; *lines;) {
        next_change(text, &lines, where);
        PL_TRY(add_act(h, d, "change_team", text, is_known));
    }
    return PL_OK;
}

/* The folder keeps the first roster, the newest, and each that changed the administrators. */
static pl_err take_chain(struct pl_history *h)
{
    const struct pl_chain *chain = &h->hsm->anchor->list->chain;
    const struct pl_document_sources folder = {h->hsm->app, pl_hsm_sources(h->hsm).folder,
                                               .vaults = &(struct pl_api_roster){0}};
    for (size_t i = 0; i < chain->n; i++) {
        struct document *d = NULL;
        PL_TRY(take_roster(&d, h, chain->roster[i]->text));
        if (d)
            PL_TRY(unless_invalid(pl_annex_complete(d->roster, folder, PL_PART_ANNEX)));
    }
    return PL_OK;
}

pl_err pl_history_team_tell(struct pl_history *h)
{
    PL_TRY(h->team ? take_chain(h) : PL_OK);
    for (size_t i = 0; h->team && i < h->team->documents; i++) {
        const struct document *d = &h->team->document[i];
        if (d->roster)
            PL_TRY(tell_roster(h, d));
        else
            PL_TRY(tell_hold(h, d));
    }
    return PL_OK;
}

/* ---- The profile of a build that the list has dropped ---------------------------------------- */

struct search {
    struct pl_wr *profile;
    struct pl_crypto *crypto;
    const struct pl_build *build;
};

/* The build's digest authenticates its profile, so it does not matter who has signed the roster. */
static bool search_entry(void *arg, const struct pl_audit_entry *entry)
{
    const struct search *s = arg;
    struct pl_roster *r PL_CLEANUP(pl_roster_cleanup) = NULL;
    if (strcmp(entry->kind, "ROSTER") != 0 ||
        pl_roster_load(&r, s->crypto, document_in(entry), NULL) != PL_OK)
        return true;
    const struct pl_listed_build *b = pl_roster_lists(r, s->build->application, s->build->sha256);
    if (b)
        pl_wr_bytes(s->profile, b->profile);
    return !b;
}

pl_err pl_history_find_profile(struct pl_wr *out, struct pl_hsm *hsm, const struct pl_build *build)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const struct pl_place *place;
    int64_t archived_s;
    *out = pl_wr_heap(PL_LIMIT_BUILD_LISTS_BYTES);
    PL_TRY(pl_crypto_new(&c));
    struct search s = {out, c, build};
    for (size_t i = 0; !out->n && (place = pl_hsm_vault_at(hsm, i)); i++)
        (void)!pl_audit_read_vault(&archived_s, hsm, place,
                                   &(struct pl_audit_options){.patience_s = PATIENCE_S},
                                   search_entry, &s);
    if (out->n)
        return pl_wr_end(out);
    return pl_hsm_explain(PL_FAIL(STAGED_NONE),
                          "%s is retired, and neither the list nor a vault's log still has its "
                          "profile; stage it again",
                          build->name);
}
