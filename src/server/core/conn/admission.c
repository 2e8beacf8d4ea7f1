/*
 * The table of admitted connections (admission.h).
 *
 * Every operation takes logarithmic time, also under a flood from many
 * addresses: the queues that are not empty are kept in a tree in the order in
 * which they lose connections.
 */
#include "server/core/conn/admission.h"

#include "base/compare.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "base/tree.h"
#include "io/net/network.h"

/* Waiting connections of one address, oldest first. */
struct admission_queue {
	struct tree_node node; /* first; in `victims` unless it is empty */
	struct list tickets;
	unsigned count;
	bool trusted;
};

struct admission_host {
	struct tree_node node; /* first */
	struct io_network network;
	bool trusted; /* part of the key: a /64 may be trusted in part */
	unsigned count;
	struct admission_queue silent;
	struct admission_queue talking;
};

struct admission_user {
	struct tree_node node; /* first */
	uint64_t id;
	unsigned count;
};

/* The connections of one kind. */
struct pool {
	struct tree hosts;
	struct tree victims; /* struct admission_queue */
	unsigned count;
	unsigned waiting;
};

struct admission {
	pthread_mutex_t lock;
	struct admission_limits limits;
	struct pool logins;
	struct pool lmtp;
	struct tree users;
	uint64_t serial;
};

static struct pool *pool_of(struct admission *admission,
			    const struct admission_ticket *ticket)
{
	return ticket->kind == ADMISSION_LMTP ? &admission->lmtp
					      : &admission->logins;
}

/* ---- orders ---- */

static struct admission_ticket *oldest_of(const struct admission_queue *queue)
{
	if (queue->count == 0)
		return NULL;
	return LIST_ENTRY(queue->tickets.next, struct admission_ticket, link);
}

static int victim_order(const void *a, const void *b)
{
	const struct admission_queue *first = a;
	const struct admission_queue *second = b;

	MUST(first->count > 0 && second->count > 0);
	if (first->trusted != second->trusted)
		return compare_numbers(first->trusted, second->trusted);
	if (first->count != second->count)
		return compare_numbers(second->count, first->count);
	return compare_numbers(oldest_of(first)->serial,
			       oldest_of(second)->serial);
}

static int host_order(const void *a, const void *b)
{
	const struct admission_host *first = a;
	const struct admission_host *second = b;

	if (first->trusted != second->trusted)
		return compare_numbers(first->trusted, second->trusted);
	return io_network_compare(&first->network, &second->network);
}

/* ---- hosts and users: each exists while it has a connection ---- */

static struct admission_host *host_ref(struct pool *pool,
				       const struct io_addr *addr, bool trusted)
{
	struct admission_host *host = mem_zalloc(1, sizeof(*host));
	struct tree_node *known;

	host->network = io_network_of_client(addr);
	host->trusted = host->silent.trusted = host->talking.trusted = trusted;
	list_init(&host->silent.tickets);
	list_init(&host->talking.tickets);
	known = tree_insert(&pool->hosts, &host->node);
	if (known) {
		mem_free(host);
		host = TREE_ENTRY(known, struct admission_host, node);
	}
	host->count++;
	return host;
}

static void host_unref(struct pool *pool, struct admission_host *host)
{
	if (--host->count > 0)
		return;
	tree_remove(&pool->hosts, &host->node);
	mem_free(host);
}

static struct admission_user *user_ref(struct admission *admission, uint64_t id)
{
	struct admission_user *user = mem_zalloc(1, sizeof(*user));
	struct tree_node *known;

	user->id = id;
	known = tree_insert(&admission->users, &user->node);
	if (known) {
		mem_free(user);
		user = TREE_ENTRY(known, struct admission_user, node);
	}
	user->count++;
	return user;
}

static void user_unref(struct admission *admission, struct admission_user *user)
{
	if (--user->count > 0)
		return;
	tree_remove(&admission->users, &user->node);
	mem_free(user);
}

/* ---- queues ---- */

static void enqueue(struct admission *admission, struct admission_queue *queue,
		    struct admission_ticket *ticket, uint64_t now_ms)
{
	struct pool *pool = pool_of(admission, ticket);

