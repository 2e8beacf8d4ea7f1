/*
 * Scheduling messages that arrive by mail (deliver_imip.h).
 *
 * This runs before the LMTP replies. If the node dies meanwhile, or a failure
 * is temporary, the MTA sends the mail again; it is then not stored twice, but
 * is applied.
 */
#include "server/protocols/lmtp/deliver_imip.h"

#include "base/log_event.h"
#include "io/clock.h"
#include "mail/structure.h"
#include "server/protocols/dav/sandbox/calendar_call.h"
#include "server/protocols/dav/schedule/schedule.h"
#include "vobject/imip.h"

#define IMIP_PART_MAX (1ul << 20) /* bytes, encoded; also of the header */
#define IMIP_DELAY_MAX_MS 10000   /* then no further recipient is begun */

struct deliver_imip {
	struct slice structure;
	const struct mime_part *root, *part;
	bool *skipped; /* by delivery */
	struct deliver_piece piece;
	struct buf bytes; /* the header, and then the part's body */
	struct itip_message message;
	struct calendar_summary summary;
	const char *fault; /* why it is applied for no recipient */
	bool may_pass;     /* the fault is temporary */
	size_t at;         /* the current delivery */
	uint64_t deadline_ms;
};

void deliver_imip_prepare(struct deliver *deliver)
{
	struct arena *arena = deliver->ask->ask.arena;
	const struct mime_part *root, *part;
	struct slice structure = arena_slice(arena, deliver->body.structure);

	if (structure.len == 0 ||
	    mail_structure_decode(structure, arena, &root))
		return;
	part = imip_find(root);
	if (!part || !schedule_is_on(deliver->flow.node))
		return;
	deliver->imip = ARENA_NEW(arena, struct deliver_imip);
	deliver->imip->structure = structure;
	deliver->imip->root = root;
	deliver->imip->part = part;
	deliver->imip->skipped =
		arena_zalloc(arena, deliver->ask->count, sizeof(bool));
}

void deliver_imip_skip(struct deliver *deliver, size_t delivery)
{
	deliver->imip->skipped[delivery] = true;
}

static const struct deliver_target *current(const struct deliver *deliver)
{
	return deliver->ask->deliveries[deliver->imip->at].target;
}

/* Moves to the next user who has received the mail. False: there is none. */
static bool find_recipient(struct deliver *deliver)
{
	struct deliver_imip *imip = deliver->imip;

	for (; imip->at < deliver->ask->count; imip->at++)
		if (deliver->ask->deliveries[imip->at].stored &&
		    !imip->skipped[imip->at] &&
		    current(deliver)->user.len > 0 &&
		    current(deliver)->forward_to.len == 0)
			return true;
	return false;
}

enum {
	READ,
	PARSED,
	APPLY,
	APPLIED
};

/* ---- the message ---- */

/* The offset in the message of the next byte, and how many may follow it. */
static uint64_t next_range(const struct deliver_imip *imip, uint64_t *offset_r)
{
	uint64_t header = imip->root->body_begin;

	*offset_r = imip->bytes.len;
	if (*offset_r < header)
		return header - *offset_r;
	*offset_r += imip->part->body_begin - header;
	return imip->part->body_end - *offset_r;
}

static void piece_read(struct bodies_read *read)
{
	struct deliver *deliver = read->owner;
	struct deliver_imip *imip = deliver->imip;
	struct slice got = deliver_piece_bytes(&imip->piece);
	uint64_t offset;

	buf_add_slice(&imip->bytes,
		      slice_first(got, next_range(imip, &offset)));
	if (got.len == 0) {
		imip->fault = "the stored message cannot be read";
		imip->may_pass = true;
	}
	flow_resume(&deliver->flow, ERR_NONE);
}

static enum err parse(struct flow *flow)
{
	struct deliver *deliver = flow->owner;
	struct deliver_imip *imip = deliver->imip;
	struct calendar_call call = { .request.op = CALENDAR_READ_MAIL,
				      .arena = deliver->ask->ask.arena };
	struct calendar_item item = { .text = buf_slice(&imip->bytes),
				      .other = imip->structure };
	const struct calendar_result *result = &item.result;

	if (calendar_run(&call, &item)) {
		imip->fault =
			arena_printf(call.arena, "%s", result->problem.text);
		imip->may_pass = result->err == ERR_UNAVAILABLE;
		return ERR_NONE;
	}
	imip->summary = result->summary;
	imip->message = (struct itip_message){
		.method = result->method,
		.from = result->other,
		.text = arena_slice(call.arena, result->text),
	};
	return ERR_NONE;
}

static bool is_wanted(const struct node *node, bool is_reply)
{
	return is_reply || node->settings->scheduling.mail_invitations;
}

static struct flow_next read_part(struct flow *flow)
{
	struct deliver *deliver = flow->owner;
	struct deliver_imip *imip = deliver->imip;
	const struct mail_param *method =
		mail_param_find(&imip->part->params, SLICE_LIT("method"));
	uint64_t offset;

