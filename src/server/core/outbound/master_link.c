/*
 * The caller of MUPDATE, for the link of callers.
 */
#include "server/core/outbound/master_link.h"

enum err master_place(const struct mupdate_url *url, struct io_place *place_r)
{
	*place_r = (struct io_place){ .port = url->port };
	if (url->host.len > IO_HOST_MAX)
		return ERR_SYNTAX;
	memcpy(place_r->host, url->host.data, url->host.len);
	return ERR_NONE;
}

enum err master_place_parse(struct slice text, struct io_place *place_r)
{
	struct arena arena = { 0 };
	struct mupdate_url url;
	enum err err = mupdate_url_read(text, &arena, &url);

	if (!err)
		err = master_place(&url, place_r);
	if (!err && (url.user.len > 0 || url.mailbox.len > 0))
		err = ERR_SYNTAX;
	arena_fini(&arena);
	return err;
}

static struct master_link *link_of(struct caller_link *head)
{
	return container_of(head, struct master_link, head);
}

static void core_up(struct caller_link *head, uint64_t now_ms)
{
	struct master_link *link = link_of(head);

	head->caller = mupdate_caller_new(&link->config, &link->port, now_ms);
}

static void core_ended(struct caller_link *head, enum err err)
{
	struct master_link *link = link_of(head);

	link->ended(link, err);
}

CALLER_CORE(mupdate)

static void starttls(struct mupdate_caller_port *port)
{
	caller_link_starttls(
		&container_of(port, struct master_link, port)->head);
}

static void compress(struct mupdate_caller_port *port)
{
	caller_link_compress(
		&container_of(port, struct master_link, port)->head);
}

void master_link_open(struct master_link *link, struct io_loop *loop,
		      const struct io_place *place, struct slice user,
		      struct slice password, bool tls)
{
	caller_link_open(&link->head, &core, loop, place, user, password);
	link->port.starttls = starttls;
	link->port.compress = compress;
	link->config = (struct mupdate_caller_config){
		.user = buf_cstr(&link->head.user),
		.password = buf_cstr(&link->head.password),
		.starttls = tls,
		.plain_without_tls = !tls,
		.compress = true,
		.answer_timeout_ms = CALLER_ANSWER_MS,
		.heartbeat_ms = MASTER_HEARTBEAT_MS,
	};
}
