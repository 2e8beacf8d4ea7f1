/*
 * The walk of lost_objects.h, and `murderctl objects verify`.
 */
#include "cmd/backup/restore/lost_objects.h"

#include <stdio.h>
#include <stdlib.h>

#include "cmd/ctl_command.h"

#define DOWN_MAX 2      /* objects in a row; then the store is down */
#define LISTED_MAX 1000 /* messages in the JSON result */

struct walk {
	struct ctl *ctl;
	absent_visit *visit;
	void *arg;
	struct objects_checked *checked;
	uint64_t total_bytes;
	json_t *stamps; /* by key_of: of each object, as it was last seen */
	unsigned down;
	uint64_t moves; /* as the last listing has begun; 0: unknown */
	bool has_moves; /* one may have run since the listing before */
	enum err err;
};

struct key {
	char text[96];
};

static struct key key_of(uint64_t group, const char *object)
{
	struct key key;

	(void)snprintf(key.text, sizeof(key.text), "%u %s", (unsigned)group,
		       object);
	return key;
}

static void add_page(struct ctl *ctl, const json_t *page,
		     struct objects_checked *checked)
{
	const char *object = field_string(page, "object");

	checked->bodies += field_number(page, "bodies");
	checked->lost_bodies += field_number(page, "lost");
	checked->lost_objects += field_number(page, "lost") > 0;
	if (!json_object_get(page, "failure")) {
		checked->objects += json_object_get(page, "object") != NULL;
		checked->bytes += field_number(page, "bytes");
		return;
	}
	ctl_end_progress(ctl);
	checked->is_complete = tell("group %u: cannot check %s%s: %s",
				    (unsigned)field_number(page, "group"),
				    *object ? "the object " : "its objects",
				    object, field_string(page, "failure"));
}

struct objects_extent objects_extent(struct ctl *ctl)
{
	struct objects_extent extent = { .is_partial = true };
	json_t *answer = NULL;

	if (!request_once(ctl, "objects.status", FIELDS("partial", "yes"), NULL,
			  &answer)) {
		const json_t *result = json_object_get(answer, "result");

		extent.live_bytes = field_number(result, "live_bytes");
		extent.is_partial = field_number(result, "skipped") > 0;
	}
	json_decref(answer);
	return extent;
}

static void remember(struct walk *walk, uint64_t group, const char *object,
		     json_t *stamp)
{
	json_object_set(walk->stamps, key_of(group, object).text, stamp);
}

/* Takes `from`. Returns the request for the next object, or NULL. */
static json_t *read_object(struct walk *walk, json_t *from)
{
	json_t *message;
	json_t *page;
	uint64_t group;

	ctl_draw_progress(walk->ctl, walk->checked->bytes, walk->total_bytes,
			  "reading objects");
	walk->err = request_document(walk->ctl, "objects.inspect", from, &page);
	add_page(walk->ctl, page, walk->checked);
	group = field_number(page, "group");
	walk->down = field_flag(page, "down") ? walk->down + 1 : 0;
	if (json_object_get(page, "stamp"))
		remember(walk, group, field_string(page, "object"),
			 json_object_get(page, "stamp"));
	FIELD_EACH (json_object_get(page, "messages"), message)
		if (!walk->err)
			walk->err = walk->visit(walk->arg, (json_int_t)group,
						message);
	from = json_incref(json_object_get(page, "next"));
	json_decref(page);
	return from;
}

static bool is_whole(const struct walk *walk)
{
	return !walk->err && walk->checked->is_complete;
}

/* Appends what differs from walk->stamps, and counts each object's groups. */
static void list_changes(struct walk *walk, json_t *changes, json_t *listers)
{
	json_t *from = json_object();
	uint64_t first_moves = 0;

	walk->has_moves = false;
	while (from && is_whole(walk)) {
		const char *object;
		json_t *stamp;
		json_t *page;
		uint64_t group;

		json_object_set_new(from, "list", json_true());
		walk->err = request_document(walk->ctl, "objects.inspect", from,
					     &page);
		add_page(walk->ctl, page, walk->checked);
		group = field_number(page, "group");
		walk->has_moves |= field_flag(page, "is_moving") ||
				   field_number(page, "moves") != walk->moves;
		if (first_moves == 0)
			first_moves = field_number(page, "moves");
		json_object_foreach(json_object_get(page, "stamps"), object,
				    stamp)
		{
			const struct key key = key_of(group, object);

			field_set(listers, object,
				  field_number(listers, object) + 1);
			if (!json_equal(stamp, json_object_get(walk->stamps,
							       key.text)))
				field_append(changes,
					     FIELDS("group", group, "object",
						    object, "stamp",
						    json_incref(stamp)));
		}
		from = json_incref(json_object_get(page, "next"));
		json_decref(page);
	}
	walk->moves = first_moves;
	json_decref(from);
}

