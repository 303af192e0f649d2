/* The responses, under a permit. docs/review/UNSEALING.md lists where key material is opened. */
#include "crypto/montgomery.h"
#include "vault/data_owner.h"
#include "vault/records/kv_key.h"
#include "vault/member/member.h"
#include "vault/rebuild/rebuild.h"
#include "vault/team/policy_voucher.h"
#include "vault/team/superseded.h"

#include <stdlib.h>
#include <string.h>

static const char key_typ[] = "pleiad-key-1";

struct owners {
    struct pl_span v[PL_POLICY_PRINCIPALS];
    size_t n;
};

/* A team is listed only if it has consented, since no certificate vouches for its keys. */
static void find_owners(struct owners *o, const struct record *r)
{
    const struct pl_policy *p = r->policy->policy;
    o->n = 0;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (!pl_is_known_owner(who) || (who->kind == PL_KIND_TEAM && !(r->birth.consents >> i & 1)))
            continue;
        size_t at = o->n++; /* kept ascending */
        for (; at > 0 && memcmp(o->v[at - 1].p, who->spki_sha256, 32) > 0; at--)
            o->v[at] = o->v[at - 1];
        o->v[at] = PL_ARR(who->spki_sha256);
    }
}

static bool is_typed(const struct record *r) { return r->birth.type != PL_KEY_RAW_SHARE; }

/* The chain code of a bip32_seed is left out: it is for those who may derive. The members of an
 * X25519 key store an Edwards point, which is converted into `room`. */
static struct pl_span public_key_of(uint8_t room[static PL_X25519_BYTES], const struct record *r,
                                    const struct key_version *v)
{
    const size_t shown = pl_type_row(r->birth.type)->public_n;
    if (r->birth.typed.threshold && (!shown || !v->pub.n))
        return (struct pl_span){0};
    if (r->birth.typed.threshold && r->birth.type == PL_KEY_X25519) {
        struct pl_point point;
        memcpy(point.bytes, pl_span_sub(v->pub, 0, sizeof(point)).p, sizeof(point));
        pl_point_to_x25519(room, &point);
        return pl_span(room, PL_X25519_BYTES);
    }
    return shown ? pl_span_sub(v->pub, 0, shown) : v->pub;
}

static enum pl_api_custody custody_of(const struct typed *typed)
{
    return typed->replicated ? PL_API_CUSTODY_REPLICATED : PL_API_CUSTODY_IN_VAULT;
}

/* False if the version has no seed. */
static bool copy_seed(uint8_t out[static VERSION_SEED_BYTES], const struct key_version *v)
{
    memcpy(out, v->seed, VERSION_SEED_BYTES);
    return !pl_span_zero(pl_span(out, VERSION_SEED_BYTES));
}

/* A client that did not ask about copies would refuse `children_kept`. It is told that the key is
 * replicated, so that no statement about such a key says that this record is the only copy. */
static void state_custody(struct pl_api_key_statement *m, const struct record *r, bool copies)
{
    m->has_custody = true;
    m->custody = r->kept && !copies ? PL_API_CUSTODY_REPLICATED : custody_of(&r->birth.typed);
    m->has_children_kept = m->children_kept = r->kept && copies;
}

static pl_err state_typed(struct pl_api_key_statement *m, uint8_t room[static PL_X25519_BYTES],
                          const struct record *r, bool copies)
{
    const struct typed *typed = &r->birth.typed;
    struct key_version v;
    PL_TRY(pl_version_find(&v, pl_span(r->sealed, r->sealed_n), typed->versions));
    m->has_generation = false;
    m->has_created_earliest = r->created.earliest_s > 0;
    m->created_earliest = r->created.earliest_s;
    m->has_created_latest = r->created.latest_s < INT64_MAX;
    m->created_latest = r->created.latest_s;
    state_custody(m, r, copies);
    m->has_exportable = m->has_fault_check = m->has_index = true;
    m->exportable = typed->exportable;
    m->fault_check = typed->fault_check;
    m->index = r->born;
    m->has_origin = m->has_policy_version = m->has_version = true;
    /* What came in a parcel, the replica secret included, was not generated here. */
    const bool inherited = v.number == 1 || typed->origin == PL_API_ORIGIN_HANDED_OVER;
    m->origin = inherited ? typed->origin : PL_API_ORIGIN_GENERATED;
    m->policy_version = r->policy_version;
    m->version = v.number;
    m->public_key = public_key_of(room, r, &v);
    m->has_public_key = m->public_key.n > 0;
    return PL_OK;
}

