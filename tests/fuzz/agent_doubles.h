/* What the agent's protocols rest on, in memory: its keys, their files, and a team's records. The
 * linker sends the agent's calls here. A key's name starts with its type. It decrypts by dropping
 * the end of a blob, and it accepts every signature. */
#ifndef PL_TESTS_FUZZ_AGENT_DOUBLES_H
#define PL_TESTS_FUZZ_AGENT_DOUBLES_H

#include "daemons/agent/auth/auth.h"
#include "daemons/agent/kv/kv.h"
#include "daemons/agent/server/server.h"

/* Forgets all files, records and values. */
void doubles_reset(void);
/* What another desk may have written: a file in keys/, the record of a path without its first two
 * fields, and the bytes of every value. */
void doubles_put_file(const char *name, struct pl_span contents);
void doubles_put_record(const char *path, struct pl_span rest);
void doubles_put_values(struct pl_span value);

#endif
