#include "nemesis.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/mem.h"
#include "base/panic.h"
#include "machine/disk.h"
#include "fail.h"
#include "feature.h"
#include "machine/net.h"
#include "steward.h"

#define SLOW_US_MAX 200000
#define SYNC_US_MAX 10000000
#define JUMP_MS_MAX (30u * 24 * 3600 * 1000)
#define GROUPS 4         /* those that have mail, and the directory */
#define MOVES_PERCENT 25 /* of all seeds have members that change */
#define DRUM_MS 4000     /* between two blows, at most */
#define AGAIN_MS 500 /* at most, until a node that is back is struck again */

struct planned {
	struct fault fault;
	struct sim_event begin;
	struct sim_event end;
	struct nemesis *nemesis;
	bool active;
};

struct nemesis {
	struct world *world;
	unsigned count;
	struct planned planned[NEMESIS_MAX];
};

static const char *const names[FAULT_KINDS] = {
	[FAULT_KILL] = "kill",     [FAULT_DARK] = "dark",
	[FAULT_TORN] = "torn",     [FAULT_NIGHT] = "night",
	[FAULT_DISK] = "disk",     [FAULT_STOP] = "stop",
	[FAULT_PAUSE] = "pause",   [FAULT_CUT] = "cut",
	[FAULT_MUTE] = "mute",     [FAULT_DEAF] = "deaf",
	[FAULT_RESET] = "reset",   [FAULT_SLOW] = "slow",
	[FAULT_JUMP] = "jump",     [FAULT_FULL] = "full",
	[FAULT_FAIL] = "fail",     [FAULT_SYNC] = "sync",
	[FAULT_DRAIN] = "drain",   [FAULT_DEMOTE] = "demote",
	[FAULT_KEY] = "key",       [FAULT_LEAVE] = "leave",
	[FAULT_LOST] = "lost",     [FAULT_BANISH] = "banish",
	[FAULT_ROT] = "rot",       [FAULT_OUTAGE] = "outage",
	[FAULT_ISLAND] = "island", [FAULT_ROLE] = "role",
	[FAULT_NARROW] = "narrow",
};

/* ---- what they do ---- */

static void cut(const struct fault *fault, const struct world *world, bool on)
{
	bool is_narrow = fault->kind == FAULT_NARROW;
	void (*spoil)(unsigned, unsigned, bool) =
		is_narrow ? net_narrow : net_cut;

	for (unsigned other = 1; other <= world->count; other++) {
		if ((fault->kind == FAULT_CUT || is_narrow) &&
		    !(fault->detail >> other & 1))
			continue;
		if (fault->kind != FAULT_DEAF)
			spoil(fault->node, other, on);
		if (fault->kind != FAULT_MUTE)
			spoil(other, fault->node, on);
	}
}

static void strike_zone(const struct fault *fault, struct world *world, bool on)
{
	uint32_t zone = world_zone(world, fault->node);

	for (unsigned i = 1; i <= world->count; i++) {
		const struct fault one = { .kind = FAULT_CUT,
					   .node = i,
					   .detail = ~zone };

		if (!(zone >> i & 1))
			continue;
		if (fault->kind == FAULT_ISLAND)
			cut(&one, world, on);
		else if (on)
			world_kill(world, i, WORLD_TORN, 0);
		else
			world_start(world, i);
	}
}

static void set_delay(const struct fault *fault, const struct world *world,
		      uint64_t delay_us)
{
	for (unsigned other = 1; other <= world->count; other++) {
		if (other == fault->node)
			continue;
		net_set_delay(fault->node, other, delay_us);
		net_set_delay(other, fault->node, delay_us);
	}
}

static void reset(const struct fault *fault, const struct world *world)
{
	for (unsigned other = 1; other <= world->count; other++)
		if (other != fault->node)
			net_reset(fault->node, other);
}

/* What an operator says when it begins, and when it ends. */
static void order(const struct fault *fault, struct world *world,
		  unsigned which)
{
	static const char *const commands[FAULT_KINDS][2] = {
		[FAULT_DRAIN] = { "node.drain", "node.undrain" },
		[FAULT_DEMOTE] = { "node.demote", "node.promote" },
		[FAULT_KEY] = { "key.rotate", NULL },
	};
	const char *command = commands[fault->kind][which];

	if (fault->kind == FAULT_ROLE && (which == 0 || fault->detail == 0))
		world_order_role(world, which == 0);
	if (command)
		world_order(world, command, fault->node,
			    fault->kind == FAULT_KEY);
}

