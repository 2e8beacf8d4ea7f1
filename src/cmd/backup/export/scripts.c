/*
 * A user's Sieve scripts as Pigeonhole stores them: NAME.sieve in one
 * directory, and a symbolic link to the active one.
 */
#include "cmd/backup/export/scripts.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/tell.h"
#include "server/admin/backup/fields.h"

#define WRITTEN "murder-scripts" /* the files that are ours, as JSON keys */
#define NEW_LINK "murder.link"
#define SUFFIX ".sieve"

struct scripts {
	struct script_export *job;
	struct export_dir dir;
	json_t *written;    /* before this pass */
	json_t *wanted;     /* file name -> record */
	const char *active; /* its file name; NULL: there is none */
};

static bool is_free(struct scripts *scripts, const char *file)
{
	const struct script_export *job = scripts->job;

	return !strchr(file, '/') && strlen(file) <= NAME_MAX &&
	       !json_object_get(scripts->wanted, file) &&
	       strcmp(job->link, arena_printf(scripts->job->arena, "%s/%s",
					      job->directory, file)) != 0;
}

static void add_script(struct scripts *scripts, json_t *record)
{
	struct script_export *job = scripts->job;
	const char *name = field_string(record, "name");
	const char *file = arena_printf(job->arena, "%s" SUFFIX, name);
	unsigned tries = 0;

	while (!is_free(scripts, file))
		file = arena_printf(job->arena, "renamed-%u" SUFFIX, ++tries);
	if (tries > 0)
		field_set(job->renamed, name,
			  json_sprintf("renamed-%u", tries));
	json_object_set_nocheck(scripts->wanted, file, record);
	if (field_flag(record, "active"))
		scripts->active = file;
}

static struct slice text_of(struct scripts *scripts, const json_t *record)
{
	struct slice text = field_text(record, "text", scripts->job->arena);

	return text.len > 0 ? text : SLICE_LIT("\n");
}

static bool refuse(const struct export_dir *dir, const char *file)
{
	return tell("%s/%s is a script that this command did not write, and is "
		    "left as it is; move it away",
		    dir->path, file);
}

static bool check_files(struct scripts *scripts)
{
	struct buf old = { 0 };
	bool good = true;

	FIELD_EACH_KEY (scripts->wanted, it) {
		const char *file = json_object_iter_key(it);

		if (!good || json_object_get(scripts->written, file))
			continue;
		buf_clear(&old);
		good = export_dir_read(&scripts->dir, file, &old) &&
		       (old.len == 0 ||
			slice_eq(
				buf_slice(&old),
				text_of(scripts, json_object_iter_value(it))) ||
			refuse(&scripts->dir, file));
	}
	buf_fini(&old);
	return good;
}

/* Stores the names of the wanted files, and those of `others`. */
static bool store_names(struct scripts *scripts, json_t *others)
{
	json_t *names = others ? json_copy(others) : json_object();
	struct buf text = { 0 };
	bool good;

	FIELD_EACH_KEY (scripts->wanted, it)
		field_set(names, json_object_iter_key(it), json_true());
	if (json_object_size(names) > 0)
		field_dump(names, &text);
	good = export_dir_put(&scripts->dir, WRITTEN, buf_slice(&text), NULL);
	buf_fini(&text);
	json_decref(names);
	return good;
}

static bool write_files(struct scripts *scripts)
{
	bool *changed = &scripts->job->changed;
	bool good =
		check_files(scripts) && store_names(scripts, scripts->written);

	FIELD_EACH_KEY (scripts->wanted, it)
		good = good &&
		       export_dir_put(
			       &scripts->dir, json_object_iter_key(it),
			       text_of(scripts, json_object_iter_value(it)),
			       changed);
	FIELD_EACH_KEY (scripts->written, it) {
		const char *file = json_object_iter_key(it);

		if (good && !strchr(file, '/') &&
		    slice_has_suffix(slice_str(file), SLICE_LIT(SUFFIX)) &&
		    !json_object_get(scripts->wanted, file))
			good = export_dir_put(&scripts->dir, file, SLICE_NONE,
					      changed);
	}
	return good && store_names(scripts, NULL);
}

/* ---- the active script ---- */

/* `target` is empty if no script is active. */
static bool put_link(struct script_export *job, const struct export_dir *dir,
		     const char *name, const char *target)
{
	char old[PATH_MAX];
	ssize_t len =
		dir->exists ? readlinkat(dir->fd, name, old, sizeof(old)) : 0;

	if (len < 0 && errno != ENOENT)
		return errno == EINVAL ? refuse(dir, name)
				       : export_dir_fail(dir, "read", name);
	if (slice_eq(slice_of(old, len > 0 ? (size_t)len : 0),
		     slice_str(target)))
		return true;
	job->changed = true;
	if (!*target)
		return export_dir_remove(dir, name);
	if (!export_dir_remove(dir, NEW_LINK))
		return false;
	if (symlinkat(target, dir->fd, NEW_LINK) != 0 ||
	    fchownat(dir->fd, NEW_LINK, dir->owner.uid, dir->owner.gid,
		     AT_SYMLINK_NOFOLLOW) != 0)
		return export_dir_fail(dir, "create", name);
	return export_dir_rename(dir, NEW_LINK, name);
}

static bool write_link(struct scripts *scripts)
{
	struct script_export *job = scripts->job;
	const char *path = job->link;
	const char *slash = strrchr(path, '/');
	struct slice parent =
		slice_of(path, slash ? (size_t)(slash - path) : 0);
	bool is_beside = slice_eq(parent, slice_str(job->directory));
	struct buf target = { 0 };
	struct export_dir dir;
	bool good;

	for (const char *at = path; scripts->active && !is_beside && *at; at++)
		if (*at == '/')
			buf_add_str(&target, "../");
	if (scripts->active && !is_beside)
		buf_printf(&target, "%s/", job->directory);
	if (scripts->active)
		buf_add_str(&target, scripts->active);
	good = export_dir_enter(job->home, parent,
				scripts->active ? EXPORT_CREATE
						: EXPORT_IF_EXISTS,
				&dir) &&
	       put_link(job, &dir, slash ? slash + 1 : path, buf_cstr(&target));
	export_dir_close(&dir);
	buf_fini(&target);
	return good;
}

bool export_scripts(struct script_export *job)
{
	struct scripts scripts = { .job = job, .wanted = json_object() };
	struct buf text = { 0 };
	json_t *record;
	bool good;

	job->renamed = json_object();
	FIELD_EACH (json_object_get(job->tree, "records"), record)
		if (field_is(record, "kind", "script"))
			add_script(&scripts, record);
	job->count = json_object_size(scripts.wanted);
	good = export_dir_enter(job->home, slice_str(job->directory),
				json_object_size(scripts.wanted) > 0
					? EXPORT_CREATE
					: EXPORT_IF_EXISTS,
				&scripts.dir) &&
	       export_dir_read(&scripts.dir, WRITTEN, &text);
	if (text.len > 0)
		scripts.written = field_parse(buf_slice(&text));
	good = good && write_files(&scripts) && write_link(&scripts);
	export_dir_close(&scripts.dir);
	json_decref(scripts.written);
	json_decref(scripts.wanted);
	buf_fini(&text);
	return good;
}
