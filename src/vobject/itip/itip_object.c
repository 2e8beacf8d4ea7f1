/*
 * Reads an object into parts, attendees and persons (itip_object.h).
 */
#include "vobject/itip/itip_object.h"

#include "base/compare.h"
#include "base/digest.h"
#include "base/pack.h"
#include "base/text/letter_case.h"

/* An attendee's copy may list more persons than a user can invite. */
#define ADDRESSES_MAX (5ul * ITIP_ATTENDEES_MAX)

struct address {
	struct tree_node node;
	struct slice text;
	struct itip_person *person;
	struct slice roll;
};

static int compare_persons(const void *left, const void *right)
{
	const struct itip_person *const *a = left;
	const struct itip_person *const *b = right;

	return compare_numbers((*a)->number, (*b)->number);
}

/* ---- the call and its persons ---- */

void itip_call_init(struct itip_call *call, const struct itip_context *context)
{
	*call = (struct itip_call){
		.context = context,
		.owner.party.user = context->owner,
		.last = &call->owner,
		.messages_end = &call->messages,
		.record.arena = &call->arena,
	};
	tree_init(&call->addresses, compare_slices,
		  TREE_KEY(struct address, node, text));
}

void itip_call_fini(struct itip_call *call)
{
	for (struct itip_object *o = call->objects; o != NULL; o = o->next)
		vcal_fini(&o->cal);
	arena_fini(&call->arena);
}

bool itip_spend(struct itip_call *call, size_t bytes)
{
	call->spent += bytes;
	if (call->spent > ITIP_OUTPUT_MAX)
		vproblem(&call->problem, "max-resource-size", 0,
			 "the scheduling messages would exceed %lu MiB",
			 ITIP_OUTPUT_MAX >> 20);
	return !itip_failed(call);
}

struct slice itip_address(struct arena *arena, struct slice uri)
{
	struct slice scheme = SLICE_LIT("mailto:");
	struct buf folded = { 0 };

	uri = slice_trim(uri);
	if (slice_has_prefix_nocase(uri, scheme))
		uri = slice_from(uri, scheme.len);
	else if (slice_has(uri, ':') || slice_has_prefix(uri, SLICE_LIT("/")))
		return arena_slice(arena, uri);
	letter_case_fold(uri, &folded);
	uri = arena_take(arena, &folded);
	return uri;
}

static struct itip_person *person_of(struct itip_call *call,
				     struct itip_party party)
{
	struct itip_person *person = &call->owner;

	for (; party.user != 0 && person != NULL; person = person->next) {
		if (person->party.user == party.user)
			return person;
	}
	person = ARENA_NEW(&call->arena, struct itip_person);
	person->number = call->last->number + 1;
	person->party = party;
	call->last->next = person;
	call->last = person;
	return person;
}

struct itip_person *itip_person(struct itip_call *call, struct slice uri)
{
	const struct itip_context *context = call->context;
	struct slice text = itip_address(&call->arena, uri);
	struct address *address =
		(struct address *)tree_find(&call->addresses, &text);
	struct itip_party party;

	if (address != NULL)
		return address->person;
	if (call->addresses.count == ADDRESSES_MAX) {
		vproblem(&call->problem, "max-attendees-per-instance", 0,
			 "more than %lu addresses", ADDRESSES_MAX);
		return NULL;
	}
	address = ARENA_NEW(&call->arena, struct address);
	address->text = text;
	party = context->look_up(context->arg, text);
	address->roll = party.roll;
	address->person = person_of(call, party);
	if (party.user == 0)
		address->person->digest = xxh3(text);
	tree_insert(&call->addresses, &address->node);
	return address->person;
}

struct slice itip_roll_of(const struct itip_attendee *line)
{
	struct itip_call *call = line->part->object->call;
	struct slice text = itip_address(&call->arena, line->prop->value);
	const struct address *address =
		(const struct address *)tree_find(&call->addresses, &text);

