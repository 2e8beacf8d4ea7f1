/*
 * The routes of the REST API, which are rows of admin_commands.def. Each offers
 * one command, and lists the arguments that a client may give and the keys of
 * the result that it gets. Nothing else passes. The checks of input, the limits
 * of a domain's token and openapi.json are all derived from these lists.
 *
 * Released paths, ids and fields are stable. List no argument that names a file
 * or a host. Give each name its type, as that keeps the token of a domain
 * inside it. test/scenario/commands/api.py fails until it has a sample request
 * for a new route, unless that needs a grant. api_admin.py tries every route
 * with callers who may not use it.
 */
#ifndef SERVER_API_ROUTE_H
#define SERVER_API_ROUTE_H

#include "base/buf.h"
#include "cluster/access/permit.h"
#include "server/admin/admin_arg.h"

#define API_PREFIX "/api/v1"

#define API_INPUTS_MAX 16    /* of a route, wherever they are given */
#define API_TEXT_MAX 1024    /* bytes of a string, by default */
#define API_ARRAY_MAX 1000   /* items of an array in a request */
#define API_PAGE_DEFAULT 100 /* items of a list in one response */
#define API_PAGE_MAX 1000
#define API_NUMBER_MAX ((1ULL << 53) - 1) /* exact in every JSON library */

enum api_route_flag {
	API_CREATES = 1 << 0,   /* the status is 201 */
	API_BY_DOMAIN = 1 << 1, /* a list that takes the parameter "domain" */
	API_UNSORTED = 1 << 2,  /* a list whose command does no paging */
	API_SINGLE = 1 << 3,    /* the result is the list's only item */
	API_DRY_RUN = 1 << 4,   /* it has "dry_run"; needs ADMIN_PREVIEWS */
	/* What domain_bounds.h checks for a domain's token. */
	API_ADDS_USER = 1 << 5,
	API_ADDS_MEMBERS = 1 << 6,
	API_RENAMES_USER = 1 << 7,
	API_REMOVES_USER = 1 << 8,
	API_RESTORES = 1 << 9, /* it is refused while the domain is full */
	API_SEARCH = 1 << 10,  /* a list that takes the parameter "search" */
	/*
	 * The first items, and whether there are more. It has pages only if it
	 * is also API_UNSORTED.
	 */
	API_CAPPED = 1 << 11,
	/* Its "dry_run" is the command's own, and has the usual result. */
	API_OWN_DRY_RUN = 1 << 12,
	API_AUDITED = 1 << 13,  /* a GET that is logged, as it reads mail */
	API_OUTLIVES = 1 << 14, /* the command goes on if the client leaves */
};

/* The routes that run no command, but belong to api_login.h. */
enum api_login_action {
	API_LOGIN_NONE,
	API_LOGIN_OPEN, /* it alone needs no token */
	API_LOGIN_SHOW,
	API_LOGIN_CLOSE,
	/* The administrator's own second factor: enum factor_task. */
	API_LOGIN_FACTOR_SET_UP,
	API_LOGIN_FACTOR_TURN_ON,
	API_LOGIN_FACTOR_RENEW,
	API_LOGIN_FACTOR_TURN_OFF,
};

struct api_route {
	const char *id;      /* the operationId */
	const char *method;  /* GET exactly if the command only reads */
	const char *path;    /* after API_PREFIX: "/users/{user}" */
	const char *command; /* in admin_commands.def */
	/* If it is open to a domain, the names must cover all that it touches.
	 */
	enum action action;
	unsigned flags; /* enum api_route_flag */
	const char *summary;
	/* The API's names of arguments: the query of a GET, else the body. */
	const char *in;
	const struct api_field *out; /* may be NULL, as may the others */
	const char *list;            /* the key of the result's long array */
	/* Its items. The first field is the cursor. */
	const struct api_field *item;
	const char *fixed; /* arguments that are always given: "a=yes b=no" */
	enum api_login_action login;  /* `command` then only names it */
	const struct admin_arg *args; /* in place of the command's, then */
};

/* The last row has no id. */
extern const struct api_route api_routes[];

/* The result with the parameter "dry_run". */
extern const struct api_field api_preview_fields[];

struct api_input {
	struct api_field field;
	enum api_place {
		API_IN_PATH,
		API_IN_QUERY,
		API_IN_BODY
	} where;
};

/* Those of the path are first, in their order. */
struct api_inputs {
	struct api_input at[API_INPUTS_MAX];
	size_t count;
};

/* Everything that a client may give to the route. */
struct api_inputs api_route_inputs(const struct api_route *route);

/* NULL: there is none, and the methods of the path are appended to `allow`. */
const struct api_route *api_route_find(struct slice method, struct slice path,
				       struct buf *allow);

/* The longest string or the largest number that the field takes. */
uint64_t api_field_max(const struct api_field *field);

static inline const char *api_field_key(const struct api_field *field)
{
	return field->key ? field->key : field->name;
}

static inline bool api_field_has_domain(const struct api_field *field)
{
	return field->type == API_DOMAIN || field->type == API_NAME ||
	       field->type == API_ACCOUNT || field->type == API_MAILBOX;
}

static inline bool api_field_is_numeric(const struct api_field *field)
{
	return field->type == API_NUMBER || field->type == API_QUOTA_BYTES ||
	       field->type == API_QUOTA_COUNT;
}

static inline bool api_route_only_reads(const struct api_route *route)
{
	return strcmp(route->method, "GET") == 0;
}

static inline bool api_route_has_body(const struct api_route *route)
{
	return route->in && !api_route_only_reads(route);
}

static inline bool api_route_is_list(const struct api_route *route)
{
	return route->list && !(route->flags & API_SINGLE);
}

static inline bool api_route_is_paged(const struct api_route *route)
{
	return api_route_is_list(route) &&
	       (!(route->flags & API_CAPPED) || (route->flags & API_UNSORTED));
}

#endif
