/*
 * The port's answers about mailboxes and messages.
 */
#include "base/panic.h"
#include "fake_port.h"
#include "imap/search.h"
#include "../../support/sort_give.h"

enum err fake_selected(struct fake_port *port, uint64_t id,
		       struct fake_mailbox **mailbox_r)
{
	struct fake_mailbox *mailbox = fake_mailbox_get(port->store, id);

	MUST(port->watcher.mailbox == mailbox);
	*mailbox_r = mailbox;
	return mailbox->deleted ? ERR_GONE : ERR_NONE;
}

/* A name for which the user needs rights. */
static enum err find(struct fake_port *port, struct slice name, uint32_t rights,
		     struct fake_mailbox **mailbox_r)
{
	struct fake_mailbox *mailbox =
		fake_mailbox_find(port->store, port->user, name);

	*mailbox_r = mailbox;
	if (!mailbox)
		return ERR_NOTFOUND;
	return (fake_rights(mailbox, port->user) & rights) == rights
		       ? ERR_NONE
		       : ERR_DENIED;
}

static struct imap_view *view_of(const struct fake_mailbox *mailbox)
{
	struct uidset uids = { 0 };

	fake_mailbox_uids(mailbox, &uids);
	return imap_view_new(mailbox->id, mailbox->modseq, mailbox->uidnext,
			     &uids);
}

static struct slice *keywords_of(const struct fake_mailbox *mailbox,
				 struct arena *arena)
{
	struct slice *keywords = arena_zalloc(arena, mailbox->keyword_count + 1,
					      sizeof(*keywords));

	for (size_t i = 0; i < mailbox->keyword_count; i++)
		keywords[i] = arena_slice(arena, mailbox->keywords[i]);
	return keywords;
}

/* ---- SELECT, STATUS ---- */

enum err fake_open(struct fake_port *port, struct imap_ask_open *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = find(port, ask->name, IMAP_RIGHT_READ, &mailbox);
	struct imap_row row;

	if (err)
		return err;
	MUST(!port->watcher.mailbox);
	port->watcher.mailbox = mailbox;
	ask->view = view_of(mailbox);
	ask->mailbox_id = mailbox->id;
	ask->mailbox_id_text = mailbox->id_text;
	ask->uidvalidity = mailbox->uidvalidity;
	ask->rights = fake_rights(mailbox, port->user);
	ask->degraded = mailbox->degraded;
	ask->keywords = keywords_of(mailbox, ask->ask.arena);
	ask->keyword_count = mailbox->keyword_count;
	for (size_t i = 0; i < mailbox->count && !ask->first_unseen; i++) {
		fake_row(&mailbox->messages[i], port->user, 0, &row);
		if (!(row.flags & IMAP_FLAG_SEEN))
			ask->first_unseen = row.uid;
	}
	return ERR_NONE;
}

enum err fake_status(struct fake_port *port, struct imap_ask_status *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = find(port, ask->name, IMAP_RIGHT_READ, &mailbox);

	if (err)
		return err;
	ask->messages = mailbox->count;
	ask->uidnext = mailbox->uidnext;
	ask->uidvalidity = mailbox->uidvalidity;
	ask->highestmodseq = mailbox->modseq;
	ask->mailbox_id = mailbox->id_text;
	for (size_t i = 0; i < mailbox->count; i++) {
		struct imap_row row;

		fake_row(&mailbox->messages[i], port->user, IMAP_ROWS_FIXED,
			 &row);
		ask->size += row.size;
		ask->unseen += !(row.flags & IMAP_FLAG_SEEN);
		ask->deleted += (row.flags & IMAP_FLAG_DELETED) != 0;
	}
	return ERR_NONE;
}

/* ---- what happened ---- */

enum err fake_sync(struct fake_port *port, struct imap_ask_sync *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = fake_selected(port, ask->view->mailbox_id, &mailbox);

	if (err)
		return err;
	if (ask->read_index && mailbox->degraded)
		return ERR_UNAVAILABLE;
	ask->now = view_of(mailbox);
	ask->keywords = keywords_of(mailbox, ask->ask.arena);
	ask->keyword_count = mailbox->keyword_count;
	ask->changed = arena_zalloc(ask->ask.arena, mailbox->count + 1,
				    sizeof(*ask->changed));
	for (size_t i = 0; i < mailbox->count; i++) {
		const struct fake_message *message = &mailbox->messages[i];

		if (fake_message_has_changed(message, port->user,
					     ask->view->modseq) &&
		    uidset_has(&ask->view->uids, message->uid))
			fake_row(message, port->user, 0,
				 &ask->changed[ask->changed_count++]);
	}
	if (ask->changed_count > IMAP_ROWS_CHUNK) {
		struct uidset uids = { 0 };

		for (size_t i = 0; i < ask->changed_count; i++)
			uidset_add(&uids, ask->changed[i].uid,
				   ask->changed[i].uid);
		ask->changed_uids = imap_uids_in_arena(ask->ask.arena, &uids);
		ask->changed_count = 0;
		uidset_fini(&uids);
	}
	return ERR_NONE;
}

