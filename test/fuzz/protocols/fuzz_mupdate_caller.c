/*
 * Any octets of a master to an MUPDATE client.
 *
 * The first octet chooses what the client does: that of a slave, that of a
 * backend at its start, as recorded of Cyrus, or nothing by himself. It must
 * hear the same in any split, and each command must be done once.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "base/random.h"
#include "mupdate/caller.h"
#include "../../support/drivers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum choice {
	CHOICE_SLAVE = 1 << 0,
	CHOICE_STARTTLS = 1 << 1,
	CHOICE_COMPRESS = 1 << 2,
	CHOICE_RELAY = 1 << 3,
};

#define CALLS 16

struct talk {
	struct caller_port port;
	struct caller *caller;
	struct caller_call calls[CALLS];
	unsigned asked;
	unsigned done;
	bool slave;
	bool relays;
	bool shakes_hands;
	struct buf heard;
};

static struct caller_call *next_call(struct talk *talk)
{
	return &talk->calls[talk->asked++];
}

static void starttls(struct caller_port *port)
{
	container_of(port, struct talk, port)->shakes_hands = true;
}

static void compress(struct caller_port *port)
{
	buf_add_str(&container_of(port, struct talk, port)->heard, "deflate\n");
}

static void ready(struct caller_port *port)
{
	struct talk *talk = container_of(port, struct talk, port);
	struct caller *caller = talk->caller;
	struct slice name = SLICE_LIT("user.a");

	buf_add_str(&talk->heard, "ready\n");
	if (talk->relays) {
		caller_relay(caller);
		caller_pass(caller, name);
		return;
	}
	if (talk->slave) {
		mupdate_caller_update(caller, 0, next_call(talk));
		return;
	}
	mupdate_caller_list(caller, 0, next_call(talk), SLICE_LIT("be1!"));
	for (int i = 0; i < 2; i++)
		mupdate_caller_write(caller, 0, next_call(talk), MUPDATE_DELETE,
				     name, SLICE_NONE, SLICE_NONE);
	for (int i = 0; i < 2; i++) {
		mupdate_caller_write(caller, 0, next_call(talk),
				     MUPDATE_ACTIVATE, name,
				     SLICE_LIT("be1!default"), SLICE_NONE);
		mupdate_caller_find(caller, 0, next_call(talk), name);
	}
}

static void record(struct caller_port *port, struct caller_call *call,
		   const void *data)
{
	const struct mupdate_record *record = data;
	struct talk *talk = container_of(port, struct talk, port);

	buf_printf(&talk->heard, "%d %d %.*s %.*s %.*s\n",
		   (int)(call - talk->calls), (int)record->state,
		   SLICE_FMT(record->name), SLICE_FMT(record->location),
		   SLICE_FMT(record->acl));
}

static void done(struct caller_port *port, struct caller_call *call,
		 struct slice text)
{
	struct talk *talk = container_of(port, struct talk, port);

	MUST(call == &talk->calls[talk->done++]);
	buf_printf(&talk->heard, "%s %.*s\n", err_name(call->err),
		   SLICE_FMT(text));
	if (talk->slave && talk->asked < CALLS && caller_takes(talk->caller))
		mupdate_caller_sync(talk->caller, 0, next_call(talk));
}

static void overheard(struct caller_port *port, bool by_master,
		      struct slice line)
{
	buf_printf(&container_of(port, struct talk, port)->heard, "%d: %.*s\n",
		   by_master, SLICE_FMT(line));
}

static void relayed(struct caller_port *port, struct slice octets)
{
	buf_add_slice(&container_of(port, struct talk, port)->heard, octets);
}

/* `len` 0: random pieces. */
static void play(struct talk *talk, uint8_t choice, struct slice text,
		 size_t len)
{
	const struct caller_config config = {
		.user = "murder",
		.password = "pass",
		.starttls = choice & CHOICE_STARTTLS,
		.compress = choice & CHOICE_COMPRESS,
		.plain_without_tls = true,
	};
	struct random_seeded random;

	random_seeded_init(&random, choice);
	*talk = (struct talk){
		.port = { .starttls = starttls,
			  .compress = compress,
			  .ready = ready,
			  .record = record,
			  .done = done,
			  .overheard = overheard,
			  .relayed = relayed },
		.slave = choice & CHOICE_SLAVE,
		.relays = choice & CHOICE_RELAY,
	};
	talk->caller =
		caller_new(&mupdate_caller_protocol, &config, &talk->port, 0);
	while (text.len && talk->caller->phase != CALLER_CLOSED) {
		size_t now =
			len ? len : (size_t)random_range(&random.random, 1, 50);

		text = slice_from(text, caller_feed(talk->caller, 0,
						    slice_first(text, now)));
		if (talk->shakes_hands)
			caller_tls_up(talk->caller, 0, SLICE_NONE);
		talk->shakes_hands = false;
	}
	caller_lost(talk->caller, ERR_CLOSED);
	MUST(talk->done == talk->asked);
	buf_printf(&talk->heard, "%s\n", err_name(talk->caller->err));
	buf_add_slice(&talk->heard, buf_slice(&talk->caller->why));
	caller_free(&talk->caller);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice text = slice_of(data + 1, size - 1);
	struct talk whole;
	struct talk other;

	if (size < 2)
		return 0;
	play(&whole, data[0], text, text.len);
	for (size_t len = 0; len < 2; len++) {
		play(&other, data[0], text, len);
		MUST(slice_eq(buf_slice(&whole.heard),
			      buf_slice(&other.heard)));
		buf_fini(&other.heard);
	}
	buf_fini(&whole.heard);
	return 0;
}
