#include "vault/data_owner.h"
#include "api/api.h"
#include "policy/rights.h"
#include "vault/team/application.h"
#include "vault/ops/ops.h"
#include "vault/records/register.h"

#include <string.h>

bool pl_owned_has_op(const struct record *r, enum pl_op op)
{
    return !pl_op_row(op)->changes || op == PL_OP_ACTIVATE || op == PL_OP_REPLICATE ||
           (op == PL_OP_DELETE && r->state == PL_STATE_PREPARED);
}

bool pl_owned_keeps_state(const struct record *r, enum pl_op op)
{
    return pl_record_grant(r) && (op == PL_OP_UPDATE_POLICY || op == PL_OP_UNFREEZE ||
                                  (op == PL_OP_REPLICATE && r->state == PL_STATE_FROZEN));
}

const char *pl_owned_explain_state(const struct record *r)
{
    if (r->state == PL_STATE_PREPARED)
        return "it is prepared";
    if (r->state == PL_STATE_DELETED)
        return "it is deleted by its owner's grant";
    if (r->accepted == 0)
        return "it is frozen because it was restored from a backup; `pleiad constellation confirm` "
               "gives it the state of its owner's grant";
    if (r->state == PL_STATE_FROZEN)
        return "it is frozen by its owner, who unfreezes it with `pleiad grant amend --state "
               "active`";
    return "it is frozen because the vault's trust settings changed; its owner accepts that with "
           "`pleiad grant amend --state active`";
}

/* ---- Creation and copies --------------------------------------------------------------------- */

static pl_err check_template(struct pl_turn *t, struct pl_crypto *c)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_data_owner_template_sha256(c, digest, t->policy->policy));
    if (pl_roster_template(t->roster, digest))
        return PL_OK;
    return pl_turn_refuse(t, PL_FAIL(GRANT_TEMPLATE),
                          "if it was replaced, approving it again would readmit retired builds");
}

static pl_err check_generated(struct pl_turn *t, const struct pl_env *env,
                              const struct pl_api_create *m)
{
    const struct pl_policy *p = t->policy->policy;
    const struct pl_data_owner *grant = pl_policy_data_owner(p);
    const uint64_t takes = PL_API_BIT(create, policy) | PL_API_BIT(create, type);
    if (pl_api_members(PL_API_create, m) != takes)
        return pl_turn_refuse(
            t, PL_FAIL(USE_MEMBER),
            "a data owner's key is generated whole and is not exportable; create it from "
            "its grant, with no other option");
    PL_REQUIRE(t->facts.profile_is && (t->facts.is & pl_policy_group(p, PL_GROUP_APPS)),
               GRANT_PROFILE);
    PL_TRY(check_template(t, env->crypto));
    if (grant->state != PL_STATE_ACTIVE)
        return pl_turn_refuse(t, PL_FAIL(STATE), "the grant freezes or deletes its key");
    if (pl_time_before(env->now, grant->create_until_s) != PL_TRUE)
        return pl_turn_refuse(
            t, PL_FAIL(STATEMENT_EXPIRED),
            "the time for creating the key has passed; ask its owner for a new grant");
    memcpy(t->change.birth.commitment, grant->key_id, sizeof(grant->key_id));
    pl_application_note_build(t);
    return PL_OK;
}

/* Relays reach only listed vaults. Under another configuration, a copy would escape the freeze that
 * follows a change of trust. */
pl_err pl_owned_check_peer(struct pl_turn *t, const struct pl_env *env,
                           const struct pl_claims *peer)
{
    const struct pl_policy *p = t->policy->policy;
    const pl_err e = pl_data_owner_accepts_vault(env->crypto, p, t->roster, peer, env->now);
    if (pl_err_code(e) == PL_E_GRANT_VAULT)
        return pl_turn_refuse(t, PL_FAIL(TRANSFER_PROFILE),
                              t->received ? "the owner does not accept the parcel's source"
                                          : "the owner's grant does not accept the target");
    PL_TRY(e);
    if (!pl_roster_vault(t->roster, peer->pleiad.vault_id))
        return pl_turn_refuse(t, PL_FAIL(TRANSFER_PROFILE),
                              "the roster does not list the other vault");
    if (pl_policy_data_owner(p) && pl_policy_data_owner(p)->sealed &&
        memcmp(peer->pleiad.config_root, t->config->root, sizeof(t->config->root)) != 0)
        return pl_turn_refuse(t, PL_FAIL(TRANSFER_PROFILE),
                              "the two vaults have different configurations");
    return PL_OK;
}

