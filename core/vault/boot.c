/* What no request on a key makes: start, birth, and what this vault cosigned as a witness. */
#include "vault/internal.h"

#include <string.h>

pl_err pl_vault_write(struct pl_vault *v, const struct pl_log *log, struct change *ch)
{
    /* The note that a copy is free of a hold goes with a change that a locked log allows. */
    const bool defers = ch->kind == PL_ENTRY_HOLD && !ch->hold.n;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ENTRY_BODY_MAX);
    PL_REQUIRE(v->applied >= v->until, STORE_LOG_SHORT);
    PL_TRY(pl_change_write(&w, ch));
    PL_TRY(pl_vault_reserve(v, ch, NULL));
    const pl_err e = log->room(log->ctx, 1, w.n);
    PL_TRY(defers && pl_err_class(e) == PL_C_LOCKED && pl_log_defers(log, w.n) ? PL_OK : e);
    pl_vault_apply(v, ch, log->append(log->ctx, ch->kind, pl_wr_span(&w)), NULL);
    return PL_OK;
}

pl_err pl_vault_make(struct pl_vault *v, const struct pl_log *log, struct change *ch, bool narrows)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_ENTRY_BODY_MAX);
    struct record *next;
    PL_TRY(pl_change_write(&w, ch));
    const pl_err room = log->room(log->ctx, 1, w.n);
    PL_TRY(narrows && pl_err_class(room) == PL_C_LOCKED ? PL_OK : room);
    PL_TRY(pl_vault_next_record(v, &next, ch, 0, NULL));
    const pl_err e = pl_vault_reserve(v, ch, next);
    if (e != PL_OK) {
        pl_record_put(next);
        return e;
    }
    const bool is_logged = room == PL_OK || pl_log_defers(log, w.n);
    const uint64_t index = is_logged ? log->append(log->ctx, ch->kind, pl_wr_span(&w)) : 0;
    if (next)
        pl_record_date(next, ch, index);
    pl_vault_apply(v, ch, index, next);
    return PL_OK;
}

pl_err pl_vault_boot(struct pl_vault *v, const struct pl_log *log, const struct pl_boot *boot)
{
    struct change ch = {.kind = PL_ENTRY_BOOT, .now = boot->now, .count = boot->tail_cut_bytes};
    struct change resealed = {.kind = PL_ENTRY_RESEALED, .now = boot->now};
    memcpy(ch.random, boot->random, sizeof(ch.random));
    PL_TRY(pl_vault_write(v, log, &ch));
    return boot->resealed ? pl_vault_write(v, log, &resealed) : PL_OK;
}

pl_err pl_vault_snapshot(struct pl_vault *v, const struct pl_log *log, uint64_t entries,
                         struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_SNAPSHOT, .now = now, .count = entries};
    return pl_vault_write(v, log, &ch);
}

pl_err pl_vault_archive(struct pl_vault *v, const struct pl_log *log,
                        const struct pl_archived *what, struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_ARCHIVE, .now = now, .archived = *what};
    return pl_vault_write(v, log, &ch);
}

/* With the keys that it has: the others would not know it by any else. */
bool pl_vault_is_listed(const struct pl_vault *v, const struct pl_config *config)
{
    char origin[PL_ORIGIN_LEN + 1];
    pl_vault_origin(origin, v->self.vault_id);
    const struct pl_config_witness *w = pl_config_vault(config, pl_span_str(origin));
    const struct pl_pub *use = v->self.use;
    return w && memcmp(w->log.pub, use[PL_USE_LOG].raw, sizeof(w->log.pub)) == 0 &&
           memcmp(w->key.pub, use[PL_USE_WITNESS].raw, sizeof(w->key.pub)) == 0;
}

bool pl_vault_roster_names(const struct pl_vault *v, const struct pl_config *config)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    return roster && roster->m.has_config && memcmp(roster->m.config, config->root, 32) == 0;
}

bool pl_vault_retires(const struct pl_vault *v, const struct pl_config *config)
{
    return pl_config_retires(config, v->self.use[PL_USE_LOG].raw);
}

bool pl_vault_drains(const struct pl_vault *v)
{
    bool drains = false;
    for (unsigned i = 0; v->config && i < v->config->drained; i++)
        drains |= memcmp(v->config->draining[i], v->self.use[PL_USE_LOG].raw,
                         sizeof(v->config->draining[i])) == 0;
    return drains;
}

