/*
 * LMTP's RCPT: may this address receive, and where?
 *
 * One read index serves a whole transaction: once a recipient was accepted, the
 * local directory has everything that was acknowledged before MAIL FROM.
 * Further users are accepted from it at once; any other answer gets a new read
 * index.
 *
 * A recipient on a foreign backend goes to forward.h instead. An alias is
 * answered with its members, and so is an address that only LDAP or PAM knows.
 *
 * A bounce is a result of the lookup, and counts only if no step has failed.
 * Every error defers the mail, as does an INBOX in quarantine.
 */
#include "base/mem.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/people.h"
#include "imap/utf7.h"
#include "node/core/account_bounds.h"
#include "node/core/node.h"
#include "node/flow/flow_directory.h"
#include "server/protocols/lmtp/alias_retry.h"
#include "server/protocols/lmtp/contacts.h"
#include "server/protocols/lmtp/forward.h"
#include "server/protocols/lmtp/op_deliver.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/accounts/login/login_address.h"
#include "server/accounts/login/login_recipient.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/accounts/recipient/alias_expand.h"
#include "server/accounts/recipient/doubt.h"
#include "server/accounts/recipient/recipient.h"
#include "server/accounts/recipient/restore_guard.h"
#include "server/accounts/recipient/senders.h"
#include "server/core/settings/majority.h"
#include "server/mail/sieve/sieve_service.h"
#include "node/settings/special_use.h"
#include "node/settings/user_names.h"

#define TOO_MANY_MEMBERS "451 4.5.3 the alias has too many members"
#define LIST_TOO_LARGE \
	"451 4.5.3 the list has too many members (LIST_MEMBERS_MAX)"
#define INCLUDES_LIST "451 4.3.5 the alias includes a list"
#define TOO_MUCH_KEPT "452 4.3.1 the domain keeps too much expunged mail"
#define GUARDED "451 4.3.2 " MOVE_GUARD_WHY
#define OUTVOTED "451 4.3.5 " MAJORITY_DIFFERS

struct recipient_op {
	struct lmtp_link *link;
	struct lmtp_ask_recipient *ask;
	struct flow flow;
	enum bounce bounce;
	bool forwarded;          /* the forwarder answers the request */
	bool needs_outside;      /* LDAP and PAM must be asked first */
	bool asked_outside;      /* LDAP and PAM do not know the address */
	bool asks_literal;       /* for the address in its alias domain */
	struct slice unrecorded; /* their user, who is on the default backend */
	struct recipient list; /* a worker must expand it, if `alias` is set */

	/* their answer, borrowed during TAKE_OUTSIDE */
	struct slice users;
	struct slice contacts;
	struct slice detail;
};

static enum err refuse(struct recipient_op *op, enum bounce bounce)
{
	op->bounce = bounce;
	return ERR_NONE;
}

/* With the majority's settings, another than `name` may get the mail. */
static bool is_outvoted(const struct recipient_op *op, struct store_txn *txn,
			struct slice name)
{
	const struct node *node = op->flow.node;
	unsigned effects =
		op->ask->is_member
			? 0
			: login_address_depends_on(txn, op->ask->address, name);

	return effects != 0 &&
	       !majority_agrees(node, node->settings, NULL, effects, txn);
}

/* ---- the folder ---- */

/* One of the user's own folders; a sender cannot reach any other. */
static bool find_folder(const struct namespace_view *view,
			struct store_txn *txn, const char *prefix,
			struct slice detail, struct arena *arena,
			struct directory_mailbox *mailbox_r)
{
	struct buf folder = { 0 };
	bool found;

	if (*prefix)
		buf_printf(&folder, "%s%c", prefix, view->separator);
	buf_add_slice(&folder, detail);
	found = !mail_find(view, txn, buf_slice(&folder), arena, mailbox_r) &&
		names_is_owner(mailbox_r->name, view->user);
	buf_fini(&folder);
	return found;
}

/* As clients see it; else below INBOX, for clients that show folders there. */
static bool find_shown(const struct settings *settings, struct store_txn *txn,
		       struct slice user, struct slice detail,
		       struct arena *arena, struct directory_mailbox *mailbox_r)
{
	struct namespace_view view;

