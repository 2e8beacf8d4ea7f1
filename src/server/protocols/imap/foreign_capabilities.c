/*
 * A probe connects twice. The first connection only reads the capabilities
 * before the login, to leave out servers that are not in a Cyrus murder: their
 * proxy user may have no login of its own. The second one logs in.
 */
#include "server/protocols/imap/foreign_capabilities.h"

#include <stdatomic.h>
#include <string.h>

#include "base/fault.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/timer_repeat.h"
#include "imap/response.h"
#include "node/core/node_read.h"
#include "server/mail/mailbox/foreign_names.h"
#include "server/core/outbound/imap_dial.h"

#define LOOK_MS 1000 /* at the directory's list of backends */
#define RETRY_MS TUNED(capabilities_ms, 30000)
#define REFRESH_MS TUNED(capabilities_ms, (uint64_t)10 * 60 * 1000)

/*
 * The proxy cannot pass these on, whatever the backends have. Cyrus 3.6 answers
 * ESORT's MIN with the lowest number, and PREVIEW with NIL.
 */
static const char *const never[] = {
	"CATENATE",       "LIST-METADATA", "METADATA",    "REPLACE",
	"CONTEXT=SEARCH", "CONTEXT=SORT",  "IMAP4rev2",   "MULTISEARCH",
	"PARTIAL",        "ESORT",         "PREVIEW",     "SEARCHRES",
	"UTF8=ACCEPT",    "NOTIFY",        "SEARCH=FUZZY"
};

/*
 * The extensions that backends carry out. The others are provided by the
 * session, or required of every backend (foreign_socket.c).
 */
static const struct {
	const char *ours;
	const char *theirs;
} passed[] = {
	{ "ACL", "ACL" },
	{ "RIGHTS=kxte", "ACL" },
	{ "CONDSTORE", "CONDSTORE" },
	{ "QRESYNC", "CONDSTORE" },
	{ "QRESYNC", "QRESYNC" },
	{ "CREATE-SPECIAL-USE", "CREATE-SPECIAL-USE" },
	{ "MOVE", "MOVE" },
	{ "OBJECTID", "OBJECTID" },
	{ "SAVEDATE", "SAVEDATE" },
	{ "SORT", "SORT" },
	{ "SORT=DISPLAY", "SORT=DISPLAY" },
	{ "SPECIAL-USE", "SPECIAL-USE" },
	{ "STATUS=SIZE", "STATUS=SIZE" },
	{ "THREAD=ORDEREDSUBJECT", "THREAD=ORDEREDSUBJECT" },
	{ "THREAD=REFERENCES", "THREAD=REFERENCES" },
	{ "WITHIN", "WITHIN" },
};

struct probe {
	struct list link;
	struct foreign_capabilities *all;
	struct buf backend;
	uint64_t epoch;
	uint64_t due_ms;
	struct imap_dial *dial;
	struct io_stream *stream; /* is being closed */
	bool logs_in;             /* the next or current connection does */
	bool recorded;            /* the directory still has the backend */
	unsigned lacks;           /* a bit for each row of `passed` */
};

struct foreign_capabilities {
	struct node *node;
	struct list probes;
	struct timer timer;
	atomic_uint lacks;
};

static uint64_t now_ms(const struct foreign_capabilities *all)
{
	return clock_mono_ms(io_loop_clock(all->node->main));
}

static void look_after(struct foreign_capabilities *all, uint64_t ms)
{
	timer_repeat(io_loop_timers(all->node->main), &all->timer, ms);
}

/* ---- one backend ---- */

static size_t ignore_input(struct io_stream *stream unused_arg, struct slice in)
{
	return in.len;
}

static void stream_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct probe *probe = io_stream_owner(stream);

	probe->stream = NULL;
	if (timer_is_set(&probe->all->timer))
		look_after(probe->all, 0);
}

static const struct io_stream_ops stream_ops = {
	.input = ignore_input,
	.closed = stream_closed,
};

static void dialled(void *owner, const struct imap_dial_result *result)
{
	struct probe *probe = owner;
	bool logged_in = probe->logs_in;

	probe->dial = NULL;
	probe->logs_in = false;
	if (result->err) {
		probe->due_ms = now_ms(probe->all) + RETRY_MS;
		return;
	}
	probe->stream = result->stream;
	io_stream_write(probe->stream, SLICE_LIT("C0 LOGOUT\r\n"));
	io_stream_close(probe->stream);
	if (!logged_in &&
	    backend_capabilities_show_murder(result->capabilities)) {
		probe->logs_in = true;
		return;
	}
	probe->due_ms = now_ms(probe->all) + REFRESH_MS;
	probe->lacks = 0;
	for (size_t i = 0; logged_in && i < ARRAY_LEN(passed); i++)
		if (!imap_words_have(result->capabilities, passed[i].theirs))
			probe->lacks |= 1U << i;
}

