/*
 * Reads another server's answer to PROPFIND, for a migration. Results are in
 * the arena or point into the tree.
 */
#ifndef DAV_MULTISTATUS_H
#define DAV_MULTISTATUS_H

#include "dav/port.h"
#include "dav/xml.h"

#define NS_CYRUS "http://cyrusimap.org/ns/"

/* The multistatus element; or NULL, with the reason in `why_r`. */
const struct xml_node *multistatus_parse(struct arena *arena, struct slice body,
					 const char **why_r);

/* The prop element of a propstat whose status is 200; else NULL. */
const struct xml_node *multistatus_found(const struct xml_node *propstat);

/* A property that a response has. `response` and the result may be NULL. */
const struct xml_node *multistatus_prop(const struct xml_node *response,
					const char *ns, const char *name);

/* A path on that server. All of it is empty if there is none. */
struct dav_href {
	const char *path;   /* for a request: encoded, and starts with '/' */
	struct slice plain; /* decoded, without a final '/' */
	struct slice parent,
		name; /* `plain` before and after its last segment's '/' */
};

/* Of a path or a URL, whose host is ignored. */
struct dav_href multistatus_path(struct arena *arena, struct slice text);

/* Of the first href in `node`, which may be NULL. */
struct dav_href multistatus_href(struct arena *arena,
				 const struct xml_node *node);

enum multistatus_ace {
	MULTISTATUS_ACE_SHARE,
	MULTISTATUS_ACE_NONE,    /* it is the owner's, or has no effect here */
	MULTISTATUS_ACE_UNKNOWN, /* the identifier only describes the principal
				  */
};

/* Reads an entry of an ACL that was fetched as its owner. */
enum multistatus_ace multistatus_ace(struct arena *arena,
				     const struct xml_node *node,
				     const struct dav_href *owner,
				     struct dav_ace *ace_r);

#endif
