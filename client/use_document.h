/* The `document` of an approval file for an operation on a typed key: the digest of its parameters
 * and their summary, which the statement covers. A vault computes both from the real request and
 * refuses any difference. The data itself may be secret and is not in the file. A batch has
 * one line for each item in `items`, and the summary has the digest of those lines. */
#ifndef PL_CLIENT_USE_DOCUMENT_H
#define PL_CLIENT_USE_DOCUMENT_H

#include "policy/params.h"

enum { PL_USE_NOTE_SIZE = 512, PL_USE_DOCUMENT_BYTES = 4096 + 256 * PL_BATCH_LINE };

/* Whether an approval file for this operation may have such a document. */
bool pl_use_document_allowed(enum pl_op op);
/* `items` are those of the use that `params` describes; n is 0 for other operations. The data of a
 * single signature is included when it describes a file in OpenSSH's format, so that the approver
 * can be shown the file's own hash. */
PL_CHECKED pl_err pl_use_document_write(struct pl_wr *out, struct pl_crypto *c, enum pl_op op,
                                        const struct pl_params *params,
                                        const struct pl_api_use *items, size_t n);
/* The document of hand_over and replicate instead: to_vault and to_owner of `params`. */
PL_CHECKED pl_err pl_target_document_write(struct pl_wr *out, const struct pl_params *params);
/* Sets to_vault and to_owner of *out from such a document.
 * Otherwise it sets document_sha256 and summary. `note` receives a line of ASCII about an included
 * message, after it was checked against the summary, or "". The lines of a batch are checked
 * against the summary too. APPROVAL_FILE. */
PL_CHECKED pl_err pl_use_document_read(struct pl_params *out, char note[static PL_USE_NOTE_SIZE],
                                       struct pl_crypto *c, struct pl_span document);
/* Whether a document that was read into `params` is of a batch and lacks its lines. */
bool pl_use_document_unlisted(const struct pl_params *params, struct pl_span document);

/* Whether only the members of a threshold key accept an approval of this use. */
bool pl_use_document_is_joint(struct pl_span document);

#endif