static bool is_running(const struct probe *probe)
{
	return probe->dial || probe->stream;
}

static void start_if_due(struct probe *probe,
			 const struct directory_backend *backend)
{
	struct node *node = probe->all->node;
	struct imap_dial_options options = {
		.backend = backend,
		.sealer = &node->sealer,
		.cluster = node->identity.cluster,
		.done = dialled,
		.ops = &stream_ops,
		.owner = probe,
	};

	if (is_running(probe))
		return;
	if (probe->epoch != backend->epoch) {
		probe->epoch = backend->epoch;
		probe->due_ms = 0;
		probe->logs_in = false;
	}
	if (now_ms(probe->all) < probe->due_ms)
		return;
	options.login =
		probe->logs_in ? IMAP_DIAL_PROXY_USER : IMAP_DIAL_NO_LOGIN;
	probe->dial = imap_dial_start(node->main, &options);
}

static void probe_free(struct probe *probe)
{
	list_remove(&probe->link);
	buf_fini(&probe->backend);
	mem_free(probe);
}

/* ---- all backends ---- */

static struct probe *probe_get(struct foreign_capabilities *all,
			       struct slice backend)
{
	struct probe *probe;

	LIST_FOREACH (&all->probes, it) {
		probe = LIST_ENTRY(it, struct probe, link);
		if (slice_eq(buf_slice(&probe->backend), backend))
			return probe;
	}
	probe = mem_zalloc(1, sizeof(*probe));
	probe->all = all;
	buf_add_slice(&probe->backend, backend);
	list_append(&all->probes, &probe->link);
	return probe;
}

static void visit_backends(struct foreign_capabilities *all,
			   struct store_txn *txn)
{
	struct directory_backend backend;
	struct directory_walk walk;

	LIST_FOREACH (&all->probes, it)
		LIST_ENTRY(it, struct probe, link)->recorded = false;
	if (!foreign_is_in_use(txn))
		return;
	directory_backend_walk(&walk, txn);
	while (directory_backend_next(&walk, &backend)) {
		struct probe *probe;

		if (backend.user.len == 0)
			continue;
		probe = probe_get(all, backend.name);
		probe->recorded = true;
		start_if_due(probe, &backend);
	}
	directory_walk_end(&walk);
}

static void look(struct timer *timer)
{
	struct foreign_capabilities *all =
		container_of(timer, struct foreign_capabilities, timer);
	struct store_txn *txn;
	struct list *next;
	unsigned lacks = 0;

	if (node_read_begin(all->node, 0, &txn)) {
		visit_backends(all, txn);
		store_end(&txn);
	}
	for (struct list *it = all->probes.next; it != &all->probes;
	     it = next) {
		struct probe *probe = LIST_ENTRY(it, struct probe, link);

		next = it->next;
		if (probe->recorded)
			lacks |= probe->lacks;
		else if (!is_running(probe))
			probe_free(probe);
	}
	atomic_store(&all->lacks, lacks);
	look_after(all, LOOK_MS);
}

bool foreign_capabilities_lack(const struct foreign_capabilities *all,
			       const char *capability)
{
	unsigned lacks = atomic_load(&all->lacks);

	for (size_t i = 0; i < ARRAY_LEN(never); i++)
		if (strcmp(never[i], capability) == 0)
			return true;
	for (size_t i = 0; i < ARRAY_LEN(passed); i++)
		if ((lacks >> i & 1) && strcmp(passed[i].ours, capability) == 0)
			return true;
	return false;
}

/* ---- life ---- */

struct foreign_capabilities *foreign_capabilities_new(struct node *node)
{
	struct foreign_capabilities *all = mem_zalloc(1, sizeof(*all));

	all->node = node;
	list_init(&all->probes);
	timer_init(&all->timer, look);
	look_after(all, 0);
	return all;
}

void foreign_capabilities_stop(struct foreign_capabilities *all)
{
	timer_stop(io_loop_timers(all->node->main), &all->timer);
	LIST_FOREACH (&all->probes, it) {
		struct probe *probe = LIST_ENTRY(it, struct probe, link);

		imap_dial_cancel(&probe->dial);
		if (probe->stream)
			io_stream_abort(probe->stream, ERR_CLOSED);
	}
}

bool foreign_capabilities_is_busy(const struct foreign_capabilities *all)
{
	LIST_FOREACH (&all->probes, it)
		if (is_running(LIST_ENTRY(it, struct probe, link)))
			return true;
	return false;
}

void foreign_capabilities_free(struct foreign_capabilities **allp)
{
	struct foreign_capabilities *all = *allp;

	*allp = NULL;
	while (!list_empty(&all->probes))
		probe_free(LIST_ENTRY(all->probes.next, struct probe, link));
	mem_free(all);
}
