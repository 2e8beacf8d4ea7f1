/*
 * Access to mailboxes for any protocol, on one session loop.
 *
 * A mail_access says for which user requests are made. A mail_handle runs one
 * request (imap/request/ask.h) at a time, started by imap_op_start. After an
 * OPEN, by name or by id, it has that mailbox open: it reads whichever replica
 * is well, follows the mailbox to another group, and reports changes. An access
 * may have several handles. Each sees what the others have written, but the
 * target of a MOVE between groups needs a SYNC with `read_index`.
 *
 * The operations get a permit for a mailbox that they look up, and
 * mail_rights.c checks that of the open mailbox. Bodies are read by hash: pass
 * only hashes that ROWS or LOCATE has returned, and never one from a client.
 */
#ifndef SERVER_MAILBOX_MAIL_ACCESS_H
#define SERVER_MAILBOX_MAIL_ACCESS_H

#include "cluster/access/permit.h"
#include "cluster/directory/mailboxes/namespace.h"
#include "cluster/mailgroup/mailgroup.h"
#include "imap/request/ask.h"
#include "server/core/conn/loop.h"
#include "server/accounts/login/client_login.h"
#include "server/mail/mailbox/open_name.h"
#include "server/mail/mailbox/index_reuse.h"

struct directory_mailbox;
struct log_event;
struct mail_access;
struct mail_handle;
struct pass_mark;

/*
 * Whom the session serves; filled at login. For the help desk, `name` is empty
 * and `id` is set by mail_access_read_as_owner.
 */
struct mail_user {
	struct buf name;          /* empty: nobody yet */
	uint64_t id;              /* key of seen state */
	uint32_t group;           /* home */
	struct actor actor;       /* borrows name and settings */
	struct namespace_view ns; /* likewise */
	bool sees_users; /* an administrator: "user/" is no folder of its own */
};

/* The help desk, which has no names for mailboxes and finds them by id. */
static inline bool mail_user_is_operator(const struct mail_user *user)
{
	return user->actor.kind == ACTOR_OPERATOR;
}

/*
 * The session has read a copy that has gone, and nobody knows how far: it is
 * shown one that has everything.
 */
#define MAIL_FLOOR_NEWEST UINT64_MAX

/* What the owner of an access provides. All but `answered` may be NULL. */
struct mail_hooks {
	/* Once for each request, and never inside imap_op_start. */
	void (*answered)(struct mail_handle *handle, struct imap_ask *ask);

	/* The open mailbox may have changed: a SYNC says how. */
	void (*changed)(struct mail_handle *handle);

	/* The same inside an operation: only take note, and start nothing. */
	void (*behind)(struct mail_handle *handle);

	/* The rights (enum imap_right) in the open mailbox may have changed. */
	void (*rights)(struct mail_handle *handle, uint32_t rights);

	/* After mail_handle_close, or inside it: the handle may be freed. */
	void (*closed)(struct mail_handle *handle);

	/* The client has left, so long reads may stop. */
	bool (*is_deserted)(struct mail_access *access);

	/*
	 * A wait for a majority begins, or goes on if not `anew`. It may last
	 * as long as an outage.
	 */
	void (*expects)(struct mail_access *access, bool anew);

	/* Around the uploads of one APPEND. False: the user has too many. */
	bool (*upload_begin)(struct mail_access *access);
	void (*upload_end)(struct mail_access *access);

	/* Begins a line of the log with the fields that name the client. */
	void (*log_begin)(struct mail_access *access, const char *name,
			  struct log_event *event);

	/* For LIST, on a worker: pass_marks. */
	size_t (*foreign_marks)(struct mail_access *access,
				const struct pass_mark **marks_r);
};

