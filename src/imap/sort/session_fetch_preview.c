/*
 * PREVIEW (RFC 8970): reads the start of the message's first text.
 *
 * That is one short read, so LAZY changes only what is sent if it fails. The
 * sandbox makes the preview, and those of later rows that were read with it.
 */
#include "imap/jobs/preview_job.h"
#include "imap/session/session_fetch.h"

#define BATCH_MAX IMAP_READ_PIECES_MAX
/* Bytes of the later rows' structures that are decoded for one batch. */
#define STRUCTURES_MAX ((size_t)128 * 1024)

struct preview {
	uint8_t text[IMAP_PREVIEW_MAX];
	size_t len;
};

struct fetch_previews {
	struct excerpts batch;
	struct excerpt excerpts[BATCH_MAX];
	struct preview *made;
};

static bool take(void *arg, size_t index, struct slice result)
{
	struct preview *preview = &((struct preview *)arg)[index];

	if (!imap_preview_is_valid(result))
		return false;
	preview->len = result.len;
	if (result.len > 0)
		memcpy(preview->text, result.data, result.len);
	return true;
}

static void add_excerpt(struct imap_session *session,
			const struct imap_row *row,
			const struct mime_part *root, struct slice bytes)
{
	struct session_fetch *fetch = session->fetch;
	struct excerpts *batch = &fetch->previews->batch;
	struct buf packed = { 0 };

	imap_preview_add_excerpt(mail_preview_part(root), bytes, &packed);
	arena_adopt(&fetch->previews_arena, packed.data, packed.len);
	batch->list[batch->count++] = (struct excerpt){
		.bytes = buf_slice(&packed),
		.hash = row->body,
		.mailbox = session->mailbox.id,
		.uid = row->uid,
	};
}

static void add_later_rows(struct imap_session *session)
{
	const struct session_fetch *fetch = session->fetch;
	struct arena arena = { 0 };
	size_t decoded = 0;

	for (size_t i = fetch->row + 1;
	     i < fetch->row_count && i - fetch->row < BATCH_MAX &&
	     decoded < STRUCTURES_MAX &&
	     arena_used(&fetch->previews_arena) < (size_t)IMAP_READ_OCTETS_MAX;
	     i++) {
		const struct imap_row *row = &fetch->rows[i];
		const struct mime_part *root;
		struct mail_range range;
		struct slice bytes;

		arena_clear(&arena);
		decoded += row->structure.len;
		if (mail_structure_decode(row->structure, &arena, &root) ||
		    mail_structure_may_lack_parts(root))
			break;
		range = mail_preview_range(root);
		bytes = fetch_peek(fetch, row, range);
		if (bytes.len < range.len)
			break;
		if (bytes.len > 0)
			add_excerpt(session, row, root, bytes);
	}
	arena_fini(&arena);
}

static void answered(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;
	struct excerpts *batch = &fetch->previews->batch;

	if (session->ask.head.err) {
		fetch->err = ERR_UNAVAILABLE;
		while (batch->done < batch->count)
			batch->list[batch->done++].has_failed = true;
	}
	fetch_run(session);
}

static void ask_previews(struct imap_session *session)
{
	struct session_fetch *fetch = session->fetch;
	struct arena *arena = &fetch->previews_arena;
	struct fetch_previews *p;

	arena_clear(arena);
	p = fetch->previews = ARENA_NEW(arena, struct fetch_previews);
	p->batch =
		(struct excerpts){ .kind = &imap_preview_job,
				   .list = p->excerpts,
				   .result_max = BATCH_MAX * IMAP_PREVIEW_MAX,
				   .take = take };
	add_excerpt(session, &fetch->rows[fetch->row], fetch_root(fetch),
		    buf_slice(&fetch->scratch));
	add_later_rows(session);
	p->made = arena_zalloc(arena, p->batch.count, sizeof(*p->made));
	p->batch.arg = p->made;
	session_ask_new(session, IMAP_ASK_EXCERPTS);
	session->ask.excerpts.batch = &p->batch;
	session_ask(session, answered);
}

static bool write_text(struct imap_session *session,
		       const struct imap_fetch_item *item, struct slice text)
{
	fetch_write_name(session, item);
	imap_write_string(&session->out, session_utf8(session), text);
	return true;
}

/* Only LAZY allows NIL. Without it, the tagged NO reports the failure. */
static bool write_failure(struct imap_session *session,
			  const struct imap_fetch_item *item)
{
	if (item->lazy)
		return fetch_write_nil(session, item);
	if (session->fetch->err == ERR_UNAVAILABLE)
		return fetch_write_unread(session, item);
	if (!session->fetch->err)
		session->fetch->err = ERR_CANNOT;
	return write_text(session, item, SLICE_LIT(""));
}

static bool write_preview(struct imap_session *session,
			  const struct imap_fetch_item *item)
{
	const struct session_fetch *fetch = session->fetch;
	const struct fetch_previews *p = fetch->previews;

	if (fetch->scratch.len == 0)
		return write_text(session, item, SLICE_LIT(""));
	for (size_t i = 0; p && i < p->batch.done; i++) {
		if (p->excerpts[i].uid != fetch->rows[fetch->row].uid)
			continue;
		if (p->excerpts[i].has_failed)
			return write_failure(session, item);
		return write_text(session, item,
				  slice_of(p->made[i].text, p->made[i].len));
	}
	ask_previews(session);
	return false;
}

bool fetch_write_preview(struct imap_session *session,
			 const struct imap_fetch_item *item)
{
	struct session_fetch *fetch = session->fetch;
	enum fetch_supply supply;
	struct slice piece;

	if (mail_preview_known(fetch_root(fetch), &piece))
		return imap_preview_is_valid(piece)
			       ? write_text(session, item, piece)
			       : write_failure(session, item);
	if (fetch->stage == FETCH_BEGIN) {
		struct mail_range range = mail_preview_range(fetch_root(fetch));

		fetch->offset = range.offset;
		fetch->end = range.offset + range.len;
		fetch->stage = FETCH_RAW;
		buf_clear(&fetch->scratch);
	}
	while ((supply = fetch_take(session, UINT64_MAX, &piece)) ==
	       FETCH_SUPPLY_OCTETS)
		buf_add_slice(&fetch->scratch, piece);
	if (supply == FETCH_SUPPLY_WAIT)
		return false;
	if (supply == FETCH_SUPPLY_FAILED)
		return write_failure(session, item);
	return write_preview(session, item);
}
