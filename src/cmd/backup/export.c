/*
 * `murderctl export`: writes a user's mail as a Maildir or as mbox files, with
 * the UIDs in the form that Dovecot reads, and the user's Sieve scripts. What
 * else the account has is named.
 */
#include "cmd/backup/export.h"

#include <fcntl.h>
#include <inttypes.h>
#include <unistd.h>

#include "base/mem.h"
#include "cmd/backup/export/held.h"
#include "cmd/backup/export/manifest.h"
#include "cmd/backup/export/omissions.h"
#include "cmd/backup/export/scripts.h"
#include "backup/files.h"
#include "backup/tell.h"
#include "cmd/ctl_command.h"
#include "imap/utf7.h"

/* The export of one folder. */
struct reading {
	struct body_sink sink; /* first */
	struct ctl *ctl;
	const struct export_format *format;
	struct export_folder *folder;
	struct progress *progress;
	uint64_t id;
	struct page page;
	struct uidset kept; /* of the current rows: the writer has them */
};

struct export
{
	struct ctl *ctl;
	const struct export_format *format;
	const json_t *tree;
	const char *top;
	struct export_dir root;
	json_t *parents;    /* the folders with children, as keys */
	json_t *subscribed; /* internal names, as keys */
	struct buf subscriptions;
	struct export_manifest manifest;
	json_t *info; /* the answer to backup.info */
	struct progress progress;
	uint64_t mailboxes;
	size_t scripts;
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

static struct reading *reading_of(struct body_sink *sink)
{
	return (struct reading *)sink;
}

static json_t *flags_of(const struct reading *reading, const struct row *row)
{
	return page_flags(&reading->page, row->uid,
			  field_number(reading->folder->tree, "id"));
}

static bool body_wanted(struct body_sink *sink, const struct row *row)
{
	return !uidset_has(&reading_of(sink)->kept, row->uid);
}

static void body_begin(struct body_sink *sink, const struct row *row)
{
	struct reading *reading = reading_of(sink);
	json_t *flags = flags_of(reading, row);

	reading->format->begin(reading->folder, row, flags);
	json_decref(flags);
}

static void body_add(struct body_sink *sink, struct slice bytes)
{
	reading_of(sink)->format->add(reading_of(sink)->folder, bytes);
}

static bool body_end(struct body_sink *sink, const struct row *row,
		     enum body_end how)
{
	struct reading *reading = reading_of(sink);
	struct export_folder *folder = reading->folder;

	if (how == BODY_LOST)
		folder->has_failed =
			!tell("%s: no node could read the message with UID "
			      "%" PRIu32,
			      folder->label, row->uid);
	progress_add(reading->progress, how == BODY_READ, folder->label);
	if (!reading->format->end(folder, row, how == BODY_READ))
		return false;
	if (how == BODY_READ && folder->manifest)
		export_manifest_add(folder->manifest, folder, row);
	return true;
}

static enum err write_rows(void *arg, struct rows *rows)
{
	struct reading *reading = arg;

	uidset_clear(&reading->kept);
	for (size_t i = 0; reading->format->keep && i < rows->count; i++) {
		const struct row *row = &rows->at[i];
		json_t *flags = flags_of(reading, row);

		if (reading->format->keep(reading->folder, row, flags))
			uidset_add(&reading->kept, row->uid, row->uid);
		json_decref(flags);
	}
	return request_bodies(reading->ctl, reading->id, rows, &reading->sink);
}

/* ---- folders ---- */

typedef enum err page_visit(struct reading *reading);

static enum err write_page(struct reading *reading)
{
	struct uid_range range = { .last = page_last(&reading->page) };

	if (range.last == 0)
		return ERR_NONE;
	range.first = reading->page.uids.ranges[0].first;
	return request_all_rows(reading->ctl, reading->id, range, write_rows,
				reading);
}

static void note_reader(json_t *readers, const struct page_set *set)
{
	struct id_key key = id_key_of((uint64_t)json_integer_value(set->name));
	struct buf uids = { 0 };

	buf_add_str(&uids, field_string(readers, key.text));
	if (uids.len > 0)
		buf_add_octet(&uids, ',');
	uidset_format(&set->uids, &uids);
	field_set(readers, key.text, buf_slice(&uids));
	buf_fini(&uids);
}

static enum err survey_page(struct reading *reading)
{
	struct export_folder *folder = reading->folder;
	const struct page *page = &reading->page;

