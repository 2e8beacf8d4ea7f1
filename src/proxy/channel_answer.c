/*
 * ANSWER: what the copy says.
 *
 *   kind u8, changed u8, applied var, err u16, and if err is 0 what belongs to
 *   the kind
 *
 * The view of a SYNC's answer is told as what differs from the question's. The
 * UIDs of changed rows may follow an empty list of rows. A READ's answer may
 * end before any piece that takes it beyond IMAP_READ_OCTETS_MAX.
 */
#include "proxy/channel.h"

#include "imap/words.h"
#include "proxy/channel_fields.h"

#define AS(ask, type) container_of(ask, struct type, ask)

#define ROW_MIN 5               /* bytes of the shortest */
#define ROW_HAS_MORE (1u << 31) /* among the flags */
#define PIECE_HEAD_MAX 7        /* bytes: the error and the length */

/* An error of a later release is one that is not understood here. */
static void err_field(struct codec *codec, enum err *err)
{
	uint16_t number = (uint16_t)*err;

	codec_u16(codec, &number);
	*err = (enum err)number;
}

/* Bytes that must outlive the frame, so a decoder copies them to the arena. */
static void kept_bytes(struct codec *codec, struct slice *bytes, size_t max)
{
	codec_bytes(codec, bytes, max);
	if (codec_decodes(codec))
		*bytes = arena_slice(codec->arena, *bytes);
}

/* A flag, which is returned, and a UID unless it is 0. */
static bool flag_and_recent(struct codec *codec, bool flag, uint32_t *recent)
{
	uint8_t bits = (uint8_t)(flag | (*recent != 0) << 1);

	codec_bits(codec, &bits, 3);
	*recent = bits & 2 ? (uint32_t)codec_number(codec, *recent, UINT32_MAX)
			   : 0;
	codec_want(codec, !(bits & 2) || *recent != 0);
	return bits & 1;
}

/* A decoded array is not NULL, even if it is empty. */
static void keywords_fields(struct codec *codec, struct slice **names,
			    size_t *count)
{
	size_t length = codec_count(codec, *count, IMAP_KEYWORDS_MAX);

	if (codec_decodes(codec)) {
		*count = length;
		*names =
			arena_zalloc(codec->arena, length + 1, sizeof(**names));
	}
	for (size_t i = 0; i < length; i++)
		kept_bytes(codec, &(*names)[i], CHANNEL_TEXT_MAX);
}

/* Inline, as a FETCH of many rows spends its time here. Returns the number. */
static inline uint64_t row_number(struct codec *codec, uint64_t value,
				  uint64_t max)
{
	if (codec_decodes(codec))
		return unpack_var(&codec->in, max);
	pack_var(codec->out, value);
	return value;
}

static void row_fields(struct codec *codec, struct imap_row *row, uint32_t want)
{
	uint32_t flags = row->flags | (row->more_keywords ? ROW_HAS_MORE : 0);

	row->uid = (uint32_t)row_number(codec, row->uid, UINT32_MAX);
	flags = (uint32_t)row_number(codec, flags, UINT32_MAX);
	row->flags = flags & ~ROW_HAS_MORE;
	row->keywords[0] = row_number(codec, row->keywords[0], UINT64_MAX);
	row->keywords[1] = row_number(codec, row->keywords[1], UINT64_MAX);
	if (flags & ROW_HAS_MORE) {
		imap_row_more_fields(codec, row);
		codec_want(codec, row->more_keywords != NULL);
	}
	row->modseq = row_number(codec, row->modseq, UINT64_MAX);
	if (want == 0)
		return;
	codec_u64(codec, (uint64_t *)&row->internal_date_s);
	codec_u32(codec, (uint32_t *)&row->internal_zone_min);
	row->size = row_number(codec, row->size, UINT64_MAX);
	codec_hash(codec, &row->body);
	if (want & IMAP_ROWS_SAVED)
		codec_u64(codec, (uint64_t *)&row->save_date_s);
	if (want & IMAP_ROWS_STRUCTURE)
		kept_bytes(codec, &row->structure, IMAP_ROWS_OCTETS_MAX);
}

