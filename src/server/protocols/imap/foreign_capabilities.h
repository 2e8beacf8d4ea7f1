/*
 * Which IMAP extensions some Cyrus backend lacks. A session can reach any
 * backend, so it offers only what all of them have.
 *
 * The main loop asks each backend when it is added or changed, and again from
 * time to time. A backend that does not answer keeps its last result.
 */
#ifndef SERVER_IMAP_FOREIGN_CAPABILITIES_H
#define SERVER_IMAP_FOREIGN_CAPABILITIES_H

#include <stdbool.h>

struct foreign_capabilities;

/* On any thread: whether foreign mailboxes lack one of our capabilities. */
bool foreign_capabilities_lack(const struct foreign_capabilities *all,
			       const char *capability);

#endif
