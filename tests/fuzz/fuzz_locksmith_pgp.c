/* OpenPGP armor, packet boundaries, pruning, key id rewriting and the shardfile's structure. */
#include "fuzz.h"

#include "integrations/locksmith/locksmith.h"

static const struct pl_pgp_key_id key = {{1, 2, 3, 4, 5, 6, 7, 8}, 18};

/* Rewriting keeps a message a message, and hiding its recipients twice changes nothing more. */
static void rewrite_message(struct pl_span message)
{
    struct pl_wr hidden PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * message.n + 64);
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * message.n + 64);
    struct pl_wr named PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * message.n + 64);
    FUZZ_CHECK(pl_pgp_hide_recipients(&hidden, message) == PL_OK);
    FUZZ_CHECK(pl_pgp_hide_recipients(&again, pl_wr_span(&hidden)) == PL_OK);
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&hidden), pl_wr_span(&again)));
    if (pl_pgp_name_recipients(&named, pl_wr_span(&hidden), &key, 1, 1) == PL_OK)
        FUZZ_CHECK(named.n <= hidden.n);
}

/* Replacing the unhashed issuer keeps the signed time. */
static void rewrite_signature(struct pl_span signature)
{
    struct pl_wr copy PL_CLEANUP(pl_wr_free) = pl_wr_heap(signature.n + 64);
    struct pl_pgp_issuer before, after;
    if (pl_pgp_issuer(&before, signature) != PL_OK)
        return;
    FUZZ_CHECK(pl_pgp_set_issuer(&copy, signature, &key) == PL_OK);
    FUZZ_CHECK(pl_pgp_issuer(&after, pl_wr_span(&copy)) == PL_OK);
    FUZZ_CHECK(after.created_s == before.created_s);
}

/* In place of librnp, which cannot read a packet that ends with a question mark. */
static bool is_readable(struct pl_span primary, struct pl_span packet)
{
    (void)primary;
    return packet.p[packet.n - 1] != '?';
}

/* What pruning leaves is one certificate, and has no unsupported subkey. */
static void prune(struct pl_span cert)
{
    struct pl_wr once PL_CLEANUP(pl_wr_free) = {0}, twice PL_CLEANUP(pl_wr_free) = {0};
    struct pl_span found;
    size_t unsupported;
    FUZZ_CHECK(pl_pgp_find_cert(&found, cert, "none") == PL_OK && !found.n);
    if (pl_pgp_prune(&once, &unsupported, cert, is_readable) != PL_OK)
        return;
    FUZZ_CHECK(once.n > 0 && once.n <= cert.n);
    FUZZ_CHECK(pl_pgp_prune(&twice, &unsupported, pl_wr_span(&once), is_readable) == PL_OK);
    FUZZ_CHECK(unsupported == 0 && twice.n <= once.n);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_wr binary PL_CLEANUP(pl_wr_free) = {0};
    struct pl_ls_shardfile shardfile PL_CLEANUP(pl_ls_shardfile_free) = {0};
    struct pl_span in = pl_span(data, size), part;
    size_t threshold = 0;
    if (pl_ls_shardfile_metadata(&threshold, &part, in) == PL_OK)
        FUZZ_CHECK(threshold >= 1 && part.n + 2 <= size);
    if (pl_ls_shardfile_parse(&shardfile, in) == PL_OK) {
        FUZZ_CHECK(shardfile.messages >= 1 && shardfile.threshold < shardfile.messages);
        for (size_t i = 0; i < shardfile.messages; i++)
            rewrite_message(shardfile.message[i]);
    }
    if (pl_pgp_dearmor(&binary, in) != PL_OK)
        return 0;
    FUZZ_CHECK(binary.n > 0 && binary.n <= size);
    rewrite_signature(pl_wr_span(&binary));
    for (struct pl_span rest = pl_wr_span(&binary); pl_pgp_next_cert(&part, &rest) == PL_OK;) {
        FUZZ_CHECK(part.n > 0 && part.p + part.n == rest.p);
        prune(part);
    }
    return 0;
}
