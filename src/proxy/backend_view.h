/*
 * What a login at a backend reaches: whose INBOX it opens, and which mailbox
 * names belong to other users or to shared trees. Pure.
 */
#ifndef PROXY_BACKEND_VIEW_H
#define PROXY_BACKEND_VIEW_H

#include "imap/response.h"

/* Zeroed: all names are personal. */
struct backend_view {
	struct buf namespaces; /* the NAMESPACE response; may be empty */
	struct buf owner;      /* of the INBOX, if it is not the user's own */
	uint64_t inbox_id;     /* from a Dovecot without ACLs; 0: none */
};

void backend_view_copy(struct backend_view *to,
		       const struct backend_view *from);
void backend_view_fini(struct backend_view *view);

/* Takes an untagged reply to NAMESPACE, or to GETACL or STATUS of the INBOX. */
void backend_view_take(struct backend_view *view, struct slice user,
		       struct slice line);

/*
 * The namespace of `mailbox`, and the first level below its prefix: the name of
 * a user or of a shared tree. `mailbox` is UTF-8, and `*top_r` is a part of it.
 */
enum imap_space_kind backend_view_locate(const struct backend_view *view,
					 struct slice mailbox,
					 struct slice *top_r);

/*
 * A server may take `user` as a second name of another account. The ACL of its
 * INBOX then lacks `user`, and gives the right `a` to the owner, whom this
 * returns. Empty: there is no such sign.
 */
struct slice backend_inbox_owner(const struct imap_acl_data *acl,
				 struct slice user);

/* Whether these are the capabilities of a Cyrus. */
bool backend_is_cyrus(struct slice capabilities);

#endif