	user_names_view(settings, user, &view);
	if (find_folder(&view, txn, "", detail, arena, mailbox_r))
		return true;
	view.alternate = false;
	if (find_folder(&view, txn, "INBOX", detail, arena, mailbox_r))
		return true;
	/* Addresses in the stored form, `+Lists.Debian`, are in use too. */
	view.separator = '.';
	return find_folder(&view, txn, "INBOX", detail, arena, mailbox_r);
}

static bool takes_detail(const struct settings *settings, struct store_txn *txn,
			 const struct directory_mailbox *mailbox)
{
	const struct actor sender = actor_stranger(user_names_site(settings));
	struct permit permit;

	if (settings->detail != SETTINGS_DETAIL_FOLDER)
		return settings->detail == SETTINGS_DETAIL_ACL &&
		       recipient_may_post(settings, txn, mailbox);
	permit = permit_for_detail(
		txn, &sender, mailbox,
		special_use_along_path(settings, txn, mailbox->name));
	return permit_allows(&permit, ACTION_POST);
}

/* The folder that the detail names, in UTF-8 or modified UTF-7; else INBOX. */
static bool find_mailbox(const struct settings *settings, struct store_txn *txn,
			 struct slice user, struct slice detail,
			 struct arena *arena,
			 struct directory_mailbox *mailbox_r)
{
	struct buf name = { 0 };
	bool found = detail.len > 0 &&
		     find_shown(settings, txn, user, detail, arena, mailbox_r);

	if (!found && slice_has(detail, '&') &&
	    imap_utf7_decode(detail, &name) == ERR_NONE)
		found = find_shown(settings, txn, user, buf_slice(&name), arena,
				   mailbox_r);
	buf_clear(&name);
	names_add_inbox(user, &name);
	if (!found || !takes_detail(settings, txn, mailbox_r))
		found = directory_mailbox_find(
			txn, arena_slice(arena, buf_slice(&name)), mailbox_r);
	buf_fini(&name);
	return found;
}

/* The recipient may be within the quota, so this must never bounce. */
static bool keeps_too_much(const struct recipient_op *op, struct store_txn *txn,
			   const struct directory_mailbox *mailbox)
{
	return domain_has_excess(op->flow.node->settings, txn,
				 names_domain(mailbox->name),
				 DOMAIN_EXCESS_KEPT_DELIVERY);
}

/* ---- shared folders ---- */

static enum err make_shared_target(const struct recipient_op *op,
				   struct store_txn *txn,
				   const struct directory_mailbox *mailbox,
				   struct deliver_target *target_r)
{
	if (!directory_is_served(mailbox))
		return ERR_UNAVAILABLE;
	if (keeps_too_much(op, txn, mailbox))
		return ERR_FULL;
	*target_r = (struct deliver_target){
		.to = mail_delivery_target(op->flow.node->settings, txn,
					   mailbox),
		.group = mailbox->group,
	};
	return ERR_NONE;
}

/* As in Cyrus, a folder takes mail if anyone has the right to post. */
static enum err find_shared_target(struct recipient_op *op,
				   struct store_txn *txn)
{
	struct lmtp_ask_recipient *ask = op->ask;
	struct directory_mailbox mailbox;

	if (!recipient_find_shared(op->link->loop->node->settings, txn,
				   ask->address, ask->ask.arena, &mailbox) ||
	    mailbox.group == 0 ||
	    !recipient_may_post(op->flow.node->settings, txn, &mailbox))
		return ERR_NOTFOUND;
	ask->target = ARENA_NEW(ask->ask.arena, struct deliver_target);
	return make_shared_target(op, txn, &mailbox, ask->target);
}

/* ---- aliases ---- */

/* The member's name with the detail, unless that is the name of another. */
static struct slice member_address(struct recipient_op *op,
				   struct store_txn *txn, struct slice member,
				   struct slice detail)
{
	const struct settings *settings = op->link->loop->node->settings;
	struct buf address = { 0 };
	struct directory_user user;
	struct slice local;
	struct slice domain;

	names_split_user(member, &local, &domain);
	buf_add_slice(&address, local);
	buf_add_octet(&address, (uint8_t)settings->detail_separator);
	buf_add_slice(&address, detail);
	buf_add_slice(&address, slice_from(member, local.len));
	if (detail.len > 0 &&
	    recipient_find_user(settings, txn, buf_slice(&address), &user,
				&detail) &&
	    slice_eq(user.name, member))
		member = buf_slice(&address);
	member = arena_slice(op->ask->ask.arena, member);
	buf_fini(&address);
	return member;
}

