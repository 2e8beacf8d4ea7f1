/*
 * A user's full name, protocols, application passwords and sessions of the
 * account page (docs/design/account.md). The rows are keyed by the user's id.
 * Slices are borrowed from the transaction.
 */
#ifndef CLUSTER_DIRECTORY_OWNED_PROFILE_H
#define CLUSTER_DIRECTORY_OWNED_PROFILE_H

#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/accounts/scripts.h"
#include "cluster/directory/accounts/standing.h"
#include "cluster/directory/accounts/two_factor.h"

#define PROFILE_FULL_NAME_MAX 256 /* bytes */
#define CREDENTIAL_NAME_MAX 64    /* bytes */
#define APP_PASSWORDS_MAX 50      /* of a user */
#define PAGE_SESSIONS_MAX 10      /* of a user; one more ends the oldest */

/* A restore that has not reported its end keeps others out for this long. */
#define PAGE_RESTORE_S 300

/* What a user logs in to. Stored in rows, logs and backups. */
enum protocol {
	PROTOCOL_IMAP = 1 << 0,
	PROTOCOL_POP3 = 1 << 1,
	PROTOCOL_SMTP = 1 << 2,
	PROTOCOL_SIEVE = 1 << 3,
	PROTOCOL_DAV = 1 << 4,
	PROTOCOL_ACCOUNT = 1 << 5, /* the account page */
};

#define PROTOCOLS_ALL 0x3f
#define PROTOCOLS_OF_APPS (PROTOCOLS_ALL & ~PROTOCOL_ACCOUNT)

/* "imap", "pop3", "smtp", "sieve", "dav" or "account". */
const char *protocol_name(unsigned protocol);

/* 0: no protocol has this name. */
uint8_t protocol_named(struct slice name);

struct profile {
	struct slice full_name;
	uint8_t disabled;   /* enum protocol */
	uint64_t restore_s; /* when a restore on the page began; 0: none runs */
	uint64_t identity;  /* of the owner in an account source; 0: unbound */
	bool is_set;        /* by PROFILE_SET */
	uint32_t send_limit; /* 0: the default; or SENDING_UNLIMITED */
};

/* False: it was never set, and reads as zeroes. */
bool profile_find(struct store_txn *txn, uint64_t user_id,
		  struct profile *profile_r);

/* A random secret that stands in for the user's password. */
struct credential {
	struct sha256 hash; /* of the secret */
	uint8_t protocols;  /* PROTOCOL_ACCOUNT, or some of PROTOCOLS_OF_APPS */
	struct slice name;  /* empty for a session */
	uint32_t key_version; /* of the password that has opened a session */
	uint64_t stamp;       /* of the user in an outside source; or 0 */
	uint64_t created_s;
	uint64_t used_s; /* 0: never */
};

static inline bool credential_is_session(const struct credential *credential)
{
	return credential->protocols == PROTOCOL_ACCOUNT;
}

/* The start of the hash; never 0. */
uint64_t credential_id(const struct sha256 *hash);

/* By id, and an application password by its name. */
bool credential_find(struct store_txn *txn, uint64_t user_id, uint64_t id,
		     struct credential *credential_r);
bool credential_find_name(struct store_txn *txn, uint64_t user_id,
			  struct slice name, struct credential *credential_r);

/* A user's credentials of both kinds. End it with directory_walk_end. */
void credential_walk(struct directory_walk *walk, struct store_txn *txn,
		     uint64_t user_id);
bool credential_next(struct directory_walk *walk,
		     struct credential *credential_r);

/* ---- PROFILE_EDIT ---- */

/* Stored in logs. Each names the fields of the command that it uses. */
enum profile_action {
	PROFILE_SET = 1,      /* the fields from sets_name to identity */
	PROFILE_ADD = 2,      /* credential. EXISTS: its name; LIMIT */
	PROFILE_REVOKE = 3,   /* id. NOTFOUND */
	PROFILE_NOTE_USE = 4, /* id, used_s. NOTFOUND */
	PROFILE_PASSWORD = 5, /* keys, revokes_all */
	PROFILE_REVOKE_ALL = 6,
	PROFILE_RESTORE_BEGIN = 7, /* used_s. INUSE: another one runs */
	PROFILE_RESTORE_END = 8,   /* used_s, as at its beginning */
	PROFILE_BIND = 9,          /* identity. EXISTS: it has one */
	/*
	 * standing; with sets_identity it binds too, as PROFILE_BIND. STALE:
	 * the account has another identity. From FEATURE_STANDINGS.
	 */
	PROFILE_STANDING = 10,

	/*
	 * From FEATURE_TWO_FACTOR. The first two end all sessions but
	 * `session`. The last three check `code`; a wrong one is only counted,
	 * which is no refusal. NOTFOUND: it is off. LOCKED: too many wrong
	 * codes. INUSE: the code was used. STALE: it is for another secret.
	 */
	PROFILE_FACTOR_ON = 11,    /* factor. EXISTS: on, and not lost */
	PROFILE_FACTOR_RESET = 12, /* turns it off without a code */
	PROFILE_FACTOR_LOGIN = 13, /* credential: a new session */
	PROFILE_FACTOR_RENEW = 14, /* factor.recovery */
	PROFILE_FACTOR_OFF = 15,

	PROFILE_SEND_LIMIT = 16, /* send_limit. From FEATURE_SENDING_LIMIT */

	PROFILE_LEGAL_HOLD = 17, /* legal_hold */
};

/*
 * NONEXISTENT_PARENT: no such owner. DENIED: `session` has ended. STALE:
 * PROFILE_ADD has a session for a user with a second factor.
 */
struct directory_profile_edit {
	struct script_owner owner;
	uint64_t session; /* the id of the session that asks for it; or 0 */
	enum profile_action action;

	bool sets_name;
	struct slice full_name;
	uint8_t enable;  /* enum protocol */
	uint8_t disable; /* wins over `enable` */
	bool sets_identity;
	uint64_t identity;
	struct credential credential;
	uint64_t id;
	uint64_t used_s;
	struct directory_keys keys;
	bool revokes_all;
	uint32_t send_limit;
	struct standing standing;
	struct legal_hold_edit legal_hold;
	struct two_factor factor;
	struct two_factor_code code;
};

/* It has a wrong code, so it does nothing but count that. */
static inline bool
profile_edit_counts_failure(const struct directory_profile_edit *edit)
{
	return (edit->action == PROFILE_FACTOR_LOGIN ||
		edit->action == PROFILE_FACTOR_RENEW ||
		edit->action == PROFILE_FACTOR_OFF) &&
	       edit->code.verdict == TWO_FACTOR_WRONG;
}

#endif