enum err fake_changes(struct fake_port *port, struct imap_ask_changes *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = fake_selected(port, ask->mailbox_id, &mailbox);

	if (err)
		return err;
	for (size_t i = 0; i < mailbox->vanished_count; i++)
		if (mailbox->vanished[i].modseq > ask->since)
			uidset_add(&ask->vanished, mailbox->vanished[i].uid,
				   mailbox->vanished[i].uid);
	if (ask->within)
		uidset_intersect(&ask->vanished, ask->within);
	return ERR_NONE;
}

/* ---- reading ---- */

enum err fake_rows(struct fake_port *port, struct imap_ask_rows *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = fake_selected(port, ask->mailbox_id, &mailbox);

	if (err)
		return err;
	ask->rows = arena_zalloc(ask->ask.arena, mailbox->count + 1,
				 sizeof(*ask->rows));
	for (size_t i = 0; i < mailbox->count; i++) {
		const struct fake_message *message = &mailbox->messages[i];
		struct imap_row *row = &ask->rows[ask->count];

		if (message->uid < ask->from ||
		    message->modseq <= ask->changed_since ||
		    !uidset_has(ask->uids, message->uid))
			continue;
		if (ask->count == port->rows_max) {
			ask->next = message->uid;
			break;
		}
		fake_row(message, port->user, ask->want, row);
		if (port->store->no_structures)
			row->structure = SLICE_NONE;
		if (row->keywords[0] | row->keywords[1]) {
			ask->keywords = keywords_of(mailbox, ask->ask.arena);
			ask->keyword_count = mailbox->keyword_count;
		}
		ask->count++;
	}
	return ERR_NONE;
}

enum err fake_read(struct fake_port *port, struct imap_ask_read *ask)
{
	uint64_t octets = 0;

	MUST(ask->count > 0);
	MUST(ask->count <= (port->port.window ? IMAP_READ_WIDE_PIECES_MAX
					      : IMAP_READ_PIECES_MAX));
	for (size_t i = 0; i < ask->count; i++) {
		struct imap_read_piece *piece = &ask->pieces[i];
		const struct fake_body *body =
			fake_body_find(port->store, &piece->body);

		MUST(body);
		MUST(piece->offset + piece->len > 0);
		MUST(piece->offset + piece->len <= body->octets.len);
		octets += piece->len;
		piece->err = body->err;
		if (!piece->err)
			piece->octets = arena_slice(
				ask->ask.arena,
				slice_of(body->octets.data + piece->offset,
					 piece->len));
	}
	MUST(octets <= IMAP_READ_OCTETS_MAX + port->reserved);
	return ERR_NONE;
}

enum err fake_structure(struct fake_port *port, struct imap_ask_structure *ask)
{
	const struct fake_body *body = fake_body_find(port->store, &ask->body);

	MUST(body);
	ask->structure =
		arena_slice(ask->ask.arena, buf_slice(&body->structure));
	return body->err;
}

/* ---- SEARCH ---- */

struct reader {
	struct imap_search_reader reader;
	struct fake_port *port;
};

static enum err reader_read(struct imap_search_reader *base,
			    const struct imap_row *row, uint64_t offset,
			    size_t len, struct buf *out)
{
	struct reader *reader = container_of(base, struct reader, reader);
	const struct fake_body *body =
		fake_body_find(reader->port->store, &row->body);

	MUST(body);
	MUST(offset + len <= body->octets.len);
	buf_add(out, body->octets.data + offset, len);
	return body->err;
}

static enum err reader_structure(struct imap_search_reader *base,
				 const struct imap_row *row,
				 struct slice *structure_r)
{
	struct reader *reader = container_of(base, struct reader, reader);
	const struct fake_body *body =
		fake_body_find(reader->port->store, &row->body);

	MUST(body);
	*structure_r = buf_slice(&body->structure);
	return body->err;
}

