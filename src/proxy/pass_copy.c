/*
 * COPY and MOVE with a foreign source or target.
 *
 * Within one backend the command is passed on. Between two servers the messages
 * stream from the source to the sink (pass_sink.c). MOVE removes from the
 * source only what the target has acknowledged, so a failure in between leaves
 * a message in both mailboxes and never in none.
 */
#include "proxy/pass_copy.h"

#include "base/fault.h"
#include "base/mem.h"

/* Ranges in one UID STORE or UID EXPUNGE: Cyrus limits a word to 128 KiB. */
#define PASS_REMOVE_RANGES_MAX 1000

static bool moves(const struct pass *pass)
{
	return pass->hook.command->kind == IMAP_MOVE;
}

enum imap_pass_next pass_ask(struct pass *pass, struct imap_ask *ask,
			     enum imap_ask_kind kind, pass_step *then)
{
	ask->kind = kind;
	pass->hook.ask = ask;
	pass->step = then;
	return IMAP_PASS_ASK;
}

void pass_copy_free(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;

	if (!copy)
		return;
	pass_sink_fini(pass);
	arena_fini(&copy->rows_arena);
	arena_fini(&copy->read_arena);
	uidset_fini(&copy->store.modified);
	uidset_fini(&copy->store.expunged);
	uidset_fini(&copy->copied);
	uidset_fini(&copy->copies);
	uidset_fini(&copy->to_free);
	mem_free(copy);
	pass->copy = NULL;
}

/* ---- the result ---- */

static void add_copyuid(const struct pass *pass, struct buf *out)
{
	const struct pass_copy *copy = pass->copy;

	if (!copy->unordered && (pass->target.allowed & PASS_MAY_READ) &&
	    uidset_size(&copy->copied) == uidset_size(&copy->copies))
		imap_code_copyuid(out, copy->uidvalidity, &copy->copied,
				  &copy->copies);
}

static void tell_copied(const struct pass *pass, const char *text)
{
	imap_begin_untagged(pass->hook.out, IMAP_OK);
	add_copyuid(pass, pass->hook.out);
	imap_end_text(pass->hook.out, text);
}

enum imap_pass_next pass_copy_failed(struct pass *pass, enum imap_pass_next end)
{
	if (pass->copy->copied.count > 0 && !pass->hook.in_line)
		tell_copied(pass, "copied so far");
	return end;
}

/* ---- MOVE: removing the originals ---- */

static enum imap_pass_next not_removed(struct pass *pass)
{
	return pass_no(pass, IMAP_CODE_UNAVAILABLE,
		       "the messages were copied, but not removed here");
}

static enum imap_pass_next local_failed(struct pass *pass, enum err err)
{
	if (err_outcome(err) == OUTCOME_UNKNOWN)
		return pass_close(pass,
				  "the outcome of the command is unknown");
	return not_removed(pass);
}

static enum imap_pass_next local_expunged(struct pass *pass)
{
	enum err err = pass->copy->expunge.ask.err;

	return err ? local_failed(pass, err) : pass_ok(pass);
}

static enum imap_pass_next local_flagged(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;

	if (copy->store.ask.err)
		return local_failed(pass, copy->store.ask.err);
	pass->hook.expunged = true;
	copy->expunge = (struct imap_ask_expunge){
		.ask.arena = pass->hook.arena,
		.mailbox_id = pass->hook.mailbox_id,
		.uids = &copy->copied,
	};
	return pass_ask(pass, &copy->expunge.ask, IMAP_ASK_EXPUNGE,
			local_expunged);
}

static enum imap_pass_next local_remove(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;

	copy->store = (struct imap_ask_store){
		.ask.arena = pass->hook.arena,
		.mailbox_id = pass->hook.mailbox_id,
		.uids = &copy->copied,
		.op = IMAP_STORE_ADD,
		.flags = IMAP_FLAG_DELETED,
		.flags_mask = IMAP_FLAG_DELETED,
	};
	return pass_ask(pass, &copy->store.ask, IMAP_ASK_STORE, local_flagged);
}

/* The first ranges of those that are still to be removed. */
static struct uidset next_to_free(const struct pass_copy *copy)
{
	struct uidset chunk = copy->to_free;