	return address != NULL ? address->roll : SLICE_NONE;
}

/* ---- parts ---- */

bool itip_by_server(const struct vprop *prop)
{
	struct slice agent = vprop_param(prop, "SCHEDULE-AGENT");

	return agent.len == 0 || VNAME_IS(agent, "SERVER");
}

static void add_attendee(struct itip_part *part, struct vprop *prop,
			 struct itip_person *person)
{
	struct itip_call *call = part->object->call;
	struct itip_attendee *added, *first;

	added = ARENA_NEW(&call->arena, struct itip_attendee);
	added->person = person;
	added->part = part;
	added->prop = prop;
	added->by_server = itip_by_server(prop);
	if (added->person == NULL)
		return;
	first = (struct itip_attendee *)tree_insert(&part->by_person,
						    &added->node);
	if (first != NULL) {
		added->twin = first->twin;
		first->twin = added;
	} else {
		added->next = part->attendees;
		part->attendees = added;
	}
}

/* ---- teams (RFC 5546 3.7.2) ---- */

static bool next_member(struct unpack *in, uint64_t *user_r,
			struct slice *address_r)
{
	if (in->rest.len == 0)
		return false;
	*user_r = unpack_var(in, UINT64_MAX);
	*address_r = unpack_bytes(in, SIZE_MAX);
	return unpack_ok(in);
}

struct slice itip_member_address(const struct itip_person *team, uint64_t user)
{
	struct unpack in = unpack_of(team->party.members);
	struct slice address;
	uint64_t member;

	while (next_member(&in, &member, &address))
		if (member == user)
			return address;
	return SLICE_NONE;
}

/* NULL: the user attends already. */
static struct itip_attendee *add_member(const struct itip_attendee *team,
					uint64_t user, struct slice address)
{
	struct itip_part *part = team->part;
	struct itip_call *call = part->object->call;
	struct itip_person *person =
		person_of(call, (struct itip_party){ .user = user,
						     .status = ITIP_PENDING });
	struct slice role = vprop_param(team->prop, "ROLE");
	struct slice name;
	struct vprop *prop;
	const char *line;

	if (itip_attendee(part, person))
		return NULL;
	name = itip_address(&call->arena, team->prop->value);
	line = arena_printf(&call->arena,
			    "ATTENDEE;MEMBER=\"mailto:%.*s\";%sPARTSTAT="
			    "NEEDS-ACTION;RSVP=TRUE:mailto:%.*s",
			    SLICE_FMT(name),
			    VNAME_IS(role, "OPT-PARTICIPANT")
				    ? "ROLE=OPT-PARTICIPANT;"
				    : "",
			    SLICE_FMT(address));
	prop = ARENA_NEW(&call->arena, struct vprop);
	if (!itip_spend(call, strlen(line)) ||
	    !vprop_parse(slice_str(line), prop))
		return NULL;
	add_attendee(part, prop, person);
	part->attendees->is_hidden = true;
	return part->attendees;
}

void itip_add_members(const struct itip_attendee *team, struct slice members)
{
	struct itip_call *call = team->part->object->call;
	struct unpack in = unpack_of(members);
	struct slice address;
	uint64_t user;

	while (team->by_server && !itip_failed(call) &&
	       next_member(&in, &user, &address))
		if (user != call->context->owner)
			(void)add_member(team, user, address);
}

/* The organizer learns who the members are only from their answers. */
static void add_members(struct itip_part *part)
{
	for (struct itip_attendee *a = part->attendees; a; a = a->next)
		itip_add_members(a, a->person->party.members);
}

void itip_join_teams(struct itip_object *object)
{
	uint64_t owner = object->call->context->owner;

	ITIP_EACH_PART (object, part) {
		for (struct itip_attendee *a = part->attendees; a;
		     a = a->next) {
			struct slice own =
				itip_member_address(a->person, owner);
			struct itip_attendee *added =
				own.len > 0 ? add_member(a, owner, own) : NULL;

			if (added == NULL)
				continue;
			itip_add_line(object->call, part->comp,
				      added->prop->text);
			object->role = ITIP_ATTENDEE;
		}
	}
}

