/*
 * ERASE_ROOT (erase_root.h). One command deletes one batch of one kind.
 */
#include "cluster/mailgroup/erase/erase_root.h"

#include "cluster/mailgroup/emails/emails_write.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "cluster/mailgroup/schedule/duty.h"

/* True, here and below: it has found something. */
static bool erase_duties(struct mailgroup_apply *a, uint64_t user)
{
	struct store_key load = outbox_key('S', user);
	struct duty duty;
	unsigned count = 0;

	while (count < MAILGROUP_ROWS_MAX &&
	       duty_seek(a->txn, (struct duty_id){ .user = user }, &duty) &&
	       duty.id.user == user) {
		duty_remove(a, &duty);
		count++;
	}
	if (count < MAILGROUP_ROWS_MAX)
		store_del(a->txn, MAILGROUP_TABLE_OUTBOX,
			  store_key_slice(&load));
	return count > 0;
}

/* The user's own come first, as those in others' accounts take a scan. */
static bool erase_index(struct mailgroup_apply *a, uint64_t user)
{
	struct emails_key key = { user, 0 };
	bool found = emails_key_next(a->txn, &key) && key.root == user;

	if (!found)
		key = (struct emails_key){ 0, 0 };
	while (!found && emails_key_next(a->txn, &key))
		found = key.reader == user;
	if (found)
		(void)emails_drop(a, key);
	return found;
}

void mailgroup_erase_root_fields(struct codec *codec,
				 struct mailgroup_erase_root *command)
{
	codec_var64(shown_as(codec, "root"), &command->root);
	codec_want(codec, command->root != 0);
}

enum err mailgroup_apply_erase_root(struct mailgroup_apply *a,
				    struct mailgroup_erase_root *command)
{
	const uint64_t user = command->root;
	const struct mailgroup_more_result result = {
		.more = outbox_erase(a, user) || erase_duties(a, user) ||
			mailgroup_events_erase(a, user) ||
			emails_erase_uploads(a, user) || erase_index(a, user),
	};

	mailgroup_more_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}
