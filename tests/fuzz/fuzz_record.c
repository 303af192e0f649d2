/* The payload of a team's record, which any creator can choose. What is read and written again
 * reads as the same, and what remains of a creator's record has no file that the loop deletes by.
 */
#include "fuzz.h"

#include "client/records/register/abridged.h"
#include "client/records/register/kept_slots.h"
#include "client/records/kinds/kv_entry.h"
#include "client/records/kinds/kv_label.h"
#include "client/records/kinds/retirement.h"
#include "client/records/kinds/template.h"
#include "client/records/sync/internal.h"
#include "vault/team/auditable.h"

#include <string.h>

/* An application's secret keeps its retired shares. */
static bool is_applications(const struct pl_bundle *b)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    const struct pl_bundled *key = pl_bundle_file(b, PL_STORE_KEY);
    return key && pl_descriptor_read(&d, NULL, pl_wr_span(&key->bytes)) == PL_OK &&
           strncmp(d.m.name, "app.", strlen("app.")) == 0;
}

/* What a writer makes an auditor read: the entry about its change, and the label in that. */
static void read_change(struct pl_crypto *c, struct pl_span bytes)
{
    struct pl_kv_label label;
    struct pl_secret_change change;
    if (pl_kv_label_parse(&label, c, bytes) == PL_OK)
        FUZZ_CHECK(*label.path && pl_utf8_ok(pl_span_str(label.path)) &&
                   pl_kv_name_kind(pl_span_str(label.name)));
    if (!pl_entry_secret(&change, &(struct pl_entry){.kind = PL_ENTRY_SECRET, .body = bytes}))
        return;
    FUZZ_CHECK(change.label.n <= PL_LABEL_BYTES);
    FUZZ_CHECK(pl_kv_label_open(&label, &(struct pl_register){.crypto = c}, change.id,
                                change.label) != PL_OK ||
               *label.path);
}

/* The slots that a folder keeps of a listing. */
static void read_kept(struct pl_span bytes)
{
    enum { VAULTS = 2 };
    struct pl_kept_slots kept PL_CLEANUP(pl_kept_slots_free) = {0};
    struct pl_kept_slots again PL_CLEANUP(pl_kept_slots_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(bytes.n);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if (pl_abridged_read(&d, &(struct pl_abridged){0}, "name", bytes) == PL_OK)
        FUZZ_CHECK(d.m.k > 0 && d.m.k <= d.m.vaults.n);
    if (pl_kept_slots_read(&kept, bytes, VAULTS) != PL_OK)
        return;
    FUZZ_CHECK(pl_kept_slots_write(&text, &kept, NULL, VAULTS) == PL_OK);
    FUZZ_CHECK(pl_kept_slots_read(&again, pl_wr_span(&text), VAULTS) == PL_OK);
    FUZZ_CHECK(memcmp(kept.cursor, again.cursor, sizeof(kept.cursor)) == 0);
}

/* A guarded record of a KV secret or mount, under the name that its path requires. */
static void read_guarded_entry(struct pl_crypto *c, struct pl_span payload)
{
    struct pl_wr first PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_wr second PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_kv_entry entry = {.reg.crypto = c};
    struct pl_value v = {.policy = "kv", .payload = payload};
    struct pl_rd head = pl_rd(payload);
    pl_rd_u8(&head); /* the format */
    FUZZ_CHECK(pl_kv_entry_name(v.name, c, pl_rd_vec(&head, PL_KV_PATH_MAX)) == PL_OK);
    if (pl_kv_entry_parse(&entry, &v) == PL_OK) {
        FUZZ_CHECK(pl_kv_entry_write_as_read(&first, &entry) == PL_OK);
        v.payload = pl_wr_span(&first);
        FUZZ_CHECK(pl_kv_entry_parse(&entry, &v) == PL_OK);
        FUZZ_CHECK(pl_kv_entry_write_as_read(&second, &entry) == PL_OK);
        FUZZ_CHECK(pl_span_eq(pl_wr_span(&first), pl_wr_span(&second)));
    }
    pl_wr_free(&entry.metadata);
    free(entry.slots.at);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *c;
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_bundle again PL_CLEANUP(pl_bundle_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    FUZZ_CHECK(c || pl_crypto_new(&c) == PL_OK);
    if (size > PL_LIMIT_RECORD_BYTES)
        return 0;
    read_change(c, pl_span(data, size));
    read_kept(pl_span(data, size));
    read_guarded_entry(c, pl_span(data, size));
    FUZZ_CHECK(pl_bundle_parse(&b, c, pl_span(data, size)) == PL_OK);
    struct pl_tracked tracked;
    struct pl_template_memo memo;
    struct pl_retirement retirement;
    /* The loop must see no files in a memo. */
    if (pl_retirement_parse(&retirement, pl_span(data, size)))
        FUZZ_CHECK(b.n == 0 && pl_utf8_ok(pl_span_str(retirement.build)));
    if (pl_template_memo_parse(&memo, pl_span(data, size)))
        FUZZ_CHECK(b.n == 0 && pl_utf8_ok(memo.retired));
    if (pl_tracked_parse(&tracked, pl_span(data, size)))
        FUZZ_CHECK(b.n == 0 && pl_utf8_ok(tracked.label));
    FUZZ_CHECK(pl_bundle_write(&text, &b) == PL_OK);
    FUZZ_CHECK(pl_bundle_parse(&again, c, pl_wr_span(&text)) == PL_OK);
    FUZZ_CHECK(pl_bundle_equal(&b, &again) && b.version == again.version);
    FUZZ_CHECK(pl_bundle_distrust(&b, c, &again) == PL_OK);
    FUZZ_CHECK(!pl_bundle_file(&b, PL_STORE_NEXT));
    /* A former copy's descriptor stays only if the folder had it already. */
    FUZZ_CHECK(pl_bundle_distrust(&b, c, NULL) == PL_OK);
    for (size_t i = 0; i < b.n; i++) {
        const char *suffix = b.file[i].suffix;
        FUZZ_CHECK(pl_store_row(pl_store_kind_of(suffix))->recorded && !strchr(suffix, '/') &&
                   !strstr(suffix, "next") && !strstr(suffix, "removed") &&
                   (!strstr(suffix, "retired") || is_applications(&b)));
    }
    return 0;
}
