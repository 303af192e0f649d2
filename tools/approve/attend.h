/* What the maintainer does for waiting requests. It signs nothing. */
#ifndef PL_TOOLS_APPROVE_ATTEND_H
#define PL_TOOLS_APPROVE_ATTEND_H

#include "private/key.h"
#include "tools/tool.h"

/* Completes each change of the team that the quorum has signed and that its last signer has left
 * unfinished, and with `reads_keys` removes the requests whose keys have got their change in
 * another way. `report` hears of each. KEYS_SOME if a change stays unfinished; its cause has then
 * been printed. */
PL_CHECKED pl_err tool_attend_requests(struct tool *t, bool reads_keys,
                                       void (*report)(void *arg, const char *code,
                                                      const char *text),
                                       void *arg);
/* Posts each waiting request once to the webhook whose URL is in the file of --webhook. It stops at
 * the first failure, whose cause is in pl_hsm_detail(), and the next call goes on from there. */
PL_CHECKED pl_err tool_announce_requests(struct tool *t, struct pl_hsm *hsm);

#endif
