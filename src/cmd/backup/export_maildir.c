/*
 * Writes Maildir++ with Dovecot's dovecot-uidlist and dovecot-keywords.
 * Messages keep their bytes; a file's time is the message's INTERNALDATE.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "cmd/backup/export.h"
#include "cmd/backup/files.h"
#include "cmd/backup/tell.h"

#define KEYWORDS_MAX 26 /* the letters a to z */

struct maildir {
	struct arena arena;
	const char *path;
	const char *list_path;
	FILE *list;
	const char *keywords[KEYWORDS_MAX];
	unsigned keyword_count;
	bool warned;
	struct buf file_path;
	FILE *file; /* of the current message */
};

static void add_name(const struct export_folder *folder, struct buf *out)
{
	export_add_path(folder->name, '.', out);
}

static const char *path_in(struct maildir *maildir, const char *name)
{
	return arena_printf(&maildir->arena, "%s/%s", maildir->path, name);
}

static bool open_folder(struct export_folder *folder)
{
	struct maildir *maildir = mem_zalloc(1, sizeof(*maildir));
	struct buf path = { 0 };

	folder->state = maildir;
	buf_add_str(&path, folder->top);
	if (strcmp(folder->name, "INBOX") != 0) {
		buf_add_str(&path, "/.");
		add_name(folder, &path);
	}
	maildir->path = arena_dup(&maildir->arena, path.data, path.len);
	buf_fini(&path);
	maildir->list_path = path_in(maildir, "dovecot-uidlist");
	if (directory_make(maildir->path) &&
	    directory_make(path_in(maildir, "cur")) &&
	    directory_make(path_in(maildir, "new")) &&
	    directory_make(path_in(maildir, "tmp")))
		maildir->list = export_create(maildir->list_path);
	if (maildir->list)
		fprintf(maildir->list, "3 V%" PRIu32 " N%" PRIu32 "\n",
			folder->uidvalidity, folder->uidnext);
	return maildir->list != NULL;
}

static bool write_keywords(struct maildir *maildir)
{
	const char *path = path_in(maildir, "dovecot-keywords");
	FILE *file = export_create(path);

	for (unsigned i = 0; file && i < maildir->keyword_count; i++)
		fprintf(file, "%u %s\n", i, maildir->keywords[i]);
	return export_close(&file, path);
}

static bool close_folder(struct export_folder *folder)
{
	struct maildir *maildir = folder->state;
	bool good = export_close(&maildir->list, maildir->list_path) &&
		    (maildir->keyword_count == 0 || write_keywords(maildir));

	arena_fini(&maildir->arena);
	buf_fini(&maildir->file_path);
	mem_free(maildir);
	return good;
}

/* 0: there is none left for this keyword. */
static char letter_of(struct export_folder *folder, const char *flag)
{
	static const char letters[BACKUP_FLAGS] = { 'S', 'R', 'F', 'T', 'D' };
	struct maildir *maildir = folder->state;
	unsigned n = 0;

	for (unsigned i = 0; i < BACKUP_FLAGS; i++)
		if (strcmp(flag, backup_flag_names[i]) == 0)
			return letters[i];
	while (n < maildir->keyword_count &&
	       strcmp(flag, maildir->keywords[n]) != 0)
		n++;
	if (n == KEYWORDS_MAX && !maildir->warned)
		maildir->warned =
			!tell("warning: %s has more than %d keywords; "
			      "a Maildir cannot keep the others",
			      folder->name, KEYWORDS_MAX);
	if (n == KEYWORDS_MAX)
		return 0;
	if (n == maildir->keyword_count)
		maildir->keywords[maildir->keyword_count++] =
			arena_dup(&maildir->arena, flag, strlen(flag));
	return (char)('a' + n);
}

static void begin_message(struct export_folder *folder, const struct row *row,
			  const json_t *flags)
{
	struct maildir *maildir = folder->state;
	bool has['z' + 1] = { false };
	const json_t *flag;

	FIELD_EACH (flags, flag)
		if (json_is_string(flag))
			has[(int)letter_of(folder, json_string_value(flag))] =
				true;
	buf_clear(&maildir->file_path);
	buf_printf(&maildir->file_path,
		   "%s/cur/%" PRId64 ".U%" PRIu32 "V%" PRIu32
		   ".murder,S=%" PRIu64 ":2,",
		   maildir->path, row->date_s > 0 ? row->date_s : 0, row->uid,
		   folder->uidvalidity, row->size);
	for (int letter = 'A'; letter <= 'z'; letter++)
		if (has[letter])
			buf_add_octet(&maildir->file_path, (uint8_t)letter);
	maildir->file = export_create(buf_cstr(&maildir->file_path));
}

static void add_bytes(struct export_folder *folder, struct slice bytes)
{
	struct maildir *maildir = folder->state;

	if (maildir->file)
		(void)fwrite(bytes.data, 1, bytes.len, maildir->file);
}

static bool end_message(struct export_folder *folder, const struct row *row,
			bool keep)
{
	struct maildir *maildir = folder->state;
	const char *path = buf_cstr(&maildir->file_path);
	const char *name = strrchr(path, '/') + 1;
	const struct timespec times[2] = { { .tv_sec = row->date_s },
					   { .tv_sec = row->date_s } };

	if (!export_close(&maildir->file, path))
		return false;
	if (!keep)
		return unlink(path) == 0 || tell_errno("delete", path);
	fprintf(maildir->list, "%" PRIu32 " :%.*s\n", row->uid,
		(int)strcspn(name, ":"), name);
	return utimensat(AT_FDCWD, path, times, 0) == 0 ||
	       tell_errno("set the time of", path);
}

const struct export_format export_maildir = {
	.add_name = add_name,
	.subscriptions = "subscriptions",
	.open = open_folder,
	.close = close_folder,
	.begin = begin_message,
	.add = add_bytes,
	.end = end_message,
};
