/* The local store: the names of files, and listing them. */
#include "client/store/store.h"
#include "private/cleanup.h"
#include "test.h"

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <utime.h>

#define KV_VALUE  "kv-0123456789012345678901234567890123456789-0123456789abcdef-00"
#define TEMPORARY ".0123456789abcdef"

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *walk)
{
    (void)st, (void)type, (void)walk;
    return remove(path);
}

static void leave(char **folder)
{
    CHECK(chdir("/") == 0 && nftw(*folder, remove_entry, 4, FTW_DEPTH | FTW_PHYS) == 0);
    free(*folder);
}

/* Makes a new folder the working directory, with these files in keys/. */
static char *enter(const char *const *files)
{
    char path[PL_HSM_PATH_SIZE];
    const char *tmp = getenv("TMPDIR");
    snprintf(path, sizeof(path), "%s/store-XXXXXX", tmp ? tmp : "/tmp");
    if (!mkdtemp(path) || chdir(path) != 0)
        abort();
    CHECK_OK(pl_store_create(".", false));
    for (; *files; files++) {
        CHECK_OK(pl_hsm_join(path, "keys/", *files));
        CHECK_OK(pl_file_write(path, PL_LIT("x"), 0600, PL_FILE_NEW));
    }
    return realpath(".", NULL);
}
#define FOLDER(...) char *folder PL_CLEANUP(leave) = enter((const char *const[]){__VA_ARGS__, NULL})

TEST(every_kind_is_parsed_back)
{
    static const char *const names[] = {"a", "a.key", "a.key.next", "key", "a.id"};
    char suffix[PL_SUFFIX_SIZE], file[PL_HSM_PATH_SIZE], name[PL_HSM_NAME_MAX + 1];
    for (enum pl_store_kind kind = PL_STORE_OTHER + 1; kind < PL_STORE_KINDS; kind++) {
        snprintf(suffix, sizeof(suffix), "%s", pl_store_row(kind)->suffix);
        if (pl_store_is_former(kind))
            pl_store_former_suffix(suffix, kind, test_hex("0123abcd").p);
        for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
            snprintf(file, sizeof(file), "%s.%s", names[i], suffix);
            CHECK(pl_store_parse(name, file) == kind && strcmp(name, names[i]) == 0);
        }
    }
}

TEST(other_files_have_no_kind)
{
    static const char *const files[] = {"",
                                        "key",
                                        ".key",
                                        "-a.key",
                                        "a b.key",
                                        "a.keys",
                                        "a.key.removed-0123abc",
                                        "a.key.removed-0123abcde",
                                        "a.key.removed-0123ABCD",
                                        "a.key.kept-0123abcd",
                                        "a.key.deleted-1.wanted"};
    char name[PL_HSM_NAME_MAX + 1];
    for (size_t i = 0; i < sizeof(files) / sizeof(*files); i++)
        CHECK(pl_store_parse(name, files[i]) == PL_STORE_OTHER && !*name);
}

/* Release 0.2.0 treats a record with any other file as empty. */
TEST(records_carry_only_released_suffixes)
{
    struct pl_wr all PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    for (enum pl_store_kind kind = PL_STORE_OTHER; kind < PL_STORE_KINDS; kind++)
        if (pl_store_row(kind)->recorded) {
            pl_wr_str(&all, pl_store_row(kind)->suffix);
            pl_wr_u8(&all, ' ');
        }
    CHECK_BYTES(pl_wr_span(&all),
                PL_LIT("crt id labels transit key.change key.hand-over key.replicate key.next "
                       "key.wanted key.pending key key.claimed- key.removed- key.retired- "));
}

TEST(paths_stay_in_the_directory)
{
    char path[PL_HSM_PATH_SIZE], long_folder[PL_HSM_PATH_SIZE] = "";
    memset(long_folder, 'f', sizeof(long_folder) - 1);
    CHECK(pl_hsm_folder_file(path, "f", "a", "crt") == PL_OK && strcmp(path, "f/keys/a.crt") == 0);
    CHECK(pl_hsm_folder_file(path, "f", NULL, NULL) == PL_OK && strcmp(path, "f/keys") == 0);
    CHECK_ERR(pl_hsm_folder_file(path, "f", "../a", "key"), NAME_FORM);
    CHECK_ERR(pl_hsm_folder_file(path, "f", NULL, "key"), NAME_FORM);
    CHECK_ERR(pl_hsm_folder_file(path, "f", "a", "key/../b"), CALL_ARGUMENT);
    CHECK_ERR(pl_hsm_folder_file(path, "f", "a", NULL), CALL_ARGUMENT);
    CHECK_ERR(pl_hsm_folder_file(path, NULL, "a", "key"), CALL_ARGUMENT);
    CHECK_ERR(pl_hsm_folder_file(path, long_folder, "a", "key"), FILE_KIND);
    CHECK_ERR(pl_store_beside(path, "a.json", PL_STORE_LABELS), CALL_ARGUMENT);
}

