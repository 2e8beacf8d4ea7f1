/*
 * The mail addresses in the LDAP entry of an account. Other entries may have
 * them too: login_recipient.h says who gets their mail.
 */
#ifndef SERVER_LOGIN_LDAP_ADDRESSES_H
#define SERVER_LOGIN_LDAP_ADDRESSES_H

#include "node/flow/flow.h"
#include "server/accounts/external/external.h"

/* Zeroed at first. */
struct ldap_addresses {
	struct slice list; /* people.h; the attribute `mail` comes first */

	/* private */
	struct flow *flow;
	struct external_ask ask;
};

/*
 * A step's wait, which borrows `account`. The list is empty without LDAP, and
 * without exactly one entry. ERR_UNAVAILABLE: LDAP is down.
 */
must_use struct flow_next ldap_addresses_ask(struct ldap_addresses *addresses,
					     struct flow *flow,
					     struct slice account,
					     unsigned next);

void ldap_addresses_fini(struct ldap_addresses *addresses);

#endif
