/* The requests of a call, from its start to its result. */
#include "client/records/sync/sync.h"
#include "client/base/behalf.h"
#include "client/hsm/silence.h"
#include "client/hsm/verdict.h"
#include "client/threshold/call.h"
#include "client/hsm/recipients.h"
#include "threshold/rsa.h"

#include <stdlib.h>
#include <string.h>

enum { ATTEMPTS_MAX = 7, PAUSE_MS = 50, ROUND_TWO_MS = 3000 };

static const struct joint_kind *const kinds[PL_HSM_OPS] = {
    [PL_HSM_SIGN] = &pl_joint_sign,   [PL_HSM_VERIFY] = &pl_joint_verify,
    [PL_HSM_WRAP] = &pl_joint_wrap,   [PL_HSM_UNWRAP] = &pl_joint_unwrap,
    [PL_HSM_AGREE] = &pl_joint_agree, [PL_HSM_DESCRIBE] = &pl_joint_describe};

size_t pl_hsm_key_threshold(const struct pl_hsm_key *key) { return key->threshold; }

void pl_hsm_on_faulty(struct pl_hsm *hsm, pl_hsm_faulty *faulty, void *arg)
{
    hsm->faulty = faulty;
    hsm->faulty_arg = arg;
}

void pl_hsm_on_suspected(struct pl_hsm *hsm, pl_hsm_suspected *suspected, void *arg)
{
    hsm->suspected = suspected;
    hsm->suspected_arg = arg;
}

static const struct joint_kind *kind_of(const struct pl_hsm_key *key, enum pl_hsm_op op)
{
    if (op == PL_HSM_SIGN && pl_type_is_rsa(key->type))
        return &pl_joint_sign_rsa;
    if (op == PL_HSM_SIGN && key->type == PL_KEY_P256)
        return &pl_joint_sign_ecdsa;
    return kinds[op];
}

bool pl_joint_takes(const struct pl_hsm_key *key, enum pl_hsm_op op)
{
    return key->threshold && kinds[op];
}

/* ---- Memory ---------------------------------------------------------------------------------- */

static void free_secret(void *p, size_t n)
{
    if (p)
        pl_wipe(p, n);
    free(p);
}

static void set_answer(struct item *item, size_t member, struct answer *a)
{
    struct answer *old = item->answer[member];
    free_secret(old, old ? sizeof(*old) + old->n : 0);
    item->answer[member] = a;
}

static void forget_members(struct joint *j)
{
    for (size_t m = 0; j->member && m < pl_joint_members(j); m++) {
        for (size_t i = 0; i < j->items; i++)
            set_answer(&j->item[i], m, NULL);
        pl_wr_free(&j->member[m].body);
        free(j->member[m].detail);
        if (j->member[m].statements)
            pl_statements_free(j->member[m].statements);
        free(j->member[m].statements);
    }
    free(j->member);
    j->member = NULL;
    j->faulty = j->fastest = 0;
    for (size_t i = 0; i < j->items; i++)
        j->item[i].suspects = 0;
}

/* A straggler keeps the call alive, but not its secrets. */
static void forget_secrets(struct joint *j)
{
    for (struct item *item = j->item; item < j->item + j->items; item++) {
        for (size_t m = 0; m < PL_MEMBERS_MAX; m++)
            set_answer(item, m, NULL);
        if (!j->shared) {
            free_secret(item->job, sizeof(*item->job));
            free(item->blob);
        }
        item->job = NULL;
        item->blob = NULL;
    }
    pl_wr_free(&j->input);
}

static void joint_free(struct joint *j)
{
    forget_members(j);
    forget_secrets(j);
    for (size_t i = 0; i < j->items; i++)
        pl_hsm_result_free(j->item[i].result);
    pl_hsm_key_close(j->key);
    free(j);
}

static pl_err locate(struct joint *j, struct pl_hsm_key *located)
{
    struct member *member = calloc(located->replicas, sizeof(*member));
    PL_REQUIRE(member, NO_MEMORY);
    forget_members(j);
    j->member = member;
    j->located = located;
    j->needed = located->threshold + j->kind->spare;
    return PL_OK;
}

/* ---- Answers --------------------------------------------------------------------------------- */

