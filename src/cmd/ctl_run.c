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
		(void)tell("warning: the password begins or ends with a space, "
			   "which is part of it");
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

/* NULL: the error was printed. */
static json_t *text_value(const char *text)
{
	json_t *value = json_string(text);

	if (!value)
		(void)tell("\"%s\" is not UTF-8", text);
	return value;
}

static bool add_arg(json_t *args, const char *name, const char *text)
{
	return field_set(args, name, text_value(text)) == 0;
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

static bool add_words(json_t *args, const struct ctl_invocation *line)
{
	const struct admin_arg *many = ctl_command_word(line->command, INT_MAX);

	if (many)
		field_set(args, many->key, json_array());
	for (int i = 0; i < line->count; i++) {
		const struct admin_arg *arg =
			ctl_command_word(line->command, i);
		json_t *value = text_value(line->args[i]);

		if (!value)
			return false;
		if (arg == many)
			field_append(json_object_get(args, arg->key), value);
		else
			field_set(args, arg->key, value);
	}
	return true;
}

static bool add_option(json_t *args, const struct admin_arg *arg,
		       const struct ctl_invocation *line)
{
	struct ctl_option option = ctl_option_of(arg);
	const char *text =
		line->options[ctl_options_find(line->known, option.name)];
	uint64_t ms;

	/* Of --admin and --no-admin, the latter wins. */
	if (!text || !option.key ||
	    (!option.value && field_is(args, option.key, "no")))
		return true;
	if (!(arg->flags & ARG_TIME))
		return add_arg(args, option.key, text);
	if (!ctl_time_parse(text, &ms))
		return tell("--%s takes " CTL_TIME_FORMS, option.name);
	field_set(args, option.key, ms);
	return true;
}

static bool add_args(json_t *args, const struct ctl_invocation *line)
{
	const struct ctl_command *command =
		ctl_command_first_form(line->command);
	const struct admin_arg *arg;

	if (!add_words(args, line))
		return false;
	for (unsigned i = 0; (arg = ctl_command_option_at(command, i)); i++)
		if (!add_option(args, arg, line))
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

	if (is_hash && has(line, OPT_EXTERNAL))
		return ctl_misuse("--external takes no hash");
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
		(void)tell("it exists already; nothing was changed");
	} else {
		ctl_print_warning(*result_r);
		if (command->print)
			command->print(*result_r);
		else
			ctl_show(*result_r, command->show);
	}
	return CTL_DONE;
}

enum ctl_status ctl_send(struct ctl *ctl, const struct ctl_command *command,
			 json_t *args)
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

	return status == CTL_DONE ? ctl_send(ctl, line->command, args) : status;
}

/* ---- commands that do more ---- */

/* It also sends the file of --ca, and --user with its password. */
enum ctl_status ctl_run_backend(struct ctl *ctl,
				const struct ctl_invocation *line)
{
	const char *user = line->options[OPT_USER];
	json_t *args = ctl_request_args(line);

	if (!args)
		return CTL_USAGE;
	if ((has(line, OPT_CA) && !ctl_add_ca(args, line->options[OPT_CA])) ||
	    (user && !add_arg(args, "user", user)) ||
	    (user && *user && !add_password(args, line))) {
		json_decref(args);
		return CTL_NOT_DONE;
	}
	return ctl_send(ctl, line->command, args);
}

enum ctl_status ctl_run_unexpunge(struct ctl *ctl,
				  const struct ctl_invocation *line)
{
	const char *mailbox = line->options[OPT_MESSAGE_MAILBOX];
	json_t *args;

	/* An unset variable in a script must not select all mailboxes. */
	if (mailbox && !*mailbox)
		return ctl_misuse("--mailbox needs a name");
	args = ctl_request_args(line);
	if (!args)
		return CTL_USAGE;
	if (mailbox && !has(line, OPT_ALL)) {
		json_object_set(args, has(line, OPT_USER) ? "folder" : "name",
				json_object_get(args, "mailbox"));
		json_object_del(args, "mailbox");
	}
	return ctl_send(ctl, line->command, args);
}

/* Without arguments, the daemon's settings name the master and the login. */
enum ctl_status ctl_run_reconcile(struct ctl *ctl,
				  const struct ctl_invocation *line)
{
	json_t *args, *result;
	enum ctl_status status = make_args(line, line->count > 0, &args);

	if (status != CTL_DONE)
		return status;
	if (has(line, OPT_AUTHORITATIVE))
		field_set(args, "mode", "authoritative");
	else if (has(line, OPT_NO_QUARANTINE))
		field_set(args, "mode", "warn");
	status = ctl_call(ctl, "reconcile", args, &result);
	if (status == CTL_DONE)
		ctl_show_result(ctl, result, line->command->show);
	json_decref(result);
	return status;
}
