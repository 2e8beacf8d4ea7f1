/*
 * The checks of api_scope.h.
 */
#include "server/web/api/api_scope.h"

#include "auth/keys.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "cluster/access/access.h"
#include "node/settings/user_names.h"
#include "server/web/api/api_parse.h"

#define DEFAULT_LOGIN_TEXT                                                     \
	"the default_domain needs an administrator of the whole cluster: its " \
	"names also apply in other domains"

bool api_scope_is_default(const struct settings *settings, struct slice domain)
{
	return domain.len > 0 &&
	       letter_case_eq(domain, user_names_default_domain(settings));
}

bool api_scope_is_administrator(struct store_txn *txn, struct slice user)
{
	struct directory_account account;

	directory_account_get(txn, user, &account);
	return account.admin;
}

bool api_scope_contains(struct slice domain, const struct api_field *field,
			struct slice value)
{
	struct slice local;

	if (domain.len == 0 || !api_field_has_domain(field))
		return true;
	if (field->type == API_MAILBOX)
		value = names_domain(value);
	else if (field->type != API_DOMAIN)
		names_split_user(value, &local, &value);
	return letter_case_eq(value, domain);
}

/* What a refusal asks for. */
static const char *wider(const struct api_scope *scope)
{
	return scope->is_login ? "an administrator of the whole cluster"
			       : "a token for the whole cluster";
}

static unsigned missing_grant(const struct api_scope *scope)
{
	unsigned flags = scope->route->flags;
	unsigned needed = (flags & API_HELPDESK ? API_GRANT_HELPDESK : 0) |
			  (flags & API_OPERATIONS ? API_GRANT_OPERATIONS : 0);

	if (scope->is_login && (flags & API_RESETS_FACTOR))
		return 0;
	return needed & ~(unsigned)scope->token.grants;
}

/*
 * Could the token gain rights by logging in as an administrator? Even that of a
 * domain resets second factors.
 */
static bool would_gain(const struct api_scope *scope)
{
	return scope->settings->admin_page &&
	       !(scope->token.grants & API_GRANT_OPERATIONS);
}

bool api_scope_allows_route(const struct api_scope *scope)
{
	const struct api_token *token = &scope->token;

	/* The page must be able to say why nothing else works, and sign out. */
	if (scope->route->login && scope->is_login)
		return true;
	if (scope->route->login)
		buf_add_str(scope->why,
			    "this request needs the token of a login");
	else if (token->read_only && !api_route_only_reads(scope->route))
		buf_add_str(scope->why, "the token is read-only");
	else if (token->domain.len > 0 &&
		 !(scope->route->flags & API_FOR_DOMAINS))
		buf_printf(scope->why, "this request needs %s", wider(scope));
	else if (missing_grant(scope))
		buf_printf(scope->why,
			   "this request needs a token that was created with "
			   "--allow %s",
			   api_grant_name(missing_grant(scope)));
	else if ((scope->route->flags & API_APPOINTS) && would_gain(scope))
		buf_add_str(scope->why,
			    "the administrator of a domain can log in to the "
			    "administrator's page, so this needs a token that "
			    "was created with --allow operations");
	else if (token->domain.len > 0 &&
		 (scope->route->flags & API_CLAIMS_NAME) &&
		 login_settings_are_external(scope->settings))
		buf_printf(scope->why,
			   "this request would override the account source, "
			   "so it needs %s",
			   wider(scope));
	else if (api_scope_is_default(scope->settings, token->domain))
		buf_add_str(scope->why, scope->is_login
						? DEFAULT_LOGIN_TEXT
						: API_SCOPE_DEFAULT_TEXT);
	else
		return true;
	return false;
}

/* With an administrator's password, a token could log in and have all grants.
 */
static bool guards_administrators(const struct api_scope *scope)
{
	return (scope->route->flags & API_CLAIMS_NAME) && would_gain(scope);
}

static bool allows_in_cluster(const struct api_scope *scope,
			      const struct api_field *field, struct slice name)
{
	struct directory_user user;

	if (field->type != API_ACCOUNT ||
	    !user_names_resolve(scope->settings, scope->txn, name, &user) ||
	    !access_is_administrator(scope->txn, user.name))
		return true;
	buf_printf(scope->why,
		   "\"%.*s\" can log in to the administrator's page, so this "
		   "needs a token that was created with --allow operations",
		   SLICE_FMT(name));
	return false;
}

