/*
 * LIST and LSUB: the names that a user sees, in slices.
 *
 * Without a majority the names are told as this node knows them: clients take a
 * refusal for an empty list. Names and rights are of one log, so nobody is told
 * of a mailbox that he could not have seen then.
 *
 * A client's order is not the directory's (the separator differs, and what is
 * one tree there is three name spaces here), so the names are collected, each
 * with what LIST needs, and sorted as the client sees them. The handle keeps
 * them until the last slice was given: all slices of a LIST are of one moment.
 * Only the part of the directory that can have the pattern's prefix is read,
 * and of a subtree too deep for the pattern only the first name.
 */
#include "server/mail/mailbox/ops/op_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/fault.h"
#include "base/mem.h"
#include "cluster/access/access.h"
#include "cluster/access/domains.h"
#include "cluster/directory/mailboxes/acl_lookup.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "io/pool.h"
#include "node/settings/special_use.h"
#include "server/accounts/login/client_login.h"
#include "server/mail/mailbox/administration.h"
#include "server/mail/mailbox/foreign_names.h"
#include "server/mail/mailbox/foreign_shares.h"
#include "server/mail/mailbox/imap_op.h"
#include "server/mail/mailbox/mail_service.h"
#include "server/mail/mailbox/list_scope.h"
#include "node/core/node.h"
#include "node/settings/user_names.h"

#define LIST_AGAIN_MS 100
#define LIST_LONG_NAMES 2048 /* take about a slice of a worker */

struct listed {
	struct slice name; /* client's, in the arena */
	bool exists;
	bool subscribed;
	bool foreign;
	bool readable;
	bool has_children;
	uint8_t special_use;
	uint32_t rights;
	uint64_t id;
	uint32_t group;
	uint32_t uidvalidity;
};

struct list_names {
	struct arena arena;
	struct listed *names; /* by name */
	size_t count;
	size_t cap;
	size_t next;       /* those before it were given, or not wanted */
	struct slice last; /* given */
};

struct list_op {
	struct imap_op op;
	struct list_names *list; /* being collected */
	struct buf prefix;       /* of the client's names that are collected */
	struct list_scope scope; /* where those are */
	struct namespace_view ns;
	bool administers; /* the view shows administered mailboxes */
	bool exact;
	size_t depth;
	struct buf scratch;
	bool again; /* the index of foreign mailboxes is being built */

	struct permit_memo memo; /* of this snapshot */
};

void list_names_free(struct list_names **listp)
{
	struct list_names *list = *listp;

	*listp = NULL;
	arena_fini(&list->arena);
	mem_free(list->names);
	mem_free(list);
}

static struct imap_ask_list *list_ask(struct imap_op *op)
{
	return container_of(op->ask, struct imap_ask_list, ask);
}

/* Leaves the client's name in `op->scratch`. */
static bool has_prefix(struct list_op *op, struct slice internal)
{
	buf_clear(&op->scratch);
	return namespace_to_client(&op->ns, internal, &op->scratch) &&
	       slice_has_prefix(buf_slice(&op->scratch),
				buf_slice(&op->prefix));
}

static struct listed *add(struct list_op *op, struct slice internal)
{
	struct list_names *list = op->list;
	struct listed *listed;

	if (!has_prefix(op, internal))
		return NULL;
	ARRAY_RESERVE(list->names, list->cap, list->count + 1);
	/* One snapshot cannot be read in slices. */
	if (list->count == LIST_LONG_NAMES)
		(void)io_pool_step_aside();
	listed = &list->names[list->count++];
	*listed = (struct listed){
		.name = arena_slice(&list->arena, buf_slice(&op->scratch)),
	};
	return listed;
}

/* An INBOX stands for its account, which more administrators may see. */
static bool may_list(const struct permit *permit, struct slice name)
{
	return permit_allows(permit, ACTION_LIST) ||
	       (names_is_inbox(name) &&
		permit_allows(permit, ACTION_SHOW_ACCOUNT));
}