	for (size_t i = 0; i < page->flag_count; i++) {
		const char *name = json_string_value(page->flags[i].name);

		if (name && name[0] != '\\')
			field_set(folder->keywords, name, json_true());
	}
	for (size_t i = 0; folder->readers && i < page->reader_count; i++) {
		uint64_t id =
			(uint64_t)json_integer_value(page->readers[i].name);

		if (id != 0 && id != field_number(folder->tree, "id") &&
		    id != field_number(folder->tree, "root"))
			note_reader(folder->readers, &page->readers[i]);
	}
	return ERR_NONE;
}

/* The pages below the folder's UIDNEXT, which the first answer sets. */
static enum err visit_pages(struct reading *reading, page_visit *visit)
{
	struct export_folder *folder = reading->folder;
	struct uid_range range = { 1, 0 };
	enum err err = ERR_NONE;

	while (!err && range.first != 0) {
		json_t *answer;

		range.last = folder->uidnext - 1;
		err = request_state(reading->ctl, reading->id, range, 0,
				    &answer);
		if (folder->uidnext == 0) {
			folder->uidnext =
				(uint32_t)field_number(answer, "uidnext");
			folder->modseq = field_number(answer, "modseq");
		}
		if (!err && !page_decode(&reading->page,
					 json_object_get(answer, "page")))
			err = request_malformed();
		if (!err)
			err = visit(reading);
		range.first = (uint32_t)field_number(answer, "next");
		json_decref(answer);
	}
	return err;
}

/* A folder that cannot be created is skipped. */
enum err export_mail(struct ctl *ctl, const struct export_format *format,
		     struct export_folder *folder, struct progress *progress)
{
	struct reading reading = {
		.sink = { body_wanted, body_begin, body_add, body_end, NULL },
		.ctl = ctl,
		.format = format,
		.folder = folder,
		.progress = progress,
		.id = field_number(folder->record, "id"),
	};
	enum err err;

	folder->uidvalidity =
		(uint32_t)field_number(folder->record, "uidvalidity");
	folder->keywords = json_object();
	err = visit_pages(&reading, survey_page);
	if (!err) {
		if (format->open(folder)) {
			err = visit_pages(&reading, write_page);
			folder->is_complete = !err;
		}
		folder->has_failed |= !format->close(folder);
	}
	json_decref(folder->keywords);
	page_fini(&reading.page);
	uidset_fini(&reading.kept);
	return err;
}

static enum err export_mailbox(struct export *export, const json_t *record)
{
	const char *name = field_string(record, "folder");
	struct export_folder folder = {
		.root = &export->root,
		.tree = export->tree,
		.record = record,
		.name = name,
		.label = name,
		.manifest = &export->manifest,
		.has_children = json_object_get(export->parents, name) != NULL,
	};
	enum err err;

