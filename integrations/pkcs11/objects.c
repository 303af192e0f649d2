/* The objects that have handles, and searches, each of which asks the agent for a new listing. */
#include "base/secret.h"
#include "integrations/pkcs11/internal.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

enum { FOUND_MAX = 64 << 20 };

static void *by_contents;             /* a tree of tsearch */
static struct p11_object **by_handle; /* handle 1 is first */
static size_t objects, capacity;

static int compare_spans(struct pl_span a, struct pl_span b)
{
    if (a.n != b.n)
        return a.n < b.n ? -1 : 1;
    return a.n ? memcmp(a.p, b.p, a.n) : 0;
}

struct pl_span p11_object_label(const struct p11_object *o)
{
    if (o->kind == CKO_PUBLIC_KEY && o->key.public_label.n)
        return o->key.public_label;
    return o->kind == CKO_CERTIFICATE ? o->key.certificate_label : o->key.label;
}

static int compare(const void *left, const void *right)
{
    const struct p11_object *a = left, *b = right;
    const CK_ULONG x[] = {a->kind, a->key.type, a->key.version, a->position, a->key.restrictions};
    const CK_ULONG y[] = {b->kind, b->key.type, b->key.version, b->position, b->key.restrictions};
    const int order[] = {compare_spans(a->key.name, b->key.name),
                         memcmp(x, y, sizeof(x)),
                         compare_spans(a->key.id, b->key.id),
                         compare_spans(p11_object_label(a), p11_object_label(b)),
                         a->kind == CKO_CERTIFICATE ? 0
                                                    : compare_spans(a->key.subject, b->key.subject),
                         compare_spans(a->key.mechanisms, b->key.mechanisms),
                         compare_spans(a->key.identity, b->key.identity),
                         compare_spans(a->key.public_key, b->key.public_key),
                         compare_spans(a->certificate.der, b->certificate.der)};
    for (size_t i = 0; i < P11_COUNT(order); i++)
        if (order[i])
            return order[i];
    return 0;
}

static struct pl_span keep(struct pl_wr *w, struct pl_span bytes)
{
    pl_wr_bytes(w, bytes);
    return pl_span(w->p + w->n - bytes.n, bytes.n);
}

/* The copy and the bytes that it refers to are one allocation. */
struct p11_object *p11_object_copy(const struct p11_object *from)
{
    struct p11_object o = {from->kind,      from->key,        from->certificate, from->position,
                           from->session,   from->slot,       from->secret,      from->secret_type,
                           .references = 1, .size = sizeof(o)};
    struct pl_span *const spans[] = {&o.key.name,
                                     &o.key.id,
                                     &o.key.public_key,
                                     &o.key.label,
                                     &o.key.certificate_label,
                                     &o.key.identity,
                                     &o.key.mechanisms,
                                     &o.key.public_label,
                                     &o.key.subject,
                                     &o.key.sealed,
                                     &o.certificate.der,
                                     &o.secret};
    for (size_t i = 0; i < P11_COUNT(spans); i++)
        o.size += spans[i]->n;
    struct p11_object *to = malloc(o.size);
    if (!to)
        return NULL;
    struct pl_wr w = pl_wr_fixed(to + 1, o.size - sizeof(o));
    for (size_t i = 0; i < P11_COUNT(spans); i++)
        *spans[i] = keep(&w, *spans[i]);
    if (o.kind == CKO_CERTIFICATE)
        p11_certificate_parse(&o.certificate, o.certificate.der);
    return memcpy(to, &o, sizeof(o));
}

void p11_object_put(struct p11_object **object)
{
    if (*object && --(*object)->references == 0) {
        pl_wipe(*object, (*object)->size);
        free(*object);
    }
    *object = NULL;
}

/* The stored object that equals this one. The caller holds the lock. */
static struct p11_object *intern(const struct p11_object *object)
{
    struct p11_object **node = tfind(object, &by_contents, compare);
    struct p11_object *stored = node ? *node : p11_object_copy(object);
    if (!node && stored && !tsearch(stored, &by_contents, compare)) {
        free(stored);
        return NULL;
    }
    if (stored)
        stored->destroyed = false;
    return stored;
}

