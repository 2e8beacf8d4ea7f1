/*
 * What a line of the log means to the history (line.h).
 */
#include "server/logbook/line.h"

#include "cluster/directory/mailboxes/names.h"

#define MESSAGE_ID_KEPT 256 /* bytes */

#define WORD(text)                                        \
	{                                                 \
		(const uint8_t *)(text), sizeof(text) - 1 \
	}

static const struct {
	struct slice name;
	enum logbook_class class;
} events[] = {
#define EVENT(name, class) { WORD(#name), LOGBOOK_##class },
#include "server/logbook/events.def"
#undef EVENT
};

/* `to`, `name` and `caller` depend on the line. */
static const struct {
	struct slice key;
	enum logbook_role role;
} roles[] = {
	{ WORD("event"), FIELD_IS_FIXED },
	{ WORD("conn"), FIELD_IS_FIXED },
	{ WORD("proto"), FIELD_IS_FIXED },
	{ WORD("ip"), FIELD_IS_FIXED },
	{ WORD("port"), FIELD_IS_FIXED },
	{ WORD("user"), FIELD_IS_ACCOUNT },
	{ WORD("recipient"), FIELD_IS_ADDRESS },
	{ WORD("mailbox"), FIELD_IS_FOLDER },
	{ WORD("uid"), FIELD_IS_FIXED },
	{ WORD("size"), FIELD_IS_FIXED },
	{ WORD("message_id"), FIELD_IS_MESSAGE_ID },
	{ WORD("sender"), FIELD_IS_ADDRESS },
	{ WORD("mech"), FIELD_IS_FIXED },
	{ WORD("tls"), FIELD_IS_FIXED },
	{ WORD("owner"), FIELD_IS_ACCOUNT },
	{ WORD("count"), FIELD_IS_FIXED },
	{ WORD("uids"), FIELD_IS_FIXED },
	{ WORD("to_uid"), FIELD_IS_FIXED },
	{ WORD("to_owner"), FIELD_IS_ACCOUNT },
	{ WORD("by"), FIELD_IS_ACCOUNT },
	{ WORD("for"), FIELD_IS_ACCOUNT },
	{ WORD("perhaps_to"), FIELD_IS_ACCOUNT },
	{ WORD("from"), FIELD_IS_ADDRESS },
	{ WORD("sieve"), FIELD_IS_FIXED },
	{ WORD("action"), FIELD_IS_FIXED },
	{ WORD("command"), FIELD_IS_FIXED },
	{ WORD("result"), FIELD_IS_FIXED },
	{ WORD("within"), FIELD_IS_DOMAIN },
};

enum logbook_class logbook_class_of(struct slice event)
{
	for (size_t i = 0; i < ARRAY_LEN(events); i++)
		if (events[i].name.len == event.len &&
		    slice_eq(events[i].name, event))
			return events[i].class;
	return LOGBOOK_NOT_KEPT;
}

/* An administrator's command calls whatever it is about "name". */
static enum logbook_role role_of_name(const struct logbook_line *line,
				      struct slice name)
{
	struct slice command = log_fields_get(&line->fields, "command");
	struct slice noun = command;

	noun = slice_cut(&noun, '.');
	if (slice_eq(noun, SLICE_LIT("domain")) ||
	    slice_eq(command, SLICE_LIT("quota.domain")))
		return FIELD_IS_DOMAIN;
	if (slice_has_word(SLICE_LIT("node api-token backend config"), noun))
		return FIELD_IS_TEXT;
	if (slice_has_word(SLICE_LIT("mailbox message import"), noun) ||
	    slice_eq(command, SLICE_LIT("quota.shared")) ||
	    slice_has(name, '!') ||
	    (!slice_has(name, '@') && names_is_personal(name) &&
	     !slice_eq(noun, SLICE_LIT("user"))))
		return FIELD_IS_FOLDER;
	return FIELD_IS_ACCOUNT;
}

static enum logbook_role role_of(const struct logbook_line *line, size_t i)
{
	const struct log_field *field = &line->fields.at[i];
	struct slice rest = field->value;

	if (field->value.len == 0)
		return FIELD_IS_FIXED;
	for (size_t n = 0; n < ARRAY_LEN(roles); n++)
		if (roles[n].key.len == field->key.len &&
		    slice_eq(roles[n].key, field->key))
			return roles[n].role;
	if (logbook_line_has(line, i, "caller"))
		return slice_has_word(SLICE_LIT("admin account"),
				      slice_cut(&rest, ':'))
			       ? FIELD_IS_ACCOUNT
			       : FIELD_IS_FIXED;
	if (logbook_line_has(line, i, "name"))
		return role_of_name(line, field->value);
	if (!logbook_line_has(line, i, "to"))
		return FIELD_IS_TEXT;
	if (line->is_rename)
		return FIELD_IS_ACCOUNT;
	if (line->class == LOGBOOK_CHANGE)
		return role_of_name(line, field->value);
	return line->class == LOGBOOK_FOLDER ? FIELD_IS_FOLDER
					     : FIELD_IS_ADDRESS;
}

