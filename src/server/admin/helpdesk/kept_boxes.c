/*
 * Chooses the mailboxes of `unexpunge` in the directory (kept_boxes.h).
 */
#include "server/admin/helpdesk/kept_boxes.h"

#include <stdlib.h>

#include "cluster/directory/accounts/legal_hold.h"
#include "cluster/directory/mailboxes/domain_overlap.h"
#include "cluster/directory/xref.h"
#include "server/admin/admin_list.h"
#include "server/admin/mailboxes/admin_folder.h"
#include "server/mail/expiry/expire_rules.h"
#include "server/admin/helpdesk/selection.h"
#include "server/mail/mailbox/mail_find.h"

/* A time by which every rule of expiry has taken effect, in the year 2286. */
#define FAR_FUTURE_MS UINT64_C(10000000000000)

struct reading {
	struct kept_boxes *boxes;
	const struct settings *settings;
	struct store_txn *txn;
	struct expire_rules rules;
	struct selection selection;
};

static uint64_t expires_in_ms(struct reading *r,
			      const struct directory_mailbox *mailbox)
{
	int64_t cutoff_s =
		expire_rules_cutoff_s(&r->rules, mailbox, FAR_FUTURE_MS);

	return cutoff_s > 0 ? FAR_FUTURE_MS - (uint64_t)cutoff_s * 1000 : 0;
}

/* False: the pattern does not select it. */
static bool name_for_all(struct reading *r,
			 const struct directory_mailbox *mailbox,
			 struct kept_box *box)
{
	struct selected *selected =
		selection_take(&r->selection, r->settings, r->txn, mailbox);

	if (!selected)
		return false;
	box->user = arena_slice(&r->boxes->arena, selected->user);
	box->folder = arena_slice(&r->boxes->arena, selected->folder);
	selected_free(&selected);
	return true;
}

/* No quota applies if the administrator wants this mail back. */
static void add_box(struct reading *r, const struct directory_mailbox *mailbox,
		    uint64_t deleted)
{
	struct kept_boxes *boxes = r->boxes;
	struct kept_box box = {
		.group = mailbox->group,
		.target = { .mailbox = mailbox->id, .root = mailbox->root },
		.deleted = deleted,
		.is_on_hold = legal_hold_is_on(r->txn, mailbox->root),
	};

	if (mailbox->group == 0 ||
	    (boxes->found && !name_for_all(r, mailbox, &box)))
		return;
	if (boxes->owner.len > 0 &&
	    (!names_is_owner(mailbox->name, boxes->owner) ||
	     !directory_is_served(mailbox)))
		return;
	if (!deleted &&
	    (boxes->owner.len > 0 || admin_within(boxes->call).len > 0))
		box.target = mail_target(r->settings, r->txn, mailbox);
	if (!deleted)
		box.expires_in_ms = expires_in_ms(r, mailbox);
	box.name = arena_slice(&boxes->arena, mailbox->name);
	buf_add(&boxes->boxes, &box, sizeof(box));
}

static void add_named(struct reading *r, struct slice name)
{
	struct directory_mailbox mailbox;

	if (directory_mailbox_find(r->txn, name, &mailbox))
		add_box(r, &mailbox, 0);
}

static void add_tree(struct reading *r, struct slice user)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf name = { 0 };

	names_add_inbox(user, &name);
	add_named(r, buf_slice(&name));
	buf_add_octet(&name, '.');
	directory_mailbox_walk(&walk, r->txn, buf_slice(&name), SLICE_NONE);
	while (directory_subtree_next(&walk, &mailbox))
		if (!names_is_collection(mailbox.name))
			add_box(r, &mailbox, 0);
	directory_walk_end(&walk);
	buf_fini(&name);
}

static void add_deleted(struct reading *r)
{
	struct intent_search search = { .txn = r->txn, .all = true };
	struct directory_intent intent;

	while (intent_search_next(&search, &intent)) {
		struct directory_mailbox mailbox = {
			.name = intent.name,
			.group = intent.group,
			.root = legal_hold_keeper(r->txn, &intent),
			.special_use = intent.special_use,
			.is_collection = names_is_collection(intent.name),
		};

		while (directory_intent_keeps(&intent, 0) &&
		       directory_intent_next_id(&intent, &mailbox.id))
			if (kept_search_has(r->boxes->found, mailbox.id))
				add_box(r, &mailbox, intent.id);
	}
}

static int compare_names(const void *left, const void *right)
{
	const struct kept_box *a = left;
	const struct kept_box *b = right;

	return slice_cmp(a->name, b->name);
}

static void add_found(struct reading *r)
{
	struct kept_boxes *boxes = r->boxes;
	const uint64_t *ids = (const void *)boxes->found->ids.data;
	size_t count = boxes->found->ids.len / sizeof(*ids);
	struct directory_mailbox mailbox;
	bool lacks_some = false;

	for (size_t i = 0; i < count; i++) {
		if (directory_mailbox_find_id(r->txn, ids[i], &mailbox))
			add_box(r, &mailbox, 0);
		else
			lacks_some = true;
	}
	if (lacks_some)
		add_deleted(r);
	if (kept_boxes_count(boxes) > 0)
		qsort(boxes->boxes.data, kept_boxes_count(boxes),
		      sizeof(struct kept_box), compare_names);
}

void kept_boxes_read(struct kept_boxes *boxes, struct store_txn *directory)
{
	const struct admin_call *call = boxes->call;
	struct slice name = admin_text_or_none(call, "name");
	struct reading r = {
		.boxes = boxes,
		.settings = call->node->settings,
		.txn = directory,
		.selection = { .caller = &call->caller,
			       .all = true,
			       .mailbox = admin_text_or_none(call, "mailbox") },
	};

	expire_rules_init(&r.rules, call->node, false, directory,
			  &boxes->arena);
	if (boxes->found)
		add_found(&r);
	else if (name.len > 0)
		add_named(&r, name);
	else
		add_tree(&r, admin_text_or_none(call, "user"));
	boxes->excluded = r.selection.excluded;
	selection_fini(&r.selection);
}

json_t *kept_box_json(const struct kept_boxes *boxes,
		      const struct kept_box *box)
{
	json_t *item = json_pack("{s:o}", "name", admin_string(box->name));

	if (box->user.len > 0) {
		json_object_set_new(item, "user", admin_string(box->user));
		json_object_set_new(item, "folder", admin_string(box->folder));
	}
	admin_folder_set_title(boxes->call->node->settings, box->name, item);
	(void)admin_folder_describe(boxes->call, box->name, item);
	return item;
}

void kept_boxes_fini(struct kept_boxes *boxes)
{
	arena_fini(&boxes->arena);
	buf_fini(&boxes->boxes);
}
