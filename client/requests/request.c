/* Making a waiting request, and what its items say. */
#include "client/requests/request.h"
#include "client/admin/overtaken.h"
#include "client/approval.h"
#include "client/store/store.h"
#include "client/identity/signing_key.h"
#include "client/team/team.h"
#include "private/cleanup.h"
#include "private/inbox.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { RENEWABLE_S = 7 * 86400 }; /* for so long, a colleague can take over an expired request */
enum { USE_LIFE_MIN_S = 60 };

pl_err pl_waiting_new(struct pl_waiting **out)
{
    struct pl_waiting *w = *out = calloc(1, sizeof(*w));
    PL_REQUIRE(w, NO_MEMORY);
    w->info.error = PL_OK;
    w->slot = PL_WAITING_SLOTS;
    w->signed_manifest = pl_wr_heap(PL_CARRIER_MAX);
    w->marks = pl_wr_heap(PL_CARRIER_MAX);
    w->body = pl_wr_heap(PL_WAITING_FILE_BYTES);
    w->proofs = pl_wr_heap(PL_WAITING_FILE_BYTES);
    return pl_crypto_new(&w->crypto);
}

void pl_waiting_close(struct pl_waiting *w)
{
    if (!w)
        return;
    for (size_t i = 0; i < w->items; i++)
        pl_approval_close(w->item[i]);
    free((void *)w->item);
    free(w->plan);
    pl_wr_free(&w->signed_manifest);
    pl_wr_free(&w->marks);
    pl_wr_free(&w->body);
    pl_wr_free(&w->proofs);
    pl_crypto_free(w->crypto);
    free(w);
}

pl_err pl_waiting_append(struct pl_waiting *w, struct pl_span text, uint8_t plan)
{
    PL_REQUIRE(w->items < PL_WAITING_ITEMS, LIST_LONG);
    PL_REQUIRE(!pl_waiting_roster(w), APPROVAL_FILE); /* that item is the last */
    struct pl_approval **item =
        (struct pl_approval **)reallocarray((void *)w->item, w->items + 1, sizeof(*item));
    w->item = item ? item : w->item;
    uint8_t *plans = item ? realloc(w->plan, w->items + 1) : NULL;
    PL_REQUIRE(plans, NO_MEMORY);
    w->plan = plans;
    PL_TRY(pl_approval_open(&w->item[w->items], text.p, text.n));
    w->plan[w->items++] = plan;
    return PL_OK;
}

pl_err pl_waiting_add(struct pl_waiting **w, const struct pl_approval *item,
                      const struct pl_admin *planned, bool reserved)
{
    const bool derived = planned && planned->derived, widens = planned && planned->widens;
    const bool present =
        planned && !(planned->path && pl_store_is_former(pl_store_former_kind(planned->path)));
    PL_TRY(*w ? PL_OK : pl_waiting_new(w));
    return pl_waiting_append(*w, pl_span_of(pl_approval_bytes(item)),
                             (derived ? PL_PLAN_DERIVED : 0) | (widens ? PL_PLAN_WIDENS : 0) |
                                 (reserved ? PL_PLAN_RESERVED : 0) |
                                 (present ? PL_PLAN_PRESENT : 0));
}

pl_err pl_waiting_set_roster(struct pl_waiting *w, const struct pl_approval *roster)
{
    if (pl_waiting_roster(w))
        pl_approval_close(w->item[--w->items]);
    return roster ? pl_waiting_append(w, pl_span_of(pl_approval_bytes(roster)), 0) : PL_OK;
}

void pl_waiting_join(struct pl_waiting *joint, const struct pl_waiting *part)
{
    PL_ASSERT(joint->info.parts < PL_WAITING_PARTS);
    memcpy(joint->info.part[joint->info.parts++], part->info.id, sizeof(part->info.id));
}

/* ---- What the items say ---------------------------------------------------------------------- */

const struct pl_waiting_info *pl_waiting_about(const struct pl_waiting *w) { return &w->info; }

struct pl_approval *const *pl_waiting_items(const struct pl_waiting *w, size_t *out_n)
{
    *out_n = w->items;
    return w->item;
}

bool pl_waiting_is_about_present(const struct pl_waiting *w, size_t i)
{
    return w->plan[i] & PL_PLAN_PRESENT;
}

struct pl_approval *pl_waiting_roster(const struct pl_waiting *w)
{
    struct pl_approval *last = w->items ? w->item[w->items - 1] : NULL;
    return last && last->content->roster.next ? last : NULL;
}

static size_t count_keys(const struct pl_waiting *w)
{
    return w->items - (pl_waiting_roster(w) != NULL);
}

