/*
 * Reads from another CalDAV or CardDAV server. Every call blocks. Requests, and
 * with them passwords, go only to the host of `url`.
 */
#ifndef CMD_DAV_REMOTE_H
#define CMD_DAV_REMOTE_H

#include "dav/multistatus.h"
#include "io/net/http_client.h"

#define REMOTE_CONNECTIONS 4
#define REMOTE_GETS_MAX 16 /* of one call */

struct remote {
	struct io_http *http;
	const char *url;
	const char *ca; /* may be NULL */
	const char *login, *password;
	const char *acts_for; /* `login` is a proxy user; or NULL */
	struct arena *arena;  /* of all results */

	/* After a failure. */
	const char *why;
	unsigned status; /* of HTTP; 0: there was no response */
};

/* The URL of a path. */
const char *remote_url(struct remote *remote, const char *path);

/*
 * The multistatus for a path, and with `members` for those too; or NULL.
 * `props` is XML with the prefixes of XML_PREFIXES; NULL asks for all
 * properties.
 */
const struct xml_node *remote_find(struct remote *remote, const char *path,
				   bool members, const char *props);

/* The response about the path itself, or NULL. */
const struct xml_node *remote_describe(struct remote *remote, const char *path,
				       const char *props);

/* Finds the user's principal (RFC 6764 section 6). False: it has failed. */
bool remote_principal(struct remote *remote, struct dav_href *principal_r);

/* Fetches resources. The caller frees the bodies. */
void remote_get(struct remote *remote, const struct dav_href *hrefs,
		size_t count, struct io_http_call *calls);

#endif
