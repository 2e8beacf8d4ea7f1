/*
 * The LMTP service of a node (lmtp_service.h).
 */
#include "server/protocols/lmtp/lmtp_service.h"

#include <stdatomic.h>

#include "base/mem.h"
#include "lmtp/session.h"
#include "node/core/node.h"
#include "server/core/conn/proxies.h"
#include "server/protocols/lmtp/forward_share.h"
#include "server/protocols/lmtp/lmtp_link.h"
#include "server/protocols/lmtp/op_deliver.h"

/* Longer than Postfix waits between two attempts. */
#define DEFERRAL_REPORTED_MS (2ULL * 3600 * 1000)

#define STRANGERS_MAX 3 /* addresses that `status` names */

/* A client whose mail was refused, because it is no MTA of the site. */
struct stranger {
	uint64_t until_ms; /* it is reported until then; 0: an unused entry */
	struct io_addr addr;
	struct io_addr via;
};

/* A delivery that deleted mail has deferred. */
struct deferral {
	uint64_t at_ms;
	struct buf recipient;
};

struct lmtp_service {
	struct forward_share forwards;
	_Atomic uint64_t
		deferred_root; /* of the last deferral; 0: it has ended */
	struct deferral
		*_Atomic fresh;    /* owned by the loop that swaps it out */
	struct deferral *reported; /* the main loop's */
	struct stranger *_Atomic fresh_stranger;  /* owned like `fresh` */
	struct stranger strangers[STRANGERS_MAX]; /* the main loop's */
};

static void deferral_free(struct deferral *deferral)
{
	if (deferral)
		buf_fini(&deferral->recipient);
	mem_free(deferral);
}

static struct lmtp_service *service_of(const struct server *server)
{
	return server->forwards ? container_of(server->forwards,
					       struct lmtp_service, forwards)
				: NULL;
}

void lmtp_service_open(struct server *server)
{
	struct lmtp_service *service = mem_zalloc(1, sizeof(*service));

	server->forwards = &service->forwards;
}

void lmtp_service_configure(struct server *server)
{
	const struct settings *settings = server->node->settings;
	struct lmtp_config *config =
		ARENA_NEW(&server->configs, struct lmtp_config);

	*config = (struct lmtp_config){
		.hostname = settings->hostname,
		.message_max = settings->message_max,
		.bounce_over_quota = settings->lmtp_bounce_over_quota,
		.timeout_ms = (uint32_t)settings->idle_timeout_ms,
		.login_timeout_ms = (uint32_t)settings->login_timeout_ms,
		.cluster = server->node->identity.cluster,
	};
	server->lmtp = config;
}

void lmtp_service_close(struct server *server)
{
	struct lmtp_service *service = service_of(server);

	if (!service)
		return;
	deferral_free(service->fresh);
	deferral_free(service->reported);
	mem_free(service->fresh_stranger);
	mem_free(service);
	server->forwards = NULL;
}

static uint64_t now_ms(struct io_loop *loop)
{
	return clock_mono_ms(io_loop_clock(loop));
}

bool lmtp_service_admits(struct server_loop *loop, const struct client *client)
{
	struct lmtp_service *service = service_of(loop->node->server);
	struct stranger *stranger;

	if (proxies_is_mta(loop->node->settings, &client->addr,
			   &client->proxied.via))
		return true;
	stranger = mem_alloc(sizeof(*stranger));
	*stranger = (struct stranger){
		.until_ms = now_ms(loop->io) + DEFERRAL_REPORTED_MS,
		.addr = *proxies_mta_address(&client->addr,
					     &client->proxied.via),
		.via = client->proxied.via,
	};
	mem_free(atomic_exchange(&service->fresh_stranger, stranger));
	return false;
}

/* The newest refusal replaces one of the same host, or else the oldest. */
static void take_stranger(struct lmtp_service *service)
{
	struct stranger *fresh =
		atomic_exchange(&service->fresh_stranger, NULL);
	struct stranger *replaced = &service->strangers[0];

	if (!fresh)
		return;
	for (size_t i = 0; i < STRANGERS_MAX; i++) {
		struct stranger *known = &service->strangers[i];

		if (proxies_same_host(&known->addr, &fresh->addr)) {
			replaced = known;
			break;
		}
		if (known->until_ms < replaced->until_ms)
			replaced = known;
	}
	*replaced = *fresh;
	mem_free(fresh);
}

void lmtp_service_describe_strangers(const struct node *node, struct buf *out)
{
	struct lmtp_service *service = service_of(node->server);
	const char *before = "LMTP defers the mail of clients outside "
			     "mta.trusted_networks: ";

	if (!service)
		return;
	take_stranger(service);
	for (size_t i = 0; i < STRANGERS_MAX; i++) {
		const struct stranger *known = &service->strangers[i];
		char host[IO_ADDR_TEXT_MAX];

		if (now_ms(node->main) >= known->until_ms ||
		    proxies_is_mta(node->settings, &known->addr, &known->via))
			continue;
		io_addr_host(&known->addr, host);
		buf_printf(out, "%s%s", before, host);
		before = ", ";
	}
}

void lmtp_service_note_result(const struct server_loop *loop,
			      const struct deliver_target *target,
			      struct slice address, enum err err)
{
	struct lmtp_service *service = service_of(loop->node->server);
	struct deferral *deferral;

	if (!err && service->deferred_root == target->to.root)
		service->deferred_root = 0;
	if (err != ERR_FULL)
		return;
	deferral = mem_zalloc(1, sizeof(*deferral));
	deferral->at_ms = now_ms(loop->io);
	buf_add_slice(&deferral->recipient,
		      target->user.len > 0 ? target->user : address);
	deferral_free(atomic_exchange(&service->fresh, deferral));
	service->deferred_root = target->to.root;
}

void lmtp_service_describe_deferral(const struct node *node, struct buf *out)
{
	struct lmtp_service *service = service_of(node->server);
	struct deferral *last;

	if (!service || service->deferred_root == 0)
		return;
	last = atomic_exchange(&service->fresh, NULL);
	if (last) {
		deferral_free(service->reported);
		service->reported = last;
	}
	last = service->reported;
	if (now_ms(node->main) < last->at_ms + DEFERRAL_REPORTED_MS)
		buf_printf(out,
			   "mail is deferred because deleted folders hold many "
			   "times the recipient's quota (last: %.*s)",
			   SLICE_FMT(buf_slice(&last->recipient)));
}
