/*
 * The layouts of Sieve scripts (script_files.h).
 *
 * The scripts are the files of one directory. A marker in it or beside it is a
 * link to the active one, or is itself the active script. The tree may be a
 * copy, in which an absolute link leads nowhere and only its last name counts.
 */
#include "cmd/scripts/script_files.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cmd/ctl_printable.h"
#include "cmd/scripts/ctl_sieve.h"

/* Dovecot gives this name to an active script that is not in the directory. */
#define UNNAMED "dovecot.orig"

struct search {
	struct script_files *files;
	const char *directory; /* of the scripts */
	const char *home; /* the user's own directory around it; or the same */
	bool compiled;    /* it has bytecode of Cyrus */
};

typedef void entry_fn(struct search *search, const char *path);

static void fail(struct search *search, const char *path, const char *why)
{
	(void)tell("%s: %s", path, why);
	search->files->failed = true;
}

/* ---- files ---- */

static const char *join(struct search *search, const char *directory,
			const char *name)
{
	return arena_printf(&search->files->arena, "%s/%s", directory, name);
}

static const char *base_name(const char *path)
{
	const char *slash = strrchr(path, '/');

	return slash ? slash + 1 : path;
}

/* The base name without the suffix; empty if it has another one. */
static struct slice stem_of(const char *path, const char *suffix)
{
	struct slice name = slice_str(base_name(path));

	return slice_has_suffix(name, slice_str(suffix))
		       ? slice_first(name, name.len - strlen(suffix))
		       : SLICE_NONE;
}

static struct slice script_name(const char *path)
{
	struct slice name = stem_of(path, ".sieve");

	return name.len > 0 ? name : stem_of(path, ".script");
}

static bool is_a(const char *path, mode_t type)
{
	struct stat file;

	return (type == S_IFLNK ? lstat(path, &file) : stat(path, &file)) ==
		       0 &&
	       (file.st_mode & S_IFMT) == type;
}

static bool same_text(const char *a, const char *b)
{
	struct buf one = { 0 };
	struct buf other = { 0 };
	bool same = ctl_sieve_read(a, &one) && ctl_sieve_read(b, &other) &&
		    slice_eq(buf_slice(&one), buf_slice(&other));

	buf_fini(&one);
	buf_fini(&other);
	return same;
}

static void each_entry(struct search *search, const char *path, entry_fn *each)
{
	DIR *directory = opendir(path);
	const struct dirent *entry;

	if (!directory) {
		fail(search, path, strerror(errno));
		return;
	}
	while ((entry = readdir(directory)))
		each(search, join(search, path, entry->d_name));
	(void)closedir(directory);
}

/* ---- scripts ---- */

static struct script_file *find_name(const struct search *search,
				     struct slice name)
{
	struct script_file *file = search->files->first;

	while (file && !slice_eq(file->name, name))
		file = file->next;
	return file;
}

static struct script_file *find_text(const struct search *search,
				     const char *path)
{
	struct script_file *file = search->files->first;

	while (file && !same_text(file->path, path))
		file = file->next;
	return file;
}

/* Keeps the list sorted, and the names distinct. */
static struct script_file *add(struct search *search, struct slice name,
			       const char *path)
{
	struct arena *arena = &search->files->arena;
	struct script_file **place = &search->files->first;
	struct script_file *file = ARENA_NEW(arena, struct script_file);

	file->name = name;
	for (unsigned n = 2; find_name(search, file->name); n++)
		file->name = slice_str(
			arena_printf(arena, "%.*s.%u", SLICE_FMT(name), n));
	while (*place && slice_cmp((*place)->name, file->name) < 0)
		place = &(*place)->next;
	file->path = path;
	file->next = *place;
	*place = file;
	return file;
}

/* The script of the directory that a link means; NULL if it is none. */
static struct script_file *link_target(struct search *search, const char *path)
{
	char target[PATH_MAX] = "";
	struct script_file *file;

	if (readlink(path, target, sizeof(target) - 1) < 0)
		return NULL;
	if (stem_of(target, ".bc").len > 0)
		return find_name(search, stem_of(target, ".bc"));
	file = find_name(search, script_name(target));
	return file && (!is_a(path, S_IFREG) || same_text(file->path, path))
		       ? file
		       : NULL;
}

static bool is_script(const char *path)
{
	return script_name(path).len > 0 &&
	       strcmp(base_name(path), ".dovecot.sieve") != 0 &&
	       is_a(path, S_IFREG);
}

static void add_file(struct search *search, const char *path)
{
	search->compiled |= stem_of(path, ".bc").len > 0;
	if (is_a(path, S_IFLNK) || script_name(path).len == 0)
		return;
	if (access(path, R_OK) != 0)
		fail(search, path, strerror(errno));
	else if (is_script(path))
		add(search, script_name(path), path);
}

/* A link out of the directory is a script of its own. */
static void add_link(struct search *search, const char *path)
{
	if (!is_a(path, S_IFLNK) || script_name(path).len == 0 ||
	    link_target(search, path))
		return;
	if (is_script(path))
		add(search, script_name(path), path);
	else if (!is_a(path, S_IFREG))
		fail(search, path, "the link leads to no script");
}