const struct answer *pl_joint_answer(const struct joint *j, const struct item *item, size_t member)
{
    const struct answer *a = item->answer[member];
    return a && a->error == PL_OK && !j->member[member].error && !(j->faulty & pl_bit(member))
               ? a
               : NULL;
}

void pl_joint_blame(struct joint *j, pl_member_set faulty)
{
    const struct pl_hsm *hsm = j->key->hsm;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if ((faulty & ~j->faulty & pl_bit(m)) && hsm->faulty)
            hsm->faulty(hsm->faulty_arg, j->key->name, &j->located->replica[m].place);
    j->faulty |= faulty;
    j->located->lagging |= faulty;
}

static struct answer *new_answer(struct pl_span data, struct pl_span sharing)
{
    struct answer *a = calloc(1, sizeof(*a) + data.n + sharing.n);
    if (!a)
        return NULL;
    struct pl_wr w = pl_wr_fixed(a->bytes, data.n + sharing.n);
    pl_wr_bytes(&w, data);
    pl_wr_bytes(&w, sharing);
    a->error = PL_OK;
    a->n = w.n;
    a->data = pl_span(a->bytes, data.n);
    a->sharing = pl_span(a->bytes + data.n, sharing.n);
    return a;
}

static void take_signature_part(struct answer *a, const struct pl_api_used *used, pl_err e)
{
    a->error = e;
    a->part_n = used->data.n <= sizeof(a->part) ? used->data.n : 0;
    if (a->part_n)
        memcpy(a->part, used->data.p, a->part_n);
    a->has_group_commitment = used->ticket.n == sizeof(a->group_commitment);
    if (a->has_group_commitment)
        memcpy(a->group_commitment, used->ticket.p, sizeof(a->group_commitment));
}

static pl_err take_used(struct joint *j, struct item *item, size_t m,
                        const struct pl_api_used *used)
{
    const enum errand errand = j->member[m].errand;
    const pl_err e =
        used->has_error ? pl_told_err(pl_api_code_of(pl_span_str(used->error))) : PL_OK;
    struct answer *a = item->answer[m];
    if (pl_errand_signs(errand) && (item->signers & pl_bit(m)))
        take_signature_part(a, used, e);
    if (pl_errand_signs(errand) || item->result || (errand == ERRAND_RENEW && (!a || a->fresh)))
        return PL_OK;
    const size_t room = j->kind == &pl_joint_sign_rsa ? (size_t)PL_RSA_POWERS_MAX : PL_ITEM_ROOM;
    PL_REQUIRE(used->data.n <= room, VAULT_ANSWER);
    PL_REQUIRE((a = new_answer(used->data, used->sharing)), NO_MEMORY);
    a->error = e;
    a->version = (uint32_t)used->version;
    a->number = (unsigned)used->member;
    a->valid = used->valid;
    a->fresh = used->ticket.n == sizeof(a->ticket);
    if (a->fresh)
        memcpy(a->ticket, used->ticket.p, sizeof(a->ticket));
    j->lingers |= used->counted;
    set_answer(item, m, a);
    return PL_OK;
}

/* Members agree on a description if they list the same public keys, and have retired the same. */
static pl_err take_description(struct joint *j, size_t m, struct pl_api_in *in)
{
    struct pl_wr keys PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_RESPONSE_MAX);
    struct pl_api_key key;
    PL_REQUIRE(pl_api_read_key(&key, in) == PL_OK, VAULT_ANSWER);
    PL_REQUIRE(memcmp(key.commitment, j->key->commitment, sizeof(key.commitment)) == 0,
               VAULT_ANSWER);
    PL_REQUIRE(key.has_member, NOT_A_MEMBER);
    pl_wr_be64(&keys, key.min_version);
    for (size_t i = 0; i < key.versions.n; i++) {
        pl_wr_be64(&keys, key.versions.v[i].version);
        pl_wr_vec(&keys, key.versions.v[i].public_key);
    }
    PL_TRY(pl_wr_end(&keys));
    struct answer *a = new_answer(in->body, pl_wr_span(&keys));
    PL_REQUIRE(a, NO_MEMORY);
    set_answer(j->item, m, a);
    return PL_OK;
}

