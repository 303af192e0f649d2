/* Which patterns the rules of version 2 may have. daemons/agent/clients/rules.c matches them.
 * Whatever could be mistaken for a wildcard is refused, since a denial with it would deny nothing.
 */
#include "client/logins/logins.h"
#include "platform/input/input.h"

#include <string.h>

/* The length of the template that starts the text, or 0. */
static size_t template_length(const char *text)
{
    static const char *const templates[] = {PL_LOGIN_TEMPLATE_NAMESPACE, PL_LOGIN_TEMPLATE_ACCOUNT};
    for (size_t i = 0; i < sizeof(templates) / sizeof(*templates); i++)
        if (strncmp(text, templates[i], strlen(templates[i])) == 0)
            return strlen(templates[i]);
    return 0;
}

/* Copies the pattern with a letter in place of each template. */
static void fill_templates(char out[static LOGIN_TEXT_SIZE], const char *pattern)
{
    while (*pattern) {
        const size_t n = template_length(pattern);
        *out++ = (char)(n ? 'a' : *pattern);
        pattern += n ? n : 1;
    }
    *out = '\0';
}

static const char *segment_fault(struct pl_span segment, bool is_last)
{
    if (segment.n > 1 && memchr(segment.p, '+', segment.n))
        return "+ stands for one whole segment, as in secret/+/db";
    if ((!segment.n && !is_last) || pl_span_is(segment, ".") || pl_span_is(segment, ".."))
        return "a path starts with its mount, and has no segment that is empty, . or ..";
    return NULL;
}

const char *pl_login_pattern_fault(const char *pattern, bool is_path)
{
    char filled[LOGIN_TEXT_SIZE];
    fill_templates(filled, pattern);
    const char *star = strchr(filled, '*'), *rest = filled, *fault = NULL;
    if (strstr(filled, "{{") || strstr(filled, "}}"))
        return "the templates are " PL_LOGIN_TEMPLATE_NAMESPACE " and " PL_LOGIN_TEMPLATE_ACCOUNT;
    if (star && star[1])
        return "* may only end a pattern; in a path, + stands for one segment";
    if (!is_path && filled[strspn(filled, LOGIN_WORD_CHARACTERS "*")])
        return "name one key, without its mount, in a-z A-Z 0-9 - _ . and a final *";
    for (struct pl_span segment; !fault && pl_text_item(&segment, &rest, "/");)
        fault = segment_fault(segment, !rest);
    return fault;
}
