/*
 * The search for older members (older.h). Their HELLO has their level.
 */
#include "node/clones/older.h"

#include "base/mem.h"
#include "io/disk.h"
#include "node/clones/inquiry.h"
#include "node/core/identity.h"
#include "node/core/roster.h"

struct older {
	struct inquirer inquirer;
	size_t running;
	uint32_t lowest;
	struct buf *who;
};

static void inquiry_ended(struct inquiry *inquiry)
{
	struct older *older =
		container_of(inquiry->inquirer, struct older, inquirer);

	if (inquiry->reach >= INQUIRY_GREETED &&
	    inquiry->level < older->lowest) {
		older->lowest = inquiry->level;
		buf_clear(older->who);
		buf_printf(older->who,
			   "the member at %.*s runs a release of feature level "
			   "%u",
			   SLICE_FMT(inquiry->address), inquiry->level);
	}
	if (--older->running == 0)
		io_loop_stop(older->inquirer.loop);
}

static void ask_members(struct older *older, const struct welcome *welcome,
			uint32_t self, struct arena *arena)
{
	older->inquirer.loop = io_loop_new("search");
	for (size_t i = 0; i < welcome->member_count; i++) {
		const struct welcome_member *member = &welcome->members[i];

		for (unsigned j = 0;
		     j < member->address_count && member->node != self; j++) {
			struct inquiry *inquiry =
				ARENA_NEW(arena, struct inquiry);

			*inquiry = (struct inquiry){
				.inquirer = &older->inquirer,
				.member = member,
				.address = member->addresses[j],
			};
			older->running += inquiry_start(inquiry);
		}
	}
	if (older->running > 0)
		io_loop_run(older->inquirer.loop);
	io_loop_free(&older->inquirer.loop);
}

/* The start reports files that cannot be read. A detached copy dials nobody. */
uint32_t older_find_lowest(const char *data, struct buf *who)
{
	struct older older = { .lowest = UINT32_MAX, .who = who };
	struct identity_file identity;
	struct arena arena = { 0 };
	struct buf roster = { 0 };
	struct buf why = { 0 };
	struct welcome welcome;

	older.inquirer.done = inquiry_ended;
	older.inquirer.cluster = identity.cluster;
	if (!identity_read(io_disk(), data, &identity, &why) &&
	    !identity_has_served(&identity) && !identity.removed &&
	    !identity.copy_of[0] && !roster_read_from(data, &roster) &&
	    !welcome_decode(buf_slice(&roster), &arena, &welcome) &&
	    !inquirer_load_key(&older.inquirer, data, &why))
		ask_members(&older, &welcome, identity.node, &arena);
	io_tls_unref(&older.inquirer.tls);
	identity_fini(&identity);
	arena_fini(&arena);
	buf_fini(&roster);
	buf_fini(&why);
	return older.lowest;
}
