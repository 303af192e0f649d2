/* Whether the vaults can rebuild the shares of a split secret, and who must otherwise do so. */
#include "client/inventory/providers.h"
#include "client/inventory/problem.h"
#include "client/shares/rebuild.h"
#include "client/vault_list/team.h"
#include "threshold/membership.h"

static unsigned count_cards(const struct pl_health_entry *e, enum pl_api_cards cards)
{
    unsigned n = 0;
    PL_EACH_HOLDER(c, e)
        n += pl_holder_is_current(c) && c->cards.state == cards;
    return n;
}

/* Vaults take no step for a share that has expired, or whose restore is not confirmed. */
static bool is_in_use(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if ((c->expires_s && c->expires_s <= pl_app_now().latest_s) ||
            c->is->frozen_by == PL_FROZEN_BY_RESTORE)
            return false;
    return e->kind == PL_KIND_SPLIT && !e->ended && !e->superseded && !e->damaged &&
           e->key.verdict != PL_VERDICT_LOST;
}

/* Why they could not, even with cards; NULL if they could. */
static const char *obstacle(const struct pl_health_entry *e)
{
    if (!e->takes_cards)
        return "a share was moved, or there are more than 16";
    PL_EACH_HOLDER(c, e)
        if (pl_holder_is_current(c) && !c->cards.rebuildable)
            return c->cards.state ? "its policy does not let every administrator transfer it"
                                  : "the team is not its only owner";
    return NULL;
}

bool pl_entry_wants_cards(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (!pl_holder_is_current(c) || !c->cards.state)
            return false;
    return is_in_use(e) && e->takes_cards && count_cards(e, PL_API_CARDS_CURRENT) < e->total;
}

static bool had_other_share(const struct pl_health_entry *e, const struct pl_copy_health *lost)
{
    uint8_t line[PL_LINE_BYTES] = {(uint8_t)(lost - e->copy)};
    memcpy(line + 1, lost->vault->machine, sizeof(line) - 1);
    PL_EACH_HOLDER(c, e)
        if (c->cards.machines.n % PL_LINE_BYTES == 0 && pl_lines_cross(c->cards.machines, line))
            return true;
    return false;
}

void pl_entry_exposure(struct pl_exposure *out, const struct pl_hosts *hosts,
                       const struct pl_health_entry *e)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {};
    *out = (struct pl_exposure){.k = e->need.to_survive, .n = e->key.holders};
    out->n = out->n < PL_VAULTS_MAX ? out->n : PL_VAULTS_MAX;
    if (pl_descriptor_read(&d, NULL, pl_span_of(e->key.descriptor)) == PL_OK)
        pl_exposure_of(out, hosts, &d);
    PL_EACH_HOLDER(c, e)
        if (pl_holder_is_current(c))
            pl_exposure_add(out, (size_t)(c - e->copy), c->vault->vendor);
}

bool pl_entry_bars_successor(const struct pl_health_entry *e, const struct pl_copy_health *lost)
{
    struct pl_exposure x;
    if (had_other_share(e, lost))
        return true;
    if (e->value_version || !pl_is_provider(lost->vault->vendor))
        return false;
    pl_entry_exposure(&x, lost->vault->hosts, e);
    return pl_exposure_grows(&x, (size_t)(lost - e->copy), lost->vault->vendor);
}

static bool has_vault_at_provider(const struct pl_health *h)
{
    for (size_t i = 0; i < h->summary.members; i++)
        if (pl_is_provider(h->vault[i]->vendor))
            return true;
    return false;
}

pl_err pl_health_read_hosts(struct pl_health *h)
{
    h->hosts = pl_health_alloc(h, sizeof(*h->hosts));
    PL_REQUIRE(h->hosts, NO_MEMORY);
    for (size_t i = 0; i < h->summary.members; i++)
        h->vault[i]->hosts = h->hosts;
    return pl_hosts_read(h->hosts, h->hsm);
}

void pl_health_recall_hosts(struct pl_health *h)
{
    if (has_vault_at_provider(h) && !h->summary.records_unread)
        (void)!pl_health_read_hosts(h); /* the providers of silent vaults then stay unknown */
}

