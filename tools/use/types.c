/* The choices of the --type options, from core/key/type.def. Each text starts with a comma. */
#include "tools/use/use.h"

#define PL_KEY_TYPE(name, word, kind, ...) WORD_##kind(word)
#define WORD_KEY(word)                     "," word

#define WORD_SHARE(word)
#define WORD_BLOB(word)
const char tool_types_imported[] =
#include "key/type.def"
    ;

#undef WORD_BLOB
#define WORD_BLOB WORD_KEY
const char tool_types_created[] =
#include "key/type.def"
    ;

const char tool_types_granted[] = ",raw_share"
#undef WORD_BLOB
#define WORD_BLOB(word)
#include "key/type.def"
    ;
