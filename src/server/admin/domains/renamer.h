/*
 * Carries out the rename of a domain that has begun.
 *
 * A job on the directory's leader does that, so it resumes after a crash.
 * `domain rename` runs the same steps, to show their progress and what they
 * leave. Several may run at once: each command can be repeated.
 */
#ifndef SERVER_ADMIN_DOMAINS_RENAMER_H
#define SERVER_ADMIN_DOMAINS_RENAMER_H

#include <jansson.h>

#include "node/flow/command_batch.h"
#include "server/accounts/login/login_name.h"
#include "server/admin/domains/rename_items.h"

#define RENAMER_LISTED_MAX 1000

struct admin_call;

/* Zeroed at first. */
struct renamer {
	struct admin_call *call;     /* gets the progress; may be NULL */
	struct domain_rename rename; /* borrowed */

	/* After a wait without an error. With none left, the rename has ended.
	 */
	uint64_t left;
	json_t *reasons; /* the first of those: {"name", "reason"} */

	/* private */
	enum rename_kind kind;
	struct rename_items items;
	size_t next;
	const struct rename_item *chosen[COMMAND_BATCH_MAX];
	unsigned chosen_count;
	struct command_batch batch;
	struct login_name_found found;
	unsigned rounds;
	bool has_changed; /* something in this round */
	bool is_held;     /* the later kinds must wait */
};

/*
 * On the main loop. It ends when all is renamed, or nothing more can be.
 * ERR_END: another run has ended the rename.
 */
must_use struct flow_next renamer_await(struct flow *flow,
					struct renamer *renamer, unsigned next);

/* Leaves it zeroed. */
void renamer_fini(struct renamer *renamer);

/* While a command runs those steps on this node, its job does not. */
void renamer_job_attend(const struct node *node, bool is_attended);

#endif
