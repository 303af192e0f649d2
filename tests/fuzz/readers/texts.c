#include "readers.h"

#include "platform/http.c"          // NOLINT(bugprone-suspicious-include)
#include "tools/openpgp/commands.c" // NOLINT(bugprone-suspicious-include)
#include "tools/profile_review.c"   // NOLINT(bugprone-suspicious-include)

#include <sys/mman.h>

/* ---- OpenPGP clear text ---------------------------------------------------------------------- */

FUZZ_DOUBLE(int, mkostemp64, (char *path, int flags))
{
    (void)flags;
    *path = '\0'; /* nothing is left to remove */
    return memfd_create("text", MFD_CLOEXEC);
}

/* What a verifier hashes of the printed message (RFC 9580 section 7.2). */
static void put_signed_text(struct pl_wr *out, struct pl_span printed)
{
    (void)fuzz_until(&printed, PL_LIT("\n\n"));
    FUZZ_CHECK(printed.n && printed.p[printed.n - 1] == '\n');
    while (printed.n) {
        struct pl_span line = fuzz_until(&printed, PL_LIT("\n"));
        if (line.n && line.p[0] == '-') {
            FUZZ_CHECK(line.n > 2 && line.p[1] == ' ');
            line = pl_span_sub(line, 2, line.n - 2);
        }
        FUZZ_CHECK(!line.n || !strchr(" \t\r", line.p[line.n - 1]));
        pl_wr_bytes(out, line);
        pl_wr_str(out, printed.n ? "\r\n" : "");
    }
}

static void check_printed(struct tool_use *u)
{
    const size_t n = (size_t)ftell(u->clear_text);
    struct pl_wr printed PL_CLEANUP(pl_wr_free) = pl_wr_heap(n);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * n);
    uint8_t digest[PL_SHA512_BYTES], expected[PL_SHA512_BYTES], *room = pl_wr_take(&printed, n);
    FUZZ_CHECK(room && pread(fileno(u->clear_text), room, n, 0) == (ssize_t)n);
    put_signed_text(&text, pl_wr_span(&printed));
    FUZZ_CHECK(pl_hash_final(u->openpgp.hash, digest) == PL_OK);
    FUZZ_CHECK(pl_sha2_once(expected, PL_SHA256_BYTES, pl_wr_span(&text)) == PL_OK);
    FUZZ_CHECK(memcmp(digest, expected, PL_SHA256_BYTES) == 0);
}

/* The digest is that of the text that is printed. */
void fuzz_read_clear_text(struct pl_span text)
{
    struct tool_use u = {.openpgp.digest_n = PL_SHA256_BYTES};
    char *copy = fuzz_string(text);
    FILE *in = fmemopen(copy, text.n, "r");
    FUZZ_CHECK(in && pl_sha2_new(&u.openpgp.hash, PL_SHA256_BYTES) == PL_OK);
    const pl_err e = hash_text(&u, in);
    if (e == PL_OK)
        check_printed(&u);
    else
        FUZZ_CHECK(strlen(copy) < text.n || text.n > LINE_MAX_BYTES);
    fclose(u.clear_text);
    fclose(in);
    pl_hash_free(u.openpgp.hash);
    free(copy);
}

/* ---- The review of a profile ----------------------------------------------------------------- */

void fuzz_read_sentences(struct pl_span in)
{
    enum { SENTENCES_MAX = 64 }; /* each is sought in the whole text */
    const struct pl_span app = fuzz_until(&in, PL_LIT("\n--\n"));
    const struct pl_span policy = fuzz_until(&in, PL_LIT("\n--\n"));
    struct pl_span rest = in;
    for (size_t i = 0; rest.n && i < SENTENCES_MAX; i++) {
        const size_t before = rest.n;
        const struct pl_span s = next_sentence(&rest);
        FUZZ_CHECK(rest.n < before && !pl_span_contains(s, "\n") && has_sentence(in, s));
        FUZZ_CHECK(!speaks_of(s, "apps/", app) || pl_span_contains(s, "apps/"));
        FUZZ_CHECK(!profile_of_app(s, policy, app) || pl_span_contains(s, " Profile "));
    }
}

/* ---- A header from a vendor's service -------------------------------------------------------- */

void fuzz_read_header(struct pl_span line)
{
    struct pl_wr value PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
    const struct pl_http_call call = {.header_name = "Issuer-Chain", .header = &value};
    struct pl_http h = {.call = &call};
    const size_t taken = on_header((char *)(uintptr_t)line.p, 1, line.n, &h);
    FUZZ_CHECK(taken == (value.bad ? 0 : line.n));
    FUZZ_CHECK(!value.n || (value.p[0] != ' ' && value.p[value.n - 1] != '\n'));
}
