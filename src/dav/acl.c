/*
 * WebDAV's privileges (RFC 3744) in terms of mailbox rights: the properties
 * that show them, and the ACL method.
 */
#include "base/text/percent.h"
#include "dav/request.h"
#include "dav/sharing.h"

#define GROUP_PREFIX "group:"

#define READ (DAV_RIGHT_LOOKUP | DAV_RIGHT_READ)
#define WRITE (DAV_RIGHT_WRITE | DAV_RIGHT_INSERT | DAV_RIGHT_DELETE)
#define ALL (READ | WRITE | DAV_RIGHT_ADMIN)

/* Not rights: the owner has them on the inbox and on the outbox. */
#define DELIVER (1u << 30)
#define SEND (1u << 31)

/* An aggregate comes before what it contains, which has a greater depth. */
static const struct privilege {
	const char *ns;
	const char *name;
	uint32_t rights;
	unsigned depth;
} privileges[] = {
	{ NS_DAV, "all", ALL, 0 },
	{ NS_DAV, "read", READ, 1 },
	{ NS_CALDAV, "read-free-busy", DAV_RIGHT_LOOKUP, 2 },
	{ NS_DAV, "read-current-user-privilege-set", DAV_RIGHT_LOOKUP, 2 },
	{ NS_DAV, "write", WRITE, 1 },
	{ NS_DAV, "write-content", DAV_RIGHT_WRITE, 2 },
	{ NS_DAV, "write-properties", DAV_RIGHT_WRITE, 2 },
	{ NS_DAV, "bind", DAV_RIGHT_INSERT, 2 },
	{ NS_DAV, "unbind", DAV_RIGHT_DELETE, 2 },
	{ NS_CALDAV, "schedule-deliver", DELIVER, 1 },
	{ NS_CALDAV, "schedule-deliver-invite", DELIVER, 2 },
	{ NS_CALDAV, "schedule-deliver-reply", DELIVER, 2 },
	{ NS_CALDAV, "schedule-query-freebusy", DELIVER, 2 },
	{ NS_CALDAV, "schedule-send", SEND, 1 },
	{ NS_CALDAV, "schedule-send-invite", SEND, 2 },
	{ NS_CALDAV, "schedule-send-reply", SEND, 2 },
	{ NS_CALDAV, "schedule-send-freebusy", SEND, 2 },
	{ NS_DAV, "read-acl", DAV_RIGHT_ADMIN, 1 },
	{ NS_DAV, "write-acl", DAV_RIGHT_ADMIN, 1 },
};

/* ---- properties ---- */

static void add_privilege(const struct privilege *privilege, struct buf *out)
{
	XML_ADD(out, "<D:privilege>");
	xml_add_start(privilege->ns, privilege->name, out);
	XML_ADD(out, "/></D:privilege>");
}

/* With `brief`, an aggregate stands for what it contains. */
static void add_privileges(uint32_t rights, bool brief, struct buf *out)
{
	unsigned covered = UINT32_MAX; /* the depths beyond this */

	for (size_t i = 0; i < ARRAY_LEN(privileges); i++) {
		const struct privilege *at = &privileges[i];
		bool has = (rights & at->rights) == at->rights;

		if (brief && at->depth > covered)
			continue;
		covered = has ? at->depth : UINT32_MAX;
		if (has)
			add_privilege(at, out);
	}
}

unsigned dav_add_current_user_privilege_set(const struct dav_value *value)
{
	const struct dav_subject *subject = value->subject;
	uint32_t rights = READ;

	if (subject->url.type == DAV_PROXY &&
	    slice_eq(subject->url.user, value->selection->user))
		rights = READ | DAV_RIGHT_WRITE;
	else if (subject->url.type == DAV_HOME &&
		 dav_is_own(subject->collection, value->selection->user))
		rights = READ | WRITE;
	else if (dav_url_is(&subject->url, DAV_INBOX))
		rights = READ | DAV_RIGHT_DELETE | DELIVER;
	else if (dav_url_is(&subject->url, DAV_OUTBOX))
		rights = READ | SEND;
	else if (subject->url.type != DAV_HOME && subject->collection)
		rights = subject->collection->rights | DAV_RIGHT_LOOKUP;
	add_privileges(rights, false, value->out);
	return 200;
}

unsigned dav_add_supported_privilege_set(const struct dav_value *value)
{
	for (size_t i = 0; i < ARRAY_LEN(privileges); i++) {
		unsigned next = i + 1 < ARRAY_LEN(privileges)
					? privileges[i + 1].depth
					: 0;

		if (!(privileges[i].rights & ALL) &&
		    !dav_url_is_box(&value->subject->url))
			continue;
		XML_ADD(value->out, "<D:supported-privilege>");
		add_privilege(&privileges[i], value->out);
		buf_printf(value->out,
			   "<D:description xml:lang=\"en\">%s</D:description>",
			   privileges[i].name);
		for (; next <= privileges[i].depth; next++)
			XML_ADD(value->out, "</D:supported-privilege>");
	}
	return 200;
}

