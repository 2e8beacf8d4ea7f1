/*
 * Writes one mboxrd file for each folder, with UIDs and flags in the header
 * fields that Dovecot and UW IMAP use. Lines end with LF.
 */
#include <inttypes.h>
#include <time.h>
#include <unistd.h>

#include "base/mem.h"
#include "cmd/backup/export.h"
#include "backup/files.h"
#include "backup/tell.h"

/* A line's kind is decided by at most this many of its first bytes. */
#define LINE_START_MAX 4096

/* 2100-01-01: readers reject years with other than four digits. */
#define DATE_MAX_S 4102444800

struct mbox_file {
	struct buf path;
	FILE *file;
	off_t start; /* of the current message; 0: it is the first */

	/* of the current message */
	struct buf fields; /* ours, which end its header */
	struct buf line;   /* what is not written yet */
	bool continued;    /* the start of this line was dealt with */
	bool in_header;
	bool dropping; /* a header field */
};

/* ---- folders ---- */

/* A file cannot have the name of the directory with its subfolders. */
static void add_name(const struct export_folder *folder, struct buf *out)
{
	export_add_path(folder->name, '/', out);
	if (folder->has_children && strcmp(folder->name, "INBOX") != 0)
		buf_add_str(out, ".mbox");
}

static bool make_parents(struct buf *path, size_t from)
{
	bool good = true;

	(void)buf_cstr(path);
	for (size_t i = from; good && i < path->len; i++) {
		if (path->data[i] != '/')
			continue;
		path->data[i] = '\0';
		good = directory_make((const char *)path->data);
		path->data[i] = '/';
	}
	return good;
}

static bool open_folder(struct export_folder *folder)
{
	struct mbox_file *mbox = mem_zalloc(1, sizeof(*mbox));

	folder->state = mbox;
	buf_printf(&mbox->path, "%s/", folder->root->path);
	if (strcmp(folder->name, "INBOX") == 0)
		buf_add_str(&mbox->path, "inbox");
	else
		add_name(folder, &mbox->path);
	if (make_parents(&mbox->path, strlen(folder->root->path) + 1))
		mbox->file = export_create(buf_cstr(&mbox->path));
	return mbox->file != NULL;
}

static void write_from_line(struct mbox_file *mbox, int64_t date_s)
{
	time_t seconds = date_s > 0 && date_s < DATE_MAX_S ? (time_t)date_s : 0;
	struct tm fields;
	char text[64];

	(void)strftime(text, sizeof(text), "%a %b %e %T %Y",
		       localtime_r(&seconds, &fields));
	fprintf(mbox->file, "From MAILER-DAEMON  %s\n", text);
}

/* Without a message, a pseudo-message keeps the UIDVALIDITY and UIDNEXT. */
static bool close_folder(struct export_folder *folder)
{
	struct mbox_file *mbox = folder->state;
	bool good;

	if (mbox->file && ftello(mbox->file) == 0 && folder->uidnext > 1) {
		write_from_line(mbox, folder->uidvalidity);
		fprintf(mbox->file,
			"Subject: DON'T DELETE THIS MESSAGE -- FOLDER INTERNAL "
			"DATA\nX-IMAP: %" PRIu32 " %010" PRIu32
			"\nStatus: RO\n\nThis is not a real message.\n\n",
			folder->uidvalidity, folder->uidnext - 1);
	}
	good = export_close(&mbox->file, buf_cstr(&mbox->path));
	buf_fini(&mbox->path);
	buf_fini(&mbox->fields);
	buf_fini(&mbox->line);
	mem_free(mbox);
	return good;
}

/* ---- lines ---- */

/* The message's own copies of these would be taken for ours. */
static bool is_mbox_field(struct slice line)
{
	static const char *const names[] = {
		"Status:", "X-Status:",   "X-Keywords:",     "X-UID:",
		"X-IMAP:", "X-IMAPbase:", "Content-Length:",
	};

	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (slice_has_prefix_nocase(line, slice_str(names[i])))
			return true;
	return false;
}

static bool needs_quote(struct slice line)
{
	while (line.len > 0 && line.data[0] == '>')
		line = slice_from(line, 1);
	return slice_has_prefix(line, SLICE_LIT("From "));
}

