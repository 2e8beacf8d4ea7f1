/*
 * The limits of one client connection (dialog_limits.h).
 *
 * Another loop can evict the connection at any moment. It only sets a bit and
 * posts a task to the connection's loop; if the stream closes first, that task
 * frees what is left.
 *
 * A dismissed connection does not linger as others do: its descriptor is
 * already promised to a new client.
 */
#include "server/core/conn/dialog_limits.h"

#include <string.h>

#include "base/mem.h"
#include "server/core/conn/capacity.h"
#include "server/core/conn/dialog.h"
#include "node/core/node.h"

/* For the TLS handshake of a client that is refused. */
#define REFUSAL_MS 2000

enum reason {
	REASON_NONE,
	REASON_NODE,
	REASON_ADDRESS,
	REASON_USER,
	REASON_UPLOADS,
	REASON_STALLED,
};

static const struct {
	const char *name; /* in the log */
	const char *text; /* for the client */
} reasons[] = {
	[REASON_NODE] = { "limits.connections", "too many connections" },
	[REASON_ADDRESS] = { "limits.connections_per_address",
			     "too many connections from this address" },
	[REASON_USER] = { "limits.connections_per_user",
			  "too many connections of this user" },
	[REASON_UPLOADS] = { "limits.uploads", "too many uploads" },
	[REASON_STALLED] = { "limits.upload_timeout",
			     "the message did not arrive in time" },
};

/* Bits of `evicted`. */
#define EVICTED_POSTED 1u /* the task is under way */
#define EVICTED_NODE 2u
#define EVICTED_ADDRESS 4u
#define EVICTED_UPLOAD 8u
#define EVICTED_MEMORY 16u

struct dialog_limits {
	struct dialog *dialog; /* NULL: closed, the task frees this */
	struct capacity *capacity;
	struct executor *home;
	struct admission_ticket connection;
	struct upload_ticket upload;
	struct memory_ticket memory;
	uint64_t user_id; /* 0 before a login */
	atomic_uint evicted;
	struct task task;
	struct timer refuse; /* sends `refusal` */
	struct io_hook cut;  /* after the stream has sent the last line */
	struct timer stall;  /* set during an upload */
	struct timer excess; /* closes it for its memory */
	enum reason refusal; /* to be sent at the next chance */
	bool refusing;       /* counted in capacity->refusing */
	bool dismissed;
	bool talked;
	bool uploading;
	size_t session_bytes;         /* when it was last asked */
	enum memory_verdict exceeded; /* why `excess` is set */
};

static struct timers *timers_of(const struct dialog_limits *limits)
{
	return io_loop_timers(limits->dialog->head.loop->io);
}

static const struct settings *settings_of(const struct dialog *dialog)
{
	return dialog->head.loop->node->settings;
}

static enum reason reason_of(enum admission_verdict verdict)
{
	switch (verdict) {
	case ADMISSION_NODE_FULL:
		return REASON_NODE;
	case ADMISSION_ADDRESS_FULL:
		return REASON_ADDRESS;
	case ADMISSION_USER_FULL:
		return REASON_USER;
	case ADMISSION_OK:
		break;
	}
	return REASON_NONE;
}

static void log_refusal(struct dialog *dialog, const char *reason,
			const char *action)
{
	struct log_event event;

	client_event(&dialog->head.client, "refused", &event);
	log_event_str(&event, "reason", reason);
	log_event_str(&event, "action", action);
	client_log_refusal(dialog->head.loop, &event);
}

static bool is_lmtp(const struct dialog *dialog)
{
	return strcmp(dialog->core->protocol, "lmtp") == 0;
}

static bool is_pop3(const struct dialog *dialog)
{
	return strcmp(dialog->core->protocol, "pop3") == 0;
}

static bool is_of_mta(const struct dialog *dialog)
{
	return dialog->core->is_lookup || is_lmtp(dialog);
}

/* ---- closing ---- */

