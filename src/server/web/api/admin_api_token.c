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

struct creation {
	struct buf secret;
	struct buf domain;
	struct buf why;
};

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

static void creation_fini(struct admin_call *call)
{
	struct creation *creation = call->state;

	secret_fini(&creation->secret);
	buf_fini(&creation->domain);
	buf_fini(&creation->why);
	mem_free(creation);
}

static void created(struct admin_call *call)
{
	struct creation *creation = call->state;

	admin_ok(call,
		 json_pack("{s:s}", "token", buf_cstr(&creation->secret)));
}

/* False: the call has failed. An empty --domain must not mean all domains. */
static bool prepare_domain(struct admin_call *call, struct creation *creation)
{
	struct slice typed = admin_text_or_none(call, "domain");

	if (!json_object_get(call->args, "domain"))
		return true;
	if (roster_name_prepare(ROSTER_DOMAIN, typed, &creation->domain,
				&creation->why))
		admin_fail(call, ERR_INVALID, "the domain name \"%.*s\" %s",
			   SLICE_FMT(typed), buf_cstr(&creation->why));
	else if (api_scope_is_default(call->node->settings,
				      buf_slice(&creation->domain)))
		admin_fail(call, ERR_CANNOT, API_SCOPE_DEFAULT_TEXT);
	else
		return true;
	return false;
}

void admin_api_token_create(struct admin_call *call)
{
	struct creation *creation = mem_zalloc(1, sizeof(*creation));
	struct api_token token = {
		.read_only = admin_text_or_none(call, "read-only").len > 0,
		.created_ms = node_time_ms(call->node),
	};

	call->state = creation;
	call->fini = creation_fini;
	call->explain = explain_refusal;
	if (!admin_has(call, FEATURE_API_TOKENS) ||
	    !admin_text(call, "name", &token.name) ||
	    !prepare_domain(call, creation))
		return;
	token.domain = buf_slice(&creation->domain);
	api_secret_make(token.name, call->node->random, &creation->secret);
	sha256(buf_slice(&creation->secret), &token.hash);
	admin_propose(call, 0, DIRECTORY_SETTING_PUT,
		      api_token_add_encode(&token, admin_body(call)),
		      "api-token create", created);
}

static void revoked(struct admin_call *call)
{
	admin_ok(call, NULL);
}

static void preview_revocation(struct admin_call *call)
{
	struct slice name = admin_text_or_none(call, "name");
	struct api_token token;
	struct store_txn *txn;
	bool found;

	if (!admin_read(call, 0, &txn))
		return;
	found = api_token_find(txn, name, &token);
	if (!admin_read_end(call, &txn))
		return;
	admin_would(call, ADMIN_FINAL, "revoke the API token \"%.*s\"",
		    SLICE_FMT(name));
	if (found)
		admin_preview_end(call);
	else
		admin_fail(call, ERR_NOTFOUND,
			   "no API token has this name; see `murderctl "
			   "api-token list`");
}

void admin_api_token_revoke(struct admin_call *call)
{
	struct slice name;

	call->explain = explain_refusal;
	if (!admin_has(call, FEATURE_API_TOKENS) ||
	    !admin_text(call, "name", &name))
		return;
	if (admin_is_preview(call))
		admin_read_index(call, 0, preview_revocation);
	else
		admin_propose(call, 0, DIRECTORY_SETTING_PUT,
			      api_token_remove_encode(name, admin_body(call)),
			      "api-token revoke", revoked);
}

static json_t *token_json(const struct api_token *token)
{
	return json_pack("{s:o, s:o?, s:b, s:I}", "name",
			 admin_string(token->name), "domain",
			 token->domain.len > 0 ? admin_string(token->domain)
					       : NULL,
			 "read_only", (int)token->read_only, "created_ms",
			 (json_int_t)token->created_ms);
}

static void list(struct admin_call *call unused_arg, struct store_txn *txn,
		 struct admin_page *page)
{
	struct directory_walk walk;
	struct api_token token;

	api_token_walk(&walk, txn);
	while (api_token_next(&walk, &token))
		json_array_append_new(page->items, token_json(&token));
	directory_walk_end(&walk);
}

void admin_api_token_list(struct admin_call *call)
{
	admin_list(call, "tokens", list);
}