static pl_err take_response(struct joint *j, size_t m, struct pl_api_in *in)
{
    struct pl_api_batch_used batch;
    struct pl_api_used used;
    if (j->request.op == PL_HSM_DESCRIBE)
        return take_description(j, m, in);
    if (!j->request.batch) {
        PL_REQUIRE(pl_api_read_used(&used, in) == PL_OK, VAULT_ANSWER);
        return take_used(j, j->item, m, &used);
    }
    PL_REQUIRE(pl_api_read_batch_used(&batch, in) == PL_OK && batch.items.n == j->items,
               VAULT_ANSWER);
    for (size_t i = 0; i < j->items; i++)
        PL_TRY(take_used(j, &j->item[i], m, &batch.items.v[i]));
    return PL_OK;
}

static void note_failure(struct member *member, pl_err e, const char *detail)
{
    free(member->detail);
    member->detail = strdup(detail);
    member->error = e;
    member->failures++;
}

static void advance(struct joint *j);

static void on_answer(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct member *member = (struct member *)(void *)x;
    struct joint *j = member->call;
    const size_t m = (size_t)(member - j->member);
    j->busy &= ~pl_bit(m);
    pl_wr_free(&member->body);
    if (e == PL_OK && j->done)
        e = take_response(j, m, in);
    else
        e = pl_judge(e, x->diagnosis.cause, false).error;
    if (e != PL_OK)
        note_failure(member, e, detail);
    else if (pl_members_count(j->fastest) < j->needed)
        j->fastest |= pl_bit(m) & ~(pl_member_set)j->located->lagging;
    if (e != PL_OK && x->deadline_ms < j->deadline_ms && pl_now_ms() >= x->deadline_ms)
        j->located->lagging |= pl_bit(m);
    advance(j);
}

/* ---- Requests -------------------------------------------------------------------------------- */

static pl_err check_recipient(const struct joint *j, size_t m)
{
    const struct pl_replica *replica = j->located->replica;
    PL_REQUIRE(j->request.op != PL_HSM_WRAP ||
                   pl_member_gets_parts(replica, pl_joint_members(j), j->located->threshold, m),
               NOT_A_MEMBER);
    for (size_t other = 0; replica[m].successor && other < pl_joint_members(j); other++)
        PL_REQUIRE(other == m || memcmp(replica[m].place.vault_id, replica[other].place.vault_id,
                                        PL_ID_BYTES) != 0,
                   NOT_A_MEMBER);
    return PL_OK;
}

static bool names_vault(const struct pl_statements *s)
{
    for (size_t i = 0; i < s->file->vaults; i++)
        if (memcmp(s->file->at[i].act.vault_id, s->vault->place.vault_id, PL_ID_BYTES) == 0)
            return true;
    return false;
}

static pl_err write_request(struct joint *j, size_t m)
{
    struct member *member = &j->member[m];
    struct pl_encoded e = j->request;
    const struct pl_statements *s = member->statements;
    const size_t size = j->items * (sizeof(*e.item) + PL_ITEM_ROOM);
    PL_REQUIRE(!(j->key->excluded & pl_bit(m)), CALL_ARGUMENT);
    PL_REQUIRE(!s || names_vault(s), STATEMENT_TARGET);
    PL_TRY(check_recipient(j, m));
    PL_REQUIRE((e.item = malloc(size)), NO_MEMORY);
    struct pl_wr room = pl_wr_fixed(e.item + j->items, j->items * PL_ITEM_ROOM);
    for (size_t i = 0; i < j->items; i++) {
        e.item[i] = j->item[i].use;
        if (j->kind->write)
            j->kind->write(&e.item[i], &room, j, &j->item[i], m);
    }
    member->body = pl_wr_heap(PL_NET_REQUEST_MAX);
    const pl_err written = pl_encoded_request(
        &member->x, &member->body, &e, (struct pl_spans){s ? s->carrier : NULL, s ? s->n : 0});
    if (e.op == PL_HSM_DESCRIBE)
        member->x.path = "?copies";
    pl_wipe(room.p, room.n);
    free(e.item);
    return written;
}

