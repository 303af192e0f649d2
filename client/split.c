/* Split: find vaults, create at all of them, write the descriptor, activate, rename.
 *
 * What is on the disk decides how an interruption ends (resume.c): a whole PATH.new leads on to
 * activation, a journal without it leads back. A round that some vault fails is undone and tried
 * with the vaults that are left. */
#include "client/customers/customer.h"
#include "client/shares/splitting.h"
#include "client/records/kinds/application.h"
#include "client/records/sync/sync.h"
#include "client/shares/resharer.h"
#include "client/split.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static struct split *split_of(const struct pl_vc *vc) { return vc->fan->user; }
static size_t index_of(const struct pl_vc *vc) { return (size_t)(vc - vc->fan->vc); }
static void phase_deadline(struct split *s)
{
    s->w.fan.deadline_ms = pl_now_ms() + (s->o.deadline_ms ? s->o.deadline_ms : PL_SPLIT_MS);
}

/* ---- choosing vaults ---- */

static bool outranks(const struct split *s, size_t i, size_t j)
{
    return memcmp(s->c[i].rank, s->c[j].rank, sizeof(s->c[i].rank)) < 0;
}

/* A vault that was named, or that has a share already, is never passed over for its provider. */
static struct pl_candidate candidate_of(const struct split *s, size_t i)
{
    struct pl_candidate v = pl_candidate_of(pl_session_leaf_claims(&s->w.fan.vc[i].session));
    v.usable = true;
    v.exempt = s->c[i].rank[0] <= PL_PREFER_HOLDER;
    for (size_t j = 0; j < s->w.fan.n; j++)
        v.rank += outranks(s, j, i);
    return v;
}

/* Returns how many were chosen. While vendors are lacking, only one vault of each counts. */
static unsigned choose(struct split *s)
{
    struct pl_choice *c = &s->choice;
    *c = (struct pl_choice){.rule = {.n = s->o.n,
                                     .vendors = s->o.vendors,
                                     .k = s->o.k,
                                     .distinct_machines = true,
                                     .keeps_apart = s->resplit.keeps_apart,
                                     .tolerated = s->resplit.tolerated},
                            .candidates = s->w.fan.n};
    for (size_t i = 0; i < s->w.fan.n; i++)
        if (s->w.fan.vc[i].state == PL_VC_DONE)
            c->candidate[i] = candidate_of(s, i);
    pl_choose_vaults(c);
    for (size_t i = 0; i < s->w.fan.n; i++)
        s->c[i].chosen = c->set >> i & 1;
    for (unsigned share = 0; share < c->n; share++)
        s->c[c->chosen[share]].share = share;
    return (unsigned)(c->vendors < s->o.vendors ? c->vendors : c->n);
}

static bool outranks_chosen(const struct split *s, size_t i)
{
    for (size_t j = 0; j < s->w.fan.n; j++)
        if (s->c[j].chosen && outranks(s, i, j))
            return true;
    return false;
}

/* Until when is this one waited for, although enough others are there? One that has nothing to do
 * but to answer, and does not, is passed over. */
static int64_t patience(const struct pl_vc *vc)
{
    bool settled = vc->state == PL_VC_DONE || vc->state == PL_VC_FAILED;
    return settled ? 0 : vc->state == PL_VC_BIND ? INT64_MAX : vc->moved_ms + PL_HEDGE_MS;
}

/* Is one that could outrank those chosen still on its way? */
static bool better_pending(struct split *s)
{
    struct pl_fan *f = &s->w.fan;
    for (size_t i = 0; i < f->n; i++) {
        int64_t until = patience(&f->vc[i]);
        if (pl_now_ms() >= until ||
            !(outranks_chosen(s, i) || pl_choice_provider(&s->choice)))
            continue;
        if (f->wake_ms == 0 || until < f->wake_ms)
            f->wake_ms = until;
    }
    return f->wake_ms != 0;
}

/* ---- shares ---- */

