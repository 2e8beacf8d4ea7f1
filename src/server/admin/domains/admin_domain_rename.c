/*
 * domain rename: checks both domains on a worker, commits BEGIN, and then runs
 * the steps of renamer.h. If it is interrupted, the job goes on.
 */
#include <inttypes.h>

#include "base/text/idn.h"
#include "cluster/access/domains.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "cluster/directory/migration/backends.h"
#include "node/settings/user_names.h"
#include "server/accounts/recipient/recipient.h"
#include "server/admin/admin_preview.h"
#include "server/admin/domains/renamer.h"

#define AFTERWARDS                                                             \
	"the old addresses and login names keep working; the new domain "      \
	"needs MX and DKIM records and certificates, and Sieve scripts still " \
	"have the old addresses"

struct request {
	struct domain_rename rename;
	struct buf *why;
	uint64_t counts[RENAME_KINDS];
	struct renamer renamer;
};

static printf_like(3, 4) enum err
	refuse(struct request *request, enum err err, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	buf_vprintf(request->why, format, args);
	va_end(args);
	return err;
}

/* ---- the checks ---- */

static enum err take_name(struct admin_call *call, struct store_txn *txn,
			  const char *argument, struct slice *name_r)
{
	struct slice typed = admin_text_or_none(call, argument);
	struct buf *reason = admin_buf(call);
	struct buf *name = admin_buf(call);
	enum err err = roster_name_resolve(
		txn, ROSTER_DOMAIN, typed,
		user_names_default_domain(call->node->settings), name, reason);

	*name_r = buf_slice(name);
	return err ? refuse(call->state, err, "the domain name \"%.*s\" %s",
			    SLICE_FMT(typed), buf_cstr(reason))
		   : ERR_NONE;
}

static struct slice link_of(struct admin_call *call, struct store_txn *txn,
			    struct slice domain)
{
	return alias_domain_target(
		txn, name_in_domain(SLICE_LIT(""), domain, &call->arena));
}

static bool has_two_forms(struct admin_call *call, struct store_txn *txn,
			  struct slice domain)
{
	struct user_name_forms forms = user_name_forms(
		name_in_domain(SLICE_LIT("x"), domain, &call->arena),
		SLICE_NONE, admin_buf(call));
	unsigned count = 0;

	for (size_t i = 0; i < forms.count; i++)
		count += domain_form_is_stored(
			txn, slice_from(forms.at[i], strlen("x@")));
	return count > 1;
}

static bool has_token(struct store_txn *txn, struct slice domain)
{
	struct directory_walk walk;
	struct api_token token;
	bool found = false;

	api_token_walk(&walk, txn);
	while (!found && api_token_next(&walk, &token))
		found = slice_eq(token.domain, domain);
	directory_walk_end(&walk);
	return found;
}

static bool has_mail_without_domain(struct store_txn *txn)
{
	struct directory_walk walk;
	struct directory_user user;
	bool found = false;

	directory_user_walk(&walk, txn, SLICE_NONE);
	while (!found && directory_user_next(&walk, &user))
		found = user.mailboxes > 0 && !slice_has(user.name, '@');
	directory_walk_end(&walk);
	return found;
}

/* It may be an alias domain of the old one. */
static bool is_taken(struct admin_call *call, struct store_txn *txn,
		     struct domain_rename rename)
{
	static const enum rename_kind kinds[] = { RENAME_USER, RENAME_TREE,
						  RENAME_ALIAS, RENAME_GROUP };
	const struct domain_rename back = { rename.to, rename.from };
	struct rename_items items = { 0 };
	bool found = has_token(txn, rename.to) ||
		     roster_exists(txn, ROSTER_DOMAIN, rename.to) ||
		     (roster_exists(txn, ROSTER_ALIAS,
				    name_in_domain(SLICE_LIT(""), rename.to,
						   &call->arena)) &&
		      !slice_eq(link_of(call, txn, rename.to), rename.from));

	for (size_t i = 0; !found && i < ARRAY_LEN(kinds); i++) {
		rename_items_find(&items, call->node, txn, back, kinds[i]);
		found = items.count > 0;
	}
	rename_items_fini(&items);
	return found;
}

static enum err check_new_rename(struct admin_call *call, struct store_txn *txn)
{
	const struct settings *settings = call->node->settings;
	struct request *request = call->state;
	struct domain_rename rename = request->rename;
	struct slice link = link_of(call, txn, rename.from);
	struct directory_backend backend;

	if (!recipient_domain_exists(settings, txn, rename.from) &&
	    !domain_form_is_stored(txn, rename.from) &&
	    request->counts[RENAME_USER] == 0)
		return refuse(request, ERR_NOTFOUND,
			      "domain \"%.*s\" does not exist",
			      SLICE_FMT(rename.from));
	if (link.len > 0)
		return refuse(request, ERR_CANNOT,
			      "\"%.*s\" is only another name of \"%.*s\"",
			      SLICE_FMT(rename.from), SLICE_FMT(link));
	if (has_two_forms(call, txn, rename.from))
		return refuse(request, ERR_CANNOT,
			      "the domain is stored in its Unicode and its "
			      "ASCII form; see `murderctl verify`");
	if (directory_backend_default(txn, &backend))
		return refuse(request, ERR_CANNOT,
			      "the default backend may have users of this "
			      "domain; finish the migration first");
	if (is_taken(call, txn, rename))
		return refuse(request, ERR_EXISTS,
			      "\"%.*s\" has users, folders, aliases, groups, "
			      "administrators or tokens; domains cannot be "
			      "merged",
			      SLICE_FMT(rename.to));
	if (idn_eq(rename.to, user_names_default_domain(settings)) &&
	    has_mail_without_domain(txn))
		return refuse(request, ERR_EXISTS,
			      "\"%.*s\" has the users without a domain; change "
			      "default_domain only after this command",
			      SLICE_FMT(rename.to));
	if (settings->lmtp_domains.count > 0 &&
	    recipient_accepts_domain(settings, txn, rename.from) &&
	    !recipient_accepts_domain(settings, txn, rename.to))
		return refuse(request, ERR_CANNOT,
			      "lmtp.domains lists only the old name; add "
			      "\"%.*s\" there on each node first",
			      SLICE_FMT(rename.to));
	return ERR_NONE;
}

