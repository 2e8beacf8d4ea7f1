/*
 * What a login with a name would do, for `murderctl user test`. No password is
 * checked and nothing is changed. On the main loop, after a read index.
 */
#ifndef SERVER_LOGIN_EXPLAIN_H
#define SERVER_LOGIN_EXPLAIN_H

#include "server/accounts/external/external.h"

struct login_explanation;

typedef void login_explained(struct login_explanation *explanation);

/* Zeroed at first. Lists are those of people.h. */
struct login_explanation {
	/* ERR_NOTFOUND; ERR_DISABLED: it is refused; ERR_UNAVAILABLE. */
	enum err err;
	struct buf steps;   /* a list */
	struct buf account; /* empty if a backend decides */
	struct buf groups;  /* a list: those from LDAP */

	/* private */
	const struct node *node;
	login_explained *done;
	uint64_t user_id; /* of the account with the typed name, or 0 */
	struct buf other_name;
	struct external_ask ask;
};

/* `done` runs once, and may do so inside this call. */
void login_explain(const struct node *node, struct slice name,
		   struct login_explanation *explanation,
		   login_explained *done);

void login_explanation_fini(struct login_explanation *explanation);

#endif