static pl_err draw_shares(struct split *s, struct pl_arena *a)
{
    uint8_t seeds[PL_SHARES_MAX * PL_X_SEED_BYTES];
    struct pl_span secret = pl_span(s->o.secret->p, s->o.secret->n);
    size_t n = pl_split_random_bytes(&s->s, secret.n);
    PL_TRY(pl_entropy(s->s.id, sizeof(s->s.id)));
    PL_TRY(pl_entropy(seeds, sizeof(seeds)));
    PL_TRY(pl_split_random_x(&s->s, pl_span(seeds, s->s.n * (size_t)PL_X_SEED_BYTES)));
    s->y = pl_arena_take(a, s->s.n * s->y_bytes);
    s->mac_key = pl_arena_take(a, PL_MAC_KEY_BYTES);
    uint8_t *random = pl_arena_take(a, n);
    PL_REQUIRE(s->y && s->mac_key && random, NO_MEMORY);
    PL_TRY(pl_entropy(random, n));
    memcpy(s->mac_key, random, PL_MAC_KEY_BYTES);
    return pl_share_split(s->w.app->crypto, s->y, &s->s, secret, pl_span(random, n), a);
}

static pl_err make_shares(struct split *s, unsigned n)
{
    s->s = (struct pl_split){.k = (uint8_t)s->o.k, .n = (uint8_t)n};
    s->y_bytes = pl_packed_bytes(s->o.secret->n);
    size_t need = n * s->y_bytes + pl_split_random_bytes(&s->s, s->o.secret->n) + s->y_bytes +
                  PL_SHAMIR_SCRATCH + 1024;
    pl_wr_free(&s->recovery_copy);
    s->recovery_copy = pl_wr_heap(PL_DESCRIPTOR_MAX);
    pl_locked_unmap(&s->locked);
    PL_TRY(pl_locked_map(&s->locked, need));
    struct pl_arena a = pl_locked_arena(&s->locked);
    return draw_shares(s, &a);
}

static struct pl_share share_of(const struct split *s, const struct candidate *c)
{
    return (struct pl_share){s->s.x[c->share], pl_span(s->y + c->share * s->y_bytes, s->y_bytes)};
}

/* ---- create ---- */

static struct pl_commit commit_of(const struct split *s, const uint8_t vault_id[static 32])
{
    struct pl_commit what = {.generation = s->resplit.generation};
    memcpy(what.vault_id, vault_id, sizeof(what.vault_id));
    memcpy(what.key_id, s->key_id, sizeof(what.key_id));
    memcpy(what.split_id, s->s.id, sizeof(what.split_id));
    memcpy(what.bound, s->bound, sizeof(what.bound));
    memcpy(what.members, s->members, sizeof(what.members));
    return what;
}

static pl_err fill_create(struct split *s, const struct pl_vc *vc, struct pl_api_create *m)
{
    const struct candidate *c = &s->c[index_of(vc)];
    const struct pl_commit what = commit_of(s, vc->place.vault_id);
    struct pl_share_place place = {.generation = what.generation};
    memcpy(place.vault_id, vc->place.vault_id, sizeof(place.vault_id));
    memcpy(place.split_id, s->s.id, sizeof(place.split_id));
    m->has_commitment = m->has_generation = m->has_share = m->has_tag = m->has_statements = true;
    m->generation = what.generation;
    pl_vouchers_present(m, &s->resplit.vouchers);
    m->type = "raw_share";
    PL_TRY(pl_commitment(s->w.app->crypto, m->commitment, PL_ARR(s->link_secret), &what));
    return pl_share_tag(s->w.app->crypto, m->tag, PL_ARR(s->link_secret), &place, share_of(s, c));
}

/* A vault may take its time to answer, and the share waits here for it: in locked memory. */
static pl_err write_create(struct candidate *c, struct pl_api_create *m, struct pl_share share,
                           struct pl_arena *secrets, size_t voucher_bytes)
{
    const size_t n = 1 + share.y.n, mark = pl_arena_mark(secrets);
    uint8_t *xy = pl_arena_take(secrets, n);
    PL_REQUIRE(xy, NO_MEMORY);
    xy[0] = share.x;
    memcpy(xy + 1, share.y.p, share.y.n);
    m->share = pl_span(xy, n);
    const size_t documents = m->policy.n + voucher_bytes + c->grant->grant.n;
    pl_err e = pl_locked_map(&c->body, PL_B64U_LEN(n) + documents + 1024);
    c->request = pl_wr_fixed(c->body.base, c->body.size);
    if (e == PL_OK)
        e = pl_api_write_create(&c->request, m);
    pl_arena_release(secrets, mark);
    return e;
}