/* Counts the items, and returns the first obstacle. */
static enum err check_items(struct admin_call *call, struct store_txn *txn)
{
	struct request *request = call->state;
	struct rename_items items = { 0 };
	enum err err = ERR_NONE;

	for (unsigned kind = RENAME_USER; kind < RENAME_KINDS; kind++) {
		rename_items_find(&items, call->node, txn, request->rename,
				  (enum rename_kind)kind);
		request->counts[kind] = items.count;
		for (size_t i = 0; !err && i < items.count; i++)
			if (items.at[i].obstacle)
				err = refuse(request, ERR_CANNOT,
					     "cannot rename \"%.*s\": %s",
					     SLICE_FMT(items.at[i].name),
					     items.at[i].obstacle);
	}
	rename_items_fini(&items);
	return err;
}

static enum err check(struct admin_call *call, struct store_txn *txn)
{
	struct request *request = call->state;
	struct domain_rename *rename = &request->rename;
	struct domain_rename other;
	enum err err = take_name(call, txn, "name", &rename->from);

	if (!err)
		err = take_name(call, txn, "to", &rename->to);
	if (err)
		return err;
	if (idn_eq(rename->from, rename->to))
		return refuse(request, ERR_INVALID,
			      "the two names are the same domain");
	err = check_items(call, txn);
	if (domain_rename_runs(txn, *rename))
		return ERR_NONE;
	if (err)
		return err;
	if (domain_rename_get(txn, &other))
		return refuse(request, ERR_INUSE,
			      "\"%.*s\" is being renamed to \"%.*s\"; finish "
			      "that first",
			      SLICE_FMT(other.from), SLICE_FMT(other.to));
	return slice_eq(former_domain_target(txn, rename->from), rename->to)
		       ? ERR_NONE
		       : check_new_rename(call, txn);
}

/* ---- the rename ---- */

static struct flow_next run(struct flow *flow)
{
	struct request *request = admin_state(flow);

	request->renamer.call = flow->owner;
	request->renamer.rename = request->rename;
	return renamer_await(flow, &request->renamer, FLOW_DONE);
}

static const struct flow_step steps[] = {
	{ "rename a domain", run, THEN_END, WAITS_LONG },
};

static void finish(struct admin_call *call)
{
	struct request *request = call->state;
	enum err err = call->flow.err;
	uint64_t left = err ? 0 : request->renamer.left;

	renamer_job_attend(call->node, false);
	if (err && err != ERR_END) {
		admin_outcome_unknown(call);
		admin_fail(
			call, err,
			"the rename has begun, and goes on in the "
			"background: %s; run the command again to wait for it",
			err_text(err));
		return;
	}
	admin_shortfall(call, "incomplete", left,
			"the rename has not ended; it goes on by itself once "
			"it can");
	admin_ok(call,
		 FIELDS("name", request->rename.to, "done",
			json_boolean(left == 0), "remaining", left, "waiting",
			left > 0 ? json_incref(request->renamer.reasons)
				 : json_array(),
			"warning", left > 0 ? NULL : AFTERWARDS));
}

static void begun(struct admin_call *call)
{
	renamer_job_attend(call->node, true);
	admin_start(call, steps, ARRAY_LEN(steps), finish);
}

static void describe(struct admin_call *call)
{
	const struct request *request = call->state;
	const uint64_t *counts = request->counts;

	admin_would(call, ADMIN_REVERSIBLE,
		    "rename the domain \"%.*s\" to \"%.*s\" (users: %" PRIu64
		    ", top-level shared folders: %" PRIu64 ", aliases: %" PRIu64
		    ", groups: %" PRIu64 ")",
		    SLICE_FMT(request->rename.from),
		    SLICE_FMT(request->rename.to), counts[RENAME_USER],
		    counts[RENAME_TREE], counts[RENAME_ALIAS],
		    counts[RENAME_GROUP]);
	admin_preview_note(call, "the users' connections are closed; %s",
			   AFTERWARDS);
}

static void checked(struct admin_call *call)
{
	struct request *request = call->state;
	const struct directory_domain_rename command = {
		.step = DOMAIN_RENAME_BEGIN,
		.domains = request->rename,
	};
	enum err err = call->flow.err;

	if (err) {
		admin_fail(call, err, "%s",
			   request->why->len > 0 ? buf_cstr(request->why)
						 : "cannot read the directory");
		return;
	}
	describe(call);
	ADMIN_PROPOSE(call, DOMAIN_RENAME, domain_rename, &command,
		      "domain rename", begun);
}

static void request_fini(struct admin_call *call)
{
	struct request *request = call->state;

	renamer_fini(&request->renamer);
}

void admin_domain_rename(struct admin_call *call)
{
	struct request *request =
		admin_new_state(call, sizeof(*request), request_fini);

	request->why = admin_buf(call);
	if (node_has(call->node, FEATURE_DOMAIN_RENAME))
		admin_read_on_pool(call, check, checked);
	else
		admin_fail(call, ERR_CANNOT,
			   "a domain can be renamed once all nodes are "
			   "upgraded; see `murderctl status`");
}
