/* A data owner's side of an upgrade of notes.c: shows what a staged build would change, and
 * promotes or drops it as the owner answers.
 *
 *     consent OWNER-FOLDER DESCRIPTOR PROFILE
 *
 *     cc consent.c $(pkg-config --cflags --libs libpleiad jansson) */
#include "../manage.h"

static bool owner_agrees(const json_t *review)
{
    char answer[8] = "";
    (void)json_dumpf(review, stdout, JSON_INDENT(2));
    (void)putchar('\n');
    (void)fflush(stdout);
    (void)fputs("May this build read your data? Type yes: ", stderr);
    return fgets(answer, sizeof(answer), stdin) && strcmp(answer, "yes\n") == 0;
}

static bool decide(struct pl_hsm *hsm, const char *key, const char *profile)
{
    json_t *review =
        manage(hsm, "profile.review", json_pack("{s:s, s:s}", "key", key, "name", profile));
    if (!review)
        return false;
    const bool agreed = owner_agrees(review);
    json_t *result;
    if (agreed) {
        /* With `seen`, the promotion fails if its effect is no longer what the owner was shown. */
        json_t *seen = json_object_get(json_object_get(review, "plan"), "becomes");
        result = manage(hsm, "profile.promote",
                        json_pack("{s:s, s:s, s:O}", "key", key, "name", profile, "seen", seen));
    } else {
        result =
            manage(hsm, "profile.revoke", json_pack("{s:s, s:s}", "key", key, "name", profile));
    }
    const bool done = result != NULL;
    if (done)
        (void)fputs(agreed ? "promoted\n" : "declined\n", stderr);
    json_decref(result);
    json_decref(review);
    return done;
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    if (argc != 4) {
        (void)fputs("usage: consent OWNER-FOLDER DESCRIPTOR PROFILE\n", stderr);
        return 2;
    }
    const pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .as_owner = true));
    if (!pl_ok(e)) {
        (void)fprintf(stderr, "consent: %s [%s]\n", pl_error_message(e, pl_hsm_detail()),
                      pl_error_name(e));
        return 1;
    }
    const bool done = decide(hsm, argv[2], argv[3]);
    pl_hsm_close(hsm);
    return done ? 0 : 1;
}
