/*
 * Foreign backends (other IMAP servers behind this cluster), the account record
 * of a user, and the question where a user or a foreign mailbox lives.
 *
 * As in directory.h, slices are borrowed from the transaction. The commands are
 * BACKEND_PUT, BACKEND_DROP and ACCOUNT_SET in directory_command.h.
 */
#ifndef CLUSTER_DIRECTORY_BACKENDS_H
#define CLUSTER_DIRECTORY_BACKENDS_H

#include "base/arena.h"
#include "cluster/directory/directory.h"

#define DIRECTORY_BACKEND_NONE "none" /* it has no such service */

#define DIRECTORY_BACKENDS_MAX 256
#define DIRECTORY_BACKEND_NAME_MAX 255 /* bytes; it may be a host name */
#define DIRECTORY_BACKEND_CA_MAX 32768 /* bytes of PEM */
#define DIRECTORY_BACKEND_USER_MAX 255
#define DIRECTORY_BACKEND_PASSWORD_MAX 1024

/* ---- backends ---- */

enum directory_backend_tls {
	DIRECTORY_BACKEND_TLS_NONE = 0,
	DIRECTORY_BACKEND_TLS_STARTTLS = 1,
	DIRECTORY_BACKEND_TLS_IMPLICIT = 2,
};

struct directory_backend {
	struct slice name; /* compared without regard to case */
	struct slice imap; /* "host:port" */
	struct slice lmtp; /* "host:port" or a path; empty: takes no mail */
	enum directory_backend_tls tls;      /* of IMAP */
	enum directory_backend_tls lmtp_tls; /* of LMTP */
	struct slice ca;                     /* PEM; empty: the system's CAs */
	struct slice user;     /* the proxy user; empty: there is none */
	struct slice password; /* its password; may be sealed (sealer.h) */
	bool is_default;       /* unknown users live here */
	uint64_t epoch;        /* log index of the last change */
	/*
	 * From FEATURE_BACKEND_PORTS: "host:port" of POP3 and of
	 * ManageSieve, or DIRECTORY_BACKEND_NONE. Empty: it is not known.
	 */
	struct slice pop3;
	struct slice sieve;
};

/* Letters, digits, '.', '-' and '_', starting with a letter or digit. */
bool directory_backend_name_ok(struct slice name);

/* "none", "starttls" or "implicit". */
const char *directory_backend_tls_name(enum directory_backend_tls tls);

/* The host of the IMAP address, without the brackets of an IPv6 address. */
struct slice directory_backend_host(const struct directory_backend *backend);

/* Copies the slices to `arena`, so that they outlive the transaction. */
void directory_backend_keep(struct directory_backend *backend,
			    struct arena *arena);

/* False: there is none. */
bool directory_backend_find(struct store_txn *txn, struct slice name,
			    struct directory_backend *backend_r);
bool directory_backend_default(struct store_txn *txn,
			       struct directory_backend *backend_r);

/*
 * The backend of a MUPDATE location, `server!partition`: the one that is called
 * `server`, or else the only one whose IMAP host is `server`.
 */
bool directory_backend_of_location(struct store_txn *txn, struct slice location,
				   struct directory_backend *backend_r);

/* Whether any backend is recorded. Takes constant time. */
bool directory_has_backends(struct store_txn *txn);

/* All backends, sorted by name. */
void directory_backend_walk(struct directory_walk *walk, struct store_txn *txn);
bool directory_backend_next(struct directory_walk *walk,
			    struct directory_backend *backend_r);

/* ---- accounts ---- */

/*
 * A migrated user's login at the old server. The learned password may have been
 * reset there, so that server judges the next login. Empty: it has done so.
 */
struct directory_old_login {
	struct slice backend;
	struct slice
		address; /* of IMAP: another server may get the name later */
	struct slice user;
	bool refused; /* it has refused the password of the stored keys */
};

/* Additions to a user's record. Only users with one of them set have a row. */
struct directory_account {
	struct slice user;
	struct slice backend; /* its name; empty: not assigned to one */
	bool proxy;           /* may log in for other users */
	bool admin;
	/* The version of the keys that were learned from a backend, or 0. */
	uint32_t learned;
	struct directory_old_login old_login; /* counts only for such keys */
};

/* By the stored spelling. Without a row, all fields but `user` are empty. */
void directory_account_get(struct store_txn *txn, struct slice user,
			   struct directory_account *account_r);

/* Has the user a password that was set here, and not learned from a backend? */
bool directory_has_own_password(struct store_txn *txn,
				const struct directory_user *user);

/* The rows, sorted by user, after the user `after`. */
void directory_account_walk(struct directory_walk *walk, struct store_txn *txn,
			    struct slice after);
bool directory_account_next(struct directory_walk *walk,
			    struct directory_account *account_r);

/* ---- where users and mailboxes live ---- */

enum directory_home {
	DIRECTORY_HOME_NONE,  /* no such user or mailbox */
	DIRECTORY_HOME_LOCAL, /* in this cluster */
	/* On a backend: */
	DIRECTORY_HOME_ASSIGNED, /* by the user's account record */
	DIRECTORY_HOME_DEFAULT,  /* an unknown user, on the default backend */
	DIRECTORY_HOME_LOCATED,  /* by the mailbox's MUPDATE location */
	/*
	 * On a server that is not a recorded backend, or only reserved. This is
	 * a temporary failure, never "does not exist".
	 */
	DIRECTORY_HOME_UNREACHABLE,
};

static inline bool directory_home_has_backend(enum directory_home home)
{
	return home == DIRECTORY_HOME_ASSIGNED ||
	       home == DIRECTORY_HOME_DEFAULT || home == DIRECTORY_HOME_LOCATED;
}

/*
 * Where a user lives, by the exact spelling (server/accounts/foreign/route.h
 * takes a name as it was typed). The first rule that applies wins: the account
 * record; the location of a foreign INBOX, even without a user record; a user
 * record; the default backend. Sets `backend_r` if the result has a backend.
 *
 * Local mailboxes of an ASSIGNED user are kept, but the user does not see them.
 */
enum directory_home directory_user_home(struct store_txn *txn,
					struct slice user,
					struct directory_backend *backend_r);

/* The same for a mailbox record: LOCAL, LOCATED or UNREACHABLE. */
enum directory_home
directory_mailbox_home(struct store_txn *txn,
		       const struct directory_mailbox *mailbox,
		       struct directory_backend *backend_r);

/* Whether a migration or an import is staging mail for the user. */
bool directory_user_is_migrating(struct store_txn *txn, struct slice user);

#endif
