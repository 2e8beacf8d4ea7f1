/*
 * Admin requests in the log. A command is logged unless its flags say that it
 * only reads, and an argument only if it is listed here: the safe defaults.
 */
#include "server/admin/admin_audit.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "node/core/node.h"

/* The most telling ones first: a line has limited room. */
static const char *const public_args[] = {
	"name",         "user",           "to",      "identifier", "rights",
	"by",           "mailbox",        "folder",  "id",         "group",
	"roles",        "zone",           "zones",   "weight",     "life",
	"replicas",     "mode",           "server",  "servers",    "follow",
	"drop",         "authoritative",  "all",     "address",    "backend",
	"local",        "proxy",          "admin",   "imap",       "lmtp",
	"tls",          "default",        "disable", "enable",     "alias",
	"users",        "pop3",           "sieve",   "script",     "label",
	"protocols",    "place",          "domain",  "read-only",  "login",
	"quota",        "quota-messages", "target",  "query",      "no-keep",
	"index",        "force",          "purge",   "cause",      "since_ms",
	"until_ms",     "list",           "within",  "allow",      "dry",
	"pull",         "removed_user",   "end",     "limit",      "message-id",
	"mail_address", "duration",       "pulls",   "revoke",     "send_limit",
	"wake",         "switch",
};

void admin_audit_init(struct client *client, const struct node *node,
		      const char *protocol, uint64_t serial,
		      const struct io_addr *addr)
{
	*client = (struct client){ .protocol = protocol, .addr = *addr };
	(void)snprintf(client->id, sizeof(client->id),
		       "%" PRIu32 "-%" PRIu32 "-%s%" PRIu32,
		       node->identity.node, node_start_count(node), protocol,
		       (uint32_t)serial);
}

static bool only_reads(const struct admin_command *command, const json_t *args)
{
	if (command->flags & ADMIN_READS)
		return true;
	if (json_object_get(args, "audit")) /* a dry run that searches mail */
		return false;
	if (command->flags & ADMIN_READS_WITHOUT_QUOTA)
		return !json_object_get(args, "quota") &&
		       !json_object_get(args, "quota-messages");
	if (command->flags & ADMIN_READS_WITHOUT_IDENTIFIER)
		return !json_object_get(args, "identifier");
	return json_string_length(json_object_get(args, "dry")) > 0;
}

/* An array of strings, joined by commas. */
static void add_array(struct log_event *event, const char *key,
		      const json_t *array)
{
	struct buf text = { 0 };

	for (size_t i = 0; i < json_array_size(array); i++) {
		const char *one = json_string_value(json_array_get(array, i));

		buf_printf(&text, "%s%s", i > 0 ? "," : "", one ? one : "");
	}
	log_event_text(event, key, buf_slice(&text));
	buf_fini(&text);
}

static void add_arg(struct log_event *event, const char *key,
		    const json_t *value)
{
	struct slice text;

	if (json_is_integer(value) && json_integer_value(value) >= 0)
		log_event_number(event, key,
				 (uint64_t)json_integer_value(value));
	if (json_array_size(value) > 0)
		add_array(event, key, value);
	if (!json_is_string(value))
		return;
	text = slice_of(json_string_value(value), json_string_length(value));
	/* A URL may have a password before its host. */
	while (strcmp(key, "address") == 0 && slice_find(text, '@') < text.len)
		(void)slice_cut(&text, '@');
	log_event_text(event, key, text);
}

static const char *outcome_of(const struct admin_reply *reply)
{
	if (reply->err)
		return err_name(reply->err);
	return reply->shortfall.count > 0 ? "failed" : "ok";
}

/* It ends the line, as patterns expect the arguments after the result. */
static void add_shortfall(struct log_event *event,
			  const struct admin_reply *reply)
{
	if (reply->shortfall.count > 0)
		log_event_number(event, reply->shortfall.key,
				 reply->shortfall.count);
	if (reply->unknown || err_outcome(reply->err) == OUTCOME_UNKNOWN)
		log_event_str(event, "outcome", "unknown");
}

void admin_audit(const struct admin_caller *caller,
		 const struct admin_command *command, const json_t *args,
		 const struct admin_reply *reply)
{
	bool hidden = reply->err && (command->flags & ADMIN_HIDE_FAILED_ARGS);
	struct log_event event;

	if (only_reads(command, args))
		return;
	if (caller->client)
		client_event(caller->client, "admin", &event);
	else
		log_event_begin(&event, "admin");
	log_event_str(&event, "caller", caller->name);
	log_event_str(&event, "command", command->name);
	log_event_str(&event, "result", outcome_of(reply));
	/* `join` with its two arguments swapped has the token as address. */
	for (size_t i = 0; i < ARRAY_LEN(public_args) && !hidden; i++)
		add_arg(&event, public_args[i],
			json_object_get(args, public_args[i]));
	add_shortfall(&event, reply);
	log_event_write(&event, LOG_LEVEL_INFO);
}
