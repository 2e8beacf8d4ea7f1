/*
 * A recipient check at a foreign backend (backend_probe.h).
 */
#include "server/protocols/mta/backend_probe.h"

#include "node/core/node.h"
#include "server/core/conn/loop.h"
#include "server/protocols/lmtp/forward_share.h"

static void hang_up(struct backend_probe *probe)
{
	if (probe->dial)
		forward_share_return(probe->loop->node->server->forwards,
				     buf_slice(&probe->backend));
	lmtp_dial_close(&probe->dial);
}

/* The timer reports the result. */
static void conclude(struct backend_probe *probe, enum err err, const char *why)
{
	hang_up(probe);
	probe->err = err;
	buf_clear(&probe->why);
	buf_add_str(&probe->why, why);
	timer_set(io_loop_timers(probe->loop->io), &probe->timer, 0);
}

static void finish(struct timer *timer)
{
	struct backend_probe *probe =
		container_of(timer, struct backend_probe, timer);
	backend_probe_done *done = probe->done;
	struct buf why = { 0 };

	hang_up(probe);
	buf_printf(&why, "backend %s: %s", buf_cstr(&probe->backend),
		   probe->why.len ? buf_cstr(&probe->why) : "no answer");
	buf_fini(&probe->backend);
	buf_fini(&probe->path);
	buf_fini(&probe->why);
	probe->done = NULL;
	done(probe, probe->err, probe->bounce, buf_cstr(&why));
	buf_fini(&why);
}

/*
 * Replies have an enhanced code (RFC 3463): X.1.X is about the address, and
 * X.2.2 is a full mailbox, which exists. A server without such codes gets
 * 5.0.0 from our client.
 */
static enum err take_verdict(struct backend_probe *probe, const char *reply)
{
	struct slice code = slice_from(slice_str(reply), strlen("550 "));

	if (reply[0] == '2' ||
	    slice_has_prefix(slice_from(code, 1), SLICE_LIT(".2.2 ")))
		return ERR_NONE;
	if (lmtp_reply_is_unknown_user(reply))
		probe->bounce = BOUNCE_UNKNOWN_USER;
	else if (slice_has_prefix(code, SLICE_LIT("5.1.")) ||
		 slice_has_prefix(code, SLICE_LIT("5.2.1 ")))
		probe->bounce = BOUNCE_DISABLED;
	return probe->bounce ? ERR_NONE : ERR_UNAVAILABLE;
}

static void on_event(void *owner, enum lmtp_dial_event event, const char *text)
{
	struct backend_probe *probe = owner;
	struct lmtp_envelope envelope = { 0 };

	switch (event) {
	case LMTP_DIAL_READY:
		for (size_t i = 0; i < probe->path.len; i++)
			envelope.smtputf8 |= probe->path.data[i] >= 0x80;
		lmtp_dial_mail(probe->dial, &envelope);
		break;
	case LMTP_DIAL_REPLY:
		if (probe->sent_rcpt) {
			conclude(probe, take_verdict(probe, text), text);
		} else if (text[0] != '2') {
			conclude(probe, ERR_UNAVAILABLE, text);
		} else {
			probe->sent_rcpt = true;
			lmtp_dial_rcpt(probe->dial, buf_slice(&probe->path));
		}
		break;
	case LMTP_DIAL_ROOM:
		break;
	case LMTP_DIAL_FAILED:
		conclude(probe, ERR_UNAVAILABLE, text);
		break;
	}
}

/* Quotes the local part if it needs that (RFC 5321 section 4.1.2). */
static void add_path(struct slice address, struct buf *path)
{
	struct slice local;
	struct slice domain;
	bool quoted = false;

	names_split_user(address, &local, &domain);
	for (size_t i = 0; i < local.len; i++)
		quoted |= strchr(" <>\"\\,;()[]:@", local.data[i]) != NULL;
	if (quoted)
		buf_add_octet(path, '"');
	for (size_t i = 0; i < local.len; i++) {
		if (local.data[i] == '"' || local.data[i] == '\\')
			buf_add_octet(path, '\\');
		buf_add_octet(path, local.data[i]);
	}
	buf_printf(path, "%s@%.*s", quoted ? "\"" : "", SLICE_FMT(domain));
}

void backend_probe_start(struct backend_probe *probe, struct server_loop *loop,
			 const struct directory_backend *backend,
			 struct slice address, backend_probe_done *done)
{
	const struct node *node = loop->node;
	const struct lmtp_dial_options options = {
		.backend = backend,
		.sealer = &node->sealer,
		.hostname = node->settings->hostname,
		.ttl = LMTP_TTL_DEFAULT - 1,
		.cluster = node->identity.cluster,
		.notify = on_event,
		.owner = probe,
	};

	*probe = (struct backend_probe){
		.loop = loop,
		.done = done,
		.cancelled = probe->cancelled,
		.err = ERR_UNAVAILABLE,
	};
	buf_add_slice(&probe->backend, backend->name);
	add_path(address, &probe->path);
	timer_init(&probe->timer, finish);
	timer_set(io_loop_timers(loop->io), &probe->timer, BACKEND_PROBE_MS);
	if (probe->cancelled)
		backend_probe_cancel(probe);
	else if (backend->lmtp.len == 0)
		conclude(probe, ERR_UNAVAILABLE, "it has no LMTP address");
	else if (!forward_share_take(node->server->forwards, backend->name))
		conclude(probe, ERR_UNAVAILABLE, "too many connections to it");
	else
		probe->dial = lmtp_dial_open(loop->io, &options);
}

void backend_probe_cancel(struct backend_probe *probe)
{
	probe->cancelled = true;
	if (probe->done)
		conclude(probe, ERR_UNAVAILABLE, "the lookup was cancelled");
}
