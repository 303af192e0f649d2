/* Moving or copying a key from one vault to another, as its owner. The client carries a parcel that
 * only the target can open. Nothing here writes a file. */
#include "client/custody/fresh.h"
#include "client/custody/shown.h"
#include "client/custody/parcels.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <string.h>

enum { DECLARED_MAX = 48 };

/* A response, with the memory behind the message that was read from it. */
struct reply {
    struct pl_hsm_result *result;
    struct pl_parsed parsed;
};

static void reply_free(struct reply *r)
{
    pl_hsm_result_free(r->result);
    pl_parsed_free(&r->parsed);
    *r = (struct reply){0};
}

/* A POST if there is a body, and otherwise a GET. Only approvals need an idempotency key. */
static pl_err ask(struct reply *out, const struct pl_custody *c, const struct pl_replica *vault,
                  const char *path, struct pl_span body, bool approved)
{
    struct pl_exchange x = {.replica = vault,
                            .replicas = 1,
                            .method = body.n ? "POST" : "GET",
                            .path = path,
                            .body = body,
                            .as = approved ? PL_AS_CALLER : PL_AS_OWNER,
                            .repeatable = !approved,
                            .no_redial = true};
    reply_free(out);
    pl_hsm_enter();
    return pl_hsm_exchange(c->run->hsm, &x, &out->result);
}

/* ---- The owner ------------------------------------------------------------------------------- */

pl_err pl_custody_owner_at(uint8_t out[static 32], const struct pl_custody *c,
                           const uint8_t *vault_id)
{
    PL_REQUIRE(c->plan.owner, TRANSFER_OWNER);
    struct pl_app *app = pl_hsm_lock(c->run->hsm);
    if (c->plan.of_team) { /* a member has one key for all vaults */
        memcpy(out, app->spki_sha256, sizeof(app->spki_sha256));
        return pl_hsm_unlock(c->run->hsm, PL_OK);
    }
    return pl_hsm_unlock(c->run->hsm, pl_owner_sha256_at(out, app, vault_id));
}

static pl_err policy_at(const struct pl_policy **out, const struct pl_custody *c,
                        const struct pl_copy *copy)
{
    const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
    *out = seen->policy;
    if (seen->error != PL_OK)
        return pl_hsm_explain(seen->error, "%s", seen->detail);
    return *out ? PL_OK : pl_hsm_explain(PL_FAIL(DENIED), "the owner may not read the policy");
}

pl_err pl_custody_owner_name(const char **out, const struct pl_custody *c,
                             const struct pl_copy *copy)
{
    const struct pl_policy *policy;
    uint8_t key[32];
    PL_TRY(policy_at(&policy, c, copy));
    if (c->plan.of_team) {
        const uint64_t team = pl_policy_team_owner(policy, c->run->hsm->anchor->owner_sha256);
        PL_REQUIRE(team, TRANSFER_OWNER);
        *out = pl_policy_principal(policy, (size_t)__builtin_ctzll(team))->name;
        return PL_OK;
    }
    PL_TRY(pl_custody_owner_at(key, c, copy->vault_id));
    *out = pl_owner_name(policy, key);
    PL_REQUIRE(*out, TRANSFER_OWNER);
    PL_EACH_COPY(other, &c->plan) {
        const struct pl_policy *theirs = pl_location_of(c, other)->seen.policy;
        if (other->role == PL_ROLE_HOLDER && theirs &&
            memcmp(other->policy, copy->policy, sizeof(copy->policy)) == 0 &&
            !pl_same_co_owners(policy, theirs, *out))
            return pl_hsm_explain(PL_FAIL(REPLICA_DIFFERS),
                                  "the vaults give an owner different keys; compare them with "
                                  "`pleiad policy render`, and run `pleiad policy set`");
    }
    return PL_OK;
}

/* The owner's certificate for a copy with several owners names its handle, and the source's parcel
 * is not the only way to make such a copy. It must have the holders' owners, and one of those must
 * have accepted it. A change of policy needs no such consent if an owner is not a key. */
static pl_err check_received(const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_observed *seen = &pl_location_of(c, copy)->seen;
    const char *name;
    PL_TRY(pl_custody_owner_name(&name, c, copy));
    for (size_t i = 0; seen->policy_version > 1 && i < pl_policy_principals(seen->policy); i++) {
        const struct pl_principal *who = pl_policy_principal(seen->policy, i);
        PL_REQUIRE(who->group != PL_GROUP_OWNER || who->kind == PL_KIND_KEY, ANCHOR_STATEMENT);
    }
    return PL_OK;
}

