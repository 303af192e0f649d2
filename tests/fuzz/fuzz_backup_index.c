/* The head of a backup's index, whose checksum is made to fit, and the same bytes as its items and
 * as a ledger and as saved secrets. They are also read as the other things that a maintainer
 * stores: a file of the audit archive, and the records of vaults that leave and of data owners'
 * keys. Last, they are read as the position of a disk's wanted state. */
#include "fuzz.h"

#include "client/admin/archive.h"
#include "client/backup/backup.h"
#include "client/backup/position.h"
#include "client/records/kinds/owners.h"
#include "client/records/register/register.h"

#include <stdlib.h>
#include <string.h>

enum { CHECKED_BYTES = 127 };

static void read_head(struct pl_span input)
{
    static struct pl_backup_set set;
    struct pl_index_head head;
    uint8_t bytes[CHECKED_BYTES + PL_SHA256_BYTES];
    if (!set.crypto)
        FUZZ_CHECK(pl_crypto_new(&set.crypto) == PL_OK);
    FUZZ_CHECK(pl_index_parse_head(&head, &set, input) != PL_OK || head.vaults);
    if (input.n < CHECKED_BYTES)
        return;
    memcpy(bytes, input.p, CHECKED_BYTES);
    FUZZ_CHECK(pl_sha256_one(set.crypto, bytes + CHECKED_BYTES, pl_span(bytes, CHECKED_BYTES)) ==
               PL_OK);
    FUZZ_CHECK(pl_index_parse_head(&head, &set, PL_ARR(bytes)) != PL_OK || head.vaults);
}

static void read_items(struct pl_span input)
{
    struct pl_index *index PL_CLEANUP(pl_index_free) = calloc(1, sizeof(*index));
    FUZZ_CHECK(index);
    index->plain = pl_wr_heap(sizeof(index->contents) + input.n);
    pl_wr_zeros(&index->plain, sizeof(index->contents));
    pl_wr_bytes(&index->plain, input);
    if (pl_index_parse(index) != PL_OK)
        return;
    for (size_t i = 0; i < index->shown.items; i++) {
        const struct pl_backup_item *item = index->shown.item[i];
        FUZZ_CHECK(strlen(item->name) + strlen(item->record) < input.n);
        FUZZ_CHECK(item->item_class < PL_ITEM_CLASSES && item->lack <= PL_LACK_CHANGING);
    }
}

static void read_ledger(struct pl_span input)
{
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(input.n + 1);
    struct pl_saved_material m;
    struct pl_rd r = pl_rd(input);
    while (pl_ledger_next(&m, &r))
        pl_ledger_add(&again, &m);
    pl_ledger_end(&again);
    FUZZ_CHECK(r.bad || pl_wr_end(&again) == PL_OK);
}

static void read_secrets(struct pl_span input)
{
    struct pl_value v;
    FUZZ_CHECK(pl_secrets_find(&v, input, "kv") != PL_OK ||
               (strcmp(v.name, "kv") == 0 && *v.policy && v.payload.n < input.n));
}

static void read_archive(struct pl_span input)
{
    static struct pl_archive_segment s;
    static struct pl_departures d;
    FUZZ_CHECK(pl_archive_segment_parse(&s, input) != PL_OK ||
               (s.head.from <= s.head.next && s.head.entries <= s.lines.n));
    FUZZ_CHECK(pl_departures_parse(&d, (struct pl_bytes){input.p, input.n}) || d.n == 0);
}

static void read_owners(struct pl_span input)
{
    struct pl_rd rows = pl_owners_rows(input);
    for (struct pl_owners_row row; pl_owners_row_parse(&row, &rows);)
        FUZZ_CHECK(row.keys && row.samples.n && row.application.n <= PL_POLICY_NAME);
}

static void read_position(struct pl_span input)
{
    static struct pl_position p;
    FUZZ_CHECK(!pl_position_parse(&p, input) || input.n == (p.n + 1) * (PL_ID_BYTES + 8));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    read_head(pl_span(data, size));
    read_items(pl_span(data, size));
    read_ledger(pl_span(data, size));
    read_secrets(pl_span(data, size));
    read_archive(pl_span(data, size));
    read_owners(pl_span(data, size));
    read_position(pl_span(data, size));
    return 0;
}