static bool take_subject(struct logbook_line *line, size_t i, uint8_t separator)
{
	struct slice value = line->fields.at[i].value;

	line->subject_field = i;
	line->name = value;
	line->subject = SUBJECT_ACCOUNT;
	switch (line->roles[i]) {
	case FIELD_IS_ACCOUNT:
		return true;
	case FIELD_IS_ADDRESS:
		logbook_add_base_address(value, separator, &line->owner);
		line->name = buf_slice(&line->owner);
		return true;
	case FIELD_IS_FOLDER:
		if (names_add_owner(value, &line->owner))
			line->name = buf_slice(&line->owner);
		else
			line->subject = SUBJECT_SHARED_FOLDER;
		return true;
	case FIELD_IS_DOMAIN:
		line->subject = SUBJECT_DOMAIN;
		return true;
	case FIELD_IS_TEXT:
	case FIELD_IS_FIXED:
	case FIELD_IS_MESSAGE_ID:
		break;
	}
	line->subject = SUBJECT_NONE;
	line->name = SLICE_NONE;
	return false;
}

static void find_subject(struct logbook_line *line, uint8_t separator)
{
	/* The first of these fields that has a name. */
	static const char *const keys[][4] = {
		[LOGBOOK_MAIL] = { "user", "recipient" },
		[LOGBOOK_FOLDER] = { "owner", "mailbox" },
		[LOGBOOK_CHANGE] = { "user", "name", "mailbox", "within" },
		[LOGBOOK_ACCESS] = { "recipient", "user", "to" },
	};
	const char *const *key = keys[line->class];

	buf_clear(&line->owner);
	line->subject = SUBJECT_NONE;
	line->name = SLICE_NONE;
	for (size_t n = 0; n < ARRAY_LEN(keys[0]) && key[n]; n++)
		for (size_t i = 0; i < line->fields.count; i++)
			if (logbook_line_has(line, i, key[n]) &&
			    take_subject(line, i, separator))
				return;
}

bool logbook_line_read(struct logbook_line *line, struct slice text,
		       uint8_t separator)
{
	struct log_fields *fields = &line->fields;

	if (!log_fields_read(text, fields))
		return false;
	line->event = fields->at[0].value;
	line->class = logbook_class_of(line->event);
	line->is_rename = line->class == LOGBOOK_CHANGE &&
			  (slice_eq(line->event, SLICE_LIT("user_rename")) ||
			   slice_eq(log_fields_get(fields, "command"),
				    SLICE_LIT("user.rename")));
	for (size_t i = 0; i < fields->count; i++) {
		/* A delivery over a Unix socket has two fields `uid`. */
		if (i > 0 && logbook_line_has(line, i - 1, "pid"))
			fields->at[i].key = SLICE_LIT("peer_uid");
		line->roles[i] = role_of(line, i);
	}
	find_subject(line, separator);
	return true;
}

void logbook_line_fini(struct logbook_line *line)
{
	buf_fini(&line->owner);
}

struct slice logbook_line_account(const struct logbook_line *line, size_t i)
{
	struct slice name = line->fields.at[i].value;

	if (logbook_line_has(line, i, "caller"))
		(void)slice_cut(&name, ':');
	return name;
}

bool logbook_line_is_actor(const struct logbook_line *line, size_t i)
{
	return logbook_line_has(line, i, "by") ||
	       logbook_line_has(line, i, "caller") ||
	       (logbook_line_has(line, i, "user") &&
		(line->subject == SUBJECT_NONE || line->subject_field != i));
}

struct slice logbook_line_domain(const struct logbook_line *line)
{
	struct slice domain = line->name;
	struct slice local;

	if (line->subject == SUBJECT_SHARED_FOLDER)
		return names_domain(line->name);
	if (line->subject == SUBJECT_ACCOUNT)
		names_split_user(line->name, &local, &domain);
	return domain;
}

void logbook_add_base_address(struct slice address, uint8_t separator,
			      struct buf *out)
{
	size_t at = slice_find(address, '@');
	size_t detail = separator ? slice_find(address, separator) : at;

	buf_add_slice(
		out,
		slice_first(address, detail > 0 && detail < at ? detail : at));
	buf_add_slice(out, slice_from(address, at));
}

struct slice logbook_message_id(struct slice id)
{
	id = slice_trim(id);
	(void)slice_cut_start(&id, '<');
	(void)slice_cut_end(&id, '>');
	return slice_first(id, MESSAGE_ID_KEPT);
}