/* A rotation's answer is a receipt too, but a threshold key's takes a ceremony. */
bool pl_op_is_portable(enum pl_op op)
{
    return pl_change_has_document(op) || op == PL_OP_FREEZE || op == PL_OP_UNFREEZE ||
           op == PL_OP_DELETE || op == PL_OP_RESTORE || op == PL_OP_DESTROY;
}

static enum pl_op op_of(const struct pl_approval *item) { return item->content->file.statement.op; }

/* No other change of policy comes with a roster. */
bool pl_waiting_roster_is_first(const struct pl_waiting *w)
{
    return pl_waiting_roster(w) && count_keys(w) && op_of(w->item[0]) == PL_OP_UPDATE_POLICY;
}

bool pl_waiting_is_portable(const struct pl_waiting *w)
{
    for (size_t i = 0; i < count_keys(w); i++)
        if (!pl_op_is_portable(op_of(w->item[i])))
            return false;
    return true;
}

int64_t pl_waiting_valid_until(const struct pl_waiting *w)
{
    int64_t until_s = INT64_MAX;
    for (size_t i = 0; i < count_keys(w); i++) {
        const int64_t expires_s = pl_approval_about(w->item[i])->expires_s;
        until_s = expires_s < until_s ? expires_s : until_s;
    }
    return until_s;
}

pl_err pl_waiting_describe(struct pl_waiting_info *out, const struct pl_waiting *w)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(64 + (size_t)32 * PL_WAITING_ITEMS);
    const struct pl_approval *roster = pl_waiting_roster(w);
    PL_REQUIRE(w->items, APPROVAL_FILE);
    const struct pl_approval_info *first = pl_approval_about(w->item[0]);
    pl_wr_str(&all, PL_MANIFEST_TYP);
    for (size_t i = 0; i < w->items; i++)
        pl_wr_bytes(&all, PL_ARR(pl_approval_about(w->item[i])->challenge));
    PL_TRY(pl_wr_end(&all));
    memcpy(out->id, first->challenge, sizeof(out->id));
    PL_TRY(w->items > 1 ? pl_sha256_one(w->crypto, out->id, pl_wr_span(&all)) : PL_OK);
    pl_request_code(out->code, out->id);
    (void)snprintf(out->op, sizeof(out->op), "%s", first->op);
    out->keys = count_keys(w);
    out->serial = roster ? roster->content->roster.current->m.serial : 0;
    out->lapses_s = !out->keys                  ? first->expires_s
                    : pl_waiting_is_portable(w) ? first->issued_s + RENEWABLE_S
                                                : pl_waiting_valid_until(w);
    return PL_OK;
}

bool pl_waiting_is_overtaken(const struct pl_waiting *w, const struct pl_team *team)
{
    return pl_request_is_overtaken(&w->info, &team->anchor->list->chain);
}

bool pl_waiting_outlasts_roster(struct pl_waiting *w, const struct pl_team *team)
{
    struct pl_waiting_info info = w->info;
    pl_request_judge(&info, pl_anchor_roster(team->anchor));
    if (!info.has_lost_roster)
        return false;
    w->info = info;
    return pl_waiting_set_roster(w, NULL) == PL_OK;
}

pl_err pl_waiting_check(struct pl_waiting *w, const struct pl_team *team)
{
    for (size_t i = 0; !w->info.in_force && i < w->items; i++)
        PL_TRY(pl_team_check(team, w->item[i]));
    return PL_OK;
}

static uint32_t admin_bit(const struct pl_roster *roster, const uint8_t *credential)
{
    const struct pl_roster_member *who = pl_roster_by_credential(roster, credential);
    return who ? who->admin_bit : 0;
}

static size_t missing_for_quorum(const struct pl_approval *item)
{
    const struct pl_approval_signature *by;
    uint32_t admins = admin_bit(item->team, pl_approval_about(item)->requester);
    for (size_t i = 0; (by = pl_approval_signature_at(item, i)); i++)
        admins |= by->error == PL_OK ? admin_bit(item->team, by->authenticator) : 0;
    const size_t agreeing = (size_t)__builtin_popcount(admins);
    const size_t quorum = item->team ? (size_t)item->team->m.quorum : 0;
    return agreeing < quorum ? quorum - agreeing : 0;
}

size_t pl_waiting_missing_at(const struct pl_waiting *w, size_t i)
{
    const size_t missing = pl_approval_missing(w->item[i]);
    const size_t admins = w->plan[i] & PL_PLAN_RESERVED ? missing_for_quorum(w->item[i]) : 0;
    return admins > missing ? admins : missing;
}

