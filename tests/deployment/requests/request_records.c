/* A member who reads and writes the records of waiting requests directly.
 *
 *     request_records FOLDER list             prints the name and contents in hex of each, one a
 * line request_records FOLDER put NAME FILE    an empty file removes the record
 * line request_records FOLDER post FILE        signs and posts any approval file as a request */
#include "client/records/kinds/request_head.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

static pl_err print_record(bool *out_exists, struct pl_register *reg, size_t slot, size_t part)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    pl_request_record_name(cell.name, slot, part);
    PL_TRY(pl_register_read_until(reg, &cell, 0));
    const struct pl_span contents = pl_request_contents(&cell.value);
    *out_exists = contents.n > 0;
    if (!contents.n)
        return PL_OK;
    printf("%s ", cell.name);
    for (size_t i = 0; i < contents.n; i++)
        printf("%02x", contents.p[i]);
    putchar('\n');
    return PL_OK;
}

static pl_err list(struct pl_register *reg)
{
    for (size_t slot = 0; slot < PL_WAITING_SLOTS; slot++) {
        bool exists = true;
        for (size_t part = 0; exists; part++)
            PL_TRY(print_record(&exists, reg, slot, part));
    }
    return PL_OK;
}

static pl_err put(struct pl_register *reg, const char *name, const char *path)
{
    struct pl_wr contents PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    (void)snprintf(cell.name, sizeof(cell.name), "%s", name);
    PL_TRY(pl_file_read(&contents, path, PL_LIMIT_RECORD_BYTES));
    PL_TRY(pl_register_read_until(reg, &cell, 0));
    return pl_request_record_write(reg, &cell, pl_wr_span(&contents));
}

static pl_err post(struct pl_hsm *hsm, const char *folder, const char *path)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_BYTES_MAX);
    struct pl_approval *item PL_CLEANUP(pl_approval_cleanup) = NULL;
    struct pl_waiting *w PL_CLEANUP(pl_waiting_cleanup) = NULL;
    struct pl_signing_key *key = NULL;
    char name[PL_HSM_PATH_SIZE];
    PL_TRY(pl_file_read(&text, path, PL_APPROVAL_BYTES_MAX));
    PL_TRY(pl_approval_open(&item, text.p, text.n));
    PL_TRY(pl_waiting_add(&w, item, NULL, false));
    PL_TRY(pl_folder_key_name(name, folder));
    PL_TRY(pl_signing_key_open(&key, name));
    const pl_err e = pl_waiting_seal(w, hsm, key);
    pl_signing_key_close(key);
    PL_TRY(e);
    puts(pl_waiting_about(w)->code);
    return pl_waiting_post(w, hsm);
}

static pl_err run(int argc, char **argv)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    PL_REQUIRE(argc >= 3 && argc <= 5, CALL_ARGUMENT);
    PL_TRY(pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true)));
    if (argc == 4)
        return post(hsm, argv[1], argv[3]);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    return argc == 3 ? list(&reg) : put(&reg, argv[3], argv[4]);
}

int main(int argc, char **argv)
{
    const pl_err e = run(argc, argv);
    if (e != PL_OK)
        (void)fprintf(stderr, "%s [%s]\n", pl_error_message(e, pl_hsm_detail()), pl_error_name(e));
    return e != PL_OK;
}
