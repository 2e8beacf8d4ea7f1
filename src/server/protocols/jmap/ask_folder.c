/*
 * The port's requests about the directory's mailboxes: ACCOUNTS and FOLDER.
 */
#include <inttypes.h>
#include <stdlib.h>

#include "base/compare.h"
#include "base/fault.h"
#include "cluster/access/access.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "jmap/ids.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"
#include "raft/apply/meta.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/protocols/jmap/request.h"

/* ---- ACCOUNTS ---- */

static void add_account(struct jmap_link *link, struct store_txn *txn,
			struct slice name)
{
	struct arena *arena = &link->accounts.arena;
	struct jmap_account account = { .root = 0 };
	struct directory_mailbox mailbox;
	struct buf text = { 0 };
	struct permit permit;

	if (!directory_mailbox_find(txn, name, &mailbox) ||
	    !directory_is_served(&mailbox))
		return;
	permit = permit_for_mailbox(txn, &link->access.user.actor, &mailbox);
	if (permit_allows(&permit, ACTION_LIST) &&
	    namespace_to_client(&link->access.user.ns, names_root(name),
				&text)) {
		if (names_is_personal(name)) {
			buf_clear(&text);
			(void)names_add_owner(name, &text);
		}
		account.root = mailbox.root;
		account.name = arena_slice(arena, buf_slice(&text));
		account.internal = arena_slice(arena, names_root(name));
		account.is_own = mailbox.root == link->access.user.id;
		account.is_read_only =
			!permit_allows(&permit, ACTION_CHANGE_ANYTHING);
		account.may_create_top =
			account.is_own ||
			(names_is_inbox(name) &&
			 permit_allows(&permit, ACTION_CREATE_BELOW));
		buf_add(&link->accounts.list, &account, sizeof(account));
	}
	buf_fini(&text);
}

static bool add_share(void *link, const struct access *access,
		      struct slice name)
{
	add_account(link, access->txn, name);
	return true;
}

/* What others share with the user, in any spelling, or with its groups. */
static void add_shared(struct jmap_link *link, struct store_txn *txn)
{
	const struct access access = {
		txn, buf_slice(&link->access.user.name),
		user_names_default_domain(link->access.loop->node->settings)
	};

	mail_find_shares(link->access.loop->node, &access,
			 &link->accounts.arena, add_share, link);
}

static void list_accounts(struct jmap_link *link, struct store_txn *txn)
{
	struct buf *list = &link->accounts.list;
	struct jmap_account *all;
	struct buf inbox = { 0 };
	size_t own, count, kept = 0;

	arena_clear(&link->accounts.arena);
	buf_clear(list);
	names_add_inbox(buf_slice(&link->access.user.name), &inbox);
	add_account(link, txn, buf_slice(&inbox));
	buf_fini(&inbox);
	own = list->len / sizeof(*all);
	add_shared(link, txn);
	all = (struct jmap_account *)(void *)list->data;
	count = list->len / sizeof(*all);
	if (count > own)
		qsort(all + own, count - own, sizeof(*all), compare_u64);
	for (size_t i = 0; i < count; i++) {
		if (kept == 0 || all[kept - 1].root != all[i].root)
			all[kept++] = all[i];
		all[kept - 1].is_read_only &= all[i].is_read_only;
		all[kept - 1].may_create_top |= all[i].may_create_top;
	}
	list->len = kept * sizeof(*all);
}

enum err jmap_port_accounts(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask_accounts *ask = &request->ask->accounts;
	struct jmap_link *link = request->link;
	struct meta meta;

	meta_get(txn, &meta);
	if (link->accounts.index != meta.applied_index ||
	    link->accounts.user != request->context.user_id)
		list_accounts(link, txn);
	link->accounts.index = store_txn_error(txn) ? 0 : meta.applied_index;
	link->accounts.user = request->context.user_id;
	ask->count = link->accounts.list.len / sizeof(*ask->list);
	ask->list =
		arena_zalloc(ask->arena, ask->count + 1, sizeof(*ask->list));
	for (size_t i = 0; i < ask->count; i++) {
		struct jmap_account *account = &ask->list[i];

		memcpy(account, link->accounts.list.data + i * sizeof(*account),
		       sizeof(*account));
		account->name = arena_slice(ask->arena, account->name);
		account->internal = arena_slice(ask->arena, account->internal);
	}
	return ERR_NONE;
}

/* ---- FOLDER ---- */

enum {
	BEGIN,
	PERMIT,
	CHANGE,
	REPORT,
	SEAL,
	SEALED,
	DELETED
};

static uint8_t use_of(enum jmap_role role)
{
	return (uint8_t)(1u << role >> JMAP_ROLE_ALL);
}

static enum err encode_order(struct flow *flow,
			     const struct jmap_ask_folder *ask)
{
	struct jmap_request *request = flow->owner;

	return jmap_encode_annotation(
		flow, ask->id, SLICE_LIT(EMAILS_SORT_ORDER),
		ask->sort_order == 0
			? SLICE_NONE
			: slice_str(arena_printf(&request->scratch, "%" PRIu32,
						 ask->sort_order)));
}

static enum err encode_role(struct flow *flow,
			    const struct jmap_ask_folder *ask)
{
	const struct jmap_request *request = flow->owner;
	const struct directory_annotate command = {
		.mailbox = ask->id,
		.user = request->context.user,
		.user_id = request->context.user_id,
		.sets_use = true,
		.special_use = use_of(ask->role)
	};

	return directory_annotate_encode(&command, flow_command(flow));
}

/* Tests let another client change the folders meanwhile. */
static struct flow_next begin(struct flow *flow)
{
	uint64_t ms = TUNED(jmap_folder_delay_ms, 0);

