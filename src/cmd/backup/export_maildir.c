/*
 * Writes Maildir++ with Dovecot's dovecot-uidlist and dovecot-keywords.
 * Messages keep their bytes; a file's time is the message's INTERNALDATE.
 *
 * A folder that was exported before is brought up to date. A file's name says
 * which message it has, so only missing files are written.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/compare.h"
#include "base/mem.h"
#include "base/text/base64.h"
#include "cmd/backup/export.h"
#include "backup/files.h"
#include "backup/tell.h"
#include "formats/uidlist_extent.h"
#include "pop3/maildrop.h"

#define NAME_MARK ".murder,S=" /* in the name of each exported message */
#define NAME_HASH_BYTES 8
#define UIDLIST "dovecot-uidlist"
#define INCOMING "murder" /* in tmp */

/* Dovecot's own lock. It overrides one that is unchanged for two minutes. */
#define LOCK UIDLIST ".lock"
#define LOCK_TEXT "murderctl\n"
#define LOCK_PAUSE_MS 50
#define LOCK_TRIES 200

struct maildir {
	struct export_dir dir;
	struct export_dir cur;
	struct export_dir tmp;
	bool is_locked;
	json_t *files;       /* not matched yet: name without flags -> name */
	struct buf messages; /* struct export_message */
	json_t *letters;     /* keyword -> its number, in that order */
	struct buf name;     /* of the current message */
	FILE *file;
};

static void add_name(const struct export_folder *folder, struct buf *out)
{
	export_add_path(folder->name, '.', out);
}

void export_maildir_add_directory(const char *name, struct buf *out)
{
	if (strcmp(name, "INBOX") == 0)
		return;
	buf_add_octet(out, '.');
	export_add_path(name, '.', out);
}

/* ---- what is there already ---- */

static bool refuse(const struct export_dir *dir, const char *what)
{
	return tell("%s %s, and is left as it is; move that away, or choose "
		    "another directory",
		    dir->path, what);
}

/* Adds exported messages to `ours`; if that is NULL, there must be none. */
static bool list_messages(const struct export_dir *dir, const char *sub,
			  json_t *ours)
{
	struct export_dir messages;
	json_t *names = NULL;
	bool good;

	if (export_dir_enter(dir, slice_str(sub), EXPORT_IF_EXISTS, &messages))
		names = export_dir_list(&messages);
	good = names != NULL;
	FIELD_EACH_KEY (names, it) {
		const char *name = json_object_iter_key(it);

		if (!good || name[0] == '.')
			continue;
		if (ours && strstr(name, NAME_MARK))
			json_object_setn_new_nocheck(ours, name,
						     strcspn(name, ":"),
						     json_string_nocheck(name));
		else
			good = refuse(&messages, "has mail that this command "
						 "did not write");
	}
	json_decref(names);
	export_dir_close(&messages);
	return good;
}

/* Mail that Dovecot has stored and expunged leaves only a used UID. */
static bool check_uids(const struct export_dir *dir,
		       const struct export_folder *folder)
{
	struct uidlist_extent extent;
	struct buf text = { 0 };
	bool good = export_dir_read(dir, UIDLIST, &text);
	uint64_t limit;

	uidlist_extent_read(buf_slice(&text), &extent);
	buf_fini(&text);
	limit = extent.exported_below;
	if (limit == 0 && folder && extent.uidvalidity == folder->uidvalidity)
		limit = folder->uidnext;
	return good && (limit == 0 || extent.used_below <= limit ||
			refuse(dir, "has UIDs that Dovecot has given out"));
}

json_t *export_maildir_scan(const struct export_dir *dir, bool was_exported)
{
	json_t *files = json_object();

	if (list_messages(dir, "new", NULL) &&
	    list_messages(dir, "cur", was_exported ? files : NULL) &&
	    check_uids(dir, NULL))
		return files;
	json_decref(files);
	return NULL;
}

