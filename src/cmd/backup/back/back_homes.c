/*
 * Where each account goes below the target, and who owns its files.
 */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/text/letter_case.h"
#include "cmd/backup/back/back.h"
#include "formats/home_list.h"

#define DEFAULT_HOME "%d/%n"
#define DEFAULT_PUBLIC "public"
#define OVERLAP \
	"its directory overlaps with that of %s; see --home and --public"

static const char *option(const struct back *back, enum ctl_option_id id,
			  const char *otherwise)
{
	return back->line->options[id] ? back->line->options[id] : otherwise;
}

/* Drops empty components and ".". NULL: the path has "..". */
static const char *normalize(struct arena *arena, struct slice path)
{
	struct buf out = { 0 };
	const char *result;
	bool leaves = false;

	while (path.len > 0) {
		struct slice name = slice_cut(&path, '/');

		leaves |= slice_eq(name, SLICE_LIT(".."));
		if (name.len > 0 && !slice_eq(name, SLICE_LIT(".")))
			buf_printf(&out, "%s%.*s", out.len ? "/" : "",
				   SLICE_FMT(name));
	}
	result = leaves ? NULL : arena_printf(arena, "%s", buf_cstr(&out));
	buf_fini(&out);
	return result;
}

/* ---- templates ---- */

static size_t take_number(const char **at)
{
	size_t number = 0;

	for (; **at >= '0' && **at <= '9' && number < PATH_MAX; ++*at)
		number = number * 10 + (size_t)(**at - '0');
	return number;
}

/* As in Dovecot: %[OFFSET.][WIDTH][L]LETTER. `at` is after the '%'. */
static bool add_variable(const char **at, struct slice user, struct buf *out)
{
	struct slice domain = user;
	struct slice local = slice_cut(&domain, '@');
	size_t width = take_number(at);
	size_t offset = 0;
	struct slice value;
	bool is_lower;

	if (**at == '.') {
		++*at;
		offset = width;
		width = take_number(at);
	}
	is_lower = **at == 'L';
	*at += is_lower;
	if (**at != 'u' && **at != 'n' && **at != 'd')
		return false;
	value = **at == 'u' ? user : **at == 'n' ? local : domain;
	value = slice_from(value, offset < value.len ? offset : value.len);
	if (width > 0)
		value = slice_first(value, width);
	for (size_t i = 0; i < value.len; i++) {
		uint8_t byte = value.data[i];

		buf_add_octet(out, is_lower && byte >= 'A' && byte <= 'Z'
					   ? (uint8_t)(byte - 'A' + 'a')
					   : byte);
	}
	return true;
}

static bool expand(const char *template, struct slice user, struct buf *out)
{
	for (const char *at = template; *at; at++)
		if (*at != '%' || *++at == '%')
			buf_add_octet(out, (uint8_t)*at);
		else if (!add_variable(&at, user, out))
			return false;
	return true;
}

static bool check_template(const char *name, const char *template)
{
	struct buf sample = { 0 };
	bool good = template[0] != '/' && !strstr(template, "..") &&
		    expand(template, SLICE_LIT("a@b"), &sample);

	buf_fini(&sample);
	return good || tell("--%s must be a relative path without \"..\"; its "
			    "variables are %%u, %%n and %%d",
			    name);
}

static void set_from_template(struct back *back, struct back_account *account,
			      const char *template, const char *user)
{
	struct buf path = { 0 };

	if (!strchr(user, '/') && expand(template, slice_str(user), &path))
		account->home = normalize(&back->arena, buf_slice(&path));
	if (!account->home || (account->user && !*account->home)) {
		account->home = NULL;
		account->why_no_home = "the name cannot be part of a path; "
				       "give a home with --homes";
	}
	buf_fini(&path);
}

static void set_public(struct back *back, struct back_account *account)
{
	const char *template = option(back, OPT_PUBLIC, DEFAULT_PUBLIC);

	if (!strchr(template, '%'))
		template = arena_printf(&back->arena, "%s/%%d", template);
	set_from_template(back, account, template,
			  arena_printf(&back->arena, "@%s", account->domain));
}

