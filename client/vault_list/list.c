/* Reading a vault list, and finding a key's vaults in it. */
#include "client/place.h"
#include "client/text.h"
#include "client/vault_list/list.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_BYTES = 4 * PL_CARRIER_MAX }; /* leaves room for indentation */

void pl_vault_list_free(struct pl_vault_list **list)
{
    if (!*list)
        return;
    pl_wr_free(&(*list)->text);
    pl_chain_free(&(*list)->chain);
    free((*list)->scratch);
    free(*list);
    *list = NULL;
}

const struct pl_api_listed_vault *pl_vault_list_find(const struct pl_vault_list *list,
                                                     const uint8_t vault_id[static 32])
{
    for (size_t i = 0; list && i < list->m.vaults.n; i++)
        if (memcmp(list->m.vaults.v[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return &list->m.vaults.v[i];
    return NULL;
}

static pl_err check_shape(const struct pl_vault_list *list)
{
    const struct pl_api_vault_list *m = &list->m;
    PL_REQUIRE(m->quorum <= m->vaults.n && m->vault_profiles.n > 0, VAULT_LIST_FORM);
    for (size_t i = 0; i < m->vaults.n; i++)
        PL_REQUIRE(pl_vault_list_find(list, m->vaults.v[i].vault_id) == &m->vaults.v[i],
                   VAULT_LIST_FORM);
    return PL_OK;
}

static pl_err parse(struct pl_vault_list *list, struct pl_crypto *c, struct pl_span text)
{
    struct pl_parsed parsed = {0};
    list->text = pl_wr_heap(PL_CARRIER_MAX + 1);
    PL_TRY(pl_jcs(&list->text, pl_without_bom(text)));
    pl_wr_u8(&list->text, 0);
    PL_TRY(pl_wr_end(&list->text));
    list->text.n--;
    PL_TRY(pl_signed_read(c, &list->statement, &list->signer, PL_VAULT_LIST_TYP,
                          pl_wr_span(&list->text)));
    const pl_err e = pl_parse(&parsed, PL_API_vault_list, &list->m, list->statement);
    list->scratch = parsed.scratch;
    PL_TRY(e);
    return check_shape(list);
}

pl_err pl_vault_list_read(struct pl_vault_list **out, struct pl_crypto *c,
                          const struct pl_pub *owner, struct pl_span text)
{
    struct pl_vault_list *list PL_CLEANUP(pl_vault_list_free) = calloc(1, sizeof(*list));
    *out = NULL;
    PL_REQUIRE(list, NO_MEMORY);
    PL_REQUIRE(parse(list, c, text) == PL_OK, VAULT_LIST_FORM);
    PL_REQUIRE(!owner || (owner->type == list->signer.type &&
                          memcmp(owner->raw, list->signer.raw, sizeof(owner->raw)) == 0),
               VAULT_LIST_FORM);
    *out = list;
    list = NULL;
    return PL_OK;
}

pl_err pl_vault_list_load(struct pl_vault_list **out, struct pl_crypto *c,
                          const struct pl_pub *owner, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    *out = NULL;
    const pl_err e = pl_file_read(&text, path, FILE_BYTES);
    if (pl_err_code(e) == PL_E_FILE_MISSING)
        return PL_OK;
    pl_input_text(&text);
    return e == PL_OK ? pl_vault_list_read(out, c, owner, pl_wr_span(&text)) : e;
}

pl_err pl_anchor_read_list(struct pl_vault_list **out, struct pl_crypto *c,
                           const struct pl_anchor *a, struct pl_span text)
{
    return pl_anchor_follows_rosters(a) ? pl_team_list_read(out, c, a->team_id, a->list, text)
                                        : pl_vault_list_read(out, c, &a->owner, text);
}

void pl_vault_list_path(char out[static 96], const uint8_t owner_sha256[static 32])
{
    snprintf(out, 96, "/v1/vault-lists/%s", pl_hex32(owner_sha256).text);
}

void pl_listed_place(struct pl_place *out, const struct pl_api_listed_vault *v)
{
    memcpy(out->vault_id, v->vault_id, PL_ID_BYTES);
    snprintf(out->endpoint, sizeof(out->endpoint), "%s", v->endpoint);
}

struct pl_place pl_roster_place(const struct pl_api_team_vault *v)
{
    struct pl_place place = {0};
    memcpy(place.vault_id, v->vault_id, PL_ID_BYTES);
    (void)snprintf(place.endpoint, sizeof(place.endpoint), "%s", v->endpoint);
    return place;
}

const char *pl_anchor_vault_list(const struct pl_anchor *anchor)
{
    return anchor->list ? (const char *)anchor->list->text.p : NULL;
}

size_t pl_anchor_places(const struct pl_anchor *anchor, struct pl_place out[PL_VAULTS_MAX])
{
    const size_t n = anchor->list ? anchor->list->m.vaults.n : 0;
    for (size_t i = 0; i < n; i++)
        pl_listed_place(&out[i], &anchor->list->m.vaults.v[i]);
    return n;
}

/* ---- Successors ------------------------------------------------------------------------------ */

const struct pl_api_listed_vault *pl_vault_list_successor(const struct pl_vault_list *list,
                                                          const uint8_t vault_id[static 32])
{
    for (size_t i = 0; list && i < list->m.successors.n; i++)
        if (memcmp(list->m.successors.v[i].from, vault_id, PL_ID_BYTES) == 0)
            return pl_vault_list_find(list, list->m.successors.v[i].to);
    return NULL;
}

/* The ids of a descriptor's vaults. */
struct holders {
    const uint8_t *id[PL_VAULTS_MAX];
    size_t n;
};

/* A vault holds a key once, so it cannot stand for a second entry of the descriptor. */
static bool is_taken(const struct pl_vault_list *list, const struct holders *all, size_t i,
                     const struct pl_api_listed_vault *successor)
{
    for (size_t j = 0; j < all->n; j++)
        if (memcmp(all->id[j], successor->vault_id, PL_ID_BYTES) == 0 ||
            (j < i && pl_vault_list_successor(list, all->id[j]) == successor))
            return true;
    return false;
}

/* `place` begins as the descriptor has it. */
static const struct pl_api_listed_vault *follow(struct pl_place *place, const struct pl_anchor *a,
                                                const struct holders *all, size_t i)
{
    const struct pl_api_listed_vault *listed = pl_vault_list_find(a->list, all->id[i]);
    const struct pl_api_listed_vault *next =
        listed ? NULL : pl_vault_list_successor(a->list, all->id[i]);
    if (listed && a->follows)
        pl_listed_place(place, listed);
    if (!next || is_taken(a->list, all, i, next))
        return NULL;
    pl_listed_place(place, next);
    return next;
}

const struct pl_api_listed_vault *pl_anchor_locate(struct pl_place *out, const struct pl_anchor *a,
                                                   const struct pl_descriptor *d, size_t i)
{
    struct holders all = {.n = d->m.vaults.n};
    for (size_t j = 0; j < all.n; j++)
        all.id[j] = d->m.vaults.v[j].vault_id;
    pl_place_of(out, &d->m.vaults.v[i]);
    return follow(out, a, &all, i);
}

const struct pl_api_listed_vault *pl_anchor_locate_info(struct pl_place *out,
                                                        const struct pl_anchor *a,
                                                        const struct pl_descriptor_info *info,
                                                        size_t i)
{
    struct holders all = {.n = info->vaults};
    for (size_t j = 0; j < all.n; j++)
        all.id[j] = info->vault[j].place.vault_id;
    *out = info->vault[i].place;
    return follow(out, a, &all, i);
}

void pl_descriptor_follow(struct pl_descriptor_info *info, const struct pl_anchor *anchor)
{
    const struct pl_api_listed_vault *successor[PL_VAULTS_MAX] = {0};
    struct pl_place place;
    for (size_t i = 0; i < info->vaults; i++)
        successor[i] = anchor ? pl_anchor_locate_info(&place, anchor, info, i) : NULL;
    for (size_t i = 0; i < info->vaults; i++)
        if (successor[i])
            pl_listed_place(&info->vault[i].place, successor[i]);
}

void pl_key_prefix(char out[static PL_KEY_PREFIX_SIZE], const uint8_t handle[static 16],
                   const struct pl_api_listed_vault *successor)
{
    char text[PL_B64U_LEN(16) + 1], owner[PL_B64U_LEN(16) + 1] = "";
    pl_b64u(text, pl_span(handle, 16));
    if (successor)
        pl_b64u(owner, pl_span(successor->owner, 16));
    snprintf(out, PL_KEY_PREFIX_SIZE, "/v1/keys/%s%s%s", text, successor ? "." : "", owner);
}

static void customer_prefix(char out[static PL_KEY_PREFIX_SIZE], const uint8_t handle[static 16],
                            const uint8_t customer[static 32])
{
    char text[PL_B64U_LEN(16) + 1], owner[PL_B64U_LEN(16) + 1];
    pl_b64u(text, pl_span(handle, 16));
    pl_b64u(owner, pl_span(customer, 16));
    snprintf(out, PL_KEY_PREFIX_SIZE, "/v1/keys/%s~%s", text, owner);
}

void pl_holder_prefix(char out[static PL_KEY_PREFIX_SIZE], const struct pl_anchor *a,
                      const struct pl_descriptor *d, const uint8_t handle[static 16],
                      const struct pl_api_listed_vault *successor)
{
    if (a->customer || (d && d->of_customer))
        customer_prefix(out, handle, a->customer ? a->owner_sha256 : d->customer);
    else
        pl_key_prefix(out, handle, successor);
}
