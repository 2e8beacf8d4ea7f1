/*
 * The DNS records that a mail domain needs, and their check. On the main loop.
 */
#ifndef SERVER_AUTOCONFIG_ZONE_H
#define SERVER_AUTOCONFIG_ZONE_H

#include <jansson.h>

#include "cluster/directory/secrets/dkim.h"
#include "node/flow/flow.h"
#include "node/settings/autoconfig_settings.h"

#define ZONE_CHECK_MS 15000 /* what is not answered by then is unknown */

/* Three for each server, and those of a domain. */
#define ZONE_RECORDS_MAX (3 * SETTINGS_TEXTS_MAX + 6)

/* Zeroed at first, but for the first two. */
struct zone {
	struct slice domain; /* borrowed */
	json_t *records;     /* {"name", "type", "data", "purpose"} */
	unsigned faults; /* after the check: needed records that are not ok */

	/* private */
	struct zone_record *at[ZONE_RECORDS_MAX];
	unsigned count;
	uint64_t deadline_ms;
};

void zone_fini(struct zone *zone);

/* MX, SPF and DMARC. */
void zone_add_mail(struct zone *zone, const struct autoconfig_servers *mx);

/* Does nothing without a key. `purpose` is static. */
void zone_add_dkim(struct zone *zone, struct slice public, const char *purpose);

/* RFC 6186, RFC 8314, RFC 5804 and RFC 6764, and Thunderbird's host. */
void zone_add_clients(struct zone *zone,
		      const struct autoconfig_servers *servers);

/* For flow_call_for, once. Gives each record a "state", and maybe a "problem".
 */
extern const struct flow_table zone_check;

#endif