/* The quorum decides which vaults are listed, and so whose generation keys the peers follow. The
 * voucher's key must therefore come from evidence that the grant accepts. */
pl_err pl_check_attested_parcel(struct pl_turn *t, const struct pl_env *env,
                                const struct pl_api_create *m)
{
    struct pl_api_in in = {.body = m->voucher, .scratch = env->secrets};
    struct pl_api_voucher voucher;
    struct pl_api_import_key unused;
    struct pl_claims source;
    PL_REQUIRE(t->facts.is & pl_policy_guard_by(t->policy->policy, PL_GUARD_TRANSFER),
               CREATE_DENIED);
    PL_REQUIRE(m->has_voucher && m->has_source, PARCEL);
    PL_TRY(pl_api_read_voucher(&voucher, &in));
    PL_TRY(pl_import_offer_read(&unused, &source, env, voucher.vault_id, m->source));
    PL_TRY(pl_owned_check_peer(t, env, &source));
    pl_arrival_vouched(t, voucher.vault_id);
    const pl_err e = pl_voucher_verify(t, env, &voucher, m->parcel, &source);
    return e == PL_OK
               ? e
               : pl_turn_refuse(t, e, "its source has not vouched for it under this configuration");
}

pl_err pl_owned_consent(struct pl_turn *t, const struct pl_env *env, const struct pl_api_create *m)
{
    const struct pl_policy *p = t->policy->policy;
    const struct pl_data_owner *grant = pl_policy_data_owner(p);
    const struct pl_span application[] = {PL_LIT("pleiad data owners' application 1"),
                                          pl_span_str(grant->app)};
    PL_REQUIRE(t->roster && memcmp(t->roster->team, grant->team, sizeof(grant->team)) == 0,
               GRANT_TEMPLATE);
    PL_TRY(pl_data_owner_verify(env->crypto, p));
    PL_REQUIRE(t->change.birth.type == grant->type, GRANT_OTHER);
    PL_TRY(m->has_parcel ? pl_check_attested_parcel(t, env, m) : check_generated(t, env, m));
    t->facts.consent |= pl_policy_group(p, PL_GROUP_OWNER);
    t->change.birth.has_sponsor = true;
    return pl_sha256(env->crypto, t->change.birth.sponsor, application, 2);
}

/* ---- Deletions ------------------------------------------------------------------------------- */

/* A deletion spends all earlier grants of the key for ever. Its entry in v->spent ends at INT64_MAX
 * less its serial. */
void pl_owned_spend(struct pl_vault *v, const struct record *r)
{
    const struct pl_data_owner *grant = pl_record_grant(r);
    if (!grant || grant->state != PL_STATE_DELETED)
        return;
    int64_t *ends_s = pl_map_put(&v->spent, grant->key_id);
    v->deletions += !pl_owned_is_deletion(*ends_s);
    *ends_s = INT64_MAX - (int64_t)grant->serial;
}

bool pl_owned_is_deletion(int64_t ends_s)
{
    return ends_s >= INT64_MAX - (int64_t)PL_U53_MAX && ends_s < INT64_MAX;
}

/* The serial of the last grant that deleted the key here, or 0. */
static uint64_t deleted_by(const struct pl_vault *v, const uint8_t key_id[static 32])
{
    const int64_t *ends_s = pl_map_get(&v->spent, key_id);
    return ends_s && pl_owned_is_deletion(*ends_s) ? (uint64_t)(INT64_MAX - *ends_s) : 0;
}

static pl_err refuse_deleted(struct pl_turn *t)
{
    return pl_turn_refuse(t, PL_FAIL(GRANT_OUTDATED),
                          "its owner has deleted the key with a later grant, which `pleiad grant "
                          "apply` brings to any remaining copy");
}

static void called_id(uint8_t out[static 2 * PL_HANDLE_BYTES], const struct pl_call *call)
{
    memcpy(out, call->owner, PL_HANDLE_BYTES);
    memcpy(out + PL_HANDLE_BYTES, call->handle, PL_HANDLE_BYTES);
}