static pl_err make_create(struct split *s, const struct pl_vc *vc)
{
    struct candidate *c = &s->c[index_of(vc)];
    struct pl_api_create m = {.statements = {&c->grant->grant, !s->own_grant}};
    struct pl_wr policy PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(fill_create(s, vc, &m));
    PL_TRY(pl_grant_policy(&policy, s->grant->policy,
                           s->o.anchor->team ? NULL : s->grant->owner_name, c->grant->salt,
                           c->grant->owner_sha256));
    PL_TRY(pl_sha256_one(s->w.app->crypto, c->policy_sha256, pl_wr_span(&policy)));
    m.policy = pl_wr_span(&policy);
    return write_create(c, &m, share_of(s, c), &s->w.app->secrets, s->resplit.vouchers.bytes);
}

static void name_predecessor(struct pl_vc *vc, const struct pl_resplit *resplit)
{
    const uint8_t *handle =
        resplit->predecessor ? resplit->predecessor(resplit->arg, vc->place.vault_id) : NULL;
    if (handle)
        pl_b64u(vc->item, pl_span(handle, 16));
}

static pl_err new_idempotency(struct pl_vc *vc)
{
    uint8_t random[16];
    PL_TRY(pl_entropy(random, sizeof(random)));
    pl_hex(vc->idem, PL_ARR(random));
    return PL_OK;
}

static pl_err list_members(struct split *s, unsigned n)
{
    uint8_t id[PL_VAULTS_MAX][PL_ID_BYTES];
    for (unsigned share = 0; share < n; share++)
        memcpy(id[share], s->w.fan.vc[s->choice.chosen[share]].place.vault_id, PL_ID_BYTES);
    return pl_members(s->w.app->crypto, s->members, s->o.k, pl_span(id, n * PL_ID_BYTES));
}

static pl_err journal_targets(struct split *s)
{
    if (s->resplit.record)
        return PL_OK;
    if (s->journal.fd < 0)
        PL_TRY(pl_journal_make(&s->journal, s->files.journal));
    for (size_t i = 0; i < s->w.fan.n; i++)
        if (s->c[i].chosen)
            PL_TRY(pl_journal_target(&s->journal, &s->w.fan.vc[i].place));
    return PL_OK;
}

/* Nothing is sent before there is room for all: else a key would have fewer shares for want of it.
 */
static pl_err begin_create(struct split *s, unsigned n)
{
    PL_TRY(make_shares(s, n));
    PL_TRY(list_members(s, n));
    for (size_t i = 0; i < s->w.fan.n; i++)
        pl_locked_unmap(&s->c[i].body); /* of whoever failed, too */
    for (size_t i = 0; i < s->w.fan.n; i++)
        if (s->c[i].chosen)
            PL_TRY(make_create(s, &s->w.fan.vc[i]));
    PL_TRY(journal_targets(s));
    s->phase = CREATE;
    phase_deadline(s);
    for (size_t i = 0; i < s->w.fan.n; i++) {
        struct pl_vc *vc = &s->w.fan.vc[i];
        if (!s->c[i].chosen)
            continue;
        name_predecessor(vc, &s->resplit);
        pl_err e = new_idempotency(vc);
        if (e == PL_OK)
            pl_vc_ask_with(vc, "POST", "/v1/keys", s->c[i].request);
        else
            pl_vc_fail(vc, e);
    }
    return PL_OK;
}

/* ---- what vaults answer ---- */

static pl_err check_created(struct split *s, struct pl_vc *vc, struct pl_span statement)
{
    struct candidate *c = &s->c[index_of(vc)];
    struct pl_crypto *crypto = s->w.app->crypto;
    const struct pl_commit what = commit_of(s, vc->place.vault_id);
    const struct pl_pub *listed = &vc->self.use[PL_USE_ATTESTATION];
    uint8_t commitment[32], policy[32];
    struct pl_pub signer;
    PL_TRY(pl_commitment(crypto, commitment, PL_ARR(s->link_secret), &what));
    PL_TRY(pl_key_statement_peek(crypto, c->handle, policy, statement));
    const struct pl_expected want = {.vault_id = vc->place.vault_id,
                                     .handle = c->handle,
                                     .policy_sha256 = c->policy_sha256,
                                     .owner_sha256 = c->grant->owner_sha256,
                                     .commitment = commitment,
                                     .generation = what.generation,
                                     .owner_made = s->w.app->owner != NULL};
    PL_TRY(pl_key_statement_check(crypto, &signer, statement, &want));
    PL_REQUIRE(signer.type == listed->type &&
                   memcmp(signer.raw, listed->raw, sizeof(signer.raw)) == 0,
               ANCHOR_STATEMENT);
    return PL_OK;
}

