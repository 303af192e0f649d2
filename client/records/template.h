/* An application's template is an approved policy, of which the roster has only the digest. The
 * memo `template-` and the start of that digest keeps its text, once a key's policy departs from
 * it:
 *
 *     32 zeros, vec "template", vec policy, vec the names of retired profiles, with commas between
 */
#ifndef PL_CLIENT_RECORDS_TEMPLATE_H
#define PL_CLIENT_RECORDS_TEMPLATE_H

#include "client/records/tracked.h"

struct pl_template_memo {
    struct pl_span policy, retired;
};

void pl_template_memo_name(char out[static PL_HSM_NAME_MAX + 1], const uint8_t digest[static 32]);
/* False if the payload is no such memo. Any creator can write one, so check the policy's digest. */
bool pl_template_memo_parse(struct pl_template_memo *out, struct pl_span payload);
/* Replaces the value that was read into the cell. */
PL_CHECKED pl_err pl_template_memo_write(struct pl_register *reg, struct pl_cell *cell,
                                         struct pl_template_memo memo);

#endif