	if (!*name || field_flag(record, "quarantined")) {
		export->incomplete = !tell(
			"%s was left out: %s", field_string(record, "name"),
			*name ? "it is in quarantine"
			      : "clients have no name for it");
		return ERR_NONE;
	}
	if (json_object_get(record, "held")) {
		json_t *status = NULL;
		bool is_empty =
			!request_state(export->ctl, field_number(record, "id"),
				       (struct uid_range){ 0, 0 }, 0,
				       &status) &&
			field_number(status, "messages") == 0;

		json_decref(status);
		if (is_empty)
			return ERR_NONE;
	} else if (json_object_get(export->subscribed,
				   field_string(record, "name"))) {
		export->format->add_name(&folder, &export->subscriptions);
		buf_add_octet(&export->subscriptions, '\n');
	}
	err = export_mail(export->ctl, export->format, &folder,
			  &export->progress);
	export->mailboxes += folder.is_complete;
	export->incomplete |= folder.has_failed;
	if (folder.lost_keywords > 0)
		export->incomplete =
			!tell("%s has more than %d keywords; a Maildir "
			      "cannot keep the others, but --format mbox can",
			      name, EXPORT_MAILDIR_KEYWORDS_MAX);
	if (err == ERR_GONE)
		export->incomplete = !tell("%s was deleted meanwhile", name);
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

static void print_report(const json_t *result)
{
	ctl_show(
		result,
		"exported " TELL_COUNTS
		"{if scripts}, {#scripts|Sieve script|Sieve scripts}{end}\n"
		"{if manifest}SHA-256 of {manifest}: {manifest_sha256}\n{end}");
	export_print_omissions(result);
}

void export_report(const struct ctl *ctl, json_t *result)
{
	ctl_end_progress(ctl);
	ctl_print_result(ctl, result, print_report);
	json_decref(result);
}

static bool write_scripts(struct export *export)
{
	const char *directory = export->format->scripts;
	struct arena arena = { 0 };
	struct script_export job = {
		.tree = export->tree,
		.home = &export->root,
		.directory = directory,
		.link = arena_printf(&arena, "%s/.dovecot.sieve", directory),
		.arena = &arena,
	};
	bool good = export_scripts(&job);

	FIELD_EACH_KEY (job.renamed, it)
		(void)tell("warning: the Sieve script \"%s\" is written as %s",
			   json_object_iter_key(it),
			   json_string_value(json_object_iter_value(it)));
	export->scripts = job.count;
	json_decref(job.renamed);
	arena_fini(&arena);
	return good;
}

/* The folders here are then hidden from the user, and get no mail. */
static void check_backend(struct export *export)
{
	const json_t *record;

	FIELD_EACH (json_object_get(export->tree, "records"), record)
		if (field_is(record, "kind", "user") &&
		    *field_string(record, "backend"))
			export->incomplete =
				!tell("the user lives on the backend %s, whose "
				      "mail is not exported",
				      field_string(record, "backend"));
}

static bool end_manifest(struct export *export, json_t *result)
{
	json_t *summary = FIELDS(
		"user", field_string(export->tree, "user"), "cluster",
		field_string(export->info, "cluster"), "time",
		field_number(export->info, "time_ms") / 1000, "mailboxes",
		export->mailboxes, "messages", export->progress.done,
		"complete", json_boolean(!export->incomplete));
	bool good = export_manifest_close(&export->manifest, summary, result);

	json_decref(summary);
	return good;
}

static bool finish(struct export *export, json_t *result)
{
	const char *top = export->top;
	struct buf path = { 0 };
	bool good;

	buf_printf(&path, "%s/%s", top, export->format->subscriptions);
	good = file_replace(buf_cstr(&path),
			    buf_slice(&export->subscriptions)) &&
	       write_scripts(export) && end_manifest(export, result);
	buf_fini(&path);
	return export_sync(top) && good;
}

static bool run(struct export *export)
{
	const char *top = export->top;
	const json_t *mailboxes = json_object_get(export->tree, "mailboxes");
	const json_t *record;
	enum err err = ERR_NONE;
	json_t *result;

	if (json_array_size(mailboxes) == 0)
		return tell("%s has no mailboxes in this cluster",
			    field_string(export->tree, "user"));
	if (!request_info(export->ctl, json_object(), &export->info) ||
	    !export_make_top(top) ||
	    !export_dir_open(top, EXPORT_OWNER_SELF, &export->root) ||
	    !export_manifest_open(&export->manifest, &export->root,
				  export->format->scripts))
		return false;
	export_name_held(export->tree);
	survey(export);
	FIELD_EACH (mailboxes, record)
		if (!err)
			err = export_mailbox(export, record);
	check_backend(export);
	result = FIELDS("mailboxes", export->mailboxes, "messages",
			export->progress.done);
	if (err || !finish(export, result)) {
		json_decref(result);
		return tell("the export is incomplete; delete %s and run it "
			    "again",
			    top);
	}
	if (export->incomplete)
		ctl_shortfall(export->ctl, "the export is incomplete");
	field_set(result, "scripts", export->scripts);
	field_set(result, "not_exported", export_omissions(export->tree));
	export_report(export->ctl, result);
	return true;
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
	json_t *args = json_pack("{s:s, s:b, s:s}", "part", "user", "with_held",
				 true, "user", line->options[OPT_USER]);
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
	export->ctl = ctl;
	export->progress.ctl = ctl;
	export->format = format;
	export->tree = json_array_get(json_object_get(page, "trees"), 0);
	export->top = line->args[0];
	good = run(export);
	export_manifest_fini(&export->manifest);
	json_decref(export->info);
	export_dir_close(&export->root);
	buf_fini(&export->subscriptions);
	json_decref(export->parents);
	json_decref(export->subscribed);
	mem_free(export);
	json_decref(page);
	return good ? CTL_DONE : CTL_NOT_DONE;
}