	if (queue->count > 0)
		tree_remove(&pool->victims, &queue->node);
	ticket->queue = queue;
	ticket->since_ms = now_ms;
	ticket->serial = ++admission->serial;
	list_append(&queue->tickets, &ticket->link);
	queue->count++;
	pool->waiting++;
	MUST(!tree_insert(&pool->victims, &queue->node));
}

static void dequeue(struct admission *admission,
		    struct admission_ticket *ticket)
{
	struct pool *pool = pool_of(admission, ticket);
	struct admission_queue *queue = ticket->queue;

	tree_remove(&pool->victims, &queue->node);
	ticket->queue = NULL;
	list_remove(&ticket->link);
	queue->count--;
	pool->waiting--;
	if (queue->count > 0)
		MUST(!tree_insert(&pool->victims, &queue->node));
}

static void forget(struct admission *admission, struct admission_ticket *ticket)
{
	struct pool *pool = pool_of(admission, ticket);

	if (ticket->queue)
		dequeue(admission, ticket);
	if (ticket->user)
		user_unref(admission, ticket->user);
	host_unref(pool, ticket->host);
	ticket->user = NULL;
	ticket->host = NULL;
	pool->count--;
}

/* ---- making room ---- */

static void evict(struct admission *admission, struct admission_ticket *victim,
		  enum admission_verdict why)
{
	MUST(victim && victim->queue);
	forget(admission, victim);
	victim->evict(victim, why);
}

static bool evict_from_pool(struct admission *admission, struct pool *pool)
{
	struct tree_node *first = tree_first(&pool->victims);

	if (!first)
		return false;
	evict(admission,
	      oldest_of(TREE_ENTRY(first, struct admission_queue, node)),
	      ADMISSION_NODE_FULL);
	return true;
}

/* Of the kind that has more to give up; LMTP keeps what is reserved for it. */
static bool evict_any(struct admission *admission)
{
	unsigned kept = admission->limits.lmtp;

	if (admission->lmtp.count > kept + admission->logins.waiting)
		return evict_from_pool(admission, &admission->lmtp);
	return evict_from_pool(admission, &admission->logins);
}

static bool evict_from_host(struct admission *admission,
			    struct admission_host *host, uint64_t now_ms)
{
	struct admission_ticket *victim = oldest_of(&host->silent);
	struct admission_ticket *other = oldest_of(&host->talking);

	if (!victim || (other && other->serial < victim->serial))
		victim = other;
	if (!victim || victim->since_ms + ADMISSION_GRACE_MS > now_ms)
		return false;
	evict(admission, victim, ADMISSION_ADDRESS_FULL);
	return true;
}

/* Connections that can be added before the node is full; may be negative. */
static int64_t room(const struct admission *admission)
{
	return (int64_t)admission->limits.connections + admission->limits.lmtp -
	       admission->logins.count - admission->lmtp.count;
}

static bool make_room(struct admission *admission, enum admission_kind kind)
{
	if (kind == ADMISSION_LOGIN &&
	    admission->logins.count >= admission->limits.connections)
		return evict_from_pool(admission, &admission->logins);
	if (room(admission) > 0)
		return true;
	/* The limit may have sunk below those that have logged in. */
	if (kind == ADMISSION_LMTP &&
	    admission->lmtp.count < admission->limits.lmtp)
		return true;
	return evict_any(admission) ||
	       (kind == ADMISSION_LMTP &&
		evict_from_pool(admission, &admission->lmtp));
}

/* ---- tickets ---- */

enum admission_verdict admission_enter(struct admission *admission,
				       struct admission_ticket *ticket,
				       const struct io_addr *addr,
				       uint64_t now_ms)
{
	struct pool *pool = pool_of(admission, ticket);
	bool exempt = ticket->trusted || addr->kind == IO_ADDR_UNIX;
	enum admission_verdict verdict = ADMISSION_OK;
	struct admission_host *host;

	mutex_lock(&admission->lock);
	host = host_ref(pool, addr, ticket->trusted);
	if (!exempt && host->count > admission->limits.per_address &&
	    !evict_from_host(admission, host, now_ms))
		verdict = ADMISSION_ADDRESS_FULL;
	else if (!make_room(admission, ticket->kind))
		verdict = ADMISSION_NODE_FULL;
	if (verdict == ADMISSION_OK) {
		ticket->host = host;
		pool->count++;
		enqueue(admission, &host->silent, ticket, now_ms);
	} else {
		host_unref(pool, host);
	}
	mutex_unlock(&admission->lock);
	return verdict;
}