/* The session asks again for each member. `users` is a list of people.h. */
static void set_members(struct recipient_op *op, struct store_txn *txn,
			struct slice users, struct slice detail)
{
	struct lmtp_ask_recipient *ask = op->ask;
	struct slice *members;
	struct slice user;
	size_t count = 0;

	for (struct slice rest = users; people_list_next(&rest, &user);)
		count++;
	members = arena_zalloc(ask->ask.arena, count, sizeof(*members));
	while (people_list_next(&users, &user))
		members[ask->member_count++] =
			member_address(op, txn, user, detail);
	ask->members = members;
}

_Static_assert(ALIAS_USERS_MAX <= LMTP_RECIPIENTS_MAX,
	       "one message can reach them all");

static const char *deferral_of(enum err err)
{
	if (err == ERR_STALE)
		return OUTVOTED;
	if (err == ERR_LOCKED)
		return GUARDED;
	if (err == ERR_INUSE)
		return "451 4.3.2 " RESTORE_GUARD_WHY;
	if (err == ERR_FULL)
		return TOO_MUCH_KEPT;
	if (err == ERR_CANNOT)
		return INCLUDES_LIST;
	return err == ERR_LIMIT ? TOO_MANY_MEMBERS : NULL;
}

/* Being a member is the permission. One that cannot take mail now defers it. */
static void add_folders(struct recipient_op *op, struct store_txn *txn,
			const struct buf *ids)
{
	for (size_t at = 0; at < ids->len; at += sizeof(uint64_t)) {
		struct directory_mailbox mailbox;
		struct deliver_target target;
		enum err err;
		uint64_t id;

		memcpy(&id, ids->data + at, sizeof(id));
		if ((id & ALIAS_FOLDER_AWAITED) && restore_guard_is_on(txn))
			err = ERR_INUSE;
		else if (directory_mailbox_find_id(txn, id, &mailbox) &&
			 !names_is_personal(mailbox.name))
			err = make_shared_target(op, txn, &mailbox, &target);
		else
			continue;
		if (err)
			op->ask->deferral = lmtp_refusal_text(err, BOUNCE_NONE,
							      deferral_of(err));
		else
			contacts_add_target(op->ask, &target);
	}
}

static void take_alias(struct recipient_op *op, struct store_txn *txn,
		       const struct recipient *alias,
		       const struct alias_members *members)
{
	const struct contacts contacts = {
		.name = alias->alias,
		.addresses = buf_slice(&members->outside),
		.is_list = op->list.alias.len > 0,
	};

	contacts_add(op->flow.node, txn, &contacts, op->ask);
	add_folders(op, txn, &members->folders);
	set_members(op, txn, buf_slice(&members->users), alias->detail);
}

/* ERR_STALE: see is_outvoted. ERR_INUSE: a restore may add members. */
static enum err expand(struct recipient_op *op, struct store_txn *txn,
		       const struct recipient *alias)
{
	const struct settings *settings = op->flow.node->settings;
	struct alias_members members = { 0 };
	struct arena *arena = op->ask->ask.arena;
	enum err err;

	if (restore_guard_awaits_members(txn))
		return ERR_INUSE;
	if (is_outvoted(op, txn, alias->alias))
		return ERR_STALE;
	if (alias->alias.data[0] != '@' && alias_is_list(txn, alias->alias)) {
		if (!list_takes_sender(settings, txn, alias->alias,
				       op->ask->envelope->sender))
			return refuse(op, BOUNCE_NO_POSTER);
		op->list.alias = arena_slice(arena, alias->alias);
		op->list.detail = alias->detail;
		return ERR_NONE;
	}
	err = alias_expand(settings, txn, alias->alias, &members);
	if (!err)
		take_alias(op, txn, alias, &members);
	alias_members_fini(&members);
	return err;
}

static enum err check_members(struct recipient_op *op)
{
	struct lmtp_ask_recipient *ask = op->ask;

	if (ask->member_count + ask->contact_count > 0)
		return ERR_NONE;
	ask->reply = ask->deferral;
	return ask->deferral ? ERR_UNAVAILABLE
			     : refuse(op, BOUNCE_UNKNOWN_USER);
}

