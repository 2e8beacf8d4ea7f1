/*
 * A DAV session with a port that makes its answers up. Every request with an
 * Authorization field is john's. Each collection has `count` resources, named
 * "0", "1" and so on; jane shares one with john.
 */
#ifndef TEST_DAV_FAKE_PORT_H
#define TEST_DAV_FAKE_PORT_H

#include "dav/session.h"
#include "http/host.h"
#include "../../support/drivers.h"

struct fake {
	struct dav_port port;
	struct http_host host;
	struct clock_manual clock;
	struct dav_session *session;

	/* set by the test */
	size_t count;
	bool schedules;
	struct slice bytes; /* of each resource and stored property */
	enum err err;       /* the answer to ... */
	unsigned good_asks; /* ... all requests after this many */

	enum dav_ask_kind last_ask;
	struct dav_ask *pending;
	unsigned asks;
	unsigned writes;
	unsigned status;    /* of the last request that has ended */
	struct buf acl;     /* the last SET_ACL, as "john=7 -jane=2 " */
	size_t most_memory; /* that the session has held */
	struct buf out;     /* all output */
};

void fake_init(struct fake *fake);
void fake_fini(struct fake *fake);

/* Answers the pending request. */
void fake_answer(struct fake *fake);

/* Answers requests and takes output until the session has nothing to do. */
void fake_settle(struct fake *fake);

/* As when the node stops. */
void fake_end(struct fake *fake);

/* Feeds `in` in pieces of `step` bytes, and settles after each. */
void fake_feed(struct fake *fake, struct slice in, size_t step);

/* Appends a request of john's; `fields` are whole lines. */
void fake_request(const char *method_and_path, const char *fields,
		  struct slice body, struct buf *out);

/*
 * Takes the first response off `*out`, which does not answer a HEAD, and
 * appends its body. False: it is incomplete.
 */
bool fake_take_response(struct slice *out, struct slice *head_r,
			struct buf *body);

/* Whether `text` contains `part`. */
bool fake_has(struct slice text, const char *part);

#endif
