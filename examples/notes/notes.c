/* An application that keeps one key for each of its users, owned by that user. It runs in a TEE,
 * and the vaults wrap and unwrap a user's note only for the builds which that user has promoted.
 *
 *     notes enrol FOLDER USER    creates USER/note.key with the grant in USER/grant.json
 *     notes write FOLDER USER    encrypts standard input into USER/note
 *     notes read  FOLDER USER    prints it
 *
 * FOLDER lists the vaults. USER/anchor.json names the user's key and the vaults that they accept; a
 * real service would receive it with each request, over the user's own connection to the TEE.
 * Compile it with -DNOTES_VERSION='"1"'. */
#include <pleiad/sdk.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char key_name[] = "note";
static unsigned char buffer[1 << 20];

static const char *file_of(char out[PL_HSM_PATH_SIZE], const char *user, const char *name)
{
    (void)snprintf(out, PL_HSM_PATH_SIZE, "%s/%s", user, name);
    return out;
}

static void die(const char *path)
{
    perror(path);
    exit(1);
}

/* The bytes stay valid until the next call. */
static struct pl_bytes read_all(FILE *in, const char *name)
{
    const size_t n = in ? fread(buffer, 1, sizeof(buffer), in) : 0;
    if (!in || ferror(in) || fclose(in) != 0)
        die(name);
    return (struct pl_bytes){buffer, n};
}

static struct pl_bytes read_file(const char *user, const char *name)
{
    char path[PL_HSM_PATH_SIZE];
    return read_all(fopen(file_of(path, user, name), "rb"), path);
}

static void write_all(FILE *out, const char *name, const struct pl_hsm_result *result)
{
    size_t n;
    const void *bytes = pl_hsm_result_bytes(result, &n);
    if (!out || fwrite(bytes, 1, n, out) != n || fclose(out) != 0)
        die(name);
}

/* The grant fixes the key's policy and makes the user its owner; the application is only a user. */
static pl_err enrol(struct pl_hsm *hsm, const char *user)
{
    char descriptor[PL_HSM_PATH_SIZE];
    struct pl_hsm_key *key;
    const pl_err e =
        pl_hsm_key_add(&key, hsm,
                       &PL_HSM_KEY_SPEC(.name = key_name, .type = "aes256_gcm",
                                        .grant = read_file(user, "grant.json"),
                                        .descriptor = file_of(descriptor, user, "note.key")));
    pl_hsm_key_close(key);
    return e;
}

static pl_err use_key(struct pl_hsm *hsm, const char *user, bool writing)
{
    char path[PL_HSM_PATH_SIZE];
    struct pl_hsm_key *key;
    struct pl_hsm_result *result = NULL;
    const struct pl_bytes descriptor = read_file(user, "note.key");
    pl_err e = pl_hsm_key_load(&key, hsm, descriptor.p, descriptor.n, key_name);
    if (pl_ok(e)) {
        const struct pl_hsm_call call = {.op = writing ? PL_HSM_WRAP : PL_HSM_UNWRAP,
                                         .data = writing ? read_all(stdin, "standard input")
                                                         : read_file(user, "note")};
        e = pl_hsm_run(key, &call, &result);
    }
    if (pl_ok(e) && writing)
        write_all(fopen(file_of(path, user, "note"), "wb"), path, result);
    else if (pl_ok(e))
        write_all(stdout, "standard output", result);
    pl_hsm_result_free(result);
    pl_hsm_key_close(key);
    return e;
}

int main(int argc, char **argv)
{
    char anchor[PL_HSM_PATH_SIZE];
    struct pl_hsm *hsm;
    const char *verb = argc == 4 ? argv[1] : "";
    const bool enrolling = strcmp(verb, "enrol") == 0, writing = strcmp(verb, "write") == 0;
    if (!enrolling && !writing && strcmp(verb, "read") != 0) {
        (void)fputs("usage: notes enrol|write|read FOLDER USER\n", stderr);
        return 2;
    }
    const struct pl_app_config app = {.must_attest = true};
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[2], .app = &app,
                                                .anchor = file_of(anchor, argv[3], "anchor.json")));
    if (pl_ok(e))
        e = enrolling ? enrol(hsm, argv[3]) : use_key(hsm, argv[3], writing);
    if (!pl_ok(e))
        (void)fprintf(stderr, "notes " NOTES_VERSION ": %s: %s [%s]\n", argv[3],
                      pl_error_message(e, pl_hsm_detail()), pl_error_name(e));
    pl_hsm_close(hsm);
    return pl_ok(e) ? 0 : 1;
}
