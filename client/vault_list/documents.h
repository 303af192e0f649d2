/* Public documents at the vaults of a roster, such as its annex. A digest or a signature
 * authenticates each of them, so the vaults may run any build. */
#ifndef PL_CLIENT_VAULT_LIST_DOCUMENTS_H
#define PL_CLIENT_VAULT_LIST_DOCUMENTS_H

#include "client/hsm/hsm.h"
#include "policy/team/annex.h"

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
    const uint8_t *annex_sha256; /* of a part of an annex; otherwise NULL, and these two decide: */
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
/* The name of the file of an annex or a supplement in a folder or a backup, with a leading slash.
 */
void pl_annex_file_name(char out[static PL_DOCUMENT_NAME_SIZE], const uint8_t sha256[static 32]);
/* Fails like pl_document_obtain(), or with ROSTER_ANNEX if no source has the annex. Vaults forget
 * most annexes when the next roster comes. Free *out in any case. */
PL_CHECKED pl_err pl_annex_obtain(struct pl_wr *out, struct pl_document_sources from,
                                  const struct pl_roster *of);
/* Gives the roster the parts of its annex up to the `last` one, and fails like pl_annex_obtain().
 * No other thread may be using the roster. */
PL_CHECKED pl_err pl_annex_complete(struct pl_roster *r, struct pl_document_sources from,
                                    enum pl_annex_part last);
/* Stores the parts that these rosters have in the folder, unless that is NULL. With each new
 * supplement, it removes the parts that neither they nor the stored rosters name. The files are
 * only a cache, so a folder that cannot be written is no error. */
void pl_annexes_keep(const struct pl_chain *chain, struct pl_crypto *c, const char *folder);
/* Completes the approved policies of the anchor's rosters from `known`, which may be NULL, from the
 * app's folder, and from the vaults if they have confirmed the newest roster. It then fails like
 * pl_annex_obtain(). The newest roster also gets its annex, if any of those has it. No other thread
 * may be using the anchor. */
PL_CHECKED pl_err pl_anchor_complete_policies(struct pl_anchor *a, struct pl_app *app,
                                              const struct pl_chain *known, bool is_confirmed);

#endif
