/*
 * `murderctl export`: writes a user's mail as a Maildir or as mbox files, with
 * the UIDs in the form that Dovecot reads.
 */
#include "cmd/backup/export.h"

#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/mem.h"
#include "cmd/backup/files.h"
#include "cmd/backup/tell.h"
#include "cmd/ctl_command.h"
#include "imap/utf7.h"

struct export
{
	struct body_sink sink; /* first */
	struct ctl *ctl;
	const struct export_format *format;
	const json_t *tree;
	json_t *parents;    /* the folders with children, as keys */
	json_t *subscribed; /* internal names, as keys */
	struct buf subscriptions;
	struct export_folder folder;
	struct page page;
	struct rows rows;
	struct progress progress;
	uint64_t mailboxes;
	bool incomplete;
};

/* ---- for the writers ---- */

void export_add_path(const char *name, char separator, struct buf *out)
{
	struct slice rest = slice_str(name);
	struct buf text = { 0 };

	while (rest.len > 0) {
		buf_clear(&text);
		if (imap_utf7_encode(slice_cut(&rest, '/'), &text))
			buf_add_octet(&text, '_');
		for (size_t i = 0; i < text.len; i++)
			if (text.data[i] == '.' &&
			    (i == 0 || separator == '.' ||
			     slice_eq(slice_from(buf_slice(&text), i),
				      SLICE_LIT(".mbox"))))
				buf_add_str(out, "\\2e");
			else if (text.data[i] == '~' && i == 0)
				buf_add_str(out,
					    "\\7e"); /* no home directory */
			else if (text.data[i] == '\\')
				buf_add_str(out, "\\5c");
			else
				buf_add_octet(out, text.data[i]);
		if (rest.len > 0)
			buf_add_octet(out, (uint8_t)separator);
	}
	buf_fini(&text);
}

FILE *export_create(const char *path)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;

	if (!file)
		(void)tell_errno("create", path);
	if (!file && fd >= 0)
		close(fd);
	return file;
}

bool export_close(FILE **filep, const char *path)
{
	FILE *file = *filep;
	bool failed;

	*filep = NULL;
	if (!file)
		return false;
	failed = ferror(file) != 0;
	return (fclose(file) == 0 && !failed) || tell_errno("write", path);
}

/* ---- messages ---- */

static struct export *export_of(struct body_sink *sink)
{
	return (struct export *)sink;
}

static bool body_wanted(struct body_sink *sink unused_arg,
			const struct row *row unused_arg)
{
	return true;
}

static void body_begin(struct body_sink *sink, const struct row *row)
{
	struct export *export = export_of(sink);
	json_t *flags = page_flags(&export->page, row->uid,
				   field_number(export->tree, "id"));

	export->format->begin(&export->folder, row, flags);
	json_decref(flags);
}

static void body_add(struct body_sink *sink, struct slice bytes)
{
	export_of(sink)->format->add(&export_of(sink)->folder, bytes);
}

static bool body_end(struct body_sink *sink, const struct row *row,
		     enum body_end how)
{
	struct export *export = export_of(sink);

	if (how == BODY_LOST)
		export->incomplete =
			!tell("%s: no node could read the message with UID "
			      "%" PRIu32,
			      export->folder.name, row->uid);
	progress_add(&export->progress, how == BODY_READ, export->folder.name);
	return export->format->end(&export->folder, row, how == BODY_READ);
}

/* ---- folders ---- */

typedef enum err page_visit(struct export *export, uint64_t id);

static enum err write_page(struct export *export, uint64_t id)
{
	struct uid_range range = { 1, page_last(&export->page) };
	struct rows *rows = &export->rows;
	enum err err = ERR_NONE;

	if (range.last > 0)
		range.first = export->page.uids.ranges[0].first;
	while (!err && range.first <= range.last) {
		err = request_rows(export->ctl, id, range, rows);
		if (rows->count == 0)
			break;
		range.first = rows->at[rows->count - 1].uid + 1;
		err = request_bodies(export->ctl, id, rows, &export->sink);
	}
	return err;
}

static enum err note_keywords(struct export *export, uint64_t id unused_arg)
{
	for (size_t i = 0; i < export->page.flag_count; i++) {
		const char *name =
			json_string_value(export->page.flags[i].name);

		if (name && name[0] != '\\')
			field_set(export->folder.keywords, name, json_true());
	}
	return ERR_NONE;
}

/* The pages below the folder's UIDNEXT, which the first answer sets. */
static enum err visit_pages(struct export *export, uint64_t id,
			    page_visit *visit)
{
	struct export_folder *folder = &export->folder;
	struct uid_range range = { 1, 0 };
	enum err err = ERR_NONE;

	while (!err && range.first != 0) {
		json_t *answer;

		range.last = folder->uidnext - 1;
		err = request_state(export->ctl, id, range, 0, &answer);
		if (folder->uidnext == 0)
			folder->uidnext =
				(uint32_t)field_number(answer, "uidnext");
		if (!err && !page_decode(&export->page,
					 json_object_get(answer, "page")))
			err = request_malformed();
		if (!err)
			err = visit(export, id);
		range.first = (uint32_t)field_number(answer, "next");
		json_decref(answer);
	}
	return err;
}

/* A folder that cannot be created is skipped. */
static enum err export_mail(struct export *export, uint64_t id)
{
	struct export_folder *folder = &export->folder;
	enum err err;

