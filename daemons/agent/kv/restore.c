/* The route `restore`, which copies a secret of another server with its version numbers and times.
 *
 * Each request has that server's whole metadata and at most one value, and makes one atomic change.
 * A readable version is left out until its value has arrived. A deleted one without a value counts
 * as destroyed, because it could not be undeleted.
 *
 * The result is marked as a copy, and any other change removes the mark. Only a marked secret takes
 * further requests, so a restore never undoes what a client has done here. The mark lists the
 * versions whose values a restore has destroyed, and those never get a value again. */
#include "daemons/agent/kv/kv.h"
#include "platform/input/input.h"
#include "private/cleanup.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { US = 1000000, TIME_TEXT_MAX = 40, CUSTOM_MAX = 64, CUSTOM_TEXT_MAX = 512 };

/* ---- Metadata as Vault returns it ------------------------------------------------------------ */

static pl_err read_time(int64_t *out_us, const json_t *object, const char *field, bool required)
{
    const char *text = "";
    int64_t seconds = 0;
    PL_TRY(transit_text(&text, object, field));
    if (!*text && !required)
        return PL_OK;
    if (strlen(text) > TIME_TEXT_MAX || pl_input_time(&seconds, pl_span_str(text)) ||
        seconds <= 0 || seconds >= INT64_MAX / US)
        return TRANSIT_INVALID("%s must be a time after 1970 in the form of RFC 3339", field);
    const char *digit = text + strcspn(text, ".");
    digit += *digit == '.';
    *out_us = seconds * US;
    for (int64_t unit = US / 10; unit && *digit >= '0' && *digit <= '9'; unit /= 10)
        *out_us += unit * (*digit++ - '0');
    return PL_OK;
}

pl_err kv_settings_read(struct kv_settings *out, const json_t *object)
{
    PL_TRY(transit_flag(&out->cas_required, object, "cas_required"));
    PL_TRY(transit_duration(&out->delete_after_s, object, "delete_version_after"));
    PL_TRY(transit_number(&out->max_versions, object, "max_versions"));
    if (out->max_versions > KV_VERSIONS_MAX)
        return TRANSIT_INVALID("max_versions may be at most %d; lower it", KV_VERSIONS_MAX);
    return PL_OK;
}

static pl_err read_custom(struct kv_secret *out, json_t *custom)
{
    bool valid = !custom || json_is_null(custom) ||
                 (json_is_object(custom) && json_object_size(custom) <= CUSTOM_MAX);
    for (void *it = json_object_iter(custom); it; it = json_object_iter_next(custom, it)) {
        const json_t *value = json_object_iter_value(it);
        valid = valid && json_is_string(value) && json_string_length(value) <= CUSTOM_TEXT_MAX &&
                strlen(json_string_value(value)) == json_string_length(value) &&
                strlen(json_object_iter_key(it)) <= CUSTOM_TEXT_MAX;
    }
    if (!valid)
        return TRANSIT_INVALID("custom_metadata may have %d texts of at most %d bytes", CUSTOM_MAX,
                               CUSTOM_TEXT_MAX);
    out->custom = json_object_size(custom) ? json_incref(custom) : NULL;
    return PL_OK;
}

static pl_err read_version(struct kv_secret *out, const char *name, const json_t *about)
{
    struct kv_version *v = &out->version[out->versions++];
    uint64_t number = 0;
    if (*name == '0' || pl_undecimal(&number, pl_span_str(name)) != PL_OK || number < out->oldest ||
        number > out->current)
        return TRANSIT_INVALID("a version is not between oldest_version and current_version");
    v->number = (uint32_t)number;
    PL_TRY(read_time(&v->created_us, about, "created_time", true));
    PL_TRY(read_time(&v->deleted_us, about, "deletion_time", false));
    return transit_flag(&v->destroyed, about, "destroyed");
}