uint64_t export_maildir_times(const struct export_dir *dir)
{
	static const char *const names[] = { "cur", "new", UIDLIST };
	struct buf times = { 0 };
	struct stat info;
	uint64_t digest;

	for (size_t i = 0; dir->exists && i < ARRAY_LEN(names); i++)
		if (fstatat(dir->fd, names[i], &info, AT_SYMLINK_NOFOLLOW) == 0)
			buf_printf(&times, "%zu %lld.%ld ", i,
				   (long long)info.st_mtim.tv_sec,
				   info.st_mtim.tv_nsec);
	digest = xxh3(buf_slice(&times));
	buf_fini(&times);
	return digest;
}

/* ---- opening ---- */

/* One run at a time writes here, so a lock with our text is left over. */
static bool is_own_lock(const struct export_dir *dir)
{
	struct buf text = { 0 };
	bool is_own = export_dir_read(dir, LOCK, &text) &&
		      slice_eq(buf_slice(&text), SLICE_LIT(LOCK_TEXT));

	buf_fini(&text);
	return is_own;
}

static bool take_lock(struct maildir *maildir)
{
	const struct export_dir *dir = &maildir->dir;
	const char *prepared = LOCK ".murder";

	if (!export_dir_put(dir, prepared, SLICE_LIT(LOCK_TEXT), NULL))
		return false;
	for (int i = 0; i < LOCK_TRIES && !maildir->is_locked; i++) {
		if (linkat(dir->fd, prepared, dir->fd, LOCK, 0) == 0)
			maildir->is_locked = true;
		else if (errno != EEXIST)
			return export_dir_fail(dir, "create", LOCK);
		else if (!(maildir->is_locked = is_own_lock(dir)))
			(void)poll(NULL, 0, LOCK_PAUSE_MS);
	}
	return export_dir_remove(dir, prepared) &&
	       (maildir->is_locked ||
		tell("%s/" LOCK " stays locked; end the Dovecot session that "
		     "uses this folder, or delete the file",
		     dir->path));
}

static bool open_folder(struct export_folder *folder)
{
	struct maildir *maildir = mem_zalloc(1, sizeof(*maildir));
	struct export_dir *dir = &maildir->dir;
	struct export_dir fresh = { 0 };
	bool good;

	folder->state = maildir;
	maildir->letters = json_object();
	export_maildir_add_directory(folder->name, &maildir->name);
	good = export_dir_enter(folder->root, buf_slice(&maildir->name),
				EXPORT_CREATE, dir) &&
	       export_dir_enter(dir, SLICE_LIT("cur"), EXPORT_CREATE,
				&maildir->cur) &&
	       export_dir_enter(dir, SLICE_LIT("new"), EXPORT_CREATE, &fresh) &&
	       export_dir_enter(dir, SLICE_LIT("tmp"), EXPORT_CREATE,
				&maildir->tmp) &&
	       (!folder->is_served_later || take_lock(maildir)) &&
	       check_uids(dir, folder);
	export_dir_close(&fresh);
	if (good)
		maildir->files =
			export_maildir_scan(dir, folder->is_served_later);
	return maildir->files != NULL;
}

/* ---- messages ---- */

/* 0: there is none left for this keyword. */
static char letter_of(struct export_folder *folder, const char *flag)
{
	static const char letters[BACKUP_FLAGS] = { 'S', 'R', 'F', 'T', 'D' };
	json_t *known = ((struct maildir *)folder->state)->letters;
	unsigned system = backup_flag_number(slice_str(flag));
	size_t number = json_object_size(known);

	if (system < BACKUP_FLAGS)
		return letters[system];
	if (json_object_get(known, flag))
		number = (size_t)field_number(known, flag);
	else
		field_set(known, flag, number);
	return number < EXPORT_MAILDIR_KEYWORDS_MAX ? (char)('a' + number) : 0;
}

