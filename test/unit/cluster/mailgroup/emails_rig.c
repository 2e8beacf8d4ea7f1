/*
 * Email indexes for tests (emails_rig.h).
 */
#include "emails_rig.h"

#include <criterion/criterion.h>

#include "base/feature/feature.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/emails/emails_plan.h"

#define PLANS_MAX 2000 /* of one sync; more mean that it never ends */

static uint32_t emails_level(void *arg unused_arg)
{
	return SERVING_FLOOR;
}

void rig_open(struct rig *rig)
{
	memset(rig, 0, sizeof(*rig));
	group_open(&rig->g);
	rig->g.m.log = &rig->log;
	rig->g.fsm.cluster_level = emails_level;
	for (unsigned i = 0; i < RIG_BODIES; i++)
		rig->hashes[i] = group_hash(i);
	for (uint64_t reader = 1; reader <= 2; reader++) {
		for (uint64_t mailbox = 1; mailbox <= RIG_MAILBOXES; mailbox++)
			rig_set_traits(rig, reader, mailbox, RIG_ALL_RIGHTS);
		rig_sync(rig, reader);
	}
}

void rig_close(struct rig *rig)
{
	group_close(&rig->g);
	buf_fini(&rig->log);
}

enum err rig_append(struct rig *rig, uint64_t mailbox, unsigned body,
		    const char *keywords)
{
	struct mailgroup_message message = group_message(body, 0);
	const struct mailgroup_append command = { .target = rig_target(mailbox),
						  .user = 1,
						  .messages = &message,
						  .count = 1 };
	struct arena arena = { 0 };
	enum err err;

	message.flags = emails_keywords_split(slice_str(keywords), &arena,
					      &message.keywords);
	err = RIG_APPLY(rig, append, MAILGROUP_APPEND, &command);
	arena_fini(&arena);
	return err;
}

struct emails_header rig_header(struct rig *rig, uint64_t reader)
{
	struct emails_header header;

	(void)emails_header_get(machine_ask(&rig->g.m), rig_key(reader),
				&header);
	return header;
}

struct emails_email rig_email(struct rig *rig, uint64_t reader, unsigned body)
{
	struct emails_email email;

	(void)emails_email_get(machine_ask(&rig->g.m), rig_key(reader),
			       emails_id_of(&rig->hashes[body]), &email);
	return email;
}

void rig_write_notes(struct rig *rig, uint64_t reader, struct buf *notes,
		     bool complete)
{
	const struct mailgroup_index_emails command = {
		.key = rig_key(reader),
		.anchor = 1,
		.version = rig_header(rig, reader).version,
		.epoch = RIG_EPOCH,
		.notes = buf_slice(notes),
		.complete = complete,
	};

	cr_assert_eq(
		RIG_APPLY(rig, index_emails, MAILGROUP_INDEX_EMAILS, &command),
		ERR_NONE);
	buf_fini(notes);
}

void rig_set_traits(struct rig *rig, uint64_t reader, uint64_t mailbox,
		    uint8_t traits)
{
	struct buf notes = { 0 };

	emails_note_add(&(struct emails_note){ .kind = EMAILS_NOTE_FOLDER,
					       .copy.mailbox = mailbox,
					       .digest = mailbox << 8 | traits,
					       .traits = traits },
			&notes);
	rig_write_notes(rig, reader, &notes, false);
}

static void add_links(struct emails_plan *plan, const struct mailgroup_row *row,
		      struct buf *out)
{
	const struct rig *rig = plan->owner;
	const uint8_t *links = rig->links[row->size - group_message(0, 0).size];

	for (size_t i = 0; i < ARRAY_LEN(rig->links[0]) && links[i]; i++) {
		struct store_key link = { .len = 0 };

		store_key_u64(&link, links[i]);
		buf_add_slice(out, store_key_slice(&link));
	}
}

bool rig_sync_once(struct rig *rig, uint64_t reader)
{
	struct emails_plan plan = { .txn = machine_ask(&rig->g.m),
				    .key = rig_key(reader),
				    .add_links = add_links,
				    .owner = rig };

	cr_assert_eq(emails_plan_make(&plan), ERR_NONE);
	rig_write_notes(rig, reader, &plan.notes, plan.complete);
	return plan.complete;
}

void rig_sync(struct rig *rig, uint64_t reader)
{
	for (unsigned i = 0; !rig_sync_once(rig, reader); i++)
		cr_assert_lt(i, PLANS_MAX);
}

enum err rig_edit(struct rig *rig, struct mailgroup_edit_emails command)
{
	uint16_t kind = MAILGROUP_EDIT_EMAILS;
	enum err err;

	if (command.key.root == 0)
		command.key = rig_key(1);
	command.epoch = RIG_EPOCH;
	for (size_t i = 0; i < command.count; i++)
		if (command.edits[i].kind == EMAILS_CREATE)
			kind = MAILGROUP_ADD_EMAILS;
	err = RIG_APPLY(rig, edit_emails, kind, &command);
	if (!err)
		cr_assert_eq(mailgroup_edit_emails_result(
				     machine_payload(&rig->g.m), &rig->result),
			     ERR_NONE);
	return err;
}

uint64_t rig_changes(struct rig *rig, uint64_t reader)
{
	struct emails_header header = rig_header(rig, reader);
	uint64_t sum = 0;

	for (size_t i = 0; i < EMAILS_TYPES; i++)
		sum += header.states[i];
	for (uint64_t mailbox = 1; mailbox <= RIG_MAILBOXES; mailbox++)
		sum += group_status(&rig->g, mailbox, reader).highestmodseq;
	return sum;
}