static pl_err take_created(struct pl_vc *vc, struct pl_api_in *in)
{
    struct split *s = split_of(vc);
    struct candidate *c = &s->c[index_of(vc)];
    struct pl_api_created m;
    PL_TRY(pl_api_read_created(&m, in));
    PL_TRY(check_created(s, vc, m.statement));
    PL_TRY(s->resplit.record ? PL_OK
                             : pl_journal_prepared(&s->journal, vc->place.vault_id, c->handle));
    pl_wr_free(&c->statement);
    c->statement = pl_wr_heap(PL_STATEMENT_BYTES * 2);
    c->prepared = true;
    pl_wr_free(&c->certificate);
    c->certificate = pl_wr_heap(PL_STATEMENT_BYTES);
    const struct pl_anchor *a = s->o.anchor;
    PL_TRY(pl_owner_cert_bind(&c->certificate, s->w.app->crypto, s->w.app->owner,
                              a->customer ? pl_span_str(a->certificate) : c->grant->certificate,
                              m.statement));
    return pl_jcs(&c->statement, m.statement); /* white space is unsigned, and fills descriptors */
}

static pl_err take_receipt(struct pl_vc *vc, struct pl_api_in *in)
{
    struct split *s = split_of(vc);
    struct candidate *c = &s->c[index_of(vc)];
    struct pl_api_receipt m;
    if (s->phase == CARDS)
        return pl_first_cards_take(s, c->share, in->body);
    PL_TRY(pl_api_read_receipt(&m, in));
    PL_REQUIRE(memcmp(m.handle, c->handle, sizeof(m.handle)) == 0, VAULT_ANSWER);
    snprintf(vc->seen->state, sizeof(vc->seen->state), "%s", m.state);
    if (s->phase == UNDO)
        c->prepared = false;
    else
        PL_REQUIRE(strcmp(m.state, "active") == 0 && !m.pending, VAULT_ANSWER);
    return PL_OK;
}

static void on_answer(struct pl_vc *vc, struct pl_span body)
{
    pl_vc_take(vc, body, split_of(vc)->phase == CREATE ? take_created : take_receipt);
}

static void on_ready(struct pl_vc *vc)
{
    pl_vc_done(vc); /* verified and bound: a candidate */
    vc->seen->step = PL_STEP_SESSION;
}

static const struct pl_fan_events events = {on_ready, on_answer};

/* ---- phases ---- */

static void ask_chosen(struct split *s, const char *method, const char *rest)
{
    char path[96];
    phase_deadline(s);
    for (size_t i = 0; i < s->w.fan.n; i++) {
        struct pl_vc *vc = &s->w.fan.vc[i];
        if (!s->c[i].prepared || vc->state != PL_VC_DONE)
            continue;
        pl_key_path(path, s->c[i].handle, rest);
        *vc->item = '\0';
        if (new_idempotency(vc) != PL_OK)
            vc->idem[0] = 0; /* the request is then not repeated */
        pl_vc_ask(vc, method, path, *rest ? PL_LIT("{}") : (struct pl_span){0});
    }
}

/* A vault that was passed over may be silent for as long as it likes. */
static bool chosen_settled(const struct split *s)
{
    for (size_t i = 0; i < s->w.fan.n; i++) {
        enum pl_vc_state state = s->w.fan.vc[i].state;
        if (s->c[i].chosen && state != PL_VC_DONE && state != PL_VC_FAILED)
            return false;
    }
    return true;
}

static bool chosen_failed(const struct split *s)
{
    for (size_t i = 0; i < s->w.fan.n; i++)
        if (s->c[i].chosen && s->w.fan.vc[i].state == PL_VC_FAILED)
            return true;
    return false;
}

/* A customer's secret needs a share to spare, or the vaults could never rebuild a lost one. */
static unsigned fewest_vaults(const struct pl_split_order *o)
{
    const unsigned least = o->min_vaults ? o->min_vaults : o->n;
    return o->anchor->customer && least <= o->k ? o->k + 1 : least;
}

