/*
 * Any bytes as a ManageSieve client, as a string, and as another server.
 */
#include "base/mem.h"
#include "base/panic.h"
#include "../conversation_rig.h"
#include "managesieve/download.h"
#include "managesieve/session.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void answer(void *asked)
{
	struct managesieve_request *request = asked;

	request->err = request->name.len == 3 ? ERR_NOTFOUND : ERR_NONE;
	request->why = "a \"reason\"";
	request->text = request->name;
	request->scripts = ARENA_NEW(request->arena, struct managesieve_listed);
	request->scripts->name = request->name;
	request->count = request->kind == MANAGESIEVE_LIST;
}

static struct conversation *
start(struct conversation_port *port, const struct conversation_config *config,
      const struct conversation_transport *transport)
{
	static const struct buf owner = { 0 };
	static const struct managesieve_facts facts = { &owner, 4 };

	return managesieve_session_new(port, config, transport, &facts, 0);
}

/* A string is read back as it was, and cannot end a reply early. */
static void as_string(struct slice in)
{
	struct managesieve_scanner scanner = { 0 };
	struct literal_frame frame = { 0 };
	struct arena arena = { 0 };
	struct buf out = { 0 };
	struct slice string;
	struct slice rest;

	managesieve_add_string(&out, in, true);
	buf_add_str(&out, "\r\nOK\r\n");
	rest = buf_slice(&out);
	MUST(managesieve_scan(&scanner, &rest) && rest.len == 0);
	rest = buf_slice(&out);
	MUST(literal_frame_feed(&frame, &rest, out.len) == LITERAL_FEED_DONE);
	rest = buf_slice(&frame.text);
	MUST(managesieve_take_string(&rest, &arena, &string));
	MUST(slice_eq(string, in) && rest.len == 0);
	literal_frame_fini(&frame);
	arena_fini(&arena);
	buf_fini(&out);
}

static void as_server(struct slice in)
{
	struct download *download = mem_zalloc(1, sizeof(*download));

	download_start(download);
	download_feed(download, in);
	MUST(download->count <= DOWNLOAD_SCRIPTS_MAX);
	MUST(download->done || !download->error);
	download_fini(download);
	mem_free(download);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct rig_protocol protocol = {
		start, answer, "{4}\r\nOK\r\n\r\nOK\r\n"
	};
	struct slice in = slice_of(data, size);

	rig_run(&protocol, in);
	as_string(in);
	as_server(in);
	return 0;
}
