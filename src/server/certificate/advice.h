/*
 * The authority's advice on when to renew the cluster's certificate (RFC 9773).
 * It is in the directory, so restarts and new leaders keep to it.
 */
#ifndef SERVER_CERTIFICATE_ADVICE_H
#define SERVER_CERTIFICATE_ADVICE_H

#include "server/certificate/acme.h"
#include "server/certificate/record.h"

/* Times are in milliseconds since 1970. */
struct acme_advice {
	uint64_t start_ms; /* of the window */
	uint64_t end_ms;
	uint64_t renew_ms; /* a random time in it; 0: there is none */
	uint64_t ask_ms;   /* the next inquiry */
	unsigned failures; /* passing ones in a row, with an unfinished one */
};

/* Zeroed if there is none about this certificate. */
void acme_advice_read(struct store_txn *txn,
		      const struct certificate_record *record, uint64_t now_ms,
		      struct acme_advice *advice_r);

must_use struct flow_next
acme_advice_propose(struct flow *flow, const struct certificate_record *record,
		    const struct acme_advice *advice, unsigned next);

/* An inquiry counts as failed until it has ended. */
void acme_advice_begin(struct acme_advice *advice, uint64_t now_ms);

/* After a failure, the last window stays. */
void acme_advice_end(struct acme_advice *advice,
		     const struct acme_order *inquiry, uint64_t now_ms,
		     uint64_t random);

#endif