	if (chunk.count > PASS_REMOVE_RANGES_MAX)
		chunk.count = PASS_REMOVE_RANGES_MAX;
	return chunk;
}

static enum imap_pass_next foreign_remove(struct pass *pass);

static enum imap_pass_next foreign_failed(struct pass *pass)
{
	return pass->reply.kind == REPLY_TAGGED ? not_removed(pass)
						: pass_answer(pass);
}

static enum imap_pass_next foreign_expunged(struct pass *pass)
{
	struct uidset chunk = next_to_free(pass->copy);

	if (!pass_reply_ok(pass))
		return foreign_failed(pass);
	uidset_remove(&pass->copy->to_free, 1,
		      chunk.ranges[chunk.count - 1].last);
	if (pass->copy->to_free.count > 0)
		return pass_go(pass, foreign_remove);
	return pass_answer(pass); /* with the backend's HIGHESTMODSEQ */
}

static enum imap_pass_next send_removal(struct pass *pass, const char *verb,
					const char *rest, pass_step *then)
{
	struct uidset chunk = next_to_free(pass->copy);
	struct buf text = { 0 };

	if (!pass->selected.wire)
		return not_removed(pass);
	buf_add_str(&text, verb);
	uidset_format(&chunk, &text);
	buf_add_str(&text, rest);
	wire_command(pass, pass->selected.wire, &text);
	pass->wrote = true;
	return pass_await(pass, pass->selected.wire, NULL, then);
}

static enum imap_pass_next foreign_flagged(struct pass *pass)
{
	if (!pass_reply_ok(pass))
		return foreign_failed(pass);
	return send_removal(pass, "UID EXPUNGE ", "", foreign_expunged);
}

static enum imap_pass_next foreign_remove(struct pass *pass)
{
	return send_removal(pass, "UID STORE ", " +FLAGS.SILENT (\\Deleted)",
			    foreign_flagged);
}

/* RFC 6851 section 4.3: the COPYUID of MOVE comes before its expunges. */
static enum imap_pass_next all_copied(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;

	if (copy->copied.count == 0)
		return pass_ok(pass);
	if (!moves(pass)) {
		pass->hook.word = IMAP_OK;
		add_copyuid(pass, &pass->hook.line);
		imap_end_text(&pass->hook.line, "COPY completed");
		return IMAP_PASS_DONE;
	}
	CRASH_POINT("pass_move_copied");
	tell_copied(pass, "copied");
	if (!copy->foreign_source)
		return pass_go(pass, local_remove);
	uidset_copy(&copy->to_free, &copy->copied);
	return pass_go(pass, foreign_remove);
}

static enum imap_pass_next source_ended(struct pass *pass)
{
	pass->copy->source = all_copied;
	return pass_go(pass, pass_sink_commit);
}

/* ---- a local source ---- */

static enum imap_pass_next local_next(struct pass *pass);

static enum imap_pass_next read_failed(struct pass *pass, enum err err)
{
	return pass_copy_failed(pass, pass_refuse(pass, err));
}

static enum imap_pass_next local_read(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;
	enum err err = copy->read.ask.err;

	if (err || copy->piece.err)
		return read_failed(pass, err ? err : copy->piece.err);
	copy->piece.offset += copy->piece.len;
	return pass_sink_add(pass, copy->piece.octets);
}

static enum imap_pass_next local_body(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;
	uint64_t left = copy->item.size - copy->piece.offset;

	if (left == 0)
		return pass_go(pass, pass_sink_end);
	arena_clear(&copy->read_arena);
	copy->piece.len = left < IMAP_READ_OCTETS_MAX ? (uint32_t)left
						      : IMAP_READ_OCTETS_MAX;
	copy->read = (struct imap_ask_read){
		.ask.arena = &copy->read_arena,
		.pieces = &copy->piece,
		.count = 1,
	};
	return pass_ask(pass, &copy->read.ask, IMAP_ASK_READ, local_read);
}

