/* The fields of an AWS Nitro Enclaves attestation document that its enclave chooses. Verify the
 * document with pl_evidence_verify; its report data is `user_data` padded with zeros, or all zero
 * when `user_data` is longer than 64 bytes. */
#ifndef PL_ATTEST_NITRO_NITRO_H
#define PL_ATTEST_NITRO_NITRO_H

#include "attest/attest.h"

enum { PL_NITRO_DOCUMENT_MAX = 32 * 1024, PL_NITRO_FIELD_MAX = 1024 };

struct pl_nitro_fields {
    struct pl_span nonce, user_data, public_key; /* borrowed; empty when absent or null */
    struct pl_span module_id;
    uint64_t timestamp_ms;
};

/* Parses without verifying: trust the fields only after pl_evidence_verify has accepted the same
 * bytes. NITRO_FORMAT, NITRO_ALGORITHM, NITRO_PAYLOAD. */
PL_CHECKED pl_err pl_nitro_fields(struct pl_nitro_fields *out, struct pl_span document);

#endif