/* False if the mailbox is not listed. */
static bool add_mailbox(struct list_op *op, struct store_txn *txn,
			const struct directory_mailbox *mailbox)
{
	const struct mail_access *access = op->op.access;
	const struct permit full =
		permit_memo_get(&op->memo, txn, &access->user.actor, mailbox);
	const struct permit permit = op->administers && mailbox->group != 0
					     ? full
					     : permit_without_powers(full);
	struct listed *listed;

	if (!may_list(&permit, mailbox->name) ||
	    !(directory_is_served(mailbox) || foreign_is_served(txn, mailbox)))
		return false;
	listed = add(op, mailbox->name);
	if (!listed)
		return false;
	listed->exists = true;
	listed->foreign = mailbox->group == 0;
	listed->readable = permit_allows(&permit, ACTION_READ);
	listed->rights = permit_shown_rights(&permit);
	listed->special_use = special_use_of(access->loop->node->settings, txn,
					     mailbox, access->user.actor.name);
	listed->id = mailbox->id;
	listed->group = mailbox->group;
	listed->uidvalidity = mailbox->uidvalidity;
	/* user/jane@example.org does not begin the names below it. */
	if (op->ns.admin && permit_allows(&full, ACTION_ADMINISTER))
		listed->has_children =
			directory_has_children(txn, mailbox->name);
	return true;
}

/* Where a walk that stands at `name` goes on to leave out the rest of `top`. */
static bool skip_below(struct list_op *op, struct slice top, struct slice name,
		       struct slice *after_r)
{
	buf_clear(&op->scratch);
	list_scope_add_end(top, &op->scratch);
	*after_r = buf_slice(&op->scratch);
	return top.len < name.len && slice_cmp(*after_r, name) > 0;
}

/* A name deeper than the pattern stands for all others below its ancestor. */
static bool skip_deep(struct list_op *op, struct slice name,
		      struct slice *after_r)
{
	struct slice ancestor;

	return op->depth > 0 &&
	       list_scope_ancestor(&op->ns, name, op->depth, &ancestor) &&
	       skip_below(op, ancestor, name, after_r);
}

/* For an exact name, one visible mailbox below it is enough. */
static bool wants_more(const struct list_op *op)
{
	return !op->exact || op->list->count == 0;
}

static void collect_name(struct list_op *op, struct store_txn *txn,
			 struct slice internal)
{
	struct directory_mailbox mailbox;

	if (directory_mailbox_find(txn, internal, &mailbox))
		add_mailbox(op, txn, &mailbox);
}

/* The owner or domain of another tree may be stored in another spelling. */
static void resolve(struct list_op *op, struct store_txn *txn,
		    struct buf *internal)
{
	const struct namespace_view *ns = &op->ns;
	struct slice typed = buf_slice(internal);
	struct buf stored = { 0 };
	struct slice root;

	if (typed.len == 0 || names_is_owner(typed, ns->user))
		return;
	root = names_root(typed);
	buf_add_slice(&stored, root);
	directory_mailbox_resolve(txn, ns->default_domain, &stored);
	buf_add_slice(&stored, slice_from(typed, root.len));
	buf_clear(internal);
	if (stored.len <= NAMES_MAILBOX_MAX)
		buf_add_slice(internal, buf_slice(&stored));
	buf_fini(&stored);
}

/* INBOX, and the part of one tree that is in the scope. */
static void collect_tree(struct list_op *op, struct store_txn *txn)
{
	struct slice start = buf_slice(&op->scope.internal);
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf inbox = { 0 };
	struct slice after;

	names_add_inbox(buf_slice(&op->op.access->user.name), &inbox);
	collect_name(op, txn, buf_slice(&inbox));
	buf_fini(&inbox);
	if (start.len == 0 || op->administers)
		return;
	directory_mailbox_walk(&walk, txn, start, SLICE_NONE);
	while (wants_more(op) && directory_mailbox_next(&walk, &mailbox)) {
		if (add_mailbox(op, txn, &mailbox) &&
		    skip_deep(op, mailbox.name, &after)) {
			directory_walk_end(&walk);
			directory_mailbox_walk(&walk, txn, start, after);
		}
	}
	directory_walk_end(&walk);
}

