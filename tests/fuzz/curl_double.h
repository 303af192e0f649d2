/* libcurl without a network. Each call takes the next of `curl_answers`, which have a line `--`
 * between them: an HTTP status, a space and the body. A status of 0 is a failure to connect. What
 * stands between < and > in a body is sent in base64. */
#ifndef PL_TESTS_FUZZ_CURL_DOUBLE_H
#define PL_TESTS_FUZZ_CURL_DOUBLE_H

#include "fuzz.h"

#include <curl/curl.h>
#include <stdarg.h>

static struct pl_span curl_answers;
static struct {
    curl_write_callback write;
    void *write_to;
    char url[2048];
    uint64_t status;
} transfer;

static CURL *double_init(void) { return &transfer; }

static void double_cleanup(CURL *curl) { (void)curl; }

static CURLcode double_setopt(CURL *curl, CURLoption option, ...)
{
    va_list ap;
    (void)curl;
    va_start(ap, option);
    if (option == CURLOPT_WRITEFUNCTION)
        transfer.write = va_arg(ap, curl_write_callback);
    if (option == CURLOPT_WRITEDATA)
        transfer.write_to = va_arg(ap, void *);
    if (option == CURLOPT_URL)
        snprintf(transfer.url, sizeof(transfer.url), "%s", va_arg(ap, const char *));
    va_end(ap);
    return CURLE_OK;
}

static CURLcode double_getinfo(CURL *curl, CURLINFO info, ...)
{
    va_list ap;
    (void)curl;
    FUZZ_CHECK(info == CURLINFO_RESPONSE_CODE || info == CURLINFO_RETRY_AFTER);
    va_start(ap, info);
    if (info == CURLINFO_RESPONSE_CODE)
        *va_arg(ap, long *) = (long)(transfer.status % 1000);
    va_end(ap);
    return CURLE_OK;
}

/* After the last answer, the server fails in a way that nobody retries. */
static CURLcode double_perform(CURL *curl)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(16 << 20);
    (void)curl;
    if (curl_answers.n == 0)
        return CURLE_PEER_FAILED_VERIFICATION;
    struct pl_span answer = fuzz_until(&curl_answers, PL_LIT("\n--\n"));
    if (pl_undecimal(&transfer.status, fuzz_until(&answer, PL_LIT(" "))) != PL_OK ||
        transfer.status == 0)
        return CURLE_COULDNT_CONNECT;
    while (answer.n) {
        pl_wr_bytes(&body, fuzz_until(&answer, PL_LIT("<")));
        pl_wr_b64(&body, fuzz_until(&answer, PL_LIT(">")));
    }
    return !body.n || transfer.write((char *)body.p, 1, body.n, transfer.write_to) == body.n
               ? CURLE_OK
               : CURLE_WRITE_ERROR;
}

#endif