/* ---- Approvals ------------------------------------------------------------------------------- */

pl_err pl_custody_statements(struct pl_statements *out, const struct pl_custody *c,
                             const struct pl_copy *copy, enum pl_action_kind kind)
{
    const struct pl_hsm_options o = {.approval = c->order.approval,
                                     .approvals =
                                         kind == c->order.approved ? c->order.approvals : 0};
    out->vault = &pl_location_of(c, copy)->replica;
    return pl_statements_for(out, c->run->hsm, NULL, 0, &o);
}

pl_err pl_custody_request_at(struct pl_hsm_result **out, const struct pl_custody *c,
                             struct pl_approval_order order, const struct pl_copy *const *copy,
                             size_t n)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    struct pl_approval_vault vault[PL_VAULTS_MAX];
    const struct pl_app *app = c->run->hsm->app; /* only its constant keys are read */
    if (!order.requester && !app->own_key)
        return pl_hsm_explain(
            PL_FAIL(CALL_ARGUMENT),
            "an approval names a client key; give --identity FILE now and with the approval");
    order.requester = order.requester ? order.requester : app->spki_sha256;
    for (size_t i = 0; i < n; i++) {
        const struct pl_policy *policy;
        PL_TRY(policy_at(&policy, c, copy[i]));
        vault[i] = (struct pl_approval_vault){
            .version = pl_location_of(c, copy[i])->seen.policy_version,
            .restrictions = pl_location_of(c, copy[i])->seen.restrictions,
            .policy = pl_policy_text(policy)};
        memcpy(vault[i].vault_id, copy[i]->vault_id, sizeof(vault[i].vault_id));
        memcpy(vault[i].handle, copy[i]->handle, sizeof(vault[i].handle));
    }
    struct pl_approval_spec spec = {.name = c->name,
                                    .document = pl_span(order.document, order.document_bytes),
                                    .vault = vault,
                                    .vaults = n};
    PL_TRY(pl_approval_spec_fill(&spec, &order));
    PL_TRY(pl_approval_make(&file, c->crypto, &spec));
    return pl_result_of(out, &file, 0);
}

/* It is for one vault, and names the owner's key there as its requester. */
pl_err pl_custody_request(struct pl_hsm_result **out, const struct pl_custody *c, enum pl_op op,
                          const struct pl_copy *copy, const uint8_t *target, int64_t life_s)
{
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    struct pl_params to = {0};
    uint8_t requester[32];
    PL_TRY(pl_custody_owner_at(requester, c, copy->vault_id));
    if (target) {
        memcpy(to.to_vault, target, sizeof(to.to_vault));
        PL_TRY(c->plan.of_team ? PL_OK : pl_custody_owner_at(to.to_owner, c, target));
        PL_TRY(pl_target_document_write(&document, &to));
    }
    const struct pl_approval_order order = {.op = pl_op_row(op)->word,
                                            .document = document.p,
                                            .document_bytes = document.n,
                                            .requester = requester,
                                            .life_s = life_s};
    return pl_custody_request_at(out, c, order, &copy, 1);
}

/* ---- The source's count of replicas ---------------------------------------------------------- */

struct declaration {
    struct pl_span holder[DECLARED_MAX], gone[DECLARED_MAX];
    struct reply counted; /* `gone` may borrow from it */
    struct pl_shown frozen;
};

static void declaration_free(struct declaration *d)
{
    reply_free(&d->counted);
    pl_shown_free(&d->frozen);
}

/* A copy that may still serve is declared gone only if the wanted state has given it up. */
static bool is_given_up(const struct pl_copy *copy)
{
    if (copy->role == PL_ROLE_UNRECORDED)
        return pl_copy_is_known(copy) && copy->state != PL_COPY_ACTIVE;
    return copy->role == PL_ROLE_FORMER ? copy->state != PL_COPY_ACTIVE
                                        : copy->role == PL_ROLE_HOLDER && !pl_copy_stays(copy);
}

static void declare(struct pl_api_transfer *m, struct declaration *d, const struct pl_plan *p)
{
    m->holders.v = d->holder;
    m->replaces.v = d->gone;
    PL_EACH_COPY(copy, p) {
        if (pl_copy_stays(copy) && m->holders.n < DECLARED_MAX)
            d->holder[m->holders.n++] = PL_ARR(copy->vault_id);
        if (copy->role == PL_ROLE_HOLDER && !pl_copy_stays(copy) && m->replaces.n < DECLARED_MAX)
            d->gone[m->replaces.n++] = PL_ARR(copy->vault_id);
    }
    m->has_holders = m->holders.n > 0;
    m->has_replaces = m->replaces.n > 0;
}

