/*
 * A value in a request or a result of the REST API, as a row of
 * admin_commands.def declares it. Released names are stable.
 */
#ifndef SERVER_ADMIN_API_FIELD_H
#define SERVER_ADMIN_API_FIELD_H

#include <stdint.h>

enum api_type {
	API_TEXT,
	API_SCRIPT, /* text that the command has in base64 */

	/* A domain's token can give and see only those of its domain. */
	API_DOMAIN,
	API_NAME,    /* of a user, an alias or a group */
	API_ACCOUNT, /* of the user on whom the command acts */
	API_MAILBOX, /* an internal name */

	API_BOOL, /* the argument is "yes" or "no" */
	API_FLAG, /* true gives the argument `key`, false `opposite` or none */
	API_NUMBER,
	API_QUOTA_BYTES, /* a number, or one of `choices` */
	API_QUOTA_COUNT,
	API_ANY, /* only in results */
};

enum api_field_flag {
	API_REQUIRED = 1 << 0,
	API_ONE_OF = 1 << 1,  /* exactly one field with this flag is required */
	API_ARRAY = 1 << 2,   /* in a path: the argument is an array of one */
	API_NULL = 1 << 3,    /* the result may have null */
	API_CLUSTER = 1 << 4, /* not for the token of a domain */
	API_EMPTY = 1 << 5,   /* it may be "" or 0 */
	API_JOINED = 1 << 6,  /* the argument has an array with commas */
	API_INTEGER = 1 << 7, /* the argument is a JSON number, not its text */
};

/* A list of fields ends with a zeroed one. */
struct api_field {
	const char *name;
	enum api_type type;
	unsigned flags; /* enum api_field_flag */
	const char *help;
	const char *key;      /* as the command has it; NULL: `name` */
	const char *opposite; /* of an API_FLAG */
	const char *choices;  /* the valid strings, separated by spaces */
	uint64_t max;         /* bytes or value; 0: by its type */
};

#endif
