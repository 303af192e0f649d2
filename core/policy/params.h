/* The parameters of operations on typed keys, as statements and sealed imports bind them. Clients
 * and vaults call the same functions, so that they cannot differ.
 *
 * Each pl_params_of_*() sets document_sha256 and summary and leaves the other members of *out
 * alone. An approval file needs only those two, never the data.
 */
#ifndef PL_POLICY_PARAMS_H
#define PL_POLICY_PARAMS_H

#include "api/api.h"
#include "policy/statement.h"

/* For a use of a typed key: n items, one for a single request. Covers every member that api.def
 * lists but the statements. */
PL_CHECKED pl_err pl_params_of_use(struct pl_crypto *c, struct pl_params *out,
                                   const struct pl_api_use *items, size_t n);
/* For export with `version` and rotate with `min_version`. Without that member, these operations
 * have no parameters: pass 0, or do not call it. */
PL_CHECKED pl_err pl_params_of_version(struct pl_crypto *c, struct pl_params *out, enum pl_op op,
                                       uint64_t version);
/* For the rotation of a threshold key whose terms have `first` or `oldest`; 0 stands for a field
 * that they lack. Without both, the rotation has no parameters. */
PL_CHECKED pl_err pl_params_of_epoch(struct pl_crypto *c, struct pl_params *out, uint64_t first,
                                     uint64_t oldest);
/* For a request or approval of the creation of a typed key: covers its flags and where its material
 * comes from. The caller sets type, commitment and policy_sha256. Grants do not need it. */
PL_CHECKED pl_err pl_params_of_create(struct pl_crypto *c, struct pl_params *out,
                                      const struct pl_api_create *m);

/* For the hand_over of a threshold key, which is a reshare: covers the threshold, the new members
 * with their owner's keys, and the members that the owners do without. */
PL_CHECKED pl_err pl_params_of_reshare(struct pl_crypto *c, struct pl_params *out,
                                       const struct pl_api_terms *terms);
bool pl_params_are_reshare(const struct pl_params *p);

/* The summary of a batch has no room for its items, and its parameter digest covers data that an
 * approver does not get. So approvers read one line for each item, and the summary has the digest
 * of that list, which the vault computes too. */
enum { PL_BATCH_LINE = 768 };
struct pl_batch_list { /* zeroed: empty */
    size_t n;
    uint8_t sha256[32]; /* for each line, SHA-256("pleiad batch list 1" || sha256 || line) */
};
PL_CHECKED pl_err pl_batch_line(struct pl_crypto *c, char out[static PL_BATCH_LINE],
                                const struct pl_api_use *item);
PL_CHECKED pl_err pl_batch_list_add(struct pl_crypto *c, struct pl_batch_list *list,
                                    const char *line);
/* Sets the summary from the list and p->document_sha256. */
PL_CHECKED pl_err pl_batch_summarize(struct pl_params *p, const struct pl_batch_list *list);
/* Whether a summary, or a line of a batch, is one that only a threshold key's member makes. */
bool pl_use_line_is_joint(struct pl_span line);
bool pl_params_are_batch(const struct pl_params *p);

/* How the first functions cover the members that have no fixed layout. For each member in the set,
 *   chain = SHA-256("pleiad further member of a request 1" || chain || name || 0 || value)
 * where a number is be64, and a boolean or enumeration is its word. STATEMENT_PARAMS for arrays. */
PL_CHECKED pl_err pl_params_chain_members(struct pl_crypto *c, uint8_t chain[static 32],
                                          enum pl_api_msg kind, const void *m, uint64_t members);
/* Appends ", NAME VALUE" for each. Bytes may be secret, so their SHA-256 is shown. */
PL_CHECKED pl_err pl_params_say_members(struct pl_crypto *c, struct pl_wr *w, enum pl_api_msg kind,
                                        const void *m, uint64_t members);

/* What a use works on: its digest if that has 32 bytes, and otherwise the SHA-256 of its digest or
 * data. */
PL_CHECKED pl_err pl_use_input_sha256(struct pl_crypto *c, uint8_t out[static 32],
                                      const struct pl_api_use *item);

/* HPKE's info and associated data for a sealed import:
 *   info  "pleiad import 1" || vault_id || be64 not_after
 *   aad   import_id || policy_sha256 || commitment || exportable || fault_check || type
 * The flags are one byte each, an absent commitment is 32 zeros, and policy_sha256 is that of the
 * canonical policy at this vault. Of `m`, only commitment, the flags and type are read. */
struct pl_import_binding {
    uint8_t info[15 + 32 + 8], aad[16 + 32 + 32 + 2 + 32];
    size_t aad_n;
};
void pl_import_bind(struct pl_import_binding *out, const uint8_t vault_id[static 32],
                    const struct pl_api_sealed_key *sealed, const struct pl_api_create *m,
                    const uint8_t policy_sha256[static 32]);

#endif
