/*
 * What a simulated TLS context is made of, for io_stream.c.
 */
#ifndef TEST_SIM_IO_TLS_H
#define TEST_SIM_IO_TLS_H

#include "io/tls/tls.h"
#include "../sim.h"

struct io_tls {
	unsigned refs;
	char *cert_path; /* owned; NULL: it shows none */
	bool has_key;
	struct sha256 key; /* what it shows */
};

#endif
