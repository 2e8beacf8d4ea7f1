/*
 * --if-missing: a command that creates an object succeeds, and changes nothing,
 * if that object exists. Its result then has "changed": false, else true.
 *
 * ERR_EXISTS alone does not prove that: a name may be taken by something else,
 * and a node may be a member of another cluster. So each command has a test.
 */
#ifndef SERVER_ADMIN_EXISTING_H
#define SERVER_ADMIN_EXISTING_H

#include "server/admin/admin_call.h"

/* Whether the request has the option, and its command knows it. */
bool admin_accepts_existing(const struct admin_call *call);

/* For such a call: ends it if the object exists, or else runs its handler. */
admin_step admin_unless_existing;

/*
 * The handler has failed with ERR_EXISTS and `text`; another caller may have
 * been faster. True: one more test ends the call, now or later.
 */
must_use bool admin_test_existing_again(struct admin_call *call,
					struct slice text);

#endif
