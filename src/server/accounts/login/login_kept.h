/*
 * A renamed user keeps the old address only until an account source gives that
 * name to another person, or another account has it. The alias is then removed.
 */
#ifndef SERVER_LOGIN_KEPT_H
#define SERVER_LOGIN_KEPT_H

#include "node/flow/flow.h"

/*
 * A step's wait on any loop, for a name of kept_address_find, which is copied.
 * With `only_asks` the alias is not removed.
 *
 *   ERR_NONE         the name is another person's, or no kept address any more
 *   ERR_EXISTS       the alias stays
 *   ERR_UNAVAILABLE  unknown
 */
must_use struct flow_next login_kept_release(struct flow *flow,
					     struct slice name, bool only_asks,
					     unsigned next);

#endif
