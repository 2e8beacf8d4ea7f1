/*
 * Reads and encodes the settings of placement (placement_settings.h). A value
 * that is malformed counts as unset.
 */
#include "cluster/plan/balance/placement_settings.h"

#include <inttypes.h>

#include "cluster/directory/directory_command.h"

static bool is_set_to(struct store_txn *txn, const char *name, const char *text)
{
	struct slice value;

	return directory_setting_find(txn, slice_str(name), &value) &&
	       slice_eq(value, slice_str(text));
}

struct placement_switches placement_switches_get(struct store_txn *txn,
						 bool is_new)
{
	return (struct placement_switches){
		.automatic =
			is_new ? !is_set_to(txn, PLACEMENT_AUTOMATIC, "no")
			       : is_set_to(txn, PLACEMENT_AUTOMATIC, "yes"),
		.paused = is_set_to(txn, PLACEMENT_PAUSED, "yes"),
		.requested = is_set_to(txn, PLACEMENT_REQUESTED, "yes"),
		.cancelled = is_set_to(txn, PLACEMENT_REQUESTED, "no"),
	};
}

static void load_move(struct plan_group *group, struct store_txn *txn)
{
	struct buf name = { 0 };
	struct slice value;
	uint64_t from;
	uint64_t to;

	buf_printf(&name, PLACEMENT_MOVE "%" PRIu32, group->group);
	if (directory_setting_find(txn, buf_slice(&name), &value) &&
	    slice_to_u64(slice_cut(&value, ' '), UINT64_MAX, &from) &&
	    slice_to_u64(value, UINT32_MAX, &to)) {
		group->move_from = from;
		group->move_to = (uint32_t)to;
	}
	buf_fini(&name);
}

void placement_settings_load(struct plan_cluster *cluster,
			     struct store_txn *txn, struct arena *arena)
{
	struct slice zone;

	if (directory_setting_find(txn, SLICE_LIT(PLACEMENT_LEADER_ZONE),
				   &zone))
		cluster->leader_zone = arena_slice(arena, zone);
	cluster->three_voters = is_set_to(txn, PLACEMENT_THREE_VOTERS, "yes");
	for (unsigned i = 0; i < cluster->group_count; i++)
		load_move(&cluster->groups[i], txn);
}

enum err placement_setting_encode(const char *name, const char *value,
				  struct buf *out)
{
	const struct directory_setting_put put = { slice_str(name),
						   slice_str(value) };

	return directory_setting_put_encode(&put, out);
}

enum err placement_move_encode(uint32_t group, uint64_t from, uint32_t to,
			       struct buf *out)
{
	struct buf name = { 0 };
	struct buf value = { 0 };
	enum err err;

	buf_printf(&name, PLACEMENT_MOVE "%" PRIu32, group);
	if (from != 0)
		buf_printf(&value, "%" PRIu64 " %" PRIu32, from, to);
	err = placement_setting_encode(buf_cstr(&name), buf_cstr(&value), out);
	buf_fini(&name);
	buf_fini(&value);
	return err;
}
