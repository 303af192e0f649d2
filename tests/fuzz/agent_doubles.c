#include "agent_doubles.h"
#include "fuzz.h"

#include "client/kv/kv.h"
#include "key/type.h"
#include "private/access.h"

#include <stdio.h>
#include <string.h>

#pragma GCC diagnostic ignored "-Wunused-parameter"
// NOLINTBEGIN(misc-unused-parameters): a double has the parameters of what it replaces

enum { STORED_MAX = 1 << 21 };

/* Files, records and values under their names. */
static json_t *stored;

static void put(const char *name, struct pl_span bytes)
{
    const char *text = bytes.n ? (const char *)bytes.p : "";
    stored = stored ? stored : json_object();
    json_object_set_new_nocheck(stored, name, json_stringn_nocheck(text, bytes.n));
}

static struct pl_span get(const char *name)
{
    const json_t *value = json_object_get(stored, name);
    return pl_span(json_string_value(value), json_string_length(value));
}

void doubles_reset(void)
{
    json_decref(stored);
    stored = NULL;
}

/* ---- Files ----------------------------------------------------------------------------------- */

void doubles_put_file(const char *name, struct pl_span contents) { put(name, contents); }

FUZZ_DOUBLE(pl_err, pl_file_read, (struct pl_wr * out, const char *path, size_t max_bytes))
{
    const struct pl_span contents = get(strrchr(path, '/') + 1);
    PL_REQUIRE(contents.p, FILE_MISSING);
    PL_REQUIRE(contents.n <= max_bytes, FILE_SIZE);
    pl_wr_bytes(out, contents);
    return pl_wr_end(out);
}

FUZZ_DOUBLE(pl_err, agent_file_write,
            (const struct agent *agent, const char *name, const char *suffix,
             struct pl_span contents))
{
    char file[PATH_MAX];
    FUZZ_CHECK(pl_hsm_check_name(name) == PL_OK);
    snprintf(file, sizeof(file), "%s.%s", name, suffix);
    put(file, contents);
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_hsm_folder_new_key, (char *out, const char *folder, const char *name))
{
    return PL_OK;
}

/* ---- Keys ------------------------------------------------------------------------------------ */

static struct pl_hsm hsm = {.engine = (struct pl_engine *)&hsm};
static struct pl_kv kv = {.hsm = &hsm, .policy = {.p = (uint8_t *)&kv, .n = 1}, .references = 1};
static struct agent_session session = {.hsm = &hsm, .kv = &kv, .references = 1};

FUZZ_DOUBLE(struct agent_session *, agent_session_get, (void))
{
    session.references++;
    return &session;
}

FUZZ_DOUBLE(void, agent_session_note, (pl_err e)) {}
FUZZ_DOUBLE(void, pl_event, (enum pl_level level, const char *event, ...)) {}
FUZZ_DOUBLE(bool, agent_is_healthy, (const struct agent *agent)) { return true; }
FUZZ_DOUBLE(pl_err, pl_hsm_key_catch_up, (struct pl_hsm_key * key, uint32_t *out_oldest))
{
    *out_oldest = 0;
    return PL_OK;
}
FUZZ_DOUBLE(pl_err, pl_hsm_sync, (struct pl_hsm * h, const char *name)) { return PL_OK; }

FUZZ_DOUBLE(pl_err, agent_key_get_unchecked,
            (struct agent_key * *out, const struct agent *agent, const char *name))
{
    const struct pl_type_row *type =
        pl_type_row(pl_key_type_of(pl_span(name, strcspn(name, ".-"))));
    *out = NULL;
    FUZZ_CHECK(pl_hsm_check_name(name) == PL_OK);
    PL_REQUIRE(type->agent, NAME_UNKNOWN);
    struct pl_hsm_key *key = calloc(1, sizeof(*key));
    *out = malloc(sizeof(**out));
    FUZZ_CHECK(key && *out);
    *key = (struct pl_hsm_key){.opened = key, .type = type->type, .replicas = 1};
    snprintf(key->name, sizeof(key->name), "%s", name);
    **out = (struct agent_key){key, type, key->name, .references = 1, .newest = 1};
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, agent_key_get,
            (struct agent_key * *out, const struct agent_client *c, const char *name))
{
    *out = NULL;
    PL_REQUIRE(agent_permits(c, name, false), DENIED);
    return __wrap_agent_key_get_unchecked(out, c->agent, name);
}

