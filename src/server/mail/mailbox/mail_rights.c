/*
 * Rights in the open mailbox (mail_rights.h).
 */
#include "server/mail/mailbox/mail_rights.h"

#include "imap/append/url.h"
#include "imap/request/thread_ids.h"
#include "node/core/node.h"
#include "server/mail/mailbox/imap_op.h"

#define ASK(type) container_of(head, struct imap_ask_##type, ask)

#define NEED_ACTIONS_MAX 3

struct need {
	uint64_t mailbox;
	/* Up to ACTION_NONE. None: it does not use the open mailbox. */
	enum action actions[NEED_ACTIONS_MAX];
};

static struct need one(uint64_t mailbox, enum action action)
{
	return (struct need){ mailbox, { action } };
}

/* REPLACE also clears the flags and keywords that it does not name. */
static struct need store_need(const struct imap_ask_store *ask)
{
	bool replaces = ask->op == IMAP_STORE_REPLACE;
	uint8_t flags =
		imap_flags_to(ask->flags | (replaces ? ask->flags_mask : 0));
	struct need need = one(ask->mailbox_id, ACTION_READ);
	size_t count = 0;

	if (flags & MAILGROUP_SEEN)
		need.actions[count++] = ACTION_MARK_SEEN;
	if (flags & MAILGROUP_DELETED)
		need.actions[count++] = ACTION_MARK_DELETED;
	if ((flags & ~(MAILGROUP_SEEN | MAILGROUP_DELETED)) ||
	    ask->keyword_count > 0 || (replaces && !ask->keywords_kept))
		need.actions[count] = ACTION_WRITE;
	return need;
}

static struct need need_of(struct imap_ask *head, uint64_t open)
{
	switch (head->kind) {
	case IMAP_ASK_SYNC:
		return one(ASK(sync)->view->mailbox_id, ACTION_READ);
	case IMAP_ASK_SEARCH:
		return one(ASK(search)->view->mailbox_id, ACTION_READ);
	case IMAP_ASK_ROWS:
		return one(ASK(rows)->mailbox_id, ACTION_READ);
	case IMAP_ASK_SORT:
		return one(ASK(sort)->mailbox_id, ACTION_READ);
	case IMAP_ASK_CHANGES:
		return one(ASK(changes)->mailbox_id, ACTION_READ);
	case IMAP_ASK_READ:
	case IMAP_ASK_STRUCTURE:
		return one(open, ACTION_READ);
	case IMAP_ASK_LOCATE:
		return one(open,
			   ASK(locate)->name.len ? ACTION_NONE : ACTION_READ);
	case IMAP_ASK_THREAD_IDS:
		return one(open, ASK(thread_ids)->name.len ? ACTION_NONE
							   : ACTION_READ);
	case IMAP_ASK_STORE:
		return store_need(ASK(store));
	case IMAP_ASK_EXPUNGE:
		return one(ASK(expunge)->mailbox_id, ASK(expunge)->unflagged
							     ? ACTION_REMOVE
							     : ACTION_EXPUNGE);
	case IMAP_ASK_COPY:
		return (struct need){ ASK(copy)->mailbox_id,
				      { ACTION_READ, ASK(copy)->move
							     ? ACTION_REMOVE
							     : ACTION_NONE } };
	case IMAP_ASK_APPEND:
		return one(open,
			   ASK(append)->replaced ? ACTION_REMOVE : ACTION_NONE);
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

	if (need.actions[0] == ACTION_NONE)
		return ERR_NONE;
	if (!open || need.mailbox != open->id)
		return ERR_DENIED;

	/* If the directory cannot be read, the last permit applies. */
	if (handle->rights_index !=
	    replica_applied(node_directory(access->loop->node)))
		(void)mail_handle_review(handle);
	for (size_t i = 0; i < NEED_ACTIONS_MAX && need.actions[i]; i++)
		if ((handle->read_only && need.actions[i] != ACTION_READ) ||
		    !permit_allows(&handle->permit, need.actions[i]))
			return ERR_DENIED;
	return ERR_NONE;
}

enum action mail_rights_action(struct imap_ask *ask)
{
	return need_of(ask, 0).actions[0];
}
