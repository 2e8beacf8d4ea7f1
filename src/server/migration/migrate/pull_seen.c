/*
 * Copies the \Seen flags of a user who reads folders of another tree. Only a
 * connection of that user shows them.
 *
 *   LIST -> for each folder: EXAMINE -> UID SEARCH SEEN -> sync
 */
#include "server/migration/migrate/pull_impl.h"

static void list_folders(struct pull *pull);
static void next_folder(struct pull *pull);
static void search_seen(struct pull *pull);
static void searched(struct pull *pull);
static void sync_next(struct pull *pull);

void pull_begin_seen_pass(struct pull *pull, struct slice reader,
			  uint64_t reader_id)
{
	for (struct folder *folder = pull_folder_after(pull, NULL); folder;
	     folder = pull_folder_after(pull, folder)) {
		buf_clear(&folder->reader_raw);
		folder->reader_expected = false;
		folder->reader_searched = false;
	}
	pull->reader_id = reader_id;
	pull->folder = NULL;
	pull_greet(pull, reader, list_folders);
}

static void take_list(struct pull *pull, const struct imap_response *response)
{
	struct imap_listed listed;
	struct buf name = { 0 };
	struct folder *folder = NULL;
	bool altered;

	if (imap_response_is(response, "LIST") &&
	    imap_response_list(response, &pull->reader.arena, false, &listed) &&
	    pull_map_name(pull, &listed, &name, &altered))
		folder = pull_folder_find(pull, buf_slice(&name));
	if (folder && folder->staged.id != 0 && folder->messages.count > 0 &&
	    folder->reader_raw.len == 0)
		buf_add_slice(&folder->reader_raw, listed.mailbox.raw);
	buf_fini(&name);
}

static void list_folders(struct pull *pull)
{
	enum imap_space_kind kind = names_is_personal(pull->config.top)
					    ? IMAP_SPACE_OTHERS
					    : IMAP_SPACE_SHARED;
	struct buf pattern = { 0 };

	for (size_t i = 0; i < pull->view.space_count; i++) {
		if (pull->view.spaces[i].kind != kind)
			continue;
		buf_set(&pattern, pull->view.spaces[i].prefix.raw);
		buf_add_octet(&pattern, '*');
		pull_command(pull, "LIST \"\" ");
		pull_add_string(pull, buf_slice(&pattern));
		pull_send(pull, "");
	}
	buf_fini(&pattern);
	pull_await(pull, take_list, next_folder);
}

static void next_folder(struct pull *pull)
{
	do
		pull->folder = pull_folder_after(pull, pull->folder);
	while (pull->folder && pull->folder->reader_raw.len == 0);
	if (pull->folder)
		pull_examine(pull, buf_slice(&pull->folder->reader_raw),
			     search_seen);
	else
		pull_end_pass(pull);
}

static void take_search(struct pull *pull, const struct imap_response *response)
{
	if ((imap_response_is(response, "SEARCH") ||
	     imap_response_is(response, "ESEARCH")) &&
	    !imap_response_search(response, &pull->reader.arena, &pull->uids))
		pull_malformed(pull, response);
}

/* A user may see the name of a folder without the right to read it. */
static void search_seen(struct pull *pull)
{
	if (pull->refused ||
	    pull->examined.uidvalidity != pull->folder->staged.uidvalidity) {
		next_folder(pull);
		return;
	}
	uidset_clear(&pull->uids);
	pull_command(pull, "UID SEARCH");
	pull_send(pull,
		  pull_can(pull, "ESEARCH") ? " RETURN (ALL) SEEN" : " SEEN");
	pull_await(pull, take_search, searched);
}

static void searched(struct pull *pull)
{
	pull->to = 0;
	pull->folder->reader_searched = !pull->refused;
	uidset_copy(&pull->folder->reader_seen, &pull->uids);
	if (pull->refused)
		pull_fail(pull, "the server refused SEARCH in %s: %s",
			  buf_cstr(&pull->folder->name), buf_cstr(&pull->text));
	else
		sync_next(pull);
}

static void sync_next(struct pull *pull)
{
	const struct message_list *list = &pull->folder->messages;
	struct mailgroup_adopt_sync sync = {
		.target.mailbox = pull->folder->staged.id,
		.user = pull->reader_id,
		.seen_only = true,
	};
	struct mailgroup_adopt_flags *rows;
	struct arena arena = { 0 };

	if (pull->to == list->count) {
		next_folder(pull);
		return;
	}
	rows = arena_zalloc(&arena, MAILGROUP_ROWS_MAX, sizeof(*rows));
	for (; pull->to < list->count && sync.count < MAILGROUP_ROWS_MAX;
	     pull->to++) {
		struct mailgroup_adopt_flags *row = &rows[sync.count++];

		row->uid = list->items[pull->to].uid;
		if (uidset_has(&pull->uids, row->uid))
			row->flags = MAILGROUP_SEEN;
	}
	sync.messages = rows;
	pull_await_store(pull, sync_next);
	pull->port->sync(pull->port, &sync);
	arena_fini(&arena);
}

uint64_t pull_next_shared_seen(struct pull *pull, struct buf *after)
{
	struct folder *folder = pull_folder_find(pull, buf_slice(after));

	do
		folder = pull_folder_after(pull, folder);
	while (folder && (folder->staged.id == 0 ||
			  !(folder->shares_seen || folder->staged_seen)));
	if (!folder)
		return 0;
	folder->staged_seen = true;
	buf_set(after, buf_slice(&folder->name));
	return folder->staged.id;
}
