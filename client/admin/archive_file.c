/* Reading and writing the files of an audit archive. */
#include "client/admin/archive.h"
#include "client/vault_list/team.h"
#include "platform/input/input.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define TYP_1 "pleiad-audit-archive-1"
#define TYP_2 "pleiad-audit-archive-2"
#define TYP_3 "pleiad-audit-archive-3"
#define REMOVED "/removed.json"
#define SUFFIX ".jsonl"
enum { DIGITS = 20, HEAD_BYTES = 2 * PL_KEY_LIST_BYTES + 4096 };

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
    const struct pl_span typ = pl_json_member(line, "typ");
    h->has_team = pl_span_is(typ, "\"" TYP_3 "\"");
    h->is_chained = h->has_team || pl_span_is(typ, "\"" TYP_2 "\"");
    return (h->is_chained || pl_span_is(typ, "\"" TYP_1 "\"")) &&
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

static pl_err path_of(char out[static PL_HSM_PATH_SIZE], const struct pl_archive_segments *all,
                      size_t i)
{
    char name[DIGITS + sizeof("/" SUFFIX)];
    (void)snprintf(name, sizeof(name), "/%.*s" SUFFIX, DIGITS, all->entry[i]->d_name);
    return pl_hsm_join(out, all->folder, name);
}

static pl_err check_team(const struct pl_archive_segment_head *head, const struct pl_hsm *hsm)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    PL_REQUIRE(roster && memcmp(head->team, roster->team, sizeof(roster->team)) == 0, ROSTER_TEAM);
    return PL_OK;
}

pl_err pl_archive_segment_read(struct pl_archive_segment *out,
                               const struct pl_archive_segments *all, size_t i,
                               const struct pl_hsm *hsm)
{
    PL_TRY(path_of(out->path, all, i));
    PL_TRY(pl_input_read(&out->text, out->path, PL_SEGMENT_BYTES));
    PL_TRY(pl_archive_segment_parse(out, pl_wr_span(&out->text)));
    PL_REQUIRE(out->head.from == strtoull(all->entry[i]->d_name, NULL, 10), AUDIT_TILE);
    return check_team(&out->head, hsm);
}

pl_err pl_archive_head_read(struct pl_archive_segment *out, const struct pl_archive_segments *all,
                            size_t i, const struct pl_hsm *hsm)
{
    uint8_t start[HEAD_BYTES];
    PL_TRY(path_of(out->path, all, i));
    const int fd PL_CLEANUP(pl_fd_cleanup) = open(out->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const ssize_t n = fd < 0 ? -1 : read(fd, start, sizeof(start));
    struct pl_span text = pl_span(start, n > 0 ? (size_t)n : 0);
    if (!parse_head(&out->head, pl_archive_line(&text))) /* perhaps an editor has converted it */
        return pl_archive_segment_read(out, all, i, hsm);
    return check_team(&out->head, hsm);
}

pl_err pl_archive_removed_read(struct pl_archive_segment *out,
                               const struct pl_archive_segments *all, const struct pl_hsm *hsm)
{
    PL_TRY(pl_hsm_join(out->path, all->folder, REMOVED));
    if (!pl_file_there(out->path))
        return PL_OK;
    PL_TRY(pl_input_read(&out->text, out->path, HEAD_BYTES));
    PL_TRY(pl_archive_segment_parse(out, pl_wr_span(&out->text)));
    return check_team(&out->head, hsm);
}

pl_err pl_archive_segments_remove(const struct pl_archive_segments *all, size_t n)
{
    char path[PL_HSM_PATH_SIZE];
    for (size_t i = 0; i < n; i++) {
        PL_TRY(path_of(path, all, i));
        PL_TRY(pl_hsm_explain(pl_remove_file(path), "%s", path));
    }
    return PL_OK;
}

static const char *typ_of(const struct pl_archive_segment_head *head)
{
    if (head->has_team)
        return TYP_3;
    return head->is_chained ? TYP_2 : TYP_1;
}

static pl_err write_file(const struct pl_archive_segments *all, const char *name,
                         const struct pl_archive_segment_head *head, struct pl_span lines)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_SEGMENT_BYTES);
    struct pl_jw j = pl_jw(&w);
    char path[PL_HSM_PATH_SIZE];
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
    pl_jw_put_text(&j, "typ", typ_of(head));
    pl_jw_put_time(&j, "until", head->until_s);
    pl_jw_close(&j, '}');
    pl_wr_u8(&w, '\n');
    pl_wr_bytes(&w, lines);
    PL_TRY(pl_wr_end(&w));
    PL_TRY(pl_hsm_join(path, all->folder, name));
    if (mkdir(all->folder, 0700) == 0) /* the write reports a failure */
        PL_TRY(pl_folder_sync(all->folder));
    return pl_hsm_explain(pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE), "%s", path);
}

pl_err pl_archive_segment_write(const struct pl_archive_segments *all,
                                const struct pl_archive_segment_head *head, struct pl_span lines)
{
    char name[DIGITS + sizeof("/" SUFFIX)];
    (void)snprintf(name, sizeof(name), "/%0*" PRIu64 SUFFIX, DIGITS, head->from);
    return write_file(all, name, head, lines);
}

pl_err pl_archive_removed_write(const struct pl_archive_segments *all,
                                struct pl_archive_segment_head newest)
{
    newest.entries = 0;
    newest.is_chained = true;
    newest.has_team = false;
    return write_file(all, REMOVED, &newest, PL_LIT(""));
}
