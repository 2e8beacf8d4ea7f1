/*
 * A backend of a murder for tests: the real states of its directory and of its
 * mail, driven without a log, and a body store of which only the names are
 * there.
 *
 * Bodies are numbers below BACKEND_BODIES, sets of them are bits.
 */
#ifndef TEST_BACKEND_H
#define TEST_BACKEND_H

#include "../../cluster/dir.h"
#include "../../cluster/group.h"

#define BACKEND_BODIES 64
#define BACKEND_ACL "anyone\tlrs\t" /* of each mailbox */

struct backend {
	struct dir dir; /* its one member has the backend's name */
	struct group mail;
	uint64_t stored; /* bodies that it has */
};

void backend_open(struct backend *backend, const char *name);
void backend_close(struct backend *backend);

/* The mailbox must not be there; it gets a message for each body. */
void backend_create(struct backend *backend, const char *name, uint64_t bodies);
void backend_append(struct backend *backend, const char *name, uint64_t bodies);

/* Takes away a message, and the mailbox. */
void backend_expunge(struct backend *backend, const char *name, unsigned body);
void backend_delete(struct backend *backend, const char *name);

enum err backend_quarantine(struct backend *backend, uint64_t id,
			    enum directory_quarantine_how how);

/*
 * Time passes: what was deleted is purged, and bodies that no message names
 * leave the store.
 */
void backend_tidy(struct backend *backend);

/* Whole messages of the mailbox, whoever may see it; none if it is not there.
 */
uint64_t backend_bodies(struct backend *backend, const char *name);

#endif
