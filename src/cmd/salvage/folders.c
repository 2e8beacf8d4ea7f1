/*
 * Writes the mailboxes of one replica (salvage.h).
 *
 *   users/USER/    a Maildir with all folders
 *   shared/NAME/   the same for a top-level shared mailbox
 *   dav/USER/      a directory for each calendar and address book
 *   other/gN-ID/   a Maildir for each mailbox without a usable name
 *
 * Each lookup has its own transaction, so damage costs only what it touches.
 */
#include "cmd/salvage/salvage.h"

#include <inttypes.h>

#include "cluster/directory/directory.h"
#include "cluster/directory/mailboxes/names.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_outbox.h"
#include "cluster/mailgroup/mailgroup_salvage.h"
#include "cmd/backup/export.h"
#include "backup/files.h"

enum target {
	TARGET_NONE,
	TARGET_DELETED,
	TARGET_MAILDIR,
	TARGET_FILES,
};

struct writer {
	struct salvage *salvage;
	const struct salvage_source *source;
	json_t *deleted; /* mailbox ids, as keys */
	json_t *visited; /* likewise */
	struct buf body;

	/* The current mailbox. */
	uint64_t id;
	uint64_t owner;     /* whose \Seen is written */
	uint64_t unreached; /* messages in objects that could not be fetched */
	enum target target;
	const char *suffix; /* of TARGET_FILES */
	struct buf label;   /* for messages */
	struct buf top;
	struct buf name;
	struct export_dir root;
	struct export_folder folder;
};

/* ---- where a mailbox goes ---- */

void salvage_path_add(struct buf *path, struct slice name)
{
	buf_add_str(path, slice_has_prefix(name, SLICE_LIT(".")) ? "/_" : "/");
	for (size_t i = 0; i < name.len; i++)
		buf_add_octet(path, name.data[i] == '/' ? '_' : name.data[i]);
}

/* Adds one component to `top`, and creates that directory. */
static bool descend(struct writer *writer, struct slice name)
{
	salvage_path_add(&writer->top, name);
	return directory_make(buf_cstr(&writer->top));
}

static bool set_top(struct writer *writer, const char *kind, struct slice name)
{
	buf_clear(&writer->top);
	buf_add_str(&writer->top, writer->source->out);
	return descend(writer, slice_str(kind)) && descend(writer, name);
}

bool salvage_folder_path(struct slice name, struct buf *path)
{
	struct namespace_view view;
	struct buf own = { 0 };
	bool good;

	namespace_init(&view, SLICE_LIT("owner"));
	names_add_inbox(view.user, &own);
	buf_add_slice(&own, slice_from(name, names_root(name).len));
	buf_clear(path);
	good = namespace_to_client(&view, buf_slice(&own), path);
	buf_fini(&own);
	return good;
}

static bool open_maildir(struct writer *writer, const char *name)
{
	export_dir_close(&writer->root);
	if (!export_dir_open(buf_cstr(&writer->top), EXPORT_OWNER_SELF,
			     &writer->root))
		return false;
	writer->folder.root = &writer->root;
	writer->folder.name = name;
	if (!export_maildir.open(&writer->folder)) {
		(void)export_maildir.close(&writer->folder);
		return false;
	}
	writer->target = TARGET_MAILDIR;
	return true;
}

static bool open_collection(struct writer *writer, struct slice name,
			    struct slice owner)
{
	enum names_collection kind = names_collection_of(name);
	struct slice leaf = slice_from(
		name, names_root(name).len + names_collection_prefix(kind).len);

	writer->suffix = kind == NAMES_CALENDAR ? "ics" : "vcf";
	if (!set_top(writer, "dav", owner) ||
	    !descend(writer,
		     slice_str(kind == NAMES_CALENDAR ? "calendars"
						      : "addressbooks")) ||
	    !descend(writer, leaf))
		return false;
	writer->target = TARGET_FILES;
	return true;
}

static bool open_named(struct writer *writer,
		       const struct directory_mailbox *mailbox)
{
	struct buf owner = { 0 };
	bool personal = names_add_owner(mailbox->name, &owner);
	bool good;

	writer->owner = personal ? mailbox->root : 0;
	writer->folder.uidvalidity = mailbox->uidvalidity;
	if (mailbox->is_collection)
		good = open_collection(writer, mailbox->name,
				       buf_slice(&owner));
	else
		good = salvage_folder_path(mailbox->name, &writer->name) &&
		       (personal ? set_top(writer, "users", buf_slice(&owner))
				 : set_top(writer, "shared",
					   names_root(mailbox->name))) &&
		       open_maildir(writer, buf_cstr(&writer->name));
	buf_fini(&owner);
	return good;
}

