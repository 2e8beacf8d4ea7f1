/*
 * The target of a COPY or MOVE between servers: a MULTIAPPEND to a backend, or
 * uploads and an APPEND in this cluster.
 */
#include "imap/parser.h"
#include "proxy/pass_copy.h"

/* A local batch ends with so many bytes of keywords: it must fit a command. */
#define BATCH_KEYWORD_BYTES (32ul * 1024)

static enum imap_pass_next sink_ready(struct pass *pass)
{
	if (pass->reply.kind == REPLY_CONTINUE)
		return pass_go(pass, pass->copy->source);
	if (pass_reply_ok(pass)) /* before the end of the command */
		wire_lose(pass, pass->wire);
	return pass_copy_failed(pass, pass_answer(pass));
}

/* Nothing is proposed before the APPEND, so no outcome is unknown. */
static enum imap_pass_next upload_failed(struct pass *pass, enum err err)
{
	if (err_outcome(err) == OUTCOME_UNKNOWN)
		err = ERR_UNAVAILABLE;
	return pass_copy_failed(pass, pass_refuse_target(pass, err));
}

static enum imap_pass_next upload_answered(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;

	if (copy->wait.ask.err)
		return upload_failed(pass, copy->wait.ask.err);
	if (copy->wait.finish && (copy->batch_count == IMAP_APPEND_MAX ||
				  copy->keyword_bytes >= BATCH_KEYWORD_BYTES))
		return pass_go(pass, pass_sink_commit);
	return pass_go(pass, copy->source);
}

static enum imap_pass_next await_upload(struct pass *pass, bool finish)
{
	struct pass_copy *copy = pass->copy;

	copy->wait = (struct imap_ask_upload){
		.ask.arena = &copy->batch_arena,
		.upload = copy->messages[copy->batch_count - 1].upload,
		.finish = finish,
	};
	return pass_ask(pass, &copy->wait.ask, IMAP_ASK_UPLOAD,
			upload_answered);
}

static enum imap_pass_next upload_begin(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;
	const struct imap_append_item *item = &copy->item;
	struct imap_port *local = pass->port->local;
	struct imap_upload *upload;
	enum err err = local->upload_begin(
		local, pass->hook.command->copy.mailbox.name, item->size,
		&upload);

	if (err)
		return upload_failed(pass, err);
	if (!copy->messages)
		copy->messages = arena_zalloc(pass->hook.arena, IMAP_APPEND_MAX,
					      sizeof(*copy->messages));
	copy->messages[copy->batch_count++] = (struct imap_append_message){
		.upload = upload,
		.flags = item->flags.flags,
		.keywords = item->flags.keywords,
		.keyword_count = item->flags.keyword_count,
		.has_date = item->has_date,
		.internal_date_s = item->internal_date_s,
		.internal_zone_min = item->internal_zone_min,
	};
	for (size_t i = 0; i < item->flags.keyword_count; i++)
		copy->keyword_bytes += 1 + item->flags.keywords[i].len;
	return pass_go(pass, copy->source);
}

static uint32_t last_of(const struct uidset *set)
{
	return set->count > 0 ? set->ranges[set->count - 1].last : 0;
}

enum imap_pass_next pass_sink_begin(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;
	bool first = copy->batch_count == 0;

	if (copy->uid <= last_of(&copy->batch) ||
	    copy->uid <= last_of(&copy->copied))
		copy->unordered = true;
	uidset_add(&copy->batch, copy->uid, copy->uid);
	copy->in_message = true;
	if (!copy->wire)
		return upload_begin(pass);
	/* A stored message may contain any byte. */
	copy->item.form = IMAP_APPEND_LITERAL8;
	if (!pass_announce(pass, copy->wire,
			   first ? pass->target.name : SLICE_NONE, &copy->item))
		return pass_copy_failed(pass, pass_refuse(pass, ERR_CANNOT));
	copy->batch_count++;
	return pass_await(pass, copy->wire, NULL, sink_ready);
}

enum imap_pass_next pass_sink_add(struct pass *pass, struct slice bytes)
{
	struct pass_copy *copy = pass->copy;
	struct imap_port *local = pass->port->local;
	struct buf out = { 0 };