/* The serial is not verified, since it only chooses between two refusals. */
pl_err pl_owned_check_destroyed(const struct pl_vault *v, struct pl_turn *t)
{
    uint8_t key_id[2 * PL_HANDLE_BYTES];
    uint64_t serial;
    if (t->record || t->call.op != PL_OP_UPDATE_POLICY || !t->call.has_owner)
        return PL_OK;
    called_id(key_id, &t->call);
    const uint64_t deletion = deleted_by(v, key_id);
    if (!deletion)
        return PL_OK;
    const struct pl_span terms =
        pl_json_member(pl_json_member(t->call.body, "policy"), "data_owner");
    PL_REQUIRE(pl_undecimal(&serial, pl_json_member(terms, "serial")) == PL_OK, DENIED);
    return serial < deletion ? refuse_deleted(t) : PL_OK;
}

/* ---- The keys of one grant ------------------------------------------------------------------- */

static uint8_t *handle_at(const struct pl_vault *v, const struct record *r, uint32_t n)
{
    return pl_map_get(&v->owned, pl_owned_slot(pl_record_grant(r)->key_id, n).id);
}

/* The number of the key's slot, or else of the first free one. */
static uint32_t slot_of(const struct pl_vault *v, const struct record *r)
{
    for (uint32_t n = 0;; n++) {
        const uint8_t *handle = handle_at(v, r, n);
        if (!handle || memcmp(handle, r->handle, sizeof(r->handle)) == 0)
            return n;
    }
}

pl_err pl_owned_reserve(struct pl_vault *v, const struct record *r)
{
    const struct pl_data_owner *grant = pl_record_grant(r);
    return grant ? pl_map_reserve(&v->owned, pl_owned_slot(grant->key_id, slot_of(v, r)).id, 0)
                 : PL_OK;
}

void pl_owned_remember(struct pl_vault *v, const struct record *r)
{
    const struct pl_data_owner *grant = pl_record_grant(r);
    if (grant && r->state != PL_STATE_PREPARED)
        memcpy(pl_map_put(&v->owned, pl_owned_slot(grant->key_id, slot_of(v, r)).id), r->handle,
               sizeof(r->handle));
}

void pl_owned_forget(struct pl_vault *v, const struct record *r)
{
    const struct pl_data_owner *grant = pl_record_grant(r);
    if (!grant)
        return;
    uint32_t n = slot_of(v, r);
    uint8_t *gap = handle_at(v, r, n);
    if (!gap)
        return;
    for (uint8_t *next; (next = handle_at(v, r, n + 1)); gap = next, n++)
        memcpy(gap, next, PL_HANDLE_BYTES);
    pl_map_remove(&v->owned, pl_owned_slot(grant->key_id, n).id);
}

void pl_owned_resolve(const struct pl_vault *v, struct pl_call *call)
{
    uint8_t key_id[2 * PL_HANDLE_BYTES];
    if (!call->has_owner || call->of_customer)
        return;
    called_id(key_id, call);
    const uint8_t *handle = pl_map_get(&v->owned, key_id);
    if (handle)
        memcpy(call->handle, handle, PL_HANDLE_BYTES);
}

/* Neither a rival nor the quota stops a repair, since its key may already protect data. */
pl_err pl_owned_check_new(const struct pl_vault *v, struct pl_turn *t)
{
    const struct pl_policy *p = t->policy->policy;
    const struct pl_data_owner *grant = pl_policy_data_owner(p);
    if (!grant || (t->asked != PL_OP_CREATE && t->asked != PL_OP_ACTIVATE))
        return PL_OK;
    const bool repairs = t->received && !(t->facts.is & pl_policy_group(p, PL_GROUP_APPS));
    PL_REQUIRE(repairs || !pl_map_get(&v->owned, grant->key_id), GRANT_USED);
    if (grant->serial < deleted_by(v, grant->key_id))
        return refuse_deleted(t);
    if (repairs || v->deletions < v->config->keys_max)
        return PL_OK;
    return pl_turn_refuse(t, PL_FAIL(VAULT_FULL),
                          "it remembers as many deletions by data owners as `limits.keys` allows; "
                          "raise that limit, or replace the vault");
}

/* ---- Later grants ---------------------------------------------------------------------------- */