static void state_provenance(struct pl_api_key_statement *m, char name[static PL_POLICY_NAME + 1],
                             const struct provenance *p)
{
    memcpy(name, p->policy, sizeof(p->policy));
    name[sizeof(p->policy)] = '\0';
    m->has_kv = p->by == BY_KV_WRITER;
    memcpy(m->kv, p->policy, sizeof(m->kv));
    m->has_approved_policy = *name != '\0' && !m->has_kv;
    m->approved_policy = name;
    m->has_provenance = true;
    m->provenance = !p->by                   ? PL_API_PROVENANCE_EARLIER
                    : p->by == BY_QUORUM     ? PL_API_PROVENANCE_QUORUM
                    : p->by == BY_UNAPPROVED ? PL_API_PROVENANCE_UNAPPROVED
                                             : PL_API_PROVENANCE_MEMBER;
}

/* Whoever runs the vault can still undo its last change. */
static bool is_pending(const struct record *r, const struct pl_env *env)
{
    return r->last == 0 /* in memory only */ || r->last >= env->settled;
}

/* The confirmation of a restore unfreezes a copy without a request for it. */
static bool stays_frozen(const struct record *r, const struct pl_env *env)
{
    return r->state != PL_STATE_ACTIVE && r->state != PL_STATE_PREPARED &&
           !r->birth.awaits_confirmation && !is_pending(r, env);
}

/* What the vault says of a key it made, signed with its attestation key. */
static pl_err sign_key(const struct pl_turn *t, const struct pl_env *env, struct pl_wr *out,
                       const struct record *r)
{
    struct owners owners;
    char approved[PL_POLICY_NAME + 1];
    uint8_t converted[PL_X25519_BYTES];
    struct pl_span members[PL_MEMBERS_MAX];
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_api_key_statement m = {
        .has_commitment = true,
        .has_generation = true,
        .generation = r->birth.generation,
        .type = pl_key_type_word(r->birth.type),
    };
    if (is_typed(r))
        PL_TRY(state_typed(&m, converted, r, t->call.copies));
    if (r->birth.typed.threshold)
        PL_TRY(pl_member_state(&m, members, r));
    if (t->call.provenance)
        state_provenance(&m, approved, &r->birth.provenance);
    m.has_frozen_at = t->call.frozen && stays_frozen(r, env);
    m.frozen_at = env->now.earliest_s;
    m.has_challenge = t->call.has_challenge;
    m.has_active = m.active = m.has_challenge && pl_record_state(r, t->since) == PL_STATE_ACTIVE;
    m.has_predecessor = m.has_predecessor_index =
        m.active && !pl_span_zero(PL_ARR(r->predecessor.vault_id));
    memcpy(m.predecessor, r->predecessor.vault_id, sizeof(m.predecessor));
    m.predecessor_index = r->predecessor.born;
    memcpy(m.challenge, t->call.challenge, sizeof(m.challenge));
    find_owners(&owners, r);
    m.owners = (struct pl_spans){owners.v, owners.n};
    m.other_owners =
        (uint64_t)__builtin_popcountll(pl_policy_group(r->policy->policy, PL_GROUP_OWNER)) -
        owners.n;
    m.has_other_owners = m.other_owners > 0;
    memcpy(m.commitment, r->birth.commitment, sizeof(m.commitment));
    memcpy(m.handle, r->handle, sizeof(m.handle));
    memcpy(m.policy_sha256, pl_policy_sha256(r->policy->policy), 32);
    memcpy(m.vault_id, env->self->vault_id, sizeof(m.vault_id));
    PL_TRY(pl_api_write_key_statement(&text, &m));
    return pl_signed_make_as(env->crypto, out, &env->keys->use[PL_USE_ATTESTATION],
                             &env->self->use[PL_USE_ATTESTATION], key_typ, pl_wr_span(&text));
}

static const char *state_word(const struct pl_turn *t, const struct record *r)
{
    return pl_state_word(r ? pl_record_state(r, t->since) : PL_STATE_DESTROYED);
}

static pl_err finish_ceremony(const struct pl_turn *t, const struct pl_env *env,
                              const struct permit *p, struct pl_wr *body)
{
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    if (t->rebuild)
        return pl_finish_rebuild(t, env, p, body);
    if (t->change.step == PL_API_STEP_COMMIT)
        PL_TRY(sign_key(t, env, &carrier, p->record));
    return pl_finish_ceremony(t, env, p, pl_wr_span(&carrier), body);
}

