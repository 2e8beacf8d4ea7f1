/*
 * The runners of murderctl's commands: each turns a parsed command line into
 * requests. Most commands use ctl_run_request.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/digest.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_time.h"
#include "server/admin/admin_command.h"

static bool has(const struct ctl_invocation *line, enum ctl_option_id id)
{
	return line->options[id] != NULL;
}

/* ---- the arguments of a request ---- */

/* A command that runs twice reads it only once. */
static bool add_password(json_t *args, const struct ctl_invocation *line)
{
	char password[CTL_PASSWORD_SIZE];
	/* Only a new password is typed twice, not the one for a master. */
	bool is_new = !json_object_get(args, "address") &&
		      !json_object_get(args, "user");
	bool ok;

	if (line->password && line->password->len > 0) {
		field_set(args, "password",
			  json_string(buf_cstr(line->password)));
		return true;
	}
	ok = ctl_read_password(password, is_new);
	if (ok && line->password)
		buf_add_str(line->password, password);
	if (ok && is_new &&
	    (password[0] == ' ' || password[strlen(password) - 1] == ' '))
		fputs("murderctl: warning: the password begins or ends with a "
		      "space, which is part of it\n",
		      stderr);
	if (ok)
		field_set(args, "password", json_string(password));
	secret_wipe(password, sizeof(password));
	return ok;
}

static bool add_hash(json_t *args)
{
	char hash[CTL_PASSWORD_SIZE];
	bool ok;

	if (isatty(STDIN_FILENO))
		fputs("Enter the hash as the password.\n", stderr);
	ok = ctl_read_password(hash, false);
	if (ok)
		field_set(args, "hash", json_string(hash));
	secret_wipe(hash, sizeof(hash));
	return ok;
}

static bool add_arg(json_t *args, const char *name, const char *text)
{
	json_t *value = json_string(text);

	if (!value) {
		fprintf(stderr, "murderctl: \"%s\" is not UTF-8\n", text);
		return false;
	}
	field_set(args, name, value);
	return true;
}

/* With --user the name is a folder's (server/admin/mailboxes/admin_folder.h).
 */
static bool add_user(json_t *args, const char *user)
{
	json_t *name = json_object_get(args, "name");

	if (name) {
		json_object_set(args, "folder", name);
		json_object_del(args, "name");
	}
	return add_arg(args, "user", user);
}

static bool add_args(json_t *args, const struct ctl_invocation *line)
{
	const struct ctl_command *command = line->command;

	for (int i = 0; i < line->count; i++)
		if (!add_arg(args, command->keys[i], line->args[i]))
			return false;
	for (int id = OPT_NONE + 1; id < OPT_COUNT; id++)
		if (line->options[id] && ctl_options[id].key &&
		    !add_arg(args, ctl_options[id].key, line->options[id]))
			return false;
	if (has(line, OPT_USER) && (command->flags & ADMIN_MAILBOX_NAMES))
		return add_user(args, line->options[OPT_USER]);
	return true;
}

/* On CTL_DONE the caller owns *args_r; otherwise the reason was printed. */
static enum ctl_status make_args(const struct ctl_invocation *line,
				 bool password, json_t **args_r)
{
	bool is_hash = has(line, OPT_HASH) || has(line, OPT_SCHEME);
	enum ctl_status status = CTL_DONE;

	if (is_hash && has(line, OPT_EXTERNAL)) {
		fputs("murderctl: --external takes no hash\n", stderr);
		return CTL_USAGE;
	}
	*args_r = json_object();
	if (!add_args(*args_r, line))
		status = CTL_USAGE;
	else if (password && !has(line, OPT_EXTERNAL) &&
		 !(is_hash ? add_hash(*args_r) : add_password(*args_r, line)))
		status = CTL_NOT_DONE;
	if (status != CTL_DONE)
		json_decref(*args_r);
	return status;
}

json_t *ctl_request_args(const struct ctl_invocation *line)
{
	json_t *args;

	return make_args(line, false, &args) == CTL_DONE ? args : NULL;
}

/* ---- one request, one result ---- */

void ctl_print_nothing(const json_t *result unused_arg)
{
}

static enum ctl_status call_and_print(struct ctl *ctl,
				      const struct ctl_command *command,
				      json_t *args, json_t **result_r)
{
	bool may_exist = json_object_get(args, "if-missing") != NULL;
	enum ctl_status status;

	if (command->listing)
		return ctl_list(ctl, command->name, args, command->listing,
				result_r);
	status = ctl_call(ctl, command->name, args, result_r);
	if (status != CTL_DONE || ctl->dry.sends_previews)
		return status;
	if (ctl->json) {
		ctl_print_json(*result_r);
	} else if (may_exist &&
		   json_is_false(json_object_get(*result_r, "changed"))) {
		fputs("murderctl: it exists already; nothing was changed\n",
		      stderr);
	} else {
		ctl_print_warning(*result_r);
		command->print(*result_r);
	}
	return CTL_DONE;
}

