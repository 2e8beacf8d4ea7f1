/*
 * tls_limit: what a TLS 1.3 handshake and a record cost one core, in memory.
 * Prints JSON lines: full handshakes, resumed ones, then sending.
 *
 * usage: tls_limit CERT KEY [SECONDS]
 */
#include <openssl/ssl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "common.h"

static SSL_SESSION *ticket;

static double now(void)
{
	return (double)now_ns() / 1e9;
}

static int keep(SSL *s, SSL_SESSION *sess)
{
	(void)s;
	SSL_SESSION_free(ticket);
	ticket = sess;
	return 1;
}

/* Handshakes one pair; returns the seconds spent on the server's side. */
static double shake(SSL *c, SSL *s)
{
	double server = 0;
	char b[16];
	for (int done = 0; !done;) {
		int x = SSL_do_handshake(c);
		double t = now();
		int y = SSL_do_handshake(s);
		server += now() - t;
		done = x == 1 && y == 1;
	}
	SSL_read(c, b, sizeof b); /* takes in the tickets */
	return server;
}

static void pair(SSL_CTX *cc, SSL_CTX *sc, SSL **c, SSL **s)
{
	BIO *a, *b;
	BIO_new_bio_pair(&a, 1 << 17, &b, 1 << 17);
	*c = SSL_new(cc);
	*s = SSL_new(sc);
	SSL_set_bio(*c, a, a);
	SSL_set_bio(*s, b, b);
	SSL_set_connect_state(*c);
	SSL_set_accept_state(*s);
}

static void finish(SSL *c, SSL *s)
{
	SSL_set_shutdown(c, SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
	SSL_free(c);
	SSL_free(s);
}

int main(int argc, char **argv)
{
	SSL_CTX *cc = SSL_CTX_new(TLS_client_method()),
		*sc = SSL_CTX_new(TLS_server_method());
	double secs = argc > 3 ? parse_seconds("SECONDS", argv[3]) : 2;
	SSL *c, *s;
	if (argc < 3 ||
	    SSL_CTX_use_certificate_file(sc, argv[1], SSL_FILETYPE_PEM) != 1 ||
	    SSL_CTX_use_PrivateKey_file(sc, argv[2], SSL_FILETYPE_PEM) != 1) {
		fprintf(stderr, "usage: tls_limit CERT KEY [seconds]\n");
		return 2;
	}
	SSL_CTX_set_min_proto_version(cc, TLS1_3_VERSION);
	SSL_CTX_set_session_cache_mode(cc, SSL_SESS_CACHE_CLIENT |
						   SSL_SESS_CACHE_NO_INTERNAL);
	SSL_CTX_sess_set_new_cb(cc, keep);
	for (int resume = 0; resume < 2; resume++) {
		double t0 = now(), server = 0;
		long n = 0, reused = 0;
		for (; now() - t0 < secs; n++) {
			pair(cc, sc, &c, &s);
			if (resume) {
				SSL_set_session(c, ticket);
			}
			server += shake(c, s);
			reused += SSL_session_reused(c);
			finish(c, s);
		}
		printf("{\"handshake\":\"%s\",\"both_ends_per_s\":%.0f,"
		       "\"server_us\":%.1f,\"server_per_core_s\":%.0f,"
		       "\"reused\":%ld,\"n\":%ld}\n",
		       resume ? "resumed" : "full", (double)n / (now() - t0),
		       1e6 * server / (double)n, (double)n / server, reused, n);
	}
	static char buf[16384];
	pair(cc, sc, &c, &s);
	shake(c, s);
	double t0 = now(), server = 0;
	long n = 0;
	for (; now() - t0 < secs; n++) {
		double t = now();
		SSL_write(s, buf, sizeof buf);
		server += now() - t;
		for (size_t got = 0; got < sizeof buf;) {
			int r = SSL_read(c, buf, sizeof buf);
			if (r <= 0) {
				return 2;
			}
			got += (size_t)r;
		}
	}
	printf("{\"record\":16384,\"cipher\":\"%s\",\"send_gb_per_core_s\":%."
	       "2f,\"both_ends_gb_per_s\":%.2f}\n",
	       SSL_get_cipher_name(s), (double)n * 16384 / server / 1e9,
	       (double)n * 16384 / (now() - t0) / 1e9);
	return 0;
}
