/* The JSON arguments of pl_hsm_manage(). A name has the same type in every action. */
#include "client/sdk/manage.h"

#include <string.h>

enum { ARGUMENTS_BYTES = 32 << 20 };
enum kind { TEXT, DOCUMENT, LIST, NUMBER };

#define FIELD(name, kind)                                                                          \
    {                                                                                              \
#name, kind, offsetof(struct pl_manage_arguments, name)                                    \
    }
static const struct field {
    const char *name;
    enum kind kind;
    size_t offset;
} fields[] = {
    FIELD(app, TEXT),
    FIELD(approval, TEXT),
    FIELD(approvals, LIST),
    FIELD(body, DOCUMENT),
    FIELD(claims, LIST),
    FIELD(deadline_ms, NUMBER),
    FIELD(document, DOCUMENT),
    FIELD(identity, TEXT),
    FIELD(key, TEXT),
    FIELD(label, TEXT),
    FIELD(life_s, NUMBER),
    FIELD(limit, NUMBER),
    FIELD(measurement, TEXT),
    FIELD(method, TEXT),
    FIELD(name, TEXT),
    FIELD(note, TEXT),
    FIELD(op, TEXT),
    FIELD(path, TEXT),
    FIELD(policy, DOCUMENT),
    FIELD(profile, DOCUMENT),
    FIELD(reason, TEXT),
    FIELD(requester, TEXT),
    FIELD(seen, TEXT),
    FIELD(tee, TEXT),
    FIELD(url, TEXT),
    FIELD(vault, TEXT),
    FIELD(assertion, DOCUMENT),
    FIELD(descriptor, DOCUMENT),
    FIELD(grant, DOCUMENT),
    FIELD(owner, DOCUMENT),
    FIELD(previous, DOCUMENT),
    FIELD(state, TEXT),
    FIELD(type, TEXT),
};
enum { FIELDS = sizeof(fields) / sizeof(*fields) };

enum use { REFUSED, OPTIONAL, REQUIRED };

static enum use use_of(const char *name, const char *takes)
{
    while (*takes) {
        const size_t n = strcspn(takes, "? ");
        if (pl_span_is(pl_span(takes, n), name))
            return takes[n] == '?' ? OPTIONAL : REQUIRED;
        takes += n + strspn(takes + n, "? ");
    }
    return REFUSED;
}

struct reader {
    struct pl_json json;
    char *next, *end; /* the memory that is left for strings */
};

static const char *read_text(struct reader *r)
{
    char *text = r->next;
    size_t n;
    if (pl_json_str(&r->json, text, (size_t)(r->end - text), 0, &n))
        r->next += n + 1;
    return text;
}

static void read_list(struct pl_manage_list *out, struct reader *r)
{
    for (pl_json_array(&r->json); pl_json_item(&r->json);)
        if (out->n < PL_MANAGE_LIST_MAX)
            out->text[out->n++] = read_text(r);
        else
            pl_json_refuse(&r->json, PL_FAIL(JSON_LENGTH));
}

/* A document is an object, or the text of its file as a string. */
static struct pl_bytes read_document(struct reader *r)
{
    struct pl_span text = {0};
    if (pl_json_peek(&r->json) == PL_JSON_OBJECT)
        pl_json_raw(&r->json, &text);
    else
        text = pl_span_str(read_text(r));
    if (!text.n)
        pl_json_refuse(&r->json, PL_FAIL(JSON_LENGTH));
    return pl_bytes_of(text);
}

static void read_value(void *out, struct reader *r, enum kind kind)
{
    if (kind == TEXT)
        *(const char **)out = read_text(r);
    else if (kind == DOCUMENT)
        *(struct pl_bytes *)out = read_document(r);
    else if (kind == LIST)
        read_list(out, r);
    else
        pl_json_u53(&r->json, INT32_MAX, out);
}

pl_err pl_manage_read(struct pl_manage_arguments *out, struct pl_span json, const char *takes)
{
    bool given[FIELDS] = {false};
    char pointer[PL_JSON_POINTER_MAX];
    struct pl_span name;
    PL_REQUIRE(json.n <= ARGUMENTS_BYTES, INPUT_SIZE);
    /* No string is longer than its JSON text, and the last byte stays zero. */
    out->memory = pl_wr_heap(json.n + 1);
    pl_wr_zeros(&out->memory, json.n + 1);
    PL_TRY(pl_wr_end(&out->memory));
    struct reader r = {.next = (char *)out->memory.p, .end = (char *)out->memory.p + json.n};
    pl_json_init(&r.json, json.n ? json : PL_LIT("{}"));
    for (pl_json_object(&r.json); pl_json_key(&r.json, &name);) {
        size_t i = 0;
        while (i < FIELDS && !pl_span_is(name, fields[i].name))
            i++;
        if (i == FIELDS || use_of(fields[i].name, takes) == REFUSED) {
            pl_json_refuse(&r.json, PL_FAIL(JSON_UNKNOWN));
        } else if (pl_json_peek(&r.json) == PL_JSON_NULL) {
            pl_json_null(&r.json);
        } else {
            given[i] = true;
            read_value((char *)out + fields[i].offset, &r, fields[i].kind);
        }
    }
    const pl_err e = pl_json_end(&r.json);
    if (e != PL_OK) {
        pl_json_pointer(&r.json, pointer, sizeof(pointer));
        return pl_hsm_explain(e, "arguments%s", pointer);
    }
    for (size_t i = 0; i < FIELDS; i++)
        if (!given[i] && use_of(fields[i].name, takes) == REQUIRED)
            return pl_hsm_explain(PL_FAIL(JSON_MISSING), "arguments/%s", fields[i].name);
    return PL_OK;
}
