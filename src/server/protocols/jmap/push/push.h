/*
 * What the files of the pusher share. It runs on the first session loop.
 *
 *   pusher.c   the users who have subscriptions, and when each is due
 *   watch.c    their accounts, and what reports a change in one
 *   round.c    one turn of a user: reads the subscriptions and the states
 *   post.c     the requests to one subscription
 *   login.c    the credentials that a subscription belongs to
 *   identity.c the key that signs the requests
 */
#ifndef SERVER_JMAP_PUSH_PUSH_H
#define SERVER_JMAP_PUSH_PUSH_H

#include "cluster/directory/annotation/annotation.h"
#include "io/net/http_client.h"
#include "jmap/push/record.h"
#include "server/protocols/jmap/request.h"

#define PUSH_ANNOTATIONS ANNOTATION_JMAP JMAP_PUSH_NOTES

#define PUSH_COALESCE_MS 100 /* from a change to the round that reads it */

struct jmap_pusher {
	struct node *node;
	struct server_loop *loop;
	atomic_bool is_on;   /* it has hosts, and the node does not stop */
	atomic_uint pending; /* tasks, flows and requests under way */

	struct tree users; /* struct push_user, by id */
	struct tree roots; /* struct push_account, by the name of the root */
	struct list due;   /* struct push_user */
	unsigned rounds;   /* that run */
	struct list hosts; /* post.c */
	struct client_refusals failures;
	struct buf identity; /* as the last round has read it */

	struct timer tick;
	unsigned reviews;  /* ticks that still look for a new leadership */
	struct buf groups; /* watch.c: of shared accounts */
	bool uses_feeds;

	/* The search for users. */
	struct flow scan;
	bool wants_scan;
	uint64_t scanned_ms;
	struct buf scanned; /* the last user's name; empty: none is left */
	struct buf found;
};

struct push_user {
	struct tree_node node;
	struct jmap_pusher *pusher;
	uint64_t id;
	struct buf name;
	struct timer timer;
	struct list in_due;
	bool is_queued;
	struct push_round *round; /* NULL: none runs */
	bool is_due_again;        /* after that */
	unsigned failures;        /* of rounds, in a row */
	uint64_t poll_at_ms;      /* then all states are read again */

	/* Only while this node pushes for the user. */
	bool is_served;
	struct list accounts;      /* struct push_account */
	struct list subscriptions; /* struct push_subscription */
};

struct push_account {
	struct tree_node node;
	struct list link;
	struct push_user *user;
	uint64_t root;
	uint64_t name_hash;
	bool is_stale;
	bool is_listed; /* in the current round */
	bool has_index;
	json_t *states; /* by type */
	uint32_t group; /* of a shared one; else 0 */
	struct push_folder *folders;
	size_t folder_count;
};

struct push_subscription {
	struct list link;
	struct jmap_pusher *pusher;
	struct push_user *user; /* NULL: it is freed when its request ends */
	struct jmap_id id;
	json_t *record;
	bool is_listed; /* by the last read of the directory */
	bool is_gone;   /* the receiver has said so */
	bool needs_verification;

	json_t *known;   /* the states that its client has, by account */
	json_t *sending; /* those of the request under way; or NULL */
	bool is_posting;
	struct buf body;
	struct io_http_call call;
	const char *host;
	uint64_t gap_ms; /* between two requests */
	uint64_t not_before_ms;
};

static inline uint64_t push_now_ms(const struct jmap_pusher *pusher)
{
	return clock_mono_ms(io_loop_clock(pusher->loop->io));
}

/* ---- pusher.c ---- */

/* The user's next round begins after `delay_ms`, or earlier. */
void push_schedule(struct push_user *user, uint64_t delay_ms);

/*
 * Whether the user has a subscription. Appends the user's name as that has it,
 * unless `name` is NULL. Any thread.
 */
bool push_find_subscriber(const struct node *node, struct store_txn *txn,
			  uint64_t id, struct buf *name);

/* Forgets the accounts and the subscriptions. */
void push_stop_serving(struct push_user *user);

/* `keeps`: the user may still have subscriptions. Otherwise it may be freed. */
void push_round_ended(struct push_user *user, bool keeps);

/* ---- watch.c ---- */

void push_watches_init(struct jmap_pusher *pusher);

/* A new one is stale. */
struct push_account *push_account_of(struct push_user *user,
				     const struct jmap_account *account);
void push_account_free(struct push_account *account);

/* After a sync. If the folders are new, the account is stale again. */
void push_account_watch(struct push_account *account,
			const struct emails_sync *sync);

/* The directory has changed below the root with this hash of its name. */
void push_root_changed(struct jmap_pusher *pusher, uint64_t name_hash);

/* Opens the feeds that shared accounts need, or lets them close. */
void push_check_feeds(struct jmap_pusher *pusher);

/* ---- round.c ---- */

/* It ends with push_round_ended, in a later turn. */
void push_round_start(struct push_user *user);
void push_round_abandon(struct push_round *round);

/* ---- post.c ---- */

struct push_subscription *push_subscription_of(struct push_user *user,
					       struct slice id);
void push_subscription_free(struct push_subscription *subscription);

/* Sends what is to be sent, or schedules a round for when it may be. */
void push_post(struct push_subscription *subscription);

void push_hosts_stop(struct jmap_pusher *pusher);
void push_hosts_free(struct jmap_pusher *pusher);

/* ---- login.c ---- */

/* Whether the credentials that have made the subscription are still good. */
bool push_login_is_valid(const struct node *node, struct store_txn *txn,
			 const struct directory_user *user,
			 const json_t *record);

#endif
