#include "vault/records/logged_values.h"
#include "vault/records/register_state.h"
#include "vault/wait.h"

enum { ITEM_OVERHEAD = 8 + 8 + 4 };

/* False only if no guarded record has got a value at this entry or later. */
static bool may_have_values(const struct pl_vault *v, uint64_t from)
{
    const uint64_t dropped = v->registers ? v->registers->guarded_dropped : 0;
    return pl_cell_listed(v, true, from) || (dropped && dropped >= from);
}

pl_err pl_logged_values_begin(uint64_t *out_from, struct pl_wait *out_wait,
                              const struct pl_vault *v, const struct pl_peer *peer,
                              const struct pl_api_values_request *m)
{
    const struct pl_roster *roster = pl_chain_head(&v->rosters);
    const struct pl_roster_member *who =
        peer->has_key ? pl_roster_by_key(roster, peer->spki_sha256) : NULL;
    const uint64_t from = m->has_from ? m->from : v->milestones.backup.size;
    PL_REQUIRE(who && (who->role == PL_API_ROLE_ADMIN || pl_member_maintains(who)), DENIED);
    PL_REQUIRE(m->to <= v->applied, BACKUP_EXPIRED);
    *out_from = from < m->to && may_have_values(v, from) ? from : m->to;
    *out_wait = (struct pl_wait){
        .size = v->applied, .witnessed = true, .roster = roster->m.serial, .now = {0, INT64_MAX}};
    return PL_OK;
}

bool pl_logged_values_add(struct pl_wr *page, const struct pl_entry *entry, struct pl_interval now)
{
    enum pl_register_op op;
    struct change ch;
    struct cell c;
    struct pl_guarded_value value;
    if (entry->kind != PL_ENTRY_RECORD || pl_change_read(&ch, entry) != PL_OK ||
        pl_cell_read_entry(&op, &c, ch.cell) != PL_OK)
        return true;
    if (!c.guarded || op != PL_REGISTER_ACCEPT || pl_guarded_parse(&value, c.value) != PL_OK ||
        pl_ends_after(ch.now, PL_REMOVAL_KEPT_S) < now.earliest_s)
        return true;
    if (page->n + ITEM_OVERHEAD + c.value.n > PL_VALUES_PAGE_BYTES)
        return false;
    pl_wr_be64(page, c.accepted.serial);
    pl_wr_be64(page, c.accepted.round);
    pl_wr_be32(page, (uint32_t)c.value.n);
    pl_wr_bytes(page, pl_span(c.value.p, c.value.n - value.header.pass_bytes));
    pl_wr_zeros(page, value.header.pass_bytes);
    return true;
}
