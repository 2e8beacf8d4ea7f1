/*
 * The header of the PROXY protocol, versions 1 and 2, with which a load
 * balancer begins a connection (HAProxy's doc/proxy-protocol.txt). Pure.
 */
#ifndef IO_PROXY_HEADER_H
#define IO_PROXY_HEADER_H

#include <stdbool.h>
#include <stddef.h>

#include "base/attr.h"
#include "base/slice.h"
#include "io/net/addr.h"

#define PROXY_V1_MAX 107      /* bytes, with CRLF */
#define PROXY_HEADER_MAX 4096 /* bytes of a version 2 header, with its TLVs */

struct proxy_header {
	size_t len;
	/* IO_ADDR_NONE: LOCAL, UNKNOWN, or a client that does not use TCP. */
	struct io_addr client;
	bool tls;          /* the client's connection to the proxy has TLS */
	const char *fault; /* of PROXY_HEADER_BAD; static */
};

enum proxy_header_result {
	PROXY_HEADER_DONE,
	PROXY_HEADER_MORE, /* all of the input belongs to the header */
	PROXY_HEADER_BAD,
};

/*
 * `in` is what the connection has sent so far, and may go on after the header.
 * PROXY_HEADER_MAX bytes always give DONE or BAD.
 */
must_use enum proxy_header_result
proxy_header_parse(struct slice in, struct proxy_header *header_r);

#endif