struct dav_url dav_principal_of(struct slice identifier, struct slice owner)
{
	struct slice prefix = SLICE_LIT(GROUP_PREFIX);

	if (slice_has_prefix(identifier, prefix))
		return dav_url_principal(slice_from(identifier, prefix.len),
					 true);
	if (slice_eq(identifier, SLICE_LIT("anyone")))
		return (struct dav_url){ .type = DAV_NOWHERE };
	return dav_url_principal(
		slice_eq(identifier, SLICE_LIT("owner")) ? owner : identifier,
		false);
}

static void add_ace(const struct dav_subject *subject,
		    const struct dav_ace *ace, struct buf *out)
{
	struct slice owner = subject->collection->place.owner;
	struct dav_url principal = dav_principal_of(ace->identifier, owner);
	const char *verb = ace->negative ? "deny" : "grant";
	struct dav_url parent = subject->url;
	uint32_t rights = ace->rights;

	if (rights & DAV_RIGHT_READ)
		rights |= DAV_RIGHT_LOOKUP;
	if (!(rights & ALL))
		return;
	XML_ADD(out, "<D:ace><D:principal>");
	if (principal.type == DAV_NOWHERE)
		XML_ADD(out, "<D:authenticated/>");
	else
		dav_add_href(&principal, out);
	buf_printf(out, "</D:principal><D:%s>", verb);
	add_privileges(rights, true, out);
	buf_printf(out, "</D:%s>", verb);
	if (principal.type == DAV_USER && slice_eq(principal.user, owner))
		XML_ADD(out, "<D:protected/>");
	if (parent.type == DAV_RESOURCE) {
		parent.type = DAV_COLLECTION;
		XML_ADD(out, "<D:inherited>");
		dav_add_href(&parent, out);
		XML_ADD(out, "</D:inherited>");
	}
	XML_ADD(out, "</D:ace>");
}

/* A negative entry always wins, which is what WebDAV does with the first. */
unsigned dav_add_acl(const struct dav_value *value)
{
	const struct dav_collection *collection = value->subject->collection;

	if (!collection || !(collection->rights & DAV_RIGHT_ADMIN))
		return 403;
	for (size_t i = 0; i < collection->ace_count; i++)
		if (collection->acl[i].negative)
			add_ace(value->subject, &collection->acl[i],
				value->out);
	for (size_t i = 0; i < collection->ace_count; i++)
		if (!collection->acl[i].negative)
			add_ace(value->subject, &collection->acl[i],
				value->out);
	return 200;
}

/* ---- the method; these return a precondition that fails, or NULL ---- */

bool dav_is_reserved_name(struct slice user)
{
	return slice_eq_nocase(user, SLICE_LIT("anyone")) ||
	       slice_eq_nocase(user, SLICE_LIT("anonymous")) ||
	       slice_eq_nocase(user, SLICE_LIT("owner")) ||
	       slice_has_prefix_nocase(user, SLICE_LIT(GROUP_PREFIX));
}

/* Empty: it is no principal's. */
static struct slice identifier_of_url(struct slice href, struct arena *arena)
{
	struct dav_url url = dav_url_parse(href, arena);

	if (!(url.type & DAV_PRINCIPAL) ||
	    (url.type == DAV_USER && dav_is_reserved_name(url.user)))
		return SLICE_NONE;
	return slice_str(arena_printf(arena, "%s%.*s",
				      url.type == DAV_GROUP ? GROUP_PREFIX : "",
				      SLICE_FMT(url.user)));
}

struct slice dav_sharee_of(const struct xml_node *href, struct arena *arena)
{
	struct slice text = href ? slice_trim(href->text) : SLICE_NONE;
	struct buf address = { 0 };
	bool is_valid;

	if (!slice_has_prefix_nocase(text, SLICE_LIT("mailto:")))
		return identifier_of_url(text, arena);
	is_valid =
		percent_decode(slice_from(text, strlen("mailto:")), &address);
	text = arena_take(arena, &address);
	return is_valid && !dav_is_reserved_name(text) ? text : SLICE_NONE;
}

static const char *read_principal(struct dav_request *request,
				  const struct xml_node *principal,
				  struct slice *identifier_r)
{
	const struct xml_node *who = principal ? principal->children : NULL;

