/* Reading, writing and patching the values of secrets. */
#include "daemons/agent/kv/kv.h"
#include "private/cleanup.h"
#include "private/kv_settings.h"
#include "private/restore.h"

#include <poll.h>
#include <stdlib.h>
#include <string.h>

enum {
    DEFAULT_VERSIONS = 10,
    DEFAULT_LEASE_S = 768 * 3600,
    READ_ATTEMPTS = 16,
    PATCH_ATTEMPTS = 32,
    PATCH_PAUSE_MS = 20,
    OVERTAKEN_US = 60 * 1000000,
    RESTORE_SKIP = 1000000, /* version numbers */
};

#define CAS_MISMATCH "check-and-set parameter did not match the current version"

static json_t *describe(const struct kv_secret *s, const struct kv_version *v)
{
    json_auto_t *more = json_pack("{so sI}", "custom_metadata", kv_custom_json(s), "version",
                                  (json_int_t)v->number);
    json_auto_t *all = kv_version_json(v);
    return json_object_update(all, more) == 0 ? json_incref(all) : NULL;
}

/* ---- Restores -------------------------------------------------------------------------------- */

/* The time of a restore that came after the secret's newest version, and so may have lost later
 * ones; otherwise 0. */
static pl_err later_restore(int64_t *out_us, const struct kv_secret *s,
                            const struct pl_kv_entry *entry)
{
    const struct kv_version *newest = kv_version_find(s, s->current);
    int64_t restored_s = 0;
    PL_TRY(newest ? agent_sdk(pl_kv_renumber_time(&restored_s, entry)) : PL_OK);
    *out_us = newest && newest->created_us < restored_s * 1000000 ? restored_s * 1000000 : 0;
    return PL_OK;
}

/* Whether a restore has made the secret skip this number, or will at its next write. */
static bool is_skipped(const struct kv_secret *s, const struct pl_kv_entry *entry, uint32_t number)
{
    int64_t restored_us;
    for (size_t i = 1; i < s->versions; i++)
        if (s->version[i - 1].number < number && number < s->version[i].number)
            return s->version[i].number - s->version[i - 1].number > RESTORE_SKIP;
    return number > s->current && later_restore(&restored_us, s, entry) == PL_OK && restored_us;
}

/* RESTORE_LOST if a restore explains why the version or the whole secret is missing. */
static pl_err check_missing(const struct kv_secret *s, const struct pl_kv_entry *entry,
                            uint32_t number)
{
    PL_TRY(agent_sdk(pl_kv_check_lost(entry, s->exists ? number : 0, !s->exists)));
    return is_skipped(s, entry, number) ? agent_sdk(pl_kv_check_lost(entry, number, true)) : PL_OK;
}

static pl_err explain_unreadable(pl_err e, const struct pl_kv_entry *entry, uint32_t number)
{
    const pl_err lost = agent_sdk(e) == PL_OK ? PL_OK : pl_kv_check_lost(entry, number, false);
    return lost == PL_OK ? e : agent_sdk(lost);
}

/* ---- Reading --------------------------------------------------------------------------------- */

struct found {
    struct kv_secret secret;
    const struct kv_version *version; /* NULL: there is none */
    struct pl_hsm_result *value;      /* NULL unless that is readable */
};

static void found_free(struct found *f)
{
    kv_secret_free(&f->secret);
    pl_hsm_result_free(f->value);
    *f = (struct found){0};
}

/* Version 0 is the current one. Another agent may drop a value after its metadata has been read. */
static pl_err find(struct found *out, const struct kv_exchange *x, uint32_t number)
{
    for (unsigned attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
        struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
        found_free(out);
        PL_TRY(kv_secret_read_for(&out->secret, &entry, x, number));
        out->version = kv_version_find(&out->secret, number ? number : out->secret.current);
        if (!kv_version_is_readable(out->version))
            return out->version ? PL_OK : check_missing(&out->secret, entry, number);
        const pl_err e = pl_kv_value(&out->value, entry, out->version->number);
        if (e == PL_OK && !kv_value_is_valid(agent_result_span(out->value)))
            return agent_explain(PL_FAIL(RECORD_ALTERED),
                                 "another program has stored a value that is not a JSON object");
        if (pl_err_code(e) != PL_E_NAME_UNKNOWN)
            return explain_unreadable(e, entry, out->version->number);
    }
    return agent_explain(PL_FAIL(RECORD_FEW), "the secret changes faster than it can be read");
}

/* Vault takes a negative number for 0. */
static pl_err query_number(uint32_t *out, const char *text, const char *name)
{
    uint64_t n = 0;
    const bool negative = text && *text == '-';
    if (text && *text && pl_undecimal(&n, pl_span_str(text + negative)) != PL_OK)
        return TRANSIT_INVALID("%s must be an integer", name);
    *out = negative ? 0 : n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
    return PL_OK;
}