	return ms ? flow_delay(flow, ms, PERMIT) : flow_go(flow, PERMIT);
}

static enum err permit_folder(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find_id(txn, request->ask->folder.id, &mailbox))
		return ERR_NOTFOUND;
	request->permit = permit_for_mailbox(
		txn, &request->link->access.user.actor, &mailbox);
	return ERR_NONE;
}

/* For the commands that no operation of IMAP proposes. */
static struct flow_next find_permit(struct flow *flow)
{
	const struct jmap_request *request = flow->owner;
	const struct jmap_ask_folder *ask = &request->ask->folder;

	if (ask->action == JMAP_FOLDER_SET_ROLE ||
	    ask->action == JMAP_FOLDER_SET_ORDER ||
	    (ask->action == JMAP_FOLDER_DELETE && ask->keeps_mail))
		return flow_read_directory(flow, permit_folder, CHANGE);
	return flow_go(flow, CHANGE);
}

static struct flow_next change(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	const struct jmap_ask_folder *ask = &request->ask->folder;

	switch (ask->action) {
	case JMAP_FOLDER_CREATE:
		request->imap.create.name = ask->path;
		request->imap.create.special_use = use_of(ask->role);
		request->imap.create.parent = ask->parent;
		return jmap_await_imap(flow, IMAP_ASK_CREATE, REPORT);
	case JMAP_FOLDER_RENAME:
		request->imap.head.by_id = ask->id;
		request->imap.rename.from = ask->path;
		request->imap.rename.to = ask->to;
		request->imap.rename.parent = ask->parent;
		return jmap_await_imap(flow, IMAP_ASK_RENAME, REPORT);
	case JMAP_FOLDER_DELETE:
		request->imap.head.by_id = ask->id;
		request->imap.remove.name = ask->path;
		request->imap.remove.was_empty = ask->keeps_mail;
		return jmap_await_imap(flow, IMAP_ASK_DELETE,
				       ask->keeps_mail ? SEAL : REPORT);
	case JMAP_FOLDER_SUBSCRIBE:
	case JMAP_FOLDER_UNSUBSCRIBE:
		request->imap.subscribe.name = ask->path;
		request->imap.subscribe.subscribe =
			ask->action == JMAP_FOLDER_SUBSCRIBE;
		return jmap_await_imap(flow, IMAP_ASK_SUBSCRIBE, REPORT);
	case JMAP_FOLDER_SET_ROLE:
		return jmap_propose(flow, &request->permit, ACTION_ACT_AS_OWNER,
				    0, DIRECTORY_ANNOTATE,
				    encode_role(flow, ask), REPORT);
	case JMAP_FOLDER_SET_ORDER:
		break;
	}
	return jmap_propose(flow, &request->permit, ACTION_LIST, 0,
			    DIRECTORY_ANNOTATE, encode_order(flow, ask),
			    REPORT);
}

static struct flow_next report(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct jmap_ask_folder *ask = &request->ask->folder;

	return flow_end(
		flow,
		ask->action != JMAP_FOLDER_CREATE ||
				jmap_number_of(JMAP_MAILBOX_LETTER,
					       request->imap.create.mailbox_id,
					       &ask->id)
			? ERR_NONE
			: ERR_IO);
}

/*
 * The directory cannot see whether a folder is still empty. So its group is
 * asked afterwards, in the step from which the folder takes no more mail.
 */
static struct flow_next seal(struct flow *flow)
{
	const struct jmap_request *request = flow->owner;
	const struct imap_ask_delete *deleted = &request->imap.remove;
	const struct mailgroup_emails_step command = {
		.action = EMAILS_SEAL,
		.anchor = deleted->mailbox_id,
	};

	CRASH_POINT("jmap_folder_deleted");
	if (deleted->kept.intent == 0)
		return flow_end(flow, ERR_NONE);
	return jmap_propose(
		flow, &request->permit, ACTION_DELETE, deleted->kept.group,
		MAILGROUP_EMAILS_STEP,
		mailgroup_emails_step_encode(&command, flow_command(flow)),
		SEALED);
}

/* The intent may have undeleted it, and moved its mail, before the seal. */
static enum err find_successor(struct flow *flow, struct store_txn *txn)
{
	struct jmap_request *request = flow->owner;
	struct directory_mailbox mailbox;

	request->ask->folder.is_back = directory_mailbox_find(
		txn, request->imap.remove.kept.name, &mailbox);
	return ERR_NONE;
}

/* Unless it is known to have been empty, its intent brings it back. */
static struct flow_next sealed(struct flow *flow)
{
	struct jmap_request *request = flow->owner;
	struct mailgroup_more_result result;

	if (!flow->err && !mailgroup_more_result(flow_result(flow), &result) &&
	    !result.more)
		return flow_read_directory(flow, find_successor, DELETED);
	request->ask->folder.is_back = true;
	return flow_go(flow, DELETED);
}

/* The folder that the client has named is gone in any case. */
static struct flow_next report_deleted(struct flow *flow)
{
	flow->unknown = ERR_NONE;
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[BEGIN] = { "begin", begin, THEN(PERMIT) },
	[PERMIT] = { "find the permit", find_permit, THEN(CHANGE) },
	[CHANGE] = { "change the folder", change, THEN(REPORT, SEAL) },
	[SEAL] = { "seal it", seal, THEN(SEALED) },
	[SEALED] = { "look for late mail", sealed, THEN(DELETED),
		     TAKES_ERRORS },
	[DELETED] = { "report the deletion", report_deleted, THEN_END,
		      TAKES_ERRORS },
	[REPORT] = { "report it", report, THEN_END },
};

const struct flow_table jmap_port_folder = FLOW_TABLE("Mailbox/set", steps);
