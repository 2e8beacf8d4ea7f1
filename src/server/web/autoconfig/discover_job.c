/*
 * The input is the body of the request (discover_job.h).
 */
#include "server/web/autoconfig/discover_job.h"

#include "dav/xml.h"
#include "server/web/autoconfig/documents.h"

static bool find_address(struct sandbox_job *job, struct buf *result)
{
	struct arena arena = { 0 };
	const struct xml_node *root, *request, *address;

	xml_init();
	root = xml_parse(job->input, &arena);
	request = root ? xml_child(root, NS_OUTLOOK_REQUEST, "Request") : NULL;
	if (request) {
		address =
			xml_child(request, NS_OUTLOOK_REQUEST, "EMailAddress");
		buf_add_octet(result, DISCOVER_OUTLOOK);
		if (address)
			buf_add_slice(result, slice_trim(address->text));
	} else {
		buf_add_octet(result, root ? DISCOVER_OTHER_SCHEMA
					   : DISCOVER_MALFORMED);
	}
	arena_fini(&arena);
	return true;
}

const struct job_kind autoconfig_discover_job = { .name = "autodiscover",
						  .run = find_address };