/* ---- loading a part ---- */

static void add_organizer(struct itip_object *object, const struct vprop *prop)
{
	struct itip_person *person = itip_person(object->call, prop->value);

	if (object->organizer == NULL) {
		object->organizer = person;
		object->organizer_prop = prop;
	} else if (object->organizer != person) {
		vproblem(&object->call->problem,
			 "same-organizer-in-all-components", prop->line,
			 "the components have different organizers");
	}
}

struct itip_part *itip_add_part(struct itip_object *object, struct vcomp *comp,
				int64_t key, struct vobject_range time)
{
	struct itip_call *call = object->call;
	struct itip_part *part;

	if (object->part_count == ITIP_COMPONENTS_MAX)
		vproblem(&call->problem, "max-instances", comp->line,
			 "more than %d instances differ from their series",
			 ITIP_COMPONENTS_MAX);
	if (itip_failed(call))
		return NULL;
	part = ARENA_NEW(&call->arena, struct itip_part);
	*part = (struct itip_part){
		.object = object,
		.index = object->part_count++,
		.comp = comp,
		.key = key,
		.time = time,
		.cancelled = VNAME_IS(vcomp_value(comp, "STATUS"), "CANCELLED"),
	};
	if (!slice_to_u64(vcomp_value(comp, "SEQUENCE"), INT64_MAX,
			  &part->sequence))
		part->sequence = 0;
	tree_init(&part->by_person, compare_persons,
		  TREE_KEY(struct itip_attendee, node, person));
	for (struct vprop *p = comp->props; p != NULL; p = p->next) {
		if (VNAME_IS(p->name, "ATTENDEE"))
			add_attendee(part, p, itip_person(call, p->value));
		else if (VNAME_IS(p->name, "ORGANIZER"))
			add_organizer(object, p);
	}
	if (object->organizer == &call->owner)
		add_members(part);
	/* Of two overrides of one instance, only the first is found. */
	if (!tree_insert(&object->by_key, &part->node) && key == ITIP_MASTER)
		object->master = part;
	*object->parts_end = part;
	object->parts_end = &part->next;
	return part;
}

struct itip_part *itip_part(const struct itip_object *object, int64_t key)
{
	return (struct itip_part *)tree_find(&object->by_key, &key);
}

struct itip_attendee *itip_attendee(const struct itip_part *part,
				    const struct itip_person *person)
{
	if (part == NULL)
		return NULL;
	return (struct itip_attendee *)tree_find(&part->by_person, &person);
}

struct slice itip_answer_of(const struct itip_attendee *attendee)
{
	struct slice answer = vprop_param(attendee->prop, "PARTSTAT");

	return answer.len > 0 ? answer : ITIP_UNANSWERED;
}

/* ---- objects ---- */

static bool attends(const struct itip_object *object,
		    const struct itip_person *person, bool must_be_listed)
{
	ITIP_EACH_PART (object, part) {
		const struct itip_attendee *one = itip_attendee(part, person);

		if (one != NULL && !(must_be_listed && one->is_hidden))
			return true;
	}
	return false;
}

static size_t count_attendees(const struct itip_object *object, bool listed)
{
	size_t count = 0;

	for (const struct itip_person *p = &object->call->owner; p; p = p->next)
		count += attends(object, p, listed);
	return count;
}

size_t itip_count_attendees(const struct itip_object *object)
{
	return count_attendees(object, false);
}

size_t itip_count_listed(const struct itip_object *object)
{
	return count_attendees(object, true);
}

uint64_t itip_highest_sequence(const struct itip_object *object)
{
	uint64_t highest = 0;

	ITIP_EACH_PART (object, part) {
		if (part->sequence > highest)
			highest = part->sequence;
	}
	return highest;
}