static enum err find_members(struct recipient_op *op, struct store_txn *txn,
			     const struct recipient *alias)
{
	enum err err = expand(op, txn, alias);

	return err || op->bounce || op->list.alias.len > 0 ? err
							   : check_members(op);
}

/*
 * The MTA retries for each member alone, so one full mailbox defers no other.
 * Only those stay users whom no address reaches through it.
 */
static void turn_into_addresses(const struct recipient_op *op,
				struct store_txn *txn,
				struct alias_members *members)
{
	const struct settings *settings = op->flow.node->settings;
	struct buf users = members->users;
	struct buf address = { 0 };
	struct recipient found;
	struct slice domain;
	struct slice user;

	names_split_user(op->ask->address, &user, &domain);
	members->users = (struct buf){ 0 };
	for (struct slice rest = buf_slice(&users);
	     people_list_next(&rest, &user);) {
		if (!alias_member_address(settings, txn, user,
					  user_names_default_domain(settings),
					  &address, &found) &&
		    !alias_member_address(settings, txn, user, domain, &address,
					  &found))
			people_list_add(&members->users, user);
		else if (account_is_able(txn, &found.user, ACCOUNT_RECEIVES) &&
			 alias_member_has_mailbox(txn, user))
			people_list_add(&members->outside, buf_slice(&address));
	}
	buf_fini(&address);
	buf_fini(&users);
}

/* On a worker. */
static enum err expand_list(struct flow *flow, struct store_txn *txn)
{
	struct recipient_op *op = flow->owner;
	struct alias_members members = { 0 };
	enum err err;

	/* Its domain may have been renamed since the lookup. */
	if (!alias_is_list(txn, op->list.alias))
		return ERR_UNAVAILABLE;
	err = alias_expand_list(flow->node->settings, txn, op->list.alias,
				&members);
	if (!err && members.user_count > LIST_DIRECT_MAX)
		turn_into_addresses(op, txn, &members);
	if (err)
		op->ask->reply = LIST_TOO_LARGE;
	else
		take_alias(op, txn, &op->list, &members);
	alias_members_fini(&members);
	return err ? err : check_members(op);
}

/* For an address that is neither a user nor an alias. */
static enum err find_other_target(struct recipient_op *op,
				  struct store_txn *txn)
{
	enum err err = find_shared_target(op, txn);
	struct recipient alias;

	if (err != ERR_NOTFOUND)
		return err;
	if (!op->ask->is_member &&
	    recipient_find_catch_all(txn, op->ask->address, &alias))
		return find_members(op, txn, &alias);
	return refuse(op, BOUNCE_UNKNOWN_USER);
}

/* ---- LDAP and PAM ---- */

static bool must_ask_outside(struct recipient_op *op, struct store_txn *txn)
{
	const struct settings *settings = op->link->loop->node->settings;
	struct lmtp_ask_recipient *ask = op->ask;
	struct directory_mailbox folder;
	struct forward_route route;
	struct recipient found;

	if (!login_settings_are_external(settings) || op->asked_outside ||
	    ask->is_member)
		return false;
	if (recipient_find(settings, txn, ask->address, &found))
		return login_address_needs_ldap(settings, txn, ask->address,
						&found);
	if (recipient_find_shared(settings, txn, ask->address, ask->ask.arena,
				  &folder))
		return false;
	forward_route_find(settings, txn, ask->address, ask->ask.arena, &route);
	return !store_txn_error(txn) && (route.home == DIRECTORY_HOME_LOCAL ||
					 route.home == DIRECTORY_HOME_DEFAULT);
}

_Static_assert(EXTERNAL_USERS_MAX <= LMTP_RECIPIENTS_MAX,
	       "one message can reach them all");

static enum err take_members(struct flow *flow, struct store_txn *txn)
{
	struct recipient_op *op = flow->owner;
	const struct contacts contacts = { op->ask->address, op->contacts,
					   op->users, false };

	contacts_add(flow->node, txn, &contacts, op->ask);
	set_members(op, txn, op->users, op->detail);
	return check_members(op);
}

static void outside_answered(void *owner, enum err err, enum bounce bounce,
			     struct slice users, struct slice contacts,
			     struct slice detail)
{
	struct recipient_op *op = owner;

