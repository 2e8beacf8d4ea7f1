/*
 * The walk of lost_objects.h, and `murderctl objects verify`.
 */
#include "cmd/backup/restore/lost_objects.h"

#include "cmd/ctl_command.h"

#define DOWN_MAX 2      /* objects in a row; then the store is down */
#define LISTED_MAX 1000 /* messages in the JSON result */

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

	if (!admin_client_request(&ctl->client, "objects.status",
				  FIELDS("partial", "yes")) &&
	    !request_answer(ctl, &answer)) {
		const json_t *result = json_object_get(answer, "result");

		extent.live_bytes = field_number(result, "live_bytes");
		extent.is_partial = field_number(result, "skipped") > 0;
	}
	json_decref(answer);
	return extent;
}

enum err lost_objects_each(struct ctl *ctl, absent_visit *visit, void *arg,
			   struct objects_checked *checked_r)
{
	const uint64_t total_bytes = objects_extent(ctl).live_bytes;
	json_t *from = json_object();
	unsigned down = 0;
	enum err err = ERR_NONE;

	*checked_r = (struct objects_checked){ .is_complete = true };
	while (from && !err && down < DOWN_MAX) {
		json_t *message;
		json_t *page;

		ctl_draw_progress(ctl, checked_r->bytes, total_bytes,
				  "reading objects");
		err = request_document(ctl, "objects.inspect", from, &page);
		add_page(ctl, page, checked_r);
		down = field_flag(page, "down") ? down + 1 : 0;
		FIELD_EACH (json_object_get(page, "messages"), message)
			if (!err)
				err = visit(
					arg,
					(json_int_t)field_number(page, "group"),
					message);
		from = json_incref(json_object_get(page, "next"));
		json_decref(page);
	}
	ctl_end_progress(ctl);
	checked_r->is_complete &= !err;
	json_decref(from);
	return err;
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
