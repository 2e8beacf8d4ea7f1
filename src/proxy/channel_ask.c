/*
 * ASK: what is asked of a copy.
 *
 *   kind u8, mailbox var, floor var, takes_old u8, then what belongs to the
 *   kind
 *
 * A SYNC names the view from which changes are wanted: 1 for the one that the
 * far end holds, else the view itself. A STATUS may end with a byte of STATUS_*
 * bits. An OPEN ends with a 1 if a read index of the directory is wanted too,
 * and a ROWS if it is `wide`.
 */
#include "proxy/channel.h"

#include "imap/parser.h"
#include "imap/search_codec.h"
#include "proxy/channel_fields.h"

#define AS(ask, type) container_of(ask, struct type, ask)

/* The last byte of a STATUS, which is left out if it is 0. */
#define STATUS_DELETED_SIZE 1
#define STATUS_DIRECTORY_INDEX 2
#define STATUS_RECENT 4

/* A set that the ask borrows. A decoded one is in the arena. */
static void uids_field(struct codec *codec, const struct uidset **uids)
{
	struct uidset set = *uids ? **uids : (struct uidset){ 0 };

	codec_uids_any(codec, &set, UINT32_MAX);
	if (codec_decodes(codec)) {
		struct uidset *kept = ARENA_NEW(codec->arena, struct uidset);

		*kept = set;
		*uids = kept;
	}
}

static void optional_uids_field(struct codec *codec, const struct uidset **uids)
{
	if (codec_flag(codec, *uids != NULL))
		uids_field(codec, uids);
}

static void sync_fields(struct codec *codec, struct imap_ask_sync *sync,
			const struct channel_ask *with)
{
	codec_bool(codec, &sync->read_index);
	if (!codec_flag(codec, sync->view == with->base))
		channel_view(codec, &sync->view, with->mailbox);
}

static void rows_fields(struct codec *codec, struct imap_ask_rows *rows)
{
	codec_var32(codec, &rows->from);
	codec_var64(codec, &rows->changed_since);
	codec_var32(codec, &rows->want);
	codec_want(codec, rows->want < 2 * IMAP_ROWS_PREVIEW);
	uids_field(codec, &rows->uids);
	codec_added_flag(codec, &rows->wide);
}

static void piece_fields(struct codec *codec, struct imap_read_piece *piece)
{
	codec_hash(codec, &piece->body);
	codec_var64(codec, &piece->offset);
	codec_var32(codec, &piece->len);
	codec_want(codec, piece->len <= IMAP_READ_OCTETS_MAX);
}

static void read_fields(struct codec *codec, struct imap_ask_read *read)
{
	uint64_t bytes = 0;

	CODEC_ARRAY(codec, struct imap_read_piece, read->pieces, read->count,
		    IMAP_READ_WIDE_PIECES_MAX, piece_fields);
	for (size_t i = 0; i < read->count; i++)
		bytes += read->pieces[i].len;
	codec_want(codec, bytes <= IMAP_READ_WIDE_MAX);
}

static uint8_t status_bits(const struct imap_ask_status *status)
{
	uint8_t bits = 0;

	if (status->items & IMAP_STATUS_DELETED_STORAGE)
		bits |= STATUS_DELETED_SIZE;
	if (status->items & IMAP_STATUS_RECENT)
		bits |= STATUS_RECENT;
	return bits;
}

static void take_status_bits(uint8_t bits, struct imap_ask_status *status)
{
	if (bits & STATUS_DELETED_SIZE)
		status->items |= IMAP_STATUS_DELETED_STORAGE;
	if (bits & STATUS_RECENT)
		status->items |= IMAP_STATUS_RECENT;
	status->wants_directory_index = bits & STATUS_DIRECTORY_INDEX;
}

static void status_fields(struct codec *codec, struct imap_ask_status *status)
{
	uint8_t bits = status_bits(status);

	if (status->wants_directory_index)
		bits |= STATUS_DIRECTORY_INDEX;
	if (!codec_has_more(codec, bits != 0))
		return;
	codec_bits(codec, &bits, 2 * STATUS_RECENT - 1);
	codec_want(codec, bits != 0);
	take_status_bits(bits, status);
}

static void statuses_fields(struct codec *codec, struct imap_ask_statuses *all)
{
	uint8_t bits = all->count > 0 ? status_bits(all->entries) : 0;

	codec_bits(codec, &bits, STATUS_DELETED_SIZE | STATUS_RECENT);
	CODEC_ARRAY(codec, uint64_t, all->mailboxes, all->count,
		    IMAP_STATUSES_MAX, codec_var64);
	codec_want(codec, all->count > 0);
	if (!codec_decodes(codec) || !codec_is_ok(codec))
		return;
	all->entries =
		arena_zalloc(codec->arena, all->count, sizeof(*all->entries));
	for (size_t i = 0; i < all->count; i++)
		take_status_bits(bits, &all->entries[i]);
}

static void search_fields(struct codec *codec, struct imap_ask_search *search)
{
	struct imap_search *decoded = NULL;
	struct buf encoded = { 0 };
	struct slice program;

	if (!codec_decodes(codec))
		imap_search_encode(search->program, &encoded);
	program = buf_slice(&encoded);
	codec_bytes(codec, &program, CHANNEL_FRAME_MAX);
	buf_fini(&encoded);
	uids_field(codec, &search->uids);
	if (!codec_decodes(codec))
		return;
	codec_fail(codec, imap_search_decode(program, codec->arena, &decoded));
	search->program = decoded;
}

