/* Holdings are a view of the list (list.c): they share its pages, its log entry and its items. This
 * file decides who sees which copy, and keeps the milestones by which copies are dated. */
#include "vault/team/holdings.h"
#include "vault/member/member.h"
#include "vault/rebuild/rebuild.h"

#include <string.h>

/* ---- Milestones ------------------------------------------------------------------------------ */

void pl_milestones_follow(struct milestones *m, const struct pl_roster *now,
                          const struct pl_roster *next, uint64_t index)
{
    for (size_t i = 0; now && i < now->m.vaults.n; i++)
        if (!pl_roster_vault(next, now->m.vaults.v[i].vault_id))
            m->vault_left = index;
    if (now && !pl_roster_same_custodians(now, next))
        m->backup = (struct backup_start){0};
}

bool pl_config_drops_vault(const struct pl_config *now, const struct pl_config *next)
{
    for (unsigned i = 0; now && !now->authority.is_team && i < next->gone; i++)
        if (!pl_config_retires(now, next->retired[i].pub))
            return true;
    return false;
}

static bool is_recoverable(const struct record *r)
{
    return pl_policy_lifecycle(r->policy->policy)->recoverable;
}

static bool backups_take(const struct record *r)
{
    return pl_record_is_live(r) && is_recoverable(r);
}

/* A restore from an earlier backup would undo any change of a key, such as a freeze or a derived
 * version. A key whose policy has changed may be in such a backup although it is not recoverable.
 */
void pl_milestones_note(struct milestones *m, const struct record *r)
{
    const bool may_be_saved = is_recoverable(r) || r->policy_version > 1;
    const uint64_t last = r->renewed > r->last ? r->renewed : r->last;
    if (may_be_saved && r->state != PL_STATE_PREPARED && last >= m->material)
        m->material = last + 1;
}

bool pl_change_outdates_backups(const struct change *ch, const struct record *old)
{
    return !old || !backups_take(old) ||
           (ch->kind == PL_ENTRY_ROTATE && ch->use.version && !old->birth.typed.threshold) ||
           (ch->kind == PL_ENTRY_CEREMONY && ch->step == PL_API_STEP_COMMIT && ch->sealed.n);
}

/* ---- Who sees what --------------------------------------------------------------------------- */

static pl_err is_sole_operator(bool *out, const struct pl_turn *t, struct pl_crypto *c)
{
    const struct pl_config_authority *authority = &t->config->authority;
    *out = false;
    for (unsigned i = 0; authority->at_least == 1 && i < authority->n; i++) {
        uint8_t spki[PL_SPKI_MAX], digest[32];
        PL_TRY(pl_sha256_one(c, digest, pl_span(spki, pl_pub_to_spki(spki, &authority->key[i]))));
        *out |= memcmp(digest, t->peer.spki_sha256, sizeof(digest)) == 0;
    }
    return PL_OK;
}

/* The roster need not list this vault: a host's removal asks it once more before retiring it. */
pl_err pl_holdings_admit(struct pl_turn *t, struct pl_crypto *c)
{
    PL_REQUIRE(t->config, UNBORN);
    PL_REQUIRE(t->peer.has_key, DENIED);
    const struct pl_roster_member *member = pl_roster_by_key(t->roster, t->peer.spki_sha256);
    PL_TRY(is_sole_operator(&t->holdings.all, t, c));
    PL_REQUIRE(member || t->holdings.all, DENIED);
    PL_REQUIRE(member || !t->call.history, DENIED);
    t->witnessed = t->call.history; /* a policy may allow no read ahead of the witnesses */
    t->holdings.all |= member && (member->admin_bit || member->maintains);
    return PL_OK;
}

static bool is_teams(const struct pl_turn *t, const struct record *r)
{
    return t->roster &&
           (r->birth.consents & pl_policy_team_owner(r->policy->policy, t->roster->team));
}

bool pl_holdings_reveal(const struct pl_turn *t, const struct record *r)
{
    return t->holdings.all || is_teams(t, r);
}

bool pl_record_is_held(const struct record *r)
{
    return (r->state == PL_STATE_ACTIVE || r->state == PL_STATE_FROZEN) &&
           !pl_member_lacks_share(r);
}

/* ---- The answer ------------------------------------------------------------------------------ */

const char *pl_record_frozen_by(const struct record *r)
{
    return r->state == PL_STATE_HANDED_OVER ? "hand_over"
           : r->state == PL_STATE_ACTIVE    ? "configuration"
           : r->birth.awaits_confirmation   ? "restore"
           : r->birth.superseded            ? "reshare"
                                            : "request";
}

static pl_err describe(struct pl_api_holding *out, const struct pl_turn *t,
                       const struct pl_env *env, const struct record *r)
{
    const struct milestones *when = &t->holdings.milestones;
    *out = (struct pl_api_holding){.backed_up = is_recoverable(r) && r->renewed < when->backup.size,
                                   .has_frozen_by = pl_record_state(r, t->since) == PL_STATE_FROZEN,
                                   .frozen_by = pl_record_frozen_by(r),
                                   .recoverable = is_recoverable(r),
                                   .team = is_teams(t, r),
                                   .vault_left = r->born < when->vault_left};
    pl_cards_describe(out, t, env, r);
    return pl_holding_digest(env->crypto, out->digest, env->self->vault_id, r->handle);
}

static void describe_epochs(struct pl_api_holding *out, const struct record *r)
{
    struct member m;
    if (!out->key.n || !out->key.v->has_member || pl_member_read(&m, r) != PL_OK)
        return;
    out->has_epoch = out->has_epochs = true;
    out->epoch = pl_membership_range(&m.of, m.of.epochs).first;
    out->epochs = m.of.epochs;
    out->retired = pl_member_retired_since(&m, 1);
    out->has_retired = out->retired != INT64_MAX;
}

pl_err pl_holdings_write(struct pl_wr *out, const struct pl_turn *t, const struct pl_env *env,
                         const struct pl_api_key_item *items)
{
    struct pl_api_holding copies[PL_LIST_PAGE];
    struct pl_api_key_item ended[PL_LIST_PAGE];
    struct pl_api_holdings_page m = {.all = t->holdings.all,
                                     .has_backup = t->holdings.milestones.backup.size != 0,
                                     .backup = t->holdings.milestones.backup.date_s,
                                     .copies.v = copies,
                                     .ended.v = ended,
                                     .has_next = t->next_page != 0,
                                     .next = t->next_page,
                                     .replaced = t->holdings.milestones.replaced};
    m.has_replaced = m.replaced != 0;
    for (size_t i = 0, listed = 0; i < t->looked; i++) {
        const bool has_item = listed < t->listed && t->list[listed] == t->look[i];
        if (t->holdings.shown[i]) {
            struct pl_api_holding *copy = &copies[m.copies.n++];
            PL_TRY(describe(copy, t, env, t->look[i]));
            copy->has_held = copy->held = t->holdings.held[i];
            copy->key.v = &items[listed];
            copy->key.n = has_item;
            describe_epochs(copy, t->look[i]);
        } else if (has_item) {
            ended[m.ended.n++] = items[listed];
        }
        listed += has_item;
    }
    return pl_api_write_holdings_page(out, &m);
}
