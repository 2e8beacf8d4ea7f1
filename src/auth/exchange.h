/*
 * A SASL exchange in lines of base64, as IMAP, MUPDATE and SMTP carry it
 * (RFC 4422 section 3; RFC 9051 6.2.2, RFC 3656 4.2, RFC 4954 section 4).
 *
 * None of these protocols has data with success: the last word of a mechanism
 * that has one is a challenge more, which the client answers with an empty
 * line. The framing of the lines is the caller's.
 */
#ifndef AUTH_EXCHANGE_H
#define AUTH_EXCHANGE_H

#include <stdbool.h>

#include "auth/server.h"

/* What the caller has to do next. */
enum auth_next {
	AUTH_NEXT_LINE,  /* send auth_exchange_line, feed the answer */
	AUTH_NEXT_KEYS,  /* find the keys of auth_exchange_user, give them */
	AUTH_NEXT_LOGIN, /* decide on auth_exchange_login */
	AUTH_NEXT_BAD,   /* no exchange any more: auth_exchange_error */
};

/* Who somebody says he is. */
struct auth_login {
	struct slice authcid;  /* authentication identity, SASLprepped */
	struct slice authzid;  /* whom he acts for; empty: himself */
	struct slice password; /* to be checked, unless `proved` */
	enum auth_mechanism mechanism;
	bool proved;
	bool wrong; /* there is nothing left to check */
	/*
	 * auth_exchange_line will show the client that its proof was right, so
	 * a throttle must see the attempt first. If it passes, send the line
	 * and feed the answer: another AUTH_NEXT_LOGIN follows.
	 */
	bool early;
	struct auth_gssapi *gssapi; /* in place of the names; see gssapi.h */
};

struct auth_exchange;

/* What TLS knows about a connection. Each is empty if there is none. */
struct auth_channel {
	struct buf exporter; /* RFC 9266; it means that -PLUS was offered */
	struct buf unique;   /* RFC 5929 */
	struct buf external; /* who the peer's key is */
};

void auth_channel_fini(struct auth_channel *channel);

/* `channel` is copied, and may be NULL. */
struct auth_exchange *auth_exchange_new(enum auth_mechanism mechanism,
					const struct auth_channel *channel);

/* Wipes secrets; *exchangep becomes NULL. */
void auth_exchange_free(struct auth_exchange **exchangep);

/*
 * The first step. `initial` is the initial response in base64, "=" for an
 * empty one (RFC 4959 section 3); has_initial = false: there was none.
 */
enum auth_next auth_exchange_begin(struct auth_exchange *exchange,
				   struct slice initial, bool has_initial);

/* The client's answer to a line, without its end; "*" gives up. */
enum auth_next auth_exchange_feed(struct auth_exchange *exchange,
				  struct slice line);

/* After KEYS: real or fake ones (auth/keys.h). */
enum auth_next auth_exchange_keys(struct auth_exchange *exchange,
				  const struct auth_keys *keys);

/*
 * After a wrong login. True: it had a token, and the client expects the error
 * as one more line (RFC 7628 section 3.2.2). Send auth_exchange_line, do not
 * feed the answer, and then refuse the login.
 */
bool auth_exchange_refuse_token(struct auth_exchange *exchange);
bool auth_exchange_has_refused(const struct auth_exchange *exchange);

/* Borrowed until the next call that changes the exchange. */
struct slice auth_exchange_line(const struct auth_exchange *exchange);
struct slice auth_exchange_user(const struct auth_exchange *exchange);
const struct auth_login *
auth_exchange_login(const struct auth_exchange *exchange);

/* After BAD: static text for people. */
const char *auth_exchange_error(const struct auth_exchange *exchange);

#endif
