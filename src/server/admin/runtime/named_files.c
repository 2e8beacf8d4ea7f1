/*
 * Digests of the files that the settings name (named_files.h). A list is an
 * object: path -> {"setting", "digest"}.
 */
#include "server/admin/runtime/named_files.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/text/base64.h"
#include "io/disk.h"
#include "io/root_files.h"
#include "io/tls/tls.h"
#include "node/settings/config_schema.h"
#include "node/settings/settings.h"
#include "server/core/json/json_fields.h"

/* Bytes. A larger file is known by its size and time. */
#define CONTENT_MAX ((size_t)16 * 1024 * 1024)

struct scan {
	json_t *files;
	const char *setting;
	const char *directory;
};

/* False: it is no regular file. TLS keys may be for root only. */
static bool read_content(const char *path, struct buf *out)
{
	struct stat file;
	bool is_visible = stat(path, &file) == 0;
	ssize_t got = -1;
	int fd;

	if (is_visible && !S_ISREG(file.st_mode))
		return false;
	fd = io_root_files_open(path);
	if (fd >= 0) {
		is_visible = fstat(fd, &file) == 0 && S_ISREG(file.st_mode);
		if (is_visible && (size_t)file.st_size <= CONTENT_MAX)
			got = read(fd,
				   buf_reserve(out, (size_t)file.st_size + 1),
				   (size_t)file.st_size + 1);
		(void)close(fd);
	}
	if (got > 0)
		out->len += (size_t)got;
	if (is_visible && got != file.st_size) {
		buf_add(out, &file.st_size, sizeof(file.st_size));
		buf_add(out, &file.st_mtim, sizeof(file.st_mtim));
	}
	return is_visible;
}

static void add_file(struct scan *scan, const char *path)
{
	struct buf content = { 0 };
	struct buf text = { 0 };
	struct sha256 digest;

	if (json_object_get(scan->files, path) || !read_content(path, &content))
		return;
	sha256(buf_slice(&content), &digest);
	hex_encode(sha256_slice(&digest), &text);
	json_object_set_new_nocheck(
		scan->files, path,
		FIELDS("setting", scan->setting, "digest", buf_slice(&text)));
	secret_fini(&content);
	buf_fini(&text);
}

static void add_entry(void *arg, const char *name)
{
	struct scan *scan = arg;
	struct buf path = { 0 };

	if (name[0] == '.' ||
	    (slice_has_prefix(slice_str(scan->setting), SLICE_LIT("sieve.")) &&
	     !slice_has_suffix(slice_str(name), SLICE_LIT(".sieve"))))
		return;
	buf_printf(&path, "%s/%s", scan->directory, name);
	add_file(scan, buf_cstr(&path));
	buf_fini(&path);
}

/* `path` may be NULL. */
static void add(json_t *files, const char *setting, const char *path)
{
	struct scan scan = { files, setting, path };
	struct disk *disk = io_disk();
	struct stat file;

	if (!path)
		return;
	/* Listing a file would log an error. Only root may see some files. */
	if (stat(path, &file) != 0 || !S_ISDIR(file.st_mode) ||
	    disk->list(disk, path, add_entry, &scan))
		add_file(&scan, path);
}

static void add_all(json_t *files, const char *setting,
		    const struct settings_texts *paths)
{
	for (unsigned i = 0; i < paths->count; i++)
		add(files, setting, paths->at[i]);
}

/* The node's own places, and what no reload reads. */
static bool is_never_read_again(const struct settings *settings,
				const void *member)
{
	return member == &settings->data || member == &settings->admin_socket ||
	       member == &settings->bodies ||
	       member == &settings->monitor_checks ||
	       member == &settings->bootstrap.secret_file;
}

json_t *named_files_read(const struct settings *settings)
{
	struct io_tls_pair pairs[IO_TLS_PAIRS_MAX];
	unsigned count = settings_tls_pairs(settings, pairs);
	json_t *files = json_object();

	for (unsigned i = 0; i < count; i++) {
		add(files, i == 0 ? "tls.certificate" : "tls.certificates",
		    pairs[i].cert_path);
		add(files, i == 0 ? "tls.key" : "tls.certificates",
		    pairs[i].key_path);
	}
	add_all(files, "sieve.before", &settings->sieve.before);
	add_all(files, "sieve.after", &settings->sieve.after);
	for (unsigned i = 0; i < settings->events.endpoints.count; i++)
		add(files, "events.endpoints",
		    settings->events.endpoints.at[i].secret_file);
	for (size_t i = 0; i < config_schema_count; i++) {
		const struct config_row *row = &config_schema[i];
		const void *member = config_member(settings, row);

		if (row->type == CONFIG_PATH &&
		    !is_never_read_again(settings, member))
			add(files, row->key, *(char *const *)member);
	}
	return files;
}

static void add_change(json_t *changes, const char *path, const json_t *file,
		       const char *change)
{
	field_append(changes,
		     FIELDS("setting", field_string(file, "setting"), "path",
			    slice_str(path), "change", change));
}

json_t *named_files_compare(json_t *before, json_t *now)
{
	json_t *changes = json_array();

	FIELD_EACH_KEY (now, it) {
		const char *path = json_object_iter_key(it);
		const json_t *file = json_object_iter_value(it);
		const json_t *old = json_object_get(before, path);

		if (!old)
			add_change(changes, path, file, "added");
		else if (!field_is(old, "digest", field_string(file, "digest")))
			add_change(changes, path, file, "changed");
	}
	FIELD_EACH_KEY (before, it) {
		const char *path = json_object_iter_key(it);

		if (!json_object_get(now, path))
			add_change(changes, path, json_object_iter_value(it),
				   "removed");
	}
	return changes;
}

void named_files_doubt(json_t *now, const json_t *changes)
{
	const json_t *change;

	FIELD_EACH (changes, change)
		field_set(now, field_string(change, "path"),
			  FIELDS("setting", field_string(change, "setting"),
				 "digest", ""));
}
