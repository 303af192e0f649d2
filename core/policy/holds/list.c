/* The list of holds that a vault signs. Each item is
 *
 *     16 id, u24 the roster's serial minus the hold's, u8 subject, u16 signer, u16 member,
 *     u16 keys, u16 lagging copies
 *
 * where a subject counts from 1 in the order of api.def, and a member is one more than their
 * position in the roster, or 0. */
#include "attest/identity.h"
#include "policy/holds/hold.h"

#include <stdlib.h>
#include <string.h>

enum { AGE_MAX = 0xffffff };

static uint16_t position_of(const struct pl_roster *r, const struct pl_roster_member *who)
{
    return who ? (uint16_t)(who - r->member + 1) : 0;
}

static const struct pl_roster_member *member_at(const struct pl_roster *r, uint16_t position)
{
    return position && position <= r->m.members.n ? &r->member[position - 1] : NULL;
}

void pl_hold_item_write(struct pl_wr *out, const struct pl_hold *h, const struct pl_roster *r,
                        unsigned lagging)
{
    const uint64_t age = h->m.serial < r->m.serial ? r->m.serial - h->m.serial : 0;
    pl_wr_bytes(out, PL_ARR(h->id));
    pl_wr_be32(out, (uint32_t)(age < AGE_MAX ? age : AGE_MAX) << 8 | (uint32_t)h->m.subject);
    pl_wr_be16(out, position_of(r, pl_hold_signer(h, r)));
    pl_wr_be16(out, position_of(r, pl_hold_member(h, r)));
    pl_wr_be16(out, (uint16_t)pl_hold_keys(h));
    pl_wr_be16(out, (uint16_t)(lagging < UINT16_MAX ? lagging : UINT16_MAX));
}

struct pl_hold_item pl_hold_list_item(const struct pl_hold_list *list, const struct pl_roster *r,
                                      size_t i)
{
    struct pl_rd in = pl_rd(pl_span_sub(list->m.holds, i * PL_HOLD_ITEM_BYTES, PL_HOLD_ITEM_BYTES));
    struct pl_hold_item item;
    pl_rd_copy(&in, item.id, sizeof(item.id));
    const uint32_t packed = pl_rd_be32(&in), age = packed >> 8, subject = packed & 0xff;
    item.serial = age < r->m.serial ? r->m.serial - age : 0;
    item.subject = subject < PL_API_hold_subject_end ? (enum pl_api_hold_subject)subject
                                                     : PL_API_hold_subject_none;
    item.signer = member_at(r, pl_rd_be16(&in));
    item.member = member_at(r, pl_rd_be16(&in));
    item.keys = pl_rd_be16(&in);
    item.lagging = pl_rd_be16(&in);
    return item;
}

bool pl_is_hold_list(struct pl_span document)
{
    return pl_span_is(pl_json_member(document, "typ"), "\"pleiad-signed-hold-list-1\"");
}

static pl_err check_signer(struct pl_crypto *c, const struct pl_pub *signer,
                           const uint8_t vault_id[static 32], struct pl_span key_list)
{
    uint8_t used[PL_SPKI_MAX], expected[PL_SPKI_MAX];
    struct pl_vault_self vault;
    PL_REQUIRE(pl_key_list_read(c, &vault, vault_id, key_list) == PL_OK, HOLD_FORGED);
    const struct pl_pub *key = &vault.use[PL_USE_ATTESTATION];
    PL_REQUIRE(pl_span_eq(pl_span(used, pl_pub_to_spki(used, signer)),
                          pl_span(expected, pl_pub_to_spki(expected, key))),
               HOLD_FORGED);
    return PL_OK;
}

static bool has_valid_items(const struct pl_hold_list *list, const struct pl_roster *r)
{
    bool valid = list->m.holds.n % PL_HOLD_ITEM_BYTES == 0;
    for (size_t i = 0; valid && i < pl_hold_list_items(list); i++)
        valid = pl_hold_list_item(list, r, i).subject != PL_API_hold_subject_none;
    return valid;
}

