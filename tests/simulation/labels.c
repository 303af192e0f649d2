/* Names each message after the HTTP/2 request or response that it carries. Such names stay the same
 * from build to build, while the numbers of messages do not. */
#include "preload.h"

#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <string.h>

enum { SESSIONS_MAX = 64 };

/* The first request or response of each session that is submitted and not yet sent. */
static struct {
    const nghttp2_session *session;
    char text[PATH_BYTES];
} submitted[SESSIONS_MAX];
static THREAD_LOCAL char next_label[PATH_BYTES];

const char *take_label(void)
{
    static THREAD_LOCAL char label[PATH_BYTES];
    memcpy(label, next_label, sizeof(label));
    next_label[0] = '\0';
    return label;
}

/* Returns SESSIONS_MAX if the session has no entry. */
static size_t entry_of(const nghttp2_session *session)
{
    size_t i = 0;
    while (i < SESSIONS_MAX && submitted[i].session != session)
        i++;
    return i;
}

static nghttp2_nv header(const nghttp2_nv *headers, size_t n, const char *name)
{
    for (const nghttp2_nv *h = headers; h < headers + n; h++)
        if (h->namelen == strlen(name) && memcmp(h->name, name, h->namelen) == 0)
            return *h;
    return (nghttp2_nv){0};
}

static void submit(const nghttp2_session *session, const nghttp2_nv *headers, size_t n)
{
    const nghttp2_nv method = header(headers, n, ":method"), path = header(headers, n, ":path"),
                     code = header(headers, n, ":status");
    const size_t i = entry_of(NULL);
    if (entry_of(session) < SESSIONS_MAX || i == SESSIONS_MAX)
        return;
    submitted[i].session = session;
    if (code.value)
        snprintf(submitted[i].text, PATH_BYTES, "response:%.*s", (int)code.valuelen, code.value);
    else if (method.value && path.value)
        snprintf(submitted[i].text, PATH_BYTES, "%.*s:%.*s", (int)method.valuelen, method.value,
                 (int)path.valuelen, path.value);
}

EXPORT int32_t nghttp2_submit_request(nghttp2_session *session,
                                      const nghttp2_priority_spec *priority,
                                      const nghttp2_nv *headers, size_t n,
                                      const nghttp2_data_provider *body, void *context)
{
    submit(session, headers, n);
    return REAL(nghttp2_submit_request)(session, priority, headers, n, body, context);
}

EXPORT int nghttp2_submit_response(nghttp2_session *session, int32_t stream,
                                   const nghttp2_nv *headers, size_t n,
                                   const nghttp2_data_provider *body)
{
    submit(session, headers, n);
    return REAL(nghttp2_submit_response)(session, stream, headers, n, body);
}

EXPORT ssize_t nghttp2_session_mem_send(nghttp2_session *session, const uint8_t **out)
{
    const size_t i = entry_of(session);
    if (i < SESSIONS_MAX) {
        memcpy(next_label, submitted[i].text, sizeof(next_label));
        submitted[i].session = NULL;
    }
    return REAL(nghttp2_session_mem_send)(session, out);
}

EXPORT void nghttp2_session_del(nghttp2_session *session)
{
    const size_t i = entry_of(session);
    if (i < SESSIONS_MAX)
        submitted[i].session = NULL;
    REAL(nghttp2_session_del)(session);
}
