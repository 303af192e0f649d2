/* Messages to an incoming webhook of Slack or Mattermost. Whoever knows a webhook's URL can post to
 * it, so no error's detail has any part of the URL. */
#ifndef PL_PRIVATE_WEBHOOK_H
#define PL_PRIVATE_WEBHOOK_H

#include "private/app.h"

struct pl_span;
struct pl_wr;

/* Reads the URL from its file, and ends it with a NUL. Free *out in any case. FILE_*, and
 * NET_ADDRESS unless the file has one URL, with https or for this machine. */
pl_err pl_webhook_read(struct pl_wr *out, const char *path);
/* Appends untrusted UTF-8 to a message, so that it can form no markup, mention or link. */
void pl_webhook_quote(struct pl_wr *message, const char *text);
/* Makes one attempt, of at most ten seconds. LIBRARY_MISSING, NET_CONNECT. */
pl_err pl_webhook_send(const char *url, struct pl_span message);

#endif
