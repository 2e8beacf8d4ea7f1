/*
 * The steps of a login in which LDAP, PAM or an OAuth provider says who the
 * client is. Private to this folder.
 */
#ifndef SERVER_LOGIN_EXTERNAL_H
#define SERVER_LOGIN_EXTERNAL_H

#include "node/settings/settings.h"
#include "server/accounts/external/external.h"
#include "server/accounts/login/login_request.h"
#include "server/accounts/sso/kerberos.h"

/* Zeroed, with `request` set. The steps are waits of the request's flow. */
struct login_external {
	struct login_request *request;

	/* The result of the last step. */
	bool vouches;      /* the client is `user` */
	bool unavailable;  /* nothing is known */
	const char *why;   /* of a failure, for the log; may be NULL */
	struct slice user; /* the account's name; empty: none was found */

	bool asked;        /* LDAP or PAM has answered */
	bool provided;     /* login_external_provide has run */
	bool has_groups;   /* it had LDAP's groups for an account */
	const char *stale; /* why they are not the stored ones; or NULL */

	bool is_optional; /* set by the caller: a token needs no LDAP entry */

	bool wants_identity; /* set by the caller, for the question */
	bool by_proxy;       /* likewise */
	uint64_t now_s;      /* likewise; not 0: locks in LDAP and PAM count */

	/* Set by the caller: a source may refuse this account to the proxy. */
	bool is_judged;
	uint64_t identity; /* to which that account is bound; or 0 */

	struct kerberos_identity ticket; /* after login_external_ticket */

	/* private */
	struct auth_gssapi *gssapi;
	enum err ticket_err; /* of kerberos_step */
	struct external_ask ask;
	struct external_user token_user;
	struct buf claim; /* the name to ask LDAP about, if it is fixed */
	struct buf account;
	struct slice typed; /* the name that is being resolved */
	struct buf owners;  /* a list of the users who have it as an address */
	struct buf text;
	struct slice token;
	char client[IO_ADDR_TEXT_MAX];
};

/* No step is under way. */
void login_external_fini(struct login_external *external);

/*
 * The first step, or the next after a token. A name that would go to the
 * default backend may be another LDAP name of a user who has left it.
 * Returns whose name the sources must explain, or NULL. It may set
 * `unavailable`.
 */
struct login_external *
login_external_plan_resolve(struct login_external *actor,
			    struct login_external *target,
			    const struct auth_login *credentials);

/* Asks them. It may set `user` or `unavailable`. */
must_use struct flow_next
login_external_resolve(struct login_external *external, unsigned next);

/* After that: is the target's name the address of others than this account? */
bool login_external_is_others(const struct login_external *target,
			      struct slice account);

/* Takes a response of a GSSAPI exchange. The last one counts as a token. */
must_use struct flow_next login_external_ticket(struct login_external *external,
						struct auth_gssapi *gssapi,
						unsigned next);

/* Checks an OAuth token, which is borrowed. */
must_use struct flow_next login_external_token(struct login_external *external,
					       struct slice token,
					       unsigned next);

/*
 * Asks the sources about the password, or without one, whether the user
 * exists. After a token all but PAM are asked, about its claim. Both slices are
 * borrowed.
 */
must_use struct flow_next login_external_ask(struct login_external *external,
					     struct slice name,
					     struct slice password,
					     unsigned next);

/* Whether a source other than PAM can say that a user exists. */
bool login_external_finds_users(const struct settings *settings);

/* Sets the names that a login name stands for. One may be kept in `other`. */
void login_external_names(const struct settings *settings, struct slice name,
			  enum external_match match, struct buf *other,
			  struct external_question *question);

/*
 * The name of the account to log in to: `user`, or else `typed`. The name of
 * one account never leads to another: that ends `vouches`.
 */
struct slice login_external_actor(struct login_external *external,
				  struct store_txn *txn, struct slice typed);

/* Creates or updates the account of the user who was vouched for. */
must_use struct flow_next
login_external_provide(struct login_external *external, unsigned next);

#endif
