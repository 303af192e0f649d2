#include "vault/team/auditable.h"
#include "vault/internal.h"

#include <stdlib.h>
#include <string.h>

struct pl_auditable {
    uint8_t caller[32];
    struct pl_map handles;    /* a set: its values are unused */
    struct pl_policy *recent; /* most policies differ from the last only in their salt */
    bool recent_allows, is_admin;
};

pl_err pl_auditable_new(struct pl_auditable **out, const uint8_t caller[static 32],
                        const uint64_t seed[static 2])
{
    struct pl_auditable *a = *out = calloc(1, sizeof(*a));
    PL_REQUIRE(a, NO_MEMORY);
    memcpy(a->caller, caller, sizeof(a->caller));
    pl_map_init(&a->handles, sizeof(uint64_t), seed);
    return PL_OK;
}

void pl_auditable_free(struct pl_auditable *a)
{
    if (!a)
        return;
    pl_map_free(&a->handles);
    pl_policy_free(a->recent);
    free(a);
}

static pl_err judge(struct pl_auditable *a, struct pl_crypto *c, const struct pl_roster *roster,
                    struct pl_span text)
{
    struct pl_policy *policy;
    struct pl_facts facts;
    if (a->recent && pl_policy_is_resalted(a->recent, text))
        return PL_OK;
    PL_TRY(pl_policy_load(&policy, c, text, NULL));
    pl_policy_facts(&facts, policy,
                    &(struct pl_caller){.client_spki_sha256 = a->caller,
                                        .vault = &(struct pl_vault_facts){.labels_known = false},
                                        .roster = roster,
                                        .now = {0, INT64_MAX}});
    facts.op = PL_OP_AUDIT;
    a->recent_allows = pl_policy_evaluate(policy, &facts, NULL).verdict == PL_ALLOW;
    pl_policy_free(a->recent);
    a->recent = policy;
    return PL_OK;
}

pl_err pl_auditable_take(struct pl_auditable *a, struct pl_crypto *c,
                         const struct pl_roster *roster, const struct pl_entry *entry)
{
    uint8_t key[PL_MAP_KEY_BYTES];
    struct change ch;
    if (entry->kind == PL_ENTRY_SECRET) {
        const struct pl_roster_member *who = pl_roster_by_key(roster, a->caller);
        a->is_admin = who && who->role == PL_API_ROLE_ADMIN;
    }
    if (entry->kind == PL_ENTRY_MATERIAL || entry->kind == PL_ENTRY_BLANK ||
        pl_change_read(&ch, entry) != PL_OK || !ch.has_handle || !ch.policy.n)
        return PL_OK;
    pl_handle_key(key, ch.handle);
    PL_TRY(judge(a, c, roster, ch.policy));
    if (a->recent_allows) {
        PL_TRY(pl_map_reserve(&a->handles, key, 0));
        (void)pl_map_put(&a->handles, key);
    } else if (pl_map_get(&a->handles, key)) {
        pl_map_remove(&a->handles, key);
    }
    return PL_OK;
}

bool pl_auditable_about(struct pl_entry_said *out, const struct pl_auditable *a,
                        const struct pl_entry *entry)
{
    uint8_t handle[PL_HANDLE_BYTES], key[PL_MAP_KEY_BYTES];
    pl_entry_handle(handle, entry);
    pl_handle_key(key, handle);
    if (entry->kind == PL_ENTRY_SECRET && pl_span_zero(PL_ARR(handle)))
        return a->is_admin && pl_entry_about(out, entry, handle);
    if (pl_kind_is_of_team(entry->kind))
        return pl_entry_about(out, entry, handle);
    if (!a->handles.n || !pl_entry_about(out, entry, handle))
        return false;
    return out->of_vault || pl_map_get(&a->handles, key);
}

bool pl_turn_auditor(const struct pl_turn *t, uint8_t out_caller[static 32])
{
    if (t->call.history)
        memcpy(out_caller, t->peer.spki_sha256, sizeof(t->peer.spki_sha256));
    return t->call.history;
}

/* A principal may be a whole group, so the members who signed follow as "team/NAME". */
static void name_approving_members(struct pl_turn *t, const struct pl_caller *who)
{
    struct pl_wr w = pl_wr_fixed(t->approvers, PRINCIPALS_TEXT);
    w.n = t->change.approvers.n;
    for (size_t i = 0; i < who->approvals; i++) {
        const struct pl_roster_member *member = pl_roster_by_signer(who->roster, &who->approval[i]);
        for (size_t k = 0; member && k < i; k++)
            if (member == pl_roster_by_signer(who->roster, &who->approval[k]))
                member = NULL;
        if (!member || w.cap - w.n < strlen(",team/") + strlen(member->name))
            continue;
        pl_wr_str(&w, w.n ? ",team/" : "team/");
        pl_wr_str(&w, member->name);
    }
    t->change.approvers = pl_wr_span(&w);
}

/* A colleague presents the request of a member who needed their approval. */
static void name_requester(struct pl_turn *t, const struct pl_caller *who)
{
    const struct pl_roster_member *member =
        who->requests ? pl_roster_by_signer(who->roster, who->request) : NULL;
    struct pl_wr w = pl_wr_fixed(t->principals, PRINCIPALS_TEXT);
    w.n = t->change.principals.n;
    if (!member || !w.n || w.cap - w.n < strlen(",requester/") + strlen(member->name) ||
        (t->peer.has_key && member == pl_roster_by_key(who->roster, t->peer.spki_sha256)))
        return;
    pl_wr_str(&w, ",requester/");
    pl_wr_str(&w, member->name);
    t->change.principals = pl_wr_span(&w);
}

void pl_turn_name_members(struct pl_turn *t, const struct pl_caller *who)
{
    name_approving_members(t, who);
    name_requester(t, who);
}
