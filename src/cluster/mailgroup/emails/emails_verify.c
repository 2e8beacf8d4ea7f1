/*
 * Checks the rows of each email index against each other.
 */
#include <inttypes.h>

#include "cluster/mailgroup/emails/emails.h"
#include "raft/apply/findings.h"

static uint64_t count_rows(struct store_txn *txn, struct store_key prefix)
{
	struct emails_walk walk;
	uint64_t count = 0;

	emails_walk_begin(&walk, txn, prefix, SLICE_NONE);
	while (emails_walk_next(&walk))
		count++;
	emails_walk_end(&walk);
	return count;
}

/* Each email that a folder lists by date exists, and the counts agree. */
static bool is_listed_right(struct store_txn *txn, struct emails_key key,
			    const struct emails_folder *folder)
{
	struct emails_email email;
	struct emails_walk walk;
	uint64_t count = 0;
	bool good = true;
	struct slice id;
	int64_t date_s;

	emails_walk_begin(
		&walk, txn,
		emails_number_key(key, EMAILS_ROW_DATE, folder->mailbox),
		SLICE_NONE);
	for (; good && emails_walk_next(&walk); count++)
		good = emails_take_dated(walk.rest, &date_s, &id) &&
		       emails_email_get(txn, key, id, &email) &&
		       email.live > 0 && email.date_s == date_s;
	emails_walk_end(&walk);
	return good && count == folder->counts.emails;
}

static bool are_folders_right(struct store_txn *txn, struct emails_key key,
			      const struct emails_header *header)
{
	struct emails_folder folder;
	struct emails_walk walk;
	uint64_t digests = 0, threads;
	bool good;

	(void)emails_folder_get(txn, key, EMAILS_ALL, &folder);
	threads = folder.counts.threads;
	good = is_listed_right(txn, key, &folder) &&
	       count_rows(txn, emails_row_key(key, EMAILS_ROW_THREAD)) ==
		       folder.counts.emails;
	emails_folder_walk(&walk, txn, key);
	while (good && emails_folder_next(&walk, &folder)) {
		digests += folder.traits & EMAILS_LISTED ? folder.digest : 0;
		threads += folder.counts.threads;
		good = is_listed_right(txn, key, &folder) &&
		       count_rows(txn, emails_number_key(key, EMAILS_ROW_COPY,
							 folder.mailbox)) ==
			       folder.copies;
	}
	emails_walk_end(&walk);
	return good && digests == header->folders &&
	       count_rows(txn, emails_row_key(key, EMAILS_ROW_PRESENCE)) ==
		       threads;
}

static bool has_its_copies(struct store_txn *txn, struct emails_key key,
			   struct slice id, const struct emails_email *email)
{
	uint32_t copies = 0, live = 0;
	struct emails_walk walk;
	struct emails_copy copy;

	emails_copy_walk(&walk, txn, key, id);
	while (emails_copy_next(&walk, key, &copy) && slice_eq(copy.id, id) &&
	       (copy.sole_thread == 0 ||
		(email->copies == 1 && copy.sole_thread == email->thread))) {
		copies++;
		live += !copy.deleted;
	}
	emails_walk_end(&walk);
	return copies == email->copies && live == email->live;
}

static bool are_emails_right(struct store_txn *txn, struct emails_key key)
{
	struct emails_email email;
	struct emails_walk walk;
	uint64_t copies = 0;
	bool good = true;

	emails_walk_begin(&walk, txn, emails_row_key(key, EMAILS_ROW_EMAIL),
			  SLICE_NONE);
	while (good && emails_walk_next(&walk)) {
		good = emails_email_get(txn, key, walk.rest, &email) &&
		       has_its_copies(txn, key, walk.rest, &email);
		copies += email.copies;
	}
	emails_walk_end(&walk);
	return good &&
	       count_rows(txn, emails_row_key(key, EMAILS_ROW_COPY)) == copies;
}

void emails_verify(struct findings *findings)
{
	struct store_txn *txn = findings->txn;
	struct emails_key key = { 0, 0 };
	struct emails_header header;

	while (emails_key_next(txn, &key))
		if (emails_header_get(txn, key, &header))
			(void)FINDINGS_WANT(
				findings,
				are_folders_right(txn, key, &header) &&
					are_emails_right(txn, key),
				"the email index of root %" PRIu64
				" for user %" PRIu64 " is inconsistent",
				key.root, key.reader);
}