static bool allows_in_domain(const struct api_scope *scope,
			     const struct api_field *field, struct slice name)
{
	struct slice domain = scope->token.domain;
	struct directory_user user;
	bool inside = api_scope_contains(domain, field, name);
	bool is_user =
		inside && field->type != API_DOMAIN &&
		user_names_resolve(scope->settings, scope->txn, name, &user);

	if (!inside ||
	    (is_user && !api_scope_contains(domain, field, user.name)))
		buf_printf(scope->why, "\"%.*s\" is outside %s domain, %.*s",
			   SLICE_FMT(name),
			   scope->is_login ? "your" : "the token's",
			   SLICE_FMT(domain));
	else if (is_user && field->type == API_ACCOUNT &&
		 (!api_route_only_reads(scope->route) ||
		  (scope->route->flags & API_HELPDESK)) &&
		 access_is_privileged(scope->txn, user.name))
		buf_printf(scope->why,
			   "\"%.*s\" is an administrator or a service account; "
			   "%s needs %s",
			   SLICE_FMT(name),
			   scope->route->flags & API_HELPDESK ? "its mail"
							      : "changing it",
			   wider(scope));
	else
		return true;
	return false;
}

/* A stolen login must not do without the password and a code. */
static bool allows_reset(const struct api_scope *scope, struct slice name)
{
	struct directory_user user;

	if (!scope->is_login ||
	    !user_names_resolve(scope->settings, scope->txn, name, &user) ||
	    !slice_eq(user.name, scope->token.name))
		return true;
	buf_add_str(scope->why, "turning off your own two-factor login needs "
				"your password and a code");
	return false;
}

static bool allows_spelling(const struct api_scope *scope,
			    const struct api_field *field, struct slice name)
{
	if (scope->token.domain.len > 0)
		return allows_in_domain(scope, field, name);
	return scope->route->flags & API_RESETS_FACTOR
		       ? allows_reset(scope, name)
		       : allows_in_cluster(scope, field, name);
}

/* Commands use a name as it was typed, after SASLprep, or after NFKC. */
static bool allows_name(const struct api_scope *scope,
			const struct api_field *field, struct slice typed)
{
	struct buf prepared = { 0 };
	struct buf normal = { 0 };
	bool allowed = allows_spelling(scope, field, typed);

	if (allowed && !auth_user_prepare(typed, &prepared))
		allowed = allows_spelling(scope, field, buf_slice(&prepared));
	if (allowed && !unicode_nfkc(typed, &normal))
		allowed = allows_spelling(scope, field, buf_slice(&normal));
	buf_fini(&prepared);
	buf_fini(&normal);
	return allowed;
}

static bool allows_field(const struct api_scope *scope,
			 const struct api_field *field, const json_t *args)
{
	const json_t *value = json_object_get(args, api_field_key(field));

	if (!value && field->opposite)
		value = json_object_get(args, field->opposite);
	if (value && (field->flags & API_CLUSTER) &&
	    scope->token.domain.len > 0) {
		buf_printf(scope->why, "\"%s\" needs %s", field->name,
			   wider(scope));
		return false;
	}
	if (!value || !api_field_has_domain(field))
		return true;
	if (!json_is_array(value))
		return allows_name(scope, field, api_string(value));
	for (size_t i = 0; i < json_array_size(value); i++)
		if (!allows_name(scope, field,
				 api_string(json_array_get(value, i))))
			return false;
	return true;
}

bool api_scope_allows_args(const struct api_scope *scope, const json_t *args)
{
	struct api_inputs inputs = api_route_inputs(scope->route);

	if ((scope->route->flags & API_REVIVES) &&
	    !(scope->token.grants & API_GRANT_OPERATIONS) &&
	    api_string(json_object_get(args, "no-password")).len == 0) {
		buf_add_str(scope->why,
			    "an old password may be an administrator's: give "
			    "\"no_password\": true, or use a token that was "
			    "created with --allow operations");
		return false;
	}
	if (scope->token.domain.len == 0 && !guards_administrators(scope) &&
	    !(scope->route->flags & API_RESETS_FACTOR))
		return true;
	for (size_t i = 0; i < inputs.count; i++)
		if (!allows_field(scope, inputs.at[i].field, args))
			return false;
	return true;
}
