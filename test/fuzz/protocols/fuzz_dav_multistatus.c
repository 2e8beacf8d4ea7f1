/*
 * Another server's answer to PROPFIND. No href leads to another host.
 */
#include "base/panic.h"
#include "dav/multistatus.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void visit(struct arena *arena, const struct xml_node *node,
		  const struct dav_href *owner)
{
	struct dav_href href = multistatus_href(arena, node);
	const struct xml_node *acl = multistatus_prop(node, NS_DAV, "acl");
	struct dav_ace ace;

	MUST(href.path[0] == '/' || href.path[0] == '\0');
	MUST(!strpbrk(href.path, " \r\n"));
	MUST(!acl || xml_is(acl, NS_DAV, "acl"));
	if (multistatus_ace(arena, node, owner, &ace) == MULTISTATUS_ACE_SHARE)
		MUST(ace.rights != 0 && ace.identifier.len > 0 &&
		     ace.identifier.data[0] != '-');
	XML_FOREACH (node, child)
		visit(arena, child, owner);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = { 0 };
	struct dav_href owner = multistatus_path(&arena, SLICE_LIT("/user/a/"));
	const struct xml_node *root;
	const char *why;

	xml_init();
	root = multistatus_parse(&arena, slice_of(data, size), &why);
	MUST(root || why);
	if (root)
		visit(&arena, root, &owner);
	arena_fini(&arena);
	return 0;
}
