/*
 * The objects of a user's own account that its index does not have. Each
 * function reads all of a type into `job->personal`, and `next` follows.
 */
#ifndef JMAP_PERSONAL_H
#define JMAP_PERSONAL_H

#include "jmap/steps.h"

struct jmap_personal {
	json_t *objects;                     /* by id; held by the job */
	struct jmap_ask_addresses addresses; /* with the identities */
	size_t stored;                       /* of those */
	struct jmap_states states;           /* with the submissions */
	jmap_step *next;
	/* private: of jmap_check_senders */
	json_t *verdicts; /* by address */
	json_t *senders;
	jmap_step *after_check;
};

#define JMAP_IDENTITY_NOTES "identity/"

/* Each fills `job->personal` with the objects of its type. */
void jmap_identities_read(struct jmap_job *job, jmap_step *next);
void jmap_vacation_read(struct jmap_job *job, jmap_step *next);
void jmap_quotas_read(struct jmap_job *job, jmap_step *next);

/*
 * After jmap_identities_read. The second knows the addresses of the identities
 * that are built in, and those that the first has been given.
 */
void jmap_check_senders(struct jmap_job *job, json_t *addresses,
			jmap_step *next);
bool jmap_is_own_address(const struct jmap_job *job, struct slice address);

static inline void jmap_personal_begin(struct jmap_job *job, jmap_step *next)
{
	job->personal = JMAP_NEW(job, struct jmap_personal);
	job->personal->objects = jmap_hold(job, json_object());
	job->personal->next = next;
}

#endif
