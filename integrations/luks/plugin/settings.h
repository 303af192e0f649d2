/* The plugin's settings: environment variables, with defaults from FOLDER/luks.env. */
#ifndef PL_LUKS_PLUGIN_SETTINGS_H
#define PL_LUKS_PLUGIN_SETTINGS_H

#include <limits.h>

struct plugin_settings {
    const char *folder;          /* PLEIAD_HOME, or /etc/pleiad */
    const char *anchor;          /* the name of a measured file */
    const char *insecure_anchor; /* the path of a file that is not measured, or NULL */
    const char *key;             /* the key's name, or NULL for any */
    const char *identity;        /* the file of a client key, or NULL */
    unsigned deadline_ms, vendors;
    char error[PATH_MAX + 128];
};

/* Puts the file's variables into the environment unless they are set, since the TEE back ends read
 * theirs from there. Returns false with a sentence in out->error. */
bool plugin_settings_read(struct plugin_settings *out);

#endif
