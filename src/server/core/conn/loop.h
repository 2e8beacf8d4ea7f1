/*
 * A session loop: connections, the mailboxes that they watch, shared views.
 *
 * One per core by default; a session stays on its loop. Everything here is for
 * the loop's own thread, except server_loop_publish.
 */
#ifndef SERVER_LOOP_H
#define SERVER_LOOP_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"
#include "base/task.h"
#include "base/tree.h"
#include "imap/session/view.h"
#include "io/loop.h"
#include "server/core/conn/client.h"
#include "server/core/conn/pacer.h"
#include "server/core/conn/shared_reads.h"
#include "server/core/conn/server.h"

struct capacity;
struct io_stream;
struct loop_stop;
struct meters;
struct node;

#define USERS_BOOK_TAGS 64 /* domains whose ctag a loop keeps */
#define WATCHED_SLOTS 8191 /* a prime */

/* See server/protocols/dav/sharing/users_book.h. */
struct users_book_slot {
	uint64_t domain; /* a hash */
	uint64_t digest;
	uint64_t until_ms;
};

struct server_loop {
	struct node *node;
	struct capacity *capacity; /* the server's */
	struct io_loop *io;
	struct executor *executor; /* of io */
	struct list links;         /* struct server_link: all connections */
	unsigned link_count;
	unsigned number;   /* among the loops of the node */
	uint64_t accepted; /* connections so far, for their ids */
	struct client_refusals refusals;
	struct client_refusals throttles; /* apart, as fail2ban needs them */
	struct list dials;    /* struct login_foreign: waiting for a backend */
	struct list channels; /* struct channel_near, of all its sessions */
	struct pacer pacer;
	struct shared_reads directory_reads;
	struct meters *meters; /* meters.h; any thread may read them */
	atomic_uint logins; /* connections with a user; the applier reads it */
	struct tree mailboxes; /* struct watched_mailbox by id */
	unsigned watched;      /* how many; appliers look at it (atomic) */
	atomic_uint watched_slots[WATCHED_SLOTS]; /* the same, by id */
	struct {
		struct list followers; /* struct names_follower */
		atomic_uint count;     /* of them; the applier looks at it */
		atomic_bool told;      /* the task is under way */
		struct task task;
	} names;
	struct {
		uint64_t since_ms;
		unsigned lines;
		unsigned left_out;
	} told;                 /* about MUPDATE clients, in the log */
	struct loop_stop *stop; /* node_stop.c; NULL: not stopping */
	struct users_book_slot users_books[USERS_BOOK_TAGS];
	/* Called when a connection has gone; may be NULL. */
	void (*link_left)(struct server_loop *loop);
};

/* The head of every connection of a session loop: IMAP, LMTP. */
struct server_link {
	struct list link; /* in loop->links */
	struct server_loop *loop;
	struct io_stream *stream; /* NULL: closed */
	struct client client;     /* zeroed for a channel's serving end */
	/* It has no stream, but a client on another loop waits for it. */
	atomic_bool awaited;
	/* The server stops: say so and close as soon as may be. */
	void (*shutdown)(struct server_link *link);
	/* A command waits for its answer, which the client ought to hear. */
	bool (*is_busy)(struct server_link *link);
};

/* Enters the loop's list; `leave` takes it out and tells a stopping node. */
void server_link_enter(struct server_link *link, struct server_loop *loop);
void server_link_leave(struct server_link *link);

struct server_loop *server_loop_new(struct node *node, unsigned number);

/* After its thread has ended; no connection is left. */
void server_loop_free(struct server_loop **loopp);

/* ---- who watches what ---- */

/* A selected mailbox as this loop knows it; exists while it is watched. */
struct watched_mailbox {
	struct tree_node node;
	uint64_t id;
	struct list watchers;     /* struct watcher */
	struct imap_view *latest; /* newest view made here; may be NULL */
	bool telling;             /* its watchers are being told */
};

struct watcher;

typedef void watcher_changed(struct watcher *watcher);

struct watcher {
	struct list link;
	struct watched_mailbox *mailbox; /* NULL: watches nothing */
	watcher_changed *changed; /* the mailbox changed in the local copy */
	watcher_changed *rights;  /* its access list may have changed */
	uint64_t user; /* no other's private \Seen is a change; 0: any is */
};

/* `watcher` watches one mailbox at a time. */
void server_loop_watch(struct server_loop *loop, struct watcher *watcher,
		       uint64_t mailbox_id);
void server_loop_unwatch(struct server_loop *loop, struct watcher *watcher);

/* Remembers the newest view of a watched mailbox; takes a reference. */
void server_loop_offer_view(struct server_loop *loop, struct imap_view *view);

/* Borrowed; NULL if none is known. */
struct imap_view *server_loop_view(struct server_loop *loop,
				   uint64_t mailbox_id);

/*
 * From any thread (appliers): these mailboxes changed. Copies the ids; the
 * watchers are told in a later turn of their loop. A loop that watches none of
 * them is seldom woken.
 */
void server_loop_publish(struct server_loop *loop, const uint64_t *ids,
			 size_t count);

/*
 * The same, but of ids[i] only watchers for readers[i] are told, unless that is
 * 0. `readers` may be NULL.
 */
void server_loop_publish_for(struct server_loop *loop, const uint64_t *ids,
			     const uint64_t *readers, size_t count);

/* The same for all mailboxes: copies of some may have gone. */
void server_loop_publish_all(struct server_loop *loop);

/* The same for access lists; count 0: any mailbox's may have changed. */
void server_loop_publish_rights(struct server_loop *loop, const uint64_t *ids,
				size_t count);

/* ---- who follows the directory's names ---- */

struct names_follower {
	struct list link; /* in loop->names.followers */
	bool follows;
	/* Some may have changed in the local copy. May free the follower. */
	void (*changed)(struct names_follower *follower);
};

/* What changes afterwards is told, in a later turn. Twice is once. */
void server_loop_follow(struct server_loop *loop,
			struct names_follower *follower);
void server_loop_unfollow(struct server_loop *loop,
			  struct names_follower *follower);

/* From the directory's applier: tells them, once for many calls. */
void server_loop_publish_names(struct server_loop *loop);

#endif