/* An object loses its handle when that comes to refer to a changed one. */
static bool has_handle(const struct p11_object *o)
{
    return o->handle && by_handle[o->handle - 1] == o;
}

static bool assign_handle(struct p11_object *o)
{
    if (objects == capacity) {
        void *larger = reallocarray((void *)by_handle, 2 * capacity + 16, sizeof(*by_handle));
        if (!larger)
            return false;
        by_handle = larger;
        capacity = 2 * capacity + 16;
    }
    by_handle[objects++] = o;
    o->handle = objects;
    return true;
}

static CK_RV store_in_session(CK_OBJECT_HANDLE *handle, const struct p11_object *object)
{
    p11_lock();
    const CK_RV rv = p11_session_object_store(handle, object);
    p11_unlock();
    return rv;
}

CK_RV p11_object_add(CK_OBJECT_HANDLE *out, const struct p11_object *object)
{
    *out = CK_INVALID_HANDLE;
    if (object->session)
        return store_in_session(out, object);
    p11_lock();
    struct p11_object *stored = intern(object);
    const bool added = stored && (has_handle(stored) || assign_handle(stored));
    *out = added ? stored->handle : CK_INVALID_HANDLE;
    p11_unlock();
    return added ? CKR_OK : CKR_HOST_MEMORY;
}

CK_RV p11_object_replace(CK_OBJECT_HANDLE handle, const struct p11_object *object)
{
    if (object->session)
        return store_in_session(&handle, object);
    p11_lock();
    struct p11_object *stored = intern(object);
    if (stored) {
        by_handle[handle - 1] = stored;
        stored->handle = handle;
    }
    p11_unlock();
    return stored ? CKR_OK : CKR_HOST_MEMORY;
}

struct p11_object *p11_object_get(struct p11_session *session, CK_OBJECT_HANDLE handle)
{
    p11_object_put(&session->held);
    p11_lock();
    struct p11_object *o =
        handle - 1 < objects ? by_handle[handle - 1] : p11_session_object_find(handle);
    if (o && !o->destroyed && (o->session ? o->slot : p11_slot_of(o->key.type)) == session->slot) {
        o->references++;
        session->held = o;
    }
    p11_unlock();
    return session->held;
}

void p11_objects_free(void)
{
    tdestroy(by_contents, free);
    free((void *)by_handle);
    by_contents = NULL;
    by_handle = NULL;
    objects = capacity = 0;
}

/* ---- Searching ------------------------------------------------------------------------------- */

CK_RV p11_keys_list(struct p11_reply *out, enum pl_agent_search search, struct pl_span value)
{
    uint8_t data[1 + PL_AGENT_LABEL_MAX];
    struct pl_wr w = pl_wr_fixed(data, sizeof(data));
    pl_wr_u8(&w, (uint8_t)search);
    pl_wr_bytes(&w, value); /* one that is too long is left out, and matches no object anyway */
    return p11_call(out, &(struct pl_agent_request){.op = PL_AGENT_LIST,
                                                    .version = p11_newest_type(),
                                                    .data = pl_span(data, w.n),
                                                    .extra = PL_LIT("\x01")});
}

/* The agent does not index the labels and ids of issuers' certificates, which have a slash. */
static CK_RV list_candidates(struct p11_reply *out, struct p11_template t)
{
    const struct pl_span label = p11_template_get(t, CKA_LABEL), id = p11_template_get(t, CKA_ID);
    const bool has_class = p11_template_get(t, CKA_CLASS).n > 0;
    const bool certificates = p11_template_allows(t, CKA_CLASS, CKO_CERTIFICATE);
    if (label.n && !(certificates && memchr(label.p, '/', label.n)))
        return p11_keys_list(out, PL_AGENT_BY_LABEL, label);
    if (id.n && !(certificates && memchr(id.p, '/', id.n)))
        return p11_keys_list(out, PL_AGENT_BY_ID, id);
    return p11_keys_list(out, has_class && certificates ? PL_AGENT_WITH_CERTIFICATES : PL_AGENT_ANY,
                         PL_LIT(""));
}

bool p11_key_next(struct pl_agent_key *out, struct pl_rd *listing, CK_SLOT_ID slot)
{
    while (pl_agent_key_read(out, listing))
        if (pl_type_row_of_agent(out->type)->agent && p11_slot_of(out->type) == slot)
            return true;
    return false;
}