static pl_err finish_create(const struct pl_turn *t, const struct pl_env *env,
                            const struct permit *p, struct pl_wr *body)
{
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    if (t->ceremony)
        return finish_ceremony(t, env, p, body);
    PL_TRY(sign_key(t, env, &carrier, p->record));
    struct pl_api_created m = {
        .index = p->index,
        .state = state_word(t, p->record),
        .statement = pl_wr_span(&carrier),
    };
    return pl_api_write_created(body, &m);
}

static pl_err finish_receipt(const struct pl_turn *t, const struct pl_env *env,
                             const struct permit *p, struct pl_wr *body)
{
    (void)env;
    struct pl_api_receipt m = {
        .index = p->index, .pending = t->pending, .state = state_word(t, p->record)};
    memcpy(m.handle, t->call.handle, sizeof(m.handle));
    m.has_id = pl_about_profile(p->op) && p->op != PL_OP_RETIRE;
    memcpy(m.id, t->change.staged.id, sizeof(m.id));
    return pl_api_write_receipt(body, &m);
}

static pl_err write_staged(struct pl_wr *body, const struct record *r, struct pl_interval now)
{
    struct staged s[STAGED_ALL];
    struct pl_api_pending_profile items[STAGED_ALL];
    char by[STAGED_ALL][STAGED_BY + 1] = {""};
    size_t n = pl_staged_of(s, r, now);
    for (size_t i = 0; i < n; i++) {
        const int64_t released_s = pl_staged_released(r, &s[i]);
        items[i] = (struct pl_api_pending_profile){
            .by = by[i],
            .document = s[i].document,
            .expires = pl_staged_ends(&s[i]),
            .has_released_from = released_s < INT64_MAX,
            .released_from = released_s,
            .staged_earliest = s[i].at.earliest_s,
            .staged_latest = s[i].at.latest_s,
        };
        memcpy(by[i], s[i].by.p, s[i].by.n);
        memcpy(items[i].caller, s[i].caller, sizeof(items[i].caller));
        memcpy(items[i].id, s[i].id, sizeof(items[i].id));
    }
    return pl_api_write_pending(body, &(struct pl_api_pending){.profiles = {items, n}});
}

static pl_err finish_update(const struct pl_turn *t, const struct pl_env *env,
                            const struct permit *p, struct pl_wr *body)
{
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    PL_TRY(sign_key(t, env, &carrier, p->record));
    struct pl_api_updated m = {
        .index = p->index, .statement = pl_wr_span(&carrier), .version = p->record->policy_version};
    memcpy(m.handle, p->record->handle, sizeof(m.handle));
    memcpy(m.policy_sha256, pl_policy_sha256(p->record->policy->policy), 32);
    return pl_api_write_updated(body, &m);
}

static pl_err finish_rotate(const struct pl_turn *t, const struct pl_env *env,
                            const struct permit *p, struct pl_wr *body)
{
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    PL_REQUIRE(p->record, IDEMPOTENCY_GONE);
    PL_TRY(sign_key(t, env, &carrier, p->record));
    struct pl_api_rotated m = {.index = p->index,
                               .min_version = p->record->birth.typed.min_version,
                               .statement = pl_wr_span(&carrier),
                               .version = p->record->birth.typed.versions};
    struct key_version v;
    PL_TRY(
        pl_version_find(&v, pl_span(p->record->sealed, p->record->sealed_n), (uint32_t)m.version));
    m.has_seed = copy_seed(m.seed, &v);
    return pl_api_write_rotated(body, &m);
}

static pl_err finish_use(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                         struct pl_wr *body)
{
    return p->record->birth.type == PL_KEY_WRAPPED_BLOB
               ? pl_finish_stored_blob(t, env, p->record, body)
               : pl_finish_uses(t, env, p, body);
}

static pl_err finish_export(const struct pl_turn *t, const struct pl_env *env,
                            const struct permit *p, struct pl_wr *body)
{
    const struct record *r = p->record;
    if (is_typed(r))
        return pl_finish_typed_export(t, env, p, body);
    struct pl_api_released m = {.generation = r->birth.generation, .index = p->index};
    PL_TRY(pl_record_share(&m.share, env, r));
    memcpy(m.commitment, r->birth.commitment, sizeof(m.commitment));
    memcpy(m.tag, r->birth.tag, sizeof(m.tag));
    return pl_api_write_released(body, &m);
}

