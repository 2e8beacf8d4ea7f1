/*
 * One probe of an outside service (outside.h):
 *
 *   is_wanted -> begin -> work, on its own thread -> connect -> probe_end
 */
#ifndef SERVER_HEALTH_OUTSIDE_PROBE_H
#define SERVER_HEALTH_OUTSIDE_PROBE_H

#include "node/core/node.h"
#include "node/flow/flow.h"

struct outside_probe;

struct outside_service {
	const char *problem; /* the start of the trouble's text */
	bool (*is_wanted)(const struct outside_probe *probe,
			  struct store_txn *directory);
	bool is_outbound; /* not probed while outbound connections are off */
	/* Each of these may be NULL. */
	const struct source_driver *source;    /* of accounts */
	const struct source_driver *passwords; /* a second one */
	void (*begin)(struct outside_probe *probe);
	void (*work)(struct outside_probe *probe);    /* may block */
	void (*connect)(struct outside_probe *probe); /* leads to the end */
	void (*cancel)(struct outside_probe *probe);  /* hastens the end */
};

struct outside_probe {
	struct node *node;
	const struct outside_service *service;
	const struct settings *settings; /* at the start of this run */
	void *state;                     /* the service's, during a run */
	struct buf found;                /* failures of this run */
	bool login_refused; /* wait longer, lest the account be locked */
	bool is_down;       /* none of its servers worked at the last run */
	atomic_bool stopped;

	/* private */
	struct flow flow;
	struct io_pool *thread; /* NULL until it is needed */
	bool connects;          /* from `connect` to outside_probe_end */
	uint64_t ended_ms;      /* monotonic */
	bool is_due;
	struct buf failures; /* of the last run */
};

/* Adds a failure to this run. */
void outside_probe_fail(struct outside_probe *probe, const char *fmt, ...)
	printf_like(2, 3);

/* Sets login_refused if the text of an SMTP or LMTP failure shows that. */
void outside_probe_note_smtp(struct outside_probe *probe, const char *text);

/* Whether an account source of the service fails its users. */
bool outside_sources_seem_down(const struct outside_probe *probe);

/* After `connect`, or inside it. */
void outside_probe_end(struct outside_probe *probe);

extern const struct outside_service outside_ldap;
extern const struct outside_service outside_sql;
extern const struct outside_service outside_passwd_file;
extern const struct outside_service outside_http_lookup;
extern const struct outside_service outside_pam;
extern const struct outside_service outside_oauth;
extern const struct outside_service outside_kerberos;
extern const struct outside_service outside_relay;
extern const struct outside_service outside_master;
extern const struct outside_service outside_backends;

#endif
