/*
 * Responses, paths and ACL entries of other servers (multistatus.h).
 */
#include "dav/multistatus.h"

#include "base/text/percent.h"
#include "dav/properties.h"
#include "http/request.h"
#include "vobject/content.h"

const struct xml_node *multistatus_parse(struct arena *arena, struct slice body,
					 const char **why_r)
{
	struct xml_parser *parser = xml_parser_new(arena);
	const struct xml_node *root =
		xml_parser_feed(parser, body) ? xml_parser_end(parser) : NULL;
	bool too_large;

	*why_r = root ? "the response is not a multistatus"
		      : xml_parser_fault(parser, &too_large);
	xml_parser_free(&parser);
	return xml_is(root, NS_DAV, "multistatus") ? root : NULL;
}

const struct xml_node *multistatus_found(const struct xml_node *propstat)
{
	const struct xml_node *status = xml_child(propstat, NS_DAV, "status");
	struct slice line = status ? slice_trim(status->text) : SLICE_LIT("");

	slice_cut(&line, ' ');
	return slice_has_prefix(line, SLICE_LIT("200"))
		       ? xml_child(propstat, NS_DAV, "prop")
		       : NULL;
}

const struct xml_node *multistatus_prop(const struct xml_node *response,
					const char *ns, const char *name)
{
	if (!response)
		return NULL;
	XML_FOREACH (response, propstat) {
		const struct xml_node *prop =
			xml_child(multistatus_found(propstat), ns, name);

		if (prop)
			return prop;
	}
	return NULL;
}

/* ---- paths ---- */

static struct slice decode(struct arena *arena, struct slice text)
{
	struct buf plain = { 0 };

	if (percent_decode(text, &plain) && plain.len > 0 &&
	    slice_find(buf_slice(&plain), 0) == plain.len)
		text = buf_slice(&plain);
	text = arena_slice(arena, text);
	buf_fini(&plain);
	return text;
}

struct dav_href multistatus_path(struct arena *arena, struct slice text)
{
	struct dav_href href = { "", SLICE_LIT(""), SLICE_LIT(""),
				 SLICE_LIT("") };
	struct buf path = { 0 };
	size_t cut;

	text = slice_trim(text);
	if (slice_has_prefix_nocase(text, SLICE_LIT("http://")) ||
	    slice_has_prefix_nocase(text, SLICE_LIT("https://"))) {
		text = slice_from(text, slice_find(text, '/') + 2);
		text = slice_from(text, slice_find(text, '/'));
	}
	if (!slice_has_prefix(text, SLICE_LIT("/")))
		return href;
	/* Some servers leave names unencoded. */
	percent_encode_some(text, " #?", &path);
	href.path = arena_dup(arena, path.data, path.len);
	buf_fini(&path);
	slice_cut_end(&text, '/');
	for (cut = text.len; cut > 0 && text.data[cut - 1] != '/'; cut--)
		continue;
	href.plain = decode(arena, text);
	href.parent = decode(arena, slice_first(text, cut > 0 ? cut - 1 : 0));
	href.name = decode(arena, slice_from(text, cut));
	return href;
}

struct dav_href multistatus_href(struct arena *arena,
				 const struct xml_node *node)
{
	const struct xml_node *href = xml_child(node, NS_DAV, "href");

	return multistatus_path(arena, href ? href->text : SLICE_LIT(""));
}

/* ---- ACLs ---- */

/*
 * Servers give readers write-properties for their own color, and read-acl. Here
 * the rights behind those would also allow changes.
 */
static uint32_t rights_of(const struct xml_node *privilege)
{
	if (xml_is(privilege, NS_CYRUS, "add-resource"))
		return DAV_RIGHT_INSERT;
	if (xml_is(privilege, NS_CYRUS, "remove-resource"))
		return DAV_RIGHT_DELETE;
	if (xml_is(privilege, NS_CYRUS, "admin"))
		return DAV_RIGHT_ADMIN;
	if (!privilege || vname_in(slice_str(privilege->name),
				   "write-properties read-acl "
				   "read-current-user-privilege-set"))
		return 0;
	return dav_privilege_rights(privilege);
}

static enum multistatus_ace read_principal(struct arena *arena,
					   const struct xml_node *principal,
					   const struct dav_href *owner,
					   struct slice *identifier_r)
{
	const struct xml_node *who = principal ? principal->children : NULL;
	struct dav_href href = multistatus_href(arena, principal);

	*identifier_r = SLICE_LIT("anyone");
	if (xml_is(who, NS_DAV, "all") || xml_is(who, NS_DAV, "authenticated"))
		return MULTISTATUS_ACE_SHARE;
	/* Below the owner's principal are the groups of the delegates. */
	if (xml_is(who, NS_DAV, "self") || xml_is(who, NS_DAV, "owner") ||
	    xml_child(who, NS_DAV, "owner") ||
	    slice_eq(href.plain, owner->plain) ||
	    slice_eq(href.parent, owner->plain))
		return MULTISTATUS_ACE_NONE;
	*identifier_r =
		href.plain.len > 0
			? href.plain
			: slice_str(who ? who->name : "an inverted principal");
	if (href.name.len == 0)
		return MULTISTATUS_ACE_UNKNOWN;
	if (slice_eq(href.parent, owner->parent) &&
	    !dav_is_reserved_name(href.name) && href.name.data[0] != '-')
		*identifier_r = href.name;
	else if (slice_has_suffix(href.parent, SLICE_LIT("/group")) ||
		 slice_has_suffix(href.parent, SLICE_LIT("/groups")))
		*identifier_r = slice_str(arena_printf(arena, "group:%.*s",
						       SLICE_FMT(href.name)));
	else
		return MULTISTATUS_ACE_UNKNOWN;
	return MULTISTATUS_ACE_SHARE;
}

enum multistatus_ace multistatus_ace(struct arena *arena,
				     const struct xml_node *node,
				     const struct dav_href *owner,
				     struct dav_ace *ace_r)
{
	const struct xml_node *deny = xml_child(node, NS_DAV, "deny");
	const struct xml_node *list =
		deny ? deny : xml_child(node, NS_DAV, "grant");

	*ace_r = (struct dav_ace){ .negative = deny != NULL };
	if (!list)
		return MULTISTATUS_ACE_NONE;
	XML_FOREACH (list, privilege)
		ace_r->rights |= rights_of(privilege->children);
	/* Cyrus shows a denial of only `l` or only `r` as one of nothing. */
	if (deny && !list->children)
		ace_r->rights = DAV_RIGHT_LOOKUP | DAV_RIGHT_READ;
	if (ace_r->rights == 0)
		return MULTISTATUS_ACE_NONE;
	dav_ace_complete(ace_r);
	return read_principal(arena, xml_child(node, NS_DAV, "principal"),
			      owner, &ace_r->identifier);
}
