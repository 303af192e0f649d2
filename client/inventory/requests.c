#include "client/inventory/requests.h"
#include "client/records/kinds/request_head.h"
#include "client/vault_list/team.h"
#include "platform/failure.h"

bool pl_requests_take(struct pl_health *h, const struct pl_value *v)
{
    const size_t slot = pl_request_slot_of(v->name);
    if (slot == PL_WAITING_SLOTS)
        return false;
    const struct pl_span contents = pl_request_contents(v);
    const struct pl_request_head head = pl_request_head_parse(contents);
    const struct pl_failure before = *pl_failure_last();
    struct pl_request_manifest manifest;
    if (!h->requests)
        h->requests = pl_health_alloc(h, PL_WAITING_SLOTS * sizeof(*h->requests));
    if (!h->requests)
        return contents.n > 0;
    h->requests[slot] = (struct pl_waiting_info){0};
    if (contents.n && head.complete)
        pl_request_manifest_read(&h->requests[slot], &manifest, h->crypto,
                                 pl_anchor_roster(h->hsm->anchor), head.manifest);
    if (h->requests[slot].parts) /* its parts are listed */
        h->requests[slot] = (struct pl_waiting_info){0};
    h->requests[slot].last_written_s = head.written_s;
    pl_failure_clear();
    if (before.error)
        (void)pl_failure_restore(&before);
    return contents.n > 0;
}

static size_t count_older(const struct pl_waiting_info *all, const struct pl_waiting_info *r)
{
    size_t n = 0;
    for (const struct pl_waiting_info *other = all; other < all + PL_WAITING_SLOTS; other++)
        n += other->error == PL_OK &&
             (other->date_s < r->date_s || (other->date_s == r->date_s && other < r));
    return n;
}

const struct pl_waiting_info *pl_inventory_request(const struct pl_health *h, size_t i)
{
    for (size_t slot = 0; h->requests && slot < PL_WAITING_SLOTS; slot++)
        if (h->requests[slot].error == PL_OK && count_older(h->requests, &h->requests[slot]) == i)
            return &h->requests[slot];
    return NULL;
}

void pl_health_overtaken(struct pl_health *h)
{
    for (size_t slot = 0; h->requests && slot < PL_WAITING_SLOTS; slot++) {
        const struct pl_waiting_info *r = &h->requests[slot];
        if (pl_request_is_overtaken(r, &h->hsm->anchor->list->chain))
            pl_health_note(h, NULL,
                           "request %s from %s is overtaken by another change of the team; "
                           "ask for it again with `pleiad approve %s`, or add --decline to "
                           "remove it",
                           r->code, r->requester, r->code);
    }
}
