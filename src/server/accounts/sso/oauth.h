/*
 * A node's copy of what its OAuth provider publishes: the discovery document
 * (OpenID Connect Discovery 1.0) and the signing keys. On the main loop.
 */
#ifndef SERVER_SSO_OAUTH_H
#define SERVER_SSO_OAUTH_H

#include "io/net/http_client.h"
#include "node/settings/settings.h"
#include "node/flow/flow.h"
#include "server/accounts/external/accepted.h"

#define OAUTH_CONNECTIONS 16   /* of a node, for introspection */
#define OAUTH_WAITING_MAX 4096 /* logins that wait for a download */

/* The least time between downloads, which any client can cause. */
#define OAUTH_DOWNLOAD_GAP_MS 3000

/* Keys are used for this long while the provider cannot be reached. */
#define OAUTH_STALE_MAX_MS (UINT64_C(24) * 3600 * 1000)

struct oauth;

struct oauth_documents {
	struct buf keys; /* a JWK set */
	struct buf introspection_url;
};

/* What shows that the provider accepts the node as a client. */
struct oauth_standing {
	uint64_t client; /* a digest of the endpoint, the id and the secret */
	struct accepted tokens; /* that were active */
	enum {
		OAUTH_STRANGERS_UNKNOWN,
		OAUTH_STRANGERS_REFUSED,  /* with an HTTP status */
		OAUTH_STRANGERS_ANSWERED, /* that no token is active */
	} strangers;
};

enum oauth_need {
	OAUTH_NEED_USABLE, /* during an outage, old documents do at once */
	OAUTH_NEED_HEALTH, /* if a download is due, wait for it */
	OAUTH_NEED_NEWEST, /* from a download that starts after the request */
};

struct oauth_waiter {
	struct list link;
	struct flow *flow;
};

/*
 * A wait of `waiter->flow`: downloads the documents if necessary. ERR_BUSY:
 * OAUTH_WAITING_MAX. ERR_UNAVAILABLE: see oauth_failure. ERR_CLOSED: the
 * node is stopping.
 */
must_use struct flow_next oauth_refresh(struct oauth *oauth,
					struct oauth_waiter *waiter,
					enum oauth_need need, unsigned next);

/* Borrowed for this step. NULL: there are none for these settings. */
const struct oauth_documents *
oauth_documents(const struct oauth *oauth,
		const struct settings_oauth *settings);

/* Borrowed for this step. It starts empty for each new `client`. */
struct oauth_standing *oauth_standing(struct oauth *oauth, uint64_t client);

/* Why the last download failed; or "". */
const char *oauth_failure(struct oauth *oauth);

/* A GET request with the provider's CA and timeout. */
struct io_http_request oauth_request(const struct settings_oauth *settings,
				     const char *url);

/* The client for requests about tokens. */
struct io_http *oauth_http(struct oauth *oauth);

/* The service. It has no thread until it is used. */
struct oauth *oauth_new(struct node *node);
void oauth_stop(struct oauth *oauth);
bool oauth_is_busy(const struct oauth *oauth);
void oauth_free(struct oauth **oauthp);

#endif
