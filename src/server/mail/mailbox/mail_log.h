/*
 * Log events that say who removed or moved mail, or changed a folder or its ACL
 * (murderd(8)). Names are internal ones.
 *
 * `err` is the result of the change. A refusal is not logged, and an unknown
 * outcome is marked.
 */
#ifndef SERVER_MAILBOX_MAIL_LOG_H
#define SERVER_MAILBOX_MAIL_LOG_H

#include "cluster/directory/directory_command.h"
#include "server/mail/mailbox/mail_access.h"

void mail_log_expunge(struct mail_access *access, uint64_t mailbox,
		      const struct uidset *uids, enum err err);

/*
 * Appends the deleter for kept messages (mailgroup_kept.h). That is nothing if
 * the log would not name it either.
 */
void mail_log_deleter(const struct mail_access *access, struct buf *out);

/* The same for a client, which may be NULL, and for an admin caller. */
void mail_log_client_deleter(const struct node *node,
			     const struct client *client, struct buf *out);
void mail_log_caller_deleter(const char *caller, struct slice domain,
			     struct slice pull, struct buf *out);

/* The messages got the UIDs from `first_uid` on; 0: that is not known. */
void mail_log_move(struct mail_access *access, uint64_t mailbox,
		   const struct uidset *uids, struct slice to,
		   uint32_t first_uid, enum err err);

/* The same after a success, with the id of the target. */
void mail_log_move_by_id(struct mail_access *access, uint64_t mailbox,
			 const struct uidset *uids, uint64_t to);

/* A rename, or a deletion if `to` is empty. */
void mail_log_folder(const struct node *node, const struct client *client,
		     struct slice name, struct slice to, enum err err);

/* `edit` NULL: the whole list was replaced by `acl`. */
void mail_log_acl(const struct node *node, const struct client *client,
		  struct slice name, const struct directory_set_acl *edit,
		  struct slice acl, enum err err);

#endif
