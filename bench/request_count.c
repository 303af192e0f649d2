/* A preloaded library that prints how many HTTP/2 requests its process has sent, and how many of
 * those can change something. */
#include <dlfcn.h>
#include <nghttp2/nghttp2.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

static atomic_uint requests, writes;

static bool begins_with(const uint8_t *text, size_t n, const char *start)
{
    return n >= strlen(start) && memcmp(text, start, strlen(start)) == 0;
}

static bool shows_read(const nghttp2_nv *header)
{
    static const char *const reads[][2] = {{":method", "GET"},
                                           {":path", "/v1/session"},
                                           {":path", "/v1/team/records/read"},
                                           {":path", "/v1/team/records/list"}};
    for (size_t i = 0; i < sizeof(reads) / sizeof(*reads); i++)
        if (begins_with(header->name, header->namelen, reads[i][0]) &&
            begins_with(header->value, header->valuelen, reads[i][1]))
            return true;
    return false;
}

__attribute__((visibility("default"))) int32_t nghttp2_submit_request(
    nghttp2_session *session, const nghttp2_priority_spec *priority, const nghttp2_nv *headers,
    size_t n, const nghttp2_data_provider *body, void *arg)
{
    __typeof__(nghttp2_submit_request) *submit = dlsym(RTLD_NEXT, "nghttp2_submit_request");
    bool is_read = false;
    for (size_t i = 0; i < n; i++)
        is_read |= shows_read(&headers[i]);
    requests++;
    writes += !is_read;
    return submit(session, priority, headers, n, body, arg);
}

__attribute__((destructor)) static void print_count(void)
{
    (void)printf("writes: %u\nrequests: %u\n", atomic_load(&writes), atomic_load(&requests));
}
