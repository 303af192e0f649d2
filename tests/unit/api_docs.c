/* Writes what is generated from the tables of core/api: docs/openapi.json (`openapi`),
 * docs/LIMITS.md (`limits`), the seeds of the message fuzzer (`seeds DIR`) and its dictionary
 * (`dictionary`). */
#include "api_sample.h"
#include "client/records/kinds/request_head.h"
#include "daemons/agent/capacity.h"
#include "private/kv.h"
#include "private/threshold.h"
#include "policy/team/roster.h"
#include "shamir/shamir.h"

#include <stdio.h>
#include <string.h>

struct doc {
    const char *of, *field, *text;
};

/* The sentences of api.def, which the codec's tables leave out. */
static const struct doc docs[] = {
#define PL_MSG(name, text)                                         {#name, NULL, text},
#define PL_FIELD(msg, need, kind, name, min, max, count, of, text) {#msg, #name, text},
#include "api/api.def"
};

static const char *sentence(const char *of, const char *field)
{
    for (size_t i = 0; i < sizeof(docs) / sizeof(docs[0]); i++)
        if (strcmp(docs[i].of, of) == 0 &&
            (field ? docs[i].field && !strcmp(docs[i].field, field) : !docs[i].field))
            return docs[i].text;
    return "";
}

static void text(struct pl_jw *j, const char *key, const char *value)
{
    pl_jw_key(j, key);
    pl_jw_text(j, value);
}

static void number(struct pl_jw *j, const char *key, uint64_t value)
{
    pl_jw_key(j, key);
    pl_jw_u64(j, value);
}

static void object(struct pl_jw *j, const char *key)
{
    pl_jw_key(j, key);
    pl_jw_open(j, '{');
}

static void reference(struct pl_jw *j, const char *message)
{
    char ref[128];
    snprintf(ref, sizeof(ref), "#/components/schemas/%s", message);
    text(j, "$ref", ref);
}

static void string_of(struct pl_jw *j, uint64_t min, uint64_t max, const char *pattern)
{
    text(j, "type", "string");
    number(j, "minLength", min);
    number(j, "maxLength", max);
    if (pattern)
        text(j, "pattern", pattern);
}

static void words(struct pl_jw *j, const struct pl_api_field *f)
{
    text(j, "type", "string");
    pl_jw_key(j, "enum");
    pl_jw_open(j, '[');
    for (size_t i = 1; f->words[i]; i++)
        pl_jw_text(j, f->words[i]);
    pl_jw_close(j, ']');
}

/* The schema of one value, or of an array's element. JSON Schema counts characters: of text that is
 * an upper bound for its bytes only when it is ASCII, which the description of the API says. */
static void value(struct pl_jw *j, const struct pl_api_field *f)
{
    switch ((int)f->kind) {
    case PL_F_HEX:
    case PL_F_HEXES:
        string_of(j, 2 * f->max, 2 * f->max, "^[0-9a-f]*$");
        break;
    case PL_F_BYTES:
        string_of(j, PL_B64U_LEN(f->max), PL_B64U_LEN(f->max), "^[A-Za-z0-9_-]*$");
        break;
    case PL_F_B64U:
    case PL_F_B64US:
        string_of(j, PL_B64U_LEN(f->min), PL_B64U_LEN(f->max), "^[A-Za-z0-9_-]*$");
        break;
    case PL_F_U53:
        text(j, "type", "integer");
        number(j, "minimum", f->min);
        number(j, "maximum", f->max);
        break;
    case PL_F_BOOL:
        text(j, "type", "boolean");
        break;
    case PL_F_TIME:
        text(j, "type", "string");
        text(j, "format", "date-time");
        text(j, "pattern", "Z$");
        break;
    case PL_F_ENUM:
        words(j, f);
        break;
    case PL_F_CONST:
        text(j, "const", f->text);
        break;
    case PL_F_RAW:
    case PL_F_RAWS:
        text(j, "type", "object");
        number(j, "x-max-bytes", f->max);
        break;
    case PL_F_MSGS:
        reference(j, pl_api_row(f->of)->name);
        break;
    default:
        string_of(j, f->min, f->max, NULL);
    }
}

static void property(struct pl_jw *j, const char *message, const struct pl_api_field *f)
{
    const char *about = sentence(message, f->name);
    object(j, f->name);
    if (about[0])
        text(j, "description", about);
    if (f->kind >= PL_F_HEXES) {
        text(j, "type", "array");
        number(j, "maxItems", f->count);
        object(j, "items");
        value(j, f);
        pl_jw_close(j, '}');
    } else {
        value(j, f);
    }
    pl_jw_close(j, '}');
}