void admission_touch(struct admission *admission,
		     struct admission_ticket *ticket, uint64_t now_ms)
{
	mutex_lock(&admission->lock);
	if (ticket->queue) {
		dequeue(admission, ticket);
		enqueue(admission, &ticket->host->talking, ticket, now_ms);
	}
	mutex_unlock(&admission->lock);
}

/* `user->count` includes the connection that is logging in. */
static bool user_fits(const struct admission *admission,
		      const struct admission_user *user)
{
	const struct pool *pool = &admission->logins;
	unsigned logged_in = pool->count - pool->waiting + 1;

	if (user->count > admission->limits.per_user)
		return false;
	return user->count <= ADMISSION_USER_MIN ||
	       logged_in + user->count <= admission->limits.connections;
}

static enum admission_verdict login(struct admission *admission,
				    struct admission_ticket *ticket,
				    uint64_t user_id)
{
	struct admission_user *user = NULL;

	if (!ticket->host)
		return ADMISSION_NODE_FULL;
	if (!ticket->queue)
		return ADMISSION_OK; /* it counts as logged in already */
	if (user_id != 0 && !ticket->trusted)
		user = user_ref(admission, user_id);
	if (user && !user_fits(admission, user)) {
		user_unref(admission, user);
		return ADMISSION_USER_FULL;
	}
	ticket->user = user;
	dequeue(admission, ticket);
	return ADMISSION_OK;
}

enum admission_verdict admission_login(struct admission *admission,
				       struct admission_ticket *ticket,
				       uint64_t user_id)
{
	enum admission_verdict verdict;

	MUST(ticket->kind == ADMISSION_LOGIN);
	mutex_lock(&admission->lock);
	verdict = login(admission, ticket, user_id);
	mutex_unlock(&admission->lock);
	return verdict;
}

void admission_leave(struct admission *admission,
		     struct admission_ticket *ticket)
{
	mutex_lock(&admission->lock);
	if (ticket->host)
		forget(admission, ticket);
	mutex_unlock(&admission->lock);
}

bool admission_is_full(struct admission *admission, unsigned *limit_r)
{
	unsigned logged_in;

	mutex_lock(&admission->lock);
	logged_in = admission->logins.count - admission->logins.waiting;
	*limit_r = admission->limits.connections;
	mutex_unlock(&admission->lock);
	return logged_in >= *limit_r;
}

/* ---- life ---- */

void admission_set_limits(struct admission *admission,
			  const struct admission_limits *limits)
{
	mutex_lock(&admission->lock);
	admission->limits = *limits;
	while (admission->logins.count > limits->connections)
		if (!evict_from_pool(admission, &admission->logins))
			break;
	while (room(admission) < 0)
		if (!evict_any(admission))
			break;
	mutex_unlock(&admission->lock);
}

struct admission *admission_new(const struct admission_limits *limits)
{
	struct admission *admission = mem_zalloc(1, sizeof(*admission));

	/* tidy: allow mutex_init: the limits span all session loops */
	mutex_init(&admission->lock);
	admission->limits = *limits;
	tree_init(&admission->logins.hosts, host_order,
		  TREE_WHOLE(struct admission_host, node));
	tree_init(&admission->logins.victims, victim_order,
		  TREE_WHOLE(struct admission_queue, node));
	tree_init(&admission->lmtp.hosts, host_order,
		  TREE_WHOLE(struct admission_host, node));
	tree_init(&admission->lmtp.victims, victim_order,
		  TREE_WHOLE(struct admission_queue, node));
	tree_init(&admission->users, compare_u64,
		  TREE_KEY(struct admission_user, node, id));
	return admission;
}

void admission_free(struct admission **admissionp)
{
	struct admission *admission = *admissionp;

	*admissionp = NULL;
	MUST(admission->logins.count == 0 && admission->lmtp.count == 0);
	MUST(tree_empty(&admission->users));
	mutex_fini(&admission->lock);
	mem_free(admission);
}