/* ---- owners ---- */

/* An empty name leaves the id as it is. */
static bool find_ids(const char *user, const char *group,
		     struct export_owner *owner)
{
	const struct passwd *account = NULL;
	const struct group *entry;
	uint64_t number;

	if (slice_to_u64(slice_str(user), UINT32_MAX - 1, &number)) {
		owner->uid = (uid_t)number;
	} else if (*user && (account = getpwnam(user)) != NULL) {
		*owner = (struct export_owner){ account->pw_uid,
						account->pw_gid };
	} else if (*user) {
		return tell("this machine has no user \"%s\" to own the files",
			    user);
	}
	if (slice_to_u64(slice_str(group), UINT32_MAX - 1, &number))
		owner->gid = (gid_t)number;
	else if (*group && (entry = getgrnam(group)) != NULL)
		owner->gid = entry->gr_gid;
	else if (*group)
		return tell("this machine has no group \"%s\" to own the files",
			    group);
	return true;
}

static const char *keep(struct back *back, struct slice text)
{
	return text.len ? arena_dup(&back->arena, text.data, text.len) : "";
}

/* ---- the list of homes ---- */

static const char *key_of(struct back *back, struct slice user)
{
	struct buf folded = { 0 };
	const char *key;

	letter_case_fold(user, &folded);
	key = keep(back, buf_slice(&folded));
	buf_fini(&folded);
	return key;
}

/* User -> [home, uid, gid], or NULL. */
static json_t *read_homes(struct back *back, const char *path)
{
	json_t *homes = json_object();
	struct home_entry entry;
	struct buf bytes = { 0 };
	struct text_fault unread;
	const char *why = ctl_read_user_file(path, &bytes, &unread);
	struct slice text = buf_slice(&bytes);
	enum err err = why ? ERR_IO : ERR_NONE;

	while (!err && !(err = home_list_next(&text, &entry)))
		json_object_set_new_nocheck(
			homes, key_of(back, entry.user),
			json_pack("[o, o, o]",
				  json_string_nocheck(keep(back, entry.home)),
				  json_string_nocheck(keep(back, entry.uid)),
				  json_string_nocheck(keep(back, entry.gid))));
	if (why)
		(void)tell("cannot read %s: %s", path, why);
	else if (err != ERR_END)
		(void)tell("%s: \"%s\" has no home; expected the output of "
			   "`doveadm user -u`, or lines with a user and a home",
			   path, keep(back, entry.user));
	buf_fini(&bytes);
	if (err == ERR_END)
		return homes;
	json_decref(homes);
	return NULL;
}

static const char *column(const json_t *entry, size_t number)
{
	return json_string_value(json_array_get(entry, number));
}

static bool set_from_list(struct back *back, struct back_account *account,
			  const json_t *homes, const char *root)
{
	const json_t *entry =
		json_object_get(homes, key_of(back, slice_str(account->user)));
	size_t len = strlen(root);
	const char *home;

	account->why_no_home = "the file of --homes does not list this user";
	if (!entry)
		return true;
	home = normalize(&back->arena, slice_str(column(entry, 0)));
	if (home && column(entry, 0)[0] == '/' && len > 0)
		home = strncmp(home, root, len) == 0 && home[len] == '/'
			       ? home + len + 1
			       : NULL;
	account->home = home && *home ? home : NULL;
	account->why_no_home = arena_printf(
		&back->arena, "the home %s is not below /%s; see --home-root",
		column(entry, 0), root);
	return back->line->options[OPT_OWNER] ||
	       find_ids(column(entry, 1), column(entry, 2), &account->owner);
}

/* ---- all accounts ---- */

static void refuse_pair(struct back *back, struct back_account *one,
			struct back_account *other)
{
	one->why_no_home = arena_printf(&back->arena, OVERLAP, other->label);
	other->why_no_home = arena_printf(&back->arena, OVERLAP, one->label);
	one->has_failed = other->has_failed = true;
}

