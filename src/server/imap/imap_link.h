/*
 * One IMAP client: the stream below, the session core, the port between.
 *
 * dialog.h drives the session. What it asks goes to the ops (imap_op.h), which
 * answer through imap_link_answer.
 */
#ifndef SERVER_IMAP_LINK_H
#define SERVER_IMAP_LINK_H

#include "base/arena.h"
#include "cluster/directory/namespace.h"
#include "cluster/directory/rights.h"
#include "imap/session.h"
#include "server/conn/dialog.h"
#include "server/conn/memory_shares.h"
#include "server/login/client_login.h"

/* The feature level of the requests SORT and SEARCH_IN. */
#define IMAP_LEVEL_SORT 8

struct imap_op;
struct append; /* op_append.c: uploads of the APPEND under way */
struct list_names;
struct foreign_pass;
struct notify_watch;

/* Whom the session serves; filled at login. */
struct imap_user {
	struct buf name;          /* empty: nobody yet */
	uint64_t id;              /* key of seen state */
	uint32_t group;           /* home */
	struct identity identity; /* borrows name */
	struct namespace_view ns; /* borrows name and settings */
	bool administers;         /* at login: see administration.h */
	bool sees_users;          /* if so: "user/" is no folder of its own */
};

/* login_user_owns_name for the user of a session. */
static inline bool client_login_owns_name(struct store_txn *txn,
					  const struct imap_user *user)
{
	return login_user_owns_name(txn, buf_slice(&user->name), user->id);
}

/*
 * The session has read a copy that has gone, and nobody knows how far: it is
 * shown one that has everything.
 */
#define IMAP_LINK_NEWEST UINT64_MAX

/*
 * Ops work for a link: a client of this node, with stream and session, or the
 * seat of a session of another node, which has neither (channel_seat.c).
 */
struct imap_link {
	struct dialog dialog;
	struct server_loop *loop; /* the same as dialog.head.loop */
	struct imap_port port;
	struct imap_user user;
	struct login login;        /* unused by a seat */
	struct watcher watcher;    /* the selected mailbox */
	uint64_t began_us;         /* of the command; 0: it is not timed */
	uint32_t mailbox_group;    /* where it lives */
	bool mailbox_gone;         /* the directory has it no more */
	bool moved;                /* to another group (imap_reroute.h) */
	uint64_t reroute_until_ms; /* of the request under way; 0: no reroute */
	bool far;      /* it is read over a channel (channel_near.h) */
	bool detoured; /* the request under way has failed here (imap_copy.h) */
	/*
	 * Log index of its group that the session has seen, or written at: a
	 * copy that is behind it is not shown. While `far`.
	 */
	uint64_t floor;       /* or IMAP_LINK_NEWEST */
	struct list channels; /* struct channel_near */
	bool ending;          /* all else is freed, channels are left */
	void (*answered)(struct imap_link *link,
			 struct imap_ask *ask); /* of a seat; else NULL */
	/* Takes the answers if the session is not of IMAP; else NULL. */
	void (*guest)(struct imap_link *link, struct imap_ask *ask);
	bool expunges_unmarked; /* EXPUNGE needs no \Deleted flag */
	bool deserted;     /* nobody is at the other end of the seat any more */
	bool takes_old;    /* the seat's ask: nobody has a copy that is not */
	bool listed_fresh; /* the last LIST had a read index of the directory */
	struct {           /* found without a majority during this command */
		bool directory;
		uint32_t group; /* the last mail group; 0: none */
	} outage;
	struct timer cancel; /* imap_cancel.c */
	unsigned cancel_checks;
	struct pacer_step paced; /* gives `paced_ask` back to the session */
	struct imap_ask *paced_ask;
	struct append *append;
	struct memory_ticket structure; /* of the FETCH under way */
	struct list_names *list;        /* of a LIST that has more slices */
	struct imap_op *starting;       /* begun inside the session's call */
	struct foreign_pass *foreign;   /* foreign_pass.h; may be NULL */
	struct notify_watch *notify;    /* notify/watch.h; may be NULL */
	unsigned watches; /* that one, and those that have not ended yet */
};

/* Prepares a zeroed link, apart from its dialog. */
void imap_link_init(struct imap_link *link, struct server_loop *loop);

/* A client has arrived; `implicit_tls`: on a port where TLS comes first. */
void imap_link_accept(struct server_loop *loop, struct io_accepted *accepted,
		      bool implicit_tls);

/* The session serves this user from now on. */
void imap_link_set_user(struct imap_link *link, const struct login_user *from);

/* Puts a local session in the place of the link's relay (imap_relay.h). */
void imap_link_resume(struct imap_link *link, const struct login_user *user,
		      const struct imap_resume *resume);

/* `ended` of the link's dialog. */
void imap_link_ended(struct dialog *dialog);

/* Gives an ask back to the session; from the link's loop, late. */
void imap_link_answer(struct imap_link *link, struct imap_ask *ask);

/* Something was proposed for the client: dialog_expects; of a seat nothing. */
void imap_link_expects(struct imap_link *link);

/* Nobody waits for answers any more. */
bool imap_link_is_deserted(const struct imap_link *link);

/* The selected mailbox has changed: whoever idles is told. */
void imap_link_changed(struct imap_link *link);

/* The same while an ask is under way: it is told with its command's end. */
void imap_link_is_behind(struct imap_link *link);

/* The session has seen the group at this log index. */
void imap_link_saw(struct imap_link *link, uint32_t group, uint64_t index);

/* The last channel, connection to a backend or watch has ended. */
void imap_link_channels_ended(struct imap_link *link);

/* The mailbox is not selected any more, or was not in the end. */
void imap_link_unwatch(struct imap_link *link);

/*
 * The user's rights in the watched mailbox, by the local copy; link->
 * mailbox_gone says whether it is there. False: the directory cannot be read.
 */
bool imap_link_rights(struct imap_link *link, uint32_t *rights_r);

#endif
