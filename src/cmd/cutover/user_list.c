/*
 * The users of a move. IMAP cannot list them, so they come from --users or the
 * account source, together with all whom the cluster knows to be unmoved.
 */
#include <stdio.h>
#include <sys/stat.h>

#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "cmd/cutover/cutover.h"
#include "io/clock.h"
#include "server/admin/backends/admin_cutover.h"

#define LIST_AGE_MAX_S 3600 /* of --users, if no source lists all users */
#define LIST_SYSTEM_USERS \
	"getent passwd | awk -F: '$3 >= 1000 && $3 != 65534 { print $1 }'"
#define RECORDS_PER_PROGRESS 1000
#define USER_NAME_MAX 255 /* bytes */

/* ---- --users ---- */

/* Returns 0, or the number of the first line that is no name. */
static size_t parse_names(struct slice text, json_t *names)
{
	for (size_t number = 1; text.len > 0; number++) {
		struct slice name = slice_trim(slice_cut(&text, '\n'));

		if (name.len > USER_NAME_MAX || !utf8_valid(name) ||
		    printable_span(name) < name.len)
			return number;
		if (name.len > 0)
			field_append(names, name);
	}
	return 0;
}

static bool is_outdated(const char *path)
{
	int64_t now_s = (int64_t)(clock_wall_ms(io_clock()) / 1000);
	struct stat status;

	return strcmp(path, "-") != 0 && stat(path, &status) == 0 &&
	       now_s - status.st_mtime > LIST_AGE_MAX_S;
}

bool cutover_read_users(struct cutover *run)
{
	const char *path = cutover_option(run, OPT_CUTOVER_USERS);
	struct buf text = { 0 };
	struct text_fault unread;
	const char *why;
	size_t bad_line;

	if (!path)
		return true;
	run->given = json_array();
	run->is_given_outdated = is_outdated(path);
	why = ctl_read_user_file(path, &text, &unread);
	bad_line = why ? 0 : parse_names(buf_slice(&text), run->given);
	if (bad_line > 0)
		why = arena_printf(&run->arena, "line %zu is not a user's name",
				   bad_line);
	else if (!why && json_array_size(run->given) == 0)
		why = "it lists no user; check the command that made it";
	if (why)
		(void)tell("--users %s: %s", path, why);
	buf_fini(&text);
	return !why;
}

/* ---- places ---- */

bool cutover_locate(struct cutover *run, const json_t *names, bool shared,
		    json_t *places)
{
	size_t count = json_array_size(names);

	for (size_t at = 0; at < count; at += CUTOVER_LOCATE_MAX) {
		json_t *part = json_array();
		const json_t *items;
		const json_t *item;
		json_t *result;

		for (size_t i = at; i < count && i < at + CUTOVER_LOCATE_MAX;
		     i++)
			json_array_append(part, json_array_get(names, i));
		result = cutover_request(
			run, "cutover.locate",
			FIELDS("names", part, "shared", shared));
		if (!result)
			return false;
		items = json_object_get(result, "items");
		FIELD_EACH (items, item) {
			json_t *backend =
				json_object_get(item, "default_backend");

			json_object_set(places, ctl_text(item, "name"),
					json_object_get(item, "place"));
			if (backend)
				json_object_set(run->unrecorded,
						ctl_text(item, "name"),
						backend);
		}
		json_decref(result);
	}
	return true;
}

json_t *cutover_names_at(json_t *places, const char *one, const char *other)
{
	json_t *names = json_array();

	FIELD_EACH_KEY (places, it) {
		const char *name = json_object_iter_key(it);

		if (field_is(places, name, one) ||
		    field_is(places, name, other))
			field_append(names, name);
	}
	return names;
}

/* ---- the list ---- */

bool cutover_has_default_backend(const struct cutover *run)
{
	const json_t *backend;

	FIELD_EACH (run->backends, backend)
		if (field_flag(backend, "default"))
			return true;
	return false;
}

/* Returns NULL, or why the source gives no list. */
static const char *add_source_users(struct cutover *run, json_t *names)
{
	const json_t *users;
	const json_t *user;
	json_t *result;
	bool is_empty;

	if (!field_flag(cutover_settings(run), "has_source"))
		return "the cluster has no account source";
	result = cutover_request(run, "source.users", NULL);
	if (!result)
		return run->error;
	users = json_object_get(result, "users");
	FIELD_EACH (users, user)
		field_append(names, ctl_text(user, "name"));
	is_empty = json_array_size(users) == 0;
	json_decref(result);
	return is_empty ? "the account source lists no user" : NULL;
}

