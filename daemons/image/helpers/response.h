/* The responses of a provider's metadata service. libcurl would add some thirty libraries to the
 * measured image for these few requests, and BusyBox's wget cannot send the PUT that AWS needs. */
#ifndef PL_DAEMONS_IMAGE_HELPERS_RESPONSE_H
#define PL_DAEMONS_IMAGE_HELPERS_RESPONSE_H

#include "base/base.h"

enum { FETCHED_SETTINGS_BYTES = 16 * 1024 }; /* the smallest provider's limit, that of AWS */

/* Reads an HTTP/1.1 response (RFC 9112), and appends its body. `closed` says that the server has
 * ended the connection. Returns the status, or 0 if the response is incomplete or malformed. */
unsigned response_parse(struct pl_wr *body, struct pl_span in, bool closed);
/* The text of the first XML element that opens with `tag`, still escaped; empty if there is none.
 */
struct pl_span response_element(struct pl_span xml, const char *tag);

#endif
