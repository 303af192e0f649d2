/* The names of the records behind private/kv.h. An entry has `kv-` and 40 hex digits of its path's
 * SHA-256. Each part of a value is a split key, whose name adds `-ID-PART` in hex. */
#ifndef PL_CLIENT_STORE_KV_NAMES_H
#define PL_CLIENT_STORE_KV_NAMES_H

#include "client/base/common.h"
#include "crypto/crypto.h"
#include "private/mounts.h"

enum { PL_KV_ID_BYTES = 8, PL_KV_ENTRY_NAME = 43 };

enum pl_kv_name { PL_KV_OTHER = 0, PL_KV_ENTRY, PL_KV_PART };
enum pl_kv_name pl_kv_name_kind(struct pl_span name);

PL_CHECKED pl_err pl_kv_entry_name(char out[static PL_HSM_NAME_MAX + 1], struct pl_crypto *c,
                                   struct pl_span path);
void pl_kv_part_name(char out[static PL_HSM_NAME_MAX + 1], const char *entry,
                     const uint8_t id[static PL_KV_ID_BYTES], unsigned part);
/* The id in the name of a part. */
PL_CHECKED pl_err pl_kv_part_id(uint8_t out[static PL_KV_ID_BYTES], const char *name);

/* A KV key (vault/records/kv_key.h) has an ordinary record. Its name is this prefix, the roster's
 * name for its policy, a dot, eight hex digits of that policy's digest, a hyphen and a number. */
#define PL_KV_KEY_PREFIX "pleiad.kv."

#endif
