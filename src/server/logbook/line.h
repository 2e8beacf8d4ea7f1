/*
 * What a line of the log means to the history: its class, the role of each
 * field, and its subject. Pure.
 */
#ifndef SERVER_LOGBOOK_LINE_H
#define SERVER_LOGBOOK_LINE_H

#include "base/buf.h"
#include "base/text/log_fields.h"

#define LOGBOOK_ERASED "erased"     /* stands for a name */
#define LOGBOOK_UNKNOWN "(unknown)" /* for one that may be a password */

enum logbook_class {
	LOGBOOK_NOT_KEPT,
	LOGBOOK_MAIL,
	LOGBOOK_FOLDER,
	LOGBOOK_CHANGE,
	LOGBOOK_ACCESS,
};

enum logbook_role {
	FIELD_IS_TEXT,
	FIELD_IS_FIXED, /* the program's own word, or a number */
	FIELD_IS_ACCOUNT,
	FIELD_IS_ADDRESS,
	FIELD_IS_MESSAGE_ID,
	FIELD_IS_FOLDER,
	FIELD_IS_DOMAIN,
};

/* Whose history the line belongs to. It decides who may see the line. */
enum logbook_subject {
	SUBJECT_NONE,
	SUBJECT_ACCOUNT, /* or an address that may have none */
	SUBJECT_SHARED_FOLDER,
	SUBJECT_DOMAIN,
};

/* It starts zeroed, and can read one line after the other. */
struct logbook_line {
	struct log_fields fields;
	enum logbook_role roles[LOG_FIELDS_MAX];
	struct slice event;
	enum logbook_class class;
	enum logbook_subject subject;
	struct slice name;    /* of the subject */
	size_t subject_field; /* which has it, unless there is none */
	bool is_rename;       /* `to` is the subject's new name */

	struct buf owner; /* private */
};

enum logbook_class logbook_class_of(struct slice event);

/*
 * It borrows from `text`. `separator` begins the detail of an address, or is 0.
 * False: the line is malformed.
 */
must_use bool logbook_line_read(struct logbook_line *line, struct slice text,
				uint8_t separator);
void logbook_line_fini(struct logbook_line *line);

/* The name in a field with FIELD_IS_ACCOUNT; a caller loses its prefix. */
struct slice logbook_line_account(const struct logbook_line *line, size_t i);

/* Has the field this key? */
static inline bool logbook_line_has(const struct logbook_line *line, size_t i,
				    const char *key)
{
	return slice_eq(line->fields.at[i].key, slice_str(key));
}

/* Does the field name who acted? */
bool logbook_line_is_actor(const struct logbook_line *line, size_t i);

/* The domain of the subject; it may be empty. */
struct slice logbook_line_domain(const struct logbook_line *line);

/* Appends the address without its detail. */
void logbook_add_base_address(struct slice address, uint8_t separator,
			      struct buf *out);

/* Without its brackets, and no longer than the log keeps for certain. */
struct slice logbook_message_id(struct slice id);

#endif
