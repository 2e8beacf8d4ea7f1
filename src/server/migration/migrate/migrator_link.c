/*
 * The migrator's connection to the old server. A link outlives its use until
 * the stream has closed.
 */
#include "base/fault.h"
#include "base/mem.h"
#include "server/migration/migrate/migrator_impl.h"
#include "server/core/outbound/imap_dial.h"

/* A server may have to build the index of a huge mailbox first. */
#define SILENCE_MS TUNED(migrate_silence_ms, (uint64_t)5 * 60 * 1000)

struct source_link {
	struct migrator *migrator;
	struct imap_dial *dial;
	struct io_stream *stream;
	struct buf capabilities;
	bool paused;
	bool identifies; /* it reads whose INBOX the login opens */
};

static bool is_current(const struct source_link *link)
{
	return link->migrator->link == link;
}

static void link_free(struct source_link *link)
{
	if (is_current(link))
		link->migrator->link = NULL;
	buf_fini(&link->capabilities);
	mem_free(link);
}

static void send_output(struct source_link *link)
{
	struct pull *pull = link->migrator->pull;

	if (pull == NULL || pull_output(pull)->len == 0)
		return;
	io_stream_write_buf(link->stream, pull_output(pull));
	io_stream_set_idle(link->stream, (uint32_t)SILENCE_MS);
}

void migrator_pump(struct migrator *migrator)
{
	struct source_link *link = migrator->link;

	if (link == NULL || link->stream == NULL)
		return;
	send_output(link);
	if (link->paused) {
		link->paused = false;
		io_stream_set_idle(link->stream, (uint32_t)SILENCE_MS);
		io_stream_resume(link->stream);
	}
}

static size_t take_input(struct io_stream *stream, struct slice in)
{
	struct source_link *link = io_stream_owner(stream);
	struct migrator *migrator = link->migrator;
	size_t taken = 0;

	if (!is_current(link) || migrator->ending)
		return in.len;
	if (migrator->pull) {
		taken = pull_feed(migrator->pull, in);
		send_output(link);
	}
	link->paused = taken < in.len;
	return taken;
}

static void stream_idle(struct io_stream *stream)
{
	const struct source_link *link = io_stream_owner(stream);
	const struct pull *pull = link->migrator->pull;

	if (!link->paused && pull && pull_awaits_server(pull))
		io_stream_abort(stream, ERR_TIMEOUT);
}

static void stream_closed(struct io_stream *stream, enum err err)
{
	struct source_link *link = io_stream_owner(stream);
	struct migrator *migrator = link->migrator;
	bool lost = is_current(link);

	link_free(link);
	migrator->open_streams--;
	if (lost)
		migrator_connection_lost(migrator,
					 err_text(err ? err : ERR_CLOSED));
	else
		migrator_wake(migrator);
}

static const struct io_stream_ops stream_ops = {
	.input = take_input,
	.idle = stream_idle,
	.closed = stream_closed,
};

/*
 * What a second login name could change without being recognized. Courier's ACL
 * does not name the owner, and a name may be valid only for POP3.
 */
static enum pull_watch unfenced_folders(const struct migrator *migrator,
					struct slice capabilities)
{
	if (migrator->old_copy.guesses ||
	    backend_capabilities_have(capabilities, "ACL2=UNION"))
		return PULL_WATCH_ALL;
	if (backend_address(&migrator->backend, BACKEND_POP3).len > 0)
		return PULL_WATCH_INBOX;
	return PULL_WATCH_NONE;
}

static void dialled(void *owner, const struct imap_dial_result *result)
{
	struct source_link *link = owner;
	struct migrator *migrator = link->migrator;

	link->dial = NULL;
	if (result->err) {
		link_free(link);
		migrator_connect_failed(migrator, result->err, result->why);
		return;
	}
	link->stream = result->stream;
	buf_add_slice(&link->capabilities, result->capabilities);
	if (link->identifies) {
		migrator->old_copy.inbox_id = result->view->inbox_id;
		migrator->old_copy.guesses =
			result->view->inbox_id == 0 &&
			!backend_capabilities_have(result->capabilities, "ACL");
		migrator->old_copy.watch =
			unfenced_folders(migrator, result->capabilities);
	}
	migrator->open_streams++;
	migrator_connected(migrator);
}

void migrator_connect(struct migrator *migrator, struct slice user)
{
	struct source_link *link = mem_zalloc(1, sizeof(*link));
	struct imap_dial_options options =
		migrator_dial_options(migrator, user);

	options.done = dialled;
	options.ops = &stream_ops;
	options.owner = link;
	options.reads_view = !migrator->pull && !migrator->request.shared;
	link->identifies = options.reads_view;
	migrator_disconnect(migrator);
	if (migrator->pull)
		pull_disconnected(migrator->pull);
	link->migrator = migrator;
	migrator->link = link;
	link->dial = imap_dial_start(migrator->node->main, &options);
}

struct slice migrator_capabilities(const struct migrator *migrator)
{
	return buf_slice(&migrator->link->capabilities);
}

void migrator_disconnect(struct migrator *migrator)
{
	struct source_link *link = migrator->link;

	if (link == NULL)
		return;
	migrator->link = NULL;
	if (link->stream == NULL) {
		imap_dial_cancel(&link->dial);
		link_free(link);
	} else if (migrator->pull && pull_awaits_server(migrator->pull)) {
		io_stream_abort(link->stream, ERR_CANCELLED);
	} else {
		io_stream_write(link->stream, SLICE_LIT("M0 LOGOUT\r\n"));
		io_stream_close(link->stream);
	}
}
