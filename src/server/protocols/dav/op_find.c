/*
 * From the place of a request to a mailbox, its group and the user's rights.
 */
#include "base/fault.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/migration/backends.h"
#include "cluster/mailgroup/resource/resource_kept.h"
#include "node/settings/user_names.h"
#include "server/protocols/dav/sharing/published.h"
#include "server/protocols/dav/op.h"
#include "server/mail/mailbox/mail_find.h"

#define SAME_RIGHT(dav, mail) ((unsigned)DAV_RIGHT_##dav == RIGHT_##mail)

_Static_assert(SAME_RIGHT(LOOKUP, LOOKUP) && SAME_RIGHT(READ, READ) &&
		       SAME_RIGHT(WRITE, WRITE) && SAME_RIGHT(INSERT, INSERT) &&
		       SAME_RIGHT(DESTROY, DELETE_MAILBOX) &&
		       SAME_RIGHT(DELETE, DELETE_MESSAGE) &&
		       SAME_RIGHT(ADMIN, ADMIN),
	       "the core's rights are the directory's");
_Static_assert(DAV_NAME_MAX == RESOURCE_NAME_MAX &&
		       VOBJECT_UID_MAX == RESOURCE_UID_MAX,
	       "a record takes every name and UID");

struct access dav_op_access(const struct dav_op *op, struct store_txn *txn)
{
	return (struct access){ txn,
				op->caller->admin ? op->found.owner
						  : op->caller->user,
				user_names_default_domain(op->node->settings) };
}

struct slice dav_mailbox_name(struct dav_op *op, struct slice owner,
			      enum dav_kind kind, struct slice name)
{
	struct buf internal = { 0 };

	if (dav_is_inbox(&(struct dav_place){ kind, owner, name }))
		name = SLICE_NONE;
	collection_add_mailbox(owner,
			       kind == DAV_CALENDAR ? NAMES_CALENDAR
						    : NAMES_ADDRESSBOOK,
			       name, &internal);
	name = arena_take(op->arena, &internal);
	return name;
}

/* The kinds of a list such as "VEVENT,VTODO". */
uint8_t dav_kinds_of(struct store_txn *txn, uint64_t mailbox)
{
	struct slice list;
	unsigned kinds = 1u << VOBJECT_CARD;

	if (!annotation_find(txn, mailbox, ANNOTATION_SHARED,
			     SLICE_LIT(DAV_COMPONENTS), &list))
		return UINT8_MAX;
	while (list.len > 0)
		kinds |= 1u << vobject_kind_of(slice_cut(&list, ','));
	return (uint8_t)kinds;
}

static bool inbox_allows(enum dav_ask_kind kind)
{
	return kind == DAV_ASK_COLLECTION || kind == DAV_ASK_QUOTA ||
	       kind == DAV_ASK_GET || kind == DAV_ASK_LIST ||
	       kind == DAV_ASK_CHANGES || kind == DAV_ASK_DELETE ||
	       kind == DAV_ASK_SET_PROPERTIES;
}

enum err dav_find_owner(struct dav_op *op, struct store_txn *txn,
			const struct dav_place *place,
			struct dav_found *found_r)
{
	const struct dav_caller *caller = op->caller;
	struct directory_backend backend;
	struct directory_user owner;
	struct slice name = user_names_current(op->node->settings, txn,
					       place->owner, op->arena);
	bool known = user_names_resolve(op->node->settings, txn, name, &owner);
	struct permit permit =
		known ? permit_for_account(txn, &op->actor, owner.name)
		      : (struct permit){ 0 };
	bool is_own =
		known ? permit_allows(&permit, ACTION_OWN_COLLECTIONS)
		      : !caller->admin && slice_eq(place->owner, caller->user);

