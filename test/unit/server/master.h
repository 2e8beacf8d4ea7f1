/*
 * MUPDATE clients of a rig without connections: a test puts an ask to the ops
 * and blocks for its answer.
 */
#ifndef TEST_MASTER_H
#define TEST_MASTER_H

#include <semaphore.h>

#include "rig.h"
#include "server/protocols/mupdate/mupdate_client.h"

struct asker {
	struct server_link link; /* of no connection */
	struct mupdate_client client;
	struct arena arena; /* of the last answer */
	struct mupdate_ask *ask;
	sem_t done;
	sem_t changed; /* raised each time that names have changed */
	struct task task;
};

/* Nobody yet, or logged in as `user`. */
struct asker *asker_new(struct rig *rig, const char *user);
void asker_free(struct asker **askerp);

/* `ask` with its kind and what belongs to it; gives its error. */
enum err asker_ask(struct asker *asker, struct mupdate_ask *ask,
		   enum mupdate_ask_kind kind);

/* The same in two steps: others can be asked between them. */
void asker_begin(struct asker *asker, struct mupdate_ask *ask,
		 enum mupdate_ask_kind kind);
enum err asker_end(struct asker *asker);

/* With the rig's password, or another one. */
enum err asker_login(struct asker *asker, const char *user,
		     const char *password);

#endif