/* Dovecot takes this for the message's GUID, so it includes the hash. */
static void add_base_name(const struct export_folder *folder,
			  const struct export_message *message, struct buf *out)
{
	buf_printf(out, "%" PRId64 ".U%" PRIu32 "V%" PRIu32 "H",
		   message->date_s > 0 ? message->date_s : 0, message->uid,
		   folder->uidvalidity);
	hex_encode(slice_of(message->hash.octets, NAME_HASH_BYTES), out);
	buf_printf(out, NAME_MARK "%" PRIu64, message->size);
}

static struct export_message message_of(const struct row *row)
{
	return (struct export_message){ row->uid, row->hash, row->size,
					row->date_s };
}

/* Sets maildir->name, and returns its length without the flags. */
static size_t set_name(struct export_folder *folder, const struct row *row,
		       const json_t *flags)
{
	struct maildir *maildir = folder->state;
	struct export_message message = message_of(row);
	bool has['z' + 1] = { false };
	const json_t *flag;
	size_t len;

	FIELD_EACH (flags, flag)
		if (json_is_string(flag))
			has[(int)letter_of(folder, json_string_value(flag))] =
				true;
	buf_clear(&maildir->name);
	add_base_name(folder, &message, &maildir->name);
	len = maildir->name.len;
	buf_add_str(&maildir->name, ":2,");
	for (int letter = 'A'; letter <= 'z'; letter++)
		if (has[letter])
			buf_add_octet(&maildir->name, (uint8_t)letter);
	return len;
}

static void note_message(struct maildir *maildir, const struct row *row)
{
	struct export_message message = message_of(row);

	buf_add(&maildir->messages, &message, sizeof(message));
	if (maildir->is_locked)
		(void)utimensat(maildir->dir.fd, LOCK, NULL,
				AT_SYMLINK_NOFOLLOW);
}

/* After a crash, a file that was not synced may be short or have zeros. */
static bool is_intact(const struct export_dir *cur, const char *name,
		      const struct row *row)
{
	int fd = export_dir_open_file(cur, name);
	struct sha256_state *state;
	uint8_t piece[16384];
	struct sha256 hash;
	struct stat info;
	ssize_t got;

	if (fd < 0)
		return false;
	state = sha256_new();
	while ((got = read(fd, piece, sizeof(piece))) > 0)
		sha256_add(state, slice_of(piece, (size_t)got));
	sha256_finish(&state, &hash);
	if (fstat(fd, &info) != 0 || info.st_mtime != row->date_s)
		got = -1;
	close(fd);
	return got == 0 && sha256_eq(&hash, &row->hash);
}

static bool keep_message(struct export_folder *folder, const struct row *row,
			 const json_t *flags)
{
	struct maildir *maildir = folder->state;
	size_t len = set_name(folder, row, flags);
	const char *name = buf_cstr(&maildir->name);
	const char *old =
		json_string_value(json_object_getn(maildir->files, name, len));
	int fd = maildir->cur.fd;
	bool is_kept;

	if (!old)
		return false;
	is_kept = (row->uid < folder->synced_below ||
		   is_intact(&maildir->cur, old, row)) &&
		  (strcmp(old, name) == 0 || renameat(fd, old, fd, name) == 0);
	if (is_kept)
		note_message(maildir, row);
	else
		(void)unlinkat(fd, old, 0);
	json_object_deln(maildir->files, name, len);
	return is_kept;
}

static void begin_message(struct export_folder *folder, const struct row *row,
			  const json_t *flags)
{
	struct maildir *maildir = folder->state;

	(void)set_name(folder, row, flags);
	maildir->file = export_dir_create(&maildir->tmp, INCOMING);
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
	const char *name = buf_cstr(&maildir->name);
	const struct timespec times[2] = { { .tv_sec = row->date_s },
					   { .tv_sec = row->date_s } };

	if (!export_close(&maildir->file, maildir->tmp.path))
		return false;
	if (!keep)
		return export_dir_remove(&maildir->tmp, INCOMING);
	if (utimensat(maildir->tmp.fd, INCOMING, times, AT_SYMLINK_NOFOLLOW) !=
		    0 ||
	    renameat(maildir->tmp.fd, INCOMING, maildir->cur.fd, name) != 0)
		return export_dir_fail(&maildir->cur, "write", name);
	note_message(maildir, row);
	return true;
}

