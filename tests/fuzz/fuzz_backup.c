/* A vault's file of a backup, or else the plaintext of a batch under a key of zeros. Pages join a
 * chain only in order, and reading an item always makes progress. */
#include "fuzz.h"

#include "vault/backup/backup.h"

#include <string.h>

static struct pl_span next_line(struct pl_span *text)
{
    const uint8_t *end = memchr(text->p, '\n', text->n);
    const size_t n = end ? (size_t)(end - text->p) : text->n, taken = n + (end != NULL);
    const struct pl_span line = pl_span(text->p, n);
    *text = pl_span_sub(*text, taken, text->n - taken);
    return line;
}

/* Only the last page makes a receipt. */
static void check_receipt(struct pl_crypto *crypto, const struct pl_parts *parts,
                          const struct pl_page *page)
{
    const struct pl_env env = {.crypto = crypto, .self = &parts->self};
    const struct pl_api_backup_receipt m = {.header = page->header, .parts = parts->text};
    struct pl_peer peer = {.has_key = true};
    struct pl_stored_backup stored;
    memcpy(peer.spki_sha256, page->m.caller, sizeof(peer.spki_sha256));
    if (pl_backup_receipt_read(&stored, &env, &peer, &m) == PL_OK)
        FUZZ_CHECK(page->m.last && stored.log_size == parts->m.log_size);
}

static void read_file(struct pl_crypto *crypto, struct pl_span text)
{
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    struct pl_page_chain chain = {0};
    if (pl_parts_load(&parts, crypto, next_line(&text)) != PL_OK ||
        !pl_parts_are_backup(&parts, parts.m.team))
        return;
    while (text.n) {
        struct pl_page page PL_CLEANUP(pl_page_free) = {0};
        struct pl_page header;
        if (pl_page_load(&page, crypto, &parts, next_line(&text)) != PL_OK)
            continue;
        FUZZ_CHECK(pl_page_header_read(&header, crypto, &parts.self, page.header) == PL_OK);
        FUZZ_CHECK(memcmp(header.sha256, page.sha256, sizeof(page.sha256)) == 0);
        check_receipt(crypto, &parts, &page);
        if (pl_page_chain_add(&chain, &page) == PL_OK)
            FUZZ_CHECK(chain.pages == page.m.number && pl_page_chain_add(&chain, &page) != PL_OK);
    }
}

static void read_items(struct pl_crypto *crypto, struct pl_span plain)
{
    static alignas(max_align_t) uint8_t memory[PL_TURN_SECRETS];
    static struct pl_restore_secrets secrets;
    static const struct pl_vault_keys keys;
    struct pl_arena arena = pl_arena(memory, sizeof(memory));
    const struct pl_env env = {.crypto = crypto, .keys = &keys, .secrets = &arena};
    struct pl_restoring r PL_CLEANUP(pl_restoring_free) = {.secrets = &secrets,
                                                           .unread = pl_rd(plain)};
    for (size_t left = plain.n; left && pl_restore_prepare(&r, &env) == PL_OK;) {
        FUZZ_CHECK(r.item && pl_rd_left(&r.unread) < left && pl_arena_mark(&arena) == 0);
        left = pl_rd_left(&r.unread);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct pl_crypto *crypto;
    if (!crypto)
        FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
    (size && data[0] == '{' ? read_file : read_items)(crypto, pl_span(data, size));
    return 0;
}
