/*
 * The job that reads the XML of an Outlook Autodiscover request, which anybody
 * can send.
 */
#ifndef SERVER_AUTOCONFIG_DISCOVER_JOB_H
#define SERVER_AUTOCONFIG_DISCOVER_JOB_H

#include "base/sandbox/job.h"

/* The first byte of the result. The address follows DISCOVER_OUTLOOK. */
enum discover_request {
	DISCOVER_MALFORMED,
	DISCOVER_OTHER_SCHEMA,
	DISCOVER_OUTLOOK,
};

extern const struct job_kind autoconfig_discover_job;

#endif
