/* Finding a key in a PKCS#11 token, and taking it out. */
#ifndef PL_CLIENT_IDENTITY_TOKEN_H
#define PL_CLIENT_IDENTITY_TOKEN_H

#include "client/base/material.h"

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
    PL_URI_PIN_SOURCE,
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

/* Loads the module and opens a session with the one token that matches, whose flags it writes. `t`
 * starts as zeros, and is closed after an error too. Errors from here on are explained. */
PL_CHECKED pl_err pl_token_open(struct pl_token *t, CK_FLAGS *out_flags, const char *module,
                                const struct pl_token_uri *uri);
void pl_token_close(struct pl_token *t);
PL_CHECKED pl_err pl_token_log_in(const struct pl_token *t, CK_FLAGS flags, struct pl_span pin);
/* The one object that matches; `type` is its class as a URI spells it. IMPORT_OBJECT. */
PL_CHECKED pl_err pl_token_find(CK_OBJECT_HANDLE *out, const struct pl_token *t,
                                CK_ATTRIBUTE *template, CK_ULONG n, const char *type);
/* The private or secret key that the URI names. */
PL_CHECKED pl_err pl_token_find_key(CK_OBJECT_HANDLE *out, const struct pl_token *t,
                                    struct pl_token_uri *uri, bool asymmetric);
/* Empty when the token does not reveal the attribute. */
struct pl_span pl_token_attribute(void *mem, size_t cap, const struct pl_token *t,
                                  CK_OBJECT_HANDLE key, CK_ATTRIBUTE_TYPE type);
/* CKA_EC_PARAMS is the DER of an object identifier, or for Edwards curves also of a name. */
#define PL_TOKEN_EDWARDS25519 PL_LIT("\023\014edwards25519")

/* Has the token wrap a key under a one-time AES key (RFC 5649), which it wraps to a one-time RSA
 * key of this process. Appends the unwrapped bytes: a secret key's value, or a private key's
 * PKCS#8. IMPORT_UNEXTRACTABLE, with the step that failed as the detail. */
PL_CHECKED pl_err pl_token_wrap_out(struct pl_wr *out, const struct pl_token *t,
                                    CK_OBJECT_HANDLE key);

#endif
