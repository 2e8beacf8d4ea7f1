/*
 * A JMAP port in memory, for unit tests and fuzzing.
 *
 * The user has the account A1, and sees A2. Both show the same mailboxes (M1 is
 * the inbox, and M3 is a child of M2) and the same emails. All bytes of the id
 * of email n are n: 1 and 2 are in M1 and in the thread T1, and 3 is a draft in
 * M2. Upload 9 in group 1 is a message too. Changes of folders are accepted but
 * not kept.
 */
#ifndef TEST_JMAP_FAKE_PORT_H
#define TEST_JMAP_FAKE_PORT_H

#include <jansson.h>

#include "jmap/job.h"

#define FAKE_EMAILS 16
#define FAKE_LOG_MAX 64
#define FAKE_NOTES_MAX 8

struct fake_email {
	struct slice body;
	unsigned mailboxes; /* a bit for each id; 0: it does not exist */
	struct slice keywords;
	uint64_t thread;
};

struct fake_port {
	/* The request with this number, from 1, fails with `failure`. */
	unsigned fail_at;
	enum err failure;
	bool races; /* an email changes right after the next OPEN */
	unsigned asks;
	unsigned writes; /* that were answered without an error */

	struct arena arena;
	struct jmap_states states;
	struct fake_email emails[FAKE_EMAILS];
	struct jmap_change log[FAKE_LOG_MAX]; /* of emails */
	struct jmap_note notes[FAKE_NOTES_MAX];
	struct jmap_vacation vacation;
	struct slice staged;
	struct slice record; /* of the last submission */
	struct slice sent;   /* its message */
	unsigned waits;

	/* of the last job */
	unsigned status;
	struct buf body; /* or all that it has streamed */
	json_t *json;    /* NULL for a download or a stream */
};

void fake_port_init(struct fake_port *port);
void fake_port_fini(struct fake_port *port);

/*
 * Runs a job to its end, and panics if a response that should be JSON is not.
 * `input` is an API request, only its array of calls, or a method and a URL.
 * The status is 0 if it has no endpoint.
 */
void fake_port_run(struct fake_port *port, struct slice input);

#endif
