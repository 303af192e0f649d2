/* A preloaded library that appends a line to the file $BENCH_TALLY for each HTTP/2 request that its
 * process sends, each piece of a response that it receives, and each sync. tally.py adds them up.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <nghttp2/nghttp2.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define REPLACES       __attribute__((visibility("default")))
#define ORIGINAL(name) ((typeof(name) *)dlsym(RTLD_NEXT, #name))

static int tally = -1;

__attribute__((constructor)) static void open_tally(void)
{
    const char *path = getenv("BENCH_TALLY");
    tally = path ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
    if (tally < 0)
        abort();
}

static const nghttp2_nv *find_header(const nghttp2_nv *headers, size_t n, const char *name)
{
    for (const nghttp2_nv *h = headers; h < headers + n; h++)
        if (h->namelen == strlen(name) && memcmp(h->name, name, h->namelen) == 0)
            return h;
    abort();
}

REPLACES int32_t nghttp2_submit_request(nghttp2_session *session,
                                        const nghttp2_priority_spec *priority,
                                        const nghttp2_nv *headers, size_t n,
                                        const nghttp2_data_provider *body, void *arg)
{
    const nghttp2_nv *method = find_header(headers, n, ":method");
    const nghttp2_nv *path = find_header(headers, n, ":path");
    dprintf(tally, "request %.*s %.*s\n", (int)method->valuelen, (const char *)method->value,
            (int)path->valuelen, (const char *)path->value);
    return ORIGINAL(nghttp2_submit_request)(session, priority, headers, n, body, arg);
}

REPLACES ssize_t nghttp2_session_mem_recv(nghttp2_session *session, const uint8_t *in, size_t n)
{
    dprintf(tally, "received %zu\n", n);
    return ORIGINAL(nghttp2_session_mem_recv)(session, in, n);
}

REPLACES int fsync(int fd)
{
    dprintf(tally, "sync\n");
    return ORIGINAL(fsync)(fd);
}

REPLACES int fdatasync(int fd)
{
    dprintf(tally, "sync\n");
    return ORIGINAL(fdatasync)(fd);
}