static enum imap_pass_next local_message(struct pass *pass,
					 const struct imap_row *row)
{
	struct pass_copy *copy = pass->copy;
	struct slice *keywords = arena_zalloc(&copy->batch_arena,
					      imap_row_keyword_count(row) + 1,
					      sizeof(*keywords));

	copy->uid = row->uid;
	copy->item = (struct imap_append_item){
		.flags = { .flags = row->flags, .keywords = keywords },
		.has_date = true,
		.internal_date_s = row->internal_date_s,
		.internal_zone_min = row->internal_zone_min,
		.size = row->size,
	};
	for (unsigned n = 0;
	     imap_row_next_keyword(row, &n) && n < copy->rows.keyword_count;
	     n++)
		if (copy->rows.keywords[n].len > 0)
			keywords[copy->item.flags.keyword_count++] =
				copy->rows.keywords[n];
	copy->piece = (struct imap_read_piece){ .body = row->body };
	return pass_go(pass, pass_sink_begin);
}

static enum imap_pass_next local_next(struct pass *pass)
{
	struct pass_copy *copy = pass->copy;
	uint32_t from = copy->rows.next;

	if (copy->rows.ask.err)
		return read_failed(pass, copy->rows.ask.err);
	if (copy->in_message)
		return local_body(pass);
	if (copy->row < copy->rows.count)
		return local_message(pass, &copy->rows.rows[copy->row++]);
	if (from == 0)
		return source_ended(pass);
	arena_clear(&copy->rows_arena);
	copy->row = 0;
	copy->rows = (struct imap_ask_rows){
		.ask.arena = &copy->rows_arena,
		.mailbox_id = pass->hook.mailbox_id,
		.uids = pass->hook.uids,
		.from = from,
		.want = IMAP_ROWS_FIXED,
	};
	return pass_ask(pass, &copy->rows.ask, IMAP_ASK_ROWS, local_next);
}

/* ---- a foreign source ---- */

static enum imap_pass_next unusable(struct pass *pass)
{
	return pass_copy_failed(pass, pass_no(pass, IMAP_CODE_UNAVAILABLE,
					      "a message cannot be read"));
}

/* \Recent and other system flags that we do not know cannot be stored. */
static void keep_keywords(struct pass_copy *copy,
			  const struct imap_flag_list *flags)
{
	struct slice *keywords =
		arena_zalloc(&copy->batch_arena, flags->keyword_count + 1,
			     sizeof(*keywords));

	copy->item.flags.keywords = keywords;
	for (size_t i = 0; i < flags->keyword_count; i++)
		if (!slice_has_prefix(flags->keywords[i], SLICE_LIT("\\")))
			keywords[copy->item.flags.keyword_count++] =
				arena_slice(&copy->batch_arena,
					    flags->keywords[i]);
}

/* Cyrus sends the body last, so all else is known when it begins. */
static enum imap_pass_next foreign_message(struct pass *pass,
					   struct imap_reader *reader)
{
	const uint32_t needed = IMAP_FETCHED_UID | IMAP_FETCHED_FLAGS |
				IMAP_FETCHED_DATE | IMAP_FETCHED_BODY;
	struct pass_copy *copy = pass->copy;
	struct imap_fetched fetched;

	if (copy->in_message ||
	    !imap_response_fetch(&reader->response, &reader->arena, &fetched) ||
	    (fetched.items & needed) != needed || fetched.uid == 0 ||
	    fetched.body != IMAP_BODY_STREAMED || reader->literal_size == 0)
		return unusable(pass);
	copy->uid = fetched.uid;
	copy->item = (struct imap_append_item){
		.flags.flags = fetched.flags.flags,
		.has_date = true,
		.internal_date_s = fetched.date_unix_s,
		.internal_zone_min = fetched.date_zone_min,
		.size = reader->literal_size,
	};
	keep_keywords(copy, &fetched.flags);
	return pass_go(pass, pass_sink_begin);
}

static enum imap_pass_next foreign_untagged(struct pass *pass,
					    struct wire *wire)
{
	struct imap_reader *reader = &wire->reader;
	struct imap_fetched fetched;

	if (pass->copy->in_message)
		return pass_go(pass, pass_sink_end);
	if (imap_response_is(&reader->response, "FETCH") &&
	    (!imap_response_fetch(&reader->response, &reader->arena,
				  &fetched) ||
	     (fetched.items & IMAP_FETCHED_BODY)))
		return unusable(pass);
	pass_show(pass, wire, &reader->response);
	return pass_go(pass, pass->step);
}

