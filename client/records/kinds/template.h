/* An application's template is an approved policy, of which the roster has only the digest. The
 * memo `template-` and the start of that digest keeps its text. It is written with the approval, or
 * if an earlier release made that, once a key's policy departs from the template:
 *
 *     32 zeros, vec "template", vec policy, vec the names of retired profiles, with commas between
 */
#ifndef PL_CLIENT_RECORDS_KINDS_TEMPLATE_H
#define PL_CLIENT_RECORDS_KINDS_TEMPLATE_H

#include "client/records/kinds/tracked.h"

struct pl_template_memo {
    struct pl_span policy, retired;
};

void pl_template_memo_name(char out[static PL_HSM_NAME_MAX + 1], const uint8_t digest[static 32]);
/* False if the payload is no such memo. Any creator can write one, so check the policy's digest. */
bool pl_template_memo_parse(struct pl_template_memo *out, struct pl_span payload);
/* Whether it lists this profile's name as retired. */
bool pl_template_memo_retires(const struct pl_template_memo *memo, const char *build);
/* Whether the text is a valid policy with this common digest. */
bool pl_template_has_digest(struct pl_crypto *c, struct pl_span policy,
                            const uint8_t digest[static 32]);
/* Reads the memo of this digest into a zeroed cell. *out borrows from the cell, and is empty unless
 * the memo has that policy. NAME_TAKEN, RECORD_*. */
PL_CHECKED pl_err pl_template_memo_read(struct pl_template_memo *out, struct pl_register *reg,
                                        struct pl_cell *cell, const uint8_t digest[static 32]);
/* Stores the text of a template, unless its memo has it already. */
PL_CHECKED pl_err pl_template_memo_keep(struct pl_register *reg, struct pl_span policy);
/* Replaces the value that was read into the cell. */
PL_CHECKED pl_err pl_template_memo_write(struct pl_register *reg, struct pl_cell *cell,
                                         struct pl_template_memo memo);

#endif
