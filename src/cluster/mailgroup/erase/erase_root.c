/*
 * ERASE_ROOT (erase_root.h). One command deletes one batch of one kind.
 */
#include "cluster/mailgroup/erase/erase_root.h"

#include "base/slice_set.h"
#include "cluster/mailgroup/emails/emails_write.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/resource/resource_index.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "cluster/mailgroup/schedule/duty.h"

#define SCAN_ROWS 4096 /* that one command looks at */

/* The first byte of `from`. A key of the table that is scanned follows. */
enum scan {
	SCAN_OWN = 'O', /* needs no key */
	SCAN_ALARMS = 'A',
	SCAN_DELETERS = 'D',
};

/* ---- the user's own rows ---- */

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

/* ---- in the mailboxes of others ---- */

static void go_on(struct mailgroup_apply *a, enum scan scan,
		  const struct store_key *key)
{
	buf_add_octet(&a->result->payload, (uint8_t)scan);
	buf_add_slice(&a->result->payload, store_key_slice(key));
}

static struct store_key first_alarm_key(uint64_t mailbox)
{
	static const uint8_t mark = RESOURCE_PERSONAL_MARK;

	return resource_key(mailbox, RESOURCE_BY_NAME, slice_of(&mark, 1));
}

/*
 * Finds the user's next alarms, all in the returned mailbox, and moves `key`
 * past them. At the end of the table it empties `key`.
 */
static uint64_t find_alarms(struct store_txn *txn, uint64_t user,
			    struct store_key *key, struct uidset *uids)
{
	struct store_cursor cursor;
	uint64_t mailbox = 0;

	store_cursor_init(&cursor, txn, MAILGROUP_TABLE_RESOURCE);
	for (unsigned i = 0; i < MAILGROUP_ROWS_MAX; i++) {
		bool found = store_cursor_seek(&cursor, store_key_slice(key));
		struct slice rest = cursor.key;
		struct store_key first;
		uint64_t id = 0;

		if (!found || !row_want(txn, store_key_take_u64(&rest, &id))) {
			store_key_init(key);
			break;
		}
		if (uids->count > 0 && id != mailbox)
			break;
		mailbox = id;
		first = first_alarm_key(id);
		if (!slice_has_prefix(cursor.key, store_key_slice(&first)) ||
		    mailgroup_held_root(txn, id) != 0 ||
		    mailgroup_is_purging(txn, id)) {
			bool is_before = slice_cmp(cursor.key,
						   store_key_slice(&first)) < 0;

			*key = first_alarm_key(is_before ? id : id + 1);
			continue;
		}
		if (resource_personal_user(slice_from(rest, 1)) == user) {
			uint32_t uid = (uint32_t)row_number(
				txn, MAILGROUP_TABLE_RESOURCE, cursor.key);

			if (row_want(txn, uid != 0))
				uidset_add(uids, uid, uid);
		}
		store_key_init(key);
		store_key_raw(key, cursor.key);
		store_key_raw(key, slice_of("", 1));
	}
	store_cursor_fini(&cursor);
	return mailbox;
}

static enum err remove_alarms(struct mailgroup_apply *a, uint64_t mailbox,
			      const struct uidset *uids)
{
	struct mailgroup_box box;
	enum err err = mailgroup_box_open(&box, a, mailbox, 0);

	/* A deleted calendar may come back. */
	if (!err || err == ERR_GONE)
		err = mailgroup_box_may_change(&box);
	if (err)
		return err;
	mailgroup_box_expunge(&box, uids);
	mailgroup_box_close(&box);
	return ERR_NONE;
}

static enum err erase_alarms(struct mailgroup_apply *a, uint64_t user,
			     struct store_key key)
{
	const struct store_key kept = mailgroup_number_key(MAILGROUP_KEPT_BIT);
	struct uidset uids = { 0 };
	uint64_t mailbox = find_alarms(a->txn, user, &key, &uids);
	enum err err =
		uids.count > 0 ? remove_alarms(a, mailbox, &uids) : ERR_NONE;

	uidset_fini(&uids);
	if (!err && key.len > 0)
		go_on(a, SCAN_ALARMS, &key);
	else if (!err)
		go_on(a, SCAN_DELETERS, &kept);
	return err;
}

/* Moves `key` past the next kept message. False: there is none. */
static bool erase_deleter(struct mailgroup_apply *a,
			  const struct slice_set *names, struct store_key *key)
{
	struct mailgroup_fixed fixed = { .size = 0 };
	struct store_cursor cursor;
	struct buf text = { 0 };
	uint64_t mailbox = 0;
	uint32_t uid = 0;
	bool found;

	store_cursor_init(&cursor, a->txn, MAILGROUP_TABLE_FIXED);
	found = store_cursor_seek(&cursor, store_key_slice(key)) &&
		mailgroup_take_message_key(a->txn, cursor.key, &mailbox,
					   &uid) &&
		mailgroup_fixed_of_value(a->txn, &cursor.value, &fixed);
	store_cursor_fini(&cursor);
	if (mailgroup_deleter_erase(fixed.removal.deleter, names, &text) &&
	    mailgroup_held_root(a->txn, mailbox) == 0) {
		fixed.removal.deleter = buf_slice(&text);
		mailgroup_fixed_put(a->txn, a->scratch, mailbox, uid, &fixed);
	}
	buf_fini(&text);
	*key = mailgroup_message_key(mailbox, uid);
	store_key_raw(key, slice_of("", 1));
	return found;
}

static void erase_deleters(struct mailgroup_apply *a, struct slice list,
			   struct store_key key)
{
	struct slice_set names = { 0 };
	bool more = true;

	while (list.len > 0)
		(void)slice_set_add(&names, slice_cut(&list, 0));
	for (unsigned i = 0; more && i < SCAN_ROWS; i++)
		more = erase_deleter(a, &names, &key);
	if (more)
		go_on(a, SCAN_DELETERS, &key);
	slice_set_fini(&names);
}

/* ---- the command ---- */

void mailgroup_erase_root_fields(struct codec *codec,
				 struct mailgroup_erase_root *command)
{
	codec_var64(shown_as(codec, "root"), &command->root);
	codec_bytes(codec, &command->names, ERASE_ROOT_NAMES_BYTES);
	codec_bytes(codec, &command->from, STORE_KEY_MAX);
	codec_want(codec, command->root != 0);
}

enum err mailgroup_apply_erase_root(struct mailgroup_apply *a,
				    struct mailgroup_erase_root *command)
{
	const uint64_t user = command->root;
	const struct store_key alarms = first_alarm_key(0);
	uint8_t scan = command->from.len > 1 ? command->from.data[0] : SCAN_OWN;
	struct store_key key;

	store_key_init(&key);
	store_key_raw(&key, slice_from(command->from, 1));
	if (scan == SCAN_ALARMS)
		return erase_alarms(a, user, key);
	if (scan == SCAN_DELETERS)
		erase_deleters(a, command->names, key);
	else if (outbox_erase(a, user) || erase_duties(a, user) ||
		 mailgroup_events_erase(a, user) ||
		 emails_erase_uploads(a, user) || erase_index(a, user))
		go_on(a, SCAN_OWN, &key);
	else
		go_on(a, SCAN_ALARMS, &alarms);
	return ERR_NONE;
}
