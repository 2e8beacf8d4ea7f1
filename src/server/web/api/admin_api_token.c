/*
 * api-token create, list and revoke.
 */
#include "base/mem.h"
#include "cluster/access/roster_name.h"
#include "node/core/cluster_clock.h"
#include "server/admin/admin_list.h"
#include "server/admin/admin_preview.h"
#include "server/web/api/api_scope.h"
#include "server/web/api/api_secret.h"

static const char *explain_refusal(enum err err)
{
	if (err == ERR_INVALID)
		return "a name has up to 48 letters, digits, '.', '-' and '_'";
	if (err == ERR_NONEXISTENT_PARENT)
		return "the domain does not exist; run `murderctl domain add` "
		       "first";
	return err == ERR_LIMIT ? "a cluster has at most 10000 API tokens"
				: NULL;
}

_Static_assert(API_TOKEN_NAME_MAX == 48 && API_TOKENS_MAX == 10000,
	       "explain_refusal names the limits");

static void wipe_secret(struct admin_call *call)
{
	secret_fini(call->state);
}

static void created(struct admin_call *call)
{
	admin_ok(call, FIELDS("token", buf_slice(call->state)));
}

/* False: the call has failed. An empty --domain must not mean all domains. */
static bool prepare_domain(struct admin_call *call, struct slice *domain_r)
{
	struct slice typed = admin_text_or_none(call, "domain");
	struct buf *domain = admin_buf(call);
	struct buf *why = admin_buf(call);

	if (!json_object_get(call->args, "domain"))
		return true;
	if (roster_name_prepare(ROSTER_DOMAIN, typed, domain, why))
		return admin_fail(call, ERR_INVALID,
				  "the domain name \"%.*s\" %s",
				  SLICE_FMT(typed), buf_cstr(why));
	*domain_r = buf_slice(domain);
	return !api_scope_is_default(call->node->settings, *domain_r) ||
	       admin_fail(call, ERR_CANNOT, API_SCOPE_DEFAULT_TEXT);
}

/* False: the call has failed. */
static bool prepare_grants(struct admin_call *call, struct api_token *token)
{
	if (!admin_given(call, "allow"))
		return true;
	if (!api_grants_parse(admin_text_or_none(call, "allow"),
			      &token->grants) ||
	    token->grants == 0)
		return admin_fail(call, ERR_INVALID,
				  "--allow takes helpdesk, operations, or both "
				  "with a comma");
	if (token->domain.len > 0 && (token->grants & API_GRANT_OPERATIONS))
		return admin_fail(call, ERR_INVALID,
				  "operations concern the whole cluster; leave "
				  "out --domain");
	return true;
}

void admin_api_token_create(struct admin_call *call)
{
	struct buf *secret =
		admin_new_state(call, sizeof(*secret), wipe_secret);
	struct api_token token = {
		.name = admin_name(call),
		.read_only = admin_filled(call, "read-only"),
		.created_ms = node_time_ms(call->node),
	};

	call->explain = explain_refusal;
	if (!prepare_domain(call, &token.domain) ||
	    !prepare_grants(call, &token))
		return;
	api_secret_make(token.name, call->node->random, secret);
	sha256(buf_slice(secret), &token.hash);
	admin_propose(call, 0, DIRECTORY_SETTING_PUT,
		      api_token_add_encode(&token, admin_body(call)),
		      "api-token create", created);
}

static void preview_revocation(struct admin_call *call)
{
	struct slice name = admin_name(call);
	struct api_token token;

	admin_would(call, ADMIN_FINAL, "revoke the API token \"%.*s\"",
		    SLICE_FMT(name));
	if (api_token_find(call->txn, name, &token))
		admin_preview_end(call);
	else
		admin_fail(call, ERR_NOTFOUND,
			   "no API token has this name; see `murderctl "
			   "api-token list`");
}

void admin_api_token_revoke(struct admin_call *call)
{
	call->explain = explain_refusal;
	if (admin_is_preview(call))
		admin_read_directory(call, preview_revocation);
	else
		admin_propose(call, 0, DIRECTORY_SETTING_PUT,
			      api_token_remove_encode(admin_name(call),
						      admin_body(call)),
			      "api-token revoke", admin_done);
}

static json_t *token_json(const struct api_token *token)
{
	struct buf grants = { 0 };
	json_t *item;

	api_grants_format(token->grants, &grants);
	item = FIELDS("name", token->name, "domain",
		      token->domain.len > 0 ? admin_string(token->domain)
					    : json_null(),
		      "read_only", token->read_only, "created_ms",
		      token->created_ms, "allow",
		      grants.len > 0 ? buf_cstr(&grants) : NULL);
	buf_fini(&grants);
	return item;
}

static void list(struct admin_call *call unused_arg, struct store_txn *txn,
		 struct admin_page *page)
{
	struct directory_walk walk;
	struct api_token token;

	api_token_walk(&walk, txn);
	while (api_token_next(&walk, &token))
		field_append(page->items, token_json(&token));
	directory_walk_end(&walk);
}

void admin_api_token_list(struct admin_call *call)
{
	admin_list(call, "tokens", list);
}
