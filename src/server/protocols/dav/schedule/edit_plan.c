/*
 * What the planners of edits share (edit.h).
 */
#include "base/log_event.h"
#include "base/panic.h"
#include "base/random.h"
#include "cluster/mailgroup/resource/resource_personal.h"
#include "server/protocols/dav/op.h"
#include "server/protocols/dav/schedule/edit.h"

struct calendar_result edit_interpret(struct edit *edit,
				      const struct calendar_request *request,
				      struct slice text, struct slice other)
{
	const struct copy *copy = &edit->planning->copy;
	struct calendar_call call = { .request = *request,
				      .arena = &edit->arena,
				      .context = &edit->context,
				      .asked = &edit->asked };
	struct calendar_item item = { .text = text,
				      .other = other,
				      .mailbox = copy->mailbox,
				      .name = copy->resource.record.name };

	if (calendar_run(&call, &item) == ERR_CORRUPT)
		edit->planning->job_has_failed = true;
	edit->planning->has_forgotten |= item.result.has_forgotten;
	return item.result;
}

struct sha256 edit_add_body(struct edit *edit, struct slice text)
{
	const struct slice *texts = (const void *)edit->bodies.data;
	struct sha256 hash;

	MUST(text.len > 0);
	sha256(text, &hash);
	for (size_t i = 0; i < edit->bodies.len / sizeof(text); i++)
		if (slice_eq(texts[i], text))
			return hash;
	buf_add(&edit->bodies, &text, sizeof(text));
	return hash;
}

enum err edit_encode_put(struct edit *edit, struct mailgroup_resource_put *put,
			 struct slice text, struct slice *encoded_r)
{
	struct buf out = { 0 };
	enum err err;

	if (text.len > DAV_RESOURCE_MAX)
		return ERR_TOO_BIG;
	put->holders = (struct mailgroup_holders){ 0 };
	put->hash = edit_add_body(edit, text);
	put->size = text.len;
	err = mailgroup_resource_put_encode(put, &out);
	*encoded_r = arena_take(&edit->arena, &out);
	return err;
}

struct resource_condition edit_unchanged(const struct edit_item *item)
{
	if (item->copy.mailbox != 0)
		return dav_condition_same(&item->copy.resource.hash);
	return (struct resource_condition){ .none_match = { .given = true,
							    .any = true } };
}

struct mailgroup_resource_put edit_replacement(const struct edit_item *item)
{
	return (struct mailgroup_resource_put){
		.target = {
			.mailbox = { .mailbox = item->copy.mailbox,
				     .root = item->user.who.id },
			.condition = edit_unchanged(item),
			.may_add = true,
			.may_replace = true,
			.kinds = UINT8_MAX,
		},
		.record = item->copy.resource.record,
	};
}

enum err edit_hold(struct edit *edit, struct edit_item *item, struct slice uid,
		   struct slice record)
{
	struct resource_personal_name name =
		resource_personal_name(uid, item->user.who.id);
	struct mailgroup_resource_put put = {
		.target = { .mailbox = item->user.inbox,
			    .may_add = true,
			    .may_replace = !edit->reads_record ||
					   item->held.mailbox != 0,
			    .kinds = 1u << RESOURCE_MEETING_KIND },
		.record = resource_personal_record(&name),
	};
	struct schedule_receipt *receipt = &item->change.receipt;
	uint64_t nonce = edit_new_tag();

	put.record.kind = RESOURCE_MEETING_KIND;
	if (item->held.mailbox != 0)
		put.target.condition =
			dav_condition_same(&item->held.resource.hash);
	receipt->inbox = item->user.inbox.mailbox;
	receipt->state = DUTY_DELIVERED;
	sha256(slice_of(&nonce, sizeof(nonce)), &receipt->key);
	return edit_encode_put(edit, &put, record, &receipt->notice);
}

enum err edit_summarize(struct edit *edit, struct slice text,
			struct resource_record *record)
{
	const struct calendar_request request = { .op = CALENDAR_SUMMARIZE };
	struct calendar_result result =
		edit_interpret(edit, &request, text, SLICE_NONE);

	if (result.err)
		return result.err;
	dav_record_summary(&result.summary, record);
	record->busy = (uint8_t)result.busy;
	return ERR_NONE;
}

uint64_t edit_new_tag(void)
{
	return random_u64(random_secure()) | 1;
}

static struct outbox_owner recipient_of(const struct edit *edit,
					const struct edit_item *item,
					const struct itip_message *message)
{
	struct directory_user user;

	if (message->user == item->sender.id)
		return item->sender;
	if (message->user != 0 &&
	    schedule_find_user(&edit->scope, message->to, &user))
		return calendar_user_ref(edit->scope.txn, &user);
	return (struct outbox_owner){ 0 };
}

enum err edit_send(struct edit *edit, struct edit_item *item,
		   const struct resource_record *event,
		   const struct itip_message *messages)
{
	struct parcel parcel = { *event, edit->context.now_s, NULL, 0 };
	struct duty *duty = &item->change.duty;
	struct buf users = { 0 };
	struct buf bytes = { 0 };

	for (const struct itip_message *m = messages; m; m = m->next)
		parcel.count++;
	if (parcel.count == 0)
		return ERR_NONE;
	parcel.messages = arena_zalloc(&edit->arena, parcel.count,
				       sizeof(*parcel.messages));
	for (size_t i = 0; messages; messages = messages->next, i++) {
		parcel.messages[i].itip = *messages;
		pack_var(&users, messages->user);
		parcel.messages[i].recipient =
			recipient_of(edit, item, messages);
	}
	*duty = (struct duty){
		.id = { item->user.who.id, xxh3(event->uid), 0 },
		.sender = item->user.who,
		.nonce = edit_new_tag(),
		.users = arena_take(&edit->arena, &users),
		.states = slice_of(arena_zalloc(&edit->arena, parcel.count, 1),
				   parcel.count),
	};
	if (parcel_encode(&parcel, &bytes)) {
		buf_fini(&bytes);
		return ERR_TOO_BIG;
	}
	duty->size = bytes.len;
	duty->hash = edit_add_body(edit, arena_take(&edit->arena, &bytes));
	item->change.adds_duty = true;
	return ERR_NONE;
}

void edit_log_unsent(const struct edit_item *item, const char *status,
		     const char *reason)
{
	struct log_event event;

	log_event_begin(&event, "invitation_failed");
	log_event_text(&event, "user", item->user.who.name);
	log_event_str(&event, "status", status);
	log_event_text(&event, "reason", slice_str(reason));
	log_event_text(&event, "uid", item->copy.resource.record.uid);
	log_event_write(&event, LOG_LEVEL_WARN);
}

void edit_log_forgotten(const struct edit_item *item, struct slice uid,
			const char *reason)
{
	struct log_event event;

	log_event_begin(&event, "meeting_record_incomplete");
	log_event_text(&event, "user", item->who.name);
	log_event_text(&event, "reason", slice_str(reason));
	log_event_text(&event, "uid", uid);
	log_event_write(&event, LOG_LEVEL_WARN);
}

bool edit_added_duty(const struct edit_item *item, struct duty_id *id_r)
{
	*id_r = item->change.duty.id;
	id_r->parcel = item->outcome.parcel;
	return id_r->parcel != 0;
}
