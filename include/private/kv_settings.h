/* Which secrets a mount's settings apply to. */
#ifndef PL_PRIVATE_KV_SETTINGS_H
#define PL_PRIVATE_KV_SETTINGS_H

#include "pleiad/kv.h"

/* Whether others than the writers of this stored secret control the settings: the secret has a
 * policy, and the settings have another or none. Unlike pl_kv_beside_is_foreign(), it needs neither
 * a new value nor a handle with a policy. */
bool pl_kv_settings_are_foreign(const struct pl_kv_entry *settings,
                                const struct pl_kv_entry *secret);

#endif