static enum imap_pass_next foreign_next(struct pass *pass)
{
	struct wire *wire = pass->selected.wire;

	if (!wire)
		return unusable(pass);
	switch (wire_read(pass, wire, WIRE_MESSAGES)) {
	case WIRE_EMPTY:
		return wire_wait(pass, wire);
	case WIRE_BLOCKED:
		return IMAP_PASS_OUTPUT;
	case WIRE_UNTAGGED:
		return foreign_untagged(pass, wire);
	case WIRE_LITERAL:
		return foreign_message(pass, &wire->reader);
	case WIRE_DATA:
		return pass->copy->in_message
			       ? pass_sink_add(pass, wire->reader.data)
			       : unusable(pass);
	case WIRE_REPLY:
		break;
	}
	if (pass_reply_ok(pass))
		return source_ended(pass);
	return pass_copy_failed(pass, pass_answer(pass));
}

static void add_command(const struct pass *pass, const char *verb,
			struct buf *text)
{
	const struct imap_command *command = pass->hook.command;

	buf_printf(text, "%s%s ", command->uid ? "UID " : "", verb);
	imap_seqset_format(&command->copy.set, text);
}

/* ---- the command ---- */

static enum imap_pass_next start(struct pass *pass)
{
	struct pass_copy *copy;
	struct buf text = { 0 };

	if (pass->target.backend.len > 0 && !pass->wire)
		return pass_answer(pass);
	copy = pass->copy = mem_zalloc(1, sizeof(*copy));
	copy->wire = pass->target.backend.len > 0 ? pass->wire : NULL;
	copy->foreign_source = pass->hook.selected;
	copy->source = copy->foreign_source ? foreign_next : local_next;
	copy->rows.next = 1;
	if (pass->selected.wire) {
		add_command(pass, "FETCH", &text);
		buf_add_str(&text, " (UID FLAGS INTERNALDATE BODY.PEEK[])");
		wire_command(pass, pass->selected.wire, &text);
	}
	return pass_go(pass, copy->source);
}

static enum imap_pass_next pass_on(struct pass *pass)
{
	struct buf text = { 0 };

	add_command(pass, imap_kind_name(pass->hook.command->kind), &text);
	if (!wire_add_name(pass, pass->wire, pass->target.name, &text)) {
		buf_fini(&text);
		return pass_refuse(pass, ERR_CANNOT);
	}
	wire_command(pass, pass->wire, &text);
	pass->wrote = true;
	return pass_await(pass, pass->wire, NULL, pass_answer);
}

static enum imap_pass_next source_ready(struct pass *pass)
{
	struct slice backend = pass->target.backend;

	if (!pass->wire)
		return pass_answer(pass);
	if (!pass->hook.selected)
		return pass_refuse(pass, ERR_GONE);
	if (slice_eq(backend, buf_slice(&pass->selected.backend)))
		return pass_go(pass, pass_on);
	return backend.len > 0 ? pass_dial(pass, backend, start)
			       : pass_go(pass, start);
}

static bool may_remove(const struct pass *pass)
{
	return !pass->selected.read_only &&
	       (pass->source.allowed & PASS_MAY_REMOVE);
}

enum imap_pass_next pass_copy(struct pass *pass)
{
	const struct pass_place *target = &pass->target;
	bool foreign = pass->hook.selected;
	enum err err = foreign ? pass_locate_selected(pass) : ERR_NONE;

	if (err)
		return pass_selected_failed(pass, err);
	err = pass_locate(pass, pass->hook.command->copy.mailbox.name,
			  PASS_GATE_SECOND, &pass->target);
	if (err)
		return pass_not_located(pass, err);
	if (!foreign && (!target->exists || !target->backend.len))
		return IMAP_PASS_LOCAL;
	if (foreign && moves(pass) && !may_remove(pass))
		return pass_refuse(pass, ERR_DENIED);
	err = pass_check(target, PASS_MAY_INSERT);
	if (err)
		return pass_refuse_target(pass, err);
	if (foreign)
		return pass_use_selected(pass, source_ready);
	return pass_dial(pass, target->backend, start);
}