static bool add_known_users(struct cutover *run, json_t *names)
{
	json_t *result = cutover_request(run, "migrate.candidates",
					 FIELDS("local", "yes"));
	const json_t *trees = json_object_get(result, "trees");
	const json_t *tree;

	FIELD_EACH (trees, tree)
		field_append(field_flag(tree, "shared") ? run->located : names,
			     ctl_text(tree, "name"));
	json_decref(result);
	return result != NULL;
}

/* Returns NULL, or why the source's list lacks users. */
static const char *why_partial(const json_t *settings)
{
	if (field_flag(settings, "omits_inactive"))
		return "sql.iterate_query leaves out inactive users";
	if (field_flag(settings, "filters_inactive"))
		return "ldap.filter leaves out inactive users, and Dovecot's "
		       "iterate_filter may do so too";
	return NULL;
}

static bool needs_newer_file(const struct cutover *run)
{
	const json_t *settings = cutover_settings(run);

	return run->is_given_outdated &&
	       (!field_flag(settings, "lists_users") || why_partial(settings));
}

/*
 * Returns NULL, or why users may be missing. --users lacks those who were
 * created later, so the end of the move also needs the source, or a new file.
 */
static const char *add_default_users(struct cutover *run, json_t *names)
{
	const json_t *settings = cutover_settings(run);

	if (!run->given) {
		const char *why = add_source_users(run, names);

		why = why ? why : why_partial(settings);
		if (!why && *ctl_text(settings, "selects"))
			cutover_warn(run,
				     "%s has a condition; if it leaves out "
				     "users who have mail, name all users with "
				     "--users",
				     ctl_text(settings, "selects"));
		return why;
	}
	if (!cutover_option(run, OPT_CUTOVER_FINISH))
		return NULL;
	if (needs_newer_file(run))
		return "the file of --users is more than an hour old";
	return field_flag(settings, "lists_users")
		       ? add_source_users(run, names)
		       : NULL;
}

/* Without a default backend, the cluster knows where each user lives. */
bool cutover_list_users(struct cutover *run)
{
	json_t *names;

	if (run->has_listed_users)
		return true;
	json_decref(run->users);
	json_decref(run->located);
	run->users = json_object();
	run->located = json_array();
	names = run->given ? json_copy(run->given) : json_array();
	run->unlisted = cutover_has_default_backend(run)
				? add_default_users(run, names)
				: NULL;
	run->has_listed_users = add_known_users(run, names) &&
				cutover_locate(run, names, false, run->users);
	json_decref(names);
	return run->has_listed_users;
}

/*
 * A name that is refused here is reported by its migration. Another run may
 * have moved a user since the list was made.
 */
void cutover_record_users(struct cutover *run)
{
	size_t count = json_object_size(run->unrecorded);
	size_t done = 0;

	FIELD_EACH_KEY (run->unrecorded, it) {
		const char *name = json_object_iter_key(it);

		(void)cutover_do(run, "user.set",
				 FIELDS("name", name, "backend",
					ctl_text(run->unrecorded, name),
					"only-unknown", "yes"));
		if (++done % RECORDS_PER_PROGRESS == 0)
			cutover_progress(run, "recorded %zu of %zu users", done,
					 count);
	}
	json_object_clear(run->unrecorded);
}

enum cutover_state cutover_ask_for_users(struct cutover *run)
{
	const json_t *settings = cutover_settings(run);

	run->next = "";
	if (run->given && !needs_newer_file(run)) {
		cutover_instruct(run, "Repair the account source, which may "
				      "have users whom --users lacks. Check it "
				      "with:");
		cutover_add_line(run, "murderctl source users");
	} else if (field_flag(settings, "omits_inactive")) {
		cutover_instruct(run,
				 "Remove the test of the user's state from "
				 "sql.iterate_query, so that inactive "
				 "users move too. Then, on each node:");
		cutover_add_line(run, "murderctl reload");
	} else {
		cutover_instruct(run, "List the old server's users, one on "
				      "each line, and copy the file here. On "
				      "Dovecot's machine:");
		cutover_add_line(run, "%s >users.txt",
				 field_flag(settings, "pam")
					 ? LIST_SYSTEM_USERS
					 : "doveadm user '*'");
		if (!run->given)
			run->next = "--users users.txt";
	}
	return cutover_say(run, CUTOVER_TO_DO, "the users are not known: %s",
			   run->unlisted);
}
