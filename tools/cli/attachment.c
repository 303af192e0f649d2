/* The wrong attachment: a file that a command has refused because it is of another kind. */
#include "private/requests.h"
#include "tools/cli/input.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define KIND(name) (1U << PL_INPUT_##name)
#define POLICIES   (KIND(POLICY) | KIND(GRANT))

enum { SHOWN_OF_LONG_NAME = 40 };

/* What a command's arguments, or an option of any command, must be. */
static const struct wanted {
    const char *noun, *verb; /* without a noun, `verb` is the option */
    const char *words;
    unsigned kinds;
} wanted[] = {
    {"approve", "", "a request", KIND(REQUEST) | KIND(RESTORE)},
    {"approval", "show", "a request", KIND(REQUEST)},
    {"approval", "sign", "a request", KIND(REQUEST)},
    {"team", "apply", "a request", KIND(REQUEST)},
    {"join", "", "an invitation", KIND(INVITATION) | KIND(RESTORE)},
    {"team", "add", "a reply or a public key", KIND(REPLY) | KIND(PUBLIC_KEY) | KIND(PRIVATE_KEY)},
    {"team", "found", "a reply", KIND(REPLY)},
    {"policy", "check", "a policy", POLICIES},
    {"profile", "stage", "a profile", KIND(PROFILE)},
    {"profile", "promote", "a profile", KIND(PROFILE)},
    {NULL, "anchor", "an anchor", KIND(ANCHOR) | KIND(GRANT)},
    {NULL, "approval", "a request", KIND(REQUEST)},
    {NULL, "descriptor", "a descriptor", KIND(DESCRIPTOR)},
    {NULL, "grant", "a policy or a grant", POLICIES},
    {NULL, "key", "a descriptor", KIND(DESCRIPTOR) | KIND(PUBLIC_KEY) | KIND(PRIVATE_KEY)},
    {NULL, "policy", "a policy", POLICIES},
};

static const char *const kinds[][2] = {
    [PL_INPUT_INVITATION] = {"an invitation",
                             "give it to `pleiad join` in the new member's folder"},
    [PL_INPUT_REPLY] = {"a new member's reply", "give it to `pleiad team add`"},
    [PL_INPUT_REQUEST] = {"a request for approval", "give it to `pleiad approve`"},
    [PL_INPUT_RESTORE] = {"a restore file", "give it to `pleiad restore`"},
    [PL_INPUT_ANCHOR] = {"an anchor", "give it as --anchor"},
    [PL_INPUT_POLICY] = {"a policy", "`pleiad policy explain` says what it allows"},
    [PL_INPUT_GRANT] = {"a grant", "give it as --grant"},
    [PL_INPUT_PROFILE] = {"a build's profile", "give it to `pleiad profile stage`"},
    [PL_INPUT_DESCRIPTOR] = {"a key's descriptor", "give it as --key"},
    [PL_INPUT_PUBLIC_KEY] = {"a public key", "`pleiad team add NAME=FILE` adds its owner"},
    [PL_INPUT_PRIVATE_KEY] = {"a PRIVATE key", "if somebody has sent it, they must replace it"},
};

/* Whether `where` is this file, or a place in it. */
static bool is_about(const char *where, const char *path)
{
    const size_t n = strlen(path);
    return strncmp(where, path, n) == 0 && (!where[n] || where[n] == ':');
}

/* The file that was given for this row, if the error is about it. An argument may be NAME=FILE. */
static const char *file_of(const struct wanted *w, const struct tool *t, const char *where)
{
    for (unsigned i = 0; !w->noun && i < t->n_given; i++)
        if (strcmp(t->given[i].opt->name, w->verb) == 0 && is_about(where, t->given[i].value))
            return t->given[i].value;
    if (!w->noun || strcmp(t->noun->name, w->noun) != 0 || strcmp(t->cmd->verb, w->verb) != 0)
        return NULL;
    for (unsigned i = 0; i < t->n_args; i++) {
        const char *equals = strchr(t->args[i], '=');
        if (is_about(where, t->args[i]))
            return t->args[i];
        if (equals && is_about(where, equals + 1))
            return equals + 1;
    }
    return NULL;
}

/* Reads the file again, which a pipe does not allow. */
static bool name_kind(struct pl_input_fault *out, const struct wanted *w, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    struct stat st;
    if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > PL_WAITING_FILE_BYTES ||
        pl_input_read(&text, path, PL_WAITING_FILE_BYTES) != PL_OK)
        return false;
    pl_input_mail(&text);
    const enum pl_input_kind kind = pl_input_kind_of(pl_wr_span(&text));
    if (w->kinds >> kind & 1)
        return false;
    if (kind > PL_INPUT_OTHER)
        (void)snprintf(out->cause, sizeof(out->cause), "this is %s and not %s; %s", kinds[kind][0],
                       w->words, kinds[kind][1]);
    else if (w->kinds & KIND(REQUEST) && !pl_input_mentions_type(pl_wr_span(&text)) &&
             !pl_text_from(pl_wr_span(&text), "\"statement\"").n)
        (void)snprintf(out->cause, sizeof(out->cause),
                       "this is not a request; ask its sender for the file that --out has written");
    else
        return false;
    (void)snprintf(out->where, sizeof(out->where), "%s", path);
    return true;
}

static bool is_too_long(const char *path)
{
    struct pl_span name;
    for (const char *rest = path; pl_text_item(&name, &rest, "/");)
        if (name.n > NAME_MAX)
            return true;
    return strlen(path) >= PATH_MAX;
}

bool tool_blame_attachment(struct pl_input_fault *fault, const struct tool *t, pl_err e)
{
    if (pl_err_code(e) == PL_E_FILE_KIND && is_too_long(fault->where)) {
        memcpy(fault->where + SHOWN_OF_LONG_NAME, "...", sizeof("..."));
        (void)snprintf(fault->cause, sizeof(fault->cause),
                       "this is too long for a file's name; if it is the content, save it in a "
                       "file and give that file's name");
        return true;
    }
    if (!t->cmd || (pl_err_class(e) != PL_C_INVALID && pl_err_class(e) != PL_C_LIMIT))
        return false;
    for (const struct wanted *w = wanted; w < wanted + sizeof(wanted) / sizeof(*wanted); w++) {
        const char *path = file_of(w, t, fault->where);
        if (path)
            return name_kind(fault, w, path);
    }
    return false;
}