pl_err pl_vault_may_adopt(bool *out_new, const struct pl_vault *v, struct pl_crypto *c,
                          const struct pl_config *config)
{
    const struct pl_config *last = v->next ? v->next : v->config;
    *out_new = false;
    if (last && memcmp(last->root, config->root, 32) == 0)
        return PL_OK;
    if (last)
        PL_TRY(pl_config_follows(c, last, config));
    else
        PL_REQUIRE(memcmp(config->operator_id, v->self.operator_id, 32) == 0 ||
                       pl_config_unlocks(config, &v->self),
                   CONFIG_OPERATOR);
    if ((last ? last : config)->authority.is_team)
        PL_REQUIRE(pl_vault_roster_names(v, config), CONFIG_AUTHORITY);
    if (v->next) /* one after the other */
        return PL_OK;
    const bool ends = pl_vault_retires(v, config);
    PL_REQUIRE(last || !ends, CONFIG_VAULTS);
    PL_REQUIRE(ends || config->vaults == 0 || pl_vault_is_listed(v, config), CONFIG_VAULTS);
    *out_new = true;
    return PL_OK;
}

pl_err pl_vault_adopt(struct pl_vault *v, struct pl_crypto *c, const struct pl_log *log,
                      struct pl_config *config, struct pl_interval now)
{
    const bool last = v->config != NULL;
    struct change ch = {.kind = last ? PL_ENTRY_CONFIG_CHANGE : PL_ENTRY_CONFIG,
                        .now = now,
                        .config = config->text};
    bool is_new;
    PL_TRY(pl_vault_may_adopt(&is_new, v, c, config));
    if (!is_new)
        return PL_OK;
    PL_TRY(pl_vault_write(v, log, &ch));
    pl_config_get(config);
    if (last)
        v->next = config;
    else
        pl_vault_believe(v, config, 0, now);
    return PL_OK;
}

pl_err pl_vault_succeed(struct pl_vault *v, const struct pl_log *log, struct pl_interval now)
{
    struct change ch = {.kind = PL_ENTRY_CONFIG, .now = now};
    PL_REQUIRE(v->next, BUG);
    PL_TRY(pl_vault_write(v, log, &ch));
    pl_vault_believe(v, v->next, v->applied - 1, now);
    return PL_OK;
}

void pl_vault_page(const struct pl_vault *v, const uint8_t id[static 32], struct pl_wr *out,
                   uint64_t *out_wait)
{
    const struct page *p = pl_map_get(&v->pages, id);
    *out_wait = p ? p->last + 1 : 0;
    if (p)
        pl_wr_bytes(out, pl_span(p->text, p->n));
}

pl_err pl_vault_cosign(struct pl_vault *v, const struct pl_log *log, const uint8_t id[static 32],
                       struct pl_span before, struct pl_span page, uint64_t *out_wait)
{
    struct change ch = {.kind = PL_ENTRY_COSIGNED, .now = PL_TIME_UNKNOWN, .page = page};
    const struct page *p = pl_map_get(&v->pages, id);
    PL_REQUIRE(pl_span_eq(before, p ? pl_span(p->text, p->n) : pl_span(NULL, 0)), WITNESS_SIZE);
    memcpy(ch.log, id, sizeof(ch.log));
    PL_TRY(pl_vault_write(v, log, &ch));
    *out_wait = v->applied;
    return PL_OK;
}

struct pl_config *pl_vault_config(struct pl_vault *v)
{
    if (v->config)
        pl_config_get(v->config);
    return v->config;
}

struct pl_config *pl_vault_next(struct pl_vault *v)
{
    if (v->next)
        pl_config_get(v->next);
    return v->next;
}

void pl_vault_status(const struct pl_vault *v, struct pl_vault_status *out)
{
    *out = (struct pl_vault_status){
        .born = v->config != NULL,
        .boots = v->boots,
        .keys = v->keys,
        .prepared = v->prepared,
        .deleted = v->deleted,
        .remembered = v->idem.n,
        .turns = v->turns,
        .refused = v->refused,
        .strangers = v->strangers,
        .archived = v->archived,
        .backup = v->backup,
        .draining = pl_vault_drains(v),
        .snapshot = v->snapshot,
        .floor_s = v->floor_s,
    };
    if (!v->config)
        return;
    out->time = v->config->time;
    memcpy(out->config_root, v->config->root, sizeof(out->config_root));
}
