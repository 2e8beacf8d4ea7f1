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

struct node;
struct foreign_capabilities;

/* On the main loop. Free it after it was stopped and is no longer busy. */
struct foreign_capabilities *foreign_capabilities_new(struct node *node);
void foreign_capabilities_stop(struct foreign_capabilities *all);
bool foreign_capabilities_is_busy(const struct foreign_capabilities *all);
void foreign_capabilities_free(struct foreign_capabilities **allp);

/* On any thread: whether foreign mailboxes lack one of our capabilities. */
bool foreign_capabilities_lack(const struct foreign_capabilities *all,
			       const char *capability);

#endif
