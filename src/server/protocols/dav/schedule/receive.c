/*
 * Applies a scheduling message that has come by mail (schedule.h).
 */
#include "base/mem.h"
#include "server/protocols/dav/op.h"
#include "server/protocols/dav/schedule/deliver.h"
#include "server/protocols/dav/schedule/schedule.h"

#define PASSES_MAX 8

struct receiving {
	struct flow flow;
	struct arena arena;
	struct parcel_message message;
	struct resource_record event;
	struct edit *edit;
	unsigned passes;
	bool has_forgotten;
	schedule_received *done;
	void *owner;
};

enum {
	DELIVER,
	REPORT
};

/* Mail has no duty to identify it. iTIP orders it by SEQUENCE and DTSTAMP. */
static struct flow_next deliver(struct flow *flow)
{
	struct receiving *r = flow->owner;
	uint64_t nonce = edit_new_tag();

	edit_free(&r->edit);
	r->edit = deliver_new(1, &r->event, r);
	r->edit->share = r->message.itip.user;
	r->edit->reads_record = r->message.itip.method != ITIP_REPLY;
	(void)deliver_add(r->edit, &r->message,
			  slice_of(&nonce, sizeof(nonce)));
	return edit_await(flow, r->edit, REPORT);
}

/*
 * A cancellation and its invitation may arrive at once, and miss each other.
 * Each then looks again, so the one that was stored last sees both.
 */
static bool looks_again(struct receiving *r)
{
	const struct edit_item *item = r->edit->items;

	r->message.itip.refresh = r->message.itip.method == ITIP_REQUEST;
	if (item->has_forgotten && !r->has_forgotten)
		edit_log_forgotten(item, r->event.uid, EDIT_RECORD_FULL);
	r->has_forgotten |= item->has_forgotten;
	if (!r->edit->reads_record || !item->has_records ||
	    item->copy.mailbox != 0)
		return false;
	if (++r->passes == PASSES_MAX)
		edit_log_forgotten(
			item, r->event.uid,
			"it has not kept this mail after several attempts");
	return r->passes < PASSES_MAX;
}

static struct flow_next report(struct flow *flow)
{
	struct receiving *r = flow->owner;
	enum duty_state state = deliver_state(r->edit->items);

	if (flow->err == ERR_END)
		return flow_end(flow, ERR_NONE);
	if (!flow->err && state == DUTY_DELIVERED && looks_again(r))
		return flow_go(flow, DELIVER);
	if (state == DUTY_NO_USER)
		return flow_end(flow, ERR_NOTFOUND);
	if (!flow->err && state != DUTY_DELIVERED)
		return flow_end(flow, r->edit->items->job_has_failed
					      ? ERR_CORRUPT
					      : ERR_DENIED);
	return flow_end(flow, flow->err);
}

static const struct flow_step steps[] = {
	[DELIVER] = { "apply it", deliver, THEN(REPORT), IF_MOVED(DELIVER) },
	[REPORT] = { "read the result", report, THEN(DELIVER), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("incoming iMIP", steps);

static void ended(struct flow *flow)
{
	struct receiving *r = flow->owner;

	r->done(r->owner, flow->err);
	edit_free(&r->edit);
	arena_fini(&r->arena);
	mem_free(r);
}

void schedule_receive(struct node *node, struct io_loop *loop,
		      struct slice user, const struct itip_message *message,
		      const struct calendar_summary *summary,
		      schedule_received *done, void *owner)
{
	struct receiving *r = mem_zalloc(1, sizeof(*r));

	r->message.recipient.id = message->user;
	r->message.recipient.name = arena_slice(&r->arena, user);
	r->message.itip = (struct itip_message){
		.method = message->method,
		.from = arena_slice(&r->arena, message->from),
		.to = arena_slice(&r->arena, message->to),
		.user = message->user,
		.text = arena_slice(&r->arena, message->text),
	};
	dav_record_summary(summary, &r->event);
	r->event.uid = arena_slice(&r->arena, summary->uid);
	r->done = done;
	r->owner = owner;
	flow_init(&r->flow, node, loop, r);
	flow_start(&r->flow, &table, ended);
}
