/* The archive notices a changed file with the name of a key. */
#include "deployment/backup/rows.h"
#include "tools/audit/archived.c" // NOLINT(bugprone-suspicious-include)

static pl_err read_back(const char *text)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr descriptor PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_BYTES);
    char path[2 + FILE_NAME_SIZE] = "./", name[AUDIT_WORDS];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(name_file(path + 2, c, "ca", PL_LIT("abc")));
    PL_TRY(pl_file_write(path, pl_span_str(text), 0600, PL_FILE_REPLACE));
    return read_file(name, &descriptor, c, path);
}

TEST(the_name_of_an_archived_file_covers_its_contents)
{
    CHECK_OK(read_back("{\"descriptor\":\"YWJj\",\"name\":\"ca\"}"));
    CHECK_ERR(read_back("{\"descriptor\":\"YWJk\",\"name\":\"ca\"}"), AUDIT_TILE);
    CHECK_ERR(read_back("{\"descriptor\":\"YWJj\",\"name\":\"cb\"}"), AUDIT_TILE);
    CHECK_ERR(read_back("{\"descriptor\":\"YWJj\"}"), AUDIT_TILE);
}
