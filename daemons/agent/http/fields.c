/* Refuses or notes the parameters that a route of Vault's API does not take. */
#include "daemons/agent/http/http.h"

#include <stdio.h>
#include <string.h>

/* With these, Vault answers from a snapshot or with its help, on every route. */
static const char refused_in_a_query[] = "help read_snapshot_id recover_snapshot_id";

static bool is_listed(const char *list, const char *name, const json_t *value)
{
    const struct pl_span text = pl_span_str(json_string_value(value));
    for (const char *p = list; p && *p; p += strspn(p, " ")) {
        const size_t n = strcspn(p, " "), name_n = strcspn(p, " =");
        if (pl_span_is(pl_span(p, n), "*") ||
            (pl_span_is(pl_span(p, name_n), name) &&
             (n == name_n || pl_span_eq(pl_span(p + name_n + 1, n - name_n - 1), text))))
            return true;
        p += n;
    }
    return false;
}

static bool is_empty(const json_t *value)
{
    const char *text = json_string_value(value);
    if (text)
        return !*text || is_listed("0 0s false", text, NULL);
    return !json_is_true(value) && json_number_value(value) == 0 && !json_array_size(value) &&
           !json_object_size(value);
}

/* Clients also send the parameters that they do not use, with such values. */
static bool is_unset(json_t *value)
{
    for (void *it = json_object_iter(value); it; it = json_object_iter_next(value, it))
        if (!is_empty(json_object_iter_value(it)))
            return false;
    return json_is_object(value) || is_empty(value);
}

/* The list is printed and logged, so it has only plain names, and ends with ... when it is full. */
static void note(char ignored[static TRANSIT_IGNORED_SIZE], const char *name)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
    const size_t n = strlen(ignored), name_n = strlen(name);
    if (!name_n || name_n > 40 || strspn(name, plain) < name_n ||
        n + name_n + sizeof("  ...") > TRANSIT_IGNORED_SIZE)
        name = "...";
    if (!is_listed(ignored, name, NULL))
        snprintf(ignored + n, TRANSIT_IGNORED_SIZE - n, "%s%s", n ? " " : "", name);
}

static pl_err check_object(char ignored[static TRANSIT_IGNORED_SIZE], json_t *object,
                           const char *known, const char *also_known, const char *refused)
{
    for (void *it = json_object_iter(object); it; it = json_object_iter_next(object, it)) {
        const char *name = json_object_iter_key(it);
        json_t *value = json_object_iter_value(it);
        if (is_listed(known, name, value) || is_listed(also_known, name, value) || is_unset(value))
            continue;
        if (is_listed(refused, name, value))
            return TRANSIT_INVALID("the agent does not support %s on this route", name);
        note(ignored, name);
    }
    return PL_OK;
}

pl_err transit_fields_check(char ignored[static TRANSIT_IGNORED_SIZE],
                            const struct transit_fields *f, const struct transit_http *http,
                            json_t *body)
{
    json_t *inner = f->inner ? json_object_get(body, f->inner) : NULL;
    const bool single = f->inner && strcmp(f->inner, "batch_input") == 0 && !json_is_array(inner);
    const char *listing = strcmp(http->method, "LIST") == 0 ? "list" : NULL;
    *ignored = '\0';
    PL_TRY(check_object(ignored, http->query, f->query, listing, refused_in_a_query));
    PL_TRY(check_object(ignored, http->query, f->query, listing, f->refused));
    PL_TRY(check_object(ignored, body, f->body, single ? f->members : NULL, f->refused));
    PL_TRY(check_object(ignored, inner, f->members, NULL, f->refused));
    for (size_t i = 0; i < json_array_size(inner); i++)
        PL_TRY(check_object(ignored, json_array_get(inner, i), f->members, NULL, f->refused));
    return PL_OK;
}

void transit_field_ignore(char ignored[static TRANSIT_IGNORED_SIZE], json_t *body, const char *name)
{
    if (!is_unset(json_object_get(body, name)))
        note(ignored, name);
}

/* These are Vault's words, which its users and their scripts know. */
json_t *transit_ignored_warning(const char *ignored)
{
    return *ignored ? json_sprintf("Endpoint ignored these unrecognized parameters: [%s]", ignored)
                    : NULL;
}

void transit_log_ignored(const struct agent_client *c, const char *operation, const char *ignored)
{
    if (*ignored)
        pl_event(PL_LOG_WARN, "parameters-ignored", "operation", operation, "parameters", ignored,
                 "client", agent_client_name(c), NULL);
}
