/*
 * murderctl message search, move, expunge, expire and `mailbox sizes`.
 */
#include "cmd/helpdesk/ctl_helpdesk.h"

#include <inttypes.h>
#include <string.h>

#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl_time.h"

/* ---- the request ---- */

static void add_word(const char *word, struct buf *query)
{
	if (!strpbrk(word, " \t\"\\(){") || strcmp(word, "(") == 0 ||
	    strcmp(word, ")") == 0) {
		buf_add_str(query, word);
		return;
	}
	buf_add_octet(query, '"');
	for (; *word; word++) {
		if (*word == '"' || *word == '\\')
			buf_add_octet(query, '\\');
		buf_add_octet(query, (uint8_t)*word);
	}
	buf_add_octet(query, '"');
}

/* One argument is a whole search. Of several, each is one word of it. */
static json_t *query_of(const struct ctl_invocation *line)
{
	struct buf query = { 0 };
	json_t *text;

	if (line->count == 1)
		return json_string(line->args[0]);
	for (int i = 0; i < line->count; i++) {
		if (i > 0 && strcmp(line->args[i - 1], "(") != 0 &&
		    strcmp(line->args[i], ")") != 0)
			buf_add_octet(&query, ' ');
		add_word(line->args[i], &query);
	}
	text = json_string(buf_cstr(&query));
	buf_fini(&query);
	return text;
}

/* Is a quoted string of the search empty, as from an unset shell variable? */
static bool has_empty_string(const char *search)
{
	bool quoted = false;

	for (const char *at = search; *at; at++) {
		if (quoted && at[0] == '\\' && at[1])
			at++;
		else if (!quoted && at[0] == '"' && at[1] == '"')
			return true;
		else if (at[0] == '"')
			quoted = !quoted;
	}
	return false;
}

/* NULL: the error was printed. */
static json_t *args_of(const struct ctl_invocation *line)
{
	struct ctl_invocation options = *line;
	bool changes = line->command->run == ctl_run_mail_change;
	json_t *args;

	if (line->repeated) {
		(void)tell(
			"nothing was done; run the command once for each --%s",
			line->repeated);
		return NULL;
	}
	if (!ctl_command_word(line->command, INT_MAX))
		return ctl_request_args(line);
	for (int i = 0; i < line->count; i++) {
		if (line->args[i][0] != '\0' &&
		    !(changes && line->count == 1 &&
		      has_empty_string(line->args[i])))
			continue;
		(void)tell("the search has an empty word, which would match "
			   "every message");
		return NULL;
	}
	options.count = 0;
	args = ctl_request_args(&options);
	if (args && field_set(args, "query", query_of(line)) != 0) {
		(void)tell("the search is not UTF-8");
		json_decref(args);
		return NULL;
	}
	return args;
}

/* ---- the output ---- */

#define FOLDER "{if has:user}{folder}{else}{name}{end}{if held} ({held}){end}"
#define TOTAL                                                             \
	"{#count|message|messages}{if has:bytes} ({size:bytes}){end} in " \
	"{#folders|folder|folders}\n"

/* A date before 1970 is negative. */
static void add_received(const json_t *item, struct buf *out)
{
	uint64_t ms = ctl_number(item, "received_ms");

	ctl_time_format_minute(ms > INT64_MAX ? 0 : ms, out);
}

static const struct ctl_column message_columns[] = {
	{ "user", -24, .text = "{user}", .if_none = "-" },
	{ "folder", -16, .text = FOLDER },
	{ "uid", 7, .text = "{#uid}" },
	{ "received", -16, .format = add_received },
	{ "size", 10, .text = "{size:bytes}" },
	{ "from", -28, .text = "{from}" },
	{ "subject", .text = "{subject}" },
	{ 0 },
};

static const struct ctl_column uid_columns[] = {
	{ .width = -24, .text = "{user}", .if_none = "-" },
	{ .width = -16, .text = FOLDER },
	{ .text = "{uids}" },
	{ 0 },
};

