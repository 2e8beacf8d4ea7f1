/*
 * The caller of IMAP, for the link of callers.
 */
#include "server/core/outbound/backend_link.h"

static struct backend_link *link_of(struct caller_link *head)
{
	return container_of(head, struct backend_link, head);
}

static void core_up(struct caller_link *head, uint64_t now_ms)
{
	struct backend_link *link = link_of(head);

	head->caller = imap_caller_new(&link->config, &link->port, now_ms);
}

static void core_ended(struct caller_link *head, enum err err)
{
	struct backend_link *link = link_of(head);

	link->ended(link, err);
}

CALLER_CORE(imap)

static void starttls(struct imap_caller_port *port)
{
	caller_link_starttls(
		&container_of(port, struct backend_link, port)->head);
}

void backend_link_open(struct backend_link *link, struct io_loop *loop,
		       const struct io_place *place, struct slice user,
		       struct slice password, bool tls)
{
	caller_link_open(&link->head, &core, loop, place, user, password);
	link->port.starttls = starttls;
	link->config = (struct imap_caller_config){
		.user = buf_cstr(&link->head.user),
		.password = buf_cstr(&link->head.password),
		.starttls = tls,
		.plain_without_tls = !tls,
		.answer_timeout_ms = CALLER_ANSWER_MS,
	};
}