struct mail_access {
	struct server_loop *loop;
	const struct mail_hooks *hooks;
	const struct client *client; /* for the log; may be NULL */
	struct mail_user user; /* its id also names the share of the workers */
	struct list handles;
	bool serves_channel; /* for another node: only local replicas count */
	bool takes_old;      /* if so: that node accepts a stale replica */
	bool keeps_nothing;  /* its expunges ignore store.keep_* */
	enum mailgroup_cause cause; /* of its expunges */
	const char *caller; /* of the help desk's expunges: "unix:0"; or NULL */
	struct slice caller_domain; /* to which that caller is limited */
	struct slice pull;          /* the id of that caller's command */
	bool listed_fresh; /* the last LIST had a read index of the directory */
	/* Found without a majority. The owner clears it after each command. */
	struct {
		bool directory;
		uint32_t group; /* the last mail group; 0: none */
	} outage;
};

struct mail_handle {
	struct mail_access *access;
	struct list in_access;

	struct watcher watcher; /* the open mailbox */
	uint32_t group;         /* where it is stored */
	bool read_only;         /* as OPEN has requested */
	struct permit permit;   /* the last one, without powers */
	uint64_t rights_index;  /* the directory's log index at that time */
	bool gone;              /* it was deleted, or its name is lost */
	bool moved;             /* to another group (imap_reroute.h) */
	bool far;               /* it is read over a channel (channel_near.h) */
	/*
	 * While `far`: the log index that the handle has seen or written, or
	 * MAIL_FLOOR_NEWEST. A replica that is behind it is not read.
	 */
	uint64_t floor;
	struct list channels; /* struct channel_near */
	struct open_name name;
	bool closing;
	bool has_deleted; /* it has stored \Deleted since its last EXPUNGE */
	bool is_cold;     /* its last READ on a worker waited for the disk */

	struct save *save;        /* uploads for the next APPEND */
	uint64_t save_began;      /* a mark of loop->directory_reads */
	uint64_t save_arrivals;   /* indexes.arrivals at that time */
	struct list_names *list;  /* of a LIST that has more slices */
	struct list_basis *basis; /* op_list.h; may be NULL */

	struct index_reuse indexes;

	/* Of the request under way */
	bool rerouted; /* it has met a move (imap_reroute.h) */
	bool detoured; /* local storage has failed it (imap_copy.h) */
};

void mail_access_init(struct mail_access *access, struct server_loop *loop,
		      const struct mail_hooks *hooks);

/* After a login. An application password gives no powers. */
void mail_access_set_user(struct mail_access *access,
			  const struct login_user *from);

/* The same without the view and the rights of an administrator. */
void mail_access_set_plain_user(struct mail_access *access,
				const struct login_user *from);

void mail_access_set_operator(struct mail_access *access);

/* An operator sees the \Seen flags of the mailbox's owner, if it has one. */
void mail_access_read_as_owner(struct mail_access *access,
			       const struct directory_mailbox *mailbox);

/* Forgets the user. Afterwards the access owns no memory. */
void mail_access_logout(struct mail_access *access);

void mail_handle_init(struct mail_handle *handle, struct mail_access *access);

/*
 * These three are for a handle without a request under way. The first leaves
 * the open mailbox, which another OPEN requires. The second also drops uploads
 * and channels. The third also ends the handle, which with its access must live
 * until mail_hooks.closed.
 */
void mail_handle_unwatch(struct mail_handle *handle);
void mail_handle_reset(struct mail_handle *handle);
void mail_handle_close(struct mail_handle *handle);

/*
 * Updates `permit`, `gone` and `moved` by the local directory. False: it cannot
 * be read.
 */
bool mail_handle_review(struct mail_handle *handle);

/* ---- for the operations ---- */

/* The handle has seen the group at this log index. */
void mail_handle_saw(struct mail_handle *handle, uint32_t group,
		     uint64_t index);

/* These call the hooks. */
void mail_handle_changed(struct mail_handle *handle);
void mail_handle_is_behind(struct mail_handle *handle);
void mail_handle_check_closed(struct mail_handle *handle);
void mail_access_expects(struct mail_access *access);
bool mail_access_is_deserted(struct mail_access *access);

#endif
