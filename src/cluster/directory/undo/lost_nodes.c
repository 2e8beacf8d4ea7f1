/*
 * The settings `recover.node.ID` (lost_nodes.h).
 */
#include "cluster/directory/undo/lost_nodes.h"

#include "cluster/directory/directory_command.h"

static const char *const values[] = {
	[LOST_NODE_NONE] = "",
	[LOST_NODE_LOST] = "lost",
	[LOST_NODE_RETURNED] = "returned",
};

static struct slice name_of(uint32_t node, struct buf *name)
{
	buf_printf(name, LOST_NODE_PREFIX "%u", node);
	return buf_slice(name);
}

enum lost_node lost_node_get(struct store_txn *txn, uint32_t node)
{
	struct buf name = { 0 };
	struct slice value;

	if (!directory_setting_find(txn, name_of(node, &name), &value))
		value = SLICE_NONE;
	buf_fini(&name);
	if (slice_eq(value, slice_str(values[LOST_NODE_RETURNED])))
		return LOST_NODE_RETURNED;
	return value.len > 0 ? LOST_NODE_LOST : LOST_NODE_NONE;
}

enum err lost_node_encode(uint32_t node, enum lost_node state, struct buf *out)
{
	struct buf name = { 0 };
	struct directory_setting_put put = { .name = name_of(node, &name),
					     .value =
						     slice_str(values[state]) };
	enum err err = directory_setting_put_encode(&put, out);

	buf_fini(&name);
	return err;
}

bool lost_node_is_put(struct slice body)
{
	struct directory_setting_put put;

	return directory_setting_put_decode(body, &put) == ERR_NONE &&
	       slice_has_prefix(put.name, SLICE_LIT(LOST_NODE_PREFIX));
}