/* A signer that answers other requests is not silent, but may still withhold its share. */
static int64_t deadline_of(const struct joint *j, size_t m, enum errand errand)
{
    const int64_t soon_ms = pl_now_ms() + ROUND_TWO_MS;
    unsigned others = 0;
    for (size_t other = 0; other < pl_joint_members(j); other++)
        others += other != m && !j->member[other].error && !(j->faulty & pl_bit(other));
    return errand != ERRAND_ASK && others >= j->needed && soon_ms < j->deadline_ms ? soon_ms
                                                                                   : j->deadline_ms;
}

static void send_to(struct joint *j, size_t m, enum errand errand)
{
    struct member *member = &j->member[m];
    member->call = j;
    member->errand = errand;
    member->error = NULL;
    member->x = (struct pl_exchange){.replica = &j->located->replica[m],
                                     .replicas = 1,
                                     .deadline_ms = deadline_of(j, m, errand),
                                     .redial_until_ms = j->redial_until_ms,
                                     .done = on_answer};
    memcpy(member->x.on_behalf_of, j->on_behalf_of, sizeof(j->on_behalf_of));
    pl_hsm_enter();
    pl_err e = write_request(j, m);
    /* An approval is spent even if nobody waits for the answer. */
    member->x.dispensable = !member->failures && (!member->statements || errand != ERRAND_ASK);
    member->x.no_redial = !member->failures;
    if (e == PL_OK)
        e = pl_engine_submit(j->key->hsm->engine, &member->x);
    if (e == PL_OK)
        j->busy |= pl_bit(m);
    else
        note_failure(member, e, pl_hsm_detail());
}

void pl_joint_send(struct joint *j, pl_member_set members, enum errand errand)
{
    for (size_t m = 0; m < pl_joint_members(j); m++)
        if (members & pl_bit(m))
            send_to(j, m, errand);
}

void pl_joint_ask_others(struct joint *j)
{
    pl_joint_send(j, j->unasked, ERRAND_ASK);
    j->unasked = 0;
}

/* ---- The course of a call -------------------------------------------------------------------- */

static void fail_open_items(struct joint *j, pl_err e)
{
    for (struct item *item = j->item; item < j->item + j->items; item++)
        if (!item->result)
            item->result = e ? pl_result_failed(e, "") : pl_joint_failure(j, item);
}

static bool is_decided(struct joint *j)
{
    bool decided = true;
    for (struct item *item = j->item; item < j->item + j->items; item++) {
        if (!item->result)
            j->kind->decide(j, item);
        decided &= item->result || (!item->signers && pl_joint_is_refused(j, item));
    }
    return decided;
}

static struct pl_hsm_result *take_item(struct joint *j, size_t i)
{
    struct pl_hsm_result *r = j->item[i].result;
    j->item[i].result = NULL;
    pl_hsm_key_saw_version(j->key, r->version);
    return r;
}

/* As at one vault, a batch that was refused as a whole has no items. */
static struct pl_hsm_result *take_result(struct joint *j)
{
    bool by_item = false;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        by_item |= !j->member[m].error; /* also if no item could be sent */
    for (size_t i = 0; i < j->items; i++)
        by_item |= j->item[i].result->error == PL_OK;
    if (!j->request.batch || !by_item)
        return take_item(j, 0);
    struct pl_hsm_result *all = pl_result_list(j->items);
    for (size_t i = 0; i < all->items; i++)
        all->item[i] = take_item(j, i);
    return all;
}

static void deliver(struct joint *j)
{
    pl_hsm_done *const done = j->done;
    void *const arg = j->arg;
    fail_open_items(j, NULL);
    pl_busy_end(j);
    struct pl_hsm_result *result = take_result(j);
    j->done = NULL;
    forget_secrets(j);
    if (!j->busy)
        joint_free(j);
    done(arg, result);
}

/* Starts over if the key has moved, and otherwise asks those again that may do better. */
static bool try_again(struct joint *j)
{
    struct pl_hsm_key *newest =
        j->request.options.approvals ? j->located : pl_hsm_key_follow(j->key, true);
    const bool moved = newest != j->located && locate(j, newest) == PL_OK;
    const pl_member_set again = moved ? pl_joint_all(j) : pl_joint_worth_asking(j);
    if (!moved && pl_joint_awaits_commit(j))
        j->key->opened->before_refetch = pl_joint_finish_ceremony;
    if (!moved)
        pl_hsm_key_doubt(j->key);
    pl_joint_send(j, again, ERRAND_ASK);
    return again != 0;
}