static void open_other(struct writer *writer, const char *why)
{
	struct salvage *salvage = writer->salvage;

	buf_clear(&writer->name);
	buf_printf(&writer->name, "g%" PRIu32 "-%" PRIu64,
		   writer->source->group, writer->id);
	if (set_top(writer, "other", buf_slice(&writer->name)) &&
	    open_maildir(writer, "INBOX"))
		SALVAGE_PROBLEM(salvage, "%s: %s; its messages are in %s",
				buf_cstr(&writer->label), why,
				buf_cstr(&writer->top));
	else
		salvage->cannot_write = true;
}

/* `mailbox` is NULL if the directory does not have it. */
static void choose_target(struct writer *writer,
			  const struct directory_mailbox *mailbox)
{
	const char *user = writer->salvage->user;

	if (mailbox == NULL) {
		buf_printf(&writer->label, "mailbox %" PRIu64, writer->id);
		if (mailgroup_is_kept_id(writer->id) ||
		    json_object_get(writer->deleted,
				    id_key_of(writer->id).text))
			writer->target = user ? TARGET_NONE : TARGET_DELETED;
		else if (writer->id != OUTBOX_MAILBOX)
			open_other(writer, "its name is unknown");
		else if (user == NULL)
			open_other(
				writer,
				"it is the queue of outgoing mail and uploads");
		return;
	}
	buf_add_slice(&writer->label, mailbox->name);
	if (user != NULL && !names_is_owner(mailbox->name, slice_str(user)))
		return;
	if (mailbox->group != writer->source->group)
		open_other(writer, "it belongs to another group now");
	else if (directory_is_quarantined(mailbox))
		open_other(writer, "the mailbox is in quarantine");
	else if (!open_named(writer, mailbox))
		open_other(writer, "it cannot be written under its name");
}

/* ---- mailboxes ---- */

static void mailbox_end(struct writer *writer)
{
	struct salvage *salvage = writer->salvage;

	writer->folder.is_complete = true;
	if (writer->target == TARGET_MAILDIR &&
	    !export_maildir.close(&writer->folder))
		salvage->cannot_write = true;
	export_dir_close(&writer->root);
	if (json_object_size(writer->folder.keywords) >
	    EXPORT_MAILDIR_KEYWORDS_MAX)
		SALVAGE_PROBLEM(salvage, "%s: some keywords were left out",
				buf_cstr(&writer->label));
	if (writer->unreached > 0)
		SALVAGE_PROBLEM(salvage,
				"%s: %" PRIu64 " messages in the object store "
				"were left out",
				buf_cstr(&writer->label), writer->unreached);
	writer->unreached = 0;
	json_decref(writer->folder.keywords);
	salvage->mailboxes += writer->target >= TARGET_MAILDIR;
	writer->folder = (struct export_folder){ 0 };
	writer->target = TARGET_NONE;
}

/* An import may keep the UIDs, so it has to skip those that were lost. */
static uint32_t safe_uidnext(const struct writer *writer)
{
	struct mailgroup_status status = { 0 };
	struct store_txn *txn;

	if (store_read_begin(writer->source->mail, &txn) == ERR_NONE) {
		mailgroup_status_get(txn, writer->id, 0, &status);
		store_end(&txn);
	}
	if (writer->salvage->is_current || status.uidnext > INT32_MAX)
		return status.uidnext;
	return status.uidnext + MAILGROUP_RECOVER_UIDS;
}

static void mailbox_begin(struct writer *writer, uint64_t id)
{
	struct store_env *directory = writer->source->directory;
	struct directory_mailbox mailbox;
	struct store_txn *txn = NULL;
	bool found = directory != NULL && !store_read_begin(directory, &txn) &&
		     directory_mailbox_find_id(txn, id, &mailbox);

	mailbox_end(writer);
	writer->id = id;
	writer->owner = 0;
	writer->folder.uidnext = safe_uidnext(writer);
	writer->folder.keywords = json_object();
	field_set(writer->visited, id_key_of(id).text, json_true());
	buf_clear(&writer->label);
	choose_target(writer, found ? &mailbox : NULL);
	if (txn != NULL)
		store_end(&txn);
}

