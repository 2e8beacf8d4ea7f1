/*
 * Uploads an edited message (edited_body.h): the new header, and then the rest
 * of the original. What the delivery has not kept in memory is read from a
 * replica.
 */
#include "server/protocols/lmtp/edited_body.h"

enum {
	COPY,
	READ
};

static struct flow_next copy(struct flow *flow)
{
	struct edited_body *edit = flow->owner;

	save_add_some(edit->body, &edit->header);
	if (edit->header.len == 0)
		save_add_some(edit->body, &edit->text);
	if (edit->header.len > 0 || edit->text.len > 0)
		return mail_save_await_room(flow, edit->save, COPY);
	if (edit->offset < edit->deliver->body.size)
		return flow_go(flow, READ);
	save_end(edit->body);
	return mail_save_await_ready(flow, edit->save, FLOW_DONE);
}

static void take_text(struct edited_body *edit, struct slice text)
{
	edit->text = text;
	edit->offset += text.len;
}

static void piece_read(struct bodies_read *read)
{
	struct edited_body *edit = read->owner;

	take_text(edit, deliver_piece_bytes(&edit->piece));
	flow_resume(&edit->flow,
		    edit->text.len > 0 ? ERR_NONE : ERR_UNAVAILABLE);
}

static struct flow_next read_piece(struct flow *flow)
{
	struct edited_body *edit = flow->owner;

	deliver_read(edit->deliver, &edit->piece, edit->offset, edit,
		     piece_read);
	return flow_wait(COPY);
}

static const struct flow_step steps[] = {
	[COPY] = { "store the message", copy, THEN(COPY, READ) },
	[READ] = { "read the original", read_piece, THEN(COPY) },
};

static const struct flow_table table = FLOW_TABLE("editheader", steps);

static void ended(struct flow *flow)
{
	struct edited_body *edit = flow->owner;

	flow_resume(&edit->deliver->flow,
		    flow->err ? ERR_UNAVAILABLE : ERR_NONE);
}

struct flow_next edited_body_upload(struct edited_body *edit, unsigned next)
{
	const struct deliver *deliver = edit->deliver;
	const struct server_loop *loop = deliver->link->loop;
	uint64_t size = edit->header.len + deliver->body.size - edit->offset;

	edit->save = mail_save_new(loop->node, loop->io);
	save_add_group(edit->save, edit->group);
	edit->body = save_begin(edit->save, size);
	take_text(edit, slice_from(buf_slice(&deliver->text), edit->offset));
	flow_init(&edit->flow, loop->node, loop->io, edit);
	flow_start(&edit->flow, &table, ended);
	return flow_wait(next);
}

void edited_body_fini(struct edited_body *edit)
{
	save_free(&edit->save);
	buf_fini(&edit->piece.bytes);
	*edit = (struct edited_body){ .deliver = NULL };
}