static pl_err after_find(struct split *s)
{
    bool settled = pl_fan_settled(&s->w.fan);
    unsigned n = choose(s);
    s->w.fan.wake_ms = 0;
    if (!settled && (n < s->o.n || better_pending(s)))
        return PL_OK;
    const unsigned least = fewest_vaults(&s->o);
    if (n < least && s->choice.kept_apart && s->choice.vendors >= s->o.vendors)
        pl_app_say(s->w.app, "the new shares would let one cloud provider read this secret",
                   "add a vault elsewhere, or accept that with `pleiad key reshare`");
    else if (n > 0 && n < s->o.vendors)
        pl_app_say(s->w.app, "the vaults that answer are of too few vendors", "");
    PL_REQUIRE(n >= least && n >= s->o.k && n >= s->o.vendors, SPLIT_FEW);
    for (size_t i = 0; i < s->w.fan.n; i++) {
        const unsigned enough =
            pl_opened_by_peers(s->w.fan.anchor, s->w.app->crypto, s->w.fan.vc[i].self.operator_id);
        PL_REQUIRE(!s->c[i].chosen || !enough || s->o.k <= enough, UNLOCK_THRESHOLD);
    }
    return begin_create(s, n);
}

static pl_err begin_undo(struct split *s)
{
    s->phase = UNDO; /* one that failed for good is out; the others begin anew */
    ask_chosen(s, "DELETE", "");
    return PL_OK;
}

static pl_err begin_activate(struct split *s)
{
    PL_TRY(pl_split_write_descriptor(s));
    s->phase = ACTIVATE;
    ask_chosen(s, "POST", "/activate");
    return PL_OK;
}

static bool exchanges_cards(const struct split *s)
{
    return !s->resplit.unlinkable && pl_cards_are_possible(s->o.anchor, s->s.n);
}

/* A vault that refuses cards, as under a policy with a further owner, leaves them to a repair. A
 * customer's share needs them, so there the vault has failed. */
static pl_err after_cards(struct split *s)
{
    phase_deadline(s);
    const bool goes_on = !chosen_failed(s) && !s->w.fan.refusals && pl_first_cards_ask(s);
    s->w.fan.tolerates_refusals = goes_on && !s->o.anchor->customer;
    if (goes_on)
        return PL_OK;
    return chosen_failed(s) ? begin_undo(s) : begin_activate(s);
}

static pl_err after_create(struct split *s)
{
    if (chosen_failed(s))
        return begin_undo(s);
    if (!exchanges_cards(s))
        return begin_activate(s);
    s->w.fan.refusals = 0;
    pl_first_cards_begin(s);
    PL_TRY(s->o.anchor->customer ? pl_split_describe(&s->cards.descriptor, s) : PL_OK);
    return after_cards(s);
}

size_t pl_split_least(const struct pl_split_order *o, size_t n)
{
    return o->min_vaults && !o->vendors && o->min_vaults < n ? o->min_vaults : n;
}

static pl_err commit(struct split *s)
{
    if (!s->resplit.commit)
        return pl_split_commit(&s->files);
    pl_fan_lend(&s->w.fan);
    s->w.app->busy = false;
    const pl_err e = s->resplit.commit(s->resplit.arg, &s->files);
    s->w.app->busy = true;
    return e;
}

/* Sets the app's detail to a warning of a cloud provider that hosts k shares, or to "". */
static void warn_of_provider(const struct split *s)
{
    const char *provider = pl_choice_provider(&s->choice);
    char text[256] = "";
    if (provider)
        (void)snprintf(text, sizeof(text),
                       "%s alone can read this secret, because it hosts %u or more of its shares; "
                       "a higher -k can prevent that",
                       provider, s->o.k);
    pl_app_say(s->w.app, text, "");
}

static pl_err after_activate(struct split *s)
{
    size_t active = 0;
    for (size_t i = 0; i < s->w.fan.n; i++) {
        struct pl_vc *vc = &s->w.fan.vc[i];
        vc->seen->used = s->c[i].chosen && vc->state == PL_VC_DONE;
        active += vc->seen->used;
    }
    /* Otherwise the descriptor stays: resume leads on. */
    PL_REQUIRE(active >= s->o.k && active >= pl_split_least(&s->o, s->s.n), SPLIT_STUCK);
    PL_TRY(s->resplit.record ? PL_OK : commit(s));
    warn_of_provider(s);
    pl_work_result(&s->w, PL_OK);
    return PL_OK;
}

/* What could not be dropped lapses within the hour; such a vault is not asked again now. */
static pl_err after_undo(struct split *s)
{
    for (size_t i = 0; i < s->w.fan.n; i++) {
        if (s->c[i].prepared && s->w.fan.vc[i].state == PL_VC_DONE)
            pl_vc_fail(&s->w.fan.vc[i], PL_FAIL(VAULT_ANSWER));
        s->c[i].prepared = false;
    }
    s->phase = FIND;
    return after_find(s);
}

