/*
 * domain add, remove and exists.
 */
#include "cluster/access/domains.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/people.h"
#include "server/accounts/recipient/recipient.h"
#include "server/admin/admin_preview.h"
#include "server/admin/users/roster_member.h"

static void describe_domain(struct admin_call *call, struct store_txn *txn,
			    struct slice domain)
{
	enum admin_finality finality = ADMIN_REVERSIBLE;
	struct directory_walk walk;
	struct roster_entry entry;
	struct api_token token;

	roster_walk_members(&walk, txn, ROSTER_DOMAIN, domain);
	while (roster_next(&walk, &entry)) {
		(void)admin_preview_object(call, entry.user,
					   "no longer its administrator");
		finality = ADMIN_FINAL;
	}
	directory_walk_end(&walk);
	api_token_walk(&walk, txn);
	while (api_token_next(&walk, &token)) {
		if (!slice_eq(token.domain, domain))
			continue;
		(void)admin_preview_object(call, token.name,
					   "an API token that is revoked");
		finality = ADMIN_FINAL;
	}
	directory_walk_end(&walk);
	admin_would(call, finality, "remove the domain \"%.*s\"",
		    SLICE_FMT(domain));
}

static const char *explain_refusal(enum err err)
{
	return err == ERR_INUSE ? ROSTER_DOMAIN_IS_RENAMED : NULL;
}

static void set_domain(struct admin_call *call, bool add)
{
	struct directory_domain_set command = { SLICE_NONE, add };
	struct buf *name = admin_buf(call);
	enum err err = ERR_NONE;

	if (!roster_prepare_name(call, ROSTER_DOMAIN, name))
		return;
	command.name = buf_slice(name);
	if (admin_is_preview(call)) {
		describe_domain(call, call->txn, command.name);
		if (!directory_domain_is_added(call->txn, command.name))
			err = ERR_NOTFOUND;
	}
	if (!add && domain_is_in_use(call->txn, command.name))
		admin_warn(call,
			   "the domain still has users or aliases; they stay, "
			   "and are no longer separate from other domains");
	if (!err)
		err = directory_domain_set_encode(&command, admin_body(call));
	call->explain = explain_refusal;
	admin_propose(call, 0, DIRECTORY_DOMAIN_SET, err, "domain", admin_done);
}

static void add_domain(struct admin_call *call)
{
	set_domain(call, true);
}

static void remove_domain(struct admin_call *call)
{
	set_domain(call, false);
}

void admin_domain_add(struct admin_call *call)
{
	admin_read_directory(call, add_domain);
}

void admin_domain_remove(struct admin_call *call)
{
	admin_read_directory(call, remove_domain);
}

void admin_domain_exists(struct admin_call *call)
{
	admin_ok(call, FIELDS("exists", recipient_domain_exists(
						call->node->settings, call->txn,
						admin_name(call))));
}