/* Is the name too deep for the pattern, and is its parent listed anyway? */
static bool is_below_listed(struct list_op *op, struct store_txn *txn,
			    struct slice name)
{
	struct directory_mailbox parent;
	struct slice ancestor;

	return op->ns.admin && op->depth > 0 &&
	       list_scope_ancestor(&op->ns, name, op->depth, &ancestor) &&
	       directory_mailbox_find(txn, ancestor, &parent);
}

struct administered {
	struct list_op *op;
	struct store_txn *txn;
};

static void offer(const struct administered *all,
		  const struct directory_mailbox *mailbox)
{
	if (has_prefix(all->op, mailbox->name) &&
	    !is_below_listed(all->op, all->txn, mailbox->name))
		add_mailbox(all->op, all->txn, mailbox);
}

static bool offer_share(void *all, const struct access *access,
			struct slice name)
{
	struct directory_mailbox mailbox;

	if (directory_mailbox_find(access->txn, name, &mailbox))
		offer(all, &mailbox);
	return wants_more(((struct administered *)all)->op);
}

static void offer_range(const struct administered *all, struct slice prefix,
			bool skips_domains)
{
	struct directory_mailbox mailbox;
	struct directory_walk walk;
	struct buf end = { 0 };

	directory_mailbox_walk(&walk, all->txn, prefix, SLICE_NONE);
	while (wants_more(all->op) && directory_mailbox_next(&walk, &mailbox)) {
		if (!skips_domains || names_domain(mailbox.name).len == 0) {
			offer(all, &mailbox);
			continue;
		}
		buf_set(&end, names_domain(mailbox.name));
		buf_add_str(&end, "!\xff");
		directory_walk_end(&walk);
		directory_mailbox_walk(&walk, all->txn, prefix,
				       buf_slice(&end));
	}
	directory_walk_end(&walk);
	buf_fini(&end);
}

static void offer_domain(void *all, struct slice domain)
{
	struct buf prefix = { 0 };

	buf_add_slice(&prefix, domain);
	if (domain.len > 0)
		buf_add_octet(&prefix, '!');
	offer_range(all, buf_slice(&prefix), domain.len == 0);
	buf_fini(&prefix);
}

/*
 * An administrator's prefix may match in any domain. Beyond its domains, one of
 * a domain sees what any user does. Foreign mailboxes have no index for that.
 */
static void collect_all(struct list_op *op, struct store_txn *txn)
{
	const struct access access = administration_access(op->op.access, txn);
	struct administered all = { op, txn };
	struct buf own = { 0 };

	if (foreign_is_in_use(txn) ||
	    !domains_administered(txn, &op->op.access->user.actor, offer_domain,
				  &all)) {
		offer_range(&all, SLICE_NONE, false);
		return;
	}
	names_add_inbox(access.user, &own);
	buf_add_octet(&own, '.');
	offer_range(&all, buf_slice(&own), false);
	buf_fini(&own);
	mail_find_shares(op->op.access->loop->node, &access, &op->list->arena,
			 offer_share, &all);
}

static bool collect_share(void *arg, const struct access *access,
			  struct slice name)
{
	struct list_op *op = arg;

	if (has_prefix(op, name))
		collect_name(op, access->txn, name);
	return wants_more(op);
}

/* What others share with the user. */
static void collect_shared(struct list_op *op, struct store_txn *txn)
{
	const struct access access = administration_access(op->op.access, txn);

	if (op->scope.shared && wants_more(op))
		mail_find_shares(op->op.access->loop->node, &access,
				 &op->list->arena, collect_share, op);
}

