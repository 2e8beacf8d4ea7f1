/*
 * What the daemon takes from a row of admin_commands.def.
 */
#ifndef SERVER_ADMIN_COMMAND_H
#define SERVER_ADMIN_COMMAND_H

struct admin_arg;
struct admin_call;

/* In one request of `user import`: each takes one of 1024 proposal slots. */
#define ADMIN_IMPORT_USERS_MAX 500

#define ADMIN_LOG_ROWS_MAX 50000 /* of one `log search` */

/* After the name of a request, it asks for a preview. So does "dry". */
#define ADMIN_PREVIEW_SUFFIX ".preview"

/* By default a request is written to the audit log, and needs `init`. */
enum admin_flag {
	ADMIN_WRITES = 0,
	/* Changes nothing, so it is not logged. */
	ADMIN_READS = 1 << 0,
	/* The same, unless it has the argument "identifier". */
	ADMIN_READS_WITHOUT_IDENTIFIER = 1 << 1,
	/* Also works on a node that is not yet a member of a cluster. */
	ADMIN_BEFORE_INIT = 1 << 2,
	/* Its arguments name mailboxes: see admin_folder_resolve. */
	ADMIN_MAILBOX_NAMES = 1 << 3,
	/* A failure is logged without arguments: one may be a secret. */
	ADMIN_HIDE_FAILED_ARGS = 1 << 4,
	/* Only reads, unless it has "quota" or "quota-messages". */
	ADMIN_READS_WITHOUT_QUOTA = 1 << 5,
	/* Its handler can show what it would do: see admin_preview.h. */
	ADMIN_PREVIEWS = 1 << 6,
	/* "name" is a user who exists: see admin_user_name_find. */
	ADMIN_USER = 1 << 7,
	/*
	 * Its handler starts as a step of admin_read_directory, with call->txn.
	 * ADMIN_MAILBOX_NAMES and ADMIN_USER imply this.
	 */
	ADMIN_DIRECTORY = 1 << 8,
	/*
	 * Also works while the node awaits an upgrade, as ADMIN_BEFORE_INIT
	 * does. Its handler uses only the BASIC rows of services.def.
	 */
	ADMIN_BASIC = 1 << 9,
};

struct admin_command {
	const char *name; /* on the socket: "user.add" */
	void (*handler)(struct admin_call *call);
	unsigned flags;               /* enum admin_flag */
	const struct admin_arg *args; /* may be NULL */
};

/* NULL: the table has no such row. */
const struct admin_command *admin_command_find(const char *name);

#endif
