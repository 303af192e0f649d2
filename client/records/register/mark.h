/* Telling a wrong instance id from a faulty vault. A vault shows its mark in every listing, and for
 * each address without a value. Under a wrong instance id, no vault's mark opens. */
#ifndef PL_CLIENT_RECORDS_REGISTER_MARK_H
#define PL_CLIENT_RECORDS_REGISTER_MARK_H

#include "client/records/register/register.h"

/* Takes the result of opening a mark, and returns an error with the same code that the next
 * function recognises. */
PL_CHECKED pl_err pl_mark_result(pl_err opened);
/* RECORD_ALTERED, with a text that names team.json, if none of the vaults has `answered` and the
 * marks of several do not open. */
PL_CHECKED pl_err pl_marks_check_instance(const struct pl_register *reg,
                                          const pl_err error[static PL_VAULTS_MAX],
                                          uint64_t answered);

#endif
