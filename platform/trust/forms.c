/* The forms in which collateral arrives, and which file an error is about. */
#include "platform/trust/trust.h"
#include "platform/input/input.h"

#include <string.h>

static bool name_ends(const char *name, const char *suffix)
{
    return strlen(name) >= strlen(suffix) &&
           strcmp(name + strlen(name) - strlen(suffix), suffix) == 0;
}

void pl_collateral_normalise(struct pl_wr *file, const char *name)
{
    if (name_ends(name, "crl.der"))
        pl_input_binary(file);
    else if (name_ends(name, ".json"))
        pl_input_text(file);
    else
        pl_input_pem(file, "CERTIFICATE");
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
        if (pl_span_starts(name, rows[i].code))
            return rows[i].file;
    return NULL;
}