/* Every operation that this caller's facts would be allowed now, in the order of op.def. */
static size_t allowed(const struct pl_turn *t, struct pl_span *out)
{
    size_t n = 0;
    for (unsigned op = 1; op < PL_OP_COUNT; op++) {
        struct pl_facts f = t->facts;
        f.op = (enum pl_op)op;
        memset(f.room_is, 0xff, sizeof(f.room_is)); /* quotas aside */
        bool born = pl_op_row(f.op)->event == PL_EVENT_CREATE || f.op == PL_OP_ACTIVATE;
        if (born || pl_record_fits(t->record, f.op) != PL_OK)
            continue;
        if (pl_turn_decide(t, &f, f.op, NULL).verdict == PL_ALLOW)
            out[n++] = pl_span_str(pl_op_row(f.op)->word);
    }
    return n;
}

static pl_err write_typed_key(struct pl_wr *body, struct pl_api_key *m, const struct record *r,
                              bool copies)
{
    const struct typed *typed = &r->birth.typed;
    struct pl_api_key_version *items = calloc(typed->versions, sizeof(*items) + PL_X25519_BYTES);
    struct key_version v;
    size_t n = 0;
    PL_REQUIRE(items, NO_MEMORY);
    uint8_t *converted = (uint8_t *)(items + typed->versions);
    for (struct pl_rd in = pl_rd(pl_span(r->sealed, r->sealed_n));
         n < typed->versions && pl_version_next(&in, &v) && v.number != MEMBER_STATE; n++) {
        const struct pl_span pub = public_key_of(converted + n * PL_X25519_BYTES, r, &v);
        items[n] = (struct pl_api_key_version){.created = v.created_s,
                                               .has_public_key = pub.n > 0,
                                               .public_key = pub,
                                               .version = v.number};
        items[n].has_seed = copy_seed(items[n].seed, &v);
    }
    m->custody = custody_of(typed);
    m->exportable = typed->exportable;
    m->has_generation = false;
    m->origin = typed->origin;
    m->has_min_version = m->has_versions = true;
    m->min_version = typed->min_version;
    m->versions.v = items;
    m->versions.n = n;
    struct pl_span members[PL_MEMBERS_MAX];
    pl_err e = typed->threshold ? pl_member_describe(m, members, r) : PL_OK;
    if (!copies) /* a client that did not ask would refuse these */
        m->has_member = m->has_members = m->has_membership = m->has_threshold = m->has_voted =
            false;
    if (e == PL_OK)
        e = pl_api_write_key(body, m);
    free(items);
    return e;
}

static pl_err finish_describe(const struct pl_turn *t, const struct pl_env *env,
                              const struct permit *p, struct pl_wr *body)
{
    const struct record *r = p->record;
    struct pl_span ops[PL_OP_COUNT];
    struct pl_wr carrier PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    if (t->call.ceremony)
        return pl_member_show(body, r);
    if (t->call.descriptor)
        return pl_cards_write_descriptor(body, r);
    PL_TRY(sign_key(t, env, &carrier, r));
    struct pl_api_key m = {
        .allowed = {ops, allowed(t, ops)},
        .has_commitment = true,
        .created_earliest = r->created.earliest_s,
        .created_latest = r->created.latest_s,
        .custody = PL_API_CUSTODY_SPLIT,
        .exportable = true,
        .has_generation = true,
        .generation = r->birth.generation,
        .index = r->born,
        .memory = env->host_readable ? PL_API_MEMORY_HOST_READABLE : PL_API_MEMORY_ENCRYPTED,
        .has_handed_over = pl_record_has_moved(r),
        .handed_over = true,
        .origin = r->birth.received_share ? PL_API_ORIGIN_HANDED_OVER
                  : r->birth.has_subject  ? PL_API_ORIGIN_GRANTED
                                          : PL_API_ORIGIN_IMPORTED,
        .pending = is_pending(r, env),
        .policy_version = r->policy_version,
        .state = state_word(t, r),
        .statement = pl_wr_span(&carrier),
        .type = pl_key_type_word(r->birth.type),
    };
    memcpy(m.commitment, r->birth.commitment, sizeof(m.commitment));
    memcpy(m.handle, r->handle, sizeof(m.handle));
    memcpy(m.policy_sha256, pl_policy_sha256(r->policy->policy), 32);
    m.has_challenge = t->call.frozen;
    PL_TRY(m.has_challenge ? pl_challenge_make(m.challenge, env, r, env->now.earliest_s) : PL_OK);
    struct pl_span holders[HOLDERS_MAX];
    m.has_holders = t->call.copies;
    m.holders.v = holders;
    for (size_t at = 0; at < r->holders_n; at += HOLDER_BYTES)
        holders[m.holders.n++] = pl_span_sub(pl_record_holders(r), at, HOLDER_BYTES);
    return is_typed(r) ? write_typed_key(body, &m, r, t->call.copies) : pl_api_write_key(body, &m);
}