	op->asked_outside = !op->asks_literal;
	op->bounce = bounce;
	op->users = users;
	op->contacts = contacts;
	op->detail = detail;
	flow_resume(&op->flow, err);
}

/* ---- the request ---- */

static enum err find_target(struct recipient_op *op, struct store_txn *txn)
{
	const struct settings *settings = op->link->loop->node->settings;
	struct lmtp_ask_recipient *ask = op->ask;
	struct directory_mailbox mailbox;
	struct directory_user user;
	struct deliver_target *target;
	struct slice detail;

	if (!recipient_find_user(settings, txn, ask->address, &user, &detail))
		return find_other_target(op, txn);
	if (restore_guard_defers(txn, &user))
		return ERR_INUSE;
	if (!account_is_able(txn, &user, ACCOUNT_RECEIVES))
		return refuse(op, BOUNCE_DISABLED);
	if (move_guard_defers(op->flow.node, txn, &user))
		return ERR_LOCKED;
	/* A script that this node lacks may make a copy for an archive. */
	if (is_outvoted(op, txn, user.name) ||
	    majority_has_other_scripts(op->flow.node, txn))
		return ERR_STALE;
	if (!find_mailbox(settings, txn, user.name, detail, ask->ask.arena,
			  &mailbox))
		return user.mailboxes > 0 ? ERR_UNAVAILABLE
					  : refuse(op, BOUNCE_UNKNOWN_USER);
	if (!directory_is_served(&mailbox))
		return ERR_UNAVAILABLE;
	if (keeps_too_much(op, txn, &mailbox))
		return ERR_FULL;
	target = ARENA_NEW(ask->ask.arena, struct deliver_target);
	target->user = arena_slice(ask->ask.arena, user.name);
	target->user_id = user.id;
	target->has_scripts = sieve_applies(op->link->loop->node, txn, user.id);
	target->is_member = ask->is_member;
	alias_retry_identify(op->link, txn, ask, target);
	target->return_path = ask->envelope->sender;
	target->to = mail_delivery_target(op->link->loop->node->settings, txn,
					  &mailbox);
	target->group = mailbox.group;
	ask->target = target;
	return ERR_NONE;
}

enum {
	BEGIN,
	LOOK_UP,
	TAKE_OUTSIDE
};

/*
 * A foreign backend gets the new domain too. False: the account sources must
 * first be asked for the literal address.
 */
static bool follow_alias_domain(struct recipient_op *op, struct store_txn *txn)
{
	struct lmtp_ask_recipient *ask = op->ask;
	struct slice address = recipient_rewrite(op->flow.node->settings, txn,
						 ask->address, ask->ask.arena);
	struct slice quoted;
	struct slice local;
	struct slice domain;

	if (ask->is_member || slice_eq(address, ask->address))
		return true;
	if (!op->asks_literal &&
	    login_settings_are_external(op->flow.node->settings))
		return false;
	names_split_user(ask->written, &quoted, &domain);
	names_split_user(address, &local, &domain);
	ask->address = address;
	ask->written =
		slice_str(arena_printf(ask->ask.arena, "%.*s@%.*s",
				       SLICE_FMT(quoted), SLICE_FMT(domain)));
	return true;
}

/* Finds only a local user. */
static enum err find_local_user(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct recipient_op *op = flow->owner;
	struct lmtp_ask_recipient *ask = op->ask;
	struct forward_route route;
	struct recipient found;

	if (!follow_alias_domain(op, txn) ||
	    !recipient_find(settings, txn, ask->address, &found) ||
	    found.alias.len > 0 ||
	    (!ask->is_member &&
	     login_address_needs_ldap(settings, txn, ask->address, &found)))
		return ERR_NOTFOUND;
	forward_route_find(settings, txn, ask->address, ask->ask.arena, &route);
	return route.home == DIRECTORY_HOME_LOCAL ? find_target(op, txn)
						  : ERR_NOTFOUND;
}

static struct flow_next begin(struct flow *flow)
{
	struct recipient_op *op = flow->owner;

	if (lmtp_session_target(op->link->dialog.session, 0) &&
	    flow_read(flow, 0, find_local_user) == ERR_NONE && !op->bounce)
		return flow_end(flow, ERR_NONE);
	op->bounce = BOUNCE_NONE;
	op->ask->target = NULL;
	return flow_read_index(flow, 0, LOOK_UP);
}

