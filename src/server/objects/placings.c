/*
 * Makes heads (placings.h). A body gets none if it has no cached structure, or
 * no local copy any more: its readers then use the object.
 */
#include "server/objects/placings.h"

#include "imap/jobs/preview_job.h"
#include "node/bodies/excerpts.h"
#include "node/core/node_read.h"
#include "store/objects/object_head.h"

/* Bytes of a command without its bodies, and of a body without its head. */
#define COMMAND_FRAMING_MAX 64
#define PLACING_FRAMING_MAX 80

/* What a body takes in the command besides its frame, at most. */
#define PLACING_ROOM                                     \
	(PLACING_FRAMING_MAX + OBJECT_HEAD_FRAMING_MAX + \
	 OBJECT_HEAD_PREVIEW_MAX)
#define HEADS_MAX (COMMAND_MAX / PLACING_ROOM)

_Static_assert(IMAP_PREVIEW_MAX <= OBJECT_HEAD_PREVIEW_MAX, "a preview fits");
_Static_assert(COMMAND_FRAMING_MAX + MAILGROUP_ROWS_MAX * PLACING_FRAMING_MAX <=
		       COMMAND_MAX,
	       "a repack fits");

struct making {
	struct node *node;
	uint32_t group;
	struct body_codec *codec;
	struct arena arena;
	struct arena parts; /* of one structure */
	struct buf structure;
	struct buf bytes;
	struct object_head heads[HEADS_MAX];
	struct excerpt excerpts[HEADS_MAX];
	struct object_head *owners[HEADS_MAX]; /* of the excerpts */
	size_t excerpt_count;
};

static void note_message(void *arg, const struct sha256 *hash unused_arg,
			 uint64_t mailbox, uint32_t uid)
{
	struct excerpt *message = arg;

	message->mailbox = mailbox;
	message->uid = uid;
}

/* Finds a message with that hash. `*root_r` is NULL without a structure. */
static enum err find_root(struct making *m, struct excerpt *message,
			  const struct mime_part **root_r)
{
	struct mailgroup_row row;
	struct store_txn *txn;

	*root_r = NULL;
	buf_clear(&m->structure);
	arena_clear(&m->parts);
	if (!node_read_begin(m->node, m->group, &txn))
		return ERR_UNAVAILABLE;
	if (mailgroup_body_messages(txn, &message->hash, 1, note_message,
				    message) > 0 &&
	    mailgroup_row_find(txn, message->mailbox, 0, message->uid,
			       MAILGROUP_FIXED, &row))
		buf_add_slice(&m->structure, row.structure);
	if (!node_read_end(&txn))
		return ERR_UNAVAILABLE;
	if (mail_structure_decode(buf_slice(&m->structure), &m->parts, root_r))
		*root_r = NULL;
	return ERR_NONE;
}

/* Into m->bytes. */
static enum err read_range(struct making *m, const struct sha256 *hash,
			   struct mail_range range)
{
	enum err err;

	buf_clear(&m->bytes);
	err = body_read(m->node->bodies, hash, range.offset,
			buf_reserve(&m->bytes, (size_t)range.len),
			(size_t)range.len, &m->bytes.len);
	return !err && m->bytes.len != range.len ? ERR_CORRUPT : err;
}

static enum err add_header(struct making *m, const struct sha256 *hash,
			   const struct mime_part *root,
			   struct object_head *head)
{
	struct slice frame;
	enum err err;

	if (root->body_begin == 0 || root->body_begin > OBJECT_HEAD_HEADER_MAX)
		return ERR_NONE;
	err = read_range(m, hash, (struct mail_range){ 0, root->body_begin });
	if (err)
		return err;
	frame = body_frame_encode(m->codec, buf_slice(&m->bytes));
	if (frame.len <= OBJECT_HEAD_FRAME_MAX) {
		head->header_len = m->bytes.len;
		head->frame = arena_slice(&m->arena, frame);
	}
	return ERR_NONE;
}

static enum err add_excerpt(struct making *m, struct excerpt *message,
			    const struct mime_part *root,
			    struct object_head *head)
{
	const struct mail_range range = mail_preview_range(root);
	struct buf packed = { 0 };
	enum err err;

