/*
 * What a mail address means in the directory: a user with a record, an alias or
 * a shared folder. Addresses have no <> and no quotes.
 *
 * `txn` is a read transaction of the directory, from which all slices are
 * borrowed. Its failure looks like an unknown address, so check
 * store_txn_error before refusing one. Any thread.
 */
#ifndef SERVER_RECIPIENT_H
#define SERVER_RECIPIENT_H

#include "base/arena.h"
#include "cluster/directory/accounts/roster.h"
#include "node/settings/settings.h"

struct actor;

struct recipient {
	struct slice alias;         /* its stored name; empty for a user */
	struct directory_user user; /* unless it is an alias; may be disabled */
	struct slice detail; /* after the '+'; borrowed from the address */
};

/*
 * The user or the alias that an address means. A name with the domain wins over
 * one without, and a user over an alias. The users of an alias come from
 * alias_expand. It follows an alias domain.
 */
bool recipient_find(const struct settings *settings, struct store_txn *txn,
		    struct slice address, struct recipient *recipient_r);

/* The same without aliases. */
bool recipient_find_user(const struct settings *settings, struct store_txn *txn,
			 struct slice address, struct directory_user *user_r,
			 struct slice *detail_r);

/*
 * The address with its alias domain replaced, in `arena`. It stays as it is if
 * a user or an alias has the name in that very domain. Outside sources, foreign
 * backends and shared folders are looked up by the result.
 */
struct slice recipient_rewrite(const struct settings *settings,
			       struct store_txn *txn, struct slice address,
			       struct arena *arena);

/* Whether recipient_rewrite changes the address. */
bool recipient_is_rewritten(const struct settings *settings,
			    struct store_txn *txn, struct slice address);

/* The alias "@domain" of the address. Ask only when nothing else matches. */
bool recipient_find_catch_all(struct store_txn *txn, struct slice address,
			      struct recipient *recipient_r);

/*
 * The shared folder, local or foreign, that an address means in the form of
 * Cyrus: +news.local@example.org or +news/local@example.org. Its name is in
 * `arena`.
 */
bool recipient_find_shared(const struct settings *settings,
			   struct store_txn *txn, struct slice address,
			   struct arena *arena,
			   struct directory_mailbox *mailbox_r);

/* Do users without a domain get mail for this one? */
bool recipient_accepts_domain(const struct settings *settings,
			      struct store_txn *txn, struct slice domain);

/* default_domain; without it the first of lmtp.domains; without those, any. */
bool recipient_is_main_domain(const struct settings *settings,
			      struct slice domain);

/*
 * Is the domain one of this cluster's? It is if it was added, is in the
 * settings, or has an alias or a mailbox that is not a guest's. An empty
 * lmtp.domains names none.
 */
bool recipient_domain_exists(const struct settings *settings,
			     struct store_txn *txn, struct slice domain);

/*
 * Would a user or an alias of this name take the `user+detail` address of an
 * account that is privileged, and so closed to the actor? Sets `user_r` if so.
 */
bool recipient_is_reserved(const struct settings *settings,
			   struct store_txn *txn, const struct actor *actor,
			   struct slice name, struct directory_user *user_r);

/* Does the mailbox's ACL let any sender put mail into it? */
bool recipient_may_post(const struct settings *settings, struct store_txn *txn,
			const struct directory_mailbox *mailbox);

#endif
