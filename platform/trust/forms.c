/* The forms in which collateral arrives, and which file an error is about. */
#include "platform/trust/trust.h"

#include <ctype.h>
#include <string.h>

static bool starts(struct pl_span s, const char *prefix)
{
    return s.n >= strlen(prefix) && memcmp(s.p, prefix, strlen(prefix)) == 0;
}

static bool name_ends(const char *name, const char *suffix)
{
    return strlen(name) >= strlen(suffix) &&
           strcmp(name + strlen(name) - strlen(suffix), suffix) == 0;
}

/* Two hex digits in either case. */
static bool hex_byte(uint8_t *out, const uint8_t *digits)
{
    const uint8_t lower[] = {(uint8_t)tolower(digits[0]), (uint8_t)tolower(digits[1])};
    return pl_unhex(out, 1, PL_ARR(lower)) == PL_OK;
}

/* PEM has no percent sign, so decoding changes nothing in a file that was not encoded. */
static void decode_url(struct pl_wr *file)
{
    size_t n = 0;
    for (size_t i = 0; i < file->n; i++) {
        uint8_t byte = 0;
        if (file->p[i] == '%' && i + 2 < file->n && hex_byte(&byte, file->p + i + 1))
            i += 2;
        else
            byte = file->p[i];
        file->p[n++] = byte;
    }
    file->n = n;
}

/* DER never passes for hex: the length of a CRL starts with a byte that is no digit. */
static void decode_hex(struct pl_wr *file)
{
    size_t digits = 0;
    while (digits < file->n && isxdigit(file->p[digits]))
        digits++;
    for (size_t i = digits; i < file->n; i++)
        if (!isspace(file->p[i]) && file->p[i] != 0)
            return;
    if (digits % 2 != 0)
        return;
    for (size_t i = 0; i < digits / 2; i++)
        (void)hex_byte(file->p + i, file->p + 2 * i);
    file->n = digits / 2;
}

static void decode_pem_crl(struct pl_wr *file)
{
    struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(file->n);
    struct pl_span in = pl_wr_span(file);
    uint8_t *room = pl_wr_take(&der, file->n);
    size_t n = 0;
    if (room && pl_unpem(room, file->n, &n, &in, "X509 CRL") == PL_OK && in.n == 0) {
        memcpy(file->p, room, n);
        file->n = n;
    }
}

void pl_collateral_normalise(struct pl_wr *file, const char *name)
{
    if (starts(pl_wr_span(file), "\xef\xbb\xbf")) {
        file->n -= 3;
        memmove(file->p, file->p + 3, file->n);
    }
    if (name_ends(name, ".pem") && starts(pl_wr_span(file), "-----BEGIN%20"))
        decode_url(file);
    if (name_ends(name, "crl.der") && file->n > 0) {
        decode_pem_crl(file);
        decode_hex(file);
    }
}

const char *pl_collateral_file_at_fault(pl_err e)
{
    static const struct {
        const char *code, *file; /* the first row whose `code` starts the error's name */
    } rows[] = {
        {"TCB_INFO_CHAIN", "tcb_info_issuer_chain.pem"},
        {"TCB_INFO_SIGNER", "tcb_info_issuer_chain.pem"},
        {"TCB_INFO_", "tcb_info.json"},
        {"FMSPC_", "tcb_info.json"},
        {"PCEID_", "tcb_info.json"},
        {"QE_IDENTITY_CHAIN", "qe_identity_issuer_chain.pem"},
        {"QE_IDENTITY_SIGNER", "qe_identity_issuer_chain.pem"},
        {"QE_IDENTITY_", "qe_identity.json"},
        {"PCK_CRL_", "pck_crl.der"},
        {"ROOT_CRL_", "root_ca_crl.der"},
    };
    const struct pl_span name = pl_span_str(pl_code_name(pl_err_code(e)));
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        if (starts(name, rows[i].code))
            return rows[i].file;
    return NULL;
}