static enum steward_way way_of(const struct fault *fault)
{
	if (fault->kind == FAULT_ROT)
		return fault->detail % 2 ? STEWARD_LOG : STEWARD_BODIES;
	return fault->kind == FAULT_LEAVE  ? STEWARD_LEAVE
	       : fault->kind == FAULT_LOST ? STEWARD_LOST
					   : STEWARD_BANISH;
}

static enum world_end end_of(const struct fault *fault)
{
	if (fault->kind == FAULT_KILL)
		return WORLD_KILLED;
	return fault->kind == FAULT_DARK ? WORLD_DARK : WORLD_TORN;
}

static void apply(const struct fault *fault, struct world *world)
{
	struct world_node *node = &world->nodes[fault->node];
	uint64_t until_us = sim_now_us() + (uint64_t)fault->for_ms * SIM_MS;

	switch (fault->kind) {
	case FAULT_KILL:
	case FAULT_DARK:
	case FAULT_TORN:
		world_kill(world, fault->node, end_of(fault), fault->detail);
		return;
	case FAULT_NIGHT:
		for (unsigned i = 1; i <= world->count; i++)
			world_kill(world, i, WORLD_TORN, fault->detail);
		return;
	case FAULT_DISK:
		disk_set_slow(fault->node, fault->detail, until_us);
		return;
	case FAULT_FULL:
		disk_set_full(fault->node, until_us, fault->detail > 0);
		return;
	case FAULT_SYNC:
		disk_fail_sync(fault->node, fault->detail, until_us);
		return;
	case FAULT_FAIL:
		node->how = WORLD_TORN; /* it keeps what it has synced */
		disk_set_failing(fault->node, fault->detail, until_us);
		return;
	case FAULT_STOP:
		world_stop(world, fault->node);
		return;
	case FAULT_PAUSE:
		if (node->process->paused_us < until_us)
			node->process->paused_us = until_us;
		return;
	case FAULT_CUT:
	case FAULT_MUTE:
	case FAULT_DEAF:
	case FAULT_NARROW:
		cut(fault, world, true);
		return;
	case FAULT_RESET:
		reset(fault, world);
		return;
	case FAULT_SLOW:
		set_delay(fault, world, fault->detail);
		return;
	case FAULT_JUMP:
		node->wall_ms = node->process->wall_ms = (int32_t)fault->detail;
		return;
	case FAULT_DRAIN:
	case FAULT_DEMOTE:
	case FAULT_KEY:
	case FAULT_ROLE:
		order(fault, world, 0);
		return;
	case FAULT_OUTAGE:
	case FAULT_ISLAND:
		strike_zone(fault, world, true);
		return;
	case FAULT_LEAVE:
	case FAULT_LOST:
	case FAULT_BANISH:
	case FAULT_ROT:
		steward_begin(world, fault->node, way_of(fault));
		return;
	case FAULT_KINDS:
		PANIC("fault %d", (int)fault->kind);
	}
}

static void revoke(const struct fault *fault, struct world *world)
{
	struct world_node *node = &world->nodes[fault->node];

	switch (fault->kind) {
	case FAULT_SYNC:
		world_kill(world, fault->node, WORLD_DARK, 0);
		world_start(world, fault->node);
		return;
	case FAULT_KILL:
	case FAULT_DARK:
	case FAULT_TORN:
	case FAULT_STOP:
		world_start(world, fault->node);
		return;
	case FAULT_NIGHT:
		for (unsigned i = 1; i <= world->count; i++)
			world_start(world, i);
		return;
	case FAULT_DISK:
	case FAULT_FULL:
	case FAULT_FAIL:
		return; /* over by itself */
	case FAULT_CUT:
	case FAULT_MUTE:
	case FAULT_DEAF:
	case FAULT_NARROW:
		cut(fault, world, false);
		return;
	case FAULT_SLOW:
		set_delay(fault, world, world->delay_us);
		return;
	case FAULT_JUMP:
		node->wall_ms = 0;
		node->process->wall_ms = 0;
		return;
	case FAULT_PAUSE:
		sim_resume(node->process, node->started_us);
		return;
	case FAULT_DRAIN:
	case FAULT_DEMOTE:
	case FAULT_KEY:
	case FAULT_ROLE:
		order(fault, world, 1);
		return;
	case FAULT_OUTAGE:
	case FAULT_ISLAND:
		strike_zone(fault, world, false);
		return;
	case FAULT_RESET:
	case FAULT_LEAVE:
	case FAULT_LOST:
	case FAULT_BANISH:
	case FAULT_ROT:
	case FAULT_KINDS:
		return;
	}
	PANIC("fault %d", (int)fault->kind);
}