FUZZ_DOUBLE(void, pl_hsm_key_close, (struct pl_hsm_key * key)) { free(key); }

FUZZ_DOUBLE(pl_err, agent_key_create,
            (struct agent_key * *out, const struct agent_client *c, const char *name,
             const struct pl_type_row *type, enum agent_custody custody, uint32_t prior))
{
    return __wrap_agent_key_get(out, c, type->word);
}

FUZZ_DOUBLE(pl_err, agent_key_generate,
            (struct agent_key * *out, const struct agent_client *c,
             const struct agent_key_order *order))
{
    if (order->out_caveat && !order->type->public_n)
        snprintf(order->out_caveat, AGENT_CAVEAT_SIZE, "a caveat");
    return __wrap_agent_key_get(out, c, order->type->word);
}

FUZZ_DOUBLE(pl_err, agent_key_import_as,
            (const struct agent_client *c, const struct agent_key_order *order,
             const struct pl_import_key *material))
{
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, agent_catalog_check_label, (const struct agent_client *c, struct pl_span label))
{
    return PL_OK;
}

FUZZ_DOUBLE(uint64_t, pl_hsm_key_stamp, (const struct pl_hsm *h, const char *name)) { return 1; }

FUZZ_DOUBLE(pl_err, agent_key_import,
            (const struct agent_client *c, const char *name, const struct pl_type_row *type,
             const struct pl_import_key *material, bool exportable, uint32_t prior))
{
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, agent_key_delete, (const struct agent_client *c, struct agent_key *key))
{
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, agent_key_free_name, (const struct agent_client *c, struct agent_key *key))
{
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_hsm_key_delete_all, (struct pl_hsm_key * key)) { return PL_OK; }

FUZZ_DOUBLE(json_t *, agent_key_identity, (const struct agent_key *key))
{
    return json_string("id");
}

FUZZ_DOUBLE(pl_err, agent_catalog_find,
            (struct agent_matches * out, const struct agent_client *c, enum agent_index index,
             struct pl_span value))
{
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, agent_catalog_check_unused,
            (const struct agent *agent, enum agent_index index, struct pl_span value,
             const char *name))
{
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_hsm_start,
            (struct pl_hsm_key * key, const struct pl_hsm_call *call, void *done, void *arg))
{
    return PL_FAIL(NET_CANCELLED);
}

FUZZ_DOUBLE(pl_err, pl_hsm_describe,
            (struct pl_hsm_key * key, const struct pl_hsm_options *options,
             struct pl_hsm_result **out))
{
    *out = pl_result_new(PL_LIT("{\"min_version\":1,\"state\":\"active\",\"versions\":[{"
                                "\"created\":\"2026-01-01T00:00:00Z\",\"version\":1}]}"),
                         1);
    return PL_OK;
}

static const uint8_t zeros[4096];

FUZZ_DOUBLE(pl_err, pl_hsm_public_key,
            (struct pl_hsm_key * key, enum pl_hsm_format format,
             const struct pl_hsm_options *options, struct pl_hsm_result **out))
{
    *out = pl_result_new(pl_span(zeros, pl_hsm_row(key)->public_n), 1);
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_hsm_rotate,
            (struct pl_hsm_key * key, const struct pl_hsm_options *options,
             struct pl_hsm_result **out))
{
    *out = pl_result_new(PL_LIT(""), 2);
    return PL_OK;
}

/* Copying the arguments shows the sanitizers whether they are within bounds. */
static struct pl_hsm_result *perform(const struct agent_key *key, const struct pl_hsm_call *call)
{
    const struct pl_hsm_options *options = call->options ? call->options : &PL_HSM_OPTIONS();
    const struct pl_bytes arguments[] = {call->proof, options->context, options->iv, call->data};
    for (size_t i = 0; i < sizeof(arguments) / sizeof(*arguments); i++)
        put("argument", pl_span_of(arguments[i]));
    if (call->op == PL_HSM_SIGN)
        return pl_result_new(pl_span(zeros, key->type->signature_n), 1);
    const bool blob = call->op == PL_HSM_UNWRAP && call->data.n >= PL_BLOB_OVERHEAD;
    return pl_result_new(pl_span(call->data.p, call->data.n - (blob ? PL_BLOB_OVERHEAD : 0)), 1);
}

