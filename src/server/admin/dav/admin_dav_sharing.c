/*
 * `murderctl calendar delegates`, `publish` and `unpublish`, and the request
 * with which the account page leaves a share.
 */
#include "cluster/access/collections.h"
#include "server/admin/admin_preview.h"
#include "server/admin/dav/admin_dav.h"

/* ---- delegates ---- */

static json_t *describe(const struct dav_ace *aces, size_t count)
{
	json_t *all = json_array();

	for (size_t i = 0; i < count; i++)
		field_append(all,
			     FIELDS("name", aces[i].identifier, "access",
				    aces[i].rights & DAV_RIGHT_WRITE ? "write"
								     : "read"));
	return all;
}

static void report_delegates(struct admin_call *call)
{
	const struct admin_dav *dav = call->state;
	const struct dav_ask_delegates *ask = (const void *)dav->ask;

	if (!admin_dav_failed(call, dav->ask))
		admin_ok(call,
			 FIELDS("delegates",
				describe(ask->delegates, ask->delegate_count),
				"acts_for",
				describe(ask->owners, ask->owner_count)));
}

void admin_calendar_delegates(struct admin_call *call)
{
	if (!admin_dav_begin(call, sizeof(struct admin_dav),
			     "list the delegates for", false))
		return;
	admin_dav_ask(call, DAV_ASK_DELEGATES,
		      sizeof(struct dav_ask_delegates));
	admin_dav_run(call, report_delegates);
}

/* ---- links ---- */

static void report_link(struct admin_call *call)
{
	const struct admin_dav *dav = call->state;
	const struct dav_ask_publish *ask = (const void *)dav->ask;

	if (!admin_dav_failed(call, dav->ask))
		admin_ok(call, FIELDS("path", ask->path));
}

static void describe_link(struct admin_call *call,
			  const struct directory_mailbox *mailbox)
{
	const struct admin_dav *dav = call->state;
	bool has_link = calendar_has_link(call->txn, mailbox->id);

	admin_would(call, has_link ? ADMIN_FINAL : ADMIN_REVERSIBLE,
		    "%s the calendar \"%.*s\" of %.*s", dav->verb,
		    SLICE_FMT(dav->place.name), SLICE_FMT(dav->place.owner));
	if (has_link)
		admin_preview_note(call, "its present link stops working");
}

static void publish(struct admin_call *call, bool revokes)
{
	struct dav_ask_publish *ask;

	if (!admin_dav_begin(call, sizeof(struct admin_dav),
			     revokes ? "unpublish" : "publish", true))
		return;
	if (admin_is_preview(call)) {
		admin_dav_preview(call, describe_link);
		return;
	}
	ask = admin_dav_ask(call, DAV_ASK_PUBLISH, sizeof(*ask));
	ask->revokes = revokes;
	admin_dav_run(call, revokes ? admin_dav_finish : report_link);
}

void admin_calendar_publish(struct admin_call *call)
{
	publish(call, false);
}

void admin_calendar_unpublish(struct admin_call *call)
{
	publish(call, true);
}

/* ---- leaving the collection "name" of "owner" ---- */

void admin_dav_leave(struct admin_call *call)
{
	bool returns = admin_filled(call, "returns");
	struct admin_dav *dav = admin_dav_begin(
		call, sizeof(*dav), returns ? "show" : "leave", true);
	struct dav_ask_leave *ask;

	if (!dav)
		return;
	dav->place.owner = admin_text_or_none(call, "owner");
	ask = admin_dav_ask(call, DAV_ASK_LEAVE, sizeof(*ask));
	ask->returns = returns;
	admin_dav_run(call, admin_dav_finish);
}