/* Scripts may include a script by the name of a link that is no marker. */
static void add_second_name(struct search *search, const char *path)
{
	const struct script_file *target = link_target(search, path);
	struct slice name = script_name(path);

	if (target && target != search->files->active && name.len > 0 &&
	    !find_name(search, name))
		add(search, name, target->path);
}

/* ---- the active one ---- */

/* False: there is no such marker. */
static bool try_marker(struct search *search, const char *path)
{
	struct script_file *file = link_target(search, path);
	bool is_text = is_a(path, S_IFREG) &&
		       strcmp(base_name(path), "defaultbc") != 0;

	if (is_a(path, S_IFDIR) ||
	    (!is_a(path, S_IFLNK) && !is_a(path, S_IFREG)))
		return false;
	if (!file && is_text)
		file = find_text(search, path);
	if (!file && is_text)
		file = add(search, SLICE_LIT(UNNAMED), path);
	if (!file)
		fail(search, path,
		     "it marks the active script, whose source is not found");
	search->files->active = file;
	return true;
}

/* Dovecot lets a site give the link any name. */
static void try_link(struct search *search, const char *path)
{
	const struct script_file *file = link_target(search, path);
	struct script_files *files = search->files;

	if (!file || files->failed || strcmp(file->path, path) == 0)
		return;
	if (files->active && files->active != file) {
		fail(search, path,
		     "another link points to another script; choose the active "
		     "one with `murderctl sieve activate`");
		file = NULL;
	}
	files->active = file;
}

static void find_active(struct search *search)
{
	static const char *const names[] = { ".dovecot.sieve", "defaultbc",
					     "dovecot.sieve",  ".sieve",
					     "sieve",          "active.sieve",
					     ".active.sieve" };
	const char *directory = search->directory;
	const char *parent =
		arena_dup(&search->files->arena, directory,
			  (size_t)(base_name(directory) - directory));
	bool has_home = search->home != directory;

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		const char *inner = join(search, directory, names[i]);

		/* A plain dovecot.sieve may be just one of the scripts. */
		if ((is_a(inner, S_IFLNK) || !is_script(inner)) &&
		    try_marker(search, inner))
			return;
		if (has_home &&
		    try_marker(search, join(search, parent, names[i])))
			return;
		if (has_home &&
		    try_marker(search, join(search, search->home, names[i])))
			return;
	}
	if (try_marker(search, join(search, parent, ".dovecot.sieve")) ||
	    try_marker(search, arena_printf(&search->files->arena, "%s.sieve",
					    directory)))
		return;
	each_entry(search, directory, try_link);
	if (has_home)
		each_entry(search, search->home, try_link);
	if (!search->files->active && !search->files->failed)
		search->files->active = find_name(search, SLICE_LIT("dovecot"));
}

/* ---- the whole ---- */

/* `path` is absolute, and has no "." or "..". */
static void find_directories(struct search *search, const char *path)
{
	static const char *const names[] = { "sieve/scripts", "sieve",
					     ".sieve",        "Maildir/sieve",
					     "scripts",       ".imap/.sieve" };

	search->directory = search->home = path;
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (is_a(join(search, path, names[i]), S_IFDIR)) {
			search->directory = join(search, path, names[i]);
			return;
		}
	}
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		if (strcmp(base_name(path), names[i]) == 0)
			search->home = join(search, path, "..");
	}
}

static void warn_if_left(struct search *search, const char *path)
{
	if (is_script(path) && !find_text(search, path))
		(void)tell("warning: %s: not imported, because it is neither "
			   "active nor in the directory of scripts",
			   path);
}

void script_files_find(const char *path, struct script_files *files_r)
{
	struct search search = { .files = files_r };
	char real[PATH_MAX];

	*files_r = (struct script_files){ .first = NULL };
	if (!realpath(path, real)) {
		fail(&search, path, strerror(errno));
		return;
	}
	path = arena_printf(&files_r->arena, "%s", real);
	if (is_a(path, S_IFREG)) {
		files_r->active = add(&search,
				      is_script(path) ? script_name(path)
						      : SLICE_LIT(UNNAMED),
				      path);
		return;
	}
	find_directories(&search, path);
	each_entry(&search, search.directory, add_file);
	each_entry(&search, search.directory, add_link);
	if (search.compiled && !files_r->first) {
		fail(&search, path,
		     "it has only compiled scripts; since Cyrus 3.6 the "
		     "sources are in the directory of the user's mailbox "
		     "#sieve");
		return;
	}
	find_active(&search);
	each_entry(&search, search.directory, add_second_name);
	if (search.directory != path)
		each_entry(&search, search.home, warn_if_left);
	if (files_r->first && !files_r->active && !files_r->failed)
		(void)tell("warning: %s: no script is marked as active; if one "
			   "was, run `murderctl sieve activate`",
			   path);
}
