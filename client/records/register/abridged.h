/* A typed key's descriptor without its certificates and statements, which is all that an inventory
 * needs. A kept listing has keys' records in this form, so that an unchanged descriptor is neither
 * parsed nor hashed again. The form is never taken from a vault. */
#ifndef PL_CLIENT_RECORDS_REGISTER_ABRIDGED_H
#define PL_CLIENT_RECORDS_REGISTER_ABRIDGED_H

#include "client/records/register/register.h"

struct pl_descriptor;

/* Appends the value's payload with an abridged descriptor. Fails unless the value has a valid
 * descriptor of its own name, for a typed key without versions from another system. */
PL_CHECKED pl_err pl_abridge(struct pl_wr *out, struct pl_crypto *c, const struct pl_value *v);

/* What was taken from the parts that are left out. */
struct pl_abridged {
    uint8_t sha256[PL_SHA256_BYTES]; /* of the whole descriptor */
    int64_t created_s;
    int64_t got_key_s[PL_VAULTS_MAX]; /* the earliest time of each holder; see lineage.h */
};
/* *out borrows from the name and the file. Free a zeroed *out in any case. RECORD_ALTERED. */
PL_CHECKED pl_err pl_abridged_read(struct pl_descriptor *out, struct pl_abridged *out_rest,
                                   const char *name, struct pl_span file);

#endif
