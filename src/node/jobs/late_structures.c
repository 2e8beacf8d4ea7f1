/*
 * Proposes the commands of late_structures.h, one after the other.
 */
#include "node/jobs/late_structures.h"

#include <inttypes.h>

#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_structures.h"
#include "node/core/node.h"

/* Of structures; one more must fit the command. */
#define BATCH_BYTES (COMMAND_MAX / 2)

struct sending {
	struct late_structures late;
	struct task task;
	struct proposal proposal;
	size_t next;  /* of late.messages */
	size_t bytes; /* of the structures before it */
};

struct mailgroup_message *
late_structures_omit(const struct mailgroup_message *messages, size_t count,
		     struct arena *arena)
{
	struct mailgroup_message *bare =
		arena_zalloc(arena, count, sizeof(*bare));

	for (size_t i = 0; i < count; i++) {
		bare[i] = messages[i];
		bare[i].structure = SLICE_NONE;
	}
	return bare;
}

static void finish(struct task *task)
{
	struct sending *sending = container_of(task, struct sending, task);

	sending->late.done(sending->late.arg);
	mem_free(sending);
}

static size_t take_batch(struct sending *sending,
			 struct mailgroup_structure *items)
{
	const struct late_structures *late = &sending->late;
	size_t end = sending->bytes + BATCH_BYTES;
	size_t count = 0;

	for (; sending->next < late->count && sending->bytes < end &&
	       count < MAILGROUP_STRUCTURES_MAX;
	     sending->next++) {
		const struct mailgroup_message *message =
			&late->messages[sending->next];
		size_t len = message->structure.len;

		if (len == 0 || len > MAILGROUP_STRUCTURE_MAX ||
		    sending->bytes + len > LATE_STRUCTURES_MAX)
			continue;
		sending->bytes += len;
		items[count++] = (struct mailgroup_structure){
			.mailbox = late->mailbox,
			.uid = late->first_uid + (uint32_t)sending->next,
			.hash = message->hash,
			.structure = message->structure,
		};
	}
	return count;
}

static void proposed(struct proposal *proposal);

static void propose_batch(struct sending *sending)
{
	const struct late_structures *late = &sending->late;
	struct proposer *proposer = node_proposer(late->node, late->group);
	struct proposal *proposal = &sending->proposal;
	struct mailgroup_structure items[MAILGROUP_STRUCTURES_MAX];
	const struct mailgroup_structures command = {
		.items = items,
		.count = take_batch(sending, items),
	};
	enum err err;

	if (command.count == 0 || !proposer) {
		task_post(late->home, &sending->task, finish);
		return;
	}
	proposal_init(proposal, late->home, sending);
	proposal->kind = MAILGROUP_STRUCTURES;
	proposal->version = MAILGROUP_COMMAND_VERSION;
	err = mailgroup_structures_encode(&command, &proposal->body);
	MUST(!err);
	proposer_propose(proposer, proposal, proposed);
}

static void proposed(struct proposal *proposal)
{
	struct sending *sending = proposal->owner;

	if (proposal->err) {
		LOG_WARN("group %u: cannot cache the MIME structures of new "
			 "messages in mailbox %" PRIu64 ": %s; they are parsed "
			 "when they are read",
			 sending->late.group, sending->late.mailbox,
			 err_text(proposal->err));
		sending->next = sending->late.count;
	}
	proposal_fini(proposal);
	propose_batch(sending);
}

void late_structures_send(const struct late_structures *late)
{
	struct sending *sending = mem_zalloc(1, sizeof(*sending));

	sending->late = *late;
	propose_batch(sending);
}