/* Outlook names an instance of an all-day series by a time in its own zone. */
static int64_t key_of(struct vcal *cal, const struct vitem *item,
		      const struct itip_object *series)
{
	if (item->id.form == VTIME_NONE)
		return ITIP_MASTER;
	if (cal->master != NULL)
		return item->key;
	if (series != NULL && series->cal.master != NULL &&
	    series->cal.master->start.form == VTIME_DATE)
		return item->id.local - vmod(item->id.local, VDAY);
	return vcal_utc(cal, item->id);
}

static void add_parts(struct itip_object *object,
		      const struct itip_object *series)
{
	struct vcal *cal = &object->cal;
	const struct vitem *item = cal->items;

	for (struct vcomp *c = object->root->comps; c && item; c = c->next) {
		struct vobject_range time = { 0 };

		if (item->comp != c)
			continue;
		if (item->start.form != VTIME_NONE)
			time = vcal_instance(cal, item, item->start).time;
		if (item->kind == VOBJECT_EVENT || item->kind == VOBJECT_TODO)
			itip_add_part(object, c, key_of(cal, item, series),
				      time);
		item = item->next;
	}
}

static struct itip_object *new_object(struct itip_call *call)
{
	struct itip_object *object =
		ARENA_NEW(&call->arena, struct itip_object);

	object->next = call->objects;
	call->objects = object;
	object->call = call;
	object->parts_end = &object->parts;
	tree_init(&object->by_key, compare_i64,
		  TREE_KEY(struct itip_part, node, key));
	vcal_init(&object->cal, NULL);
	return object;
}

struct itip_object *itip_load(struct itip_call *call, struct slice text,
			      const struct itip_object *series)
{
	struct itip_object *object = new_object(call);

	if (text.len == 0 || itip_failed(call))
		return object;
	object->root =
		vcomp_parse(&call->arena, text, VCAL_INVALID, &call->problem);
	if (object->root == NULL)
		return object;
	if (vcal_load(&object->cal, object->root))
		add_parts(object, series);
	else
		call->problem = object->cal.problem;
	if (itip_failed(call))
		return new_object(call);
	if (object->organizer == &call->owner)
		object->role = ITIP_ORGANIZER;
	else if (object->organizer != NULL &&
		 attends(object, &call->owner, true))
		object->role = ITIP_ATTENDEE;
	return object;
}

struct itip_object *itip_reload(const struct itip_object *object)
{
	struct itip_object *loaded =
		itip_load(object->call, itip_write(object), NULL);

	loaded->edited = loaded->root != NULL;
	return loaded;
}

/* ---- properties ---- */

static bool is_default(const struct vprop *prop, struct slice value)
{
	return value.len == 0 ||
	       (VNAME_IS(prop->name, "CLASS") && VNAME_IS(value, "PUBLIC")) ||
	       (VNAME_IS(prop->name, "PRIORITY") && VNAME_IS(value, "0")) ||
	       (VNAME_IS(prop->name, "STATUS") && VNAME_IS(value, "CONFIRMED"));
}

/* Clients reorder lines, escape differently, and add or drop defaults. */
uint64_t itip_digest(const struct vcomp *comp, const char *names, bool others)
{
	struct buf line = { 0 };
	uint64_t sum = 0;

	for (const struct vprop *p = comp->props; p != NULL; p = p->next) {
		struct slice value = slice_trim(p->value);

		if (vname_in(p->name, names) == others || is_default(p, value))
			continue;
		buf_clear(&line);
		letter_case_fold(p->name, &line);
		buf_add_octet(&line, ':');
		vtext_unescape(value, &line);
		sum += xxh3(buf_slice(&line));
	}
	for (const struct vcomp *c = comp->comps; c != NULL; c = c->next) {
		if (vname_in(c->name, names) != others)
			sum += 3 * itip_digest(c, "", true);
	}
	buf_fini(&line);
	return sum;
}
