/* HTTP/1.1 calls to one console. Errors set pl_hsm_detail(). */
#ifndef PL_CLIENT_INBOX_HTTP_H
#define PL_CLIENT_INBOX_HTTP_H

#include "client/hsm/hsm.h"
#include "private/inbox.h"

enum { PL_INBOX_URL_SIZE = 512 };

struct pl_inbox_http;

/* Checks the configuration and reads the token. The caller closes *out, also after an error. */
PL_CHECKED pl_err pl_inbox_http_open(struct pl_inbox_http **out, const struct pl_inbox_config *c);
void pl_inbox_http_close(struct pl_inbox_http *h); /* NULL is allowed */
/* Sends a POST with `body`, or a GET if that is empty. NET_CONNECT if another try may succeed. */
PL_CHECKED pl_err pl_inbox_http_call(struct pl_inbox_http *h, const char *path, struct pl_span body,
                                     struct pl_wr *out_body, long *out_status);

/* Fetches any public document over HTTPS, without following redirections. The server is verified
 * with the certificates in `ca_pem`, or if that is empty with the system's. */
PL_CHECKED pl_err pl_http_get(struct pl_wr *out, const char *url, struct pl_span ca_pem);

#endif
