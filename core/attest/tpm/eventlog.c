#include "attest/tpm/eventlog.h"

#include <string.h>

enum { EV_NO_ACTION = 3 };

static const struct hash {
    uint16_t alg, bytes;
    pl_err (*run)(struct pl_crypto *c, uint8_t *out, const struct pl_span *parts, size_t n);
} hashes[] = {
    {PL_TPM_SHA1, PL_SHA1_BYTES, pl_insecure_sha1},
    {PL_TPM_SHA256, PL_SHA256_BYTES, pl_sha256},
    {PL_TPM_SHA384, PL_SHA384_BYTES, pl_sha384},
    {PL_TPM_SHA512, PL_SHA512_BYTES, pl_sha512},
};

static const struct hash *hash_of(uint16_t alg)
{
    for (size_t i = 0; i < sizeof(hashes) / sizeof(*hashes); i++)
        if (hashes[i].alg == alg)
            return &hashes[i];
    return NULL;
}

size_t pl_tpm_hash_bytes(uint16_t alg)
{
    const struct hash *hash = hash_of(alg);
    return hash ? hash->bytes : 0;
}

pl_err pl_tpm_hash(struct pl_crypto *c, uint16_t alg, uint8_t *out, const struct pl_span *parts,
                   size_t n)
{
    const struct hash *hash = hash_of(alg);
    PL_REQUIRE(hash, TPM_ALGORITHM);
    return hash->run(c, out, parts, n);
}

/* The position of `alg` among the announced banks; log->banks when it is not announced. */
static unsigned bank_index(const struct pl_eventlog *log, uint16_t alg)
{
    unsigned i = 0;
    while (i < log->banks && log->announced[i].alg != alg)
        i++;
    return i;
}

/* TPML_DIGEST_VALUES: returns the digest of the log's bank, or an empty span. */
static struct pl_span read_digests(struct pl_eventlog *log)
{
    struct pl_rd *r = &log->rest;
    struct pl_span wanted = {0};
    unsigned seen = 0;
    for (uint32_t left = pl_rd_le32(r); left > 0 && !r->bad; left--) {
        const uint16_t alg = pl_rd_le16(r);
        const unsigned i = bank_index(log, alg);
        r->bad |= i == log->banks || seen >> i & 1;
        if (r->bad)
            break;
        seen |= 1u << i;
        const struct pl_span digest = pl_rd_bytes(r, log->announced[i].bytes);
        if (alg == log->bank)
            wanted = digest;
    }
    return wanted;
}

static void read_event(struct pl_eventlog *log, struct pl_event *out)
{
    struct pl_rd *r = &log->rest;
    out->index = pl_rd_le32(r);
    out->type = pl_rd_le32(r);
    out->digest = log->banks ? read_digests(log) : pl_rd_bytes(r, PL_SHA1_BYTES);
    out->data = pl_rd_bytes(r, pl_rd_le32(r));
}

/* TCG_EfiSpecIdEvent. */
static pl_err read_header(struct pl_eventlog *log, struct pl_span data)
{
    struct pl_rd r = pl_rd(data);
    pl_rd_bytes(&r, 16 + 4 + 4); /* signature, platform class, version and UINTN size */
    const uint32_t banks = pl_rd_le32(&r);
    PL_REQUIRE(banks > 0 && banks <= PL_EVENTLOG_BANKS_MAX, EVENTLOG_FORMAT);
    for (; log->banks < banks; log->banks++) {
        const uint16_t alg = pl_rd_le16(&r), bytes = pl_rd_le16(&r);
        const size_t known = pl_tpm_hash_bytes(alg);
        PL_REQUIRE(bank_index(log, alg) == log->banks && (known == 0 || known == bytes),
                   EVENTLOG_FORMAT);
        log->announced[log->banks].alg = alg;
        log->announced[log->banks].bytes = bytes;
    }
    pl_rd_bytes(&r, pl_rd_u8(&r)); /* vendor information */
    PL_REQUIRE(!r.bad, EVENTLOG_FORMAT);
    PL_REQUIRE(bank_index(log, log->bank) < log->banks, EVENTLOG_BANK);
    return PL_OK;
}

pl_err pl_eventlog_open(struct pl_eventlog *out, struct pl_span log, uint16_t bank)
{
    struct pl_event first;
    *out = (struct pl_eventlog){.rest = pl_rd(log), .bank = bank, .error = PL_OK};
    PL_REQUIRE(log.n <= PL_EVENTLOG_MAX, EVENTLOG_SIZE);
    PL_REQUIRE(pl_tpm_hash_bytes(bank) > 0, EVENTLOG_BANK);
    read_event(out, &first);
    PL_REQUIRE(!out->rest.bad, EVENTLOG_FORMAT);
    if (first.type == EV_NO_ACTION && pl_span_has_prefix(first.data, PL_LIT("Spec ID Event03\0")))
        return read_header(out, first.data);
    PL_REQUIRE(bank == PL_TPM_SHA1, EVENTLOG_BANK);
    out->rest = pl_rd(log);
    return PL_OK;
}

/* Firmware exposes its whole buffer, of which the unused part is all 0xff or all zero. */
static bool only_padding(const struct pl_rd *r)
{
    for (const uint8_t *p = r->p; p != r->end; p++)
        if (*p != *r->p || (*p != 0 && *p != 0xff))
            return false;
    return true;
}

static pl_err next(struct pl_eventlog *log, struct pl_event *out)
{
    PL_REQUIRE(log->events < PL_EVENTLOG_EVENTS_MAX, EVENTLOG_SIZE);
    read_event(log, out);
    PL_REQUIRE(!log->rest.bad, EVENTLOG_FORMAT);
    if (out->type != EV_NO_ACTION) {
        PL_REQUIRE(out->index < PL_TPM_PCRS, EVENTLOG_FORMAT);
        PL_REQUIRE(out->digest.n > 0, EVENTLOG_BANK);
    }
    log->events++;
    return PL_OK;
}

bool pl_eventlog_next(struct pl_eventlog *log, struct pl_event *out)
{
    if (log->error != PL_OK || only_padding(&log->rest))
        return false;
    log->error = next(log, out);
    return log->error == PL_OK;
}

/* A StartupLocality event sets the last byte of PCR 0, and must precede every extension of it. */
static pl_err startup_locality(struct pl_replay *replay, const struct pl_event *event, size_t bytes)
{
    const struct pl_span mark = PL_LIT("StartupLocality\0");
    if (event->index != 0 || !pl_span_has_prefix(event->data, mark))
        return PL_OK;
    PL_REQUIRE(event->data.n == mark.n + 1 && !(replay->extended & 1), EVENTLOG_FORMAT);
    replay->value[0][bytes - 1] = event->data.p[mark.n];
    return PL_OK;
}

pl_err pl_eventlog_replay(struct pl_crypto *c, struct pl_replay *out, struct pl_span log,
                          uint16_t bank)
{
    const size_t bytes = pl_tpm_hash_bytes(bank);
    struct pl_eventlog reader;
    struct pl_event event;
    *out = (struct pl_replay){0};
    PL_TRY(pl_eventlog_open(&reader, log, bank));
    while (pl_eventlog_next(&reader, &event)) {
        if (event.type == EV_NO_ACTION) {
            PL_TRY(startup_locality(out, &event, bytes));
            continue;
        }
        const struct pl_span parts[] = {pl_span(out->value[event.index], bytes), event.digest};
        PL_TRY(pl_tpm_hash(c, bank, out->value[event.index], parts, 2));
        out->extended |= 1u << event.index;
    }
    out->events = reader.events;
    return reader.error;
}
