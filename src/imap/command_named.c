/*
 * The mailbox that a command names, for proxies and traces.
 */
#include "imap/command.h"

const struct imap_mailbox *
imap_command_named(const struct imap_command *command)
{
	switch (command->kind) {
	case IMAP_APPEND:
	case IMAP_REPLACE:
		return &command->append.mailbox;
	case IMAP_COPY:
	case IMAP_MOVE:
		return &command->copy.mailbox;
	case IMAP_CREATE:
		return &command->create.mailbox;
	case IMAP_DELETE:
	case IMAP_GETACL:
	case IMAP_GETQUOTA:
	case IMAP_GETQUOTAROOT:
	case IMAP_MYRIGHTS:
	case IMAP_SUBSCRIBE:
	case IMAP_UNSUBSCRIBE:
		return &command->mailbox;
	case IMAP_DELETEACL:
	case IMAP_LISTRIGHTS:
	case IMAP_SETACL:
		return &command->acl.mailbox;
	case IMAP_EXAMINE:
	case IMAP_SELECT:
		return &command->select.mailbox;
	case IMAP_GETMETADATA:
	case IMAP_SETMETADATA:
		return &command->metadata.mailbox;
	case IMAP_RENAME:
		return &command->rename.from;
	case IMAP_SETQUOTA:
		return &command->setquota.root;
	case IMAP_STATUS:
		return &command->status.mailbox;
	case IMAP_AUTHENTICATE:
	case IMAP_CANCELUPDATE:
	case IMAP_CAPABILITY:
	case IMAP_CHECK:
	case IMAP_CLOSE:
	case IMAP_COMPRESS:
	case IMAP_ENABLE:
	case IMAP_ESEARCH:
	case IMAP_EXPUNGE:
	case IMAP_FETCH:
	case IMAP_ID:
	case IMAP_IDLE:
	case IMAP_LIST:
	case IMAP_LOGIN:
	case IMAP_LOGOUT:
	case IMAP_LSUB:
	case IMAP_NAMESPACE:
	case IMAP_NOOP:
	case IMAP_NOTIFY:
	case IMAP_SEARCH:
	case IMAP_SORT:
	case IMAP_STARTTLS:
	case IMAP_STORE:
	case IMAP_THREAD:
	case IMAP_UNAUTHENTICATE:
	case IMAP_UNSELECT:
	case IMAP_XLIST:
		break;
	}
	return NULL;
}
