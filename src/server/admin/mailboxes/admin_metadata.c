/*
 * metadata set, remove and list: the server's shared entries of IMAP METADATA.
 */
#include "cluster/directory/annotation/annotation.h"
#include "imap/metadata/metadata.h"
#include "server/admin/admin_call.h"
#include "server/admin/admin_list.h"

static const char *explain(enum err err)
{
	return err == ERR_LIMIT ? "the server has too many entries; remove one"
				: NULL;
}

/* RFC 3986 section 3.1: a scheme and its colon. */
static bool is_uri(struct slice value)
{
	size_t colon = slice_find(value, ':');

	return colon > 0 && colon < value.len &&
	       slice_find(value, ' ') == value.len;
}

/* Returns NULL, or why the change is not possible. */
static const char *add_change(struct annotation_change *change,
			      struct arena *arena, struct buf *changes)
{
	const char *why =
		imap_metadata_name(change->name, true, arena, &change->name);

	if (why)
		return why;
	if (imap_metadata_is_private(change->name))
		return "only users set private entries";
	if (!change->removes && !is_uri(change->value) &&
	    slice_eq(change->name, SLICE_LIT(IMAP_METADATA_ADMIN)))
		return "the value must be a URI, such as "
		       "mailto:postmaster@example.org";
	if (annotation_change_add(change, changes))
		return arena_printf(arena,
				    "a name has at most %d bytes, a value %d",
				    ANNOTATION_NAME_MAX, ANNOTATION_VALUE_MAX);
	return NULL;
}

static void change_entry(struct admin_call *call, bool removes)
{
	struct annotation_change change = { .removes = removes };
	struct directory_annotate command = { .mailbox = ANNOTATION_SERVER };
	struct buf *changes = admin_buf(call);
	const char *why;

	change.name = admin_text_or_none(call, "entry");
	if (!removes)
		change.value = admin_text_or_none(call, "value");
	why = add_change(&change, &call->arena, changes);
	command.changes = buf_slice(changes);
	call->explain = explain;
	if (why)
		admin_fail(call, ERR_INVALID, "cannot change %.*s: %s",
			   SLICE_FMT(change.name), why);
	else
		ADMIN_PROPOSE(call, ANNOTATE, annotate, &command, "metadata",
			      admin_done);
}

void admin_metadata_set(struct admin_call *call)
{
	change_entry(call, false);
}

void admin_metadata_remove(struct admin_call *call)
{
	change_entry(call, true);
}

static void list_entries(struct admin_call *call unused_arg,
			 struct store_txn *txn, struct admin_page *page)
{
	struct directory_walk walk;
	struct annotation entry;

	annotation_walk(&walk, txn, ANNOTATION_SERVER, ANNOTATION_SHARED,
			SLICE_LIT("/shared/"));
	while (annotation_next(&walk, &entry))
		field_append(page->items,
			     FIELDS("entry", entry.name, "value", entry.value));
	directory_walk_end(&walk);
}

void admin_metadata_list(struct admin_call *call)
{
	admin_list(call, "entries", list_entries);
}