static void add_last_line(const struct dialog *dialog, const char *why,
			  struct buf *out)
{
	if (is_lmtp(dialog))
		buf_printf(out, "421 4.3.2 %s\r\n", why);
	else if (is_pop3(dialog))
		buf_printf(out, "-ERR [SYS/TEMP] %s\r\n", why);
	else if (strcmp(dialog->core->protocol, "sieve") == 0)
		buf_printf(out, "BYE (TRYLATER) \"%s\"\r\n", why);
	else if (dialog->core->is_http)
		buf_printf(out,
			   "HTTP/1.1 503 Service Unavailable\r\n"
			   "Content-Type: text/plain\r\n"
			   "Content-Length: %zu\r\n"
			   "Connection: close\r\n\r\n%s\n",
			   strlen(why) + 1, why);
	else if (strcmp(dialog->core->protocol, "mupdate") == 0)
		buf_printf(out, "* BYE \"%s\"\r\n", why);
	else
		buf_printf(out, "* BYE [UNAVAILABLE] %s\r\n", why);
}

/* A 421 must not stand for a delivery that may yet happen. */
static bool may_explain(const struct dialog *dialog)
{
	return !dialog->closing && !dialog->core->is_lookup &&
	       !(is_lmtp(dialog) && dialog->session &&
		 dialog->core->busy(dialog->session));
}

static void dismiss(struct dialog_limits *limits, enum reason reason)
{
	struct dialog *dialog = limits->dialog;
	struct buf line = { 0 };

	if (limits->dismissed)
		return;
	limits->dismissed = true;
	if (!dialog->closing)
		log_refusal(dialog, reasons[reason].name, "close");
	if (may_explain(dialog)) {
		add_last_line(dialog, reasons[reason].text, &line);
		dialog->head.client.bytes_out += line.len;
		io_stream_write(dialog->head.stream, buf_slice(&line));
		buf_fini(&line);
	}
	dialog->closing = true;
	io_stream_close(dialog->head.stream);
	io_loop_at_turn_end(dialog->head.loop->io, &limits->cut);
}

static void cut_run(struct io_hook *hook)
{
	struct dialog_limits *limits =
		container_of(hook, struct dialog_limits, cut);

	io_stream_abort(limits->dialog->head.stream, ERR_LIMIT);
}

static void refuse_fired(struct timer *timer)
{
	struct dialog_limits *limits =
		container_of(timer, struct dialog_limits, refuse);

	dismiss(limits, limits->refusal);
}

static void close_for_memory(struct dialog_limits *limits,
			     enum memory_verdict verdict)
{
	if (verdict == MEMORY_FITS)
		return;
	limits->exceeded = verdict;
	timer_set(timers_of(limits), &limits->excess, 0);
}

/* ---- eviction ---- */

static void evicted_run(struct task *task)
{
	struct dialog_limits *limits =
		container_of(task, struct dialog_limits, task);
	unsigned evicted = atomic_exchange(&limits->evicted, 0);

	if (!limits->dialog)
		mem_free(limits);
	else if (evicted & EVICTED_NODE)
		dismiss(limits, REASON_NODE);
	else if (evicted & EVICTED_ADDRESS)
		dismiss(limits, REASON_ADDRESS);
	else if (evicted & EVICTED_UPLOAD)
		dismiss(limits, REASON_UPLOADS);
	else if (evicted & EVICTED_MEMORY)
		close_for_memory(limits, MEMORY_NODE_FULL);
}

/* On any thread. */
static void evict(struct dialog_limits *limits, unsigned bit)
{
	if (!(atomic_fetch_or(&limits->evicted, bit | EVICTED_POSTED) &
	      EVICTED_POSTED))
		task_post(limits->home, &limits->task, evicted_run);
}

static void evict_connection(struct admission_ticket *ticket,
			     enum admission_verdict why)
{
	evict(container_of(ticket, struct dialog_limits, connection),
	      why == ADMISSION_ADDRESS_FULL ? EVICTED_ADDRESS : EVICTED_NODE);
}

static void evict_upload(struct upload_ticket *ticket)
{
	evict(container_of(ticket, struct dialog_limits, upload),
	      EVICTED_UPLOAD);
}

/* ---- uploads ---- */

/* Time in which the client waits for the server does not count. */
static void stall_fired(struct timer *timer)
{
	struct dialog_limits *limits =
		container_of(timer, struct dialog_limits, stall);
	struct dialog *dialog = limits->dialog;
	uint64_t timeout_ms = settings_of(dialog)->limits.upload_timeout_ms;
	uint64_t quiet_ms =
		dialog_now_ms(dialog) - atomic_load(&limits->upload.active_ms);

	if (dialog->core->busy(dialog->session))
		quiet_ms = 0;
	if (quiet_ms < timeout_ms)
		timer_set(timers_of(limits), timer, timeout_ms - quiet_ms);
	else
		dismiss(limits, REASON_STALLED);
}