/* A stamp begins with that number. */
static uint64_t live_bodies(const char *stamp)
{
	return strtoull(stamp, NULL, 10);
}

/*
 * Reads what may have come to a group since the walk was there. True: another
 * pass is needed.
 *
 * A move's source lists the object for days after, whereas only one group lists
 * an upload. A change without a gain is an expunge, or mail that has gone to a
 * group which this pass had already listed. Only while no move has run can it
 * be taken for an expunge.
 */
static bool catch_up(struct walk *walk)
{
	json_t *changes = json_array();
	json_t *listers = json_object();
	bool has_changed = false;
	json_t *change;

	list_changes(walk, changes, listers);
	FIELD_EACH (changes, change) {
		const char *object = field_string(change, "object");
		const uint64_t group = field_number(change, "group");
		const bool is_shared = field_number(listers, object) > 1;
		const uint64_t now = live_bodies(field_string(change, "stamp"));
		const uint64_t before = live_bodies(
			field_string(walk->stamps, key_of(group, object).text));

		has_changed |= is_shared;
		remember(walk, group, object, json_object_get(change, "stamp"));
		if (is_whole(walk) && now > (is_shared ? 0 : before))
			json_decref(read_object(walk, json_incref(change)));
	}
	json_decref(listers);
	json_decref(changes);
	return has_changed && walk->has_moves;
}

enum err lost_objects_each(struct ctl *ctl, absent_visit *visit, void *arg,
			   struct objects_checked *checked_r)
{
	struct walk walk = {
		.ctl = ctl,
		.visit = visit,
		.arg = arg,
		.checked = checked_r,
		.total_bytes = objects_extent(ctl).live_bytes,
		.stamps = json_object(),
	};
	json_t *from = json_object();
	bool has_moved = true;

	*checked_r = (struct objects_checked){ .is_complete = true };
	while (from && !walk.err && walk.down < DOWN_MAX)
		from = read_object(&walk, from);
	for (unsigned i = 0; i < CATCH_UPS_MAX && has_moved && is_whole(&walk);
	     i++)
		has_moved = catch_up(&walk);
	ctl_end_progress(ctl);
	if (has_moved && is_whole(&walk))
		checked_r->is_complete =
			tell("old mail keeps moving between groups; try again "
			     "when the moves have ended");
	checked_r->is_complete &= !walk.err;
	json_decref(walk.stamps);
	json_decref(from);
	return walk.err;
}

/* ---- objects verify ---- */

struct verify {
	struct ctl *ctl;
	json_t *listed;
	uint64_t affected;
};

static enum err report_message(void *arg, json_int_t group unused_arg,
			       json_t *message)
{
	struct verify *verify = arg;

	if (verify->affected++ < LISTED_MAX)
		json_array_append(verify->listed, message);
	ctl_end_progress(verify->ctl);
	if (!verify->ctl->json)
		ctl_show(message, "{text}: the object {object} is {loss}\n");
	return ERR_NONE;
}

static void print_result(const json_t *result)
{
	ctl_show(result, "checked {#bodies|body|bodies} in "
			 "{#objects|object|objects} ({size:bytes})\n");
	if (field_number(result, "lost_objects") > 0)
		ctl_show(result,
			 "{#lost_objects|object is|objects are} lost, with "
			 "{#affected|message|messages}; check objects.url and "
			 "objects.key_file, or run `murderctl repair --from "
			 "BACKUP`\n");
	if (!field_flag(result, "complete"))
		printf("the check is incomplete: some objects were not read\n");
}

enum ctl_status
ctl_run_objects_verify(struct ctl *ctl,
		       const struct ctl_invocation *line unused_arg)
{
	struct verify verify = { ctl, json_array(), 0 };
	struct objects_checked checked;
	enum err err =
		lost_objects_each(ctl, report_message, &verify, &checked);
	json_t *result =
		FIELDS("complete", checked.is_complete, "objects",
		       checked.objects, "bodies", checked.bodies, "bytes",
		       checked.bytes, "lost_objects", checked.lost_objects,
		       "lost_bodies", checked.lost_bodies, "affected",
		       verify.affected, "messages", verify.listed);

	if (!err && ctl->json)
		ctl_print_json(result);
	else if (!err)
		print_result(result);
	json_decref(result);
	return checked.is_complete && checked.lost_objects == 0 ? CTL_DONE
								: CTL_NOT_DONE;
}