/* Only the quorum declares a vault of the roster gone, unless that vault says its copy is frozen.
 */
static pl_err show_frozen(struct pl_api_transfer *m, struct declaration *d,
                          const struct pl_custody *c, const struct pl_copy *source,
                          const struct pl_copy *copy)
{
    PL_TRY(pl_shown_obtain(&d->frozen, c, source, copy));
    m->has_shown = m->has_shown_by = true;
    m->shown = d->frozen.statement;
    m->shown_by = d->frozen.key_list;
    return PL_OK;
}

/* A source does not hear of transfers between other vaults, nor of a parcel that never arrived. */
static pl_err declare_outdated(struct pl_api_transfer *m, struct declaration *d,
                               const struct pl_custody *c, const struct pl_copy *source)
{
    struct pl_api_key key;
    PL_TRY(ask(&d->counted, c, &pl_location_of(c, source)->replica, "?copies", (struct pl_span){0},
               false));
    PL_TRY(pl_parse(&d->counted.parsed, PL_API_key, &key, pl_result_span(d->counted.result)));
    m->replaces.n = 0;
    for (size_t i = 0; i < key.holders.n && m->replaces.n < DECLARED_MAX; i++) {
        bool gone = pl_run_find(c->run, key.holders.v[i].p) == c->run->places;
        PL_EACH_COPY(copy, &c->plan) {
            if (!pl_span_eq(key.holders.v[i], PL_ARR(copy->vault_id)))
                continue;
            gone = is_given_up(copy);
            if (gone && c->plan.of_team && !m->has_statements && !m->has_shown &&
                pl_copy_exists(copy) && copy->state != PL_COPY_ACTIVE)
                (void)!show_frozen(m, d, c, source, copy); /* or else the source names the remedy */
        }
        if (gone)
            d->gone[m->replaces.n++] = key.holders.v[i];
    }
    m->has_replaces = m->replaces.n > 0;
    return PL_OK;
}

/* ---- The transfer ---------------------------------------------------------------------------- */

static bool is_hand_over(const struct pl_custody *c, const struct pl_api_transfer *m)
{
    return c->plan.moves && !m->has_version;
}

static pl_err send_request(struct reply *out, const struct pl_custody *c,
                           const struct pl_copy *source, const struct pl_api_transfer *m)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    PL_TRY(pl_api_write_transfer(&body, m));
    return ask(out, c, &pl_location_of(c, source)->replica,
               is_hand_over(c, m) ? "/hand_over" : "/replicate", pl_wr_span(&body),
               m->has_statements);
}

/* Sends the request with the holders that the plan knows, and again if the source counts others. */
static pl_err send_declared(struct reply *out, const struct pl_custody *c,
                            const struct pl_copy *source, struct pl_api_transfer m)
{
    struct declaration d PL_CLEANUP(declaration_free) = {0};
    if (!is_hand_over(c, &m))
        declare(&m, &d, &c->plan);
    if (!is_hand_over(c, &m) && source->has_quota) /* a former holder must not keep a part of it */
        PL_TRY(declare_outdated(&m, &d, c, source));
    const pl_err e = send_request(out, c, source, &m);
    if (pl_err_code(e) == PL_E_REPLICA_DECLARATION && (c->plan.of_team || m.has_version))
        m.has_replaces = false; /* the roster still lists that vault */
    else if (pl_err_code(e) == PL_E_REPLICA_LIMIT && !is_hand_over(c, &m))
        PL_TRY(declare_outdated(&m, &d, c, source));
    else
        return e;
    return send_request(out, c, source, &m);
}

static pl_err seal(struct reply *out, const struct pl_custody *c, const struct pl_copy *source,
                   const struct pl_copy *target, struct pl_span offer)
{
    struct pl_statements s PL_CLEANUP(pl_statements_free) = {0};
    struct pl_api_transfer m = {
        .offer = offer, .has_owner = !c->plan.of_team, .has_owner_name = !c->plan.of_team};
    PL_TRY(pl_custody_owner_name(&m.owner_name, c, source));
    PL_TRY(pl_custody_owner_at(m.owner, c, target->vault_id));
    PL_TRY(pl_custody_statements(&s, c, source, PL_DO_TRANSFER));
    m.has_statements = s.n > 0;
    m.statements = (struct pl_spans){s.carrier, s.n};
    memcpy(m.vault_id, target->vault_id, sizeof(m.vault_id));
    return send_declared(out, c, source, m);
}

