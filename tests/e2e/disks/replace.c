/* Replaces the descriptor of a container's first token three times, and prints each error's name.
 *
 *     replace CONTAINER FIRST SECOND THIRD
 *
 * The last replacement goes through a handle that has read the header before the other two. */
#include "private/luks.h"

#include <stdio.h>
#include <string.h>

static pl_err load(struct pl_luks **out, struct pl_app *app, const char *path)
{
    const pl_err e = pl_luks_new(out, app, path, NULL);
    return pl_ok(e) ? pl_luks_load(*out) : e;
}

static void replace(struct pl_luks *luks, const char *descriptor)
{
    puts(pl_error_name(pl_luks_replace_descriptor(luks, 0, descriptor, strlen(descriptor))));
}

int main(int argc, char **argv)
{
    struct pl_app *app = NULL;
    struct pl_luks *current = NULL, *outdated = NULL;
    const bool loaded = argc == 5 && pl_ok(pl_app_open(&app, &(struct pl_app_config){})) &&
                        pl_ok(load(&current, app, argv[1])) && pl_ok(load(&outdated, app, argv[1]));
    if (loaded) {
        replace(current, argv[2]);
        replace(current, argv[3]);
        replace(outdated, argv[4]);
    }
    pl_luks_free(current);
    pl_luks_free(outdated);
    pl_app_close(app);
    return loaded ? 0 : 1;
}