size_t pl_waiting_missing(const struct pl_waiting *w)
{
    size_t most = 0;
    for (size_t i = 0; !w->info.in_force && i < w->items; i++) {
        const size_t missing = pl_waiting_missing_at(w, i);
        most = missing > most ? missing : most;
    }
    return most;
}

static bool is_named(const struct pl_roster *roster, const uint8_t *credential, const char *name)
{
    const struct pl_roster_member *who = pl_roster_by_credential(roster, credential);
    return who && strcmp(who->name, name) == 0;
}

static bool has_signed(const struct pl_approval *item, const char *member)
{
    const struct pl_roster *next = item->content->roster.next;
    const struct pl_approval_signature *by;
    for (size_t i = 0; (by = pl_approval_signature_at(item, i)); i++)
        if (by->error == PL_OK && (is_named(item->team, by->authenticator, member) ||
                                   is_named(next, by->authenticator, member)))
            return true;
    return !next && is_named(item->team, pl_approval_about(item)->requester, member);
}

bool pl_waiting_has_signed(const struct pl_waiting *w, const char *member)
{
    for (size_t i = 0; i < w->items; i++)
        if (!has_signed(w->item[i], member))
            return false;
    return true;
}

static bool has_same_targets(const struct pl_approval *a, const struct pl_approval *b)
{
    const struct pl_approval_target *x, *y;
    for (size_t i = 0; (x = pl_approval_target_at(a, i)) && (y = pl_approval_target_at(b, i)); i++)
        if (memcmp(x->vault_id, y->vault_id, sizeof(x->vault_id)) != 0 ||
            memcmp(x->handle, y->handle, sizeof(x->handle)) != 0 ||
            x->policy_version != y->policy_version ||
            !pl_span_eq(pl_span_of(x->policy), pl_span_of(y->policy)))
            return false;
    return pl_approval_about(a)->targets == pl_approval_about(b)->targets;
}

/* A roster's display is a line with its date, and then its whole difference from the last one. */
static const char *difference(const struct pl_approval_info *roster)
{
    return roster->display + strcspn(roster->display, "\n");
}

static bool is_same_item(const struct pl_approval *a, const struct pl_approval *b)
{
    const struct pl_approval_info *x = pl_approval_about(a), *y = pl_approval_about(b);
    const struct pl_roster *was = a->content->roster.current, *other = b->content->roster.current;
    if (was || other)
        return was && other && memcmp(was->sha256, other->sha256, sizeof(was->sha256)) == 0 &&
               strcmp(difference(x), difference(y)) == 0;
    return memcmp(x->change_sha256, y->change_sha256, sizeof(x->change_sha256)) == 0 &&
           pl_span_eq(pl_span_of(x->document), pl_span_of(y->document)) && has_same_targets(a, b);
}

/* Each request for a use chooses one of the key's replicas, which all have the same handle. */
static bool is_same_use(const struct pl_approval *a, const struct pl_approval *b)
{
    const struct pl_approval_target *x = pl_approval_target_at(a, 0);
    const struct pl_approval_target *y = pl_approval_target_at(b, 0);
    return op_of(a) == op_of(b) && memcmp(x->handle, y->handle, sizeof(x->handle)) == 0 &&
           pl_span_eq(pl_span_of(pl_approval_about(a)->document),
                      pl_span_of(pl_approval_about(b)->document));
}

bool pl_waiting_is_same(const struct pl_waiting *a, const struct pl_waiting *b)
{
    if (a->info.is_use || b->info.is_use)
        return a->info.is_use && b->info.is_use && is_same_use(a->item[0], b->item[0]);
    for (size_t i = 0; a->items == b->items && i < a->items; i++)
        if (!is_same_item(a->item[i], b->item[i]))
            return false;
    return a->items == b->items;
}

/* ---- Signing the list ------------------------------------------------------------------------ */

static pl_err write_marks(struct pl_wr *out, const struct pl_waiting *w, struct pl_hsm *hsm)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LOG_MARKS_BYTES);
    if (!count_keys(w))
        return pl_jcs(out, PL_LIT("{}"));
    PL_TRY(pl_log_marks_write(&text, hsm));
    return pl_jcs(out, pl_wr_span(&text));
}

static pl_err write_body(struct pl_waiting *w, const struct pl_signing_key *key)
{
    for (size_t i = 0; i < w->items; i++) {
        if (i < count_keys(w) && pl_op_is_portable(op_of(w->item[i])))
            PL_TRY(pl_approval_sign_as_requester(w->item[i], key));
        pl_wr_u8(&w->body, w->plan[i]);
        pl_wr_vec(&w->body, pl_span_of(pl_approval_bytes(w->item[i])));
    }
    return pl_wr_end(&w->body);
}

