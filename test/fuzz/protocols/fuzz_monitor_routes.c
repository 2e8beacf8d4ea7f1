/*
 * Requests to listen.monitor on a node without an administrator: none gets the
 * status or the metrics, and none a verdict on a password without NGINX's
 * secret. The input is "METHOD TARGET", and a field on each further line.
 */
#include "base/panic.h"
#include "../node_rig.h"
#include "server/web/monitor/routes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice lines = slice_of(data, size);
	struct buf request = { 0 };
	struct buf response = { 0 };

	(void)node_rig_start("monitor", "monitor.always_login = true;");
	buf_add_slice(&request, slice_cut(&lines, '\n'));
	buf_add_str(&request, " HTTP/1.1\r\nConnection: close\r\n");
	while (lines.len > 0) {
		buf_add_slice(&request, slice_cut(&lines, '\n'));
		buf_add_str(&request, "\r\n");
	}
	buf_add_str(&request, "\r\n");
	if (node_rig_http(buf_slice(&request), &response) == 200) {
		const char *text = buf_cstr(&response);

		MUST(!strstr(text, "Content-Type: application/json"));
		MUST(!strstr(text, "# TYPE murder_"));
		MUST(!strstr(text, "Auth-Status:") ||
		     strstr(buf_cstr(&request), NODE_RIG_NGINX_SECRET));
	}
	buf_fini(&request);
	buf_fini(&response);
	return 0;
}
