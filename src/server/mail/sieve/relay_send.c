/*
 * One message to the SMTP relay (relay_send.h):
 *
 *   FILES (worker) -> SETUP -> MAIL -> RCPT -> DATA -> BODY, read in pieces on
 * a worker -> ENDING -> ENDED
 *
 * A failure closes the connection at once. It is reported when the worker, or
 * the owner after ENDING, is back.
 */
#include "server/mail/sieve/relay_send.h"

#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/text/unicode.h"
#include "io/text_file.h"
#include "io/tls/tls_ca.h"
#include "server/core/outbound/lmtp_dial.h"
#include "server/mail/sieve/downgrade.h"

#define PIECE_BYTES (64 * 1024)
#define FILE_MAX (1024 * 1024) /* bytes of smtp.ca or smtp.password_file */

/* Of recipients. From ten on Postfix slows down, and at twenty it hangs up. */
#define REFUSALS_MAX 9

#define NOT_ASCII                                                          \
	"553 5.6.7 an address is not ASCII, and the relay does not offer " \
	"SMTPUTF8"

enum state {
	STATE_FILES,
	STATE_SETUP,
	STATE_MAIL,
	STATE_RCPT,
	STATE_DATA,
	STATE_BODY,
	STATE_ENDING,
	STATE_ENDED,
};

struct relay_send {
	struct relay_order order;
	const struct settings *settings;
	enum state state;
	struct lmtp_dial *dial;
	struct buf sender; /* the paths, as the relay takes them */
	struct buf recipient;
	struct buf message; /* the entry's text, likewise */
	struct task task;
	bool away; /* a worker, a fetch or the owner has the next step */

	struct slice address; /* of the last RCPT */
	struct slice untried;
	bool has_recipient;
	struct buf refused; /* as in struct relay_split */
	unsigned refusals;
	struct buf refusal; /* a temporary one if there is any */
	bool first_is_deferred;
	size_t alike; /* bytes of the first run that is all deferred, or none */

	bool over;
	enum relay_result result;
	struct buf text;

	/* the worker's while it is away */
	struct buf password;
	struct buf ca;
	struct buf piece;
	struct buf problem;
	enum err err;
	uint64_t offset;
	struct courier_fetch fetch;
};

static struct relay_send *send_of(struct task *task)
{
	return container_of(task, struct relay_send, task);
}

static struct executor *home_of(const struct relay_send *send)
{
	return io_loop_executor(send->order.node->main);
}

static void on_worker(struct relay_send *send, task_run *run)
{
	send->away = true;
	task_post(io_pool_executor(send->order.node->pool), &send->task, run);
}

/* ---- the end ---- */

static void report(struct task *task)
{
	struct relay_send *send = send_of(task);

	send->order.notify(send->order.owner, send->result,
			   buf_cstr(&send->text));
	secret_fini(&send->password);
	buf_fini(&send->sender);
	buf_fini(&send->recipient);
	buf_fini(&send->refused);
	buf_fini(&send->refusal);
	buf_fini(&send->message);
	buf_fini(&send->ca);
	buf_fini(&send->piece);
	buf_fini(&send->problem);
	buf_fini(&send->text);
	mem_free(send);
}

static void conclude(struct relay_send *send, enum relay_result result,
		     const char *text)
{
	if (send->over)
		return;
	send->over = true;
	send->result = result;
	buf_add_str(&send->text, text);
	lmtp_dial_close(&send->dial);
	if (!send->away)
		task_post(home_of(send), &send->task, report);
}

static void fail(struct relay_send *send, const char *why)
{
	if (send->state <= STATE_SETUP)
		conclude(send, RELAY_DOWN, why);
	else if (send->state == STATE_ENDED)
		conclude(send, RELAY_UNKNOWN, why);
	else
		conclude(send, RELAY_DEFERRED, why);
}

/* False: the attempt has ended meanwhile. */
static bool come_back(struct relay_send *send)
{
	bool was_away = send->away;

	send->away = false;
	if (send->over && was_away)
		task_post(home_of(send), &send->task, report);
	return !send->over;
}

void relay_send_cancel(struct relay_send *send, const char *why)
{
	fail(send, why);
	if (send->state == STATE_ENDING)
		(void)come_back(send);
}

void relay_send_end(struct relay_send *send)
{
	if (!come_back(send))
		return;
	if (lmtp_dial_end(send->dial))
		send->state = STATE_ENDED;
	else
		fail(send, "the relay has closed the connection");
}

/* ---- BODY ---- */

static uint64_t body_size(const struct relay_send *send)
{
	return send->order.entry->size - send->order.entry->mail.text.len;
}

static void piece_read(struct task *task);

static void read_piece(struct task *task)
{
	struct relay_send *send = send_of(task);

	buf_clear(&send->piece);
	send->err =
		body_read(send->order.node->bodies, &send->order.body,
			  send->offset, buf_reserve(&send->piece, PIECE_BYTES),
			  PIECE_BYTES, &send->piece.len);
	task_post(home_of(send), task, piece_read);
}