static pl_err ask_offer(struct reply *out, const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_replica vault = {.place = pl_location_of(c, copy)->replica.place};
    return ask(out, c, &vault, "/v1/import-key?hybrid", (struct pl_span){0}, false);
}

pl_err pl_transfer_version(struct pl_version_parcel *out, const struct pl_custody *c,
                           const struct pl_copy *source, const struct pl_copy *target,
                           uint32_t version)
{
    struct reply offer PL_CLEANUP(reply_free) = {0};
    struct reply sealed PL_CLEANUP(reply_free) = {0};
    PL_TRY(ask_offer(&offer, c, target));
    struct pl_api_transfer m = {
        .offer = pl_result_span(offer.result), .has_version = true, .version = version};
    memcpy(m.vault_id, target->vault_id, sizeof(m.vault_id));
    PL_TRY(send_declared(&sealed, c, source, m));
    PL_TRY(ask_offer(&offer, c, source));
    out->sealed = sealed.result;
    out->offer = offer.result;
    sealed.result = offer.result = NULL;
    return PL_OK;
}

static pl_err offer_and_seal(struct reply *out, struct pl_copy **out_blamed,
                             const struct pl_custody *c, struct pl_copy *source,
                             struct pl_copy *target)
{
    struct reply offer PL_CLEANUP(reply_free) = {0};
    *out_blamed = target;
    PL_TRY(ask_offer(&offer, c, target));
    const pl_err e = seal(out, c, source, target, pl_result_span(offer.result));
    const enum pl_code code = pl_err_code(e);
    if (code != PL_E_TRANSFER_PROFILE && code != PL_E_TRANSFER_TARGET &&
        code != PL_E_TRANSFER_POST_QUANTUM)
        *out_blamed = source;
    return e;
}

/* The source has restarted, or the administrators have changed, since the parcel was sealed. */
static bool is_outdated_parcel(pl_err e)
{
    return pl_err_code(e) == PL_E_PARCEL || pl_err_code(e) == PL_E_GENERATION_STALE;
}

static pl_err carry(struct pl_copy **out_blamed, struct pl_custody *c, struct pl_copy *source,
                    struct pl_copy *target)
{
    struct reply created PL_CLEANUP(reply_free) = {0};
    struct reply sealed PL_CLEANUP(reply_free) = {0};
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    const struct pl_replica vault = {.place = pl_location_of(c, target)->replica.place};
    pl_err e = offer_and_seal(&sealed, out_blamed, c, source, target);
    /* The administrators have changed since the target made its offer. */
    struct pl_retry retry =
        pl_retry_within(PL_GENERATION_TRIES * PL_GENERATION_MS, PL_GENERATION_MS);
    while (pl_err_code(e) == PL_E_GENERATION_STALE && *out_blamed == source &&
           pl_retry_pause(&retry))
        e = offer_and_seal(&sealed, out_blamed, c, source, target);
    PL_TRY(e);
    PL_TRY(pl_parcel_delivery(&body, pl_result_span(sealed.result), (struct pl_span){0}));
    e = ask(&created, c, &vault, "/v1/keys", pl_wr_span(&body), false);
    /* A target accepts one parcel from each source for some time, so another source may do. */
    const bool spent = pl_err_code(e) == PL_E_IMPORT_USED;
    *out_blamed = spent || is_outdated_parcel(e) ? source : target;
    return e;
}

/* A source does not confirm an outdated parcel, but seals another. */
pl_err pl_transfer(struct pl_copy **out_blamed, struct pl_custody *c, struct pl_copy *source,
                   struct pl_copy *target)
{
    const pl_err e = carry(out_blamed, c, source, target);
    return is_outdated_parcel(e) && c->plan.of_team && !c->order.approvals
               ? carry(out_blamed, c, source, target)
               : e;
}

