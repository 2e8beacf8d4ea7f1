/*
 * The bytes of calendar_job.h. Pure. Decoders need an arena, and so does the
 * encoder of results.
 */
#ifndef SERVER_DAV_SANDBOX_CALENDAR_FIELDS_H
#define SERVER_DAV_SANDBOX_CALENDAR_FIELDS_H

#include "raft/apply/codec.h"
#include "server/protocols/dav/sandbox/calendar_job.h"

void calendar_request_fields(struct codec *codec,
			     struct calendar_request *request);
void calendar_setting_fields(struct codec *codec,
			     struct calendar_setting *setting);
void calendar_item_fields(struct codec *codec, struct calendar_item *item);
void calendar_party_fields(struct codec *codec, struct itip_party *party);

/* The result of a job. */
struct calendar_results {
	struct calendar_progress progress;
	struct calendar_item *items;
	size_t count; /* before decoding: of the batch */
};

void calendar_results_fields(struct codec *codec,
			     struct calendar_results *results);

/*
 * Decodes and checks what a worker has sent, and borrows from it. `context` may
 * be NULL.
 */
must_use bool calendar_results_take(struct codec *codec,
				    const struct calendar_request *request,
				    const struct itip_context *context,
				    struct calendar_results *results);

#endif
