/* Reading and writing the files of an audit archive. */
#include "client/admin/archive.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define TYP    "pleiad-audit-archive-1"
#define SUFFIX ".jsonl"
enum { DIGITS = 20 };

struct pl_span pl_archive_line(struct pl_span *text)
{
    const uint8_t *end = text->n ? memchr(text->p, '\n', text->n) : NULL;
    const struct pl_span line = pl_span(text->p, end ? (size_t)(end - text->p) + 1 : text->n);
    *text = pl_span_sub(*text, line.n, text->n - line.n);
    return line;
}

static bool parse_head(struct pl_archive_segment_head *h, struct pl_span line)
{
    struct pl_json j;
    return pl_span_is(pl_json_member(line, "typ"), "\"" TYP "\"") &&
           pl_json_u53(pl_json_at(&j, line, "entries"), PL_U53_MAX, &h->entries) &&
           pl_json_u53(pl_json_at(&j, line, "next"), PL_U53_MAX, &h->next) &&
           pl_json_u53(pl_json_at(&j, line, "from"), h->next, &h->from) &&
           pl_json_u53(pl_json_at(&j, line, "size"), PL_U53_MAX, &h->checkpoint.size) &&
           pl_json_hex_exact(pl_json_at(&j, line, "root"), h->checkpoint.root.v, PL_SHA256_BYTES) &&
           pl_json_hex_exact(pl_json_at(&j, line, "team"), h->team, sizeof(h->team)) &&
           pl_json_time(pl_json_at(&j, line, "since"), &h->since_s) &&
           pl_json_time(pl_json_at(&j, line, "until"), &h->until_s) &&
           pl_json_time(pl_json_at(&j, line, "lacks_before"), &h->lacks_before_s) &&
           pl_json_b64u(pl_json_at(&j, line, "key_list"), h->key_list, sizeof(h->key_list),
                        &h->key_list_n);
}

pl_err pl_archive_segment_parse(struct pl_archive_segment *out, struct pl_span text)
{
    uint64_t lines = 0;
    text = pl_trimmed(text);
    PL_REQUIRE(parse_head(&out->head, pl_archive_line(&text)), AUDIT_TILE);
    out->lines = text;
    while (pl_archive_line(&text).n)
        lines++;
    PL_REQUIRE(lines == out->head.entries, AUDIT_TILE);
    return PL_OK;
}

void pl_archive_segment_free(struct pl_archive_segment *s) { pl_wr_free(&s->text); }

static int is_segment(const struct dirent *file)
{
    return strspn(file->d_name, "0123456789") == DIGITS &&
           strcmp(file->d_name + DIGITS, SUFFIX) == 0;
}

pl_err pl_archive_segments_list(struct pl_archive_segments *out, const char *archive,
                                const uint8_t vault_id[static PL_ID_BYTES])
{
    char name[2 * PL_ID_BYTES + 2] = "/";
    pl_hex(name + 1, pl_span(vault_id, PL_ID_BYTES));
    PL_TRY(pl_hsm_join(out->folder, archive, name));
    const int n = scandir(out->folder, &out->entry, is_segment, alphasort);
    out->n = n > 0 ? (size_t)n : 0;
    return n >= 0 || errno == ENOENT ? PL_OK
                                     : pl_hsm_explain(pl_file_err(errno), "%s", out->folder);
}

void pl_archive_segments_free(struct pl_archive_segments *all)
{
    for (size_t i = 0; i < all->n; i++)
        free(all->entry[i]);
    free((void *)all->entry);
}

pl_err pl_archive_segment_read(struct pl_archive_segment *out,
                               const struct pl_archive_segments *all, size_t i,
                               const struct pl_hsm *hsm)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    char name[DIGITS + sizeof("/" SUFFIX)];
    (void)snprintf(name, sizeof(name), "/%.*s" SUFFIX, DIGITS, all->entry[i]->d_name);
    PL_TRY(pl_hsm_join(out->path, all->folder, name));
    PL_TRY(pl_input_read(&out->text, out->path, PL_SEGMENT_BYTES));
    PL_TRY(pl_archive_segment_parse(out, pl_wr_span(&out->text)));
    PL_REQUIRE(out->head.from == strtoull(name + 1, NULL, 10), AUDIT_TILE);
    PL_REQUIRE(roster && memcmp(out->head.team, roster->team, sizeof(roster->team)) == 0,
               ROSTER_TEAM);
    return PL_OK;
}

pl_err pl_archive_segment_write(const struct pl_archive_segments *all,
                                const struct pl_archive_segment_head *head, struct pl_span lines)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SEGMENT_BYTES);
    struct pl_jw j = pl_jw(&w);
    char name[DIGITS + sizeof("/" SUFFIX)], path[PL_HSM_PATH_SIZE];
    PL_REQUIRE(head->next <= PL_U53_MAX && head->checkpoint.size <= PL_U53_MAX, VAULT_ANSWER);
    pl_jw_open(&j, '{');
    pl_jw_put_u64(&j, "entries", head->entries);
    pl_jw_put_u64(&j, "from", head->from);
    pl_jw_put_b64u(&j, "key_list", pl_span(head->key_list, head->key_list_n));
    pl_jw_put_time(&j, "lacks_before", head->lacks_before_s);
    pl_jw_put_u64(&j, "next", head->next);
    pl_jw_put_hex(&j, "root", PL_ARR(head->checkpoint.root.v));
    pl_jw_put_time(&j, "since", head->since_s);
    pl_jw_put_u64(&j, "size", head->checkpoint.size);
    pl_jw_put_hex(&j, "team", PL_ARR(head->team));
    pl_jw_put_text(&j, "typ", TYP);
    pl_jw_put_time(&j, "until", head->until_s);
    pl_jw_close(&j, '}');
    pl_wr_u8(&w, '\n');
    pl_wr_bytes(&w, lines);
    PL_TRY(pl_wr_end(&w));
    (void)snprintf(name, sizeof(name), "/%0*" PRIu64 SUFFIX, DIGITS, head->from);
    PL_TRY(pl_hsm_join(path, all->folder, name));
    if (mkdir(all->folder, 0700) == 0) /* the write reports a failure */
        PL_TRY(pl_folder_sync(all->folder));
    return pl_hsm_explain(pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE), "%s", path);
}