pl_err pl_health_remember_hosts(const struct pl_health *h, struct pl_hsm *hsm)
{
    struct pl_hosts news = {};
    if (!pl_register_exists(hsm) || !has_vault_at_provider(h))
        return PL_OK;
    for (size_t i = 0; i < h->summary.members; i++) {
        const struct pl_health_vault *v = h->vault[i];
        if (v->vendor && !pl_hosts_find(h->hosts, v->place.vault_id))
            pl_hosts_add(&news, v->place.vault_id, pl_provider_parse(pl_span_str(v->vendor)));
    }
    return news.n ? pl_hosts_merge(hsm, &news) : PL_OK;
}

bool pl_entry_cards_allow_rebuild(const struct pl_health_entry *e)
{
    return e->kind == PL_KIND_SPLIT && is_in_use(e) && !obstacle(e) &&
           !count_cards(e, PL_API_CARDS_MISSING) &&
           count_cards(e, PL_API_CARDS_OUTDATED) >= e->need.to_survive;
}

bool pl_entry_rebuilds_any(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(c, e)
        if (c->rebuildable)
            return !e->superseded;
    return false;
}

bool pl_inventory_is_rebuildable(const struct pl_key_health *item)
{
    if (!item)
        return false;
    PL_EACH_PART(e, (const struct pl_health_entry *)item) {
        if (e->ended)
            continue;
        if (!is_in_use(e) || obstacle(e) || e->need.to_survive >= e->total ||
            (count_cards(e, PL_API_CARDS_MISSING) && !pl_entry_wants_cards(e)))
            return false;
    }
    return true;
}

/* Holders that have not heard of a hand-over can rebuild another share on its target's machine. */
static bool has_unnoted_machine(const struct pl_health_entry *e)
{
    PL_EACH_HOLDER(moved, e) {
        uint8_t line[PL_LINE_BYTES] = {(uint8_t)(moved - e->copy)};
        memcpy(line + 1, moved->vault->machine, sizeof(line) - 1);
        PL_EACH_HOLDER(c, e)
            if (pl_holder_is_current(moved) && c != moved &&
                c->cards.state == PL_API_CARDS_OUTDATED &&
                c->cards.machines.n % PL_LINE_BYTES == 0 && !pl_lines_have(c->cards.machines, line))
                return true;
    }
    return false;
}

bool pl_shares_problem(struct pl_problem *out, const struct pl_health *h,
                       const struct pl_health_entry *e)
{
    *out = (struct pl_problem){.status = PL_HEALTH_OK};
    if (e->unlinkable || e->customer) /* the one does without rebuilding, and the other has cards */
        return false;
    if (!is_in_use(e) || e->fresh || !pl_roster_has_annex(pl_anchor_roster(h->hsm->anchor)))
        return false;
    PL_EACH_HOLDER(c, e)
        if (pl_holder_is_current(c) && !pl_vault_hides_nothing(c->vault))
            return false;
    const char *why = obstacle(e);
    if (!e->takes_cards &&
        count_cards(e, PL_API_CARDS_CURRENT) + count_cards(e, PL_API_CARDS_OUTDATED)) {
        say(out, "",
            "the vaults cannot rebuild a lost share safely, because a share was moved "
            "to a machine that the other holders do not know; unless its vault succeeds "
            "one that is about to leave, have somebody who may read it reshare it");
    } else if (why) {
        say(out, "",
            "the vaults cannot rebuild a lost share, because %s; after a loss, somebody "
            "who may read it must reshare it",
            why);
    } else if (pl_entry_wants_cards(e) && count_cards(e, PL_API_CARDS_MISSING)) {
        say(out, REPAIR, "the vaults are not yet prepared to rebuild a lost share");
    } else if (pl_entry_wants_cards(e) && has_unnoted_machine(e)) {
        say(out, REPAIR,
            "a share has moved, and until the other holders have noted its new "
            "machine, that machine could be given a second share");
    }
    return *out->text != '\0';
}