/* The lease only tells the client when to read the secret again. */
static uint32_t lease_of(struct pl_span value)
{
    const bool named = memmem(value.p, value.n, "\"ttl\"", strlen("\"ttl\"")) ||
                       memmem(value.p, value.n, "\"lease\"", strlen("\"lease\""));
    json_auto_t *data = named ? json_loadb((const char *)value.p, value.n,
                                           JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL)
                              : NULL;
    uint32_t lease_s = DEFAULT_LEASE_S;
    (void)!transit_duration(&lease_s, data, json_object_get(data, "lease") ? "lease" : "ttl");
    return lease_s;
}

pl_err kv_read_v1(struct kv_exchange *x)
{
    struct found f PL_CLEANUP(found_free) = {0};
    PL_TRY(find(&f, x, 0));
    x->status = f.value ? 0 : KV_NOT_FOUND;
    if (f.value) {
        pl_wr_bytes(&x->data, agent_result_span(f.value));
        x->lease_s = lease_of(agent_result_span(f.value));
    }
    return PL_OK;
}

static pl_err read_version(struct kv_exchange *x, bool subkeys)
{
    struct found f PL_CLEANUP(found_free) = {0};
    uint32_t number = 0, depth = 0;
    PL_TRY(query_number(&number, x->http->version, "version"));
    PL_TRY(query_number(&depth, x->http->depth, "depth"));
    PL_TRY(find(&f, x, number));
    x->status = f.value ? 0 : KV_NOT_FOUND;
    if (!f.version)
        return PL_OK;
    pl_wr_str(&x->data, subkeys ? "{\"subkeys\":" : "{\"data\":");
    if (f.value && subkeys)
        PL_TRY(kv_value_names(&x->data, agent_result_span(f.value), depth ? depth : UINT32_MAX));
    else
        pl_wr_bytes(&x->data, f.value ? agent_result_span(f.value) : PL_LIT("null"));
    pl_wr_str(&x->data, ",\"metadata\":");
    PL_TRY(kv_put(x, describe(&f.secret, f.version)));
    pl_wr_u8(&x->data, '}');
    return PL_OK;
}

pl_err kv_read(struct kv_exchange *x) { return read_version(x, false); }

pl_err kv_read_subkeys(struct kv_exchange *x) { return read_version(x, true); }

/* ---- Writing --------------------------------------------------------------------------------- */

struct write {
    const struct kv_exchange *x;
    struct kv_settings mount;
    bool has_cas;
    uint32_t cas;
    int64_t now_us;
    struct pl_wr data;             /* the value or the patch of the request */
    const struct kv_version *base; /* of a patch */
    bool overtaken;                /* that is no longer the current version */
    json_t *written;               /* the description of the new version */
};

static void write_free(struct write *w)
{
    pl_wr_free(&w->data);
    json_decref(w->written);
}

static pl_err check_cas(const struct write *w, const struct kv_secret *s)
{
    if (w->has_cas && w->cas != s->current)
        return TRANSIT_INVALID(CAS_MISMATCH);
    if (!w->has_cas && (w->mount.cas_required || s->settings.cas_required))
        return TRANSIT_INVALID("check-and-set parameter required for this call");
    return PL_OK;
}

pl_err kv_check_mount(const struct kv_exchange *x, const struct kv_secret *s)
{
    if (x->mount->kv_version == 1 && s->exists && !s->unversioned)
        return TRANSIT_INVALID("this secret has versions; serve its mount with --kv, or remove it "
                               "with `pleiad kv delete --all`");
    return PL_OK;
}

/* How many versions a write leaves. As in Vault, the larger of the two limits applies. Earlier
 * releases kept as many as possible in another policy's mount, and such a history is not cut. */
static size_t versions_kept(const struct kv_secret *s, const struct pl_kv_entry *entry,
                            const struct write *w)
{
    const uint32_t own = s->settings.max_versions, all = w->mount.max_versions;
    if (s->unversioned)
        return 1;
    if (own || all)
        return own > all ? own : all;
    const bool is_guest = pl_kv_beside_is_own(entry) || pl_kv_beside_is_foreign(entry);
    return is_guest && s->versions > DEFAULT_VERSIONS + 1 ? KV_VERSIONS_MAX : DEFAULT_VERSIONS;
}

static void drop_oldest(struct kv_secret *s, struct pl_kv_entry *entry, const struct write *w)
{
    const size_t kept = versions_kept(s, entry, w);
    if (s->versions < kept)
        return;
    const size_t gone = s->versions - kept;
    s->oldest = s->version[gone].number;
    s->versions -= gone;
    memmove(s->version, s->version + gone, s->versions * sizeof(*s->version));
    pl_kv_drop(entry, 1, s->oldest - 1);
}

/* The new version is never dated before the restore, or a slow clock would skip again. */
static pl_err skip_lost_numbers(struct kv_secret *s, const struct pl_kv_entry *entry)
{
    int64_t restored_us, restored_s;
    PL_TRY(agent_sdk(pl_kv_renumber_time(&restored_s, entry)));
    PL_TRY(later_restore(&restored_us, s, entry));
    if (restored_us && s->current < UINT32_MAX - 2 * RESTORE_SKIP)
        s->current += RESTORE_SKIP;
    if (s->updated_us < restored_s * 1000000)
        s->updated_us = restored_s * 1000000;
    return PL_OK;
}