	folder->uidnext = 0;
	folder->keywords = json_object();
	err = visit_pages(export, id, note_keywords);
	if (!err) {
		if (export->format->open(folder)) {
			export->mailboxes++;
			err = visit_pages(export, id, write_page);
		}
		export->incomplete |= !export->format->close(folder);
	}
	json_decref(folder->keywords);
	return err;
}

static enum err export_mailbox(struct export *export, const json_t *record)
{
	struct export_folder *folder = &export->folder;
	enum err err;

	folder->name = field_string(record, "folder");
	folder->has_children = json_object_get(export->parents, folder->name);
	folder->uidvalidity = (uint32_t)field_number(record, "uidvalidity");
	if (!*folder->name || field_flag(record, "quarantined")) {
		export->incomplete = !tell(
			"%s was left out: %s", field_string(record, "name"),
			*folder->name ? "it is in quarantine"
				      : "clients have no name for it");
		return ERR_NONE;
	}
	if (json_object_get(export->subscribed, field_string(record, "name"))) {
		export->format->add_name(folder, &export->subscriptions);
		buf_add_octet(&export->subscriptions, '\n');
	}
	err = export_mail(export, field_number(record, "id"));
	return err == ERR_GONE ? ERR_NONE : err;
}

static void survey(struct export *export)
{
	const json_t *record;

	export->parents = json_object();
	export->subscribed = json_object();
	FIELD_EACH (json_object_get(export->tree, "mailboxes"), record) {
		const char *name = field_string(record, "folder");

		for (size_t len = 0; name[len]; len++)
			if (name[len] == '/')
				json_object_setn_new(export->parents, name, len,
						     json_true());
	}
	FIELD_EACH (json_object_get(export->tree, "records"), record)
		if (field_is(record, "kind", "subscription"))
			field_set(export->subscribed,
				  field_string(record, "name"), json_true());
}

/* ---- the command ---- */

bool export_make_top(const char *top)
{
	return directory_make(top) &&
	       (directory_is_empty(top, "") ||
		tell("%s is not an empty directory; nothing was written", top));
}

bool export_sync(const char *top)
{
	int fd = open(top, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	bool good;

	if (fd < 0)
		return tell_errno("open", top);
	good = syncfs(fd) == 0 || tell_errno("write", top);
	close(fd);
	return good;
}

void export_report(const struct ctl *ctl, json_t *result)
{
	ctl_end_progress(ctl);
	if (ctl->json) {
		ctl_print_json(result);
	} else {
		fputs("exported ", stdout);
		tell_counts(result);
		putchar('\n');
	}
	json_decref(result);
}

static bool finish(struct export *export)
{
	const char *top = export->folder.top;
	struct buf path = { 0 };
	bool good;

	buf_printf(&path, "%s/%s", top, export->format->subscriptions);
	good = file_replace(buf_cstr(&path), buf_slice(&export->subscriptions));
	buf_fini(&path);
	return export_sync(top) && good;
}

static void report(const struct export *export)
{
	json_t *result = json_object();

	field_set_number(result, "mailboxes", export->mailboxes);
	field_set_number(result, "messages", export->progress.done);
	export_report(export->ctl, result);
}

static bool run(struct export *export)
{
	const char *top = export->folder.top;
	const json_t *mailboxes = json_object_get(export->tree, "mailboxes");
	const json_t *record;
	enum err err = ERR_NONE;

	if (json_array_size(mailboxes) == 0)
		return tell("%s has no mailboxes in this cluster",
			    field_string(export->tree, "user"));
	if (!export_make_top(top))
		return false;
	survey(export);
	FIELD_EACH (mailboxes, record)
		if (!err)
			err = export_mailbox(export, record);
	if (err || !finish(export))
		return tell("the export is incomplete; delete %s and run it "
			    "again",
			    top);
	report(export);
	return !export->incomplete || tell("the export is incomplete");
}

static const struct export_format *format_named(const char *name)
{
	if (!name || strcmp(name, "maildir") == 0)
		return &export_maildir;
	return strcmp(name, "mbox") == 0 ? &export_mbox : NULL;
}

enum ctl_status ctl_run_export(struct ctl *ctl,
			       const struct ctl_invocation *line)
{
	const struct export_format *format =
		format_named(line->options[OPT_FORMAT]);
	json_t *args = json_pack("{s:s, s:s}", "part", "user", "user",
				 line->options[OPT_USER]);
	struct export *export;
	json_t *page;
	bool good;

	if (!format || !args) {
		(void)tell("%s", args ? "the format of an export is maildir or "
					"mbox"
				      : "the user's name is not UTF-8");
		json_decref(args);
		return CTL_USAGE;
	}
	if (request_document(ctl, "backup.directory", args, &page))
		return CTL_NOT_DONE;
	export = mem_zalloc(1, sizeof(*export));
	export->sink = (struct body_sink){ body_wanted, body_begin, body_add,
					   body_end };
	export->ctl = ctl;
	export->progress.ctl = ctl;
	export->format = format;
	export->tree = json_array_get(json_object_get(page, "trees"), 0);
	export->folder.top = line->args[0];
	good = run(export);
	page_fini(&export->page);
	buf_fini(&export->subscriptions);
	json_decref(export->parents);
	json_decref(export->subscribed);
	mem_free(export);
	json_decref(page);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
