/*
 * The question to LDAP and PAM about a mail address. Any thread.
 *
 * An address must mean the same before and after an account is created, so LDAP
 * is also asked about most addresses that look like an account's name.
 */
#ifndef SERVER_LOGIN_ADDRESS_H
#define SERVER_LOGIN_ADDRESS_H

#include "server/accounts/external/external.h"
#include "server/accounts/recipient/recipient.h"

struct login_address {
	struct external_question question;
	struct slice details[EXTERNAL_NAMES_MAX]; /* that each name leaves */
	struct slice account; /* that the address looks like; or empty */
	size_t longer_names;  /* the first ones are longer than the account's */
	bool is_alias;        /* `account` is an alias in the cluster */
	bool only_checks_id;  /* the answer cannot change who gets the mail */
	bool must_be_found;   /* or else the account gets no mail */
};

/* Can LDAP find an entry by an address that is not its account's name? */
bool login_addresses_are_in_ldap(const struct settings *settings);

/*
 * May LDAP give the address to others than recipient_find has found, or to a
 * later user of the account's name?
 */
bool login_address_needs_ldap(const struct settings *settings,
			      struct store_txn *txn, struct slice address,
			      const struct recipient *found);

/* The same for SQL, the passwd-file and HTTP, which may also refuse it. */
bool login_address_needs_records(const struct settings *settings,
				 struct store_txn *txn, struct slice address,
				 const struct recipient *found);

/* Is it a renamed user's old name, which a source may have given away? */
bool login_address_is_kept(const struct settings *settings,
			   struct store_txn *txn,
			   const struct recipient *found);

/* May a login name that leads to `account` be the address of another user? */
bool login_address_may_be_others(const struct settings *settings,
				 struct slice address, struct slice account);

/*
 * `address` has led to the user or alias `name`. Returns the bits of enum
 * config_scope whose settings could give it to another; 0 if there are none.
 */
unsigned login_address_depends_on(struct store_txn *txn, struct slice address,
				  struct slice name);

/* `found` is as above, or NULL. It borrows `address`, and uses `arena`. */
void login_address_make(const struct settings *settings, struct store_txn *txn,
			struct slice address, const struct recipient *found,
			struct arena *arena, struct login_address *made_r);

/* The same for an address in an alias domain: only names with that domain. */
void login_address_make_literal(const struct settings *settings,
				struct store_txn *txn, struct slice address,
				struct arena *arena,
				struct login_address *made_r);

/* Does LDAP's answer show that only `account` gets the mail? */
bool login_address_is_accounts(const struct settings *settings,
			       const struct login_address *address,
			       const struct external_answer *answer);

#endif