	/* The answer must not show whether the owner exists. */
	if (!is_own && !caller->admin && op->ask->kind == DAV_ASK_CREATE)
		return ERR_DENIED;
	if (!known || directory_user_home(txn, owner.name, &backend) !=
			      DIRECTORY_HOME_LOCAL)
		return is_own ? dav_op_refuse(op, ERR_CANNOT, DAV_REFUSED_NONE,
					      "This user's data is on another "
					      "server, not in this cluster.")
			      : ERR_NOTFOUND;
	if (dav_is_inbox(place) && !(is_own && place == &op->ask->place &&
				     inbox_allows(op->ask->kind)))
		return is_own ? ERR_DENIED : ERR_NOTFOUND;
	*found_r = (struct dav_found){
		.owner = arena_slice(op->arena, owner.name),
		.owner_id = owner.id,
		.is_own = is_own,
		.name = dav_mailbox_name(op, owner.name, place->kind,
					 place->name),
		.group = owner.group,
		.permit = permit,
	};
	return ERR_NONE;
}

/*
 * Sets a sharee's sync tokens apart. A client whose token has the offset 0 or 1
 * may hold the details of private events, and must read the calendar again.
 */
#define SHAREE_TOKEN_OFFSET 2

/* A cluster that is restored from a backup gives out the same ids again. */
static uint64_t incarnation_of(const struct node *node,
			       const struct directory_mailbox *mailbox)
{
	struct buf all = { 0 };
	uint64_t incarnation;

	buf_add_str(&all, node->identity.cluster);
	pack_u64(&all, mailbox->id);
	pack_u32(&all, MUTANT("token_of_group") ? mailbox->group
						: mailbox->uidvalidity);
	incarnation = xxh3(buf_slice(&all));
	buf_fini(&all);
	return incarnation;
}

void dav_found_take(const struct dav_op *op, struct store_txn *txn,
		    const struct directory_mailbox *mailbox,
		    struct dav_found *found)
{
	const struct published_reader *reader = op->caller->reader;

	found->group = mailbox->group;
	found->target = mail_target(op->node->settings, txn, mailbox);
	found->view = dav_view_of(op, mailbox->root);
	found->incarnation = incarnation_of(op->node, mailbox) +
			     (found->view.user != 0 ? SHAREE_TOKEN_OFFSET : 0);
	found->permit =
		reader ? permit_by_link(txn, mailbox->id, &reader->hash)
		       : permit_for_collection(txn, &op->actor, mailbox);
}

enum err dav_found_needs(struct dav_found *found, enum action action)
{
	enum err err = permit_needs(&found->permit, action);

	found->is_permitted = !err;
	return err;
}

static enum err find_mailbox(struct dav_op *op, struct store_txn *txn,
			     enum action action, struct dav_found *found)
{
	struct directory_mailbox mailbox;

	if (!directory_mailbox_find(txn, found->name, &mailbox) ||
	    !directory_is_live(&mailbox))
		return ERR_NOTFOUND;
	dav_found_take(op, txn, &mailbox, found);
	return dav_found_needs(found, action);
}

enum err dav_find(struct dav_op *op, struct store_txn *txn,
		  const struct dav_place *place, enum action action,
		  struct dav_found *found_r)
{
	enum err err = dav_find_owner(op, txn, place, found_r);

	return err ? err : find_mailbox(op, txn, action, found_r);
}

bool dav_keeps_deleted(const struct dav_op *op)
{
	return op->node->settings->keep_deleted_ms > 0 &&
	       !dav_is_inbox(&op->ask->place);
}

enum err dav_op_find(struct dav_op *op, struct store_txn *txn,
		     enum action action)
{
	enum err err;

	if (op->ask->place.name.len == 0)
		return op->found.is_own ? ERR_DENIED : ERR_NOTFOUND;
	err = find_mailbox(op, txn, action, &op->found);
	if (err || !op->ask->deleted)
		return err;
	op->found.target.mailbox = mailgroup_kept_id(op->found.target.mailbox);
	return op->found.is_own ? ERR_NONE : ERR_DENIED;
}
