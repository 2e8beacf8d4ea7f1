/*
 * Asks for the permits that a request needs, and words their refusal.
 *
 * A name is in a domain if it ends with "@" and that domain. A refusal of any
 * other name depends only on its text, so it does not reveal what exists.
 */
#ifndef SERVER_API_SCOPE_H
#define SERVER_API_SCOPE_H

#include <jansson.h>

#include "server/web/api/api_route.h"

#define API_SCOPE_DEFAULT_TEXT                                             \
	"a token cannot be limited to the default_domain: its names also " \
	"stand for names without a domain, which apply in other domains"

struct settings;

struct api_scope {
	const struct settings *settings;
	struct store_txn *txn; /* of the directory */
	struct actor actor;
	const struct api_route *route;
	struct buf *why; /* gets a sentence for a refusal */
};

/* Is this the default domain? Its tokens are refused. */
bool api_scope_is_default(const struct settings *settings, struct slice domain);

/* May the actor use the route at all? */
must_use bool api_scope_allows_route(const struct api_scope *scope);

/* May it give these arguments, which are from api_parse? */
must_use bool api_scope_allows_args(const struct api_scope *scope,
				    const json_t *args);

/* Is a value of the field in the domain? True if it has none by its type. */
bool api_scope_contains(struct slice domain, const struct api_field *field,
			struct slice value);

#endif
