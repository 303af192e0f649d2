/* A waiting request, as its records or as a file. The input is a letter, the signed roster that is
 * in force, and then either the head and the body or the file, with a line `--` between them. */
#include "fuzz.h"

#include "client/requests/request.h"
#include "client/team/team.h"

static const int64_t seeds_written_s = 1798622100;
static const struct pl_team team;
static struct pl_crypto *crypto;
static struct pl_roster *roster;

FUZZ_DOUBLE(pl_err, pl_clock_wall, (int64_t *out_s))
{
    *out_s = seeds_written_s;
    return PL_OK;
}

FUZZ_DOUBLE(const struct pl_roster *, pl_anchor_roster, (const struct pl_anchor *anchor))
{
    (void)anchor;
    return roster;
}

/* The real function also reads the team's folder, and may call the vaults. */
FUZZ_DOUBLE(pl_err, pl_team_check, (const struct pl_team *unused, struct pl_approval *request))
{
    (void)unused;
    return pl_approval_use_roster(request, roster);
}

/* A request that was accepted is still the same after it has been written to a file and read. */
static void check_accepted(const struct pl_waiting *w)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_WAITING_FILE_BYTES);
    struct pl_waiting *again PL_CLEANUP(pl_waiting_cleanup) = NULL;
    FUZZ_CHECK(w->items > 0 && w->items == w->info.keys + (pl_waiting_roster(w) != NULL));
    FUZZ_CHECK(pl_waiting_write(&file, w) == PL_OK);
    FUZZ_CHECK(pl_waiting_open(&again, &team, pl_wr_span(&file)) == PL_OK);
    FUZZ_CHECK(pl_waiting_is_same(w, again) && strcmp(w->info.code, again->info.code) == 0);
    FUZZ_CHECK(pl_waiting_missing(w) == pl_waiting_missing(again));
}

/* Nothing of a forged manifest is shown, and a genuine one names a member. */
static void check_manifest(const struct pl_waiting *w)
{
    if (pl_err_code(w->info.error) == PL_E_APPROVAL_FILE)
        FUZZ_CHECK(!*w->info.code && !*w->info.op && !*w->info.requester);
    else
        FUZZ_CHECK(pl_roster_by_key(roster, w->manifest.signer) && *w->info.requester);
    FUZZ_CHECK((w->info.error == PL_OK) == !*w->info.cause);
}

static void read_records(struct pl_span rest)
{
    struct pl_waiting *w PL_CLEANUP(pl_waiting_cleanup) = NULL;
    const struct pl_request_head head = pl_request_head_parse(fuzz_until(&rest, PL_LIT("\n--\n")));
    uint8_t digest[PL_SHA256_BYTES];
    FUZZ_CHECK(pl_waiting_new(&w) == PL_OK && pl_waiting_take_head(w, roster, &head) == PL_OK);
    check_manifest(w);
    if (w->info.error != PL_OK)
        return;
    /* A hostile requester can sign the digest of any body. */
    FUZZ_CHECK(pl_sha256_one(crypto, digest, rest) == PL_OK);
    const bool is_signed = memcmp(w->manifest.body_sha256, digest, sizeof(digest)) == 0;
    memcpy(w->manifest.body_sha256, digest, sizeof(digest));
    pl_wr_bytes(&w->body, rest);
    if (pl_waiting_take_body(w, &team) == PL_OK && is_signed)
        check_accepted(w);
}

static void read_file(struct pl_span rest)
{
    struct pl_waiting *w PL_CLEANUP(pl_waiting_cleanup) = NULL;
    const pl_err e = pl_waiting_open(&w, &team, rest);
    FUZZ_CHECK((e == PL_OK) == (w != NULL));
    if (w)
        check_accepted(w);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!crypto)
        FUZZ_CHECK(pl_crypto_new(&crypto) == PL_OK);
    if (!size)
        return 0;
    struct pl_span rest = pl_span(data + 1, size - 1);
    struct pl_roster *in_force PL_CLEANUP(pl_roster_cleanup) = NULL;
    if (pl_roster_load(&in_force, crypto, fuzz_until(&rest, PL_LIT("\n--\n")), NULL) != PL_OK)
        return 0;
    roster = in_force;
    (data[0] == 'f' ? read_file : read_records)(rest);
    roster = NULL;
    return 0;
}