/* The input bounds the count, so a short frame cannot cost much memory. */
static void rows_fields(struct codec *codec, struct imap_row **rows,
			size_t *count, uint32_t want)
{
	bool decodes = codec_decodes(codec);
	size_t length =
		codec_count(codec, *count,
			    decodes ? codec->in.rest.len / ROW_MIN : SIZE_MAX);

	if (decodes) {
		*count = length;
		*rows = arena_zalloc(codec->arena, length + 1, sizeof(**rows));
	}
	for (size_t i = 0; i < length && codec_is_ok(codec); i++)
		row_fields(codec, &(*rows)[i], want);
}

static void open_fields(struct codec *codec, struct imap_ask_open *open)
{
	channel_view(codec, &open->view, open->mailbox_id);
	open->degraded = flag_and_recent(codec, open->degraded, &open->recent);
	codec_var32(codec, &open->first_unseen);
	keywords_fields(codec, &open->keywords, &open->keyword_count);
	if (open->wants_directory_index)
		codec_var64(codec, &open->directory_index);
}

/* The view `*now`, by the UIDs that have gone and come since `then`. */
static void difference_fields(struct codec *codec, struct imap_view *then,
			      struct imap_view **now)
{
	struct imap_view read = { 0 };
	struct imap_view *fields = codec_decodes(codec) ? &read : *now;
	struct uidset gone = { 0 };
	struct uidset come = { 0 };

	if (!codec_decodes(codec) && !imap_view_shares_uids(then, fields)) {
		uidset_copy(&gone, &then->uids);
		uidset_remove_set(&gone, &fields->uids);
		uidset_copy(&come, &fields->uids);
		uidset_remove_set(&come, &then->uids);
	}
	codec_var64(codec, &fields->modseq);
	codec_var32(codec, &fields->uidnext);
	channel_owned_uids(codec, &gone);
	channel_owned_uids(codec, &come);
	if (codec_decodes(codec) && gone.count == 0 && come.count == 0) {
		*now = imap_view_advance(then, read.modseq, read.uidnext);
	} else if (codec_decodes(codec)) {
		uidset_copy(&read.uids, &then->uids);
		uidset_remove_set(&read.uids, &gone);
		uidset_add_set(&read.uids, &come);
		*now = imap_view_new(then->mailbox_id, read.modseq,
				     read.uidnext, &read.uids);
	}
	uidset_fini(&gone);
	uidset_fini(&come);
}

static void sync_fields(struct codec *codec, struct imap_ask_sync *sync)
{
	difference_fields(codec, sync->view, &sync->now);
	/* Without keywords nothing has changed since the view. */
	if (!flag_and_recent(codec, sync->keywords != NULL, &sync->recent))
		return;
	keywords_fields(codec, &sync->keywords, &sync->keyword_count);
	rows_fields(codec, &sync->changed, &sync->changed_count, 0);
	if (codec_has_more(codec, sync->changed_uids.count > 0)) {
		codec_want(codec, sync->changed_count == 0);
		codec_uids(codec, &sync->changed_uids, UINT32_MAX);
	}
}

static void status_fields(struct codec *codec, struct imap_ask_status *status)
{
	codec_var64(codec, &status->messages);
	codec_var64(codec, &status->unseen);
	codec_var64(codec, &status->deleted);
	codec_var64(codec, &status->size);
	codec_var64(codec, &status->highestmodseq);
	codec_var32(codec, &status->uidnext);
	if (status->items & IMAP_STATUS_DELETED_STORAGE)
		codec_var64(codec, &status->deleted_size);
	if (status->wants_directory_index)
		codec_var64(codec, &status->directory_index);
	if (status->items & IMAP_STATUS_RECENT)
		codec_var32(codec, &status->recent);
}

static void statuses_fields(struct codec *codec, struct imap_ask_statuses *all)
{
	for (size_t i = 0; i < all->count && codec_is_ok(codec); i++) {
		err_field(codec, &all->entries[i].ask.err);
		if (!all->entries[i].ask.err)
			status_fields(codec, &all->entries[i]);
	}
}

static void page_fields(struct codec *codec, struct imap_ask_rows *page)
{
	codec_var32(codec, &page->next);
	keywords_fields(codec, &page->keywords, &page->keyword_count);
	rows_fields(codec, &page->rows, &page->count, page->want);
}