static const struct ctl_column size_columns[] = {
	{ "user", -24, .text = "{user}", .if_none = "-" },
	{ "folder", -16, .text = FOLDER },
	{ "messages", 9, .text = "{#messages}" },
	{ "size", 10, .text = "{size:bytes}" },
	{ 0 },
};

/* Takes `args`. */
static enum ctl_status call(struct ctl *ctl, const char *command, json_t *args,
			    const struct ctl_listing *listing,
			    json_t **result_r)
{
	enum ctl_status status =
		ctl_list(ctl, command, args, listing, result_r);

	if (status == CTL_DONE && !ctl->json)
		ctl_print_failed_folders(*result_r);
	return status;
}

/* ---- commands that read ---- */

enum ctl_status ctl_helpdesk_read(struct ctl *ctl,
				  const struct ctl_invocation *line,
				  const struct ctl_listing *listing)
{
	json_t *args = args_of(line);
	enum ctl_status status;
	json_t *result;

	if (!args)
		return CTL_USAGE;
	status = call(ctl, line->command->name, args, listing, &result);
	json_decref(result);
	return ctl_flush_output() ? status : CTL_NOT_DONE;
}

enum ctl_status ctl_run_search(struct ctl *ctl,
			       const struct ctl_invocation *line)
{
	static const struct ctl_listing messages = {
		.key = "messages",
		.columns = message_columns,
		.after = TOTAL,
	};
	static const struct ctl_listing uids = { .key = "mailboxes",
						 .columns = uid_columns };

	return ctl_helpdesk_read(
		ctl, line, line->options[OPT_SEARCH_UIDS] ? &uids : &messages);
}

enum ctl_status ctl_run_mailbox_sizes(struct ctl *ctl,
				      const struct ctl_invocation *line)
{
	static const struct ctl_listing sizes = {
		.key = "mailboxes",
		.columns = size_columns,
		.after = TOTAL,
	};

	return ctl_helpdesk_read(ctl, line, &sizes);
}

/* ---- commands that change mail ---- */

static const struct ctl_listing counts = {
	.key = "mailboxes",
	.item = CTL_MAILBOX ": {#messages|message|messages}\n",
};
static const struct ctl_listing silent = { .key = "mailboxes" };

/* The real request then leaves out any later mail. */
static void prepare_question(struct ctl *ctl, const struct ctl_invocation *line,
			     json_t *result)
{
	const struct slice verb = ctl_command_verb(line->command);
	bool keeps_nothing = line->options[OPT_MESSAGE_NO_KEEP] != NULL;
	uint64_t count = ctl_number(result, "count");

	ctl->dry.limits = FIELDS("confirmed_ms", ctl_number(result, "time_ms"),
				 "user_id", ctl_number(result, "user_id"));
	if (count > 0) {
		ctl_would(ctl, "%.*s %" PRIu64 " message%s%s", SLICE_FMT(verb),
			  count, count == 1 ? "" : "s",
			  keeps_nothing ? " for good" : "");
		return;
	}
	ctl->dry.finding = CTL_FINDS_NO_WORK;
	ctl->dry.result = json_incref(result);
	printf("no messages to %.*s\n", SLICE_FMT(verb));
}

enum ctl_status ctl_run_mail_change(struct ctl *ctl,
				    const struct ctl_invocation *line)
{
	const struct slice verb = ctl_command_verb(line->command);
	bool is_dry = line->options[OPT_DRY_RUN] != NULL;
	json_t *args = args_of(line);
	enum ctl_status status;
	json_t *result;

	if (!args)
		return CTL_USAGE;
	status = call(ctl, line->command->name, args,
		      ctl->dry.is_confirmed ? &silent : &counts, &result);
	if (result && ctl->dry.precedes_question) {
		prepare_question(ctl, line, result);
	} else if (result && !ctl->json) {
		printf(is_dry ? "would %.*s " : "%.*sd ", SLICE_FMT(verb));
		ctl_show(result, TOTAL);
		if (json_object_get(result, "pull") && ctl_flush_output())
			(void)tell("to undo this, run murderctl message "
				   "unexpunge --pull %s",
				   ctl_text(result, "pull"));
	}
	json_decref(result);
	return status;
}