	if (imip->root->body_begin > IMIP_PART_MAX ||
	    mime_part_size(imip->part) > IMIP_PART_MAX)
		imip->fault = "it is larger than 1 MiB";
	if (!is_wanted(flow->node,
		       slice_eq_nocase(method->value, SLICE_LIT("REPLY"))))
		imip->at = deliver->ask->count;
	if (!find_recipient(deliver) || imip->fault)
		return flow_go(flow, PARSED);
	if (next_range(imip, &offset) == 0)
		return flow_on_worker(
			flow, deliver_share_of(current(deliver)->user_id),
			parse, PARSED);
	imip->piece.group = current(deliver)->group;
	deliver_read(deliver, &imip->piece, offset, deliver, piece_read);
	return flow_wait(READ);
}

static struct flow_next parsed(struct flow *flow)
{
	struct deliver_imip *imip = ((struct deliver *)flow->owner)->imip;

	buf_fini(&imip->bytes);
	buf_fini(&imip->piece.bytes);
	if (!imip->fault &&
	    !is_wanted(flow->node, imip->message.method == ITIP_REPLY))
		imip->fault = "its METHOD differs from its Content-Type";
	imip->deadline_ms = clock_mono_ms(io_clock()) + IMIP_DELAY_MAX_MS;
	return flow_go(flow, APPLY);
}

/* ---- its recipients ---- */

static void received(void *flow, enum err err)
{
	flow_resume(flow, err);
}

static struct flow_next apply(struct flow *flow)
{
	struct deliver *deliver = flow->owner;
	struct deliver_imip *imip = deliver->imip;

	if (!find_recipient(deliver))
		return flow_end(flow, ERR_NONE);
	if (!imip->fault && clock_mono_ms(io_clock()) > imip->deadline_ms) {
		imip->fault = "the other recipients have taken over 10 seconds";
		imip->may_pass = true;
	}
	if (imip->fault)
		return flow_check(flow, imip->may_pass ? ERR_BUSY : ERR_CANNOT,
				  APPLIED);
	imip->message.to = deliver->ask->deliveries[imip->at].address;
	imip->message.user = current(deliver)->user_id;
	schedule_receive(flow->node, flow->loop, current(deliver)->user,
			 &imip->message, &imip->summary, received, flow);
	return flow_wait(APPLIED);
}

/* Would the same mail fail again, until somebody changes something? */
static bool is_lasting(enum err err)
{
	return err == ERR_DENIED || err == ERR_NOTFOUND ||
	       err == ERR_OVERQUOTA || err == ERR_CORRUPT ||
	       err == ERR_CANNOT || err == ERR_LIMIT || err == ERR_TOO_BIG ||
	       err == ERR_INVALID || err == ERR_SYNTAX || err == ERR_DISABLED ||
	       err == ERR_HELD;
}

/* Not `stored`, or a receipt would skip this member of an alias next time. */
static void defer(struct lmtp_delivery *delivery)
{
	delivery->stored = false;
	delivery->err = ERR_UNAVAILABLE;
	delivery->reply = "451 4.3.0 the calendar cannot be updated now";
}

static struct flow_next applied(struct flow *flow)
{
	struct deliver *deliver = flow->owner;
	const char *why = deliver->imip->fault;
	struct log_event event;

	if (flow->err == ERR_DENIED)
		why = "its author may not make this change by mail";
	if (flow->err == ERR_CORRUPT)
		why = CALENDAR_FAILED;
	if (flow->err) {
		bool defers = !is_lasting(flow->err);

		if (defers)
			defer(&deliver->ask->deliveries[deliver->imip->at]);
		client_event(&deliver->link->dialog.head.client,
			     defers ? "imip_deferred" : "imip_not_applied",
			     &event);
		log_event_text(&event, "user", current(deliver)->user);
		log_event_text(&event, "message_id", deliver->ask->message_id);
		log_event_text(&event, "reason",
			       slice_str(why ? why : err_text(flow->err)));
		log_event_write(&event, LOG_LEVEL_INFO);
	}
	deliver->imip->at++;
	return flow_go(flow, APPLY);
}

void deliver_imip_end(struct deliver *deliver)
{
	struct deliver_imip *imip = deliver->imip;

	for (; find_recipient(deliver); imip->at++)
		defer(&deliver->ask->deliveries[imip->at]);
	buf_fini(&imip->bytes);
	buf_fini(&imip->piece.bytes);
}

static const struct flow_step steps[] = {
	[READ] = { "read the calendar part", read_part, THEN(READ, PARSED) },
	[PARSED] = { "check it", parsed, THEN(APPLY) },
	[APPLY] = { "apply it", apply, THEN(APPLIED) },
	[APPLIED] = { "read the result", applied, THEN(APPLY), TAKES_ERRORS },
};

const struct flow_table deliver_imip_table =
	FLOW_TABLE("a scheduling message in mail", steps);
