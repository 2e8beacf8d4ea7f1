/*
 * calendarserver-sharing (sharing.h). A share is an entry of the ACL. It needs
 * no reply, so there are no notifications and every invitation is accepted.
 */
#include "dav/sharing.h"

/* ---- properties ---- */

void dav_add_owner_suffix(const struct dav_url *url, struct buf *out)
{
	if (!url->is_alias)
		return;
	XML_ADD(out, " (");
	xml_add_text(url->place.owner, out);
	XML_ADD(out, ")");
}

/* The extension cannot express denials, free-busy access or "anyone". */
static bool is_sharee(const struct dav_collection *collection,
		      const struct dav_ace *ace)
{
	struct slice owner = collection->place.owner;
	struct dav_url url = dav_principal_of(ace->identifier, owner);

	return !ace->negative && (ace->rights & DAV_RIGHT_READ) &&
	       (url.type == DAV_GROUP ||
		(url.type == DAV_USER && !slice_eq(url.user, owner)));
}

static bool has_sharees(const struct dav_collection *collection)
{
	for (size_t i = 0; i < collection->ace_count; i++)
		if (is_sharee(collection, &collection->acl[i]))
			return true;
	return false;
}

void dav_add_sharing_type(const struct dav_value *value)
{
	const struct dav_subject *subject = value->subject;
	const struct dav_url *url = &subject->url;

	if (url->type == DAV_PROXY)
		buf_printf(value->out, "<D:principal/><CS:%s/>",
			   dav_url_proxy_name(url->proxy_writes));
	if (url->type != DAV_COLLECTION || url->place.kind != DAV_CALENDAR)
		return;
	if (url->is_alias)
		XML_ADD(value->out, "<CS:shared/>");
	else if (dav_is_own(subject->collection, value->selection->user) &&
		 has_sharees(subject->collection))
		XML_ADD(value->out, "<CS:shared-owner/>");
}

static void add_person(struct dav_url principal, struct buf *out)
{
	dav_add_href(&principal, out);
	XML_ADD(out, "<CS:common-name>");
	xml_add_text(principal.user, out);
	XML_ADD(out, "</CS:common-name>");
}

static void add_sharee(struct dav_url principal, uint32_t rights,
		       struct buf *out)
{
	XML_ADD(out, "<CS:user>");
	add_person(principal, out);
	buf_printf(out,
		   "<CS:invite-accepted/><CS:access><CS:%s/></CS:access>"
		   "</CS:user>",
		   rights & DAV_RIGHT_WRITE ? "read-write" : "read");
}

/* A sharee without the admin right does not learn of the others. */
unsigned dav_add_invite(const struct dav_value *value)
{
	const struct dav_collection *collection = value->subject->collection;
	struct slice owner = collection->place.owner;
	bool is_alias = value->subject->url.is_alias;

	if (!is_alias && !has_sharees(collection))
		return 404;
	if (is_alias) {
		XML_ADD(value->out, "<CS:organizer>");
		add_person(dav_url_principal(owner, false), value->out);
		XML_ADD(value->out, "</CS:organizer>");
	}
	if (!(collection->rights & DAV_RIGHT_ADMIN))
		add_sharee(dav_url_principal(value->selection->user, false),
			   collection->rights, value->out);
	for (size_t i = 0; i < collection->ace_count; i++) {
		const struct dav_ace *ace = &collection->acl[i];

		if (is_sharee(collection, ace))
			add_sharee(dav_principal_of(ace->identifier, owner),
				   ace->rights, value->out);
	}
	return 200;
}

/* Not can-be-published: clients would ask for a secret that is not stored. */
unsigned dav_add_allowed_sharing_modes(const struct dav_value *value)
{
	if (!(value->subject->collection->rights & DAV_RIGHT_ADMIN))
		return 404;
	XML_ADD(value->out, "<CS:can-be-shared/>");
	return 200;
}

unsigned dav_add_shared_url(const struct dav_value *value)
{
	struct dav_url url = value->subject->url;

	if (!url.is_alias)
		return 404;
	url.is_alias = false;
	url.user = url.place.owner;
	dav_add_href(&url, value->out);
	return 200;
}

/* ---- methods ---- */

static void changed(struct dav_request *request)
{
	if (!dav_failed(request))
		dav_reply(request, request->method == DAV_DELETE ? 204 : 200,
			  NULL);
}

static void edit_sharees(struct dav_request *request)
{
	struct dav_ask_set_acl *ask = &request->ask.set_acl;
	struct dav_ace *acl = arena_zalloc(
		&request->arena, xml_count(request->xml) + 1, sizeof(*acl));

	*ask = (struct dav_ask_set_acl){ .acl = acl, .edits = true };
	XML_FOREACH (request->xml, child) {
		struct dav_ace *ace = &acl[ask->count];

		if (xml_is(child, NS_CALENDARSERVER, "set"))
			ace->rights = xml_child(child, NS_CALENDARSERVER,
						"read-write")
					      ? DAV_SHARE_WRITE
					      : DAV_SHARE_READ;
		else if (!xml_is(child, NS_CALENDARSERVER, "remove"))
			continue;
		ace->identifier = dav_sharee_of(
			xml_child(child, NS_DAV, "href"), &request->arena);
		if (ace->identifier.len == 0) {
			dav_refuse_for(
				request, 403, "D:recognized-principal",
				"An href must be a principal or a mailto URL.");
			return;
		}
		ask->count++;
	}
	dav_ask(request, DAV_ASK_SET_ACL, &request->url.place, changed);
}

void dav_share(struct dav_request *request)
{
	if (request->url.type != DAV_COLLECTION)
		dav_refuse(request, 403,
			   "Only a calendar or an address book can be shared.");
	else if (!xml_is(request->xml, NS_CALENDARSERVER, "share"))
		dav_refuse(request, 400, "The body must be a share element.");
	else if (xml_count(request->xml) > DAV_ACES_MAX)
		dav_refuse_for(request, 403, "D:limited-number-of-aces", NULL);
	else
		edit_sharees(request);
}

void dav_leave(struct dav_request *request)
{
	request->ask.leave = (struct dav_ask_leave){ .returns = false };
	dav_ask(request, DAV_ASK_LEAVE, &request->url.place, changed);
}
