/* Describing a batch. Taking a backup describes what goes into it, and a rehearsal what comes out.
 */
#include "vault/backup/internal.h"
#include "vault/team/holdings.h"
#include "vault/member/member.h"

#include <stdlib.h>
#include <string.h>

static pl_err add_slot(struct contents *c, const struct cell *cell)
{
    PL_REQUIRE(c->records < PL_LIST_PAGE, BACKUP_DAMAGED);
    struct pl_api_record_slot *slot = &c->record[c->records++];
    *slot = (struct pl_api_record_slot){.admin = cell->by_admin,
                                        .claim = cell->claim,
                                        .has_guarded = cell->guarded,
                                        .guarded = cell->guarded,
                                        .round = cell->accepted.round,
                                        .serial = cell->accepted.serial,
                                        .has_value = cell->value.n > 0,
                                        .value = cell->value};
    memcpy(slot->address, cell->address, sizeof(slot->address));
    memcpy(slot->maker, cell->maker, sizeof(slot->maker));
    return PL_OK;
}

pl_err pl_contents_add_cell(struct contents *c, const struct cell *cell)
{
    return cell->value.n ? add_slot(c, cell) : PL_OK;
}

pl_err pl_contents_add_pinned_cell(struct contents *c, const struct cell *cell)
{
    PL_TRY(add_slot(c, cell));
    struct pl_api_record_slot *slot = &c->record[c->records - 1];
    struct pl_api_record_pin *pin = &c->pin[c->records - 1];
    *pin = (struct pl_api_record_pin){.has_handle = cell->pin.value.n > 0,
                                      .lifted = cell->pin.lifted,
                                      .round = cell->pin.ballot.round,
                                      .serial = cell->pin.ballot.serial,
                                      .has_value = pl_cell_older_value(cell).n > 0,
                                      .value = pl_cell_older_value(cell)};
    memcpy(pin->by, cell->pin.by, sizeof(pin->by));
    memcpy(pin->handle, cell->pin.handle, sizeof(pin->handle));
    slot->has_pin = pl_cell_has_pin(cell);
    slot->pin.v = pin;
    slot->pin.n = slot->has_pin;
    return PL_OK;
}

pl_err pl_contents_add_key(struct contents *c, const struct pl_env *env,
                           const uint8_t team[static 32], const struct record *r, bool active)
{
    struct pl_api_key_item item = {0};
    PL_REQUIRE(c->copies < PL_LIST_PAGE, BACKUP_DAMAGED);
    struct pl_api_backup_copy *copy = &c->copy[c->copies++];
    PL_TRY(pl_holding_digest(env->crypto, copy->digest, env->self->vault_id, r->handle));
    if (!(r->birth.consents & pl_policy_team_owner(r->policy->policy, team)))
        return PL_OK;
    PL_TRY(r->birth.typed.threshold ? pl_member_list(&item, r) : PL_OK);
    copy->has_frozen = true;
    copy->frozen = !active;
    copy->has_version = copy->has_min_version = r->birth.type != PL_KEY_RAW_SHARE;
    copy->version = r->birth.typed.versions;
    copy->min_version = r->birth.typed.min_version;
    copy->has_member = copy->has_membership = copy->has_generation = item.has_member;
    copy->member = item.member;
    copy->generation = item.generation;
    memcpy(copy->membership, item.membership, sizeof(copy->membership));
    copy->has_voted = copy->voted = item.voted;
    return PL_OK;
}

pl_err pl_contents_write(struct pl_wr *out, const struct contents *c)
{
    return pl_api_write_backup_contents(
        out, &(struct pl_api_backup_contents){.copies = {c->copy, c->copies},
                                              .records = {c->record, c->records}});
}