/* ---- when ---- */

static void end(struct sim_event *event)
{
	struct planned *planned = container_of(event, struct planned, end);

	planned->active = false;
	trace("nemesis: n%u: %s ends", planned->fault.node,
	      names[planned->fault.kind]);
	revoke(&planned->fault, planned->nemesis->world);
}

static void begin(struct sim_event *event)
{
	struct planned *planned = container_of(event, struct planned, begin);
	struct fault *fault = &planned->fault;

	if (fault->leads)
		fault->node =
			world_leader(planned->nemesis->world, fault->group);
	planned->active = true;
	trace("nemesis: n%u: %s for %" PRIu32 " ms", fault->node,
	      names[fault->kind], fault->for_ms);
	apply(fault, planned->nemesis->world);
	sim_set_in(NULL, &planned->end, (uint64_t)fault->for_ms * SIM_MS, end);
}

static bool takes_power(const struct fault *fault, unsigned node)
{
	return fault->kind == FAULT_NIGHT || fault->kind == FAULT_OUTAGE ||
	       ((fault->leads || fault->node == node) &&
		(fault->kind == FAULT_DARK || fault->kind == FAULT_TORN ||
		 fault->kind == FAULT_FAIL || fault->kind == FAULT_SYNC));
}

void nemesis_spare_disks(const struct nemesis *nemesis)
{
	for (unsigned node = 1; node <= nemesis->world->count; node++) {
		bool safe = true;

		for (unsigned i = 0; i < nemesis->count; i++)
			if (takes_power(&nemesis->planned[i].fault, node))
				safe = false;
		if (safe)
			disk_set_safe(node);
	}
}

void nemesis_begin(struct nemesis *nemesis)
{
	for (unsigned i = 0; i < nemesis->count; i++)
		sim_set_in(NULL, &nemesis->planned[i].begin,
			   (uint64_t)nemesis->planned[i].fault.at_ms * SIM_MS,
			   begin);
}

void nemesis_end(struct nemesis *nemesis)
{
	struct world *world = nemesis->world;

	for (unsigned i = 0; i < nemesis->count; i++) {
		struct planned *planned = &nemesis->planned[i];

		sim_cancel(&planned->begin);
		sim_cancel(&planned->end);
		if (planned->active)
			end(&planned->end);
	}
	for (unsigned i = 1; i <= world->count; i++) {
		disk_heal(i);
		disk_set_safe(i);
		world_start(world, i);
	}
}

/* ---- the list ---- */

static uint32_t draw(uint32_t min, uint32_t max)
{
	return (uint32_t)sim_draw(SIM_FAULT, min, max);
}

static void strike_the_same(struct fault *fault, const struct fault *before)
{
	fault->node = before->node;
	fault->leads = before->leads;
	fault->group = before->group;
}

/*
 * Whom and when: leaders are worth more than others, and so are the time in
 * which there is the fault `before` it, and its end; NULL: there is none.
 */
static struct fault draw_place(const struct world *world, uint32_t ms,
			       const struct fault *before)
{
	struct fault fault = {
		.at_ms = draw(0, ms),
		.for_ms = draw(0, 1) ? draw(1, 500) : draw(500, 8000),
		.node = draw(1, world->count),
		.leads = draw(0, 2) == 0,
		.group = draw(0, GROUPS - 1),
	};

	switch (before ? draw(0, 7) : 7) {
	case 0: /* again, and the same one */
		fault.at_ms =
			before->at_ms + before->for_ms + draw(0, AGAIN_MS);
		strike_the_same(&fault, before);
		break;
	case 2: /* one more, for the one who has that */
	case 3:
		fault.at_ms = before->at_ms + draw(0, before->for_ms);
		strike_the_same(&fault, before);
		break;
	case 1: /* they relieve each other */
		fault.at_ms = before->at_ms + before->for_ms;
		fault.at_ms -=
			draw(0, before->for_ms < AGAIN_MS ? before->for_ms
							  : AGAIN_MS);
		break;
	default:
		break;
	}
	return fault;
}

/* Of changes, or syncs: one of the next, or of many. */
static uint32_t draw_nth(void)
{
	return draw(1, draw(0, 1) ? 20 : 300);
}

/* Often one alone: then others see both, and the two take each other for dead.
 */
