/*
 * Counts durations, and adds up the meters of all session loops (meters.h).
 */
#include "server/core/conn/meters.h"

#include <string.h>

#include "io/clock.h"
#include "server/core/conn/loop.h"

static const char *const protocol_names[METERS_PROTOCOLS] = {
	[METERS_IMAP] = "imap",       [METERS_LMTP] = "lmtp",
	[METERS_MUPDATE] = "mupdate", [METERS_POP3] = "pop3",
	[METERS_SIEVE] = "sieve",     [METERS_DAV] = "dav",
	[METERS_JMAP] = "jmap",       [METERS_OTHER] = "other",
};

enum meters_protocol meters_protocol_of(const char *name)
{
	enum meters_protocol protocol = METERS_IMAP;

	while (protocol < METERS_OTHER &&
	       strcmp(protocol_names[protocol], name) != 0)
		protocol++;
	return protocol;
}

const char *meters_protocol_name(enum meters_protocol protocol)
{
	return protocol_names[protocol];
}

void meter_time(struct meters_histogram *histogram, uint64_t began_us)
{
	uint64_t us = io_clock_us() - began_us;

	meter_add(&histogram->buckets[histogram_bucket(us)], 1);
	meter_add(&histogram->sum_us, (int64_t)us);
}

static void sum(uint64_t *totals, const _Atomic uint64_t *meters, size_t count)
{
	for (size_t i = 0; i < count; i++)
		totals[i] +=
			atomic_load_explicit(&meters[i], memory_order_relaxed);
}

static void sum_histogram(struct histogram *total,
			  const struct meters_histogram *meter)
{
	sum(total->buckets, meter->buckets, HISTOGRAM_BUCKETS);
	sum(&total->sum_us, &meter->sum_us, 1);
}

static void sum_loop(struct meters_totals *totals, const struct meters *meters)
{
	sum(totals->accepted, meters->accepted, METERS_PROTOCOLS);
	sum(totals->open, meters->open, METERS_PROTOCOLS);
	for (unsigned i = 0; i < METERS_PROTOCOLS; i++)
		sum(totals->replies[i], meters->replies[i], 2);
	sum(totals->logins, meters->logins, METERS_LOGINS);
	sum(totals->deliveries, meters->deliveries, METERS_DELIVERIES);
	sum_histogram(&totals->delivery_time, &meters->delivery_time);
	for (unsigned i = 0; i < METERS_DAV_METHODS; i++) {
		sum(totals->dav_requests[i], meters->dav_requests[i],
		    METERS_DAV_RESULTS);
		sum_histogram(&totals->dav_time[i], &meters->dav_time[i]);
	}
	sum(totals->jmap_requests, meters->jmap_requests, METERS_DAV_RESULTS);
	for (unsigned i = 0; i < METERS_JMAP_METHODS; i++) {
		sum(totals->jmap_calls[i], meters->jmap_calls[i], 2);
		sum_histogram(&totals->jmap_time[i], &meters->jmap_time[i]);
	}
	for (unsigned i = 0; i < METERS_COMMANDS; i++) {
		sum(totals->commands[i], meters->commands[i], METERS_RESULTS);
		sum_histogram(&totals->command_time[i],
			      &meters->command_time[i]);
	}
}

void meters_sum(const struct server *server, struct meters_totals *totals_r)
{
	memset(totals_r, 0, sizeof(*totals_r));
	for (unsigned i = 0; i < server->loop_count; i++)
		sum_loop(totals_r, server->loops[i]->meters);
}

uint64_t meters_clients(const struct meters_totals *totals)
{
	uint64_t count = 0;

	for (unsigned i = 0; i < METERS_PROTOCOLS; i++)
		count += totals->open[i];
	return count;
}