static pl_err add_version(void *arg, struct kv_secret *s, struct pl_kv_entry *entry)
{
    struct write *w = arg;
    const struct kv_version *current = kv_version_find(s, s->current);
    w->overtaken =
        w->base && (!kv_version_is_readable(current) || current->number != w->base->number ||
                    current->created_us != w->base->created_us);
    if (w->overtaken)
        return TRANSIT_INVALID(CAS_MISMATCH);
    PL_TRY(kv_check_mount(w->x, s));
    PL_TRY(kv_settings_beside(&w->mount, entry));
    if (pl_kv_beside_is_foreign(entry))
        PL_TRY(kv_check_foreign_limits(&w->mount, s));
    PL_TRY(check_cas(w, s));
    /* An edit that is repeated on the same secret must describe the same version. */
    w->now_us = w->now_us ? w->now_us : kv_now_us();
    s->created_us = s->exists ? s->created_us : w->now_us;
    s->exists = true;
    s->unversioned = w->x->mount->kv_version == 1;
    const int64_t ahead_us = s->updated_us - w->now_us; /* another write has overtaken this one */
    s->updated_us = ahead_us >= 0 && ahead_us < OVERTAKEN_US ? s->updated_us + 1 : w->now_us;
    PL_TRY(skip_lost_numbers(s, entry));
    const struct kv_version v = {.number = ++s->current,
                                 .created_us = s->updated_us,
                                 .deleted_us = kv_deletion_us(s, &w->mount, s->updated_us)};
    PL_TRY(pl_kv_add(entry, v.number));
    s->version[s->versions++] = v;
    drop_oldest(s, entry, w);
    json_decref(w->written);
    w->written = describe(s, &v);
    PL_REQUIRE(w->written, NO_MEMORY);
    return PL_OK;
}

pl_err kv_write_v1(struct kv_exchange *x)
{
    struct write w PL_CLEANUP(write_free) = {.x = x, .data = pl_wr_heap(PL_KV_VALUE_MAX)};
    if (!json_object_size(x->body))
        return TRANSIT_INVALID("missing data fields");
    json_object_clear(x->body);
    PL_TRY(kv_value_of(&w.data, x->http->body, false));
    x->status = TRANSIT_NO_CONTENT;
    return kv_secret_change(x, pl_wr_span(&w.data), add_version, &w);
}

static pl_err read_request(struct write *w, struct kv_exchange *x)
{
    const json_t *data = json_object_get(x->body, "data");
    const json_t *options = json_object_get(x->body, "options");
    const json_t *cas = json_object_get(options, "cas");
    if (!json_is_object(data))
        return data && !json_is_null(data) ? TRANSIT_INVALID("data must be an object")
                                           : TRANSIT_INVALID("no data provided");
    if (options && !json_is_null(options) && !json_is_object(options))
        return TRANSIT_INVALID("options must be an object");
    w->has_cas = cas != NULL;
    PL_TRY(transit_number(&w->cas, options, "cas"));
    json_object_clear(x->body);
    return kv_value_of(&w->data, x->http->body, true);
}

pl_err kv_write(struct kv_exchange *x)
{
    struct write w PL_CLEANUP(write_free) = {.x = x, .data = pl_wr_heap(PL_KV_VALUE_MAX)};
    PL_TRY(read_request(&w, x));
    PL_TRY(kv_secret_change(x, pl_wr_span(&w.data), add_version, &w));
    return kv_put(x, json_incref(w.written));
}

static pl_err patch_current(struct write *w, struct kv_exchange *x)
{
    struct found f PL_CLEANUP(found_free) = {0};
    w->overtaken = false;
    PL_TRY(find(&f, x, 0));
    PL_TRY(f.secret.exists ? check_cas(w, &f.secret) : PL_OK);
    if (!f.value) {
        x->status = KV_NOT_FOUND;
        return f.version ? kv_put(x, describe(&f.secret, f.version)) : PL_OK;
    }
    struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KV_VALUE_MAX);
    PL_TRY(kv_value_patch(&value, agent_result_span(f.value), pl_wr_span(&w->data)));
    w->base = f.version;
    const pl_err e = kv_secret_change(x, pl_wr_span(&value), add_version, w);
    w->base = NULL;
    return e == PL_OK ? kv_put(x, json_incref(w->written)) : e;
}

pl_err kv_patch(struct kv_exchange *x)
{
    struct write w PL_CLEANUP(write_free) = {.x = x, .data = pl_wr_heap(PL_KV_VALUE_MAX)};
    PL_TRY(read_request(&w, x));
    PL_TRY(kv_mount_settings(&w.mount, x));
    for (unsigned attempt = 1; attempt <= PATCH_ATTEMPTS; attempt++) {
        uint16_t chance = 0;
        const pl_err e = patch_current(&w, x);
        if (!w.overtaken || e == PL_OK || pl_err_code(e) == PL_E_RECORD_OUTCOME)
            return e;
        (void)!pl_random(&chance, sizeof(chance));
        poll(NULL, 0, (int)(chance % (PATCH_PAUSE_MS * attempt)));
    }
    return agent_explain(PL_FAIL(RECORD_FEW), "other writers were always in the way");
}
