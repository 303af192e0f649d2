/* Labels, by which auditors learn the paths of changed secrets.
 *
 * A vault logs a writer's change under the record's id, together with the label that came with it.
 * A label has the record's name and the secret's path, encrypted for the team. Its reader derives
 * the id from them again, so a writer can leave out a label but cannot give another secret's. */
#ifndef PL_CLIENT_RECORDS_KINDS_KV_LABEL_H
#define PL_CLIENT_RECORDS_KINDS_KV_LABEL_H

#include "client/records/kinds/kv_entry.h"

struct pl_kv_label {
    char name[PL_HSM_NAME_MAX + 1], path[PL_KV_PATH_MAX + 1];
};

/* Free *out in any case. */
PL_CHECKED pl_err pl_kv_label_seal(struct pl_wr *out, const struct pl_register *reg,
                                   const char *name, const char *path);
/* Reads the plaintext. RECORD_ALTERED unless the name is that of the path's entry or of a part of
 * it, and the path is text. */
PL_CHECKED pl_err pl_kv_label_parse(struct pl_kv_label *out, struct pl_crypto *c,
                                    struct pl_span plain);
/* `reg` needs only its crypto, team and instance. RECORD_ALTERED unless it is this record's label.
 */
PL_CHECKED pl_err pl_kv_label_open(struct pl_kv_label *out, const struct pl_register *reg,
                                   const uint8_t id[static 32], struct pl_span sealed);

#endif