	if (xml_is(who, NS_DAV, "all") ||
	    xml_is(who, NS_DAV, "authenticated")) {
		*identifier_r = SLICE_LIT("anyone");
		return NULL;
	}
	if (xml_is(who, NS_DAV, "property") &&
	    xml_child(who, NS_DAV, "owner")) {
		*identifier_r = request->target.collection->place.owner;
		return NULL;
	}
	if (!who || !xml_is(who, NS_DAV, "href"))
		return "D:allowed-principal";
	*identifier_r =
		identifier_of_url(slice_trim(who->text), &request->arena);
	return identifier_r->len > 0 ? NULL : "D:recognized-principal";
}

uint32_t dav_privilege_rights(const struct xml_node *privilege)
{
	for (size_t i = 0; i < ARRAY_LEN(privileges); i++)
		if (xml_is(privilege, privileges[i].ns, privileges[i].name))
			return privileges[i].rights & ALL;
	return 0;
}

void dav_ace_complete(struct dav_ace *ace)
{
	if (ace->rights & DAV_RIGHT_READ)
		ace->rights |= DAV_RIGHT_SEEN;
	if (ace->rights & DAV_RIGHT_DELETE)
		ace->rights |= DAV_RIGHT_EXPUNGE;
	if (!ace->negative)
		ace->rights |= DAV_RIGHT_LOOKUP;
}

static const char *read_rights(const struct xml_node *list, struct dav_ace *ace)
{
	XML_FOREACH (list, child) {
		uint32_t rights = dav_privilege_rights(child->children);

		if (rights == 0)
			return "D:not-supported-privilege";
		ace->rights |= rights;
	}
	dav_ace_complete(ace);
	return ace->rights && list->children ? NULL
					     : "D:not-supported-privilege";
}

static const char *read_ace(struct dav_request *request,
			    const struct xml_node *node, struct dav_ace *ace)
{
	const struct xml_node *grant = xml_child(node, NS_DAV, "grant");
	const struct xml_node *deny = xml_child(node, NS_DAV, "deny");
	const char *failed;

	*ace = (struct dav_ace){ .negative = deny != NULL };
	if (xml_child(node, NS_DAV, "invert"))
		return "D:no-invert";
	if (!grant == !deny)
		return "D:no-ace-conflict";
	failed = read_principal(request, xml_child(node, NS_DAV, "principal"),
				&ace->identifier);
	return failed ? failed : read_rights(deny ? deny : grant, ace);
}

/* Entries for the same principal become one. */
static const char *add_entry(struct dav_ace *acl, size_t *count,
			     const struct dav_ace *ace)
{
	if (ace->negative && *count > 0 && !acl[*count - 1].negative)
		return "D:deny-before-grant";
	for (size_t i = 0; i < *count; i++) {
		if (acl[i].negative == ace->negative &&
		    slice_eq(acl[i].identifier, ace->identifier)) {
			acl[i].rights |= ace->rights;
			return NULL;
		}
	}
	acl[(*count)++] = *ace;
	return NULL;
}

static const char *read_acl(struct dav_request *request,
			    struct dav_ask_set_acl *ask)
{
	struct slice owner = request->target.collection->place.owner;
	size_t count = xml_count(request->xml);
	struct dav_ace *acl;

	if (count > DAV_ACES_MAX)
		return "D:limited-number-of-aces";
	acl = arena_zalloc(&request->arena, count + 1, sizeof(*acl));
	*ask = (struct dav_ask_set_acl){ .acl = acl };
	XML_FOREACH (request->xml, child) {
		const char *failed;
		struct dav_ace ace;

		if (!xml_is(child, NS_DAV, "ace") ||
		    xml_child(child, NS_DAV, "protected"))
			continue;
		failed = read_ace(request, child, &ace);
		if (!failed && !slice_eq(ace.identifier, owner))
			failed = add_entry(acl, &ask->count, &ace);
		else if (!failed && ace.negative)
			failed = "D:no-protected-ace-conflict";
		if (failed)
			return failed;
	}
	return NULL;
}

static void acl_stored(struct dav_request *request)
{
	if (!dav_failed(request))
		dav_reply(request, 200, NULL);
}

static void acl_resolved(struct dav_request *request)
{
	const char *failed = read_acl(request, &request->ask.set_acl);

	if (failed)
		dav_refuse_for(request, 403, failed, NULL);
	else
		dav_ask(request, DAV_ASK_SET_ACL, &request->url.place,
			acl_stored);
}

void dav_acl(struct dav_request *request)
{
	if (request->url.type != DAV_COLLECTION)
		dav_refuse(request, 403,
			   "Only a calendar or an address book has an ACL.");
	else if (!xml_is(request->xml, NS_DAV, "acl"))
		dav_refuse(request, 400, "The body must be a DAV:acl element.");
	else
		dav_resolve(request, acl_resolved);
}
