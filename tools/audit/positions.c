#include "tools/audit/positions.h"
#include "platform/input/input.h"
#include "platform/platform.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_MAX = 64 << 20, LINE_SIZE = 256, WORDS = 5 };

static pl_err add(struct pl_history_positions *p, const struct pl_history_position *at)
{
    struct pl_history_position *more = reallocarray(p->at, p->n + 1, sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    p->at = more;
    p->at[p->n++] = *at;
    return PL_OK;
}

static bool parse_line(struct pl_history_position *out, const char *line)
{
    struct pl_span word[WORDS];
    size_t n = 0;
    for (size_t i = 0; i < WORDS; i++)
        if (!pl_text_item(&word[i], &line, " "))
            return false;
    return !line && pl_unhex(out->vault_id, sizeof(out->vault_id), word[0]) == PL_OK &&
           pl_unb64u(out->handle, sizeof(out->handle), &n, word[1]) == PL_OK &&
           n == sizeof(out->handle) && pl_undecimal(&out->next, word[2]) == PL_OK &&
           pl_undecimal(&out->size, word[3]) == PL_OK &&
           pl_unhex(out->root, sizeof(out->root), word[4]) == PL_OK;
}

pl_err audit_positions_load(struct pl_history_positions *p, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    const pl_err e = path ? pl_file_read(&text, path, FILE_MAX) : PL_OK;
    PL_TRY(pl_err_code(e) == PL_E_FILE_MISSING ? PL_OK : e);
    for (size_t start = 0; start < text.n;) {
        struct pl_history_position at;
        uint8_t *end = memchr(text.p + start, '\n', text.n - start);
        PL_REQUIRE(end, AUDIT_STATE);
        *end = '\0';
        PL_REQUIRE(parse_line(&at, (const char *)text.p + start), AUDIT_STATE);
        PL_TRY(add(p, &at));
        start = (size_t)(end - text.p) + 1;
    }
    return PL_OK;
}

pl_err audit_positions_save(const struct pl_history_positions *p, const char *path)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    PL_TRY(tool_out_end());
    for (size_t i = 0; path && i < p->n; i++) {
        const struct pl_history_position *at = &p->at[i];
        char line[LINE_SIZE], id[2 * PL_ID_BYTES + 1], handle[PL_B64U_LEN(16) + 1], root[65];
        pl_hex(id, PL_ARR(at->vault_id));
        pl_b64u(handle, PL_ARR(at->handle));
        pl_hex(root, PL_ARR(at->root));
        (void)snprintf(line, sizeof(line), "%s %s %" PRIu64 " %" PRIu64 " %s\n", id, handle,
                       at->next, at->size, root);
        pl_wr_str(&w, line);
    }
    PL_TRY(pl_wr_end(&w));
    return path ? pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE) : PL_OK;
}