/* The same on backends. */
static void collect_foreign(struct list_op *op, struct store_txn *txn)
{
	const struct mail_access *access = op->op.access;
	struct slice user = buf_slice(&access->user.name);
	struct buf names = { 0 };
	struct slice rest;

	op->again = BUGGIFY(shares_building);
	if (op->again || !op->scope.shared || !foreign_is_in_use(txn))
		return;
	op->again = !foreign_shares_find(
		access->loop->node->server->mail->foreign_shares, txn, user,
		&names);
	rest = buf_slice(&names);
	while (wants_more(op) && rest.len > 0) {
		struct slice name = slice_cut(&rest, 0);

		if (!names_is_owner(name, user) && has_prefix(op, name))
			collect_name(op, txn, name);
	}
	buf_fini(&names);
}

/* Subscribed names are marked by a second entry, merged after the sort. */
static bool add_subscribed(struct list_op *op, struct slice internal)
{
	struct listed *listed = add(op, internal);

	if (listed)
		listed->subscribed = true;
	return listed != NULL;
}

static void collect_subscription(struct list_op *op, struct store_txn *txn,
				 struct slice internal)
{
	if (directory_is_subscribed(txn, op->op.access->user.id, internal))
		add_subscribed(op, internal);
}

/* Those that begin with `start`; if it is empty, all but the user's own. */
static void walk_subscriptions(struct list_op *op, struct store_txn *txn,
			       struct slice start)
{
	struct slice user = buf_slice(&op->op.access->user.name);
	uint64_t user_id = op->op.access->user.id;
	struct directory_walk walk;
	struct slice after;
	struct slice name;

	directory_subscription_walk(&walk, txn, user_id, start);
	while (directory_subscription_next(&walk, &name) &&
	       slice_has_prefix(name, start)) {
		bool skip;

		if (start.len == 0 && names_is_owner(name, user))
			skip = skip_below(op, names_root(name), name, &after);
		else
			skip = add_subscribed(op, name) &&
			       skip_deep(op, name, &after);
		/* The domain acme.com sorts among the subfolders of acme. */
		if (skip && (start.len > 0 || names_domain(name).len > 0)) {
			directory_walk_end(&walk);
			directory_subscription_walk(&walk, txn, user_id, after);
		}
	}
	directory_walk_end(&walk);
}

static void collect_subscribed(struct list_op *op, struct store_txn *txn)
{
	struct slice start = buf_slice(&op->scope.internal);
	struct buf inbox = { 0 };

	names_add_inbox(buf_slice(&op->op.access->user.name), &inbox);
	collect_subscription(op, txn, buf_slice(&inbox));
	buf_fini(&inbox);
	if (start.len > 0) {
		collect_subscription(op, txn, start); /* walks begin after it */
		walk_subscriptions(op, txn, start);
	}
	if (op->scope.shared)
		walk_subscriptions(op, txn, SLICE_NONE);
}

/* The exact name itself, after what is below it. */
static void collect_exact(struct list_op *op, struct store_txn *txn)
{
	struct buf internal = { 0 };

	op->prefix.len--; /* the separator */
	if (!namespace_to_internal(&op->ns, buf_slice(&op->prefix),
				   &internal) &&
	    !names_check_foreign(buf_slice(&internal))) {
		resolve(op, txn, &internal);
		collect_name(op, txn, buf_slice(&internal));
		collect_subscription(op, txn, buf_slice(&internal));
	}
	op->prefix.len++; /* the names may be collected again */
	buf_fini(&internal);
}

/* What the user's home backend has told the session. */
static void collect_marks(struct list_op *op)
{
	const struct pass_mark *marks = NULL;
	const struct mail_hooks *hooks = op->op.access->hooks;
	size_t count = hooks->foreign_marks
			       ? hooks->foreign_marks(op->op.access, &marks)
			       : 0;

	for (size_t i = 0; i < count; i++) {
		struct listed *listed = add(op, marks[i].name);

		if (!listed)
			continue;
		listed->subscribed = marks[i].subscribed;
		if (names_is_owner(marks[i].name,
				   op->op.access->user.actor.name))
			listed->special_use = (uint8_t)marks[i].special_use;
	}
}

static int by_name(const void *a, const void *b)
{
	const struct listed *left = a;
	const struct listed *right = b;

	return slice_cmp(left->name, right->name);
}

