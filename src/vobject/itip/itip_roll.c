/*
 * The organizer's copy does not list a team's members until they answer. It has
 * their numbers instead, so that one who has left can get a cancellation:
 *
 *	X-MURDER-TEAM:DIGEST-OF-THE-ADDRESS NUMBER...
 */
#include <inttypes.h>

#include "base/digest.h"
#include "vobject/itip/itip_object.h"

#define PROPERTY "X-MURDER-TEAM"

/* Of all rolls together, which an import can fill with anything. */
#define WORDS_MAX (5 * ITIP_ATTENDEES_MAX)

static uint64_t name_of(const struct itip_attendee *team)
{
	struct arena *arena = &team->part->object->call->arena;

	return xxh3(itip_address(arena, team->prop->value));
}

static bool roll_has(struct slice roll, struct slice number)
{
	while (roll.len > 0)
		if (slice_eq(slice_cut(&roll, ' '), number))
			return true;
	return false;
}

struct roll {
	struct roll *next;
	uint64_t name;
	struct slice numbers; /* that are not compared yet */
	struct buf former;    /* as the `members` of a party */
};

static struct roll *find_roll(struct roll *rolls, uint64_t name)
{
	while (rolls != NULL && rolls->name != name)
		rolls = rolls->next;
	return rolls;
}

static struct roll *add_roll(struct itip_call *call, struct roll *rolls,
			     uint64_t name, struct slice numbers)
{
	struct roll *roll = ARENA_NEW(&call->arena, struct roll);

	*roll = (struct roll){ .next = rolls,
			       .name = name,
			       .numbers = numbers };
	return roll;
}

static struct roll *read_rolls(const struct itip_object *object)
{
	struct roll *rolls = NULL;
	unsigned count = 0;

	for (const struct vprop *p = object->root->props; p; p = p->next) {
		struct slice rest = p->value;
		uint64_t name;

		if (VNAME_IS(p->name, PROPERTY) &&
		    count++ < ITIP_ATTENDEES_MAX &&
		    slice_to_u64(slice_cut(&rest, ' '), UINT64_MAX, &name))
			rolls = add_roll(object->call, rolls, name, rest);
	}
	return rolls;
}

static void add_former(const struct itip_attendee *team, struct roll *rolls,
		       unsigned *words)
{
	struct itip_call *call = team->part->object->call;
	const struct itip_context *context = call->context;
	struct roll *roll = find_roll(rolls, name_of(team));
	struct slice present = team->person->party.roll;

	if (roll == NULL || slice_eq(present, ITIP_NO_ROLL))
		return;
	while (roll->numbers.len > 0 && ++*words <= WORDS_MAX) {
		struct slice number = slice_cut(&roll->numbers, ' ');
		struct slice question;

		if (number.len == 0 || roll_has(present, number))
			continue;
		question = slice_str(arena_printf(&call->arena, "%c%.*s",
						  ITIP_BY_NUMBER,
						  SLICE_FMT(number)));
		buf_add_slice(&roll->former,
			      context->look_up(context->arg, question).members);
	}
	itip_add_members(team, buf_slice(&roll->former));
}

void itip_add_former_members(struct itip_object *object)
{
	struct roll *rolls = read_rolls(object);
	unsigned words = 0;

	if (rolls == NULL)
		return;
	/* A team that has shrunk to one user may be that user's second line. */
	ITIP_EACH_PART (object, part) {
		for (struct itip_attendee *a = part->attendees; a; a = a->next)
			for (struct itip_attendee *line = a;
			     line && !line->is_hidden; line = line->twin)
				add_former(line, rolls, &words);
	}
	for (; rolls != NULL; rolls = rolls->next)
		buf_fini(&rolls->former);
}

void itip_write_rolls(struct itip_object *object)
{
	uint64_t before = itip_digest(object->root, PROPERTY, false);
	struct itip_call *call = object->call;
	struct roll *rolls = NULL;

	ITIP_EACH_PART (object, part) {
		for (struct itip_attendee *a = part->attendees; a; a = a->next)
			if (a->by_server && a->person->party.members.len > 0 &&
			    !find_roll(rolls, name_of(a)))
				rolls = add_roll(call, rolls, name_of(a),
						 a->person->party.roll);
	}
	itip_remove(object->root, PROPERTY);
	for (; rolls != NULL; rolls = rolls->next)
		itip_add_line(
			call, object->root,
			slice_str(arena_printf(
				&call->arena, PROPERTY ":%" PRIu64 " %.*s",
				rolls->name, SLICE_FMT(rolls->numbers))));
	object->edited |= itip_digest(object->root, PROPERTY, false) != before;
}