/* ---- messages ---- */

static void add_flags(struct writer *writer, struct store_txn *txn,
		      const struct mailgroup_row *row, json_t *flags)
{
	struct mailgroup_keywords keywords;

	for (unsigned i = 0; i < BACKUP_FLAGS; i++)
		if (row->flags & 1U << i)
			field_append(flags, json_string(backup_flag_names[i]));
	mailgroup_keywords_get(txn, writer->id, &keywords);
	for (unsigned n = 0; keyword_set_next(&row->keywords, &n); n++) {
		field_append(flags, field_of_text(mailgroup_keyword_name(
					    &keywords, n)));
		field_set(writer->folder.keywords, id_key_of(n).text,
			  json_true());
	}
}

/* ERR_NOTFOUND: it is part of a COPY that never ended. */
static enum err read_part(struct writer *writer, enum mailgroup_part part,
			  struct row *row, json_t *flags)
{
	struct mailgroup_row stored;
	struct store_txn *txn;
	enum err err = store_read_begin(writer->source->mail, &txn);

	if (err)
		return err;
	if (!mailgroup_row_find(txn, writer->id, writer->owner, row->uid, part,
				&stored))
		err = ERR_NOTFOUND;
	else if (part == MAILGROUP_FIXED)
		row->date_s = stored.date_s;
	else
		add_flags(writer, txn, &stored, flags);
	if (store_txn_error(txn)) {
		err = store_txn_error(txn);
		SALVAGE_PROBLEM(writer->salvage,
				"%s, UID %" PRIu32 ": cannot read its %s",
				buf_cstr(&writer->label), row->uid,
				part == MAILGROUP_FIXED ? "date" : "flags");
	}
	store_end(&txn);
	return err;
}

static bool write_body(struct writer *writer, struct row *row,
		       const json_t *flags)
{
	struct buf path = { 0 };
	bool good;

	row->size = writer->body.len;
	if (writer->target == TARGET_MAILDIR) {
		export_maildir.begin(&writer->folder, row, flags);
		export_maildir.add(&writer->folder, buf_slice(&writer->body));
		return export_maildir.end(&writer->folder, row, true);
	}
	buf_printf(&path, "%s/%" PRIu32 ".%s", buf_cstr(&writer->top), row->uid,
		   writer->suffix);
	good = file_replace(buf_cstr(&path), buf_slice(&writer->body));
	buf_fini(&path);
	return good;
}

/* ERR_NOTFOUND: it is not placed, or the tables cannot tell. */
static enum err read_placed(struct writer *writer, const struct sha256 *hash)
{
	struct mailgroup_object object;
	struct mailgroup_place place;
	struct store_txn *txn;
	bool placed;

	if (store_read_begin(writer->source->mail, &txn))
		return ERR_NOTFOUND;
	placed = mailgroup_place_find(txn, hash, &place) &&
		 mailgroup_object_find(txn, &place.object, &object);
	store_end(&txn);
	if (!placed)
		return ERR_NOTFOUND;
	return salvage_bucket_read(writer->salvage->bucket, &object, &place,
				   &writer->body);
}

/* The store comes first, because one absent body makes it scan all segments. */
static enum err read_body(struct writer *writer, const struct sha256 *hash)
{
	enum err err = read_placed(writer, hash);

	if (err &&
	    segments_read(writer->salvage->segments, hash, &writer->body))
		return ERR_NONE;
	return err;
}

static void write_message(struct writer *writer, const struct sha256 *hash,
			  uint32_t uid, json_t *flags)
{
	struct salvage *salvage = writer->salvage;
	const char *label = buf_cstr(&writer->label);
	struct row row = { .uid = uid, .hash = *hash };
	enum err err;

	if (read_part(writer, MAILGROUP_FIXED, &row, flags) == ERR_NOTFOUND)
		return;
	(void)read_part(writer, MAILGROUP_STATE, &row, flags);
	err = read_body(writer, hash);
	if (err == ERR_UNAVAILABLE)
		writer->unreached++;
	else if (err == ERR_CORRUPT)
		SALVAGE_PROBLEM(salvage,
				"%s, UID %" PRIu32
				": its object is absent or altered",
				label, uid);
	else if (err && salvage->is_witness)
		salvage->released++;
	else if (err)
		SALVAGE_PROBLEM(salvage,
				"%s, UID %" PRIu32
				": its body is damaged or not on this node",
				label, uid);
	else if (write_body(writer, &row, flags))
		progress_add(&salvage->progress, 1, label);
	else
		salvage->cannot_write = true;
}

