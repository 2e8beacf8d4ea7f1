/*
 * The events of a mail group (mailgroup_events.h).
 *
 * A message that is to be sent with its event gets a copy in OUTBOX_MAILBOX,
 * so its body stays if the user expunges it or is moved to another group.
 */
#include "cluster/mailgroup/mailgroup_events.h"

#include "cluster/events/event_queue.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_outbox.h"

/* Bounds the rows of one apply. It is a user's share of a default queue. */
#define COPY_BODIES_MAX 10000

static struct event_table table_of(const struct mailgroup_apply *a)
{
	return (struct event_table){ a->txn, MAILGROUP_TABLE_EVENT, a->scratch,
				     a->command->proposed_at_ms };
}

static bool is_unused(const struct mailgroup_box *box)
{
	return store_count(box->apply->txn, MAILGROUP_TABLE_EVENT) == 0;
}

static struct queued_event event_of(const struct mailgroup_box *box,
				    enum event_type type)
{
	return (struct queued_event){ .type = type,
				      .root = box->row.root,
				      .mailbox = box->id };
}

static struct slice range_text(struct arena *arena, uint32_t first,
			       uint32_t last)
{
	return slice_str(first == last
				 ? arena_printf(arena, "%u", first)
				 : arena_printf(arena, "%u:%u", first, last));
}

void mailgroup_event_delivered(const struct mailgroup_box *box, uint32_t uid,
			       uint64_t size)
{
	const struct event_table table = table_of(box->apply);
	struct queued_event event = event_of(box, EVENT_DELIVERED);

	if (is_unused(box))
		return;
	event.uids = range_text(box->apply->arena, uid, uid);
	event.size = size;
	event_publish(&table, &event);
}

void mailgroup_event_expunged(const struct mailgroup_box *box,
			      const struct uidset *uids)
{
	const struct event_table table = table_of(box->apply);
	struct queued_event event = event_of(box, EVENT_EXPUNGED);
	struct buf text = { 0 };

	if (is_unused(box) || mailgroup_is_kept_id(box->id))
		return;
	uidset_format(uids, &text);
	event.uids = buf_slice(&text);
	event_publish(&table, &event);
	buf_fini(&text);
}

static void add_with_bodies(const struct mailgroup_box *box,
			    struct event_queue *queue, enum event_type type,
			    uint32_t count)
{
	struct mailgroup_apply *a = box->apply;
	const struct event_table table = table_of(a);
	const struct mailgroup_state state = { 0 };
	uint32_t kept = count < COPY_BODIES_MAX ? count : COPY_BODIES_MAX;
	struct mailgroup_box outbox;

	mailgroup_box_open_sealed(&outbox, a, OUTBOX_MAILBOX, OUTBOX_MAILBOX);
	if (mailgroup_box_has_room(&outbox, kept))
		kept = 0;
	event_count_dropped(&table, queue, count - kept);
	for (uint32_t uid = box->row.uidnext - kept; uid < box->row.uidnext;
	     uid++) {
		struct queued_event event = event_of(box, type);
		struct mailgroup_fixed fixed;

		row_want(a->txn,
			 mailgroup_fixed_get(a->txn, box->id, uid, &fixed));
		fixed.structure = SLICE_NONE;
		event.size = fixed.size;
		event.kept_uid = outbox.row.uidnext;
		if (event_add(&table, queue, &event))
			(void)mailgroup_box_add(&outbox, &state, &fixed);
	}
	mailgroup_box_close(&outbox);
}

void mailgroup_event_copied(const struct mailgroup_box *box,
			    enum mailgroup_purpose purpose, uint32_t count)
{
	const struct event_table table = table_of(box->apply);
	struct queued_event event = event_of(
		box, purpose == MAILGROUP_JUNK ? EVENT_JUNK : EVENT_NOT_JUNK);
	struct event_queue queues[EVENT_QUEUES_MAX];
	size_t queue_count;

	if (count == 0 ||
	    (purpose != MAILGROUP_JUNK && purpose != MAILGROUP_NOT_JUNK))
		return;
	queue_count = event_queues_get(&table, queues);
	event.uids = range_text(box->apply->arena, box->row.uidnext - count,
				box->row.uidnext - 1);
	for (size_t i = 0; i < queue_count; i++) {
		if (!(queues[i].wants.types & EVENT_BIT(event.type)))
			continue;
		if (queues[i].wants.keeps_bodies)
			add_with_bodies(box, &queues[i], event.type, count);
		else
			(void)event_add(&table, &queues[i], &event);
	}
}

/* Raises the event to the highest threshold in (before, after]. */
static bool find_crossing(const struct event_queue *queue, uint64_t before,
			  uint64_t after, uint64_t limit,
			  struct queued_event *event)
{
	bool found = false;

	for (size_t i = 0; i < EVENT_THRESHOLDS_MAX; i++) {
		uint8_t percent = queue->wants.thresholds[i];
		uint64_t mark = limit / 100 * percent +
				(limit % 100 * percent + 99) / 100;

		if (percent <= event->percent || before >= mark || after < mark)
			continue;
		event->percent = percent;
		event->used = after;
		event->limit = limit;
		found = true;
	}
	return found;
}

void mailgroup_event_usage(const struct mailgroup_box *box)
{
	const struct event_table table = table_of(box->apply);
	struct event_queue queues[EVENT_QUEUES_MAX];
	size_t count = event_queues_get(&table, queues);
	struct mailgroup_usage now;

	for (size_t i = 0; i < count; i++) {
		struct queued_event event = event_of(box, EVENT_QUOTA);

		if (!(queues[i].wants.types & EVENT_BIT(EVENT_QUOTA)))
			continue;
		mailgroup_usage_get(table.txn, box->row.root, &now);
		(void)find_crossing(&queues[i],
				    now.octets + box->lost.octets -
					    box->gained.octets,
				    now.octets, box->limits.octets, &event);
		event.counts_messages = find_crossing(
			&queues[i],
			now.messages + box->lost.messages -
				box->gained.messages,
			now.messages, box->limits.messages, &event);
		if (event.percent > 0)
			(void)event_add(&table, &queues[i], &event);
	}
}

void mailgroup_events_fields(struct codec *codec,
			     struct mailgroup_events *command)
{
	events_command_fields(codec, &command->events);
}

/* Frees `released`. */
static void release_bodies(struct mailgroup_apply *a, struct uidset *released)
{
	struct mailgroup_box outbox;

	if (released->count > 0) {
		mailgroup_box_open_sealed(&outbox, a, OUTBOX_MAILBOX,
					  OUTBOX_MAILBOX);
		mailgroup_box_remove(&outbox, released);
		mailgroup_box_close(&outbox);
	}
	uidset_fini(released);
}

enum err mailgroup_apply_events(struct mailgroup_apply *a,
				struct mailgroup_events *command)
{
	const struct event_table table = table_of(a);
	struct uidset released = { 0 };
	enum err err =
		events_command_apply(&table, &command->events, &released);

	release_bodies(a, &released);
	return err;
}

bool mailgroup_events_erase(struct mailgroup_apply *a, uint64_t root)
{
	const struct event_table table = table_of(a);
	struct uidset released = { 0 };
	bool found = events_erase_root(&table, root, &released);

	release_bodies(a, &released);
	return found;
}
