/* Public documents at the vaults of a roster, such as its annex. A digest or a signature
 * authenticates each of them, so the vaults may run any build. */
#ifndef PL_CLIENT_VAULT_LIST_DOCUMENTS_H
#define PL_CLIENT_VAULT_LIST_DOCUMENTS_H

#include "client/hsm/hsm.h"
#include "policy/annex.h"

/* Where documents are looked for: in a folder, and then at the vaults of a roster. */
struct pl_document_sources {
    struct pl_app *app;
    const char *folder; /* NULL: there is none */
    const struct pl_api_roster *vaults;
    /* If it is set, the app's usual connections to this anchor's vaults are used. */
    const struct pl_anchor *anchor;
    unsigned deadline_ms; /* of a request; 0: the default */
};

enum { PL_DOCUMENT_NAME_SIZE = 96, PL_DOCUMENT_ROUTE_SIZE = sizeof(PL_ANNEX_ROUTE) + 64 };

/* A document that a roster names by its digest. */
struct pl_named_document {
    const struct pl_roster *by;
    bool (*is_named)(const struct pl_roster *by, struct pl_crypto *c, struct pl_span text);
    const char *member; /* of the file or answer that is the document; NULL: all of it */
    char file[PL_DOCUMENT_NAME_SIZE], route[PL_DOCUMENT_ROUTE_SIZE];
};
/* Appends the document, or nothing if no source has it. If it is not found, and a vault has failed
 * for a reason that may pass, that failure is returned. */
PL_CHECKED pl_err pl_document_obtain(struct pl_wr *out, struct pl_document_sources from,
                                     const struct pl_named_document *wanted);

const char *pl_annex_route(char out[static PL_DOCUMENT_ROUTE_SIZE],
                           const uint8_t sha256[static 32]);
/* The name of an annex's file in a folder or a backup, with a leading slash. */
void pl_annex_file_name(char out[static PL_DOCUMENT_NAME_SIZE], const uint8_t sha256[static 32]);
/* Fails like pl_document_obtain(), or with ROSTER_ANNEX if no source has the annex. Vaults forget
 * most annexes when the next roster comes. Free *out in any case. */
PL_CHECKED pl_err pl_annex_obtain(struct pl_wr *out, struct pl_document_sources from,
                                  const struct pl_roster *of);

#endif
