/*
 * The checks of api_scope.h.
 */
#include "server/web/api/api_scope.h"

#include "auth/keys.h"
#include "base/text/idn.h"
#include "base/text/letter_case.h"
#include "base/text/unicode.h"
#include "cluster/directory/accounts/api_token.h"
#include "cluster/directory/accounts/domain_form.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/settings/user_names.h"
#include "server/accounts/recipient/recipient.h"
#include "server/web/api/api_parse.h"

#define DEFAULT_LOGIN_TEXT                                                     \
	"the default_domain needs an administrator of the whole cluster: its " \
	"names also apply in other domains"

bool api_scope_is_default(const struct settings *settings, struct slice domain)
{
	return domain.len > 0 &&
	       idn_eq(domain, user_names_default_domain(settings));
}

static struct slice domain_of(const struct api_field *field, struct slice value)
{
	struct slice local;

	if (field->type == API_MAILBOX)
		return names_domain(value);
	if (field->type != API_DOMAIN)
		names_split_user(value, &local, &value);
	return value;
}

bool api_scope_contains(struct slice domain, const struct api_field *field,
			struct slice value)
{
	return domain.len == 0 || !api_field_has_domain(field) ||
	       letter_case_eq(domain_of(field, value), domain);
}

/* ---- refusals ---- */

static bool is_login(const struct api_scope *scope)
{
	return scope->actor.kind == ACTOR_USER;
}

/* What a refusal asks for. */
static const char *wider(const struct api_scope *scope)
{
	return is_login(scope) ? "an administrator of the whole cluster"
			       : "a token for the whole cluster";
}

/* Without a name, the request has not got past the actor's own domain. */
static void explain_outside(const struct api_scope *scope, struct slice name)
{
	if (name.len == 0)
		buf_add_str(scope->why, is_login(scope)
						? DEFAULT_LOGIN_TEXT
						: API_SCOPE_DEFAULT_TEXT);
	else
		buf_printf(scope->why, "\"%.*s\" is outside %s domain, %.*s",
			   SLICE_FMT(name),
			   is_login(scope) ? "your" : "the token's",
			   SLICE_FMT(scope->actor.domain));
}

static void explain_page(const struct api_scope *scope, struct slice name)
{
	if (name.len == 0)
		buf_add_str(scope->why, "the administrator of a domain");
	else
		buf_printf(scope->why, "\"%.*s\"", SLICE_FMT(name));
	buf_add_str(scope->why,
		    " can log in to the administrator's page, so this needs a "
		    "token that was created with --allow operations");
}

static const char *protected_part(enum action action)
{
	if (action == ACTION_SEARCH_MAIL || action == ACTION_CHANGE_MAIL)
		return "its mail";
	if (action == ACTION_TRACE_SESSIONS)
		return "tracing it";
	return action == ACTION_SHOW_SCRIPTS ? "reading its scripts"
					     : "changing it";
}

/* Does the permit allow the route? `name` is the argument that it is for. */
static bool allows(const struct api_scope *scope, struct permit permit,
		   struct slice name)
{
	enum action action = scope->route->action;
	struct buf *why = scope->why;

	switch (permit_obstacle(&permit, action)) {
	case OBSTACLE_NONE:
		return true;
	case OBSTACLE_ACTOR:
		buf_add_str(why, "this request needs the token of a login");
		break;
	case OBSTACLE_READ_ONLY:
		buf_add_str(why, "the token is read-only");
		break;
	case OBSTACLE_CLUSTER:
		buf_printf(why, "this request needs %s", wider(scope));
		break;
	case OBSTACLE_OUTSIDE:
		explain_outside(scope, name);
		break;
	case OBSTACLE_PRIVILEGED:
		buf_printf(why,
			   "\"%.*s\" is an administrator or a service account; "
			   "%s needs %s",
			   SLICE_FMT(name), protected_part(action),
			   wider(scope));
		break;
	case OBSTACLE_SOURCE:
		buf_printf(why,
			   "this request would override the account source, "
			   "so it needs %s",
			   wider(scope));
		break;
	case OBSTACLE_OWN:
		buf_add_str(why, "turning off your own two-factor login needs "
				 "your password and a code");
		break;
	case OBSTACLE_GRANT:
		buf_printf(why,
			   "this request needs a token that was created with "
			   "--allow %s",
			   api_grant_name(action_grants(action)));
		break;
	case OBSTACLE_PAGE:
		explain_page(scope, name);
		break;
	}
	return false;
}

/* ---- the route and its arguments ---- */

static bool scope_allows(const struct api_scope *scope, enum action action)
{
	struct permit permit = permit_for_realm(scope->txn, &scope->actor);

	return permit_allows(&permit, action);
}

bool api_scope_allows_route(const struct api_scope *scope)
{
	return allows(scope, permit_for_realm(scope->txn, &scope->actor),
		      SLICE_NONE);
}

/* For the domain of the name that the command will use. */
static struct permit permit_by_text(const struct api_scope *scope,
				    const struct api_field *field,
				    struct slice typed)
{
	struct slice default_domain =
		user_names_default_domain(scope->settings);
	struct buf name = { 0 };
	struct permit permit;

	buf_add_slice(&name, typed);
	if (field->type == API_MAILBOX)
		directory_mailbox_resolve(scope->txn, default_domain, &name);
	else if (field->type == API_DOMAIN)
		domain_respell(scope->txn, default_domain, &name);
	else
		domain_respell_name(scope->txn, default_domain, &name);
	permit = permit_for_domain(scope->txn, &scope->actor,
				   domain_of(field, buf_slice(&name)));
	buf_fini(&name);
	return permit;
}

static bool allows_spelling(const struct api_scope *scope,
			    const struct api_field *field, struct slice name)
{
	struct directory_user user;

	if (!allows(scope, permit_by_text(scope, field, name), name))
		return false;
	if (field->type == API_DOMAIN)
		return true;
	if (recipient_is_reserved(scope->settings, scope->txn, &scope->actor,
				  name, &user))
		return allows(scope,
			      permit_for_account(scope->txn, &scope->actor,
						 user.name),
			      user.name);
	if (!user_names_resolve(scope->settings, scope->txn, name, &user))
		return true;
	return allows(scope,
		      field->type == API_ACCOUNT
			      ? permit_for_account(scope->txn, &scope->actor,
						   user.name)
			      : permit_by_text(scope, field, user.name),
		      name);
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
	    !scope_allows(scope, ACTION_MANAGE_CLUSTER)) {
		buf_printf(scope->why, "\"%s\" needs %s", field->name,
			   wider(scope));
		return false;
	}
	if (!value || !api_field_has_domain(field))
		return true;
	if (!json_is_array(value))
		return allows_name(scope, field, field_slice(value));
	for (size_t i = 0; i < json_array_size(value); i++)
		if (!allows_name(scope, field,
				 field_slice(json_array_get(value, i))))
			return false;
	return true;
}

bool api_scope_allows_args(const struct api_scope *scope, const json_t *args)
{
	struct api_inputs inputs = api_route_inputs(scope->route);

	if (scope->route->action == ACTION_UNDELETE_ANY &&
	    !scope_allows(scope, ACTION_REVIVE) &&
	    field_slice(json_object_get(args, "with_credentials")).len > 0) {
		buf_add_str(scope->why,
			    "an old password may be an administrator's: leave "
			    "out \"with_credentials\", or use a token that was "
			    "created with --allow operations");
		return false;
	}
	for (size_t i = 0; i < inputs.count; i++)
		if (!allows_field(scope, &inputs.at[i].field, args))
			return false;
	return true;
}