static void add_match(struct imap_ask_search *ask, const struct imap_row *row)
{
	uidset_add(&ask->matches, row->uid, row->uid);
	if (!ask->first_modseq)
		ask->first_modseq = row->modseq;
	ask->last_modseq = row->modseq;
	if (row->modseq > ask->max_modseq)
		ask->max_modseq = row->modseq;
}

static enum err search(struct fake_port *port, struct fake_mailbox *mailbox,
		       struct imap_ask_search *ask)
{
	struct reader reader = {
		.reader = { .read = reader_read,
			    .structure = reader_structure },
		.port = port,
	};
	struct imap_search_run *run;
	enum err err = ERR_NONE;

	run = imap_search_run_new(ask->program, &reader.reader);
	imap_search_run_keywords(run, mailbox->keywords,
				 mailbox->keyword_count);
	for (size_t i = 0; i < mailbox->count && !err; i++) {
		struct imap_row row;
		bool match = false;

		fake_row(&mailbox->messages[i], port->user,
			 imap_search_wants(ask->program), &row);
		if (!uidset_has(ask->uids, row.uid))
			continue;
		err = imap_search_match(run, &row, &match);
		if (match)
			add_match(ask, &row);
	}
	imap_search_run_free(&run);
	if (err)
		uidset_fini(&ask->matches);
	return err;
}

enum err fake_search(struct fake_port *port, struct imap_ask_search *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = fake_selected(port, ask->view->mailbox_id, &mailbox);

	return err ? err : search(port, mailbox, ask);
}

enum err fake_search_in(struct fake_port *port, struct imap_ask_search *ask)
{
	struct uidset uids = { 0 };
	struct imap_search_bind bind = { .view = &uids, .now_s = ask->now_s };
	struct imap_search *program;
	struct fake_mailbox *mailbox;
	enum err err = find(port, ask->name, IMAP_RIGHT_READ, &mailbox);

	if (err)
		return err;
	ask->uidvalidity = mailbox->uidvalidity;
	ask->excepted = mailbox->id == ask->except_id;
	if (ask->excepted)
		return ERR_NONE;
	fake_mailbox_uids(mailbox, &uids);
	MUST(!imap_search_parse(&ask->text, ask->ask.arena, &program));
	MUST(!imap_search_bind(program, ask->ask.arena, &bind));
	ask->program = program;
	ask->uids = ask->within ? ask->within : &uids;
	err = search(port, mailbox, ask);
	ask->uids = NULL;
	uidset_fini(&uids);
	return err;
}

/* ---- SORT, THREAD ---- */

static enum err read_start(void *arg, size_t len, struct buf *out)
{
	const struct fake_body *body = arg;

	MUST(len <= body->octets.len);
	buf_add(out, body->octets.data, len);
	return ERR_NONE;
}

static void give_row(struct sort_job *job, const struct fake_mailbox *mailbox,
		     size_t *at)
{
	const struct fake_message *message;
	struct sort_row row;

	while (*at < mailbox->count &&
	       mailbox->messages[*at].uid < sort_job_wanted(job))
		++*at;
	if (*at == mailbox->count ||
	    mailbox->messages[*at].uid != sort_job_wanted(job)) {
		sort_job_skip(job);
		return;
	}
	message = &mailbox->messages[*at];
	row = (struct sort_row){
		.arrival_s = message->date_s,
		.size = message->body->octets.len,
		.read = message->body->err ? NULL : read_start,
		.arg = message->body,
	};
	if (!mailbox->store->no_structures)
		row.structure = buf_slice(&message->body->structure);
	sort_give_wanted(job, &row);
}

enum err fake_sort(struct fake_port *port, struct imap_ask_sort *ask)
{
	struct fake_mailbox *mailbox;
	enum err err = fake_selected(port, ask->mailbox_id, &mailbox);
	struct sort_keys *keys;
	struct sort_job *job;
	enum sort_state state;
	size_t at = 0;

	if (err)
		return err;
	keys = sort_keys_new(&(struct sort_secret){ { 1, 2 } });
	job = sort_job_new(keys, &ask->order, ask->uids);
	while ((state = sort_job_step(job)) != SORT_DONE) {
		MUST(state != SORT_TOO_LARGE);
		if (state == SORT_NEEDS_ROW)
			give_row(job, mailbox, &at);
	}
	ask->result = sort_job_result(job, ask->ask.arena);
	sort_job_free(&job);
	sort_keys_free(&keys);
	return ERR_NONE;
}
