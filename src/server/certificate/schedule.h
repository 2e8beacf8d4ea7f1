/*
 * When the cluster orders a certificate (docs/design/certificate.md). The state
 * of its attempts is in the directory, so restarts and new leaders keep to it.
 */
#ifndef SERVER_CERTIFICATE_SCHEDULE_H
#define SERVER_CERTIFICATE_SCHEDULE_H

#include "server/certificate/advice.h"

/* An order ends before the next attempt may begin. */
#define ACME_ORDER_MS (4 * 60 * 1000)
#define ACME_RETRY_MS (5 * 60 * 1000) /* it doubles with each failure */

/* The last attempt. Times are in milliseconds since 1970. */
struct acme_attempt {
	char order[CERTIFICATE_HEX_SIZE];     /* as in acme_schedule */
	char authority[CERTIFICATE_HEX_SIZE]; /* likewise */
	char node[64];
	uint64_t started_ms;
	uint64_t next_ms;        /* the end of our own back-off */
	uint64_t retry_after_ms; /* the end of the authority's */
	uint64_t paid_ms;  /* when the budget for certificates is whole again */
	bool is_charged;   /* this one counts against that; not stored */
	unsigned failures; /* in a row, with an unfinished one */
	bool is_unfinished;
	bool is_requested; /* by `certificate renew`, until an order succeeds */
	char problem[ACME_PROBLEM_MAX + 1];  /* of the last failure, or "" */
	char challenge[ACME_TOKEN_MAX + 64]; /* what all nodes answer, or "" */

	/* The digest of the certificate's names that fail, and since when. */
	char failing[CERTIFICATE_HEX_SIZE];
	uint64_t failing_ms;
};

struct acme_schedule {
	char order[CERTIFICATE_HEX_SIZE];     /* digest of the URL and names */
	char authority[CERTIFICATE_HEX_SIZE]; /* digest of the URL */
	struct certificate_record record;
	struct acme_attempt attempt;
	bool is_off; /* this is a test copy, or outbound connections are off */
	acme_names covered; /* the certificate has these */
	bool is_partial;    /* it is of this authority, but for fewer names */
	bool is_held;       /* this node has it */
	char cert_id[160];  /* "": unknown, or of another authority */
	struct acme_advice advice;

	/* Set by acme_schedule_plan */
	bool is_running;
	bool is_due;   /* the cluster needs another certificate now */
	bool is_stale; /* even one with the same names */
	bool is_over_budget;
	uint64_t asks_ms;    /* the authority wants no order before this */
	uint64_t next_ms;    /* the next attempt; it may have passed */
	uint64_t inquiry_ms; /* likewise; UINT64_MAX: never */
};

/* Zeroed if there was none. ERR_CORRUPT. */
must_use enum err acme_attempt_read(struct store_txn *txn,
				    struct acme_attempt *attempt_r);

/* Stores it in the directory. */
must_use struct flow_next
acme_attempt_propose(struct flow *flow, const struct acme_attempt *attempt,
		     unsigned next);

/* For `settings`, which have a directory. ERR_CORRUPT. On the main loop. */
must_use enum err acme_schedule_read(const struct node *node,
				     const struct settings_acme *settings,
				     struct store_txn *txn,
				     struct acme_schedule *schedule_r);

/* The last part of that. `is_lost`: no node offers the certificate's key. */
void acme_schedule_plan(struct acme_schedule *schedule, uint64_t now_ms,
			bool is_lost);

/* Starts schedule->attempt. It counts as failed until it has succeeded. */
void acme_schedule_begin(struct acme_schedule *schedule, const char *node,
			 uint64_t now_ms);

/* The digest for the record of a certificate with these names. */
void acme_order_digest(const struct settings_acme *settings, acme_names names,
		       char digest_r[CERTIFICATE_HEX_SIZE]);

enum acme_omission {
	ACME_OMIT,
	ACME_OMIT_USELESS, /* the other names gain nothing by it */
	ACME_OMIT_LATER, /* the certificate has one, and the failure may pass */
};

/* Is a certificate without the `invalid` names wanted? It notes them. */
enum acme_omission acme_schedule_omit(struct acme_schedule *schedule,
				      const struct settings_acme *settings,
				      acme_names invalid, uint64_t now_ms);

/* Before the request that may issue a certificate. */
void acme_attempt_charge(struct acme_attempt *attempt, uint64_t now_ms);

/* Asks for one order that waits for nothing but the authority. */
void acme_attempt_request(struct acme_attempt *attempt, uint64_t now_ms);

/*
 * Each of these ends an attempt. `omitted` says why names are missing, or is
 * "". `retry_after_ms` counts from now.
 */
void acme_attempt_succeed(struct acme_attempt *attempt, uint64_t now_ms,
			  const struct certificate_record *issued,
			  const char *omitted);
void acme_attempt_fail(struct acme_attempt *attempt, uint64_t now_ms,
		       const char *problem, uint64_t retry_after_ms);

#endif