/* Only the public folders of domains may lie within the other public ones. */
static void refuse_overlaps(struct back *back)
{
	json_t *taken = json_object();

	for (size_t i = 0; i < back->count; i++)
		if (back->accounts[i].home)
			json_object_set_new_nocheck(taken,
						    back->accounts[i].home,
						    field_of_number(i));
	for (size_t i = 0; i < back->count; i++) {
		struct back_account *account = &back->accounts[i];
		size_t len = account->home ? strlen(account->home) : 0;

		for (size_t end = 0; account->home && end <= len; end++) {
			const json_t *found =
				end == 0 || end == len ||
						account->home[end] == '/'
					? json_object_getn(taken, account->home,
							   end)
					: NULL;
			struct back_account *other =
				&back->accounts[json_integer_value(found)];

			if (found && other != account &&
			    (account->user || other->user || end == len))
				refuse_pair(back, account, other);
		}
	}
	json_decref(taken);
	for (size_t i = 0; i < back->count; i++)
		if (back->accounts[i].has_failed) {
			back->accounts[i].has_failed = false;
			back->accounts[i].home = NULL;
		}
}

static const char *home_root(struct back *back)
{
	const char *root = option(back, OPT_HOME_ROOT, back->top.path);
	char path[PATH_MAX];

	if (root[0] != '/' && realpath(root, path))
		root = path;
	root = normalize(&back->arena, slice_str(root));
	return root ? root : "..";
}

bool back_assign_homes(struct back *back)
{
	const char *path = back->line->options[OPT_HOMES];
	json_t *homes = path ? read_homes(back, path) : NULL;
	const char *root = home_root(back);
	bool good = !path || homes;

	for (size_t i = 0; good && i < back->count; i++) {
		struct back_account *account = &back->accounts[i];

		account->owner = back->top.owner;
		if (!account->user)
			set_public(back, account);
		else if (homes)
			good = set_from_list(back, account, homes, root);
		else
			set_from_template(back, account,
					  option(back, OPT_HOME, DEFAULT_HOME),
					  account->user);
	}
	json_decref(homes);
	refuse_overlaps(back);
	return good;
}

/* ---- the target ---- */

static bool take_path(struct back *back, enum ctl_option_id id,
		      const char *otherwise, const char **path_r)
{
	const char *typed = option(back, id, otherwise);

	if (slice_has_prefix(slice_str(typed), SLICE_LIT("~/")))
		typed += 2;
	*path_r = normalize(&back->arena, slice_str(typed));
	return (*path_r && typed[0] != '/' && !strchr(typed, '%') &&
		(**path_r || id == OPT_MAILDIR)) ||
	       tell("--%s must be a path within a home, without variables",
		    ctl_options[id].name);
}

static bool take_options(struct back *back)
{
	if (back->line->options[OPT_HOME] && back->line->options[OPT_HOMES])
		return tell("give either --home or --homes, not both");
	return check_template("home", option(back, OPT_HOME, DEFAULT_HOME)) &&
	       check_template("public",
			      option(back, OPT_PUBLIC, DEFAULT_PUBLIC)) &&
	       take_path(back, OPT_MAILDIR, "Maildir", &back->maildir) &&
	       take_path(back, OPT_SIEVE_DIR, "sieve", &back->sieve_dir) &&
	       take_path(back, OPT_SIEVE_ACTIVE, ".dovecot.sieve",
			 &back->sieve_active);
}

enum ctl_status back_open_target(struct back *back)
{
	struct slice group = slice_str(option(back, OPT_OWNER, ""));
	const char *user = keep(back, slice_cut(&group, ':'));
	struct export_owner owner = EXPORT_OWNER_SELF;
	const char *path = back->line->args[0];
	struct stat info;
	bool is_new;

	if (!take_options(back) || !find_ids(user, keep(back, group), &owner))
		return CTL_USAGE;
	is_new = mkdir(path, 0711) == 0;
	if ((!is_new && errno != EEXIST && !tell_errno("create", path)) ||
	    !export_dir_open(path, owner, &back->top))
		return CTL_NOT_DONE;
	if ((is_new && fchown(back->top.fd, owner.uid, owner.gid) != 0) ||
	    fstat(back->top.fd, &info) != 0) {
		(void)tell_errno("set the owner of", path);
		return CTL_NOT_DONE;
	}
	if (!*user && info.st_uid != geteuid())
		back->top.owner =
			(struct export_owner){ info.st_uid, info.st_gid };
	/* NFS cannot lock a directory. */
	if (flock(back->top.fd, LOCK_EX | LOCK_NB) != 0 &&
	    errno == EWOULDBLOCK) {
		(void)tell("another `migrate back` is writing to %s", path);
		return CTL_NOT_DONE;
	}
	return CTL_DONE;
}

