/* Checking the name of a new key or secret. */
#include "client/sdk/names.h"
#include "client/hsm/round.h"
#include "client/hsm/verdict.h"
#include "client/store/kv_names.h"
#include "client/store/store.h"
#include "client/vault_list/team.h"
#include "private/key.h"

#include <stdlib.h>
#include <string.h>

static pl_err check_name(const char *name, const char *descriptor)
{
    char folder[PATH_MAX], other[PL_HSM_NAME_MAX + 1];
    PL_TRY(pl_hsm_check_name(name));
    if (pl_kv_name_kind(pl_span_str(name)) != PL_KV_OTHER || pl_kv_is_key_name(name))
        return pl_hsm_explain(
            PL_FAIL(CALL_ARGUMENT),
            "names of the form %s are reserved for KV secrets; choose another name", name);
    if (descriptor && pl_store_locate(folder, other, descriptor) && strcmp(name, other) != 0)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "%s belongs to the name %s; call the file %s.key", descriptor, other,
                              name);
    return PL_OK;
}

pl_err pl_sdk_new_path(char out[static PL_HSM_PATH_SIZE], const struct pl_hsm *hsm,
                       const char *name, const char *descriptor)
{
    PL_TRY(check_name(name, descriptor));
    if (descriptor)
        return pl_hsm_join(out, descriptor, "");
    if (!hsm->folder)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "without a folder, name a descriptor file");
    return pl_hsm_folder_new_key(out, hsm->folder, name);
}

/* A vault knows a typed key's name only as this commitment. */
static pl_err commit_to(uint8_t out[static PL_SHA256_BYTES], struct pl_app *app,
                        const struct pl_anchor *anchor, const char *name)
{
    uint8_t key_id[PL_SHA256_BYTES];
    PL_TRY(pl_key_id(app->crypto, key_id, anchor->id, pl_span_str(name)));
    return pl_name_commitment(app->crypto, out, key_id);
}

static pl_err check_differs(struct pl_hsm *hsm, const struct pl_place *place,
                            const struct pl_key_info *key,
                            const uint8_t commitment[static PL_SHA256_BYTES])
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    const struct pl_replica vault = {.place = *place};
    struct pl_api_key m;
    char path[96];
    if (strcmp(key->type, "raw_share") == 0 || strcmp(key->state, "deleted") == 0)
        return PL_OK;
    pl_key_path(path, key->handle, "");
    struct pl_exchange x = {.replica = &vault, .replicas = 1, .method = "GET", .path = path};
    const pl_err e = pl_hsm_exchange(hsm, &x, &r);
    if (e != PL_OK) /* a policy may allow listing alone */
        return pl_has_declined(pl_standing_of(e)) ? PL_OK : e;
    PL_TRY(pl_parse(&parsed, PL_API_key, &m, pl_result_span(r)));
    if (!m.has_commitment || memcmp(m.commitment, commitment, sizeof(m.commitment)) != 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(NAME_TAKEN),
                          "the vault at %s holds it, but its descriptor is missing here; restore "
                          "that file to use the key",
                          place->endpoint);
}

static pl_err check_vaults(struct pl_hsm *hsm, const char *name)
{
    struct pl_key_info *keys PL_CLEANUP(pl_heap_cleanup) = NULL;
    uint8_t commitment[PL_SHA256_BYTES];
    size_t n = 0;
    pl_hsm_refresh(hsm);
    struct pl_app *app = pl_hsm_lock(hsm);
    const struct pl_list_order order = {.anchor = hsm->anchor,
                                        .place = hsm->place,
                                        .places = hsm->places,
                                        .deadline_ms = pl_round_ms(hsm, 0)};
    const pl_err e = commit_to(commitment, app, order.anchor, name);
    /* If no vault answers, the creation fails too, and says why. */
    (void)!pl_keys_list(app, &order, &keys, &n, NULL);
    PL_TRY(pl_hsm_unlock(hsm, e));
    for (size_t v = 0; v < order.places; v++)
        for (size_t i = 0; i < n; i++)
            if (memcmp(keys[i].vault_id, order.place[v].vault_id, PL_ID_BYTES) == 0)
                PL_TRY(check_differs(hsm, &order.place[v], &keys[i], commitment));
    return PL_OK;
}

/* pl_hsm_key_create() itself deals with a descriptor that exists, or that is still pending. */
static pl_err check_not_lost(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    char path[PL_HSM_PATH_SIZE], pending[PL_HSM_PATH_SIZE];
    PL_TRY(pl_sdk_new_path(path, hsm, spec->name, spec->descriptor));
    PL_TRY(pl_store_beside(pending, path, PL_STORE_PENDING));
    return pl_file_there(path) || pl_file_there(pending) ? PL_OK : check_vaults(hsm, spec->name);
}

pl_err pl_hsm_key_add(struct pl_hsm_key **out, struct pl_hsm *hsm,
                      const struct pl_hsm_key_spec *spec)
{
    struct pl_hsm_key_spec s;
    pl_hsm_enter();
    PL_REQUIRE(out, CALL_ARGUMENT);
    *out = NULL;
    PL_REQUIRE(hsm, CALL_ARGUMENT);
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    PL_TRY(pl_hsm_copy_sized(&s, sizeof(s), spec));
    PL_TRY(check_name(s.name, s.descriptor));
    if (!pl_hsm_manages(hsm) && hsm->anchor->has_instance)
        PL_TRY(check_not_lost(hsm, &s));
    return pl_hsm_key_create(out, hsm, spec);
}
