#include "vault/records/kv_lock.h"
#include "policy/team/annex.h"
#include "vault/records/kv_key.h"
#include "vault/records/register_state.h"

pl_err pl_kv_check_pass(struct pl_crypto *c, struct pl_span context)
{
    if (context.n != PL_KV_CONTEXT_WITH_PASS)
        return PL_OK;
    PL_REQUIRE(pl_kv_pass_fits(c, pl_span_sub(context, PL_KV_CONTEXT_LOCKED, PL_KV_PASS_BYTES),
                               pl_span_sub(context, PL_KV_CONTEXT_BYTES, PL_KV_LOCK_BYTES)),
               BLOB_CONTEXT);
    return PL_OK;
}

/* A vault without the mark has not received the team's records yet, and so cannot tell. */
bool pl_kv_allows_unlocked(const struct pl_vault *v, const char *policy)
{
    if (!pl_roster_is_upgraded(pl_chain_head(&v->rosters)) || !pl_cell_mark(v))
        return true;
    const struct cells *guarded = &v->registers->guarded;
    for (size_t i = 0, left = guarded->unlocked; left && i < guarded->n; i++) {
        struct pl_record_header header;
        if (!pl_cell_is_unlocked(&header, guarded->order[i].cell))
            continue;
        if (!policy || strcmp(header.policy, policy) == 0)
            return true;
        left--;
    }
    return false;
}

/* The roster's name for the policy of the turn's KV key; NULL if the quorum has replaced that. */
static const char *policy_name(const struct pl_turn *t)
{
    const struct provenance *origin = &t->record->birth.provenance;
    for (size_t i = 0; t->roster && i < t->roster->approved.n; i++)
        if (memcmp(t->roster->approved.v[i].sha256, origin->policy, sizeof(origin->policy)) == 0)
            return t->roster->approved.v[i].name;
    return NULL;
}

/* Plain AES-GCM takes any associated data, and so must not become a way around the lock. */
static bool needs_quorum(const struct pl_vault *v, const struct pl_turn *t)
{
    bool has_unlocked = false;
    for (size_t i = 0; i < t->use.items; i++) {
        const struct pl_api_use *item = &t->use.item[i];
        if (item->has_iv || item->context.n == PL_KV_CONTEXT_LOCKED)
            return true;
        has_unlocked |= item->context.n == PL_KV_CONTEXT_BYTES;
    }
    return has_unlocked && !pl_kv_allows_unlocked(v, policy_name(t));
}

static uint32_t admin_bit(const struct pl_roster_member *member)
{
    return member ? member->admin_bit : 0;
}

/* The reader is usually an agent, so approvals alone can make the quorum here. */
static bool has_quorum(const struct pl_turn *t)
{
    if (!t->roster)
        return false;
    uint32_t admins =
        t->peer.has_key ? admin_bit(pl_roster_by_key(t->roster, t->peer.spki_sha256)) : 0;
    for (unsigned i = 0; i < t->approvals; i++)
        admins |= admin_bit(pl_roster_by_signer(t->roster, &t->proofs->approval[i]));
    return pl_roster_is_quorum(t->roster, admins);
}

pl_err pl_kv_check_unwrap(const struct pl_vault *v, struct pl_turn *t)
{
    if (t->call.op != PL_OP_UNWRAP || !pl_is_kv_key(t->record) || !needs_quorum(v, t) ||
        has_quorum(t))
        return PL_OK;
    return pl_turn_refuse(t, PL_FAIL(TEAM_ROLE),
                          "only the team's quorum may bring back a KV value that its secret no "
                          "longer has; `pleiad kv restore` asks for that");
}
