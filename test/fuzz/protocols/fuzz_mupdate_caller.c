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
	struct mupdate_caller_port port;
	struct mupdate_caller *caller;
	struct mupdate_call calls[CALLS];
	unsigned asked;
	unsigned done;
	bool slave;
	bool relays;
	bool shakes_hands;
	struct buf heard;
};

static struct mupdate_call *next_call(struct talk *talk)
{
	return &talk->calls[talk->asked++];
}

static void starttls(struct mupdate_caller_port *port)
{
	container_of(port, struct talk, port)->shakes_hands = true;
}

static void compress(struct mupdate_caller_port *port)
{
	buf_add_str(&container_of(port, struct talk, port)->heard, "deflate\n");
}

static void ready(struct mupdate_caller_port *port)
{
	struct talk *talk = container_of(port, struct talk, port);
	struct mupdate_caller *caller = talk->caller;
	struct slice name = SLICE_LIT("user.a");

	buf_add_str(&talk->heard, "ready\n");
	if (talk->relays) {
		mupdate_caller_relay(caller);
		mupdate_caller_pass(caller, name);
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

static void record(struct mupdate_caller_port *port, struct mupdate_call *call,
		   const struct mupdate_record *record)
{
	struct talk *talk = container_of(port, struct talk, port);

	buf_printf(&talk->heard, "%d %d %.*s %.*s %.*s\n",
		   (int)(call - talk->calls), (int)record->state,
		   SLICE_FMT(record->name), SLICE_FMT(record->location),
		   SLICE_FMT(record->acl));
}

static void done(struct mupdate_caller_port *port, struct mupdate_call *call,
		 struct slice text)
{
	struct talk *talk = container_of(port, struct talk, port);

	MUST(call == &talk->calls[talk->done++]);
	buf_printf(&talk->heard, "%s %.*s\n", err_name(call->err),
		   SLICE_FMT(text));
	if (talk->slave && talk->asked < CALLS &&
	    mupdate_caller_takes(talk->caller))
		mupdate_caller_sync(talk->caller, 0, next_call(talk));
}

static void overheard(struct mupdate_caller_port *port, bool by_master,
		      struct slice line)
{
	buf_printf(&container_of(port, struct talk, port)->heard, "%d: %.*s\n",
		   by_master, SLICE_FMT(line));
}

static void relayed(struct mupdate_caller_port *port, struct slice octets)
{
	buf_add_slice(&container_of(port, struct talk, port)->heard, octets);
}

/* `len` 0: random pieces. */
static void play(struct talk *talk, uint8_t choice, struct slice text,
		 size_t len)
{
	const struct mupdate_caller_config config = {
		.user = "murder",
		.password = "pass",
		.starttls = choice & CHOICE_STARTTLS,
		.compress = choice & CHOICE_COMPRESS,
		.plain_without_tls = true,
	};
	struct random_seeded random;
	struct slice why;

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
	talk->caller = mupdate_caller_new(&config, &talk->port, 0);
	while (text.len && !mupdate_caller_closing(talk->caller)) {
		size_t now =
			len ? len : (size_t)random_range(&random.random, 1, 50);

		text = slice_from(text,
				  mupdate_caller_feed(talk->caller, 0,
						      slice_first(text, now)));
		if (talk->shakes_hands)
			mupdate_caller_tls_up(talk->caller, 0, SLICE_NONE);
		talk->shakes_hands = false;
	}
	mupdate_caller_lost(talk->caller, ERR_CLOSED);
	MUST(talk->done == talk->asked);
	buf_printf(&talk->heard, "%s\n",
		   err_name(mupdate_caller_error(talk->caller, &why)));
	buf_add_slice(&talk->heard, why);
	mupdate_caller_free(&talk->caller);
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