/* Only somebody who knows the key's id can make the vault compile a policy. */
bool pl_turn_relays_grant(const struct pl_turn *t)
{
    return t->call.op == PL_OP_UPDATE_POLICY && t->call.has_owner && t->peer.has_key &&
           pl_record_grant(t->record) && t->record->state != PL_STATE_PREPARED;
}

pl_err pl_prepare_relayed(struct pl_turn *t, const struct pl_env *env, struct pl_span grant)
{
    struct pl_data_statement present, relayed;
    PL_TRY(pl_policy_ref_load(&t->next, env->crypto, grant, &t->why));
    const struct pl_policy *next = t->next->policy;
    const struct pl_data_owner *terms = pl_policy_data_owner(next);
    PL_REQUIRE(terms &&
                   memcmp(terms->key_id, pl_policy_data_owner(t->policy->policy)->key_id, 32) == 0,
               GRANT_OTHER);
    PL_TRY(pl_data_owner_verify(env->crypto, next));
    PL_TRY(pl_data_owner_statement(&present, env->crypto, t->policy->policy));
    PL_TRY(pl_data_owner_statement(&relayed, env->crypto, next));
    t->staged = memcmp(present.sha256, relayed.sha256, sizeof(present.sha256)) == 0;
    t->principal = true;
    t->change.has_idem = false; /* the serial makes it safe to repeat */
    t->change.policy = pl_policy_text(next);
    t->change.birth.consents = pl_policy_group(next, PL_GROUP_OWNER);
    t->change.approvers = pl_principal_names(t->approvers, next, t->change.birth.consents);
    return PL_OK;
}

static pl_err refuse_outdated(struct pl_turn *t)
{
    struct pl_wr w = pl_wr_fixed(t->why.text, sizeof(t->why.text) - 1);
    pl_wr_str(&w, "this copy has grant ");
    pl_wr_decimal(&w, pl_record_grant(t->record)->serial);
    t->why.text[w.n] = 0;
    return PL_FAIL(GRANT_OUTDATED);
}

pl_err pl_decide_relayed(struct pl_turn *t)
{
    const struct record *r = t->record;
    const struct pl_data_owner *next = pl_policy_data_owner(t->next->policy);
    if (pl_record_lapsed(r, t->change.now))
        return next->serial < pl_record_grant(r)->serial ? refuse_deleted(t) : PL_FAIL(DENIED);
    if (!t->answered && next->serial <= pl_record_grant(r)->serial)
        return refuse_outdated(t);
    t->decision = (struct pl_decision){PL_ALLOW, PL_TRUE, PL_BASIS_RULE,
                                       .rule = next->state == PL_STATE_ACTIVE   ? "grant-active"
                                               : next->state == PL_STATE_FROZEN ? "grant-frozen"
                                                                                : "grant-deleted"};
    if (next->state != PL_STATE_ACTIVE)
        return PL_OK;
    const bool accepts = !t->answered && (next->accepted_s > t->believed_s ||
                                          pl_never_came(t->believed_s, t->change.now));
    if (next->sealed && pl_record_stale(r, t->since) && !accepts)
        return pl_turn_refuse(
            t, PL_FAIL(KEY_ACCEPT),
            "the owner signs `pleiad grant amend --state active`, at least five minutes "
            "after that change");
    return pl_check_time(t, t->next->policy);
}

/* ---- Listing --------------------------------------------------------------------------------- */

pl_err pl_owned_list(struct pl_api_key_item *item, struct pl_api_owned_item *room,
                     struct pl_crypto *c, const struct record *r)
{
    const struct pl_policy *p = r->policy->policy;
    const struct pl_data_owner *grant = pl_policy_data_owner(p);
    if (!grant)
        return PL_OK;
    *room = (struct pl_api_owned_item){.app = grant->app,
                                       .replicas = pl_policy_lifecycle(p)->replicas,
                                       .sealed = grant->sealed,
                                       .serial = grant->serial};
    memcpy(room->key_id, grant->key_id, sizeof(room->key_id));
    item->has_data_owner = true;
    item->data_owner.v = room;
    item->data_owner.n = 1;
    return pl_sha256_one(c, room->builds, pl_json_member(pl_policy_text(p), "vault_profiles"));
}