static void visit_row(void *arg, const struct sha256 *hash, uint64_t mailbox,
		      uint32_t uid)
{
	struct writer *writer = arg;
	json_t *flags;

	if (writer->salvage->cannot_write)
		return;
	if (mailbox != writer->id)
		mailbox_begin(writer, mailbox);
	writer->salvage->deleted += writer->target == TARGET_DELETED;
	if (writer->target < TARGET_MAILDIR)
		return;
	flags = json_array();
	write_message(writer, hash, uid, flags);
	json_decref(flags);
}

static void visit_gap(void *arg, const struct mailgroup_body_position *last)
{
	struct writer *writer = arg;

	if (last->mailbox == 0)
		SALVAGE_PROBLEM(
			writer->salvage,
			"%s is damaged: its first messages cannot be read",
			writer->source->path);
	else
		SALVAGE_PROBLEM(
			writer->salvage,
			"%s is damaged: some messages after %s, UID %" PRIu32
			" cannot be read",
			writer->source->path, buf_cstr(&writer->label),
			last->uid);
}

/* ---- the directory ---- */

static void list_deleted(struct writer *writer, struct store_txn *txn)
{
	struct directory_intent intent;
	struct directory_walk walk;
	uint64_t id;

	directory_intent_walk(&walk, txn, 0);
	while (directory_intent_next(&walk, &intent))
		while (intent.kind == DIRECTORY_INTENT_PURGE &&
		       directory_intent_next_id(&intent, &id))
			field_set(writer->deleted, id_key_of(id).text,
				  json_true());
	directory_walk_end(&walk);
}

static void write_empty(struct writer *writer, struct store_txn *txn)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf prefix = { 0 };

	if (writer->salvage->user != NULL)
		names_add_inbox(slice_str(writer->salvage->user), &prefix);
	directory_mailbox_walk(&walk, txn, buf_slice(&prefix), SLICE_NONE);
	while (!writer->salvage->cannot_write &&
	       directory_mailbox_next(&walk, &mailbox))
		if (mailbox.group == writer->source->group &&
		    directory_is_served(&mailbox) &&
		    !json_object_get(writer->visited,
				     id_key_of(mailbox.id).text))
			mailbox_begin(writer, mailbox.id);
	directory_walk_end(&walk);
	buf_fini(&prefix);
}

static void with_directory(struct writer *writer,
			   void (*read)(struct writer *, struct store_txn *))
{
	struct store_env *directory = writer->source->directory;
	struct store_txn *txn;

	if (directory == NULL || store_read_begin(directory, &txn))
		return;
	read(writer, txn);
	if (store_txn_error(txn))
		SALVAGE_PROBLEM(writer->salvage,
				"the directory is damaged: empty folders of %s "
				"may be missing",
				writer->source->path);
	store_end(&txn);
}

static void writer_fini(struct writer *writer)
{
	mailbox_end(writer);
	json_decref(writer->deleted);
	json_decref(writer->visited);
	buf_fini(&writer->body);
	buf_fini(&writer->label);
	buf_fini(&writer->top);
	buf_fini(&writer->name);
}

void salvage_folders(struct salvage *salvage,
		     const struct salvage_source *source)
{
	struct writer writer = {
		.salvage = salvage,
		.source = source,
		.deleted = json_object(),
		.visited = json_object(),
	};

	with_directory(&writer, list_deleted);
	(void)!mailgroup_salvage(source->mail, visit_row, visit_gap, &writer);
	with_directory(&writer, write_empty);
	writer_fini(&writer);
}

void salvage_unreferenced(struct salvage *salvage, const char *out)
{
	const struct salvage_source source = { .out = out };
	struct writer writer = { .salvage = salvage, .source = &source };
	struct row row = { 0 };

	while (!salvage->cannot_write &&
	       segments_next_unmarked(salvage->segments, &writer.body)) {
		bool is_open =
			row.uid++ > 0 ||
			(set_top(&writer, "other", SLICE_LIT("unreferenced")) &&
			 open_maildir(&writer, "INBOX"));

		salvage->cannot_write =
			!is_open || !write_body(&writer, &row, NULL);
	}
	salvage->unreferenced = row.uid;
	writer_fini(&writer);
}
