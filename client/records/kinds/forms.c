#include "client/records/kinds/forms.h"
#include "client/base/common.h"
#include "client/internal.h"
#include "platform/input/input.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <stdlib.h>
#include <string.h>

/* ---- The agent's files ----------------------------------------------------------------------- */

static bool is_certificate(struct pl_span der)
{
    const uint8_t *end = der.p;
    X509 *certificate = d2i_X509(NULL, &end, (long)der.n);
    const bool is_whole = certificate && end == der.p + der.n;
    X509_free(certificate);
    ERR_clear_error();
    return is_whole;
}

static bool is_chain(struct pl_wr *file)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(file->max);
    if (!file->n || !pl_wr_take(&der, file->n))
        return false;
    pl_input_pem(file, "CERTIFICATE");
    struct pl_span rest = pl_wr_span(file);
    do {
        size_t n = 0;
        if (pl_unpem(der.p, der.n, &n, &rest, "CERTIFICATE") != PL_OK ||
            !is_certificate(pl_span(der.p, n)))
            return false;
    } while (rest.n);
    return true;
}

static bool is_hex(struct pl_span text)
{
    uint8_t byte;
    for (size_t at = 0; at + 2 <= text.n; at += 2)
        if (pl_unhex(&byte, 1, pl_span_sub(text, at, 2)) != PL_OK)
            return false;
    return text.n > 0 && text.n % 2 == 0;
}

static bool is_id(struct pl_wr *file) { return is_hex(pl_trimmed(pl_wr_span(file))); }

static bool is_object(struct pl_wr *file)
{
    const struct pl_span text = pl_trimmed(pl_wr_span(file));
    return text.n && *text.p == '{' && pl_input_json_check_wide(text, "") == PL_OK;
}

static bool has_labels(struct pl_wr *file)
{
    const struct pl_span text = pl_wr_span(file), newer = pl_json_member(text, "labels2");
    const struct pl_span list = newer.n ? newer : pl_json_member(text, "labels");
    return is_object(file) && list.n > 2 && *list.p == '[';
}

/* ---- Journals and descriptors ---------------------------------------------------------------- */

#define MAGIC "pleiad-replicate-1 "
enum {
    ID_DIGITS = 2 * PL_ID_BYTES,
    MOVE_BYTES = 2 * ID_DIGITS + 2,
    CREATING_AT = sizeof(MAGIC) - 1,
    REPLICAS_AT = CREATING_AT + 2,
    TARGET_AT = REPLICAS_AT + 3,
    REPLICATE_BYTES = TARGET_AT + ID_DIGITS + 1,
};

pl_err pl_hand_over_journal_parse(struct pl_api_wanted *m, struct pl_span text)
{
    PL_REQUIRE(text.n == MOVE_BYTES, JOURNAL_FORM);
    PL_TRY(pl_unhex(m->leaving, PL_ID_BYTES, pl_span(text.p, ID_DIGITS)));
    m->moves = m->has_leaving = m->has_incoming = true;
    return pl_unhex(m->incoming, PL_ID_BYTES, pl_span_sub(text, ID_DIGITS + 1, ID_DIGITS));
}

pl_err pl_replicate_journal_parse(struct pl_api_wanted *m, struct pl_span text)
{
    char replicas[3] = "";
    if (text.n == 0) /* it was only a lock */
        return PL_OK;
    PL_REQUIRE(text.n == REPLICATE_BYTES && memcmp(text.p, MAGIC, CREATING_AT) == 0, JOURNAL_FORM);
    memcpy(replicas, text.p + REPLICAS_AT, 2);
    m->creating = text.p[CREATING_AT] == '1';
    m->copies = strtoul(replicas, NULL, 10);
    PL_REQUIRE(m->copies <= PL_HSM_REPLICAS_MAX, JOURNAL_FORM);
    PL_TRY(pl_unhex(m->incoming, PL_ID_BYTES, pl_span_sub(text, TARGET_AT, ID_DIGITS)));
    m->has_incoming = !pl_span_zero(PL_ARR(m->incoming));
    return PL_OK;
}

static bool is_change(struct pl_wr *file)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {};
    struct pl_api_change_journal m;
    pl_input_canonical(file);
    return pl_parse(&memory, PL_API_change_journal, &m, pl_wr_span(file)) == PL_OK;
}

static bool is_wanted(struct pl_wr *file)
{
    struct pl_parsed outer PL_CLEANUP(pl_parsed_free) = {};
    struct pl_parsed inner PL_CLEANUP(pl_parsed_free) = {};
    struct pl_api_wanted_file m;
    struct pl_api_wanted wanted;
    pl_input_canonical(file);
    return pl_parse(&outer, PL_API_wanted_file, &m, pl_wr_span(file)) == PL_OK &&
           pl_parse(&inner, PL_API_wanted, &wanted, m.wanted) == PL_OK;
}

static bool is_hand_over(struct pl_wr *file)
{
    return pl_hand_over_journal_parse(&(struct pl_api_wanted){}, pl_wr_span(file)) == PL_OK;
}

static bool is_replication(struct pl_wr *file)
{
    return pl_replicate_journal_parse(&(struct pl_api_wanted){}, pl_wr_span(file)) == PL_OK;
}

static bool is_descriptor(struct pl_wr *file)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {};
    return pl_descriptor_read(&d, NULL, pl_wr_span(file)) == PL_OK;
}

/* ---- The table ------------------------------------------------------------------------------- */

static const struct {
    bool (*parses)(struct pl_wr *file);
    bool is_edited; /* by people, so its reader takes a byte order mark and CRLF */
} forms[PL_STORE_KINDS] = {
    [PL_STORE_CERTIFICATE] = {is_chain, true},      [PL_STORE_ID] = {is_id, true},
    [PL_STORE_LABELS] = {has_labels, true},         [PL_STORE_TRANSIT] = {is_object, true},
    [PL_STORE_CHANGE] = {is_change, false},         [PL_STORE_HAND_OVER] = {is_hand_over, false},
    [PL_STORE_REPLICATE] = {is_replication, false}, [PL_STORE_NEXT] = {is_descriptor, false},
    [PL_STORE_WANTED] = {is_wanted, false},         [PL_STORE_PENDING] = {is_descriptor, false},
    [PL_STORE_KEY] = {is_descriptor, false},        [PL_STORE_CLAIMED] = {is_descriptor, false},
    [PL_STORE_REMOVED] = {is_descriptor, false},    [PL_STORE_RETIRED] = {is_descriptor, false},
};

bool pl_file_is_well_formed(enum pl_store_kind kind, struct pl_span contents)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) =
        pl_wr_heap(4 * contents.n + 64); /* for conversions */
    pl_wr_bytes(&file, contents);
    if (forms[kind].is_edited)
        pl_input_text(&file);
    return forms[kind].parses && pl_wr_end(&file) == PL_OK && forms[kind].parses(&file);
}
