/* A talk with a certificate of its own, and TLS contexts for both ends. */
#ifndef TEST_IO_TLS_TALK_H
#define TEST_IO_TLS_TALK_H

#include "io/tls/tls.h"
#include "peer.h"

struct tls_talk {
	struct talk talk;
	struct place place;
	struct io_tls *later; /* the server's context for STARTTLS */
};

void tt_init(struct tls_talk *tt);

/* Plain at first: the contexts are kept for STARTTLS. */
void tt_init_plain(struct tls_talk *tt);

void tt_fini(struct tls_talk *tt);

/* Another server context for the same talk; takes effect at talk_open. */
void tt_serve(struct tls_talk *tt, struct io_tls_server_config config);

#endif