static void schema(struct pl_jw *j, const struct pl_api_row *row)
{
    object(j, row->name);
    text(j, "description", sentence(row->name, NULL));
    text(j, "type", "object");
    pl_jw_key(j, "additionalProperties");
    pl_jw_bool(j, false);
    pl_jw_key(j, "required");
    pl_jw_open(j, '[');
    for (size_t i = 0; i < row->fields; i++)
        if (!row->field[i].optional)
            pl_jw_text(j, row->field[i].name);
    pl_jw_close(j, ']');
    object(j, "properties");
    for (size_t i = 0; i < row->fields; i++)
        property(j, row->name, &row->field[i]);
    pl_jw_close(j, '}');
    pl_jw_close(j, '}');
}

/* What route.def may name beside messages. */
enum { PL_API_none = 0, PL_API_text = 0, PL_API_carrier = 0, PL_API_note = 0, PL_API_octets = 0 };

struct route {
    int request_is, answer_is; /* a name that is no message does not compile */
    const char *method, *path, *request, *answer, *who, *text;
};

static const struct route routes[] = {
#define PL_REGISTRY_ROUTE(method, path, request, answer, who, text)                                \
    {PL_API_##request, PL_API_##answer, method, path, #request, #answer, who, text},
#define PL_ROUTE(method, path, suffix, when, session, reply, handler, ...)                         \
    PL_REGISTRY_ROUTE(method, path, __VA_ARGS__)
#include "api/route.def"
#include "api/registry_route.def"
#undef PL_ROUTE
#undef PL_REGISTRY_ROUTE
};

static void signed_object(struct pl_jw *j)
{
    text(j, "type", "object");
    pl_jw_key(j, "required");
    pl_jw_raw(j, PL_LIT("[\"proof\",\"statement\"]"));
}

static void content(struct pl_jw *j, const char *type, const char *message)
{
    object(j, "content");
    object(j, type);
    object(j, "schema");
    if (strcmp(message, "carrier") == 0)
        signed_object(j);
    else if (strcmp(message, "note") == 0 || strcmp(message, "octets") == 0)
        text(j, "type", "string");
    else if (strcmp(message, "text") != 0)
        reference(j, message);
    pl_jw_close(j, '}');
    pl_jw_close(j, '}');
    pl_jw_close(j, '}');
}

static void answer(struct pl_jw *j, const char *status, const char *about, const char *type,
                   const char *message)
{
    object(j, status);
    text(j, "description", about);
    content(j, type, message);
    pl_jw_close(j, '}');
}

static void parameter(struct pl_jw *j, const char *name, const char *in, bool required)
{
    pl_jw_open(j, '{');
    text(j, "name", name);
    text(j, "in", in);
    pl_jw_key(j, "required");
    pl_jw_bool(j, required);
    object(j, "schema");
    text(j, "type", "string");
    pl_jw_close(j, '}');
    pl_jw_close(j, '}');
}

static void parameters(struct pl_jw *j, const struct route *r)
{
    pl_jw_key(j, "parameters");
    pl_jw_open(j, '[');
    static const char *const in_path[] = {"handle", "vault_id", "tile", "log", "owner"};
    static const char *const in_query[] = {"tee", "measurement", "label", "page", "details"};
    char mark[32];
    for (size_t i = 0; i < sizeof(in_path) / sizeof(*in_path); i++) {
        snprintf(mark, sizeof(mark), "{%s}", in_path[i]);
        if (strstr(r->path, mark))
            parameter(j, in_path[i], "path", true);
    }
    for (size_t i = 0; i < sizeof(in_query) / sizeof(*in_query); i++) {
        snprintf(mark, sizeof(mark), "?%s=", in_query[i]);
        if (strstr(r->text, mark))
            parameter(j, in_query[i], "query", false);
    }
    if (strstr(r->text, "Idempotency-Key"))
        parameter(j, "Idempotency-Key", "header", false);
    pl_jw_close(j, ']');
}

static const char *type_of(const char *message)
{
    return strcmp(message, "note") == 0     ? "text/plain; charset=utf-8"
           : strcmp(message, "octets") == 0 ? "application/octet-stream"
                                            : "application/json";
}

static void call(struct pl_jw *j, const struct route *r)
{
    char method[8] = {0};
    for (size_t i = 0; r->method[i] && i < sizeof(method) - 1; i++)
        method[i] = (char)(r->method[i] | 0x20);
    object(j, method);
    text(j, "summary", r->text);
    text(j, "description", r->who);
    parameters(j, r);
    if (strcmp(r->request, "none") != 0) {
        object(j, "requestBody");
        content(j, type_of(r->request), r->request);
        pl_jw_close(j, '}');
    }
    object(j, "responses");
    answer(j, "200", "done", type_of(r->answer), r->answer);
    if (strcmp(r->answer, "receipt") == 0)
        answer(j, "202", "in force, not yet durable and cosigned", "application/json", r->answer);
    answer(j, "default", "refused or failed", "application/problem+json", "problem");
    pl_jw_close(j, '}');
    pl_jw_close(j, '}');
}

static bool of_registry(const struct route *r) { return strncmp(r->path, "/v1/vaults", 10) == 0; }

static void paths(struct pl_jw *j, bool registry)
{
    size_t n = sizeof(routes) / sizeof(routes[0]);
    object(j, "paths");
    for (size_t i = 0; i < n; i++) {
        size_t before = 0;
        while (before < i && strcmp(routes[before].path, routes[i].path) != 0)
            before++;
        if (before < i || of_registry(&routes[i]) != registry)
            continue;
        object(j, routes[i].path);
        for (size_t k = i; k < n; k++)
            if (strcmp(routes[k].path, routes[i].path) == 0)
                call(j, &routes[k]);
        pl_jw_close(j, '}');
    }
    pl_jw_close(j, '}');
}

static void new_line(struct pl_wr *out, int depth)
{
    pl_wr_u8(out, '\n');
    for (int k = 0; k < depth; k++)
        pl_wr_u8(out, ' ');
}

/* Lines and indents, so that a change of the document can be read as one. */
static void indent(struct pl_wr *out, struct pl_span json)
{
    int depth = 0;
    bool in_string = false;
    for (size_t i = 0; i < json.n; i++) {
        char c = (char)json.p[i];
        in_string ^= c == '"' && json.p[i - 1] != '\\';
        bool opens = !in_string && (c == '{' || c == '['),
             closes = !in_string && (c == '}' || c == ']');
        bool empty = opens && (json.p[i + 1] == '}' || json.p[i + 1] == ']');
        if (closes) {
            depth--;
            if (json.p[i - 1] != '{' && json.p[i - 1] != '[')
                new_line(out, depth);
        }
        pl_wr_u8(out, (uint8_t)c);
        depth += opens;
        if ((opens && !empty) || (!in_string && c == ','))
            new_line(out, depth);
    }
    pl_wr_u8(out, '\n');
}

/* What a registry reads and gives. */
static bool registry_schema(const char *name)
{
    return strcmp(name, "problem") == 0 || strncmp(name, "vault_", 6) == 0 ||
           strcmp(name, "entry_page") == 0;
}

static void openapi(struct pl_wr *out, bool registry)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
    struct pl_jw j = pl_jw(&w);
    pl_jw_open(&j, '{');
    text(&j, "openapi", "3.1.0");
    object(&j, "info");
    text(&j, "title", registry ? "Pleiad registry" : "Pleiad vault");
    text(&j, "version", PL_VERSION);
    text(&j, "description",
         registry
             ? "JSON over HTTP/2 over TLS 1.3, under a certificate that says nothing: entries are "
               "signed by vaults, and whoever reads them verifies them. Unknown fields and "
               "repeated keys are refused. Lengths of text count UTF-8 bytes."
             : "JSON over HTTP/2 over attested TLS 1.3. Unknown fields and repeated keys are "
               "refused. Lengths of text count UTF-8 bytes. A successful use of a replicated key "
               "has "
               "the header pleiad-spread if its calls may go to any replica. The value is a number "
               "that is equal at replicas with the same usable versions. An exported share "
               "has that header unless a quota counts it, in which case a reader asks all holders. "
               "Pleiad's programs name "
               "their protocol in the header pleiad-features. Any other client leaves that header "
               "out, and sends a user-agent.");
    pl_jw_close(&j, '}');
    paths(&j, registry);
    object(&j, "components");
    object(&j, "schemas");
    for (int k = 1; k < PL_API_COUNT; k++)
        if (!registry || registry_schema(pl_api_row((enum pl_api_msg)k)->name))
            schema(&j, pl_api_row((enum pl_api_msg)k));
    pl_jw_close(&j, '}');
    pl_jw_close(&j, '}');
    pl_jw_close(&j, '}');
    if (w.bad)
        out->bad = true;
    indent(out, pl_wr_span(&w));
}

