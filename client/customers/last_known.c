#include "client/customers/last_known.h"
#include "client/customers/customer.h"
#include "client/hsm/hsm.h"
#include "client/store/lock.h"
#include "client/store/store.h"
#include "platform/input/input.h"
#include "policy/change.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

#define FOLDER "/last-known"
#define TYP    "pleiad-last-known-1"
enum { FILE_BYTES = 2 * PL_POLICY_BYTES, PATIENCE_MS = 10000 };

static const char *const state_words[] = {[PL_LAST_UNKNOWN] = "unknown",
                                          [PL_LAST_ACTIVE] = "active",
                                          [PL_LAST_FROZEN] = "frozen",
                                          [PL_LAST_DELETED] = "deleted"};

/* ---- Policies -------------------------------------------------------------------------------- */

bool pl_last_known_is_former(const struct pl_last_known *k, const uint8_t digest[static 32])
{
    for (size_t i = 0; i < k->formers; i++)
        if (memcmp(k->former[i], digest, PL_SHA256_BYTES) == 0)
            return true;
    return false;
}

void pl_last_known_add_former(struct pl_last_known *k, const uint8_t digest[static 32])
{
    if (memcmp(k->digest, digest, PL_SHA256_BYTES) == 0 || pl_last_known_is_former(k, digest))
        return;
    if (k->formers == PL_LAST_FORMER_MAX)
        memmove(k->former[0], k->former[1], --k->formers * sizeof(*k->former));
    memcpy(k->former[k->formers++], digest, PL_SHA256_BYTES);
}

pl_err pl_last_known_set_policy(struct pl_last_known *k, struct pl_span policy)
{
    uint8_t previous[PL_SHA256_BYTES];
    memcpy(previous, k->digest, sizeof(previous));
    pl_wr_free(&k->policy);
    k->policy = pl_wr_heap(PL_POLICY_BYTES);
    PL_TRY(pl_jcs(&k->policy, policy));
    PL_TRY(pl_policy_common(k->crypto, k->digest, pl_wr_span(&k->policy)));
    if (!pl_span_zero(PL_ARR(previous)))
        pl_last_known_add_former(k, previous);
    return PL_OK;
}

/* ---- The file -------------------------------------------------------------------------------- */

static bool is_text(struct pl_span value, const char *word)
{
    struct pl_span text;
    struct pl_json j;
    pl_json_init(&j, value);
    return pl_json_plain(&j, &text) && pl_span_is(text, word);
}

static bool parse_fields(struct pl_last_known *k, struct pl_span text)
{
    const struct pl_span policy = pl_json_member(text, "policy");
    if (!is_text(pl_json_member(text, "typ"), TYP) ||
        (policy.n && pl_last_known_set_policy(k, policy) != PL_OK))
        return false;
    PL_EACH_ELEMENT(one, pl_json_member(text, "former")) {
        uint8_t digest[PL_SHA256_BYTES];
        struct pl_json j;
        pl_json_init(&j, one.value);
        if (!pl_json_hex_exact(&j, digest, sizeof(digest)))
            return false;
        pl_last_known_add_former(k, digest);
    }
    for (k->state = PL_LAST_DELETED; k->state > PL_LAST_UNKNOWN; k->state--)
        if (is_text(pl_json_member(text, "state"), state_words[k->state]))
            break;
    return true;
}

bool pl_last_known_parse(struct pl_last_known *k, struct pl_span text)
{
    if (parse_fields(k, text))
        return true;
    pl_wr_free(&k->policy);
    memset(k->digest, 0, sizeof(k->digest));
    k->formers = 0;
    return false;
}

static pl_err lock_path(char out[static PL_HSM_PATH_SIZE], const struct pl_last_known *k)
{
    return pl_hsm_join(out, k->path, ".lock");
}

pl_err pl_last_known_open(struct pl_last_known *out, const char *folder,
                          const uint8_t split_id[static 16], const uint8_t handle[static 16])
{
    char id[2][2 * 16 + 1], name[sizeof(id) + sizeof("/.json")];
    char path[PL_HSM_PATH_SIZE];
    out->lock = -1;
    pl_hex(id[0], pl_span(split_id, 16));
    pl_hex(id[1], pl_span(handle, 16));
    (void)snprintf(name, sizeof(name), "/%s-%s.json", id[0], id[1]);
    PL_TRY(pl_crypto_new(&out->crypto));
    PL_TRY(pl_hsm_join(path, folder, FOLDER));
    PL_TRY(pl_store_make_dir(path));
    PL_TRY(pl_hsm_join(out->path, path, name));
    PL_TRY(lock_path(path, out));
    PL_TRY(pl_lock_path(&out->lock, path, PATIENCE_MS));
    out->stored = pl_wr_heap(FILE_BYTES);
    const pl_err e = pl_file_read(&out->stored, out->path, FILE_BYTES);
    if (e == PL_OK)
        (void)pl_last_known_parse(out, pl_wr_span(&out->stored));
    return pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : pl_hsm_explain(e, "%s", out->path);
}

void pl_last_known_close(struct pl_last_known *k)
{
    char path[PL_HSM_PATH_SIZE];
    if (*k->path && k->lock >= 0 && lock_path(path, k) == PL_OK)
        pl_unlock_path(k->lock, path);
    pl_wr_free(&k->policy);
    pl_wr_free(&k->stored);
    pl_crypto_free(k->crypto);
}

pl_err pl_last_known_store(const struct pl_last_known *k)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    struct pl_jw j = pl_jw(&text);
    pl_jw_open(&j, '{');
    pl_jw_put_open(&j, "former", '[');
    for (size_t i = 0; i < k->formers; i++)
        pl_jw_hex(&j, PL_ARR(k->former[i]));
    pl_jw_close(&j, ']');
    if (k->policy.n)
        pl_jw_put_raw(&j, "policy", pl_wr_span(&k->policy));
    pl_jw_put_text(&j, "state", state_words[k->state]);
    pl_jw_put_text(&j, "typ", TYP);
    pl_jw_close(&j, '}');
    pl_wr_u8(&text, '\n');
    PL_TRY(pl_wr_end(&text));
    if (pl_span_eq(pl_wr_span(&text), pl_wr_span(&k->stored)))
        return PL_OK;
    return pl_hsm_explain(pl_file_write(k->path, pl_wr_span(&text), 0600, PL_FILE_REPLACE),
                          "%s, which a recovery needs, is not saved", k->path);
}

pl_err pl_last_known_note(const struct pl_app *app, struct pl_span descriptor, struct pl_span was,
                          struct pl_span policy, enum pl_last_state state)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {};
    struct pl_last_known k PL_CLEANUP(pl_last_known_close) = {};
    if (!pl_customer_is_folder(app->list_folder))
        return PL_OK;
    PL_TRY(pl_descriptor_read(&d, NULL, descriptor));
    if (!d.of_customer)
        return PL_OK;
    PL_TRY(pl_last_known_open(&k, app->list_folder, d.m.split_id, d.m.vaults.v->handle));
    if (was.n)
        PL_TRY(pl_last_known_set_policy(&k, was));
    if (policy.n)
        PL_TRY(pl_last_known_set_policy(&k, policy));
    if (state != PL_LAST_UNKNOWN)
        k.state = state;
    return pl_last_known_store(&k);
}
