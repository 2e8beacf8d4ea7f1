/*
 * Sends one probe message to an MTA by SMTP. It blocks.
 */
#ifndef CMD_CUTOVER_SMTP_PROBE_H
#define CMD_CUTOVER_SMTP_PROBE_H

#include <jansson.h>

#include "base/buf.h"
#include "io/net/addr.h"

struct smtp_probe {
	const struct io_place *mta;
	const char *hostname; /* of this machine */
	const char *id;
	const json_t *recipients; /* the first that is accepted gets it */
	const char *recipient;    /* set to the last one that was tried */
};

enum smtp_probe_result {
	SMTP_PROBE_SENT,
	SMTP_PROBE_NO_RECIPIENT, /* each was refused for good */
	SMTP_PROBE_FAILED,
};

/* Unless it was sent, `why` gets the MTA's reply or the error. */
enum smtp_probe_result smtp_probe_send(struct smtp_probe *probe,
				       struct buf *why);

#endif