	if (copy->wire) {
		buf_add_slice(&out, bytes);
		wire_send(pass, copy->wire, &out);
		return pass_await_room(pass, copy->wire, sink_ready);
	}
	if (local->upload_add(
		    local, copy->messages[copy->batch_count - 1].upload, bytes))
		return pass_go(pass, copy->source);
	return await_upload(pass, false);
}

enum imap_pass_next pass_sink_end(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;

	copy->in_message = false;
	if (!copy->wire)
		return await_upload(pass, true);
	arena_clear(&copy->batch_arena);
	return pass_go(pass, copy->batch_count == IMAP_APPEND_MAX
				     ? pass_sink_commit
				     : copy->source);
}

/* ---- the end of a batch ---- */

static enum imap_pass_next stored(struct pass *pass, uint32_t uidvalidity,
				  const struct uidset *uids)
{
	struct pass_copy *copy = pass->copy;

	if (uidvalidity == 0 ||
	    (copy->uidvalidity && copy->uidvalidity != uidvalidity))
		copy->unordered = true;
	copy->uidvalidity = uidvalidity;
	uidset_add_set(&copy->copied, &copy->batch);
	uidset_add_set(&copy->copies, uids);
	uidset_clear(&copy->batch);
	arena_clear(&copy->batch_arena);
	copy->batch_count = 0;
	copy->keyword_bytes = 0;
	copy->committing = false;
	return pass_go(pass, copy->source);
}

static enum imap_pass_next append_answered(struct pass *pass)
{
	struct imap_ask_append *append = &pass->copy->append;
	enum err err = append->ask.err;

	if (err_outcome(err) == OUTCOME_UNKNOWN)
		return pass_close(pass,
				  "the outcome of the command is unknown");
	if (err)
		return upload_failed(pass, err);
	return stored(pass, append->uidvalidity, &append->uids);
}

static enum imap_pass_next commit_answered(struct pass *pass)
{
	struct uidset uids = { 0 };
	enum imap_pass_next next;
	uint64_t uidvalidity = 0;
	struct slice args;

	if (!pass_reply_ok(pass))
		return pass_copy_failed(pass, pass_answer(pass));
	pass->wrote = false;
	if (!pass_reply_code(pass, "APPENDUID", &args) ||
	    !slice_to_u64(slice_cut(&args, ' '), UINT32_MAX, &uidvalidity) ||
	    uidset_parse(&uids, args, IMAP_APPEND_MAX))
		uidvalidity = 0;
	next = stored(pass, (uint32_t)uidvalidity, &uids);
	uidset_fini(&uids);
	return next;
}

static enum imap_pass_next commit_send(struct pass *pass)
{
	struct buf end = { 0 };

	if (!pass->wire)
		return pass_copy_failed(pass, pass_answer(pass));
	buf_add_str(&end, "\r\n");
	wire_send(pass, pass->wire, &end);
	pass->wrote = true;
	return pass_await(pass, pass->wire, NULL, commit_answered);
}

enum imap_pass_next pass_sink_commit(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;

	if (copy->batch_count == 0)
		return pass_go(pass, copy->source);
	if (copy->wire)
		return pass_await_room(pass, copy->wire, commit_send);
	uidset_fini(&copy->append.uids);
	copy->committing = true;
	copy->append = (struct imap_ask_append){
		.ask.arena = &copy->batch_arena,
		.name = pass->hook.command->copy.mailbox.name,
		.messages = copy->messages,
		.count = copy->batch_count,
		.is_copy = true,
	};
	return pass_ask(pass, &copy->append.ask, IMAP_ASK_APPEND,
			append_answered);
}

void pass_sink_fini(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;
	struct imap_port *local = pass->port->local;

	/* IMAP_ASK_APPEND ends its uploads itself. */
	if (copy->messages && !copy->committing)
		for (size_t i = 0; i < copy->batch_count; i++)
			local->upload_abort(local, copy->messages[i].upload);
	arena_fini(&copy->batch_arena);
	uidset_fini(&copy->batch);
	uidset_fini(&copy->append.uids);
}
