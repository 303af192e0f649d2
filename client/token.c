/* Tokens of OpenID Connect issuers that this process holds: which of them a vault is shown. */
#include "client/internal.h"
#include "platform/input/input.h"

#include <string.h>
#include <unistd.h>

static const char scheme[] = "Bearer ";

static pl_err refuse(const char *path, const char *cause)
{
    return pl_input_blame(PL_FAIL(JWT_FORM), path, (struct pl_input_place){0}, cause);
}

/* One a line; white space around them is none of them. Each is kept as its header is written. */
pl_err pl_tokens_read(struct pl_app *app, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    char *save = NULL;
    /* A JWT starts with these letters, and must not appear in an error. */
    if (strstr(path, "eyJ") && access(path, F_OK) != 0) {
        pl_app_say(app, "token",
                   "give the path of a file that has the token, not the token itself");
        return PL_FAIL(FILE_MISSING);
    }
    pl_app_say(app, path, "");
    PL_TRY(pl_input_read_token(&file, path, PL_TOKENS_BYTES - 1));
    app->tokens = pl_wr_heap(2 * PL_TOKENS_BYTES);
    for (char *t = strtok_r((char *)file.p, " \t\r\n", &save); t;
         t = strtok_r(NULL, " \t\r\n", &save)) {
        if (strlen(t) > PL_TOKEN_BYTES || !strchr(t, '.'))
            return refuse(path, "");
        pl_wr_str(&app->tokens, scheme);
        pl_wr_str(&app->tokens, t);
        pl_wr_u8(&app->tokens, '\n');
    }
    PL_TRY(pl_wr_end(&app->tokens));
    if (!app->tokens.n)
        return refuse(path, "the file is empty");
    pl_app_say(app, "", "");
    return PL_OK;
}

/* Its claims name this vault; or no holder, so that it is for any. */
enum fit { OTHER = 0, ANY, THIS };

static enum fit fits(struct pl_span header, const char vault_id[static 65])
{
    static const char holder[] = "\"cnf\"";
    uint8_t claims[PL_TOKEN_TEXT];
    size_t n = 0;
    const uint8_t *end = header.p + header.n, *a = memchr(header.p, '.', header.n);
    const uint8_t *b = a ? memchr(a + 1, '.', (size_t)(end - a - 1)) : NULL;
    if (!b || pl_unb64u(claims, sizeof(claims), &n, pl_span(a + 1, (size_t)(b - a - 1))) != PL_OK)
        return OTHER;
    return memmem(claims, n, vault_id, 64)                 ? THIS
           : memmem(claims, n, holder, sizeof(holder) - 1) ? OTHER
                                                           : ANY;
}

struct pl_span pl_token_for(const struct pl_app *app, const uint8_t vault_id[static 32])
{
    char id[65];
    struct pl_span best = {0};
    enum fit how = OTHER;
    pl_hex(id, pl_span(vault_id, 32));
    for (size_t at = 0; at < app->tokens.n;) {
        const uint8_t *p = app->tokens.p + at, *end = memchr(p, '\n', app->tokens.n - at);
        struct pl_span header = pl_span(p, (size_t)(end - p));
        enum fit fit = fits(header, id);
        if (fit > how)
            best = header;
        how = fit > how ? fit : how;
        at += header.n + 1;
    }
    return best;
}