static uint32_t draw_others(const struct world *world)
{
	if (draw(0, 1))
		return 1u << draw(1, world->count);
	return draw(1, (1u << world->count) - 1) << 1;
}

static struct fault draw_fault(const struct world *world, uint32_t kinds,
			       uint32_t ms, const struct fault *before)
{
	struct fault fault = draw_place(world, ms, before);

	do
		fault.kind = before && draw(0, 2) == 0
				     ? before->kind /* a series */
				     : draw(0, FAULT_DRAWN - 1);
	while (!(kinds >> fault.kind & 1));
	if (fault.kind == FAULT_FAIL || fault.kind == FAULT_SYNC)
		fault.detail = draw_nth();
	else if (fault.kind == FAULT_FULL)
		fault.detail = draw(0, 1);
	else if (fault.kind == FAULT_KILL || fault.kind == FAULT_DARK ||
		 fault.kind == FAULT_TORN)
		fault.detail = draw(0, 3) ? draw_nth() : 0;
	else if (fault.kind == FAULT_NIGHT)
		fault.detail = draw(0, 1) ? draw(1, 30) : 0;
	else if (fault.kind == FAULT_DISK)
		fault.detail =
			draw(1000, draw(0, 2) ? SYNC_US_MAX / 5 : SYNC_US_MAX);
	else if (fault.kind == FAULT_CUT)
		fault.detail = draw_others(world);
	else if (fault.kind == FAULT_SLOW)
		fault.detail = draw(1000, SLOW_US_MAX);
	else if (fault.kind == FAULT_JUMP)
		fault.detail = draw(0, 1) ? draw(0, JUMP_MS_MAX)
					  : -draw(0, JUMP_MS_MAX);
	return fault;
}

/* Faults that are worse together. */
#define OF_DISKS                                                  \
	(1u << FAULT_KILL | 1u << FAULT_DARK | 1u << FAULT_TORN | \
	 1u << FAULT_DISK | 1u << FAULT_FULL | 1u << FAULT_FAIL | \
	 1u << FAULT_SYNC)
#define OF_WAYS                                                   \
	(1u << FAULT_PAUSE | 1u << FAULT_CUT | 1u << FAULT_MUTE | \
	 1u << FAULT_DEAF | 1u << FAULT_RESET | 1u << FAULT_SLOW)

/*
 * Which kinds there are in this run is drawn first: each has its own. Of two or
 * one alone more happens.
 */
static uint32_t draw_kinds(void)
{
	switch (draw(0, 3)) {
	case 0:
		return 1u << draw(0, FAULT_DRAWN - 1) |
		       1u << draw(0, FAULT_DRAWN - 1);
	case 1:
		return OF_DISKS;
	case 2:
		return OF_WAYS;
	default:
		return draw(1, (1u << FAULT_DRAWN) - 1);
	}
}

/*
 * Operators seldom do one thing alone. But who has lost a disk must not take
 * the other votes away as well.
 */
static void draw_orders(struct nemesis *nemesis)
{
	if (nemesis->planned[0].fault.kind >= FAULT_LEAVE)
		return;
	for (unsigned i = 1; i < nemesis->count; i++)
		if (draw(0, 3) == 0)
			nemesis->planned[i].fault.kind =
				draw(FAULT_DRAIN, FAULT_DEMOTE);
}

/*
 * The same again and again, at one place or at all in turn: what one blow has
 * begun is not over when the next one comes.
 */
static void draw_drum(struct nemesis *nemesis, uint32_t kinds, uint32_t ms)
{
	const struct world *world = nemesis->world;
	struct fault fault = draw_fault(world, kinds, ms / 4, NULL);
	uint32_t every_ms = draw(DRUM_MS / 10, DRUM_MS);
	bool turns = draw(0, 1);

	if (draw(0, 3) == 0)
		fault.kind = draw(FAULT_DRAIN, FAULT_DEMOTE);
	fault.for_ms = draw(every_ms / 4, every_ms + every_ms / 4);
	for (; fault.at_ms < ms && nemesis->count < NEMESIS_MAX;
	     fault.at_ms += every_ms) {
		nemesis->planned[nemesis->count++].fault = fault;
		if (turns) {
			fault.node = fault.node % world->count + 1;
			fault.group = (fault.group + 1) % GROUPS;
		}
	}
}

static void draw_drums(struct nemesis *nemesis, uint32_t kinds, uint32_t ms)
{
	for (unsigned left = draw(1, 3); left > 0; left--)
		draw_drum(nemesis, kinds, ms);
}

