/*
 * The rows of settings.def, for code that treats all settings alike
 * (docs/design/settings.md).
 */
#ifndef NODE_SETTINGS_CONFIG_SCHEMA_H
#define NODE_SETTINGS_CONFIG_SCHEMA_H

#include <stddef.h>

#include "base/slice.h"
#include "node/settings/settings.h"

enum config_type {
	CONFIG_TEXT,
	CONFIG_PATH, /* absolute */
	CONFIG_BOOL,
	CONFIG_COUNT,     /* unsigned number */
	CONFIG_SIZE,      /* "64M" -> uint64_t octets */
	CONFIG_DURATION,  /* "30s" -> uint64_t ms */
	CONFIG_LISTEN,    /* "host:port" or a list of them */
	CONFIG_OCTET,     /* one character of `from` */
	CONFIG_NETWORKS,  /* "192.0.2.0/24" or a list of them */
	CONFIG_DOMAINS,   /* "example.org" or a list of them */
	CONFIG_TEXTS,     /* a string, or a list of a few */
	CONFIG_PAIRS,     /* a list of { certificate = ...; key = ...; } */
	CONFIG_ENDPOINTS, /* a list of { name = ...; url = ...; ... } */
	CONFIG_PERCENTS,  /* a number from 1 to 100, or a list of a few */
	CONFIG_LEVEL,     /* a choice whose member is an enum log_level */
	CONFIG_CHOICE,    /* one of the words in `from` -> its unsigned index */
	CONFIG_MECHANISMS, /* SASL names -> a set of enum auth_mechanism */
};

/* When a change of the setting takes effect. */
enum config_change {
	CONFIG_RESTART,
	CONFIG_LIVE, /* at a reload */
};

/* A row's scope is CONFIG_LOCAL, or at least one CONFIG_FOR_ bit. */
enum config_scope {
	CONFIG_LOCAL = 1 << 0,

	/* The nodes that use it, and on which it must be the same. */
	CONFIG_FOR_LOGINS = 1 << 1,  /* frontends */
	CONFIG_FOR_WEB = 1 << 2,     /* those that listen for DAV or JMAP */
	CONFIG_FOR_LMTP = 1 << 3,    /* nodes that listen for LMTP */
	CONFIG_FOR_LOOKUPS = 1 << 4, /* for socketmap or policy requests */
	CONFIG_FOR_STORAGE = 1 << 5, /* backends */
	CONFIG_FOR_MASTERS = 1 << 6,

	/* What is compared, if not the value. */
	CONFIG_AS_SET = 1 << 7,      /* its items, in any order */
	CONFIG_ANY_CASE = 1 << 8,    /* its text, in any case */
	CONFIG_AS_PRESENCE = 1 << 9, /* only whether it is set */
	CONFIG_AS_CONTENT = 1 << 10, /* the files that it names */
	CONFIG_ANY_HOST = 1 << 11,   /* of its URLs, the path and the query */

	/* It may hold a secret, which is neither shown nor compared. */
	CONFIG_URL = 1 << 12,
	CONFIG_QUERY = 1 << 13,

	/* How it can destroy or bounce mail (majority.h). */
	CONFIG_MORE_IS_SAFER = 1 << 14,
	CONFIG_LESS_IS_SAFER = 1 << 15,
	CONFIG_EXPIRES = 1 << 16, /* decides which mail expires */
	CONFIG_BOUNCES = 1 << 17, /* decides which addresses exist */
	CONFIG_FILTERS = 1 << 18, /* gives scripts to all users */
	CONFIG_INFORMS = 1 << 19, /* changes what a user's own script does */
	CONFIG_REPLIES = 1 << 20, /* is the text of a refusal */
	CONFIG_HOSTS = 1 << 21,   /* decides which domains are hosted */
	CONFIG_RELAYS = 1 << 22,  /* decides where outgoing mail goes */
	CONFIG_MARKS = 1 << 23,   /* names folders as Trash and the like */
	CONFIG_FILLS = 1 << 24,   /* local, but decides when a node is full */

	/* Without local_addresses, ANY_HOST and AS_PRESENCE do not hold. */
	CONFIG_ADDRESS = 1 << 25,

	/* What an account source writes into the directory, for all nodes. */
	CONFIG_IDENTIFIES = 1 << 26, /* decides which person has a name */
	CONFIG_GROUPS = 1 << 27,     /* decides who is in which group */

	CONFIG_ORDERS = 1 << 28, /* decides which certificate all nodes get */

	CONFIG_RETIRED =
		1 << 29, /* a file may have it, but it is always true */
};

struct config_row {
	const char *key; /* dotted path */
	enum config_type type;
	size_t offset; /* of the member in struct settings */
	size_t size;
	enum config_change change;
	unsigned scope;      /* of enum config_scope */
	const char *initial; /* DEFAULT; NULL: the member is zeroed */
	const char *from;    /* the start of RANGE; or ONE_OF, or FORM */
	const char *to;      /* the end of RANGE */
};

extern const struct config_row config_schema[];
extern const size_t config_schema_count;

/* NULL: there is no such setting. */
const struct config_row *config_row_find(const char *key);

/* Does `name` stand for the row, as its key or its section? */
bool config_row_is_named(const struct config_row *row, struct slice name);

/* Does the row have different values in the two? */
bool config_differs(const struct config_row *row, const struct settings *a,
		    const struct settings *b);

/* The number that `text`, the row's default or one of its bounds, stands for.
 */
uint64_t config_row_number(const struct config_row *row, const char *text);

/* Sets the row's member, which is zeroed, to its default. */
void config_member_init(struct settings *settings,
			const struct config_row *row);

/* Frees what the row's member owns. */
void config_member_fini(struct settings *settings,
			const struct config_row *row);

/* The row's member of `settings`. */
static inline const void *config_member(const struct settings *settings,
					const struct config_row *row)
{
	return (const char *)settings + row->offset;
}

/* The value of a row that is a size, duration, count, choice, bool or byte. */
uint64_t config_number(const struct settings *settings,
		       const struct config_row *row);
void config_set_number(struct settings *settings, const struct config_row *row,
		       uint64_t number);

/* Why the row has its value in `settings`. */
static inline enum settings_origin
config_origin(const struct settings *settings, const struct config_row *row)
{
	return (enum settings_origin)settings->origins[row - config_schema];
}

/* The operator has set the row. */
static inline bool config_is_chosen(const struct settings *settings,
				    const struct config_row *row)
{
	return config_origin(settings, row) == SETTINGS_FROM_FILE ||
	       config_origin(settings, row) == SETTINGS_FROM_ENVIRONMENT;
}

/* Records the origin. */
static inline void config_set_origin(struct settings *settings,
				     const struct config_row *row,
				     enum settings_origin origin)
{
	settings->origins[row - config_schema] = (uint8_t)origin;
}

#endif