/* Makes one of each name's entries. */
static void merge(struct list_names *list)
{
	size_t kept = 0;

	for (size_t i = 0; i < list->count; i++) {
		const struct listed *listed = &list->names[i];
		struct listed *last = kept ? &list->names[kept - 1] : NULL;

		if (!last || !slice_eq(last->name, listed->name)) {
			list->names[kept++] = *listed;
			continue;
		}
		last->exists |= listed->exists;
		last->foreign |= listed->foreign;
		last->readable |= listed->readable;
		last->has_children |= listed->has_children;
		last->subscribed |= listed->subscribed;
		last->special_use |= listed->special_use;
		last->rights |= listed->rights;
		if (listed->exists) {
			last->id = listed->id;
			last->group = listed->group;
			last->uidvalidity = listed->uidvalidity;
		}
	}
	list->count = kept;
}

/* What exists marks all above it; subscriptions to what is gone do not. */
static void mark_children(struct list_names *list, char separator)
{
	for (size_t i = 0; i < list->count; i++) {
		const struct listed *listed = &list->names[i];
		struct slice name = listed->name;
		size_t at;

		if (!listed->exists)
			continue;
		for (at = name.len; at-- > 0;) {
			struct listed key = { .name = { name.data, at } };
			struct listed *above;

			if (name.data[at] != (uint8_t)separator)
				continue;
			above = bsearch(&key, list->names, list->count,
					sizeof(key), by_name);
			if (above)
				above->has_children = true;
		}
	}
}

static enum err collect_own(struct flow *flow, struct store_txn *txn)
{
	struct list_op *op = flow->owner;

	resolve(op, txn, &op->scope.internal);
	collect_tree(op, txn);
	return ERR_NONE;
}

static enum err collect_names(struct flow *flow, struct store_txn *txn)
{
	struct list_op *op = flow->owner;
	enum err err = collect_own(flow, txn);

	if (op->administers) {
		collect_all(op, txn);
	} else {
		collect_shared(op, txn);
		collect_foreign(op, txn);
	}
	if (op->exact)
		collect_exact(op, txn);
	else
		collect_subscribed(op, txn);
	collect_marks(op);
	return err;
}

/* The index of foreign shares is not in the tables. */
static enum err collect_if_changed(struct flow *flow, struct store_txn *txn)
{
	struct list_op *op = flow->owner;
	struct list_basis *basis = op->op.handle->basis;
	const struct settings *settings = flow->node->settings;
	enum err err;

	if (!basis)
		return collect_names(flow, txn);
	basis->is_same =
		basis->settings == settings && read_set_holds(&basis->set, txn);
	if (basis->is_same)
		return ERR_NONE;
	read_set_begin(&basis->set, txn, 0);
	err = collect_names(flow, txn);
	basis->settings = op->again || foreign_is_in_use(txn) ? NULL : settings;
	read_set_end(&basis->set, txn);
	return err;
}

static enum err collect_work(struct flow *flow)
{
	struct list_op *op = flow->owner;
	struct list_names *list = mem_zalloc(1, sizeof(*list));
	enum err err = ERR_NONE;

	op->list = list;
	permit_memo_fini(&op->memo);
	if (MUTANT("M33")) /* also the names of another snapshot */
		err = imap_op_read_names(flow, collect_own);
	if (!err)
		err = imap_op_read_names(flow, collect_if_changed);
	if (list->count)
		qsort(list->names, list->count, sizeof(*list->names), by_name);
	merge(list);
	mark_children(list, op->op.access->user.ns.separator);
	return err;
}

/* ---- the slice ---- */

static void give(struct imap_ask_list *ask, const struct listed *listed)
{
	struct imap_list_entry *entry = &ask->entries[ask->count++];

	*entry = (struct imap_list_entry){
		.name = arena_slice(ask->ask.arena, listed->name),
		.exists = listed->exists,
		.selectable = listed->exists,
		.readable = listed->readable,
		.has_children = listed->has_children,
		.subscribed = listed->subscribed,
		.foreign = listed->foreign,
		.special_use = listed->special_use,
		.rights = imap_rights_of(listed->rights),
		.id = listed->id,
		.group = listed->group,
		.uidvalidity = listed->uidvalidity,
	};
}