static void draw_zone_faults(struct nemesis *nemesis, uint32_t ms)
{
	const struct world *world = nemesis->world;

	for (unsigned left = draw(1, 3);
	     left > 0 && nemesis->count < NEMESIS_MAX; left--) {
		struct fault fault = draw_place(world, ms, NULL);

		fault.kind = draw(FAULT_OUTAGE,
				  world->witness ? FAULT_ROLE : FAULT_ISLAND);
		fault.detail = draw(0, 1);
		nemesis->planned[nemesis->count++].fault = fault;
	}
}

static void narrow_some_cuts(struct nemesis *nemesis)
{
	for (unsigned i = 0; i < nemesis->count; i++) {
		struct fault *fault = &nemesis->planned[i].fault;

		if (fault->kind == FAULT_CUT && fault->for_ms % 3 == 0)
			fault->kind = FAULT_NARROW;
	}
}

struct nemesis *nemesis_new(struct world *world, uint32_t ms)
{
	struct nemesis *nemesis = mem_zalloc(1, sizeof(*nemesis));
	uint32_t kinds = draw_kinds();
	unsigned count = draw(0, 9) ? draw(1, 12) : 0;

	nemesis->world = world;
	nemesis->count = count;
	for (unsigned i = 0; i < NEMESIS_MAX; i++)
		nemesis->planned[i].nemesis = nemesis;
	for (unsigned i = 0; i < count; i++)
		nemesis->planned[i].fault =
			draw_fault(world, kinds, ms,
				   i ? &nemesis->planned[i - 1].fault : NULL);
	if (count == 0 && draw(0, 2))
		draw_drums(nemesis, kinds, ms);
	if (count > 0 && draw(0, 99) < MOVES_PERCENT) {
		nemesis->planned[0].fault.kind =
			draw(0, 2) ? draw(FAULT_DRAWN, FAULT_ROT) : FAULT_ROT;
		nemesis->planned[0].fault.detail = draw(0, 1);
		draw_orders(nemesis);
	}
	if (world->zones)
		draw_zone_faults(nemesis, ms);
	narrow_some_cuts(nemesis);
	return nemesis;
}

unsigned nemesis_count(const struct nemesis *nemesis)
{
	return nemesis->count;
}

void nemesis_write(const struct nemesis *nemesis, struct buf *script)
{
	for (unsigned i = 0; i < nemesis->count; i++) {
		const struct fault *fault = &nemesis->planned[i].fault;

		buf_printf(script,
			   "%" PRIu32 " %s %c%u %" PRIu32 " %" PRIu32 "\n",
			   fault->at_ms, names[fault->kind],
			   fault->leads ? 'g' : 'n',
			   fault->leads ? fault->group : fault->node,
			   fault->for_ms, fault->detail);
	}
}

static bool read_line(const struct world *world, struct slice line,
		      struct fault *fault_r)
{
	char text[128];
	char name[16];
	char who;

	(void)snprintf(text, sizeof(text), "%.*s", SLICE_FMT(line));
	if (sscanf(text, "%" SCNu32 " %15s %c%u %" SCNu32 " %" SCNu32,
		   &fault_r->at_ms, name, &who, &fault_r->node,
		   &fault_r->for_ms, &fault_r->detail) != 6 ||
	    (who != 'n' && who != 'g'))
		return false;
	fault_r->leads = who == 'g';
	fault_r->group = fault_r->node;
	if (!fault_r->leads &&
	    (fault_r->node == 0 || fault_r->node > world->count))
		return false;
	for (unsigned kind = 0; kind < FAULT_KINDS; kind++)
		if (strcmp(names[kind], name) == 0) {
			fault_r->kind = kind;
			return true;
		}
	return false;
}

bool nemesis_read(struct nemesis *nemesis, struct slice script)
{
	nemesis->count = 0;
	while (script.len > 0) {
		struct slice line = slice_cut(&script, '\n');
		struct planned *planned = &nemesis->planned[nemesis->count];

		if (line.len == 0 || line.data[0] == '#' ||
		    slice_has_prefix(line, slice_str(FEATURES_WITH)) ||
		    slice_has_prefix(line, slice_str(NEMESIS_TUNE)))
			continue;
		if (nemesis->count == NEMESIS_MAX ||
		    !read_line(nemesis->world, line, &planned->fault))
			return false;
		planned->nemesis = nemesis;
		nemesis->count++;
	}
	return true;
}