/* Takes over `args`. */
static enum ctl_status
send_request(struct ctl *ctl, const struct ctl_command *command, json_t *args)
{
	json_t *result;
	enum ctl_status status = call_and_print(ctl, command, args, &result);

	if (status != CTL_DONE)
		return status;
	if ((command->flags & ADMIN_READS) && !ctl_flush_output())
		status = CTL_NOT_DONE;
	json_decref(result);
	return status;
}

enum ctl_status ctl_run_request(struct ctl *ctl,
				const struct ctl_invocation *line)
{
	json_t *args;
	enum ctl_status status =
		make_args(line, line->command->password, &args);

	return status == CTL_DONE ? send_request(ctl, line->command, args)
				  : status;
}

/* The same, with --yes, the file of --ca, and --user with its password. */
enum ctl_status ctl_run_with_options(struct ctl *ctl,
				     const struct ctl_invocation *line)
{
	const char *user = line->options[OPT_USER];
	json_t *args;
	enum ctl_status status = make_args(line, false, &args);

	if (status != CTL_DONE)
		return status;
	if (!ctl_command_has_option(line->command, OPT_USER))
		user = NULL;
	if (has(line, OPT_YES))
		field_set(args, "yes", "yes");
	if ((has(line, OPT_CA) && !ctl_add_ca(args, line->options[OPT_CA])) ||
	    (user && !add_arg(args, "user", user)) ||
	    (user && *user && !add_password(args, line))) {
		json_decref(args);
		return CTL_NOT_DONE;
	}
	return send_request(ctl, line->command, args);
}

/* The first argument is "name"; the others are the array "users". */
enum ctl_status ctl_run_with_users(struct ctl *ctl,
				   const struct ctl_invocation *line)
{
	json_t *args = json_pack("{s:[]}", "users");
	json_t *users = json_object_get(args, "users");

	for (int i = line->count - 1; i >= 0; i--) {
		if (!add_arg(args, "name", line->args[i])) {
			json_decref(args);
			return CTL_USAGE;
		}
		if (i > 0)
			json_array_insert(users, 0,
					  json_object_get(args, "name"));
	}
	if (has(line, OPT_ALIAS_FORCE))
		field_set(args, "force", "yes");
	return send_request(ctl, line->command, args);
}

/* ---- commands that do more ---- */

/* `text` is the value of the option, or NULL. False: why was printed. */
static bool add_time(json_t *args, const char *option, const char *text)
{
	struct buf key = { 0 };
	uint64_t ms;

	if (!text)
		return true;
	if (!ctl_time_parse(text, &ms)) {
		fprintf(stderr, "murderctl: --%s takes " CTL_TIME_FORMS "\n",
			option);
		return false;
	}
	buf_printf(&key, "%s_ms", option);
	field_set(args, buf_cstr(&key), ms);
	buf_fini(&key);
	return true;
}

enum ctl_status ctl_run_unexpunge(struct ctl *ctl,
				  const struct ctl_invocation *line)
{
	const char *mailbox = line->options[OPT_MESSAGE_MAILBOX];
	json_t *args;

	/* An unset variable in a script must not select all mailboxes. */
	if (mailbox && !*mailbox) {
		fputs("murderctl: --mailbox needs a name\n", stderr);
		return CTL_USAGE;
	}
	args = ctl_request_args(line);
	if (!args || !add_time(args, "since", line->options[OPT_KEPT_SINCE]) ||
	    !add_time(args, "until", line->options[OPT_KEPT_UNTIL])) {
		json_decref(args);
		return CTL_USAGE;
	}
	if (mailbox && !has(line, OPT_ALL)) {
		json_object_set(args, has(line, OPT_USER) ? "folder" : "name",
				json_object_get(args, "mailbox"));
		json_object_del(args, "mailbox");
	}
	return send_request(ctl, line->command, args);
}

enum ctl_status ctl_run_deleted_entries(struct ctl *ctl,
					const struct ctl_invocation *line)
{
	const char *since = line->options[OPT_CALENDAR_SINCE];
	json_t *args = ctl_request_args(line);

	if (args &&
	    add_time(args, "since",
		     since ? since : line->options[OPT_ADDRESSBOOK_SINCE]))
		return send_request(ctl, line->command, args);
	json_decref(args);
	return CTL_USAGE;
}

/* Without arguments, the daemon's settings name the master and the login. */
enum ctl_status ctl_run_reconcile(struct ctl *ctl,
				  const struct ctl_invocation *line)
{
	json_t *args;
	enum ctl_status status = make_args(line, line->count > 0, &args);

	if (status != CTL_DONE)
		return status;
	if (has(line, OPT_AUTHORITATIVE))
		field_set(args, "mode", "authoritative");
	else if (has(line, OPT_NO_QUARANTINE))
		field_set(args, "mode", "warn");
	if (has(line, OPT_INTERACTIVE))
		field_set(args, "ask", "yes");
	if (has(line, OPT_YES))
		field_set(args, "much", "yes");
	if (has(line, OPT_IMAP_PORT))
		field_set(args, "imap-port",
			  json_string(line->options[OPT_IMAP_PORT]));
	return ctl_reconcile(ctl, args);
}