bool dialog_limits_upload_begin(struct dialog *dialog, uint64_t owner)
{
	struct dialog_limits *limits = dialog->limits;

	if (!limits)
		return false;
	if (!upload_shares_enter(limits->capacity->uploads, &limits->upload,
				 owner, dialog_now_ms(dialog))) {
		log_refusal(dialog,
			    owner == UPLOAD_OWNER_LMTP
				    ? "limits.uploads"
				    : "limits.uploads_per_user",
			    "reject");
		return false;
	}
	limits->uploading = true;
	timer_set(timers_of(limits), &limits->stall,
		  settings_of(dialog)->limits.upload_timeout_ms);
	return true;
}

void dialog_limits_upload_end(struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;

	if (!limits || !limits->uploading)
		return;
	limits->uploading = false;
	upload_shares_leave(limits->capacity->uploads, &limits->upload);
	atomic_fetch_and(&limits->evicted, ~EVICTED_UPLOAD);
	timer_stop(timers_of(limits), &limits->stall);
}

/* ---- memory ---- */

static void evict_memory(struct memory_ticket *ticket)
{
	evict(container_of(ticket, struct dialog_limits, memory),
	      EVICTED_MEMORY);
}

static const char *memory_reason(enum memory_verdict verdict)
{
	return verdict == MEMORY_NODE_FULL ? "limits.memory"
					   : "memory_per_user";
}

/* Only the session knows whether a BYE would land inside a response. */
static void excess_fired(struct timer *timer)
{
	struct dialog_limits *limits =
		container_of(timer, struct dialog_limits, excess);
	struct dialog *dialog = limits->dialog;

	if (limits->dismissed)
		return;
	limits->dismissed = true;
	log_refusal(dialog, memory_reason(limits->exceeded), "close");
	dialog_end(dialog, "the commands of this user take too much memory");
	io_loop_at_turn_end(dialog->head.loop->io, &limits->cut);
}

/* No event reports the end of a short queue, so that one is not counted. */
static enum memory_verdict count_memory(struct dialog_limits *limits)
{
	size_t queued = io_stream_queued(limits->dialog->head.stream);

	if (queued < IO_STREAM_HIGH)
		queued = 0;
	return memory_shares_set_bytes(limits->capacity->memory,
				       &limits->memory, limits->user_id,
				       limits->session_bytes + queued);
}

static enum memory_verdict count_session(const struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;

	if (!limits || !limits->user_id)
		return MEMORY_FITS;
	limits->session_bytes = dialog->core->memory(dialog->session);
	return count_memory(limits);
}

static void forget_memory(struct dialog_limits *limits)
{
	limits->memory.lasting = 0;
	limits->session_bytes = 0;
	memory_shares_set_bytes(limits->capacity->memory, &limits->memory,
				limits->user_id, 0);
}

void dialog_limits_memory(struct dialog *dialog)
{
	close_for_memory(dialog->limits, count_session(dialog));
}

bool dialog_limits_memory_fits(struct dialog *dialog)
{
	enum memory_verdict verdict = count_session(dialog);

	if (verdict != MEMORY_FITS)
		log_refusal(dialog, memory_reason(verdict), "reject");
	return verdict == MEMORY_FITS;
}

void dialog_limits_output(struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;

	if (limits && limits->user_id)
		close_for_memory(limits, count_memory(limits));
}

bool dialog_limits_compress(struct dialog *dialog)
{
	struct memory_ticket *ticket = &dialog->limits->memory;

	ticket->lasting = IO_STREAM_COMPRESS_BYTES;
	if (count_session(dialog) == MEMORY_FITS)
		return true;
	ticket->lasting = 0;
	(void)count_session(dialog);
	return false;
}

void dialog_limits_freed(struct dialog *dialog)
{
	memory_shares_set_bytes(dialog->head.loop->capacity->memory,
				&dialog->remains, 0, 0);
}

/* ---- the connection ---- */

/* The MTA speaks for all users. */
static void set_party(const struct dialog *dialog)
{
	if (!is_of_mta(dialog))
		io_stream_set_party(dialog->head.stream,
				    dialog->limits->user_id,
				    &dialog->head.client.addr);
}