static pl_err finish_policy(const struct pl_turn *t, const struct pl_env *env,
                            const struct permit *p, struct pl_wr *body)
{
    const struct pl_policy *policy = p->record->policy->policy;
    if (t->call.profiles)
        return write_staged(body, p->record, env->now);
    if (t->call.explain)
        return pl_policy_explained(body, policy, &t->facts, &t->trace,
                                   pl_policy_view(policy, &t->facts), t->outcome);
    if (t->numbered)
        return pl_number_said(body, &t->number);
    struct pl_wr voucher PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_KEY_LIST_BYTES);
    PL_TRY(t->call.voucher ? pl_policy_voucher_offer(&voucher, t, env) : PL_OK);
    struct pl_api_policy m = {.pending = is_pending(p->record, env),
                              .policy = pl_policy_text(policy),
                              .has_restrictions = !pl_record_grant(p->record),
                              .restrictions = pl_record_restrictions(p->record),
                              .version = p->record->policy_version,
                              .has_voucher = voucher.n > 0,
                              .voucher = pl_wr_span(&voucher)};
    memcpy(m.policy_sha256, pl_policy_sha256(policy), 32);
    return pl_api_write_policy(body, &m);
}

static pl_err finish_list(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                          struct pl_wr *body)
{
    (void)p;
    struct pl_api_key_item items[PL_LIST_PAGE];
    struct pl_api_owned_item grants[PL_LIST_PAGE];
    for (size_t i = 0; i < t->listed; i++) {
        const struct record *r = t->list[i];
        items[i] = (struct pl_api_key_item){
            .pending = is_pending(r, env),
            .policy_version = r->policy_version,
            .state = state_word(t, r),
            .type = pl_key_type_word(r->birth.type),
        };
        memcpy(items[i].handle, r->handle, sizeof(items[i].handle));
        PL_TRY(pl_list_details(&items[i], t, i));
        if (t->call.grants && t->list_facts[i].may_describe)
            PL_TRY(pl_owned_list(&items[i], &grants[i], env->crypto, r));
    }
    if (t->call.holdings)
        return pl_holdings_write(body, t, env, items);
    struct pl_api_key_page m = {
        .keys = {items, t->listed}, .has_next = t->next_page != 0, .next = t->next_page};
    return pl_api_write_key_page(body, &m);
}

/* The caller reads the log. */
static pl_err finish_audit(const struct pl_turn *t, const struct pl_env *env,
                           const struct permit *p, struct pl_wr *body)
{
    (void)t, (void)env, (void)p, (void)body;
    return PL_OK;
}

typedef pl_err finish_fn(const struct pl_turn *t, const struct pl_env *env, const struct permit *p,
                         struct pl_wr *body);

static finish_fn *const finish_of[PL_OP_COUNT] = {
#define finish_unrouted NULL
#define finish_transfer pl_finish_transfer
#define PL_OP(name, word, scope, usage, gives, changes, narrows, event, audit, ruled, binds,       \
              method, path, entry, reader, finisher)                                               \
    [PL_OP_##name] = finish_##finisher,
#include "key/op.def"
#undef PL_OP
};

pl_err pl_turn_finish(struct pl_turn *t, const struct pl_env *env, struct pl_wr *body,
                      int *out_status)
{
    struct permit permit = t->permit;
    size_t mark = pl_arena_mark(env->secrets), from = body->n;
    t->permit.valid = false; /* once */
    t->pending |= env->unwitnessed;
    /* A permit of another operation cannot be: commit made it for this one. */
    PL_REQUIRE(permit.valid && permit.op == t->call.op && finish_of[permit.op], BUG);
    *out_status = permit.op == PL_OP_CREATE ? 201 : t->pending ? 202 : 200;
    pl_err e = finish_of[permit.op](t, env, &permit, body);
    pl_arena_release(env->secrets, mark);
    pl_release_uses(t);
    if (e != PL_OK && body->p) {
        pl_wipe(body->p + from, body->n - from);
        body->n = from;
    }
    return e;
}
