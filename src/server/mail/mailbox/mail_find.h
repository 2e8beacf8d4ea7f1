/*
 * The rules for names, rights and quotas that IMAP, POP3, LMTP, Sieve and DAV
 * share. `txn` reads the directory. Any thread.
 */
#ifndef SERVER_MAILBOX_MAIL_FIND_H
#define SERVER_MAILBOX_MAIL_FIND_H

#include "base/arena.h"
#include "cluster/access/access.h"
#include "cluster/access/permit.h"
#include "cluster/directory/directory.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "node/settings/settings.h"

struct node;

/*
 * Finds the mail folder that is called `folder` in the view, whatever its ACL.
 * ERR_NOTFOUND: there is none, or it is foreign or in quarantine. ERR_INVALID,
 * ERR_LIMIT: there can be none. mailbox_r->name is always set: to the internal
 * name, in the arena, or empty if there is no such name.
 */
must_use enum err mail_find(const struct namespace_view *view,
			    struct store_txn *txn, struct slice folder,
			    struct arena *arena,
			    struct directory_mailbox *mailbox_r);

/*
 * Finds the mailbox whose ACL decides whether `user` may create the internal
 * `name`: the nearest one above it (RFC 4314 section 4). It may be foreign or
 * in quarantine. False: no ACL gives the user rights there.
 */
must_use bool mail_find_parent(const struct settings *settings,
			       struct store_txn *txn, struct slice name,
			       struct slice user,
			       struct directory_mailbox *parent_r);

/*
 * Visits the internal names that are shared with the user in any spelling, with
 * the user's groups, or with anyone, until `visit` returns false. None is the
 * user's own. They are in the arena or the transaction; one may come twice.
 */
typedef bool mail_share_visit(void *arg, const struct access *access,
			      struct slice name);
void mail_find_shares(const struct node *node, const struct access *access,
		      struct arena *arena, mail_share_visit *visit, void *arg);

/* A folder for spam, by its special uses or its usual name. */
bool mail_is_junk(struct slice name, uint8_t uses);

/* What a new message may have of MAILGROUP_FLAGS_ALL (RFC 4314 section 4). */
uint8_t mail_flags_allowed(const struct permit *permit);

/*
 * A mailbox as the target of a command, with the quota of its owner or of its
 * shared tree. In a full domain nothing fits. Only its name, id and root are
 * used.
 */
struct mailgroup_target mail_target(const struct settings *settings,
				    struct store_txn *txn,
				    const struct directory_mailbox *mailbox);

/* The same for a delivery, which a domain's kept mail stops later. */
struct mailgroup_target
mail_delivery_target(const struct settings *settings, struct store_txn *txn,
		     const struct directory_mailbox *mailbox);

/*
 * The mailbox with this id, if it is served. With `with_held`, also a deleted
 * or a kept one of a user on hold; only the help desk may read those.
 */
bool mail_find_id(struct store_txn *txn, uint64_t id, bool with_held,
		  struct directory_mailbox *mailbox_r);

#endif
