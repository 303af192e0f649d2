/* The identity of age-plugin-pleiad. It holds no secret: it is Bech32 of the fields below, each
 * followed by a NUL. age starts a plugin in another directory, so paths are absolute. */
#ifndef PL_INTEGRATIONS_AGE_H
#define PL_INTEGRATIONS_AGE_H

#define AGE_IDENTITY_PREFIX  "AGE-PLUGIN-PLEIAD-"
#define AGE_RECIPIENT_PREFIX "age"

/* A field that does not apply is empty. */
enum age_field {
    AGE_KEY, /* a name in the folder, or the path of a descriptor */
    AGE_FOLDER,
    AGE_ANCHOR,
    AGE_CLIENT_KEY, /* the file of the caller's key */
    AGE_TOKEN,      /* the file of the caller's tokens */
    AGE_CALLER,     /* "owner" or "app" */
    AGE_FIELDS
};

#endif