	if (range.len == 0 || mail_structure_may_lack_parts(root))
		return ERR_NONE;
	err = read_range(m, &message->hash, range);
	if (err)
		return err;
	imap_preview_add_excerpt(mail_preview_part(root), buf_slice(&m->bytes),
				 &packed);
	arena_adopt(&m->arena, packed.data, packed.len);
	message->bytes = buf_slice(&packed);
	m->owners[m->excerpt_count] = head;
	m->excerpts[m->excerpt_count++] = *message;
	return ERR_NONE;
}

static enum err begin_head(struct making *m, const struct sha256 *hash,
			   struct object_head *head)
{
	struct excerpt message = { .hash = *hash };
	const struct mime_part *root;
	enum err err = find_root(m, &message, &root);

	if (!err && root)
		err = add_header(m, hash, root, head);
	if (!err && root)
		err = add_excerpt(m, &message, root, head);
	return err == ERR_MISSING_BODY || err == ERR_CORRUPT ? ERR_NONE : err;
}

static bool take_preview(void *arg, size_t index, struct slice result)
{
	struct making *m = arg;

	if (!imap_preview_is_valid(result))
		return false;
	m->owners[index]->has_preview = true;
	m->owners[index]->preview = arena_slice(&m->arena, result);
	return true;
}

static enum err add_previews(struct making *m)
{
	struct excerpts batch = {
		.kind = &imap_preview_job,
		.list = m->excerpts,
		.count = m->excerpt_count,
		.result_max = HEADS_MAX * IMAP_PREVIEW_MAX,
		.take = take_preview,
		.arg = m,
	};
	enum err err = ERR_NONE;

	while (!err && batch.done < batch.count)
		err = m->node->stopping ? ERR_CANCELLED
					: excerpts_run(&batch, 0);
	return err;
}

/* Lowers placings->count to what fits. */
static enum err add_heads(struct making *m, struct placings *placings)
{
	size_t room = COMMAND_MAX - COMMAND_FRAMING_MAX;
	enum err err = ERR_NONE;
	size_t count = 0;

	for (; !err && count < placings->count && room >= PLACING_ROOM;
	     count++) {
		struct object_head *head = &m->heads[count];

		err = begin_head(m, &placings->list[count].hash, head);
		if (PLACING_ROOM + head->frame.len > room)
			break;
		room -= PLACING_ROOM + head->frame.len;
	}
	placings->count = count;
	if (!err)
		err = add_previews(m);
	for (size_t i = 0; !err && i < count; i++) {
		if (m->heads[i].header_len == 0 && !m->heads[i].has_preview)
			continue;
		buf_clear(&m->bytes);
		object_head_encode(&m->heads[i], &m->bytes);
		placings->list[i].head =
			arena_slice(&placings->arena, buf_slice(&m->bytes));
	}
	return err;
}

enum err placings_make(struct placings *placings, struct node *node,
		       uint32_t group, const struct mailgroup_place *records,
		       size_t count)
{
	struct making m = { .node = node, .group = group };
	enum err err;

	arena_clear(&placings->arena);
	placings->count =
		count < MAILGROUP_ROWS_MAX ? count : MAILGROUP_ROWS_MAX;
	placings->list = arena_zalloc(&placings->arena, placings->count,
				      sizeof(*placings->list));
	for (size_t i = 0; i < placings->count; i++)
		placings->list[i] = (struct mailgroup_placing){
			.hash = records[i].hash,
			.offset = records[i].offset,
			.length = records[i].length,
			.from = records[i].object,
		};
	if (!object_id_is_none(&records[0].object))
		return ERR_NONE; /* a repack keeps the heads */
	m.codec = body_codec_new();
	err = add_heads(&m, placings);
	body_codec_free(&m.codec);
	arena_fini(&m.arena);
	arena_fini(&m.parts);
	buf_fini(&m.structure);
	buf_fini(&m.bytes);
	return err;
}

void placings_fini(struct placings *placings)
{
	arena_fini(&placings->arena);
	*placings = (struct placings){ 0 };
}
