/*
 * Reads heads (object_heads.h). body_read does not say in which group it reads,
 * and any group's head of a hash will do.
 */
#include "node/objects/object_heads.h"

#include "base/mem.h"
#include "cluster/directory/directory.h"
#include "cluster/mailgroup/objects/mailgroup_objects.h"
#include "mail/structure.h"
#include "node/core/node_read.h"
#include "store/bodies/body_fallback.h"
#include "store/objects/object_head.h"

struct object_heads {
	struct body_heads port;
	struct node *node;
	struct body_codecs codecs;
	_Atomic uint32_t last_group; /* that had a head; it is tried first */
	atomic_bool is_on;
	atomic_bool has_read_directory;
};

static bool find_head(struct store_txn *txn, const struct sha256 *hash,
		      struct buf *bytes, struct object_head *head_r)
{
	return object_head_decode(mailgroup_head_read(txn, hash, bytes),
				  head_r);
}

static bool copy_piece(struct object_heads *heads,
		       const struct object_head *head, struct body_piece *piece)
{
	struct body_codec *codec;
	struct slice header;

	if (piece->offset + piece->len > head->header_len)
		return false;
	codec = body_codecs_take(&heads->codecs);
	header = object_head_header(head, codec);
	if (header.len > 0)
		memcpy(piece->out, header.data + piece->offset, piece->len);
	body_codecs_give(&heads->codecs, &codec);
	return header.len > 0;
}

/* False: the group has no head of that body. */
static bool read_in_group(struct object_heads *heads, uint32_t group,
			  struct body_piece *piece)
{
	struct buf bytes = { 0 };
	struct object_head head;
	struct store_txn *txn;
	bool is_found;

	if (group == 0 || !node_read_begin(heads->node, group, &txn))
		return false;
	is_found = find_head(txn, &piece->hash, &bytes, &head);
	is_found &= node_read_end(&txn);
	if (is_found)
		heads->last_group = group;
	if (is_found && copy_piece(heads, &head, piece)) {
		piece->got = piece->len;
		piece->err = ERR_NONE;
	}
	buf_fini(&bytes);
	return is_found;
}

/* A site that has never used a bucket reads one setting, once. */
static bool is_on(struct object_heads *heads)
{
	if (!heads->is_on && !heads->has_read_directory) {
		if (object_heads_may_exist(heads->node))
			object_heads_turn_on(heads);
		heads->has_read_directory = true;
	}
	return heads->is_on;
}

static void read_piece(struct body_heads *port, struct body_piece *piece)
{
	struct object_heads *heads =
		container_of(port, struct object_heads, port);
	const struct node *node = heads->node;
	const uint32_t first = heads->last_group;

	if (piece->offset + piece->len == 0 ||
	    piece->len > OBJECT_HEAD_HEADER_MAX ||
	    piece->offset > OBJECT_HEAD_HEADER_MAX - piece->len ||
	    !is_on(heads) || read_in_group(heads, first, piece))
		return;
	for (unsigned i = node->group_count; i-- > 1;) {
		const struct node_group *group = node_group(node, i);

		if (group && group->number != first &&
		    read_in_group(heads, group->number, piece))
			return;
	}
}

struct object_heads *object_heads_new(struct node *node)
{
	struct object_heads *heads = mem_zalloc(1, sizeof(*heads));

	heads->port.read = read_piece;
	heads->node = node;
	heads->is_on = node->objects != NULL;
	body_codecs_init(&heads->codecs);
	body_store_set_heads(node->bodies, &heads->port);
	return heads;
}

void object_heads_free(struct object_heads **headsp)
{
	struct object_heads *heads = *headsp;

	*headsp = NULL;
	body_store_set_heads(heads->node->bodies, NULL);
	body_codecs_fini(&heads->codecs);
	mem_free(heads);
}

void object_heads_turn_on(struct object_heads *heads)
{
	heads->is_on = true;
}

bool object_heads_may_exist(struct node *node)
{
	struct store_txn *txn;
	struct slice value;
	bool is_set;

	if (!node_read_begin(node, 0, &txn))
		return false;
	is_set = directory_setting_find(txn, SLICE_LIT(OBJECT_PREFIXES_SETTING),
					&value);
	return node_read_end(&txn) && is_set;
}

struct slice object_heads_add_preview(struct store_txn *txn,
				      const struct sha256 *hash,
				      struct slice structure,
				      struct buf *scratch)
{
	struct buf bytes = { 0 };
	struct object_head head;

	if (structure.len > 0 && find_head(txn, hash, &bytes, &head) &&
	    head.has_preview) {
		buf_clear(scratch);
		mail_structure_add_preview(structure, head.preview, scratch);
		structure = buf_slice(scratch);
	}
	buf_fini(&bytes);
	return structure;
}