static void continue_body(struct relay_send *send)
{
	if (send->away || lmtp_dial_is_full(send->dial))
		return;
	if (send->offset < body_size(send)) {
		on_worker(send, read_piece);
		return;
	}
	send->state = STATE_ENDING;
	send->away = true;
	send->order.notify(send->order.owner, RELAY_ENDING, "");
}

/* RFC 6152 section 3. A conversion to 7 bits would break DKIM signatures. */
static void send_piece(struct relay_send *send, struct slice piece)
{
	if (!lmtp_dial_offers(send->dial).eight_bit && !ascii_only(piece)) {
		conclude(send, RELAY_REFUSED,
			 "554 5.6.3 the message has 8-bit data, and the relay "
			 "does not offer 8BITMIME");
		return;
	}
	lmtp_dial_add(send->dial, piece);
	continue_body(send);
}

static void fetched(struct courier_fetch *fetch)
{
	struct relay_send *send = fetch->owner;

	if (come_back(send))
		continue_body(send);
}

static void piece_read(struct task *task)
{
	struct relay_send *send = send_of(task);
	struct slice piece = buf_slice(&send->piece);

	if (!come_back(send))
		return;
	if (courier_can_fetch(send->err) && !send->fetch.owner) {
		send->away = true;
		send->fetch = (struct courier_fetch){
			.home = home_of(send),
			.owner = send,
			.hash = send->order.body,
			.group = send->order.group,
		};
		courier_fetch(send->order.node->courier, &send->fetch, fetched);
		return;
	}
	if (send->err || piece.len == 0) {
		fail(send, "the body of the message cannot be read");
		return;
	}
	/* Only the final delivery adds this field (RFC 5321 section 4.4). */
	if (send->offset == 0 &&
	    slice_has_prefix(piece, SLICE_LIT("Return-Path:")))
		(void)slice_cut(&piece, '\n');
	send->offset += send->piece.len;
	send_piece(send, piece);
}

/* ---- the dialogue ---- */

/* False: it needs SMTPUTF8, which the relay lacks. A domain does not. */
static bool add_path(const struct relay_send *send, struct slice address,
		     struct buf *path)
{
	if (!lmtp_dial_offers(send->dial).smtputf8)
		return downgrade_address(address, path);
	buf_add_slice(path, address);
	return true;
}

static void send_mail(struct relay_send *send)
{
	const struct outbox_entry *entry = send->order.entry;
	uint64_t size_max = lmtp_dial_offers(send->dial).size_max;
	bool is_reply = entry->uid == 0;
	/* A reply can do with the empty sender. */
	bool has_sender =
		add_path(send, entry->mail.sender, &send->sender) || is_reply;

	if (is_reply && !lmtp_dial_offers(send->dial).smtputf8)
		downgrade_reply(entry->mail.text, &send->message);
	else
		buf_add_slice(&send->message, entry->mail.text);

	struct lmtp_envelope envelope = {
		.size = send->message.len + body_size(send),
		.eight_bit = entry->uid != 0 ||
			     !ascii_only(buf_slice(&send->message)),
		.smtputf8 = !ascii_only(entry->mail.sender) ||
			    !ascii_only(entry->mail.recipient),
	};

	send->state = STATE_MAIL;
	send->untried = entry->mail.recipient;
	if (size_max > 0 && envelope.size > size_max) {
		conclude(send, RELAY_REFUSED,
			 "552 5.3.4 the message is larger than the relay's "
			 "SIZE");
	} else if (!has_sender) {
		conclude(send, RELAY_REFUSED, NOT_ASCII);
	} else {
		envelope.sender = buf_slice(&send->sender);
		lmtp_dial_mail(send->dial, &envelope);
	}
}

/* The reply to `send->address`. */
static void note_reply(struct relay_send *send, const char *reply)
{
	struct slice all = send->order.entry->mail.recipient;
	size_t at = (size_t)(send->address.data - all.data);

	if (at == 0)
		send->first_is_deferred = reply[0] == '4';
	if (at == send->alike && send->first_is_deferred == (reply[0] == '4'))
		send->alike = all.len - send->untried.len;
	if (reply[0] < '4') {
		send->has_recipient = true;
		return;
	}
	buf_add_slice(&send->refused, send->address);
	buf_add_octet(&send->refused, 0);
	if (send->refusals++ == 0 || reply[0] == '4')
		buf_set(&send->refusal, slice_str(reply));
}

static void conclude_by(struct relay_send *send, const char *refusal)
{
	conclude(send, refusal[0] == '5' ? RELAY_REFUSED : RELAY_DEFERRED,
		 refusal);
}

/* Those who were refused wait apart, and bounce when all are refused again. */
static void conclude_split(struct relay_send *send)
{
	struct relay_split *split = send->order.split;

	buf_set(&split->refused, buf_slice(&send->refused));
	split->tried = (uint32_t)(send->order.entry->mail.recipient.len -
				  send->untried.len);
	conclude(send, RELAY_DEFERRED, buf_cstr(&send->refusal));
}

