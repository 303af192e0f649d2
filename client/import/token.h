/* Taking a key out of a PKCS#11 token. */
#ifndef PL_CLIENT_IMPORT_TOKEN_H
#define PL_CLIENT_IMPORT_TOKEN_H

#include "client/import/material.h"

#include <p11-kit/pkcs11.h>

enum pl_uri_attribute {
    PL_URI_TOKEN,
    PL_URI_SERIAL,
    PL_URI_MANUFACTURER,
    PL_URI_MODEL,
    PL_URI_OBJECT,
    PL_URI_ID,
    PL_URI_TYPE,
    PL_URI_MODULE_PATH,
    PL_URI_ATTRIBUTES
};

struct pl_token_uri {
    char text[PL_HSM_PATH_SIZE];
    /* Decoded in place in `text`, and followed by a NUL. `p` is NULL for an absent one. */
    struct pl_span value[PL_URI_ATTRIBUTES];
};
/* Parses RFC 7512. IMPORT_URI for any other attribute; the detail never quotes a value. */
PL_CHECKED pl_err pl_token_uri_parse(struct pl_token_uri *out, const char *uri);

struct pl_token {
    void *library;
    CK_FUNCTION_LIST *f;
    bool initialized; /* by us, so that we finalize it */
    CK_SESSION_HANDLE session;
};

/* Has the token wrap a key under a one-time AES key (RFC 5649), which it wraps to a one-time RSA
 * key of this process. Appends the unwrapped bytes: a secret key's value, or a private key's
 * PKCS#8. IMPORT_UNEXTRACTABLE, with the step that failed as the detail. */
PL_CHECKED pl_err pl_token_wrap_out(struct pl_wr *out, const struct pl_token *t,
                                    CK_OBJECT_HANDLE key);

#endif
