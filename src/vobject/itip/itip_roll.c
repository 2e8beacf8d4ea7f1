/*
 * The organizer's copy does not list a team's members until they answer. It has
 * their numbers instead, so that one who has left can get a cancellation. An
 * alias of one user has such a roll too:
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

struct roll {
	struct roll *next;
	uint64_t name;
	struct slice numbers;
	struct slice rest; /* of those, the ones that are not compared yet */
	struct buf former; /* as the `members` of a party */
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

	*roll = (struct roll){
		.next = rolls, .name = name, .numbers = numbers, .rest = numbers
	};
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

/* How the address of a user's line differs from the last change. */
enum history {
	WAS_OWN,
	WAS_TEAM, /* of this user and others, who answer in lines of their own
		   */
	WAS_OTHERS,
};

static enum history history_of(const struct itip_attendee *line,
			       const struct roll *roll, struct slice present)
{
	const struct itip_person former = { .party.members =
						    buf_slice(&roll->former) };
	uint64_t user = line->person->party.user;

	if (user == 0 || !line->by_server || slice_eq(roll->numbers, present) ||
	    itip_member_address(&former, user).len > 0)
		return WAS_OWN;
	return present.len > 0 && slice_has_word(roll->numbers, present)
		       ? WAS_TEAM
		       : WAS_OTHERS;
}

static enum history add_former(const struct itip_attendee *team,
			       struct roll *rolls, unsigned *words)
{
	struct itip_call *call = team->part->object->call;
	const struct itip_context *context = call->context;
	struct roll *roll = find_roll(rolls, name_of(team));
	struct slice present = roll ? itip_roll_of(team) : ITIP_NO_ROLL;

	if (roll == NULL || slice_eq(present, ITIP_NO_ROLL))
		return WAS_OWN;
	while (roll->rest.len > 0 && ++*words <= WORDS_MAX) {
		struct slice number = slice_cut(&roll->rest, ' ');
		struct slice question;

		if (number.len == 0 || slice_has_word(present, number))
			continue;
		question = slice_str(arena_printf(&call->arena, "%c%.*s",
						  ITIP_BY_NUMBER,
						  SLICE_FMT(number)));
		buf_add_slice(&roll->former,
			      context->look_up(context->arg, question).members);
	}
	itip_add_members(team, buf_slice(&roll->former));
	return history_of(team, roll, present);
}

/* Only a line that was the user's alone has the user's answer. */
static void compare_lines(struct itip_attendee *first, struct roll *rolls,
			  unsigned *words)
{
	struct slice answer = ITIP_UNANSWERED;
	bool was_invited = false;
	bool has_changed = false;

	for (const struct itip_attendee *line = first; line && !line->is_hidden;
	     line = line->twin) {
		enum history history = add_former(line, rolls, words);

		if (history == WAS_OWN)
			answer = itip_answer_of(line);
		has_changed |= history != WAS_OWN;
		was_invited |= history != WAS_OTHERS;
	}
	if (!has_changed)
		return;
	itip_set_attendee(first, "PARTSTAT", answer);
	first->person->forced |= !was_invited;
}

void itip_add_former_members(struct itip_object *object)
{
	struct roll *rolls = read_rolls(object);
	unsigned words = 0;

	if (rolls == NULL)
		return;
	ITIP_EACH_PART (object, part) {
		for (struct itip_attendee *a = part->attendees; a; a = a->next)
			compare_lines(a, rolls, &words);
	}
	for (; rolls != NULL; rolls = rolls->next)
		buf_fini(&rolls->former);
}

static struct roll *note_roll(const struct itip_attendee *line,
			      struct roll *rolls)
{
	const struct itip_party *party = &line->person->party;
	struct slice numbers;

	if (!line->by_server || line->is_hidden ||
	    (party->user == 0 && party->members.len == 0))
		return rolls;
	numbers = itip_roll_of(line);
	if (numbers.len == 0 || slice_eq(numbers, ITIP_NO_ROLL) ||
	    find_roll(rolls, name_of(line)))
		return rolls;
	return add_roll(line->part->object->call, rolls, name_of(line),
			numbers);
}

void itip_write_rolls(struct itip_object *object)
{
	uint64_t before = itip_digest(object->root, PROPERTY, false);
	struct itip_call *call = object->call;
	struct roll *rolls = NULL;

	ITIP_EACH_PART (object, part) {
		for (struct itip_attendee *a = part->attendees; a; a = a->next)
			for (struct itip_attendee *line = a; line;
			     line = line->twin)
				rolls = note_roll(line, rolls);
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