static bool is_wanted(const struct imap_ask_list *ask,
		      const struct listed *listed)
{
	return slice_cmp(listed->name, ask->after) > 0 &&
	       slice_has_prefix(listed->name, ask->prefix) &&
	       (listed->subscribed || !ask->subscribed_only);
}

/* Gives the next slice of the handle's names, which go after the last one. */
static void give_slice(struct imap_op *base)
{
	struct imap_ask_list *ask = list_ask(base);
	struct list_names *list = base->handle->list;
	size_t left = list->count - list->next;

	ask->entries = arena_zalloc(ask->ask.arena,
				    left < IMAP_LIST_CHUNK ? left + 1
							   : IMAP_LIST_CHUNK,
				    sizeof(*ask->entries));
	for (; list->next < list->count; list->next++) {
		const struct listed *listed = &list->names[list->next];

		if (!is_wanted(ask, listed))
			continue;
		if (ask->count == IMAP_LIST_CHUNK) {
			ask->more = true;
			break;
		}
		give(ask, listed);
		list->last = listed->name;
	}
	if (!ask->more)
		list_names_free(&base->handle->list);
}

static void list_fini(struct imap_op *base)
{
	struct list_op *op = (struct list_op *)base;

	if (op->list)
		list_names_free(&op->list);
	list_scope_fini(&op->scope);
	buf_fini(&op->prefix);
	permit_memo_fini(&op->memo);
	buf_fini(&op->scratch);
}

enum {
	REFRESH,
	SCOPE,
	COLLECT,
	REPORT,
};

static struct flow_next refresh(struct flow *flow)
{
	struct list_op *op = flow->owner;
	const struct imap_ask_list *ask = list_ask(&op->op);
	struct list_names **kept = &op->op.handle->list;

	if (*kept && ask->after.len && slice_eq(ask->after, (*kept)->last)) {
		give_slice(&op->op);
		return flow_end(flow, ERR_NONE);
	}
	if (*kept)
		list_names_free(kept);
	return imap_op_refresh(flow, SCOPE);
}

static struct flow_next set_scope(struct flow *flow)
{
	struct list_op *op = flow->owner;
	const struct imap_ask_list *ask = list_ask(&op->op);
	struct mail_access *access = op->op.access;

	access->listed_fresh = !op->op.stale;
	list_ask(&op->op)->stale = op->op.stale;
	op->exact = ask->exact;
	op->depth = ask->depth;
	buf_add_slice(&op->prefix, ask->prefix);
	if (op->exact)
		buf_add_octet(&op->prefix, (uint8_t)access->user.ns.separator);
	op->administers = administration_view(access, ask->prefix, &op->ns);
	list_scope_init(&op->scope, &op->ns, buf_slice(&op->prefix));
	return flow_go(flow, COLLECT);
}

static struct flow_next collect(struct flow *flow)
{
	return imap_op_on_worker(flow, collect_work, REPORT);
}

static struct flow_next report(struct flow *flow)
{
	struct list_op *op = flow->owner;

	if (op->again) {
		op->again = false;
		list_names_free(&op->list);
		return flow_delay(flow, LIST_AGAIN_MS, COLLECT);
	}
	op->op.handle->list = op->list;
	op->list = NULL;
	give_slice(&op->op);
	return flow_end(flow, ERR_NONE);
}

static const struct flow_step steps[] = {
	[REFRESH] = { "refresh the directory", refresh, THEN(SCOPE) },
	[SCOPE] = { "narrow the search", set_scope, THEN(COLLECT) },
	[COLLECT] = { "collect the names", collect, THEN(REPORT) },
	[REPORT] = { "report the first slice", report, THEN(COLLECT) },
};

const struct imap_op_type op_list =
	IMAP_OP("LIST", steps, struct list_op, list_fini);