pl_err pl_waiting_seal(struct pl_waiting *w, struct pl_hsm *hsm, const struct pl_signing_key *key)
{
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    pl_hsm_enter();
    PL_TRY(w->marks.n ? PL_OK : write_marks(&w->marks, w, hsm));
    PL_TRY(write_body(w, key));
    PL_TRY(pl_waiting_describe(&w->info, w));
    PL_TRY(pl_clock_wall(&w->info.date_s));
    struct pl_request_manifest m = w->manifest;
    m.body_bytes = w->body.n;
    m.marks = pl_wr_span(&w->marks);
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    PL_TRY(pl_sha256_one(w->crypto, m.body_sha256, pl_wr_span(&w->body)));
    pl_request_manifest_write(&statement, &w->info, &m, roster->team);
    PL_TRY(pl_wr_end(&statement));
    const pl_err e = pl_any_signed_make(w->crypto, &w->signed_manifest, pl_signing_priv(key),
                                        PL_MANIFEST_TYP, pl_wr_span(&statement));
    PL_TRY(pl_hsm_explain(e, "the signing key gave no valid signature"));
    pl_request_manifest_read(&w->info, &w->manifest, w->crypto, roster,
                             pl_wr_span(&w->signed_manifest));
    return w->info.error;
}

/* The age of an approval counts from the date of its request, and includes the vault's clock error.
 */
static int64_t life_of_use(const struct pl_approval *item)
{
    const int64_t fresh_s = pl_policy_lifecycle(item->content->file.at[0].policy)->fresh_s;
    if (!fresh_s)
        return PL_STATEMENT_LIFE_MAX_S;
    if (fresh_s > INT64_C(2) * PL_CLOCK_SKEW_S)
        return fresh_s - PL_CLOCK_SKEW_S;
    return fresh_s / 2 > USE_LIFE_MIN_S ? fresh_s / 2 : USE_LIFE_MIN_S;
}

/* Appends the same item with new dates. */
static pl_err renew_item(struct pl_waiting *next, const struct pl_approval *old, uint8_t plan,
                         struct pl_hsm *hsm, const uint8_t *requester)
{
    char *json PL_CLEANUP(pl_heap_cleanup) = NULL;
    struct pl_approval *item PL_CLEANUP(pl_approval_cleanup) = NULL;
    const struct pl_approval_info *info = pl_approval_about(old);
    const struct pl_bytes like = pl_approval_bytes(old);
    const int64_t life_s = next->info.is_use ? life_of_use(old) : PL_STATEMENT_LIFE_MAX_S;
    const struct pl_approval_order order = {.op = info->op,
                                            .requester = requester,
                                            .life_s = life_s,
                                            .document = info->document.p,
                                            .document_bytes = info->document.n};
    PL_TRY(pl_hsm_unlock(hsm, pl_approval_renew(&json, pl_hsm_lock(hsm), like.p, like.n, &order)));
    PL_TRY(pl_approval_open_claimed(&item, json, info->reason, info->file_name));
    return pl_waiting_append(next, pl_span_of(pl_approval_bytes(item)), plan);
}

pl_err pl_waiting_add_use(struct pl_waiting **out, struct pl_hsm *hsm,
                          const struct pl_approval *item)
{
    pl_hsm_enter();
    PL_TRY(pl_waiting_new(out));
    (*out)->info.is_use = true;
    return renew_item(*out, item, 0, hsm, pl_approval_about(item)->requester);
}

pl_err pl_waiting_renew(struct pl_waiting **out, const struct pl_waiting *old, struct pl_hsm *hsm,
                        const struct pl_signing_key *key)
{
    const struct pl_approval *roster = pl_waiting_roster(old);
    pl_hsm_enter();
    PL_TRY(pl_waiting_new(out));
    (*out)->info.is_use = old->info.is_use;
    for (size_t i = 0; i < count_keys(old); i++)
        PL_TRY(renew_item(*out, old->item[i], old->plan[i], hsm, pl_signing_key_sha256(key)));
    PL_TRY(roster ? pl_waiting_append(*out, pl_span_of(pl_approval_bytes(roster)), 0) : PL_OK);
    (*out)->manifest.has_descriptor = old->manifest.has_descriptor;
    memcpy((*out)->manifest.descriptor_sha256, old->manifest.descriptor_sha256, PL_SHA256_BYTES);
    pl_wr_bytes(&(*out)->marks, old->manifest.marks);
    return pl_wr_end(&(*out)->marks);
}
