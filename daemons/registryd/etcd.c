#include "etcd.h"

#include "daemons/common/daemon.h"
#include "platform/platform.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    CONNECT_MS = 1000,
    ATTEMPT_MS = 2500, /* a member that has lost its leader does not answer for longer than this */
    CALL_MS = 8000,
    PAUSE_MS = 100, /* after every member has failed */
    ANSWER_MAX = 8 << 20,
    KEY_MAX = 1024,
};

struct etcd {
    const struct etcd_options *options;
    CURL *curl;
    size_t member; /* the one that answered last */
    struct pl_wr answer;
    char cause[CURL_ERROR_SIZE];
};

/* ---- the URL ---- */

static bool add_member(struct etcd_options *o, const char *text, size_t n)
{
    static const char name_bytes[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    size_t host = strspn(text, name_bytes);
    if (text[0] == '[') {
        host = 1 + strspn(text + 1, "0123456789abcdefABCDEF:.");
        host = text[host] == ']' ? host + 1 : 0;
    }
    if (host == 0 || host > 255)
        return false;
    unsigned long port = 2379;
    if (host < n) {
        size_t digits = strspn(text + host + 1, "0123456789");
        if (text[host] != ':' || host + 1 + digits != n)
            return false;
        port = strtoul(text + host + 1, NULL, 10);
    }
    (void)snprintf(o->member[o->members++], sizeof(o->member[0]), "%.*s:%hu", (int)host, text,
                   (unsigned short)port);
    return port >= 1 && port <= UINT16_MAX;
}

const char *etcd_parse_url(struct etcd_options *o, const char *url)
{
    static const char scheme[] = "etcd://";
    if (strncmp(url, scheme, sizeof(scheme) - 1) != 0)
        return "write it as etcd://HOST[:PORT],HOST[:PORT]...[/PREFIX]";
    const char *at = url + sizeof(scheme) - 2;
    o->members = 0;
    do {
        size_t n = strcspn(++at, ",/");
        if (o->members == ETCD_MEMBERS_MAX)
            return "name at most 9 members";
        if (!add_member(o, at, n))
            return "write each member as HOST or HOST:PORT, and separate members by commas";
        at += n;
    } while (*at == ',');
    size_t n = strlen(at);
    while (n > 0 && at[n - 1] == '/')
        n--;
    if (n > ETCD_PREFIX_MAX)
        return "shorten the prefix to 128 bytes";
    if (n == 0)
        (void)snprintf(o->prefix, sizeof(o->prefix), "/pleiad/registry/");
    else
        (void)snprintf(o->prefix, sizeof(o->prefix), "%.*s/", (int)n, at);
    return NULL;
}

static bool is_loopback(const char *member)
{
    char host[256];
    struct in_addr v4;
    (void)snprintf(host, sizeof(host), "%.*s", (int)(strrchr(member, ':') - member), member);
    if (inet_pton(AF_INET, host, &v4) == 1)
        return ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET;
    return strcmp(host, "localhost") == 0 || strcmp(host, "[::1]") == 0;
}

/* ---- calls ---- */

static size_t on_data(char *data, size_t size, size_t count, void *arg)
{
    struct pl_wr *answer = arg;
    pl_wr_bytes(answer, pl_span(data, size * count));
    return pl_wr_end(answer) == PL_OK ? size * count : 0;
}

static bool configure(struct etcd *e)
{
    const struct etcd_options *o = e->options;
    unsigned failed = curl_easy_setopt(e->curl, CURLOPT_NOSIGNAL, 1L);
    failed |= curl_easy_setopt(e->curl, CURLOPT_PROXY, "");
    failed |= curl_easy_setopt(e->curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    failed |= curl_easy_setopt(e->curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    failed |= curl_easy_setopt(e->curl, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    failed |= curl_easy_setopt(e->curl, CURLOPT_TIMEOUT_MS, (long)ATTEMPT_MS);
    failed |= curl_easy_setopt(e->curl, CURLOPT_ERRORBUFFER, e->cause);
    failed |= curl_easy_setopt(e->curl, CURLOPT_WRITEFUNCTION, on_data);
    failed |= curl_easy_setopt(e->curl, CURLOPT_WRITEDATA, &e->answer);
    failed |= curl_easy_setopt(e->curl, CURLOPT_SSLCERT, o->cert);
    failed |= curl_easy_setopt(e->curl, CURLOPT_SSLKEY, o->key);
    if (o->ca) { /* it replaces the system's authorities */
        failed |= curl_easy_setopt(e->curl, CURLOPT_CAINFO, o->ca);
        failed |= curl_easy_setopt(e->curl, CURLOPT_CAPATH, NULL);
    }
    return !failed;
}

pl_err etcd_new(struct etcd **out, const struct etcd_options *o)
{
    struct etcd *e = calloc(1, sizeof(*e));
    *out = NULL;
    PL_REQUIRE(e, NO_MEMORY);
    e->options = o;
    e->curl = curl_easy_init();
    if (!e->curl || !configure(e)) {
        etcd_free(e);
        return PL_FAIL(NO_MEMORY);
    }
    *out = e;
    return PL_OK;
}

void etcd_free(struct etcd *e)
{
    if (!e)
        return;
    curl_easy_cleanup(e->curl);
    pl_wr_free(&e->answer);
    free(e);
}

enum outcome {
    ANSWERED,
    UNAVAILABLE,
    REJECTED, /* the request or the TLS settings are wrong, so waiting does not help */
};

static enum outcome outcome_of(CURLcode code)
{
    /* A receive error includes the alert that refuses a client certificate in TLS 1.3. */
    const bool tls = code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CERTPROBLEM ||
                     code == CURLE_SSL_CACERT_BADFILE || code == CURLE_SSL_CONNECT_ERROR ||
                     code == CURLE_RECV_ERROR;
    return tls ? REJECTED : UNAVAILABLE;
}

/* One request to the current member. */
static enum outcome attempt(struct etcd *e, json_t **out, const char *method, const char *body)
{
    const struct etcd_options *o = e->options;
    const char *member = o->member[e->member];
    char url[400];
    long status = 0;
    (void)snprintf(url, sizeof(url), "%s://%s/v3/%s",
                   o->ca || o->cert || !is_loopback(member) ? "https" : "http", member, method);
    pl_wr_free(&e->answer);
    e->answer = pl_wr_heap(ANSWER_MAX);
    if (curl_easy_setopt(e->curl, CURLOPT_URL, url) != CURLE_OK ||
        curl_easy_setopt(e->curl, CURLOPT_POSTFIELDS, body) != CURLE_OK)
        return UNAVAILABLE;
    CURLcode code = curl_easy_perform(e->curl);
    if (code != CURLE_OK || curl_easy_getinfo(e->curl, CURLINFO_RESPONSE_CODE, &status) != CURLE_OK)
        return outcome_of(code);
    json_t *answer = json_loadb((const char *)e->answer.p, e->answer.n, 0, NULL);
    if (status == 200 && json_object_get(answer, "header")) {
        *out = answer;
        return ANSWERED;
    }
    const char *message = json_string_value(json_object_get(answer, "message"));
    (void)snprintf(e->cause, sizeof(e->cause), "status %ld: %.200s", status,
                   message ? message : "the answer is not from etcd's v3 gateway");
    json_decref(answer);
    return status >= 500 || status == 408 || status == 429 ? UNAVAILABLE : REJECTED;
}

static void log_failure(const struct etcd *e)
{
    pl_event(PL_LOG_WARN, "etcd", "member", e->options->member[e->member], "cause", e->cause, NULL);
}

static pl_err call(struct etcd *e, json_t **out, const char *method, const char *body)
{
    const size_t members = e->options->members;
    const int64_t deadline_ms = pl_clock_mono_ms() + CALL_MS;
    for (size_t tries = 1, rejections = 0;; tries++) {
        enum outcome outcome = attempt(e, out, method, body);
        if (outcome == ANSWERED)
            return PL_OK;
        rejections = outcome == REJECTED ? rejections + 1 : 0;
        if (tries <= members)
            log_failure(e);
        e->member = (e->member + 1) % members;
        PL_REQUIRE(pl_clock_mono_ms() < deadline_ms && rejections < 2 * members, REGISTRY_STORE);
        if (tries % members == 0)
            (void)poll(NULL, 0, PAUSE_MS);
    }
}

pl_err etcd_call(struct etcd *e, json_t **out, const char *method, json_t *request)
{
    char *body = request ? json_dumps(request, JSON_COMPACT) : NULL;
    json_decref(request);
    *out = NULL;
    PL_REQUIRE(body, NO_MEMORY);
    pl_err err = call(e, out, method, body);
    free(body);
    return err;
}

static json_t *number(int64_t n) { return json_sprintf("%lld", (long long)n); }

pl_err etcd_grant(struct etcd *e, int64_t *out_lease, int64_t ttl_s)
{
    json_t *answer PL_CLEANUP(etcd_json_free) = NULL;
    PL_TRY(etcd_call(e, &answer, "lease/grant", json_pack("{so}", "TTL", number(ttl_s))));
    *out_lease = etcd_number(answer, "ID");
    PL_REQUIRE(*out_lease, REGISTRY_STORE);
    return PL_OK;
}

void etcd_revoke(struct etcd *e, int64_t lease)
{
    char body[64];
    json_t *answer = NULL;
    (void)snprintf(body, sizeof(body), "{\"ID\":\"%lld\"}", (long long)lease);
    if (lease && attempt(e, &answer, "lease/revoke", body) == ANSWERED)
        json_decref(answer);
}

/* ---- requests ---- */

static json_t *bytes(struct pl_span value)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(ANSWER_MAX);
    pl_wr_b64(&text, value);
    if (pl_wr_end(&text) != PL_OK)
        return NULL;
    return json_stringn_nocheck(text.n ? (const char *)text.p : "", text.n);
}

json_t *etcd_key(const char *key) { return json_pack("{so}", "key", bytes(pl_span_str(key))); }

json_t *etcd_prefix(const char *prefix, const char *after)
{
    char from[KEY_MAX], end[KEY_MAX];
    int from_n = snprintf(from, sizeof(from), "%s%s", prefix, after);
    int end_n = snprintf(end, sizeof(end), "%s", prefix);
    if (end_n < 1 || from_n >= KEY_MAX)
        return NULL;
    end[end_n - 1]++;
    /* A key followed by a NUL is the first key after it. */
    return json_pack("{soso}", "key", bytes(pl_span(from, (size_t)from_n + 1)), "range_end",
                     bytes(pl_span(end, (size_t)end_n)));
}

json_t *etcd_with(json_t *request, const char *name, json_t *value)
{
    if (json_object_set_new(request, name, value) == 0)
        return request;
    json_decref(request);
    return NULL;
}

json_t *etcd_op_range(json_t *keys) { return json_pack("{so}", "request_range", keys); }

json_t *etcd_op_put(const char *key, struct pl_span value, int64_t lease)
{
    json_t *put = etcd_with(etcd_key(key), "value", bytes(value));
    return json_pack("{so}", "request_put", etcd_with(put, "lease", number(lease)));
}

json_t *etcd_op_delete(const char *key)
{
    return json_pack("{so}", "request_delete_range", etcd_key(key));
}

json_t *etcd_if_modified_at(const char *key, int64_t revision)
{
    json_t *test = etcd_with(etcd_key(key), "target", json_string("MOD"));
    test = etcd_with(test, "result", json_string("EQUAL"));
    return etcd_with(test, "mod_revision", number(revision));
}

json_t *etcd_if_none_created_after(const char *prefix, int64_t revision)
{
    json_t *test = etcd_with(etcd_prefix(prefix, ""), "target", json_string("CREATE"));
    test = etcd_with(test, "result", json_string("LESS"));
    return etcd_with(test, "create_revision", number(revision + 1));
}

/* ---- answers ---- */

int64_t etcd_number(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    if (json_is_string(value))
        return strtoll(json_string_value(value), NULL, 10);
    return json_integer_value(value);
}

int64_t etcd_revision(const json_t *answer)
{
    const int64_t revision = etcd_number(json_object_get(answer, "header"), "revision");
    return revision > 0 && revision < INT64_MAX ? revision : 0; /* callers add 1 */
}

const json_t *etcd_result(const json_t *txn_answer, size_t index)
{
    return json_object_get(json_array_get(json_object_get(txn_answer, "responses"), index),
                           "response_range");
}

const json_t *etcd_first(const json_t *range)
{
    return json_array_get(json_object_get(range, "kvs"), 0);
}

pl_err etcd_bytes(uint8_t *out, size_t cap, size_t *out_n, const json_t *kv, const char *name)
{
    const json_t *text = json_object_get(kv, name);
    const struct pl_span encoded = pl_span(json_string_value(text), json_string_length(text));
    PL_REQUIRE(pl_unb64(out, cap - 1, out_n, encoded) == PL_OK, REGISTRY_STORE);
    out[*out_n] = 0;
    return PL_OK;
}
