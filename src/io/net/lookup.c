/*
 * The queries of lookup.h. A query lives until its thread has ended and all its
 * lookups are finished. A numeric address needs no thread.
 */
#include "io/net/lookup.h"

#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "base/mem.h"
#include "base/panic.h"
#include "base/text/unicode.h"
#include "base/threads/mutex.h"
#include "io/clock.h"
#include "io/sys.h"

struct lookup_query {
	struct io_place place;
	uint64_t began_ms;
	struct addrinfo *list;
	/* Under the lock */
	struct list link;    /* in `running` */
	struct list waiting; /* its lookups, until it has ended */
	bool has_ended;
	unsigned users; /* lookups, and the thread */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list running = LIST_INIT(running); /* the oldest first */

/* libuv converts the name to Punycode. Without a callback, it blocks. */
static int ask_unicode(struct lookup_query *query, const char *port,
		       const struct addrinfo *hints)
{
	uv_getaddrinfo_t request = { 0 };
	uv_loop_t loop;
	int rc;

	if (uv_loop_init(&loop) < 0)
		return EAI_SYSTEM;
	rc = uv_getaddrinfo(&loop, &request, NULL, query->place.host, port,
			    hints);
	MUST(uv_loop_close(&loop) == 0);
	query->list = request.addrinfo;
	if (rc == UV_EAI_NONAME)
		return EAI_NONAME;
	return rc < 0 ? EAI_FAIL : 0;
}

static int ask(struct lookup_query *query, int flags)
{
	const struct addrinfo hints = {
		.ai_flags = AI_NUMERICSERV | flags,
		.ai_socktype = SOCK_STREAM,
	};
	char port[8];

	(void)snprintf(port, sizeof(port), "%u", query->place.port);
	if (!(flags & AI_NUMERICHOST) &&
	    !ascii_only(slice_str(query->place.host)))
		return ask_unicode(query, port, &hints);
	return getaddrinfo(query->place.host, port, &hints, &query->list);
}

static const char *describe(int rc)
{
	if (rc == EAI_AGAIN)
		return "DNS does not answer for the host name";
	if (rc == EAI_NONAME || rc == EAI_NODATA)
		return "DNS does not know the host name";
	return "the DNS lookup of the host name has failed";
}

static void release(struct lookup_query *query)
{
	bool is_last;

	mutex_lock(&lock);
	is_last = --query->users == 0;
	mutex_unlock(&lock);
	if (!is_last)
		return;
	if (query->list)
		freeaddrinfo(query->list);
	mem_free(query);
}

/* It posts under the lock, so a failed lookup_cancel finds the task queued. */
static void finish(struct lookup_query *query, const char *why)
{
	mutex_lock(&lock);
	query->has_ended = true;
	list_remove(&query->link);
	while (!list_empty(&query->waiting)) {
		struct lookup *lookup =
			container_of(query->waiting.next, struct lookup, link);

		list_remove(&lookup->link);
		lookup->list = query->list;
		lookup->why = why;
		task_post(lookup->home, &lookup->task, lookup->task.run);
	}
	mutex_unlock(&lock);
	release(query);
}

static void *run_query(void *arg)
{
	int rc = ask(arg, 0);

	finish(arg, rc ? describe(rc) : NULL);
	return NULL;
}

/* Under the lock. */
static struct lookup_query *find_shared(const struct io_place *place,
					uint64_t now_ms)
{
	struct lookup_query *newest = NULL;
	unsigned count = 0;

	LIST_FOREACH (&running, at) {
		struct lookup_query *query =
			container_of(at, struct lookup_query, link);

		if (query->place.port == place->port &&
		    strcmp(query->place.host, place->host) == 0) {
			newest = query;
			count++;
		}
	}
	if (newest && count < LOOKUP_QUERIES_MAX &&
	    now_ms >= newest->began_ms + LOOKUP_SHARED_MS)
		return NULL;
	return newest;
}

void lookup_start(struct lookup *lookup, const struct io_place *place,
		  struct executor *home, task_run *done)
{
	uint64_t now_ms = clock_mono_ms(io_clock());
	struct lookup_query *query;
	bool is_new;

	mutex_lock(&lock);
	query = find_shared(place, now_ms);
	is_new = !query;
	if (is_new) {
		query = mem_alloc(sizeof(*query));
		*query = (struct lookup_query){ .place = *place,
						.began_ms = now_ms,
						.users = 1 };
		list_init(&query->waiting);
		list_append(&running, &query->link);
	}
	*lookup = (struct lookup){ .task.run = done,
				   .home = home,
				   .query = query };
	list_append(&query->waiting, &lookup->link);
	query->users++;
	mutex_unlock(&lock);
	if (!is_new)
		return;
	if (ask(query, AI_NUMERICHOST) == 0)
		finish(query, NULL);
	else if (!sys_thread_detach("lookup", run_query, query))
		finish(query, "no thread is left for a DNS lookup");
}

bool lookup_cancel(struct lookup *lookup)
{
	bool waits;

	mutex_lock(&lock);
	waits = !lookup->query->has_ended;
	if (waits)
		list_remove(&lookup->link);
	mutex_unlock(&lock);
	return waits;
}

void lookup_fini(struct lookup *lookup)
{
	if (lookup->query)
		release(lookup->query);
	*lookup = (struct lookup){ 0 };
}