/* ---- closing ---- */

static bool write_uidlist(struct export_folder *folder)
{
	struct maildir *maildir = folder->state;
	struct export_message *all = (void *)maildir->messages.data;
	size_t count = maildir->messages.len / sizeof(*all);
	struct pop3_maildrop maildrop = { 0 };
	struct buf text = { 0 };
	bool good;

	if (count > 0)
		qsort(all, count, sizeof(*all), compare_u32);
	good = !folder->tree || strcmp(folder->name, "INBOX") != 0 ||
	       export_uidls_load(folder, all, count, &maildrop);
	buf_printf(&text, "3 V%" PRIu32 " N%" PRIu32, folder->uidvalidity,
		   folder->uidnext);
	if (folder->is_served_later)
		buf_printf(&text, " %c%" PRIu32, UIDLIST_KEY_EXPORTED,
			   folder->uidnext);
	buf_add_octet(&text, '\n');
	for (size_t i = 0; i < count; i++) {
		buf_add_u64(&text, all[i].uid);
		if (i < maildrop.count) {
			buf_add_str(&text, " P");
			pop3_maildrop_uidl(&maildrop, &maildrop.messages[i],
					   &text);
		}
		buf_add_str(&text, " :");
		add_base_name(folder, &all[i], &text);
		buf_add_octet(&text, '\n');
	}
	good = good &&
	       export_dir_put(&maildir->dir, UIDLIST, buf_slice(&text), NULL);
	pop3_maildrop_fini(&maildrop);
	buf_fini(&text);
	return good;
}

static bool write_keywords(struct export_folder *folder)
{
	struct maildir *maildir = folder->state;
	struct buf text = { 0 };
	unsigned number = 0;
	bool good;

	FIELD_EACH_KEY (maildir->letters, it)
		if (number < EXPORT_MAILDIR_KEYWORDS_MAX)
			buf_printf(&text, "%u %s\n", number++,
				   json_object_iter_key(it));
		else
			folder->lost_keywords++;
	good = export_dir_put(&maildir->dir, "dovecot-keywords",
			      buf_slice(&text), NULL);
	buf_fini(&text);
	return good;
}

/* Dovecot's index describes the old contents, and is rebuilt from the list. */
static bool commit(struct export_folder *folder)
{
	struct maildir *maildir = folder->state;

	FIELD_EACH_KEY (maildir->files, it)
		if (!export_dir_remove(
			    &maildir->cur,
			    json_string_value(json_object_iter_value(it))))
			return false;
	if (!write_keywords(folder) || !write_uidlist(folder) ||
	    !export_dir_remove_files(&maildir->dir, "dovecot.index"))
		return false;
	folder->times = export_maildir_times(&maildir->dir);
	return true;
}

static bool close_folder(struct export_folder *folder)
{
	struct maildir *maildir = folder->state;
	bool good = maildir->files && (!folder->is_complete || commit(folder));

	if (maildir->is_locked && !export_dir_remove(&maildir->dir, LOCK))
		good = false;
	export_dir_close(&maildir->tmp);
	export_dir_close(&maildir->cur);
	export_dir_close(&maildir->dir);
	json_decref(maildir->files);
	json_decref(maildir->letters);
	buf_fini(&maildir->messages);
	buf_fini(&maildir->name);
	mem_free(maildir);
	return good;
}

const struct export_format export_maildir = {
	.add_name = add_name,
	.subscriptions = "subscriptions",
	.scripts = "sieve",
	.open = open_folder,
	.close = close_folder,
	.keep = keep_message,
	.begin = begin_message,
	.add = add_bytes,
	.end = end_message,
};
