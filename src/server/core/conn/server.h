/*
 * The client side of a node: session loops, certificates, listeners, and the
 * state of each protocol. It is node->server, from node_start to node_fini.
 */
#ifndef SERVER_SERVER_H
#define SERVER_SERVER_H

#include <stdint.h>

#include "base/arena.h"
#include "base/digest.h"
#include "io/net/listener.h"
#include "io/loop.h"
#include "io/tls/tls.h"

#define SERVER_SOFTWARE "Murder" /* in greetings */
#define SERVER_LOOPS_MAX 256

struct flow;
struct node;
struct own_command;

struct server {
	struct node *node;
	struct capacity *capacity;
	struct password_cache *passwords;

	struct server_loop *loops[SERVER_LOOPS_MAX];
	struct io_loop *io_loops[SERVER_LOOPS_MAX];
	unsigned loop_count;

	struct io_tls *tls;
	struct io_tls *mupdate_tls; /* `tls`, or one for client certificates */

	/* The main loop's; with those for other nodes */
	struct io_listener **listeners;
	unsigned listener_count;
	unsigned address_count; /* configured: the size of `listeners` */
	bool listening;         /* for clients */

	/* For `status`: what a blank node with `bootstrap` waits for */
	struct buf bootstrap_wait;

	/* Each belongs to the folder of its protocol */
	struct mail_service *mail;
	struct imap_service *imap;
	const struct lmtp_config *_Atomic lmtp;
	struct forward_share *forwards; /* LMTP connections to backends */
	struct sieve_service *sieve;
	struct mupdate_service *mupdate;
	struct admin *admin;
	struct monitor *monitor;
	struct api *api;
	struct reloader *reloader;
	struct settings_watch *settings_watch;

	/*
	 * The main loop's. A reload gives each protocol a new configuration,
	 * and sessions keep the one with which they began.
	 */
	struct arena configs;

	void (*own_command)(struct flow *flow,
			    const struct own_command *command);

	/* Services; NULL until the groups are open */
	struct login_guard *login_guard;
	struct last_logins *last_logins;
	struct external *external;           /* the account sources */
	struct follower_port *follower_port; /* keeps accounts in step */
	struct oauth *oauth;                 /* keys and introspection */
	struct gate *gate;                   /* in front of foreign servers */
	struct authzid_proofs *proofs;       /* of logins at foreign servers */
	struct reconciler *reconciler;       /* with the master of a murder */
	struct troubles *troubles; /* why nodes refuse work, for status */
	struct readiness *readiness;
	struct sessions *sessions;
	struct traces *_Atomic traces;
	struct sender *sender; /* of the outgoing queues */
	struct event_sender *event_sender;
	struct scheduler *scheduler;     /* delivers invitations */
	struct jmap_pusher *jmap_pusher; /* serves push subscriptions */
	struct frontends *frontends;
	struct certificate_holder *certificate; /* the cluster's */
	struct loopback *loopback; /* tests: channels lead to this node */

	/* Work for which a stopping node waits */
	unsigned uploads; /* bodies being written (atomic) */
	/*
	 * Work that needs one more command: mailboxes that a reconciliation has
	 * hidden, and outgoing messages at their final dot
	 */
	unsigned hiding;

	_Atomic uint64_t last_guarded_user; /* an id, for move_guard.c */
	/* Bit n: the n-th of bootstrap.members is in another cluster. */
	atomic_uint rivals;

	uint8_t fake_secret[SHA256_SIZE]; /* for the keys of unknown users */
};

/*
 * Makes `loop_count` session loops, which do not run yet, and subscribes them
 * to the node's events. `server` is zeroed but for `address_count`.
 */
void server_init(struct server *server, struct node *node, unsigned loop_count);

/* After the session loops have ended; no connection is left. */
void server_fini(struct server *server);

/* The session loop that runs on `io`. */
struct server_loop *server_loop_of(const struct server *server,
				   const struct io_loop *io);

#endif