static enum err find_recipient(struct flow *flow, struct store_txn *txn)
{
	const struct settings *settings = flow->node->settings;
	struct recipient_op *op = flow->owner;
	struct lmtp_ask_recipient *ask = op->ask;
	struct forward_route route;
	struct recipient found;
	const struct doubt *doubt = recipient_doubt_new(flow->node, txn);

	if (doubt && !recipient_find(settings, txn, ask->address, &found)) {
		ask->reply = doubt->reply;
		return ERR_UNAVAILABLE;
	}
	op->asks_literal = !follow_alias_domain(op, txn);
	op->needs_outside = op->asks_literal || must_ask_outside(op, txn);
	if (op->needs_outside)
		return ERR_NONE;
	if (!ask->is_member &&
	    recipient_find(settings, txn, ask->address, &found) &&
	    found.alias.len > 0)
		return find_members(op, txn, &found);
	forward_route_find(settings, txn, ask->address, ask->ask.arena, &route);
	if (route.home == DIRECTORY_HOME_DEFAULT &&
	    slice_eq_nocase(op->unrecorded, route.owners[0]))
		route.stored = route.bare;
	if (route.home == DIRECTORY_HOME_DEFAULT && !ask->is_member &&
	    recipient_find_catch_all(txn, ask->address, &found)) {
		enum err err = expand(op, txn, &found);

		if (err)
			ask->deferral = deferral_of(err);
	}
	if (directory_home_has_backend(route.home) && !store_txn_error(txn)) {
		op->forwarded = true;
		forward_recipient(op->link, ask, txn, &route);
		return ERR_NONE;
	}
	return route.home == DIRECTORY_HOME_LOCAL ? find_target(op, txn)
						  : ERR_UNAVAILABLE;
}

static struct flow_next look_up(struct flow *flow)
{
	struct recipient_op *op = flow->owner;
	enum err err = flow_read(flow, 0, find_recipient);

	if (deferral_of(err))
		op->ask->reply = deferral_of(err);
	if (!err && op->list.alias.len > 0)
		return flow_read_on_worker(flow, xxh3(op->list.alias),
					   expand_list, FLOW_DONE);
	if (err || !op->needs_outside)
		return flow_end(flow, err);
	login_recipient_provide(op->link->loop, op->ask->address,
				outside_answered, op);
	return flow_wait(TAKE_OUTSIDE);
}

static struct flow_next take_outside(struct flow *flow)
{
	struct recipient_op *op = flow->owner;
	enum err err = flow->err;

	if (err == ERR_STALE)
		op->ask->reply = OUTVOTED;
	if (!err && op->bounce == BOUNCE_UNKNOWN_USER) {
		struct slice user;

		op->bounce = BOUNCE_NONE;
		if (people_list_next(&op->users, &user))
			op->unrecorded = arena_slice(op->ask->ask.arena, user);
		return flow_go(flow, LOOK_UP);
	}
	return flow_end(flow, err || op->bounce
				      ? err
				      : flow_read(flow, 0, take_members));
}

static const struct flow_step steps[] = {
	[BEGIN] = { "refresh the directory", begin, THEN(LOOK_UP) },
	[LOOK_UP] = { "find the recipient", look_up, THEN(TAKE_OUTSIDE) },
	[TAKE_OUTSIDE] = { "take the users from LDAP or PAM", take_outside,
			   THEN(LOOK_UP), TAKES_ERRORS },
};

static const struct flow_table table = FLOW_TABLE("RCPT", steps);

static void answer(struct flow *flow)
{
	struct recipient_op *op = flow->owner;

	if (!op->forwarded) {
		op->ask->bounce = flow->err ? BOUNCE_NONE : op->bounce;
		op->ask->ask.err = op->ask->bounce ? ERR_DENIED : flow->err;
		lmtp_link_answer(op->link, &op->ask->ask);
	}
	mem_free(op);
}

void deliver_recipient(struct lmtp_link *link, struct lmtp_ask *ask)
{
	struct recipient_op *op = mem_zalloc(1, sizeof(*op));

	op->link = link;
	op->ask = container_of(ask, struct lmtp_ask_recipient, ask);
	flow_init(&op->flow, link->loop->node, link->loop->io, op);
	flow_start(&op->flow, &table, answer);
}
