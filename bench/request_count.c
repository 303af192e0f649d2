/* A preloaded library that prints how many HTTP/2 requests its process has sent. */
#include <dlfcn.h>
#include <nghttp2/nghttp2.h>
#include <stdatomic.h>
#include <stdio.h>

static atomic_uint requests;

__attribute__((visibility("default"))) int32_t nghttp2_submit_request(
    nghttp2_session *session, const nghttp2_priority_spec *priority, const nghttp2_nv *headers,
    size_t n, const nghttp2_data_provider *body, void *arg)
{
    __typeof__(nghttp2_submit_request) *submit = dlsym(RTLD_NEXT, "nghttp2_submit_request");
    requests++;
    return submit(session, priority, headers, n, body, arg);
}

__attribute__((destructor)) static void print_count(void)
{
    (void)printf("requests: %u\n", atomic_load(&requests));
}