/* A size is given in the largest unit that divides it. Each list ends with a size of 1. */
struct unit {
    long long size;
    const char *one, *several;
};
static const struct unit counts[] = {{1, "", ""}};
static const struct unit bytes[] = {
    {1 << 20, " MiB", " MiB"}, {1 << 10, " KiB", " KiB"}, {1, " byte", " bytes"}};
static const struct unit seconds[] = {{86400, " day", " days"},
                                      {3600, " hour", " hours"},
                                      {60, " minute", " minutes"},
                                      {1, " second", " seconds"}};

static void thousands(struct pl_wr *w, long long n)
{
    char digits[32];
    const int length = snprintf(digits, sizeof(digits), "%lld", n);
    for (int i = 0; i < length; i++) {
        pl_wr_str(w, i > 0 && (length - i) % 3 == 0 ? "," : "");
        pl_wr_u8(w, (uint8_t)digits[i]);
    }
}

static void limit(struct pl_wr *w, const char *what, long long n, const struct unit *unit,
                  const char *remark)
{
    while (n % unit->size != 0)
        unit++;
    pl_wr_str(w, "| ");
    pl_wr_str(w, what);
    pl_wr_str(w, " | ");
    thousands(w, n / unit->size);
    pl_wr_str(w, n == unit->size ? unit->one : unit->several);
    pl_wr_str(w, " | ");
    pl_wr_str(w, remark);
    pl_wr_str(w, *remark ? " |\n" : "|\n");
}

