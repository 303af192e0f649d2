/* Transit's errors are only sentences, so this is where `pleiad move` reads those of an agent. */
#include "daemons/agent/kv/kv.h"
#include "tools/move/move.h"

#include <string.h>

bool move_agent_refuses(const struct move_answer *a, enum move_refusal why)
{
    static const char *const words[] = {[MOVE_HAS_VALUE] = KV_HAS_VALUE,
                                        [MOVE_KEY_EXISTS] = "already exists",
                                        [MOVE_RESTORE_UNFINISHED] = "is unfinished",
                                        [MOVE_NEW_PATH] = "a new path cannot"};
    return a->status == 400 && strstr(agent_detail(), words[why]);
}