static bool step(struct pl_work *w)
{
    static pl_err (*const after[])(struct split * s) = {[FIND] = after_find,
                                                        [CREATE] = after_create,
                                                        [ACTIVATE] = after_activate,
                                                        [UNDO] = after_undo,
                                                        [CARDS] = after_cards};
    struct split *s = (struct split *)(void *)w;
    pl_fan_step(&w->fan);
    if (s->phase == FIND || chosen_settled(s)) {
        pl_err e = after[s->phase](s);
        if (e == PL_OK && s->phase == UNDO && chosen_settled(s)) /* no answer would wake it */
            e = after_undo(s);
        if (e != PL_OK)
            pl_work_result(w, e);
    }
    return w->done;
}

/* ---- start ---- */

static pl_err check_order(const struct pl_split_order *o)
{
    PL_REQUIRE(o->anchor, ANCHOR_FORM);
    PL_REQUIRE(o->k >= 2 && o->k <= o->n && o->n <= PL_VAULTS_MAX, SHARE_PARAMS);
    PL_REQUIRE(o->k >= o->anchor->k, ANCHOR_FEW);
    PL_REQUIRE(o->min_vaults <= o->n, SHARE_PARAMS);
    PL_REQUIRE(o->secret && o->secret->n > 0, SECRET_EMPTY);
    PL_REQUIRE(o->name && *o->name && strlen(o->name) <= PL_NAME_MAX, DESCRIPTOR_FORM);
    return PL_OK;
}

/* It would later be finished as a reshare of the new key, and replace that. */
static pl_err refuse_earlier_reshare(const struct split *s)
{
    char path[PL_HSM_PATH_SIZE];
    for (unsigned fresh = 0; fresh < 2; fresh++) {
        PL_TRY(pl_store_beside(path, s->files.final, fresh ? PL_STORE_NEXT_NEW : PL_STORE_NEXT));
        if (!pl_file_there(path))
            continue;
        pl_app_say(s->w.app, path, "an earlier key of this name has an unfinished reshare");
        return PL_FAIL(FILE_EXISTS);
    }
    return PL_OK;
}

static pl_err check_files(struct split *s)
{
    PL_TRY(pl_split_paths(&s->files, s->o.descriptor));
    PL_REQUIRE(!pl_file_there(s->files.fresh) && !pl_file_there(s->files.journal),
               SPLIT_UNFINISHED);
    PL_REQUIRE(!pl_file_there(s->files.final), FILE_EXISTS);
    PL_TRY(refuse_earlier_reshare(s));
    return PL_OK;
}

/* The owner's keys, salts and certificates for these vaults, in the form that apps have them in.
 * The vaults see none of it but his key on the channel, which is consent enough. */
static pl_err own_grant(struct split *s)
{
    const struct pl_app *app = s->w.app;
    uint8_t id[PL_VAULTS_MAX][PL_ID_BYTES];
    struct pl_wr standard PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    struct pl_span policy = pl_span(s->o.policy, s->o.policy_bytes);
    if (s->o.anchor->customer && !s->o.policy) {
        PL_TRY(pl_customer_default_policy(&standard, s->o.anchor));
        policy = pl_wr_span(&standard);
    } else if (s->o.anchor->customer) {
        PL_TRY(pl_policy_with_acceptance(&standard, policy, pl_span_str(s->o.anchor->acceptance),
                                         pl_span_str(s->o.anchor->vault_profiles)));
        policy = pl_wr_span(&standard);
    }
    PL_REQUIRE(app->owner && policy.p && s->o.owner_name && s->o.anchor->has_instance, SPLIT_GRANT);
    /* Whoever could fill the list would choose whom he signs for if it were cut. */
    PL_REQUIRE(s->o.places <= PL_VAULTS_MAX, SPLIT_GRANT);
    for (size_t i = 0; i < s->o.places; i++)
        memcpy(id[i], s->o.place[i].vault_id, sizeof(id[i]));
    const struct pl_grant_spec spec = {.name = "own",
                                       .owner_name = s->o.owner_name,
                                       .policy = policy.p,
                                       .policy_bytes = policy.n,
                                       .instance_id = s->o.anchor->id,
                                       .requester = s->o.anchor->owner_sha256,
                                       .count = 1,
                                       .vault_id = (const uint8_t(*)[PL_ID_BYTES])id,
                                       .vaults = s->o.places,
                                       .owner_key = app->owner_file,
                                       .auto_migrate = s->o.auto_migrate};
    PL_TRY(pl_grant_make(&s->own_grant, s->w.app, &spec));
    s->o.grant = s->own_grant;
    s->o.grant_bytes = strlen(s->own_grant);
    return PL_OK;
}

