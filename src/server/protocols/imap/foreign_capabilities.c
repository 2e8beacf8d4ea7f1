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
#include "imap/response.h"
#include "node/core/node_read.h"
#include "node/flow/job.h"
#include "server/mail/mailbox/foreign_names.h"
#include "server/core/outbound/imap_dial.h"
#include "server/protocols/imap/imap_service.h"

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
	{ "THREAD=REFS", "THREAD=REFS" },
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
	struct job job;
	struct list probes;
	atomic_uint lacks;
};

/* ---- one backend ---- */

static size_t ignore_input(struct io_stream *stream unused_arg, struct slice in)
{
	return in.len;
}

static void stream_closed(struct io_stream *stream, enum err err unused_arg)
{
	struct probe *probe = io_stream_owner(stream);

	probe->stream = NULL;
	job_run_within(&probe->all->job, 0);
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
		probe->due_ms = job_now_ms(&probe->all->job) + RETRY_MS;
		/* The backend may have been changed meanwhile. */
		job_run_within(&probe->all->job, 0);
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
	probe->due_ms = job_now_ms(&probe->all->job) + REFRESH_MS;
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
	struct node *node = probe->all->job.node;
	uint64_t now_ms = job_now_ms(&probe->all->job);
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
	if (now_ms < probe->due_ms) {
		job_run_within(&probe->all->job, probe->due_ms - now_ms);
		return;
	}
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

static enum err look(struct job *job)
{
	struct foreign_capabilities *all = job->state;
	struct store_txn *txn;
	unsigned lacks = 0;

	if (!node_read_begin(job->node, 0, &txn))
		return ERR_UNAVAILABLE;
	visit_backends(all, txn);
	store_end(&txn);
	LIST_FOREACH_SAFE (&all->probes, it) {
		struct probe *probe = LIST_ENTRY(it, struct probe, link);

		if (probe->recorded)
			lacks |= probe->lacks;
		else if (!is_running(probe))
			probe_free(probe);
	}
	atomic_store(&all->lacks, lacks);
	return ERR_NONE;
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

static void init(struct job *job)
{
	struct foreign_capabilities *all = job->state;

	list_init(&all->probes);
	job->node->server->imap->foreign_capabilities = all;
}

static void stop(struct job *job)
{
	struct foreign_capabilities *all = job->state;

	LIST_FOREACH (&all->probes, it) {
		struct probe *probe = LIST_ENTRY(it, struct probe, link);

		imap_dial_cancel(&probe->dial);
		if (probe->stream)
			io_stream_abort(probe->stream, ERR_CLOSED);
	}
}

static bool is_probing(struct job *job)
{
	struct foreign_capabilities *all = job->state;

	LIST_FOREACH (&all->probes, it)
		if (is_running(LIST_ENTRY(it, struct probe, link)))
			return true;
	return false;
}

static void fini(struct job *job)
{
	struct foreign_capabilities *all = job->state;

	LIST_FOREACH_SAFE (&all->probes, it)
		probe_free(LIST_ENTRY(it, struct probe, link));
}

const struct job_type foreign_capabilities_job = {
	.name = "backend-capabilities",
	JOB_STATE(struct foreign_capabilities),
	.run = look,
	.wakes = JOB_ON(DIRECTORY_ADVANCED),
	.gather_ms = 500,
	.init = init,
	.stop = stop,
	.is_busy = is_probing,
	.fini = fini,
};