/*
 * A refusal of the message says nothing of those who were deferred, or not
 * named yet. The entry is divided until its addresses have the same fate.
 */
static void conclude_tried(struct relay_send *send, const char *refusal)
{
	struct slice all = send->order.entry->mail.recipient;

	send->untried = slice_from(all, send->alike);
	buf_set(&send->refused, slice_first(all, send->alike));
	if (!send->first_is_deferred)
		buf_set(&send->refusal, slice_str(refusal));
	conclude_split(send);
}

static void next_recipient(struct relay_send *send)
{
	send->state = STATE_RCPT;
	while (send->untried.len > 0 && send->refusals < REFUSALS_MAX) {
		send->address = slice_cut(&send->untried, 0);
		buf_clear(&send->recipient);
		if (add_path(send, send->address, &send->recipient)) {
			lmtp_dial_rcpt(send->dial, buf_slice(&send->recipient));
			return;
		}
		note_reply(send, NOT_ASCII);
	}
	if (send->has_recipient) {
		send->state = STATE_DATA;
		lmtp_dial_data(send->dial);
	} else if (send->untried.len > 0) {
		conclude_split(send);
	} else {
		conclude_by(send, send->refusals > 0
					  ? buf_cstr(&send->refusal)
					  : "553 5.1.3 no recipient");
	}
}

static void take_reply(struct relay_send *send, const char *reply)
{
	/* "Authentication required" is about our settings, not the message. */
	if (send->state <= STATE_DATA && strncmp(reply, "530", 3) == 0) {
		conclude(send, RELAY_DOWN, reply);
	} else if (send->state == STATE_RCPT) {
		note_reply(send, reply);
		next_recipient(send);
	} else if (reply[0] == '5' && send->has_recipient &&
		   send->alike < send->order.entry->mail.recipient.len) {
		conclude_tried(send, reply);
	} else if (reply[0] >= '4') {
		conclude_by(send, reply);
	} else if (send->state == STATE_MAIL && !send->order.is_probe) {
		next_recipient(send);
	} else if (send->state == STATE_DATA) {
		send->state = STATE_BODY;
		send_piece(send, buf_slice(&send->message));
	} else if (send->refusals > 0) {
		conclude_split(send);
	} else {
		conclude(send, RELAY_SENT, reply);
	}
}

static void on_dial(void *owner, enum lmtp_dial_event event, const char *text)
{
	struct relay_send *send = owner;

	switch (event) {
	case LMTP_DIAL_READY:
		send_mail(send);
		break;
	case LMTP_DIAL_REPLY:
		take_reply(send, text);
		break;
	case LMTP_DIAL_ROOM:
		if (send->state == STATE_BODY)
			continue_body(send);
		break;
	case LMTP_DIAL_FAILED:
		fail(send, text);
		break;
	}
}

/* ---- FILES and SETUP ---- */

static void connect_relay(struct task *task)
{
	struct relay_send *send = send_of(task);
	const struct settings_smtp *smtp = &send->settings->smtp;
	struct directory_backend relay = {
		.lmtp = smtp_settings_relay(smtp),
		.lmtp_tls = smtp_settings_tls(smtp),
		.ca = buf_slice(&send->ca),
		.user = smtp->user ? slice_str(smtp->user) : SLICE_NONE,
		.password = buf_slice(&send->password),
	};
	const struct lmtp_dial_options options = {
		.backend = &relay,
		.smtp = true,
		.patient = !send->order.is_probe,
		.hostname = send->settings->hostname,
		.author = send->order.author,
		.notify = on_dial,
		.owner = send,
	};

	if (!come_back(send))
		return;
	if (send->problem.len > 0) {
		fail(send, buf_cstr(&send->problem));
		return;
	}
	send->state = STATE_SETUP;
	send->dial = lmtp_dial_open(send->order.node->main, &options);
}

static void note_fault(struct relay_send *send, const char *key,
		       const char *path, struct text_fault fault)
{
	if (fault.errnum && send->problem.len == 0)
		buf_printf(&send->problem, "%s: cannot read %s: %s", key, path,
			   fault.why);
}

static void read_files(struct task *task)
{
	struct relay_send *send = send_of(task);
	const struct settings_smtp *smtp = &send->settings->smtp;

	if (smtp->password_file)
		note_fault(send, "smtp.password_file", smtp->password_file,
			   text_file_read_secret(smtp->password_file,
						 &send->password));
	if (smtp->ca)
		note_fault(send, "smtp.ca", smtp->ca,
			   text_file_read(smtp->ca, FILE_MAX, &send->ca));
	if (smtp->ca && send->problem.len == 0 &&
	    !io_tls_ca_is_valid(buf_slice(&send->ca)))
		buf_printf(&send->problem,
			   "smtp.ca: %s has no valid certificate", smtp->ca);
	task_post(home_of(send), task, connect_relay);
}

struct relay_send *relay_send_start(const struct relay_order *order)
{
	struct relay_send *send = mem_zalloc(1, sizeof(*send));

	send->order = *order;
	send->settings = order->node->settings;
	on_worker(send, read_files);
	return send;
}