static pl_err count_kind(void *counts, const struct pl_store_entry *entry)
{
    ((unsigned *)counts)[entry->kind]++;
    PL_REQUIRE(pl_file_there(entry->path), FILE_MISSING);
    return PL_OK;
}

TEST(each_hides_nothing)
{
    FOLDER("a-b.key", "a.key", (KV_VALUE ".key"), "c.key.pending", "notes", ".hidden");
    struct pl_hsm_result *named PL_CLEANUP(pl_result_cleanup) = NULL;
    unsigned count[PL_STORE_KINDS] = {0};
    CHECK_OK(pl_store_each(folder, count_kind, count));
    CHECK_OK(pl_store_each("missing", count_kind, count));
    CHECK(pl_store_each("keys/notes", count_kind, count) != PL_OK &&
          strstr(pl_hsm_detail(), "keys/notes"));
    CHECK(count[PL_STORE_KEY] == 3 && count[PL_STORE_PENDING] == 1 &&
          count[PL_STORE_OTHER] == 3); /* with .pinned-since */
    NEED(CHECK_OK(pl_hsm_folder_list(&named, folder)) && CHECK(named->items == 2));
    CHECK_BYTES(pl_span(named->item[0]->bytes, named->item[0]->n), PL_LIT("a"));
}

static pl_err note_leftover(void *text, const char *path, bool temporary)
{
    pl_wr_str(text, strrchr(path, '/') + 1);
    pl_wr_str(text, temporary ? "? " : " ");
    return PL_OK;
}

TEST(leftovers_belong_to_one_descriptor)
{
    FOLDER("a.key.retired-0123abcd", "a.key.retired-old", ("a.key.wanted" TEMPORARY),
           "a.key.b.key.removed-0123abcd", ("a.key.b.key" TEMPORARY));
    struct pl_store_index index PL_CLEANUP(pl_store_index_free) = {0};
    for (unsigned indexed = 0; indexed < 2; indexed++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
        CHECK_OK(indexed ? pl_store_index_read(&index, ".") : PL_OK);
        CHECK_OK(pl_store_leftovers(&index, "./keys/a.key", note_leftover, &text));
        CHECK_BYTES(pl_wr_span(&text),
                    PL_LIT("a.key.retired-0123abcd a.key.wanted" TEMPORARY "? "));
    }
    CHECK(utime("keys/a.key.wanted" TEMPORARY, &(struct utimbuf){1, 1}) == 0);
    CHECK(utime("keys/a.key.retired-0123abcd", &(struct utimbuf){1, 1}) == 0);
    pl_store_remove_temporary(&index);
    CHECK(!pl_hsm_has_file(folder, "/keys/a.key.wanted" TEMPORARY));
    CHECK(pl_file_there("keys/a.key.b.key" TEMPORARY) &&
          pl_file_there("keys/a.key.retired-0123abcd"));
}

TEST(a_descriptor_leads_to_its_folder)
{
    FOLDER("a.key");
    static const char *const paths[] = {"keys/a.key", "./keys//a.key", "link/a.key"};
    char found[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    CHECK(symlink("keys", "link") == 0);
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++)
        CHECK(pl_store_locate(found, name, paths[i]) && strcmp(found, folder) == 0 &&
              strcmp(name, "a") == 0);
    CHECK(!pl_store_locate(found, name, "a.key") &&
          !pl_store_locate(found, name, "keys/a.key.next"));
    CHECK(chdir("keys") == 0 && pl_store_locate(found, name, "a.key") &&
          strcmp(found, folder) == 0);
}

TEST(archiving_frees_the_name_and_overwrites_nothing)
{
    FOLDER("a.key", "a.key.wanted", "a.crt");
    char first[PL_HSM_PATH_SIZE], second[PL_HSM_PATH_SIZE];
    unsigned count[PL_STORE_KINDS] = {0};
    CHECK_OK(pl_hsm_folder_archive(first, folder, "a"));
    CHECK_OK(pl_store_write(folder, "a", "key", NULL, PL_LIT("y")));
    CHECK_OK(pl_hsm_folder_archive(second, folder, "a"));
    CHECK(strstr(first, "/keys/a.key.deleted-") && strcmp(first, second) != 0);
    CHECK(pl_store_has(first, PL_STORE_WANTED));
    CHECK_OK(pl_store_each(folder, count_kind, count));
    CHECK(count[PL_STORE_OTHER] == 5); /* with .pinned-since */
}

TEST_MAIN()