static void read_fields(struct codec *codec, struct imap_ask_read *read)
{
	size_t room = 0;
	size_t bytes = 0;

	for (size_t i = 0; i < read->count; i++)
		room += PIECE_HEAD_MAX + read->pieces[i].len;
	if (!codec_decodes(codec))
		(void)buf_reserve(codec->out, room);
	for (size_t i = 0; i < read->count && codec_is_ok(codec); i++) {
		struct imap_read_piece *piece = &read->pieces[i];

		bytes += piece->len;
		if (!codec_has_more(codec, true) &&
		    bytes > IMAP_READ_OCTETS_MAX) {
			read->count = i;
			return;
		}
		err_field(codec, &piece->err);
		if (piece->err)
			continue;
		codec_bytes(codec, &piece->octets, piece->len);
		codec_want(codec, piece->octets.len == piece->len);
	}
}

static void search_fields(struct codec *codec, struct imap_ask_search *search)
{
	channel_owned_uids(codec, &search->matches);
	codec_var64(codec, &search->max_modseq);
	codec_var64(codec, &search->first_modseq);
	codec_var64(codec, &search->last_modseq);
}

static void sort_fields(struct codec *codec, struct imap_ask_sort *sort)
{
	sort_result_fields(codec, &sort->order, sort->uids, &sort->result);
}

static void kind_fields(struct codec *codec, struct imap_ask *ask)
{
	switch (channel_kind_of(ask->kind)) {
	case CHANNEL_OPEN:
		open_fields(codec, AS(ask, imap_ask_open));
		break;
	case CHANNEL_SYNC:
		sync_fields(codec, AS(ask, imap_ask_sync));
		break;
	case CHANNEL_STATUS:
		status_fields(codec, AS(ask, imap_ask_status));
		break;
	case CHANNEL_STATUSES:
		statuses_fields(codec, AS(ask, imap_ask_statuses));
		break;
	case CHANNEL_QUOTA:
		codec_var64(codec, &AS(ask, imap_ask_quota)->usage.bytes);
		codec_var64(codec, &AS(ask, imap_ask_quota)->usage.messages);
		break;
	case CHANNEL_ROWS:
		page_fields(codec, AS(ask, imap_ask_rows));
		break;
	case CHANNEL_READ:
		read_fields(codec, AS(ask, imap_ask_read));
		break;
	case CHANNEL_STRUCTURE:
		kept_bytes(codec, &AS(ask, imap_ask_structure)->structure,
			   CHANNEL_FRAME_MAX);
		break;
	case CHANNEL_SORT:
		sort_fields(codec, AS(ask, imap_ask_sort));
		break;
	case CHANNEL_SEARCH:
	case CHANNEL_SEARCH_IN:
		search_fields(codec, AS(ask, imap_ask_search));
		break;
	case CHANNEL_CHANGES:
		channel_owned_uids(codec, &AS(ask, imap_ask_changes)->vanished);
		break;
	}
}

static void head_fields(struct codec *codec, const struct imap_ask *ask,
			struct channel_answer *with, enum err *err)
{
	codec_version(codec, (uint8_t)channel_kind_of(ask->kind));
	codec_bool(codec, &with->changed);
	codec_var64(codec, &with->applied);
	err_field(codec, err);
}

void channel_answer_encode(struct imap_ask *ask,
			   const struct channel_answer *with, struct buf *out)
{
	size_t at = channel_frame_begin(out, CHANNEL_ANSWER);
	struct codec codec = codec_encoder(out, CHANNEL_FRAME_MAX);
	struct channel_answer head = *with;

	head_fields(&codec, ask, &head, &ask->err);
	if (!ask->err)
		kind_fields(&codec, ask);
	if (codec_end(&codec)) {
		codec = codec_encoder(out, CHANNEL_FRAME_MAX);
		head_fields(&codec, ask, &head, &(enum err){ ERR_LIMIT });
	}
	channel_frame_end(out, at);
}

enum err channel_answer_decode(struct slice in, struct imap_ask *ask,
			       struct channel_answer *with_r)
{
	struct codec codec = codec_decoder(in, ask->arena);

	head_fields(&codec, ask, with_r, &ask->err);
	if (codec_is_ok(&codec) && !ask->err) {
		kind_fields(&codec, ask);
		if (codec_end(&codec))
			channel_answer_fini(ask);
	}
	return codec_end(&codec) ? ERR_SYNTAX : ERR_NONE;
}