static void on_pause_over(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct joint *j = (struct joint *)(void *)x;
    (void)in, (void)detail;
    if (e != PL_OK || !try_again(j))
        j->attempts = ATTEMPTS_MAX;
    advance(j);
}

static bool pause_and_retry(struct joint *j)
{
    const int64_t due_ms = pl_now_ms() + (j->attempts ? PAUSE_MS << (j->attempts - 1) : 0);
    j->timer = (struct pl_exchange){.due_ms = due_ms, .done = on_pause_over};
    return j->attempts++ < ATTEMPTS_MAX && due_ms < j->deadline_ms &&
           pl_engine_submit(j->key->hsm->engine, &j->timer) == PL_OK;
}

/* A refusal may come from members that the descriptor no longer names. */
static bool was_refused_by_formers(const struct joint *j)
{
    return !j->item->result && !j->request.options.approvals &&
           pl_hsm_key_follow(j->key, true) != j->located;
}

/* Every member is to count a use, and no item fails before all have been asked. */
static void ask_others_if_needed(struct joint *j)
{
    bool stuck = !j->busy, open = false;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        stuck |= j->member[m].error != NULL;
    for (const struct item *item = j->item; item < j->item + j->items; item++)
        open |= !item->result;
    if (j->lingers || (open && stuck))
        pl_joint_ask_others(j);
}

static void advance(struct joint *j)
{
    if (!j->done) {
        if (!j->busy)
            joint_free(j);
        return;
    }
    bool decided = is_decided(j);
    while (!decided && j->kind->proceed && j->kind->proceed(j) && !j->busy)
        decided = is_decided(j);
    ask_others_if_needed(j);
    if ((!decided || was_refused_by_formers(j)) && (j->busy || pause_and_retry(j)))
        return;
    for (size_t m = 0; m < pl_joint_members(j); m++)
        j->member[m].x.dispensable = true;
    /* Every member that answers at all is to count the use, and to spend its approvals. */
    if (!j->lingers || !j->busy)
        deliver(j);
}

void pl_joint_run(struct joint *j, pl_member_set members)
{
    j->unasked = pl_joint_all(j) & ~members;
    pl_joint_send(j, members, ERRAND_ASK);
    advance(j);
}

struct joint *pl_joint_batch_of(struct joint *first, pl_hsm_done *done)
{
    struct joint *j = malloc(sizeof(*j) + first->gathered * sizeof(*j->item));
    if (!j)
        return NULL;
    *j = (struct joint){
        .key = first->key,
        .crypto = first->crypto,
        .kind = first->kind,
        .request = {.op = first->request.op, .batch = true, .items = first->gathered},
        .begun_ms = first->begun_ms,
        .deadline_ms = first->deadline_ms,
        .done = done,
        .arg = first,
        .attempts = ATTEMPTS_MAX, /* each call makes its own further attempts */
        .shared = true};
    memcpy(j->on_behalf_of, first->on_behalf_of, sizeof(j->on_behalf_of));
    for (const struct joint *call = first; call; call = call->next_in_batch) {
        j->item[j->items++] = *call->item;
        if (call->deadline_ms < j->deadline_ms)
            j->deadline_ms = call->deadline_ms;
    }
    j->key->references++;
    if (locate(j, first->located) == PL_OK)
        return j;
    joint_free(j);
    return NULL;
}

/* Whether a newer descriptor may name a successor, or fill a vacancy. The latter is unlikely while
 * a listed vault is down, and the search would wait for that vault with the pl_hsm locked. */
static bool may_have_new_member(const struct pl_hsm_key *key)
{
    for (size_t m = 0; m < key->replicas; m++)
        if (key->replica[m].successor)
            return true;
    for (size_t i = 0; key->vacancies && i < key->hsm->places; i++)
        if (pl_silence_is_down(key->hsm, &key->hsm->place[i]))
            return false;
    return key->vacancies > 0;
}

