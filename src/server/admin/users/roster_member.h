/*
 * Members of aliases, posters of lists and those who may send as a user, as an
 * administrator types them. Any thread.
 */
#ifndef SERVER_USERS_ROSTER_MEMBER_H
#define SERVER_USERS_ROSTER_MEMBER_H

#include "cluster/directory/accounts/roster.h"
#include "server/admin/admin_call.h"

#define ROSTER_NEEDS_LISTS                                               \
	"lists, senders, and members other than users and aliases need " \
	"every node to be upgraded first"

#define ROSTER_DOMAIN_IS_RENAMED \
	"the domain is being renamed; wait for the end of that"

/* Appends the stored form of the argument "name". False: the call has failed.
 */
must_use bool roster_prepare_name(struct admin_call *call,
				  enum roster_kind kind, struct buf *name);

struct member_search {
	struct admin_call *call;
	struct store_txn *txn;
	enum roster_kind kind;
	struct slice name; /* of the roster */
	bool add;          /* or else it must be a member */
	struct buf *found; /* a list of people.h, which gets the stored form */
	struct buf *why;   /* after an error */
};

/*
 * group:NAME, a user, or an address; for a poster also @DOMAIN and "anyone". A
 * caller who is bound to a domain learns nothing about names outside it.
 */
must_use enum err roster_member_find(const struct member_search *search,
				     struct slice typed);

/* An address that is not looked up. */
must_use enum err roster_member_find_outside(const struct member_search *search,
					     struct slice typed);

/* A shared folder, by its internal name or as in the alias's domain. */
must_use enum err roster_member_find_folder(const struct member_search *search,
					    struct slice typed);

/* A stored member as it is typed; empty for a folder that is gone. */
struct slice roster_member_text(struct store_txn *txn, struct slice stored);

/* May the caller know who this member is? */
bool roster_member_is_visible(const struct admin_call *call,
			      struct store_txn *txn, struct slice stored);

/* A new array of those members' texts; without `call`, of all. */
json_t *roster_members_json(const struct admin_call *call,
			    struct store_txn *txn, enum roster_kind kind,
			    struct slice name);

#endif