static void search_in_fields(struct codec *codec,
			     struct imap_ask_search *search)
{
	codec_bytes(codec, &search->text.charset, CHANNEL_TEXT_MAX);
	codec_bytes(codec, &search->text.keys, IMAP_COMMAND_MAX);
	codec_u64(codec, (uint64_t *)&search->now_s);
	optional_uids_field(codec, &search->within);
}

/* All that follows the kind. */
static enum err ask_fields(struct codec *codec, struct imap_ask *ask,
			   struct channel_ask *with)
{
	codec_var64(codec, &with->mailbox);
	codec_var64(codec, &with->floor);
	codec_bool(codec, &with->takes_old);
	switch (channel_kind_of(ask->kind)) {
	case CHANNEL_OPEN:
		codec_added_flag(
			codec, &AS(ask, imap_ask_open)->wants_directory_index);
		break;
	case CHANNEL_STATUSES:
		statuses_fields(codec, AS(ask, imap_ask_statuses));
		break;
	case CHANNEL_STATUS:
		status_fields(codec, AS(ask, imap_ask_status));
		break;
	case CHANNEL_QUOTA:
		codec_var64(codec, &AS(ask, imap_ask_quota)->root_id);
		break;
	case CHANNEL_SYNC:
		sync_fields(codec, AS(ask, imap_ask_sync), with);
		break;
	case CHANNEL_ROWS:
		rows_fields(codec, AS(ask, imap_ask_rows));
		break;
	case CHANNEL_READ:
		read_fields(codec, AS(ask, imap_ask_read));
		break;
	case CHANNEL_STRUCTURE:
		codec_hash(codec, &AS(ask, imap_ask_structure)->body);
		break;
	case CHANNEL_SEARCH:
		search_fields(codec, AS(ask, imap_ask_search));
		break;
	case CHANNEL_SEARCH_IN:
		search_in_fields(codec, AS(ask, imap_ask_search));
		break;
	case CHANNEL_SORT:
		sort_order_fields(codec, &AS(ask, imap_ask_sort)->order);
		uids_field(codec, &AS(ask, imap_ask_sort)->uids);
		break;
	case CHANNEL_CHANGES:
		codec_var64(codec, &AS(ask, imap_ask_changes)->since);
		optional_uids_field(codec, &AS(ask, imap_ask_changes)->within);
		break;
	}
	return codec_end(codec);
}

void channel_ask_encode(struct imap_ask *ask, const struct channel_ask *with,
			struct buf *out)
{
	size_t at = channel_frame_begin(out, CHANNEL_ASK);
	struct codec codec = codec_encoder(out, CHANNEL_FRAME_MAX);
	struct channel_ask head = *with;

	pack_u8(out, (uint8_t)channel_kind_of(ask->kind));
	(void)ask_fields(&codec, ask, &head);
	channel_frame_end(out, at);
}

/* Gives a decoded ask its mailbox. False: it names a view that is not here. */
static bool set_mailbox(struct channel_asked *asked, struct imap_view *base)
{
	enum imap_ask_kind kind = asked->ask.head.kind;
	struct imap_ask_sync *sync = &asked->ask.sync;

	if (kind == IMAP_ASK_ROWS) {
		asked->ask.rows.mailbox_id = asked->mailbox;
	} else if (kind == IMAP_ASK_SORT) {
		asked->ask.sort.mailbox_id = asked->mailbox;
	} else if (kind == IMAP_ASK_CHANGES) {
		asked->ask.changes.mailbox_id = asked->mailbox;
	} else if (kind == IMAP_ASK_SEARCH) {
		/* For its id: sequence numbers were bound at the other end. */
		asked->ask.search.view = asked->view = imap_view_new(
			asked->mailbox, 0, 0, &(struct uidset){ 0 });
	} else if (kind == IMAP_ASK_SYNC) {
		if (!sync->view && base && base->mailbox_id == asked->mailbox)
			sync->view = imap_view_ref(base);
		asked->view = sync->view;
	}
	return kind != IMAP_ASK_SYNC || sync->view;
}

enum err channel_ask_decode(struct slice in, struct arena *arena,
			    struct imap_view *base,
			    struct channel_asked *asked_r)
{
	struct codec codec = codec_decoder(in, arena);
	struct imap_ask *ask = &asked_r->ask.head;
	struct channel_ask with = { 0 };
	enum err err;

	memset(asked_r, 0, sizeof(*asked_r));
	if (!channel_kind_find(unpack_u8(&codec.in), &ask->kind))
		return ERR_SYNTAX;
	ask->arena = arena;
	err = ask_fields(&codec, ask, &with);
	asked_r->mailbox = with.mailbox;
	asked_r->floor = with.floor;
	asked_r->takes_old = with.takes_old;
	if (set_mailbox(asked_r, base) && !err)
		return ERR_NONE;
	channel_asked_fini(asked_r);
	return ERR_SYNTAX;
}

void channel_asked_fini(struct channel_asked *asked)
{
	channel_answer_fini(&asked->ask.head);
	imap_view_unref(&asked->view);
}