/* A team has no grants: its vaults decide who may create a key, and an approved policy takes the
 * place of the grant's file. */
static pl_err team_policy(struct split *s)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_refusal why = {0};
    const struct pl_span given = s->o.grant ? pl_span(s->o.grant, s->o.grant_bytes)
                                            : pl_span(s->o.policy, s->o.policy_bytes);
    pl_hsm_enter();
    pl_err e =
        pl_team_policy(&text, s->o.anchor, s->w.app, pl_without_bom(given), PL_KEY_RAW_SHARE, true);
    pl_app_say(s->w.app, e == PL_OK ? "" : pl_hsm_detail(), "");
    PL_TRY(e);
    e = pl_policy_load(&p, s->w.app->crypto, pl_wr_span(&text), &why);
    if (e == PL_OK)
        e = pl_policy_check_new(p, NULL, pl_type_operations(PL_KEY_RAW_SHARE, true), &why);
    pl_app_say(s->w.app, why.pointer, why.text);
    PL_TRY(e);
    PL_REQUIRE(s->o.auto_migrate || s->o.grant || !pl_policy_lifecycle(p)->release.by,
               POLICY_MIGRATES);
    if (s->resplit.unlinkable && s->resplit.generation == 0)
        PL_TRY(pl_require_resharer(s->w.app, s->o.anchor, p));
    s->own_grant = pl_text_copy(pl_wr_span(&text));
    PL_REQUIRE(s->own_grant, NO_MEMORY);
    return PL_OK;
}

static pl_err team_grant(struct split *s)
{
    const struct pl_anchor *a = s->o.anchor;
    struct pl_grant_file *g = s->grant = calloc(1, sizeof(*g));
    PL_REQUIRE(g, NO_MEMORY);
    PL_TRY(team_policy(s));
    g->policy = pl_span_str(s->own_grant);
    for (; g->candidates < s->o.places && g->candidates < PL_GRANT_VAULTS; g->candidates++) {
        struct pl_grant_candidate *at = &g->candidate[g->candidates];
        at->certificate = pl_span_str(a->certificate);
        memcpy(at->vault_id, s->o.place[g->candidates].vault_id, sizeof(at->vault_id));
        memcpy(at->owner_sha256, a->owner_sha256, sizeof(at->owner_sha256));
        PL_TRY(pl_entropy(at->salt, sizeof(at->salt)));
    }
    memcpy(s->key_id, a->id, sizeof(s->key_id));
    return a->has_instance ? pl_key_id(s->w.app->crypto, s->key_id, a->id, pl_span_str(s->o.name))
                           : PL_OK;
}

static pl_err read_grant(struct split *s)
{
    const struct pl_anchor *a = s->o.anchor;
    struct pl_crypto *c = s->w.app->crypto;
    if (a->team)
        return team_grant(s);
    if (!s->o.grant)
        PL_TRY(own_grant(s));
    s->grant = malloc(sizeof(*s->grant));
    PL_REQUIRE(s->grant, NO_MEMORY);
    PL_TRY(pl_grant_read(c, s->grant, pl_span(s->o.grant, s->o.grant_bytes)));
    PL_REQUIRE(memcmp(s->grant->owner_sha256, a->owner_sha256, 32) == 0, SPLIT_GRANT);
    PL_REQUIRE(!a->has_instance || memcmp(s->grant->instance_id, a->id, 32) == 0, SPLIT_GRANT);
    PL_TRY(pl_customer_check_grant(s->w.app, a, s->grant));
    PL_TRY(pl_key_id(c, s->key_id, s->grant->instance_id, pl_span_str(s->o.name)));
    return pl_anchor_key(c, a, s->o.name, s->key_id);
}

/* Places that the owner listed, each vault once. */
static size_t list_places(const struct split *s, const struct pl_place **out)
{
    size_t n = 0;
    for (size_t i = 0; i < s->o.places && n < PL_VAULTS_MAX; i++) {
        bool known = !pl_grant_for_vault(s->grant, s->o.place[i].vault_id);
        for (size_t j = 0; j < n; j++)
            known |= memcmp(out[j]->vault_id, s->o.place[i].vault_id, 32) == 0;
        if (!known)
            out[n++] = &s->o.place[i];
    }
    return n;
}

