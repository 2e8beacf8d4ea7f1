/*
 * Adds a reader's \Seen to what a common index has (emails_thin.h). That counts
 * each email but the drafts as unread.
 */
#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "cluster/mailgroup/emails/emails_keywords.h"
#include "cluster/mailgroup/emails/emails_plan.h"
#include "cluster/mailgroup/emails/emails_thin.h"
#include "cluster/mailgroup/mailgroup_bits.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "raft/apply/row.h"

/* A seen message costs a lookup of its thread, and an unseen one does not. */
#define SEEN_COST 4

#define ARRIVALS_MAX 16384 /* messages since the sync that a read looks at */

static bool has_bit(struct store_txn *txn, struct mailgroup_bits_of of,
		    uint32_t uid)
{
	return mailgroup_bit(
		mailgroup_bits_get(txn, &of, uid / MAILGROUP_CHUNK), uid);
}

enum emails_seen emails_copy_seen(struct store_txn *txn, uint64_t user,
				  uint64_t mailbox, uint32_t uid)
{
	struct mailgroup_mailbox row;

	(void)mailgroup_mailbox_get(txn, mailbox, &row);
	if (!has_bit(txn, mailgroup_bits_uids(mailbox), uid))
		return EMAILS_IS_EXPUNGED;
	return has_bit(txn,
		       mailgroup_bits_seen(mailbox,
					   mailgroup_reader(&row, user)),
		       uid)
		       ? EMAILS_IS_SEEN
		       : EMAILS_IS_UNSEEN;
}

/* EXPUNGED: one is, and the user has seen all other live copies. */
static enum emails_seen email_seen(struct store_txn *txn,
				   struct emails_key common, uint64_t user,
				   const struct emails_email *email)
{
	enum emails_seen seen =
		email->live > 0 ? EMAILS_IS_SEEN : EMAILS_IS_UNSEEN;
	struct emails_walk walk;
	struct emails_copy copy;

	PROBE("emails: copies are read for $seen");
	emails_copy_walk(&walk, txn, common, emails_id_of(&email->hash));
	while (seen != EMAILS_IS_UNSEEN &&
	       emails_copy_next(&walk, common, &copy)) {
		enum emails_seen one =
			emails_copy_seen(txn, user, copy.mailbox, copy.uid);

		if (!copy.deleted && one != EMAILS_IS_SEEN)
			seen = one;
	}
	emails_walk_end(&walk);
	return seen;
}

static int by_id(const void *a, const void *b)
{
	return memcmp(a, b, EMAIL_ID_SIZE);
}

/* Lists the unseen messages after the last that the index has of a mailbox. */
static void list_arrivals(struct emails_viewer *v, uint64_t mailbox,
			  unsigned *reads)
{
	struct mailgroup_walk messages;
	struct mailgroup_row row;
	struct emails_walk walk;
	uint32_t last = 0;

	emails_walk_begin_backwards(
		&walk, v->txn,
		emails_number_key(v->key, EMAILS_ROW_COPY, mailbox),
		SLICE_NONE);
	if (emails_walk_next(&walk))
		(void)row_want(v->txn, store_key_take_u32(&walk.rest, &last));
	emails_walk_end(&walk);
	mailgroup_walk_begin(&messages, v->txn, mailbox, v->user, last + 1,
			     UINT32_MAX, MAILGROUP_STATE | MAILGROUP_FIXED);
	for (; *reads < ARRIVALS_MAX && mailgroup_walk_next(&messages, &row);
	     ++*reads)
		if (!(row.flags & (MAILGROUP_SEEN | MAILGROUP_DELETED)))
			buf_add_slice(v->moved, emails_id_of(&row.hash));
	mailgroup_walk_end(&messages);
}

static bool list_moved(struct emails_viewer *v)
{
	struct emails_folder folder;
	struct emails_walk walk;
	unsigned reads = 0;

	emails_folder_walk(&walk, v->txn, v->key);
	while (reads < ARRIVALS_MAX && emails_folder_next(&walk, &folder))
		if (mailgroup_is_absent(v->txn, folder.mailbox))
			reads = ARRIVALS_MAX;
		else if (!emails_is_settled(v->txn, &folder))
			list_arrivals(v, folder.mailbox, &reads);
	emails_walk_end(&walk);
	if (v->moved->len > 0)
		qsort(v->moved->data, v->moved->len / EMAIL_ID_SIZE,
		      EMAIL_ID_SIZE, by_id);
	v->has_moved = reads < ARRIVALS_MAX;
	return v->has_moved;
}

bool emails_keywords_for(struct emails_viewer *viewer,
			 const struct emails_email *email, struct buf *out)
{
	const struct buf *moved = viewer->moved;
	enum emails_seen seen = emails_is_common(viewer->key)
					? email_seen(viewer->txn, viewer->key,
						     viewer->user, email)
					: EMAILS_IS_UNSEEN;

	if (seen == EMAILS_IS_EXPUNGED && moved &&
	    (viewer->has_moved || list_moved(viewer)))
		seen = moved->len > 0 &&
				       bsearch(email->hash.octets, moved->data,
					       moved->len / EMAIL_ID_SIZE,
					       EMAIL_ID_SIZE, by_id)
			       ? EMAILS_IS_UNSEEN
			       : EMAILS_IS_SEEN;
	if (seen == EMAILS_IS_SEEN)
		buf_add_slice(out, SLICE_LIT("$seen "));
	emails_keywords_of_email(email, out);
	return seen != EMAILS_IS_EXPUNGED;
}

/* ---- counts ---- */

/* An email of this thread is in this mailbox. */
struct member {
	uint64_t mailbox;
	uint64_t thread;
};