FUZZ_DOUBLE(pl_err, agent_call,
            (struct pl_hsm_result * *out, struct agent_client *c, struct agent_key *key,
             const struct pl_hsm_call *calls, size_t n))
{
    FUZZ_CHECK(n > 0 && n <= PL_HSM_BATCH_MAX);
    *out = n == 1 ? perform(key, calls) : pl_result_list(n);
    for (size_t i = 0; n > 1 && i < n; i++)
        (*out)->item[i] = perform(key, &calls[i]);
    return PL_OK;
}

/* ---- Records --------------------------------------------------------------------------------- */

static struct pl_crypto *crypto(void)
{
    static struct pl_crypto *c;
    FUZZ_CHECK(c || pl_crypto_new(&c) == PL_OK);
    return c;
}

void doubles_put_record(const char *path, struct pl_span rest)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(STORED_MAX);
    char name[PL_HSM_NAME_MAX + 1];
    FUZZ_CHECK(pl_kv_entry_name(name, crypto(), pl_span_str(path)) == PL_OK);
    pl_wr_u8(&payload, 1);
    pl_wr_vec(&payload, pl_span_str(path));
    pl_wr_bytes(&payload, rest);
    put(name, pl_wr_span(&payload));
}

void doubles_put_values(struct pl_span value) { put("value", value); }

FUZZ_DOUBLE(pl_err, pl_register_open,
            (struct pl_register * reg, struct pl_hsm *h, unsigned deadline_ms))
{
    *reg = (struct pl_register){.crypto = crypto(), .n = 1};
    return PL_OK;
}

FUZZ_DOUBLE(void, pl_register_close, (struct pl_register * reg)) {}

FUZZ_DOUBLE(pl_err, pl_register_read, (const struct pl_register *reg, struct pl_cell *cell))
{
    struct pl_value *v = &cell->value;
    pl_value_free(v);
    *v = (struct pl_value){.ballot = {1, 2}, .plain = pl_wr_heap(STORED_MAX)};
    pl_wr_bytes(&v->plain, get(cell->name));
    v->payload = pl_wr_span(&v->plain);
    v->removed = v->payload.n == 0;
    memcpy(v->name, cell->name, sizeof(v->name));
    cell->newest = cell->committed = true;
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_guarded_read,
            (struct pl_register * reg, struct pl_cell *cell, const struct pl_meanwhile *meanwhile))
{
    cell->value.ballot.serial = 0; /* so that the plain record is read */
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_register_swap,
            (const struct pl_register *reg, struct pl_cell *cell, const struct pl_value *next))
{
    put(cell->name, next->payload);
    return __wrap_pl_register_read(reg, cell);
}

FUZZ_DOUBLE(pl_err, pl_kv_list,
            (struct pl_hsm_result * *out, struct pl_kv *store, const char *prefix))
{
    *out = pl_result_list(0);
    return PL_OK;
}

/* Every record is plain, and every version has the value that was written last. */
FUZZ_DOUBLE(pl_err, pl_kv_change_beside,
            (struct pl_kv * store, const char *path, struct pl_bytes value, pl_kv_edit *edit,
             void *arg, const char *beside))
{
    static const struct pl_sealed sealed = {.method = PL_KV_SPLIT, .parts = 1};
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    struct pl_kv_entry *settings PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    PL_TRY(pl_kv_read(&entry, store, path));
    if (beside)
        PL_TRY(pl_kv_read(&settings, store, beside));
    entry->beside = settings;
    entry->adding = value.n ? &sealed : NULL;
    PL_TRY(edit(arg, entry));
    PL_REQUIRE(!entry->adding, CALL_ARGUMENT);
    if (value.n)
        put("value", pl_span_of(value));
    return pl_kv_entry_store(entry);
}

FUZZ_DOUBLE(pl_err, pl_unseal,
            (struct pl_wr * out, struct pl_hsm *h, const char *entry, const struct pl_sealed *s))
{
    PL_REQUIRE(get("value").n, NAME_UNKNOWN);
    pl_wr_bytes(out, get("value"));
    return pl_wr_end(out);
}
// NOLINTEND(misc-unused-parameters)
