/*
 * Late mail: messages that have reached the old copy after the switch.
 *
 *   survey -> for each folder that differs from its mark: EXAMINE -> UID FETCH
 *
 * A mark has a hash of the folder's name on the old server, its UIDVALIDITY and
 * its UIDNEXT. Marks are sorted. UIDVALIDITY 0: the folder was left out.
 */
#include <stdlib.h>

#include "base/digest.h"
#include "base/pack.h"
#include "cluster/directory/old_copy/old_copy.h"
#include "server/migrate/pull_impl.h"

static void next_folder(struct pull *pull);

static int order_marks(const void *left, const void *right)
{
	return memcmp(left, right, sizeof(uint64_t));
}

static uint32_t next_uid(const struct folder *folder)
{
	const struct message_list *list = &folder->messages;
	uint32_t last = list->count > 0 ? list->items[list->count - 1].uid : 0;

	return folder->merged.uidnext > last ? folder->merged.uidnext
					     : last + 1;
}

void pull_make_marks(const struct pull *pull, struct buf *marks)
{
	buf_clear(marks);
	PULL_FOREACH (pull, folder) {
		if (!folder->listed && folder->omitted == OMIT_NOTHING)
			continue;
		pack_u64(marks, xxh3(buf_slice(&folder->raw)));
		pack_u32(marks,
			 folder->listed ? folder->staged.uidvalidity : 0);
		pack_u32(marks, next_uid(folder));
	}
	if (marks->len > 0)
		qsort(marks->data, marks->len / OLD_COPY_MARK_BYTES,
		      OLD_COPY_MARK_BYTES, order_marks);
}

/* The lowest UID of the current folder that is late; 0: none can be. */
static uint32_t first_late_uid(const struct pull *pull, uint32_t uidvalidity)
{
	struct slice marks = pull->config.marks;
	struct buf key = { 0 };
	const void *mark;
	struct unpack in;
	uint32_t marked;

	pack_u64(&key, xxh3(buf_slice(&pull->folder->raw)));
	mark = marks.len == 0 ? NULL
			      : bsearch(key.data, marks.data,
					marks.len / OLD_COPY_MARK_BYTES,
					OLD_COPY_MARK_BYTES, order_marks);
	buf_fini(&key);
	if (!mark)
		return 1;
	in = unpack_of(slice_of(mark, OLD_COPY_MARK_BYTES));
	(void)unpack_u64(&in);
	marked = unpack_u32(&in);
	if (marked == 0)
		return 0;
	return marked == uidvalidity ? unpack_u32(&in) : 1;
}

/* "N:*" also returns the last message if its UID is below N. */
static void take_uid(struct pull *pull, const struct imap_response *response)
{
	struct imap_fetched fetched;

	if (!imap_response_is(response, "FETCH"))
		return;
	if (!imap_response_fetch(response, &pull->reader.arena, &fetched))
		pull_malformed(pull, response);
	else if (fetched.items & IMAP_FETCHED_UID &&
		 fetched.uid >= pull->first_late)
		pull->late_count++;
}

static void report_folder(struct pull *pull)
{
	const struct folder *folder = pull->folder;
	struct finding finding = { .kind = FINDING_UNCHECKED,
				   .severity = PULL_LOSS,
				   .folder = buf_slice(&folder->name) };

	if (pull->late_count > 0) {
		finding.kind = FINDING_MAIL_LEFT;
		finding.cure = "fetch it (\"Late mail\" in migration.md), and "
			       "stop what delivers to the old server";
		finding_set_add(pull->config.late, finding,
				"%zu message%s reached the old server after "
				"the switch, from UID %u on",
				pull->late_count,
				pull->late_count == 1 ? "" : "s",
				pull->first_late);
	} else if (pull->refused) {
		finding_set_add(
			pull->config.late, finding,
			"cannot look for newer mail on the old server: %s",
			buf_cstr(&pull->text));
	}
	next_folder(pull);
}

static void examined(struct pull *pull)
{
	pull->late_count = 0;
	if (pull->refused || pull->examined.exists == 0) {
		report_folder(pull);
		return;
	}
	pull->first_late = first_late_uid(pull, pull->examined.uidvalidity);
	pull_command(pull, "UID FETCH ");
	buf_add_u64(&pull->out, pull->first_late);
	pull_send(pull, ":* (UID)");
	pull_await(pull, take_uid, report_folder);
}

static bool may_have_late_mail(const struct pull *pull)
{
	const struct folder_state *now = &pull->folder->status;
	uint32_t first = first_late_uid(pull, now->uidvalidity);

	return first != 0 &&
	       (now->uidnext == 0 || (now->uidnext > first && now->exists > 0));
}

static void next_folder(struct pull *pull)
{
	do
		pull->folder = pull_folder_after(pull, pull->folder);
	while (pull->folder &&
	       !(pull->folder->listed && may_have_late_mail(pull)));
	if (pull->folder)
		pull_examine(pull, buf_slice(&pull->folder->raw), examined);
	else
		pull_end_pass(pull);
}

void pull_find_late_mail(struct pull *pull)
{
	pull->folder = NULL;
	next_folder(pull);
}
