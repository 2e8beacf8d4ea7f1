/*
 * Whatever a client sends, an XML document for it is well-formed. The input is
 * "METHOD PATH?QUERY", a newline and the body.
 */
#include "base/panic.h"
#include "dav/xml.h"
#include "node/settings/settings.h"
#include "server/web/autoconfig/autoconfig.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static char imap[] = "imaps://a.test";
	static char smtp[] = "submission://a.test";
	static char web[] = "https://a.test:8443";
	static const struct settings settings = {
		.autoconfig_servers = { { imap, smtp, web }, 3 },
	};
	struct slice body = slice_of(data, size);
	struct http_request request = { .query = slice_cut(&body, '\n') };
	struct http_response response;
	struct buf out = { 0 };

	xml_init();
	request.method = slice_cut(&request.query, ' ');
	request.path = slice_cut(&request.query, '?');
	response = autoconfig_answer(&settings, &request, body, &out);
	if (response.status == 200 && !strstr(response.type, "json"))
		MUST(xml_is_element(response.body));
	buf_fini(&out);
	return 0;
}