static int by_number(const void *a, const void *b)
{
    const struct kv_version *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

pl_err kv_history_read(struct kv_secret *out, const json_t *metadata)
{
    json_t *versions = json_object_get(metadata, "versions");
    if (!json_is_object(versions) || json_object_size(versions) > KV_VERSIONS_MAX)
        return TRANSIT_INVALID("the metadata must list at most %d versions", KV_VERSIONS_MAX);
    PL_TRY(read_time(&out->created_us, metadata, "created_time", true));
    PL_TRY(read_time(&out->updated_us, metadata, "updated_time", true));
    PL_TRY(transit_number(&out->current, metadata, "current_version"));
    PL_TRY(transit_number(&out->oldest, metadata, "oldest_version"));
    if (out->oldest > out->current || out->current > INT32_MAX)
        return TRANSIT_INVALID("current_version must be between oldest_version and %d", INT32_MAX);
    PL_TRY(kv_settings_read(&out->settings, metadata));
    PL_TRY(read_custom(out, json_object_get(metadata, "custom_metadata")));
    out->version = calloc(json_object_size(versions) + 1, sizeof(*out->version));
    PL_REQUIRE(out->version, NO_MEMORY);
    for (void *it = json_object_iter(versions); it; it = json_object_iter_next(versions, it))
        PL_TRY(read_version(out, json_object_iter_key(it), json_object_iter_value(it)));
    qsort(out->version, out->versions, sizeof(*out->version), by_number);
    out->exists = true;
    return PL_OK;
}

bool kv_history_continues(const struct kv_secret *later, const struct kv_secret *earlier)
{
    bool same = later->created_us == earlier->created_us && later->current >= earlier->current &&
                later->oldest >= earlier->oldest;
    for (size_t i = 0; same && i < earlier->versions; i++) {
        const struct kv_version *v = kv_version_find(later, earlier->version[i].number);
        same = v ? v->created_us == earlier->version[i].created_us
                 : earlier->version[i].number < later->oldest;
    }
    return same;
}

/* ---- Requests -------------------------------------------------------------------------------- */

struct restore {
    struct kv_secret source;
    uint32_t number; /* of the request's value; 0 without one */
    struct pl_wr value;
    json_t *mark;
};

static void restore_free(struct restore *r)
{
    kv_secret_free(&r->source);
    pl_wr_free(&r->value);
    json_decref(r->mark);
}

/* A new reference, or NULL. */
static json_t *mark_of(const struct pl_kv_entry *entry)
{
    const struct pl_bytes text = pl_kv_metadata(entry);
    json_auto_t *document = text.n ? json_loadb(text.p, text.n, 0, NULL) : NULL;
    return json_incref(json_object_get(document, "copy"));
}

/* Returns false if the version is left out. Its first time of deletion stays. */
static bool adapt(struct kv_version *v, const struct restore *r, const struct kv_secret *present)
{
    const struct kv_version *had = kv_version_find(present, v->number);
    const bool has_value = v->number == r->number || (had && !had->destroyed);
    if (kv_version_is_readable(v))
        return has_value;
    if (had && had->deleted_us && v->deleted_us && had->deleted_us < v->deleted_us)
        v->deleted_us = had->deleted_us;
    v->destroyed |= !has_value;
    return true;
}

static bool is_listed(const json_t *numbers, uint32_t number)
{
    for (size_t i = 0; i < json_array_size(numbers); i++)
        if (json_integer_value(json_array_get(numbers, i)) == number)
            return true;
    return false;
}

/* Carries the list of the present mark over to the next, with what this request destroys. */
static pl_err keep_erased(const struct restore *r, const struct kv_secret *s, const json_t *mark)
{
    json_auto_t *erased = json_array();
    for (const struct kv_version *had = s->version; had < s->version + s->versions; had++) {
        const struct kv_version *v = kv_version_find(&r->source, had->number);
        if (!v || !(had->destroyed ? is_listed(json_object_get(mark, "erased"), v->number)
                                   : v->destroyed))
            continue;
        if (!v->destroyed)
            return TRANSIT_INVALID(
                "version %u has been destroyed, and a restore never brings one back", v->number);
        PL_REQUIRE(json_array_append_new(erased, json_integer(v->number)) == 0, NO_MEMORY);
    }
    PL_REQUIRE(json_object_set(r->mark, "erased", erased) == 0, NO_MEMORY);
    return PL_OK;
}

static pl_err copy(void *arg, struct kv_secret *s, struct pl_kv_entry *entry)
{
    const struct restore *r = arg;
    json_auto_t *mark = mark_of(entry);
    if (s->exists && !(mark && kv_history_continues(&r->source, s)))
        return TRANSIT_INVALID("the path has another secret, or one that has been changed here, "
                               "and a restore never replaces one");
    const struct kv_version *held = kv_version_find(s, r->number);
    if (held && !held->destroyed)
        return TRANSIT_INVALID("version %u " KV_HAS_VALUE ", and a restore never replaces one",
                               r->number);
    PL_TRY(keep_erased(r, s, mark));
    struct kv_secret next = r->source;
    next.version = calloc(r->source.versions + 1, sizeof(*next.version));
    PL_REQUIRE(next.version, NO_MEMORY);
    next.versions = 0;
    next.copy = r->mark;
    json_incref(next.custom);
    for (size_t i = 0; i < r->source.versions; i++) {
        next.version[next.versions] = r->source.version[i];
        next.versions += adapt(&next.version[next.versions], r, s);
    }
    for (const struct kv_version *had = s->version; had < s->version + s->versions; had++) {
        const struct kv_version *v = kv_version_find(&next, had->number);
        if (!v || v->destroyed || v->number == r->number)
            pl_kv_drop(entry, had->number, had->number);
    }
    kv_secret_free(s);
    *s = next;
    return r->number ? pl_kv_add(entry, r->number) : PL_OK;
}

/* A restore can do what each of these rights allows. The mark `undeleting` makes `pleiad move`
 * delete a version in Vault, so only the user who runs that command may set it. */
static pl_err check_rights(const struct kv_exchange *x, bool marks)
{
    const struct agent_client *c = x->client;
    if (!agent_permits_path(c, x->path, "write") || !agent_permits_path(c, x->path, "delete") ||
        !agent_permits_path(c, x->path, "destroy"))
        return agent_explain(PL_FAIL(DENIED),
                             "a restore also needs the rights write, delete and destroy");
    if (marks && (c->peer || c->socket == AGENT_TCP || c->user != geteuid()))
        return agent_explain(PL_FAIL(DENIED),
                             "only the agent's own user may give undeleting, through its socket");
    return PL_OK;
}

pl_err kv_restore(struct kv_exchange *x)
{
    struct restore r PL_CLEANUP(restore_free) = {.value = pl_wr_heap(PL_KV_VALUE_MAX)};
    uint32_t undeleting = 0;
    PL_TRY(transit_number(&undeleting, x->body, "undeleting"));
    PL_TRY(check_rights(x, undeleting != 0));
    PL_TRY(kv_history_read(&r.source, json_object_get(x->body, "metadata")));
    PL_TRY(transit_number(&r.number, x->body, "version"));
    const struct kv_version *v = kv_version_find(&r.source, r.number);
    const json_t *data = json_object_get(x->body, "data");
    if ((r.number || data) && (!v || v->destroyed || !json_is_object(data)))
        return TRANSIT_INVALID("data must be an object, and version one that is not destroyed");
    PL_TRY(r.number ? kv_value_of(&r.value, x->http->body, true) : PL_OK);
    r.mark = json_pack("{sI}", "undeleting", (json_int_t)undeleting);
    PL_REQUIRE(r.mark, NO_MEMORY);
    x->status = TRANSIT_NO_CONTENT;
    x->restores = true;
    return kv_secret_change(x, pl_wr_span(&r.value), copy, &r);
}

pl_err kv_read_restore(struct kv_exchange *x)
{
    struct kv_secret s PL_CLEANUP(kv_secret_free) = {0};
    struct pl_kv_entry *entry PL_CLEANUP(pl_kv_entry_cleanup) = NULL;
    PL_TRY(kv_secret_read(&s, &entry, x, x->path));
    json_t *mark = mark_of(entry);
    x->status = mark ? 0 : KV_NOT_FOUND;
    return mark ? kv_put(x, mark) : PL_OK;
}
