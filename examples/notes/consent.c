/* A data owner's side of an upgrade of notes.c: shows what a staged build would change, and
 * promotes or drops it as the owner answers.
 *
 *     consent OWNER-FOLDER DESCRIPTOR PROFILE
 */
#include <pleiad/policy.h>

#include <stdio.h>
#include <string.h>

static pl_err review(const struct pl_admin *key, bool *out_agreed)
{
    struct pl_hsm_result *json;
    char answer[8] = "";
    const pl_err e = pl_admin_describe(key, &json);
    if (!pl_ok(e))
        return e;
    (void)puts(pl_hsm_result_bytes(json, NULL));
    pl_hsm_result_free(json);
    (void)fputs("May this build read your data? Type yes: ", stderr);
    *out_agreed = fgets(answer, sizeof(answer), stdin) && strcmp(answer, "yes\n") == 0;
    return e;
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    struct pl_admin *key = NULL;
    bool agreed = false;
    if (argc != 4) {
        (void)fputs("usage: consent OWNER-FOLDER DESCRIPTOR PROFILE\n", stderr);
        return 2;
    }
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true));
    if (pl_ok(e))
        e = pl_admin_open(&key, hsm, argv[2]);
    if (pl_ok(e))
        e = pl_admin_plan_promote(key, argv[3]);
    if (pl_ok(e))
        e = review(key, &agreed);
    if (pl_ok(e) && !agreed)
        e = pl_admin_plan_drop(key, argv[3]);
    if (pl_ok(e))
        e = pl_admin_apply(key, NULL);
    if (pl_ok(e))
        (void)fputs(agreed ? "promoted\n" : "declined\n", stderr);
    else
        (void)fprintf(stderr, "consent: %s [%s]\n", pl_error_message(e, pl_hsm_detail()),
                      pl_error_name(e));
    pl_admin_close(key);
    pl_hsm_close(hsm);
    return pl_ok(e) ? 0 : 1;
}