pl_err pl_hold_list_read(struct pl_hold_list *out, struct pl_crypto *c, const struct pl_roster *r,
                         struct pl_span text)
{
    const size_t size = pl_api_scratch(PL_API_hold_list) + pl_api_scratch(PL_API_signed_hold_list);
    struct pl_api_signed_hold_list whole;
    struct pl_pub signer;
    *out = (struct pl_hold_list){.scratch = malloc(size)};
    PL_REQUIRE(out->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(out->scratch, size);
    struct pl_api_in in = {.body = text, .scratch = &scratch};
    PL_REQUIRE(pl_api_read_signed_hold_list(&whole, &in) == PL_OK, HOLD_FORM);
    PL_REQUIRE(pl_signed_read(c, &in.body, &signer, PL_HOLD_LIST_TYP, whole.list) == PL_OK,
               HOLD_FORGED);
    PL_REQUIRE(pl_api_read_hold_list(&out->m, &in) == PL_OK && has_valid_items(out, r), HOLD_FORM);
    PL_REQUIRE(pl_roster_vault(r, out->m.vault_id), HOLD_FORGED);
    PL_TRY(check_signer(c, &signer, out->m.vault_id, whole.key_list));
    PL_REQUIRE(memcmp(out->m.roster, r->sha256, sizeof(r->sha256)) == 0, HOLD_STALE);
    return PL_OK;
}

void pl_hold_list_free(struct pl_hold_list *list)
{
    free(list->scratch);
    list->scratch = NULL;
}

/* ---- Several lists --------------------------------------------------------------------------- */

const struct pl_hold_list *pl_hold_lists_find(const struct pl_hold_list *list, size_t n,
                                              const uint8_t vault_id[static 32])
{
    for (size_t i = 0; i < n; i++)
        if (memcmp(list[i].m.vault_id, vault_id, sizeof(list[i].m.vault_id)) == 0)
            return &list[i];
    return NULL;
}

uint32_t pl_hold_lists_omit(const struct pl_hold_list *list, size_t n, size_t vaults)
{
    uint32_t admins = 0;
    for (unsigned admin = 0; admin < PL_ROSTER_ADMINS; admin++) {
        size_t omitting = 0;
        for (size_t i = 0; i < n; i++)
            omitting += list[i].m.omitted >> admin & 1;
        admins |= (uint32_t)(omitting >= vaults) << admin;
    }
    return admins;
}

/* A faulty vault could ask for too few, so the highest possible number counts, and at least a
 * majority. */
bool pl_hold_lists_suffice(const struct pl_hold_list *list, size_t n, const struct pl_roster *r)
{
    bool suffice = 2 * n > r->m.vaults.n;
    for (size_t i = 0; i < n; i++)
        suffice &= n >= list[i].m.enough || list[i].m.enough > r->m.vaults.n;
    return suffice;
}

static bool shows_obeyed(const struct pl_hold_list *list, const struct pl_roster *r,
                         const uint8_t id[static PL_HOLD_ID])
{
    for (size_t i = 0; i < pl_hold_list_items(list); i++)
        if (memcmp(list->m.holds.p + i * PL_HOLD_ITEM_BYTES, id, PL_HOLD_ID) == 0)
            return pl_hold_list_item(list, r, i).lagging == 0;
    return false;
}

bool pl_hold_lists_show_obeyed(const struct pl_hold_list *list, size_t n,
                               const struct pl_roster *now, const struct pl_roster *next,
                               const uint8_t id[static PL_HOLD_ID])
{
    bool obeyed = 2 * n > now->m.vaults.n;
    for (size_t i = 0; obeyed && i < now->m.vaults.n; i++) {
        const uint8_t *vault = now->m.vaults.v[i].vault_id;
        const struct pl_hold_list *its = pl_hold_lists_find(list, n, vault);
        /* A vault that leaves still hands its copies over to its successor. */
        obeyed = its ? shows_obeyed(its, now, id) : !pl_roster_vault(next, vault);
    }
    return obeyed;
}