static pl_err find(struct split *s)
{
    const struct pl_place *place[PL_VAULTS_MAX];
    size_t n = list_places(s, place);
    PL_REQUIRE(n > 0, SPLIT_FEW);
    PL_TRY(pl_entropy(s->link_secret, sizeof(s->link_secret)));
    PL_TRY(pl_fan_open(&s->w.fan, s->w.app, s->o.anchor, n));
    s->w.fan.need = s->o.min_vaults ? s->o.min_vaults : s->o.n;
    phase_deadline(s);
    for (size_t i = 0; i < n; i++) {
        const struct pl_span id = PL_ARR(place[i]->vault_id);
        s->c[i].grant = pl_grant_for_vault(s->grant, place[i]->vault_id);
        const enum pl_preference *preference = s->resplit.preference;
        s->c[i].rank[0] =
            (uint8_t)(preference ? preference[place[i] - s->o.place] : PL_PREFER_NONE);
        PL_TRY(pl_hmac(s->w.app->crypto, s->c[i].rank + 1, PL_ARR(s->link_secret), &id, 1));
        pl_fan_place(&s->w.fan, i, place[i]);
        pl_fan_connect(&s->w.fan, i);
    }
    return PL_OK;
}

static pl_err open_split(struct split *s)
{
    PL_TRY(check_order(&s->o));
    PL_TRY(pl_customer_check_split(s->w.app, &s->o, s->resplit.unlinkable));
    PL_TRY(s->resplit.record ? PL_OK : check_files(s));
    if (s->o.bound)
        memcpy(s->bound, s->o.bound, sizeof(s->bound));
    s->w.fan.events = &events;
    s->w.fan.user = s;
    PL_TRY(read_grant(s));
    return find(s);
}

static void end(struct pl_work *w)
{
    struct split *s = (struct split *)(void *)w;
    pl_work_close(w);
    pl_journal_close(&s->journal);
    pl_locked_unmap(&s->locked);
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        pl_wr_free(&s->c[i].statement);
        pl_wr_free(&s->c[i].certificate);
        pl_locked_unmap(&s->c[i].body);
    }
    pl_share_relay_free(&s->cards);
    pl_wr_free(&s->recovery_copy);
    free(s->grant);
    free(s->own_grant);
    pl_wipe(s->link_secret, sizeof(s->link_secret));
    free(s);
}

static pl_err start(struct pl_work **out, struct pl_app *app, const struct pl_split_order *order,
                    struct pl_resplit resplit)
{
    *out = NULL;
    struct split *s = calloc(1, sizeof(*s));
    PL_REQUIRE(s, NO_MEMORY);
    pl_err e = pl_work_begin(&s->w, app);
    if (e != PL_OK) {
        free(s);
        return e;
    }
    s->o = *order;
    s->resplit = resplit;
    s->journal.fd = -1;
    s->w.end = end;
    s->w.step = step;
    e = open_split(s);
    if (e != PL_OK)
        pl_work_result(&s->w, e);
    *out = &s->w;
    return PL_OK;
}

pl_err pl_split_start(struct pl_work **out, struct pl_app *app, const struct pl_split_order *order)
{
    return start(out, app, order, (struct pl_resplit){0});
}

pl_err pl_split_finish(struct pl_work *w, struct pl_report *report)
{
    struct split *s = (struct split *)(void *)w;
    pl_work_result(w, PL_FAIL(NET_CANCELLED));
    pl_err e = w->result;
    /* Nothing is prepared anywhere and no descriptor was written: nothing to resume. */
    if (e != PL_OK && s->phase == FIND && s->journal.fd >= 0 && pl_split_forget(&s->files) != PL_OK)
        pl_app_say(w->app, s->files.journal, "could not be removed");
    if (report)
        *report = w->report;
    w->end(w);
    return e;
}

pl_err pl_split_again(struct pl_app *app, const struct pl_split_order *order,
                      const struct pl_resplit *resplit, struct pl_report *report)
{
    struct pl_work *w;
    if (report)
        memset(report, 0, sizeof(*report));
    PL_TRY(start(&w, app, order, *resplit));
    pl_work_run(w);
    return pl_split_finish(w, report);
}
