/*
 * The URLs of JMAP, and what the head of a request asks for.
 */
#ifndef JMAP_ROUTE_H
#define JMAP_ROUTE_H

#include "base/arena.h"
#include "http/request.h"
#include "http/response.h"

#define JMAP_WELL_KNOWN "/.well-known/jmap"
#define JMAP_ROOT "/jmap/"

enum jmap_endpoint {
	JMAP_NOWHERE,
	JMAP_SESSION,
	JMAP_API,
	JMAP_UPLOAD,
	JMAP_DOWNLOAD,
	JMAP_EVENTS,
};

/* Strings are decoded and in the arena. */
struct jmap_route {
	enum jmap_endpoint endpoint;
	const char *allow;  /* its HTTP methods */
	bool allows_method; /* that of the request */
	bool head_only;     /* the method is HEAD */
	struct slice type;  /* of the body; of a download as it is wanted */
	struct slice account;
	struct slice blob;
	/* JMAP_DOWNLOAD */
	struct slice name;
	struct slice range;
	struct slice if_range;
	/* JMAP_EVENTS */
	struct slice types;
	struct slice close_after;
	struct slice ping;
	struct slice last_event;
	bool only_states; /* no stream: the response has them by account */
};

/* Whether the path is JMAP's on a listener that also serves DAV. */
bool jmap_has_path(struct slice path);

struct jmap_route jmap_route_of(const struct http_request *request,
				struct arena *arena);

/* "https://host:port" by the request's fields. Empty: they name no host. */
struct slice jmap_base_url(const struct http_request *request, bool has_tls,
			   struct arena *arena);

/*
 * Adds the fields of CORS for a request from one of `origins`, which may have
 * "*". Returns their number.
 */
size_t jmap_cors_fields(const struct http_request *request,
			char *const *origins, size_t count,
			struct http_field *fields_r);

/* Problem details (RFC 7807). `type` and `limit` may be NULL. */
#define JMAP_PROBLEM_TYPE "application/problem+json"
void jmap_add_problem(unsigned status, const char *type, const char *limit,
		      const char *detail, struct buf *out);

#endif