static void start_line(struct mbox_file *mbox, struct slice line)
{
	if (mbox->in_header && line.len == 0) {
		fputs(buf_cstr(&mbox->fields), mbox->file);
		mbox->in_header = false;
		mbox->dropping = false;
	} else if (mbox->in_header && line.data[0] != ' ' &&
		   line.data[0] != '\t') {
		mbox->dropping = is_mbox_field(line);
	}
	if (!mbox->dropping && needs_quote(line))
		fputc('>', mbox->file);
}

/* A CR at the end waits for the LF that may follow it. */
static void write_line(struct mbox_file *mbox, bool ends)
{
	struct slice line = buf_slice(&mbox->line);
	bool has_cr = slice_cut_end(&line, '\r');

	if (!mbox->continued)
		start_line(mbox, line);
	if (!mbox->dropping && line.len > 0)
		(void)fwrite(line.data, 1, line.len, mbox->file);
	if (!mbox->dropping && ends)
		fputc('\n', mbox->file);
	mbox->continued = !ends;
	buf_clear(&mbox->line);
	if (has_cr && !ends)
		buf_add_octet(&mbox->line, '\r');
}

static void add_bytes(struct export_folder *folder, struct slice bytes)
{
	struct mbox_file *mbox = folder->state;

	while (bytes.len > 0) {
		bool ends = slice_find(bytes, '\n') < bytes.len;

		buf_add_slice(&mbox->line, slice_cut(&bytes, '\n'));
		if (ends || mbox->line.len > LINE_START_MAX)
			write_line(mbox, ends);
	}
}

/* ---- messages ---- */

static void add_flag_fields(const json_t *flags, struct buf *out)
{
	static const char letters[BACKUP_FLAGS] = { 'R', 'A', 'F', 'D', 'T' };
	struct buf keywords = { 0 };
	struct buf status = { 0 };
	bool seen = false;
	const json_t *flag;

	FIELD_EACH (flags, flag) {
		const char *name = json_string_value(flag);
		unsigned n = backup_flag_number(field_slice(flag));

		if (name && n == BACKUP_FLAGS)
			buf_printf(&keywords, " %s", name);
		else if (name && n == 0)
			seen = true;
		else if (name)
			buf_add_octet(&status, (uint8_t)letters[n]);
	}
	buf_printf(out, "Status: %sO\n", seen ? "R" : "");
	if (status.len > 0)
		buf_printf(out, "X-Status: %s\n", buf_cstr(&status));
	if (keywords.len > 0)
		buf_printf(out, "X-Keywords:%s\n", buf_cstr(&keywords));
	buf_fini(&keywords);
	buf_fini(&status);
}

/* Dovecot ignores keywords that this field does not list. */
static void add_base_field(const struct export_folder *folder, struct buf *out)
{
	buf_printf(out, "X-IMAPbase: %" PRIu32 " %010" PRIu32,
		   folder->uidvalidity, folder->uidnext - 1);
	FIELD_EACH_KEY (folder->keywords, it)
		buf_printf(out, " %s", json_object_iter_key(it));
	buf_add_octet(out, '\n');
}

static void begin_message(struct export_folder *folder, const struct row *row,
			  const json_t *flags)
{
	struct mbox_file *mbox = folder->state;

	mbox->start = ftello(mbox->file);
	mbox->in_header = true;
	mbox->dropping = false;
	buf_clear(&mbox->fields);
	if (mbox->start == 0)
		add_base_field(folder, &mbox->fields);
	buf_printf(&mbox->fields, "X-UID: %" PRIu32 "\n", row->uid);
	add_flag_fields(flags, &mbox->fields);
	write_from_line(mbox, row->date_s);
}

static bool end_message(struct export_folder *folder,
			const struct row *row unused_arg, bool keep)
{
	struct mbox_file *mbox = folder->state;

	if (mbox->line.len > 0 || mbox->continued)
		write_line(mbox, true);
	if (mbox->in_header)
		write_line(mbox, true);
	fputc('\n', mbox->file);
	if (!ferror(mbox->file) &&
	    (keep || (fseeko(mbox->file, mbox->start, SEEK_SET) == 0 &&
		      ftruncate(fileno(mbox->file), mbox->start) == 0)))
		return true;
	return tell_errno("write", buf_cstr(&mbox->path));
}

const struct export_format export_mbox = {
	.add_name = add_name,
	.subscriptions = ".subscriptions",
	.scripts = ".imap/.sieve", /* Dovecot lists all but .imap */
	.open = open_folder,
	.close = close_folder,
	.begin = begin_message,
	.add = add_bytes,
	.end = end_message,
};