bool back_enter_home(struct back_pass *pass, enum export_enter how)
{
	const struct back_account *account = pass->account;
	const char *slash = account->home ? strrchr(account->home, '/') : NULL;
	size_t len = slash ? (size_t)(slash - account->home) : 0;
	struct export_dir parent;
	bool good;

	if (!account->home)
		return tell("%s: %s", account->label, account->why_no_home);
	good = export_dir_enter(
		&pass->back->top, slice_of(account->home, len),
		how == EXPORT_CREATE ? EXPORT_CREATE_PARENT : how, &parent);
	parent.owner = account->owner;
	good = good &&
	       export_dir_enter(&parent, slice_str(account->home + len), how,
				&pass->home) &&
	       export_dir_enter(
		       &pass->home,
		       slice_str(account->user ? pass->back->maildir : ""), how,
		       &pass->maildir);
	export_dir_close(&parent);
	return good;
}

/* ---- the homes of earlier runs ---- */

/* In the target. It has a file for each home: the user, a tab and the path. */
#define HOMES_DIR SLICE_LIT(".murder-homes")

bool back_record_home(struct back_pass *pass)
{
	const struct back_account *account = pass->account;
	const char *text = arena_printf(&pass->arena, "%s\t%s", account->user,
					account->home);
	const char *name = arena_printf(&pass->arena, "%016" PRIx64,
					xxh3(slice_str(account->home)));
	struct export_dir dir;
	bool good = export_dir_enter(&pass->back->top, HOMES_DIR, EXPORT_CREATE,
				     &dir) &&
		    export_dir_put(&dir, name, slice_str(text), NULL);

	export_dir_close(&dir);
	return good;
}

static bool check_old_home(struct back *back, const char *user,
			   const char *home)
{
	struct back_account account = { .user = user, .home = home };
	struct back_pass pass = { .back = back, .account = &account };
	bool good = back_enter_home(&pass, EXPORT_IF_EXISTS);

	if (good && export_dir_has(&pass.maildir, BACK_STATE) &&
	    !export_dir_has(&pass.maildir, BACK_SERVED))
		good = tell("%s was written for %s, who has since been renamed "
			    "or removed; Dovecot would give it to the next "
			    "user of that name, so move it away",
			    pass.home.path, user);
	back_pass_fini(&pass);
	return good;
}

/* The names of the users who have mailboxes, as keys. */
static json_t *present_users(const struct back *back)
{
	json_t *users = json_object();

	for (size_t i = 0; i < back->count; i++)
		if (back->accounts[i].user &&
		    back->accounts[i].place != BACK_NO_MAIL)
			field_set(users, back->accounts[i].user, json_true());
	return users;
}

bool back_check_old_homes(struct back *back)
{
	json_t *present = present_users(back);
	struct buf text = { 0 };
	struct export_dir dir;
	json_t *names =
		export_dir_enter(&back->top, HOMES_DIR, EXPORT_IF_EXISTS, &dir)
			? export_dir_list(&dir)
			: NULL;
	bool good = names != NULL;

	FIELD_EACH_KEY (names, it) {
		const char *user;
		const char *home;
		struct slice rest;

		buf_clear(&text);
		good &= export_dir_read(&dir, json_object_iter_key(it), &text);
		rest = buf_slice(&text);
		user = keep(back, slice_cut(&rest, '\t'));
		home = normalize(&back->arena, rest);
		if (home && *home && !json_object_get(present, user))
			good &= check_old_home(back, user, home);
	}
	export_dir_close(&dir);
	buf_fini(&text);
	json_decref(names);
	json_decref(present);
	return good;
}
