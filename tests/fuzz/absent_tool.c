/* The parts of the command line that fuzz_tool_files.c links against and never reaches. */
#include <stdlib.h>

#define ABSENT(name)                                                                               \
    void name(void);                                                                               \
    void name(void) { abort(); }

ABSENT(audit_key_close)
ABSENT(audit_key_open)
ABSENT(audit_key_read)
ABSENT(audit_key_record)
ABSENT(audit_put_count)
ABSENT(boot_mapper_is_measured)
ABSENT(tool_app)
ABSENT(tool_app_close)
ABSENT(tool_dev_stop)
ABSENT(tool_job_done)
ABSENT(tool_json)
ABSENT(tool_out_end)
ABSENT(tool_text_free)
