/*
 * Restores lost bodies from an export (salvage.h). Their messages still exist,
 * so an import would leave them out.
 *
 *   list the hashes that each group lacks -> if there are any, hash each file
 */
#include <inttypes.h>
#include <sys/stat.h>

#include "backup/files.h"
#include "cmd/backup/restore/restore_bodies.h"
#include "cmd/salvage/salvage.h"
#include "mail/strip.h"

struct lost_bodies {
	struct ctl *ctl;
	bool dry;
	json_t *lost; /* by hash: an array of groups */
	uint64_t restored;
	bool failed;
};

static enum err note_lost(void *arg, json_int_t group, json_t *message)
{
	struct lost_bodies *search = arg;
	const char *hash = field_string(message, "hash");
	json_t *groups = json_object_get(search->lost, hash);
	size_t count = json_array_size(groups);

	if (!groups)
		json_object_set_new(search->lost, hash, groups = json_array());
	if (count == 0 ||
	    json_integer_value(json_array_get(groups, count - 1)) != group)
		json_array_append_new(groups, json_integer(group));
	return ERR_NONE;
}

static bool write_body(struct request_input *input)
{
	request_input_add(input, *(const struct slice *)input->arg);
	return true;
}

static void offer(struct lost_bodies *search, struct slice body)
{
	struct request_input input = { .write = write_body, .arg = &body };
	struct sha256 digest;
	json_t *group;
	json_t *hash;

	sha256(body, &digest);
	hash = field_of_hash(&digest);
	FIELD_EACH (json_object_get(search->lost, json_string_value(hash)),
		    group) {
		if (!search->dry &&
		    request_with(search->ctl, "restore.body",
				 FIELDS("group", json_incref(group), "hash",
					json_incref(hash), "size", body.len),
				 &input, NULL))
			search->failed = true;
		else
			search->restored++;
	}
	json_object_del(search->lost, json_string_value(hash));
	json_decref(hash);
}

/* A Maildir has LF where the cluster has CRLF. */
static void offer_file(struct lost_bodies *search, const char *path,
		       size_t size)
{
	struct mail_strip strip = { 0 };
	struct buf stored = { 0 };
	struct buf file = { 0 };

	if (file_read(path, size, &file)) {
		offer(search, buf_slice(&file));
		mail_strip_feed(&strip, buf_slice(&file), &stored);
		if (strip.added > 0)
			offer(search, buf_slice(&stored));
	} else {
		search->failed = !tell_errno("read", path);
	}
	buf_fini(&stored);
	buf_fini(&file);
}

static void search_folder(struct lost_bodies *search, const char *folder)
{
	json_t *names = directory_list(folder, "");
	struct buf path = { 0 };
	const json_t *name;
	struct stat file;

	search->failed |= !names;
	FIELD_EACH (names, name) {
		if (search->failed || json_object_size(search->lost) == 0)
			break;
		buf_clear(&path);
		buf_printf(&path, "%s/%s", folder, json_string_value(name));
		ctl_draw_progress(search->ctl, 0, 0, "looking for lost bodies");
		if (lstat(buf_cstr(&path), &file) != 0)
			search->failed = !tell_errno("read", buf_cstr(&path));
		else if (S_ISDIR(file.st_mode))
			search_folder(search, buf_cstr(&path));
		else if (S_ISREG(file.st_mode))
			offer_file(search, buf_cstr(&path),
				   (size_t)file.st_size);
	}
	buf_fini(&path);
	json_decref(names);
}

bool salvage_restore_bodies(struct ctl *ctl, const char *top, bool dry)
{
	struct lost_bodies search = { .ctl = ctl,
				      .dry = dry,
				      .lost = json_object() };

	search.failed =
		absent_bodies_each(ctl, true, note_lost, &search) != ERR_NONE;
	search_folder(&search, top);
	ctl_end_progress(ctl);
	if (search.restored > 0)
		(void)tell("%s %" PRIu64 " lost message bodies",
			   dry ? "would restore" : "restored", search.restored);
	json_decref(search.lost);
	return !search.failed;
}
