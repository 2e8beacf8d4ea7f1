/*
 * Rights in the open mailbox (mail_rights.h).
 */
#include "server/mail/mailbox/mail_rights.h"

#include "imap/append/url.h"
#include "imap/request/thread_ids.h"
#include "node/core/node.h"
#include "server/mail/mailbox/imap_op.h"

#define ASK(type) container_of(head, struct imap_ask_##type, ask)

#define RIGHTS_TO_REMOVE (RIGHT_DELETE_MESSAGE | RIGHT_EXPUNGE)

struct need {
	uint64_t mailbox;
	uint32_t rights; /* 0: the request does not use the open mailbox */
};

/* REPLACE also clears the flags and keywords that it does not name. */
static struct need store_need(const struct imap_ask_store *ask)
{
	static const uint32_t each[] = { RIGHT_SEEN, RIGHT_DELETE_MESSAGE,
					 RIGHT_WRITE };
	bool replaces = ask->op == IMAP_STORE_REPLACE;
	uint32_t flags = ask->flags | (replaces ? ask->flags_mask : 0);
	uint32_t rights = 0;

	for (size_t i = 0; i < ARRAY_LEN(each); i++)
		if (imap_flags_to(flags) & mail_flags_allowed(each[i]))
			rights |= each[i];
	if (ask->keyword_count > 0 || (replaces && !ask->keywords_kept))
		rights |= RIGHT_WRITE;
	return (struct need){ ask->mailbox_id, rights ? rights : RIGHT_READ };
}

static struct need need_of(struct imap_ask *head, uint64_t open)
{
	switch (head->kind) {
	case IMAP_ASK_SYNC:
		return (struct need){ ASK(sync)->view->mailbox_id, RIGHT_READ };
	case IMAP_ASK_SEARCH:
		return (struct need){ ASK(search)->view->mailbox_id,
				      RIGHT_READ };
	case IMAP_ASK_ROWS:
		return (struct need){ ASK(rows)->mailbox_id, RIGHT_READ };
	case IMAP_ASK_SORT:
		return (struct need){ ASK(sort)->mailbox_id, RIGHT_READ };
	case IMAP_ASK_CHANGES:
		return (struct need){ ASK(changes)->mailbox_id, RIGHT_READ };
	case IMAP_ASK_READ:
	case IMAP_ASK_STRUCTURE:
		return (struct need){ open, RIGHT_READ };
	case IMAP_ASK_LOCATE:
		return (struct need){ open,
				      ASK(locate)->name.len ? 0 : RIGHT_READ };
	case IMAP_ASK_THREAD_IDS:
		return (struct need){ open, ASK(thread_ids)->name.len
						    ? 0
						    : RIGHT_READ };
	case IMAP_ASK_STORE:
		return store_need(ASK(store));
	case IMAP_ASK_EXPUNGE:
		return (struct need){ ASK(expunge)->mailbox_id,
				      ASK(expunge)->unflagged ? RIGHTS_TO_REMOVE
							      : RIGHT_EXPUNGE };
	case IMAP_ASK_COPY:
		return (struct need){ ASK(copy)->mailbox_id,
				      ASK(copy)->move
					      ? RIGHT_READ | RIGHTS_TO_REMOVE
					      : RIGHT_READ };
	case IMAP_ASK_APPEND:
		return (struct need){ open, ASK(append)->replaced
						    ? RIGHTS_TO_REMOVE
						    : 0 };
	case IMAP_ASK_USER_KEYS:
	case IMAP_ASK_PASSWORD:
	case IMAP_ASK_LIST:
	case IMAP_ASK_OPEN:
	case IMAP_ASK_STATUS:
	case IMAP_ASK_STATUSES:
	case IMAP_ASK_SEARCH_IN:
	case IMAP_ASK_UPLOAD:
	case IMAP_ASK_CREATE:
	case IMAP_ASK_DELETE:
	case IMAP_ASK_RENAME:
	case IMAP_ASK_SUBSCRIBE:
	case IMAP_ASK_GET_ACL:
	case IMAP_ASK_SET_ACL:
	case IMAP_ASK_RIGHTS:
	case IMAP_ASK_QUOTA:
	case IMAP_ASK_SET_QUOTA:
	case IMAP_ASK_TURN:
	case IMAP_ASK_BACKEND:
	case IMAP_ASK_NOTIFY:
	case IMAP_ASK_GET_METADATA:
	case IMAP_ASK_SET_METADATA:
	case IMAP_ASK_STRETCH:
	case IMAP_ASK_EXCERPTS:
		break;
	}
	return (struct need){ 0 };
}

enum err mail_rights_check(struct mail_handle *handle, struct imap_ask *ask)
{
	const struct watched_mailbox *open = handle->watcher.mailbox;
	const struct mail_access *access = handle->access;
	struct need need = need_of(ask, open ? open->id : 0);
	uint32_t rights;

	if (need.rights == 0)
		return ERR_NONE;
	if (!open || need.mailbox != open->id ||
	    (handle->read_only && need.rights != RIGHT_READ))
		return ERR_DENIED;

	/* If the directory cannot be read, the last known rights apply. */
	if (handle->rights_index !=
	    replica_applied(node_directory(access->loop->node)))
		(void)mail_handle_rights(handle, &rights);
	return need.rights & ~handle->rights ? ERR_DENIED : ERR_NONE;
}
