/*
 * Apple's extensions: calendarserver-sharing (sharing.c) and calendar-proxy
 * (delegation.c). Both are views of ACLs. Also the links of published
 * calendars. Private to this folder.
 */
#ifndef DAV_SHARING_H
#define DAV_SHARING_H

#include "dav/request.h"

/* ---- sharing.c ---- */

/* A POST that is not for the outbox. */
void dav_share(struct dav_request *request);

/* DELETE of OWNER~COLLECTION. */
void dav_leave(struct dav_request *request);

/* Appends " (OWNER)" to the title of a collection in another's home set. */
void dav_add_owner_suffix(const struct dav_url *url, struct buf *out);

/* Appends what these extensions add to the resourcetype. */
void dav_add_sharing_type(const struct dav_value *value);

/* The values of the properties with these names. */
unsigned dav_add_invite(const struct dav_value *value);
unsigned dav_add_allowed_sharing_modes(const struct dav_value *value);
unsigned dav_add_shared_url(const struct dav_value *value);

/* ---- delegation.c ---- */

/* Whether the URL is the user's principal, or one of its two groups. */
bool dav_is_own_principal(const struct dav_request *request);

/* Sets `request->selection.delegation` and runs `next`, or refuses. */
void dav_read_delegation(struct dav_request *request, dav_step *next);

/* Appends the responses for the two groups of the target, a user. */
void dav_add_proxy_groups(struct dav_request *request);

/* PROPPATCH of such a group, after dav_resolve. */
void dav_set_delegates(struct dav_request *request);

/* The values of calendar-proxy-read-for and -write-for. */
unsigned dav_add_proxy_read_for(const struct dav_value *value);
unsigned dav_add_proxy_write_for(const struct dav_value *value);

/* Their parts of group-member-set and group-membership. */
unsigned dav_add_proxy_members(const struct dav_value *value);
unsigned dav_add_proxy_memberships(const struct dav_value *value);

/* ---- published.c ---- */

/* Reads a request below DAV_PUBLISHED into its login, and hides the secret. */
void dav_read_link(struct dav_request *request);

/* After that login. */
void dav_get_published(struct dav_request *request);

/* ---- acl.c ---- */

/* The identifier or address in a principal's or a mailto URL; else empty. */
struct slice dav_sharee_of(const struct xml_node *href, struct arena *arena);

#endif
