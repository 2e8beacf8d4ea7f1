/*
 * calendar-proxy (sharing.h). A user's principal contains two groups, whose
 * members may read or also write all calendars of that user.
 */
#include "dav/sharing.h"

#include "base/panic.h"

static bool grants_write(const struct dav_ace *ace)
{
	return ace->rights & DAV_RIGHT_WRITE;
}

bool dav_is_own_principal(const struct dav_request *request)
{
	return (request->url.type & (DAV_USER | DAV_PROXY)) &&
	       slice_eq(request->target.principal->name, request->user);
}

/* A user of a foreign backend (ERR_CANNOT) has no delegates. */
static void got_delegation(struct dav_request *request)
{
	struct dav_ask_delegates *copy =
		ARENA_NEW(&request->arena, struct dav_ask_delegates);

	if (request->ask.head.err != ERR_CANNOT && dav_failed(request))
		return;
	*copy = request->ask.delegates;
	request->selection.delegation = copy;
	request->resolved(request);
}

void dav_read_delegation(struct dav_request *request, dav_step *next)
{
	const struct dav_url home = dav_url_home(DAV_CALENDAR, request->user);

	request->resolved = next;
	request->ask.delegates = (struct dav_ask_delegates){ 0 };
	dav_ask(request, DAV_ASK_DELEGATES, &home.place, got_delegation);
}

/* ---- properties ---- */

void dav_add_proxy_groups(struct dav_request *request)
{
	for (int writes = 0; writes < 2; writes++) {
		const struct dav_subject group = {
			.url = dav_url_proxy(request->url.user, writes),
		};

		dav_add_response(&request->selection, &group, SLICE_NONE,
				 &request->body);
	}
}

static unsigned add_principals(const struct dav_value *value,
			       const struct dav_ace *aces, size_t count,
			       bool writes)
{
	for (size_t i = 0; i < count; i++) {
		struct dav_url url = dav_principal_of(aces[i].identifier,
						      value->selection->user);

		if (grants_write(&aces[i]) == writes && url.type != DAV_NOWHERE)
			dav_add_link(value, url);
	}
	return 200;
}

static unsigned add_owners(const struct dav_value *value, bool writes)
{
	const struct dav_ask_delegates *all = value->selection->delegation;

	return all ? add_principals(value, all->owners, all->owner_count,
				    writes)
		   : 403;
}

unsigned dav_add_proxy_read_for(const struct dav_value *value)
{
	return add_owners(value, false);
}

unsigned dav_add_proxy_write_for(const struct dav_value *value)
{
	return add_owners(value, true);
}

unsigned dav_add_proxy_members(const struct dav_value *value)
{
	const struct dav_ask_delegates *all = value->selection->delegation;

	return all ? add_principals(value, all->delegates, all->delegate_count,
				    value->subject->url.proxy_writes)
		   : 403;
}

unsigned dav_add_proxy_memberships(const struct dav_value *value)
{
	const struct dav_ask_delegates *all = value->selection->delegation;

	for (size_t i = 0; all && i < all->owner_count; i++)
		dav_add_link(value,
			     dav_url_proxy(all->owners[i].identifier,
					   grants_write(&all->owners[i])));
	return 200;
}

/* ---- PROPPATCH ---- */

/* The group-member-set element; NULL if the request has anything else. */
static const struct xml_node *members_of(const struct xml_node *update)
{
	const struct xml_node *list =
		xml_child(xml_child(update, NS_DAV, "set"), NS_DAV, "prop");

	if (!list || xml_count(update) != 1 || xml_count(list) != 1)
		return NULL;
	return xml_child(list, NS_DAV, "group-member-set");
}

static void members_stored(struct dav_request *request)
{
	struct buf *out = &request->body;

	if (dav_failed(request))
		return;
	dav_multistatus_begin(request);
	XML_ADD(out, "<D:response>");
	dav_add_href(&request->url, out);
	XML_ADD(out, "<D:propstat><D:prop><D:group-member-set/></D:prop>");
	dav_add_status(200, out);
	XML_ADD(out, "</D:propstat></D:response>\n");
	dav_multistatus_end(request);
}

/* Removes all members and adds the new ones: the last edit of each counts. */
static void replace_members(struct dav_request *request)
{
	const struct dav_ask_delegates *old = request->selection.delegation;
	const struct xml_node *members = members_of(request->xml);
	struct dav_ask_set_acl *ask = &request->ask.set_acl;
	bool writes = request->url.proxy_writes;
	struct dav_ace *acl = arena_zalloc(
		&request->arena, old->delegate_count + xml_count(members) + 1,
		sizeof(*acl));

	MUST(members); /* the request was refused otherwise */
	*ask = (struct dav_ask_set_acl){ .acl = acl, .edits = true };
	for (size_t i = 0; i < old->delegate_count; i++)
		if (grants_write(&old->delegates[i]) == writes)
			acl[ask->count++].identifier =
				old->delegates[i].identifier;
	XML_FOREACH (members, href) {
		struct dav_ace *ace = &acl[ask->count++];

		ace->identifier = dav_sharee_of(href, &request->arena);
		ace->rights = writes ? DAV_SHARE_WRITE : DAV_SHARE_READ;
		if (ace->identifier.len == 0) {
			dav_refuse_for(request, 403, "D:recognized-principal",
				       "A member must be a user or a group.");
			return;
		}
	}
	dav_ask(request, DAV_ASK_SET_ACL, &old->ask.place, members_stored);
}

void dav_set_delegates(struct dav_request *request)
{
	const struct xml_node *members = members_of(request->xml);

	if (!dav_is_own_principal(request))
		dav_refuse_for(request, 403, "D:need-privileges",
			       "You can choose only your own delegates.");
	else if (!members)
		dav_refuse(request, 403,
			   "Only group-member-set can be set here.");
	else if (xml_count(members) > DAV_ACES_MAX)
		dav_refuse_for(request, 403, "D:limited-number-of-aces", NULL);
	else
		dav_read_delegation(request, replace_members);
}
