/*
 * The server side of Dovecot's authentication protocol, in which an MTA passes
 * on the SASL exchanges of its SMTP clients. Pure; server/protocols/mta drives
 * it.
 *
 *   server  VERSION, MECH ..., SPID, CUID, COOKIE, DONE
 *   client  VERSION, CPID
 *   client  AUTH id mechanism rip=ADDRESS [secured] [resp=BASE64]
 *   both    CONT id BASE64
 *   server  OK id user=NAME, or FAIL id
 *
 * A line has fields separated by tabs. One exchange is under way at a time:
 * Postfix starts the next one without a word when its client has given up.
 *
 * A temporary failure closes the connection. The protocol has `FAIL id temp`
 * for it, but Postfix 3.7 and Exim 4.96 turn every FAIL into 535, at which mail
 * programs ask for a new password. A lost connection gives 454 and 435.
 */
#ifndef MTA_DOVECOT_AUTH_H
#define MTA_DOVECOT_AUTH_H

#include "auth/exchange.h"
#include "base/err.h"
#include "mta/session.h"

/* GSSAPI_LINE_MAX, and the other fields. */
#define DOVECOT_AUTH_LINE_MAX (68 * 1024)

#define DOVECOT_AUTH_ADDRESS_MAX 64 /* bytes of rip= that are kept */

struct dovecot_auth_config {
	unsigned mechanisms; /* enum auth_mechanism */
	uint32_t pid;
	uint32_t connection;
	uint64_t delay_ms; /* before a wrong password is reported */
	uint64_t idle_timeout_ms;
};

/* The SMTP client, as the MTA describes it. */
struct dovecot_auth_client {
	char address[DOVECOT_AUTH_ADDRESS_MAX + 1]; /* unchecked, or empty */
	uint16_t port;                              /* or 0 */
	bool secured;
};

/* What the session asks its driver. It stays valid until it is answered. */
struct dovecot_auth_request {
	struct dovecot_auth_client client;
	/* To be judged. NULL: the SCRAM keys of `name` are wanted. */
	const struct auth_login *login;
	struct slice name;

	/* The answer; borrowed during mta_session_answer */
	enum err err; /* as in server/accounts/login/login.h */
	const struct auth_keys *keys;
	struct slice user; /* as stored; not after an `early` login */
};

/* Copies `config`, and writes the handshake. */
struct mta_session *
dovecot_auth_session_new(const struct dovecot_auth_config *config, mta_ask *ask,
			 void *owner, uint64_t now_ms);

#endif