struct counter {
	struct store_txn *txn;
	struct emails_key key;
	uint64_t user;
	bool lists_seen;    /* else it lists the unread emails */
	struct buf members; /* struct member */
	struct buf copied;  /* the ids of emails that have several copies */
};

static bool are_few_seen(const struct counter *c,
			 const struct emails_folder *folders, size_t count)
{
	uint64_t seen = 0, unseen = 0;

	for (size_t i = 0; i < count; i++) {
		struct mailgroup_status status;

		/* An expunged message would count as unread. */
		if (!emails_is_settled(c->txn, &folders[i]))
			return false;
		mailgroup_status_get(c->txn, folders[i].mailbox, c->user,
				     &status);
		seen += status.exists - status.unseen;
		unseen += status.unseen;
	}
	return seen * SEEN_COST < unseen;
}

static void list_range(struct counter *c, uint64_t mailbox,
		       struct uid_range range)
{
	struct store_key after = { .len = 0 };
	struct emails_walk walk;
	uint32_t uid;

	store_key_u32(&after, range.first - 1);
	emails_walk_begin(&walk, c->txn,
			  emails_number_key(c->key, EMAILS_ROW_COPY, mailbox),
			  store_key_slice(&after));
	while (emails_walk_next(&walk) &&
	       store_key_take_u32(&walk.rest, &uid) && uid <= range.last) {
		struct emails_copy copy = { .uid = uid };

		if (!ROW_READ(c->txn, &walk.cursor.value, emails_copy_fields,
			      &copy) ||
		    copy.deleted ||
		    emails_keywords_have(copy.keywords, EMAILS_DRAFT))
			continue;
		if (copy.sole_thread == 0)
			buf_add_slice(&c->copied, copy.id);
		else
			buf_add(&c->members,
				&(struct member){ mailbox, copy.sole_thread },
				sizeof(struct member));
	}
	emails_walk_end(&walk);
}

static void list_folder(struct counter *c, uint64_t mailbox)
{
	struct uidset seen = { 0 }, unseen = { 0 };
	const struct uidset *uids = c->lists_seen ? &seen : &unseen;

	mailgroup_seen(c->txn, mailbox, c->user, &seen);
	if (!c->lists_seen) {
		mailgroup_uids(c->txn, mailbox, &unseen);
		uidset_remove_set(&unseen, &seen);
	}
	for (size_t i = 0; i < uids->count; i++)
		list_range(c, mailbox, uids->ranges[i]);
	uidset_fini(&seen);
	uidset_fini(&unseen);
}

static void list_email(struct counter *c, struct slice id)
{
	struct emails_email email;
	struct member member;

	if (!row_want(c->txn, emails_email_get(c->txn, c->key, id, &email)) ||
	    emails_tally_of(email.keywords, EMAILS_DRAFT) > 0 ||
	    (c->lists_seen &&
	     email_seen(c->txn, c->key, c->user, &email) != EMAILS_IS_SEEN))
		return;
	member.thread = email.thread;
	while (emails_mailbox_next(&email.mailboxes, &member.mailbox))
		buf_add(&c->members, &member, sizeof(member));
}

static void list_copied(struct counter *c)
{
	uint8_t *ids = c->copied.data;

	if (c->copied.len > 0)
		qsort(ids, c->copied.len / EMAIL_ID_SIZE, EMAIL_ID_SIZE, by_id);
	for (size_t at = 0; at < c->copied.len; at += EMAIL_ID_SIZE)
		if (at == 0 || by_id(ids + at - EMAIL_ID_SIZE, ids + at) != 0)
			list_email(c, slice_of(ids + at, EMAIL_ID_SIZE));
}

static int by_thread(const void *left, const void *right)
{
	const struct member *a = left, *b = right;

	return a->thread != b->thread ? compare_u64(&a->thread, &b->thread)
				      : compare_u64(&a->mailbox, &b->mailbox);
}

/* So many `emails` of the thread are listed in this folder. */
static void count_thread(const struct counter *c, struct emails_folder *folder,
			 uint64_t thread, uint32_t emails)
{
	struct store_key presence;

	if (!c->lists_seen) {
		folder->counts.unread_emails += emails;
		folder->counts.unread_threads++;
		return;
	}
	presence = emails_presence_key(c->key, thread, folder->mailbox);
	folder->counts.unread_emails -= emails;
	folder->counts.unread_threads -=
		emails_pair_get(c->txn, &presence).other == emails;
}

static void count_members(struct counter *c, struct emails_folder *folders,
			  size_t folder_count)
{
	struct member *members = (struct member *)(void *)c->members.data;
	size_t count = c->members.len / sizeof(*members), first = 0;

	_Static_assert(offsetof(struct emails_folder, mailbox) == 0, "the key");
	if (count > 0)
		qsort(members, count, sizeof(*members), by_thread);
	for (size_t i = 1; i <= count; i++) {
		struct emails_folder *folder;

		if (i < count && by_thread(&members[first], &members[i]) == 0)
			continue;
		folder = bsearch(&members[first].mailbox, folders, folder_count,
				 sizeof(*folders), compare_u64);
		if (folder)
			count_thread(c, folder, members[first].thread,
				     (uint32_t)(i - first));
		first = i;
	}
}

void emails_count_unread(struct store_txn *txn, struct emails_key common,
			 uint64_t user, struct emails_folder *folders,
			 size_t count)
{
	struct counter c = { .txn = txn, .key = common, .user = user };

	c.lists_seen = are_few_seen(&c, folders, count);
	for (size_t i = 0; i < count; i++) {
		list_folder(&c, folders[i].mailbox);
		if (!c.lists_seen)
			folders[i].counts.unread_emails =
				folders[i].counts.unread_threads = 0;
	}
	list_copied(&c);
	count_members(&c, folders, count);
	buf_fini(&c.members);
	buf_fini(&c.copied);
}
