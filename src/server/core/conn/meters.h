/*
 * What a session loop counts, for /metrics and the status page.
 *
 * Each loop has its own meters and is their only writer, so counting needs no
 * lock and no atomic read-modify-write. Any thread may read them. Every index
 * is an enum: no client can add a series.
 */
#ifndef SERVER_METERS_H
#define SERVER_METERS_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/histogram.h"
#include "imap/command.h"

struct server;

enum meters_protocol {
	METERS_IMAP,
	METERS_LMTP,
	METERS_MUPDATE,
	METERS_POP3,
	METERS_SIEVE,
	METERS_DAV,
	METERS_JMAP,
	METERS_OTHER,
	METERS_PROTOCOLS
};

enum meters_login {
	METERS_LOGIN_OK,
	METERS_LOGIN_FAILED,  /* a wrong password, or no right to log in */
	METERS_LOGIN_REFUSED, /* by the throttle, or for a temporary reason */
	METERS_LOGINS
};

enum meters_result {
	METERS_OK,
	METERS_NO,
	METERS_BAD,
	METERS_RESULTS
};

enum meters_delivery {
	METERS_DELIVERED,
	METERS_DEFERRED, /* 4xx */
	METERS_REJECTED, /* 5xx */
	METERS_UNKNOWN,  /* the connection was closed without a reply */
	METERS_DELIVERIES
};

enum meters_dav {
	METERS_DAV_OK,
	METERS_DAV_REFUSED, /* 4xx */
	METERS_DAV_FAILED,  /* 5xx */
	METERS_DAV_UNKNOWN, /* closed without a complete response */
	METERS_DAV_RESULTS
};

#define METERS_DAV_METHODS 15 /* the values of enum dav_method */

#define METERS_JMAP_METHODS 40 /* room for enum jmap_method */

/* An enum imap_kind is an index too. */
enum {
#define X(name, ...) METERS_COMMAND_##name,
	IMAP_COMMAND_LIST(X)
#undef X
	METERS_COMMANDS
};

struct meters_histogram {
	_Atomic uint64_t buckets[HISTOGRAM_BUCKETS];
	_Atomic uint64_t sum_us;
};

#define METERS_FIELDS(number, histogram)                               \
	number accepted[METERS_PROTOCOLS];                             \
	number open[METERS_PROTOCOLS];                                 \
	number logins[METERS_LOGINS];                                  \
	number commands[METERS_COMMANDS][METERS_RESULTS];              \
	number replies[METERS_PROTOCOLS][2]; /* POP3, Sieve: ok, no */ \
	number deliveries[METERS_DELIVERIES];                          \
	histogram command_time[METERS_COMMANDS];                       \
	number dav_requests[METERS_DAV_METHODS][METERS_DAV_RESULTS];   \
	histogram dav_time[METERS_DAV_METHODS];                        \
	number jmap_requests[METERS_DAV_RESULTS];                      \
	number jmap_calls[METERS_JMAP_METHODS][2]; /* ok, error */     \
	histogram jmap_time[METERS_JMAP_METHODS];                      \
	histogram delivery_time;

struct meters {
	METERS_FIELDS(_Atomic uint64_t, struct meters_histogram)
};

/* The sums over all loops. */
struct meters_totals {
	METERS_FIELDS(uint64_t, struct histogram)
};

/* On the loop that owns the meter. */
static inline void meter_add(_Atomic uint64_t *meter, int64_t amount)
{
	uint64_t now = atomic_load_explicit(meter, memory_order_relaxed);

	atomic_store_explicit(meter, now + (uint64_t)amount,
			      memory_order_relaxed);
}

/* Likewise: counts the time since `began_us`, a result of io_clock_us. */
void meter_time(struct meters_histogram *histogram, uint64_t began_us);

/* From the name of a protocol, as in the log, and back. */
enum meters_protocol meters_protocol_of(const char *name);
const char *meters_protocol_name(enum meters_protocol protocol);

/* From any thread. */
void meters_sum(const struct server *server, struct meters_totals *totals_r);

/* The open connections of all protocols. */
uint64_t meters_clients(const struct meters_totals *totals);

#endif