struct pl_agent_key p11_key_with_public(struct pl_span listing, CK_SLOT_ID slot,
                                        struct pl_span public_key, struct pl_span id)
{
    struct pl_agent_key key, found = {0};
    for (struct pl_rd r = pl_rd(listing); public_key.n && p11_key_next(&key, &r, slot);)
        if (pl_span_eq(key.public_key, public_key) &&
            (!found.type || (id.n && pl_span_eq(key.id, id))))
            found = key;
    return found;
}

static CK_RV consider(struct p11_session *s, struct p11_template t, const struct p11_object *object)
{
    CK_OBJECT_HANDLE handle = CK_INVALID_HANDLE;
    if (!p11_template_matches(t, object))
        return CKR_OK;
    P11_TRY(p11_object_add(&handle, object));
    pl_wr_bytes(&s->found, pl_span(&handle, sizeof(handle)));
    return s->found.bad ? CKR_HOST_MEMORY : CKR_OK;
}

static CK_RV consider_key(struct p11_session *s, struct p11_template t,
                          const struct pl_agent_key *key)
{
    struct p11_chain chain PL_CLEANUP(p11_chain_free) = {0};
    if (key->public_key.n == 0)
        return consider(s, t, &(struct p11_object){CKO_SECRET_KEY, .key = *key});
    P11_TRY(consider(s, t, &(struct p11_object){CKO_PRIVATE_KEY, .key = *key}));
    P11_TRY(consider(s, t, &(struct p11_object){CKO_PUBLIC_KEY, .key = *key}));
    if ((key->flags & PL_AGENT_KEY_CERTIFIED) && p11_template_allows(t, CKA_CLASS, CKO_CERTIFICATE))
        P11_TRY(p11_chain_read(&chain, key));
    for (size_t i = 0; i < chain.n; i++)
        P11_TRY(consider(s, t,
                         &(struct p11_object){CKO_CERTIFICATE, *key, chain.at[i], .position = i}));
    return CKR_OK;
}

CK_RV C_FindObjectsInit(CK_SESSION_HANDLE handle, CK_ATTRIBUTE *attributes, CK_ULONG n)
{
    const struct p11_template t = {attributes, n};
    struct p11_reply reply PL_CLEANUP(p11_reply_free) = {0};
    struct pl_agent_key key;
    P11_SESSION(s, handle);
    P11_REQUIRE(!s->searching, CKR_OPERATION_ACTIVE);
    P11_TRY(p11_template_check(t));
    P11_TRY(list_candidates(&reply, t));
    pl_wr_free(&s->found);
    s->found = pl_wr_heap(FOUND_MAX);
    s->returned = 0;
    struct pl_rd listing = pl_rd(reply.response.data);
    while (p11_key_next(&key, &listing, s->slot))
        P11_TRY(consider_key(s, t, &key));
    P11_REQUIRE(!listing.bad, CKR_DEVICE_ERROR);
    p11_lock();
    p11_session_objects_search(&s->found, s->slot, t);
    p11_unlock();
    P11_REQUIRE(!s->found.bad, CKR_HOST_MEMORY);
    s->searching = true;
    return CKR_OK;
}

CK_RV C_FindObjects(CK_SESSION_HANDLE handle, CK_OBJECT_HANDLE *out, CK_ULONG room, CK_ULONG *n)
{
    P11_SESSION(s, handle);
    P11_REQUIRE(s->searching, CKR_OPERATION_NOT_INITIALIZED);
    P11_REQUIRE(out && n, CKR_ARGUMENTS_BAD);
    for (*n = 0; *n < room && s->returned < s->found.n / sizeof(*out); ++*n)
        memcpy(&out[*n], s->found.p + s->returned++ * sizeof(*out), sizeof(*out));
    return CKR_OK;
}

CK_RV C_FindObjectsFinal(CK_SESSION_HANDLE handle)
{
    P11_SESSION(s, handle);
    P11_REQUIRE(s->searching, CKR_OPERATION_NOT_INITIALIZED);
    s->searching = false;
    pl_wr_free(&s->found);
    return CKR_OK;
}