static void on_start(struct pl_exchange *x, pl_err e, struct pl_api_in *in, const char *detail)
{
    struct joint *j = (struct joint *)(void *)x;
    const struct pl_hsm *hsm = j->key->hsm;
    bool open = false;
    (void)in, (void)detail;
    j->crypto = (hsm->borrowed ? hsm->app : hsm->io_app)->crypto;
    for (struct item *item = j->item; item < j->item + j->items; item++) {
        const pl_err begun = e == PL_OK && j->kind->begin ? j->kind->begin(j, item) : e;
        item->result = begun == PL_OK ? NULL : pl_result_failed(begun, "");
        open |= begun == PL_OK;
    }
    if (may_have_new_member(j->located))
        pl_hsm_key_doubt(j->key);
    if (open)
        pl_busy_begin(j);
    else
        pl_joint_run(j, 0);
}

/* ---- Starting, in the caller's thread -------------------------------------------------------- */

static pl_err copy_items(struct joint *j, const struct pl_encoded *e)
{
    uint8_t operation[sizeof(e->item->operation)];
    size_t bytes = 1;
    PL_TRY(pl_entropy(operation, sizeof(operation)));
    for (const struct pl_api_use *u = e->item; u < e->item + e->items; u++) {
        PL_REQUIRE(!u->has_raw && !u->has_iv && !u->has_keep, KEY_THRESHOLD);
        PL_REQUIRE(!u->has_path, KEY_PATH);
        PL_REQUIRE(!u->has_digest || pl_hsm_row(j->key)->digest_n, DIGEST_SIZE);
        bytes += u->context.n + u->data.n + u->digest.n + u->signature.n;
    }
    j->input = pl_wr_heap(bytes);
    struct pl_wr w = pl_wr_fixed(pl_wr_take(&j->input, bytes), bytes);
    PL_REQUIRE(w.p, NO_MEMORY);
    for (size_t i = 0; i < e->items; i++) {
        struct pl_api_use *u = &j->item[i].use;
        *u = e->item[i];
        struct pl_span *const spans[] = {&u->context, &u->data, &u->digest, &u->signature};
        for (size_t s = 0; s < sizeof(spans) / sizeof(*spans); s++) {
            pl_wr_bytes(&w, *spans[s]);
            spans[s]->p = w.p + w.n - spans[s]->n;
        }
        u->has_operation = true;
        memcpy(u->operation, operation, sizeof(operation));
    }
    return PL_OK;
}

static pl_err prepare(struct joint *j, const struct pl_encoded *e)
{
    PL_TRY(locate(j, pl_hsm_key_follow(j->key, e->options.approvals > 0)));
    PL_TRY(copy_items(j, e));
    for (size_t m = 0; e->options.approvals && m < pl_joint_members(j); m++) {
        struct pl_statements *s = j->member[m].statements = calloc(1, sizeof(*s));
        PL_REQUIRE(s, NO_MEMORY);
        s->vault = &j->located->replica[m];
        PL_TRY(pl_statements_read(s, j->located, &e->options));
    }
    pl_hsm_set_deadline(&j->timer, j->key->hsm, e->options.deadline_ms);
    j->deadline_ms = j->timer.deadline_ms;
    j->redial_until_ms = j->timer.redial_until_ms;
    memcpy(j->on_behalf_of, pl_on_behalf_of(), strlen(pl_on_behalf_of()) + 1);
    j->timer.done = on_start;
    return pl_engine_submit(j->key->hsm->engine, &j->timer);
}

pl_err pl_joint_start(struct pl_hsm_key *key, const struct pl_encoded *e, pl_hsm_done *done,
                      void *arg)
{
    const struct joint_kind *kind = kind_of(key, e->op);
    PL_REQUIRE(kind != &pl_joint_sign_rsa || e->items == 1, BATCH_SLOW);
    struct joint *j = calloc(1, sizeof(*j) + e->items * sizeof(*j->item));
    PL_REQUIRE(j, NO_MEMORY);
    j->key = key;
    j->kind = kind;
    j->request = (struct pl_encoded){.op = e->op,
                                     .batch = e->batch,
                                     .options.approvals = e->options.approvals,
                                     .items = e->items};
    j->items = e->items;
    j->lingers = e->options.approvals > 0;
    j->done = done;
    j->arg = arg;
    key->references++;
    const pl_err started = prepare(j, e);
    if (started != PL_OK)
        joint_free(j);
    return started;
}