/* Under TLS a client can be told only after a handshake: few get that far. */
static void refuse_after_handshake(struct dialog_limits *limits)
{
	limits->refusing = true;
	if (atomic_fetch_add(&limits->capacity->refusing, 1) <
	    CAPACITY_REFUSING_MAX)
		timer_set(timers_of(limits), &limits->refuse, REFUSAL_MS);
	else
		dismiss(limits, limits->refusal);
}

void dialog_limits_open(struct dialog *dialog, bool tls)
{
	struct dialog_limits *limits = mem_zalloc(1, sizeof(*limits));
	const struct io_addr *addr = &dialog->head.client.addr;

	dialog->limits = limits;
	limits->dialog = dialog;
	limits->capacity = dialog->head.loop->capacity;
	limits->home = dialog->head.loop->executor;
	limits->connection.kind =
		is_of_mta(dialog) ? ADMISSION_LMTP : ADMISSION_LOGIN;
	limits->connection.trusted = settings_trusts(settings_of(dialog), addr);
	limits->connection.evict = evict_connection;
	limits->upload.evict = evict_upload;
	limits->memory.evict = evict_memory;
	timer_init(&limits->refuse, refuse_fired);
	io_hook_init(&limits->cut, cut_run);
	timer_init(&limits->stall, stall_fired);
	timer_init(&limits->excess, excess_fired);
	set_party(dialog);
	limits->refusal = reason_of(admission_enter(
		limits->capacity->connections, &limits->connection, addr,
		dialog_now_ms(dialog)));
	if (limits->refusal && tls)
		refuse_after_handshake(limits);
}

void dialog_limits_readmit(struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;
	const struct io_addr *addr = &dialog->head.client.addr;

	if (!limits || limits->refusal)
		return;
	admission_leave(limits->capacity->connections, &limits->connection);
	limits->connection.trusted = settings_trusts(settings_of(dialog), addr);
	limits->talked = false;
	set_party(dialog);
	limits->refusal = reason_of(admission_enter(
		limits->capacity->connections, &limits->connection, addr,
		dialog_now_ms(dialog)));
	if (limits->refusal)
		timer_set(timers_of(limits), &limits->refuse, 0);
}

bool dialog_limits_refuse(struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;

	if (limits->refusal)
		dismiss(limits, limits->refusal);
	return limits->refusal != REASON_NONE;
}

/* Before a login only the first input counts: chatter earns no better place. */
void dialog_limits_active(struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;

	if (!limits)
		return;
	if (limits->uploading)
		atomic_store(&limits->upload.active_ms, dialog_now_ms(dialog));
	if (!limits->talked || is_of_mta(dialog))
		admission_touch(limits->capacity->connections,
				&limits->connection, dialog_now_ms(dialog));
	limits->talked = true;
}

bool dialog_limits_login(struct dialog *dialog, uint64_t user_id)
{
	struct dialog_limits *limits = dialog->limits;

	if (!limits)
		return true; /* the client is gone: it takes nothing */
	if (limits->refusal)
		return false;
	if (limits->user_id && limits->user_id != user_id)
		forget_memory(limits);
	limits->user_id = user_id;
	set_party(dialog);
	limits->refusal = reason_of(admission_login(
		limits->capacity->connections, &limits->connection, user_id));
	return limits->refusal == REASON_NONE;
}

void dialog_limits_logout(struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;

	forget_memory(limits);
	limits->user_id = 0;
	dialog_limits_readmit(dialog);
}

/* The timer fires after the session has written its reply. */
void dialog_limits_answered(struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;

	dialog_limits_active(dialog);
	if (limits && limits->refusal)
		timer_set(timers_of(limits), &limits->refuse, 0);
}

void dialog_limits_close(struct dialog *dialog)
{
	struct dialog_limits *limits = dialog->limits;

	dialog_limits_upload_end(dialog);
	admission_leave(limits->capacity->connections, &limits->connection);
	timer_stop(timers_of(limits), &limits->refuse);
	timer_stop(timers_of(limits), &limits->excess);
	memory_shares_set_bytes(limits->capacity->memory, &dialog->remains,
				limits->user_id, limits->session_bytes);
	forget_memory(limits);
	io_hook_cancel(&limits->cut);
	if (limits->refusing)
		atomic_fetch_sub(&limits->capacity->refusing, 1);
	dialog->limits = NULL;
	limits->dialog = NULL;
	if (!(atomic_load(&limits->evicted) & EVICTED_POSTED))
		mem_free(limits);
}