/* Another replica that stays, and that this holder does not know; NULL if there is none. */
static struct pl_copy *find_unknown_replica(struct pl_custody *c, const struct pl_copy *holder)
{
    const struct pl_spans known = pl_location_of(c, holder)->seen.key.holders;
    PL_EACH_COPY(copy, &c->plan) {
        bool is_known = copy == holder;
        for (size_t i = 0; i < known.n; i++)
            is_known |= pl_span_eq(known.v[i], PL_ARR(copy->vault_id));
        if (!is_known && pl_copy_stays(copy) && pl_copy_is_live(copy))
            return copy;
    }
    return NULL;
}

/* A vault learns the holders only from a transfer, so it seals a parcel that nobody delivers. */
void pl_introduce_holders(struct pl_custody *c)
{
    if (c->plan.kind != PL_KIND_REPLICAS || c->plan.moves || c->order.approvals)
        return;
    PL_EACH_COPY(holder, &c->plan) {
        const struct pl_observed *seen = &pl_location_of(c, holder)->seen;
        struct reply parcel PL_CLEANUP(reply_free) = {};
        struct pl_copy *unknown, *blamed;
        if (pl_copy_stays(holder) && seen->error == PL_OK && seen->policy &&
            pl_policy_quotas(seen->policy) && (unknown = find_unknown_replica(c, holder)))
            (void)!offer_and_seal(&parcel, &blamed, c, holder, unknown);
    }
}

/* ---- The target's entry ---------------------------------------------------------------------- */

void pl_entry_memory_free(struct pl_entry_memory *m)
{
    pl_wr_free(&m->statement);
    pl_wr_free(&m->certificate);
}

pl_err pl_entry_begin(struct pl_api_descriptor_vault *out, struct pl_entry_memory *memory,
                      const struct pl_place *place, struct pl_span statement)
{
    *memory = (struct pl_entry_memory){.statement = pl_wr_heap((size_t)2 * PL_STATEMENT_BYTES),
                                       .certificate = pl_wr_heap(PL_STATEMENT_BYTES),
                                       .endpoint = pl_span_str(place->endpoint)};
    PL_TRY(pl_jcs(&memory->statement, statement));
    *out = (struct pl_api_descriptor_vault){.endpoints = {&memory->endpoint, 1},
                                            .statement = pl_wr_span(&memory->statement)};
    memcpy(out->vault_id, place->vault_id, sizeof(out->vault_id));
    return PL_OK;
}

void pl_entries_free(struct pl_entries *e)
{
    for (size_t i = 0; i < PL_HSM_MEMBERS_MAX; i++)
        pl_entry_memory_free(&e->memory[i]);
}

pl_err pl_transfer_entry(struct pl_api_descriptor_vault *out, struct pl_entry_memory *memory,
                         const struct pl_custody *c, const struct pl_copy *copy)
{
    const struct pl_location *location = pl_location_of(c, copy);
    struct pl_owner_cert cert = {.is_key = true};
    struct pl_span text;
    struct pl_pub signer;
    PL_TRY(pl_entry_begin(out, memory, &location->replica.place, location->seen.key.statement));
    PL_TRY(pl_signed_read(c->crypto, &text, &signer, "pleiad-key-1", out->statement));
    PL_TRY(pl_key_statement_peek(c->crypto, out->handle, out->policy_sha256, out->statement));
    PL_REQUIRE(signer.type == location->seen.signer.type &&
                   memcmp(signer.raw, location->seen.signer.raw, sizeof(signer.raw)) == 0 &&
                   memcmp(out->handle, copy->handle, sizeof(out->handle)) == 0,
               ANCHOR_STATEMENT);
    if (c->plan.of_team) {
        out->certificate = pl_span_str(c->run->hsm->anchor->certificate);
        return PL_OK;
    }
    memcpy(cert.id, c->stored.d.m.key_id, sizeof(cert.id));
    memcpy(cert.vault_id, out->vault_id, sizeof(cert.vault_id));
    memcpy(cert.policy_sha256, out->policy_sha256, sizeof(cert.policy_sha256));
    PL_TRY(pl_custody_owner_at(cert.owner_sha256, c, out->vault_id));
    const struct pl_policy *policy = location->seen.policy;
    cert.has_handle = policy && pl_count_bits(pl_policy_group(policy, PL_GROUP_OWNER)) > 1;
    memcpy(cert.handle, copy->handle, sizeof(cert.handle));
    PL_TRY(cert.has_handle ? check_received(c, copy) : PL_OK);
    PL_TRY(pl_owner_cert_sign(&memory->certificate, c->crypto, &cert, c->wanted.owner));
    out->certificate = pl_wr_span(&memory->certificate);
    return PL_OK;
}
