/*
 * DNS records of any type, from the name servers of resolv.conf. The resolver
 * cannot be interrupted, so the work has a thread that nothing waits for.
 */
#ifndef IO_DNS_H
#define IO_DNS_H

#include <stdatomic.h>

#include "base/buf.h"

#define IO_DNS_THREADS_MAX                                \
	256 /* beyond it, work is done without having run \
	     */

/* A member of the owner's struct. */
struct io_dns {
	void (*work)(struct io_dns *dns);
	void (*free)(struct io_dns *dns); /* on either thread */
	atomic_bool is_done;              /* the owner may read the results */
	atomic_uint users;                /* private */
};

void io_dns_start(struct io_dns *dns);

/* The owner lets go, at any time. */
void io_dns_release(struct io_dns *dns);

/*
 * For `work`. Appends the records of a type, such as "MX", each ended by a 0
 * byte. They are as in a zone file, but names have no final dot, and a TXT
 * record is its strings, joined. False: the answer is unknown.
 */
must_use bool io_dns_ask(struct io_dns *dns, struct slice name,
			 const char *type, struct buf *out);

#endif