static void limits(struct pl_wr *w)
{
    pl_wr_str(w,
              "# Limits\n\n"
              "These are the limits that people meet. [`limit.def`](../core/api/limit.def) also "
              "has those of the protocol, with what\nhappens beyond each, and "
              "[openapi.json](openapi.json) has the size of every message field.\n"
              "`pleiad status` warns when a team has used four fifths of its room for members, "
              "groups, passkeys, policies, builds,\nlogins, waiting requests, keys or secrets. "
              "The sizing guide explains how to\n"
              "[size the hosts](guides/sizing.md#size-the-hosts), and how to\n"
              "[go beyond one constellation](guides/sizing.md#go-beyond-one-constellation).\n");
#define GROUP(heading)                                                                             \
    pl_wr_str(w, "\n## " heading "\n\n| What | At most | Remark |\n|---|--:|---|\n");
#define COUNT(what, value, remark)   limit(w, what, value, counts, remark);
#define BYTES(what, value, remark)   limit(w, what, value, bytes, remark);
#define SECONDS(what, value, remark) limit(w, what, value, seconds, remark);
#include "limits_docs.def"
}

/* Names and words for libFuzzer: one "entry" a line. */
static void dictionary(struct pl_wr *w)
{
    for (int k = 1; k < PL_API_COUNT; k++) {
        const struct pl_api_row *row = pl_api_row((enum pl_api_msg)k);
        for (size_t i = 0; i < row->fields; i++) {
            const struct pl_api_field *f = &row->field[i];
            pl_wr_str(w, "\"\\\"");
            pl_wr_str(w, f->name);
            pl_wr_str(w, "\\\":\"\n");
            for (size_t v = 1; f->kind == PL_F_ENUM && f->words[v]; v++) {
                pl_wr_str(w, "\"\\\"");
                pl_wr_str(w, f->words[v]);
                pl_wr_str(w, "\\\"\"\n");
            }
        }
    }
}

/* A small valid text of each message, behind the byte that names it. */
static int seeds(const char *dir)
{
    for (int k = 1; k < PL_API_COUNT; k++) {
        struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
        enum pl_api_msg kind = (enum pl_api_msg)k;
        char path[4096];
        pl_wr_u8(&w, (uint8_t)(k - 1));
        sample_write(&w, kind, SAMPLE_OVER, pl_api_row(kind)->fields);
        snprintf(path, sizeof(path), "%s/%s", dir, pl_api_row(kind)->name);
        FILE *f = fopen(path, "wb");
        if (!f || fwrite(w.p, 1, w.n, f) != w.n || fclose(f) != 0)
            return 1;
    }
    return 0;
}

int main(int argc, char **argv)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(1 << 20);
    if (argc == 3 && strcmp(argv[1], "seeds") == 0)
        return seeds(argv[2]);
    if (argc == 2 && strcmp(argv[1], "openapi") == 0)
        openapi(&w, false);
    else if (argc == 2 && strcmp(argv[1], "registry") == 0)
        openapi(&w, true);
    else if (argc == 2 && strcmp(argv[1], "limits") == 0)
        limits(&w);
    else if (argc == 2 && strcmp(argv[1], "dictionary") == 0)
        dictionary(&w);
    else
        return 2;
    return w.bad || fwrite(w.p, 1, w.n, stdout) != w.n || fflush(stdout) != 0;
}
