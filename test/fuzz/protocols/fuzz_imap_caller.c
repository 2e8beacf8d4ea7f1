/*
 * Any octets of a server to an IMAP client.
 *
 * The first octet chooses how the client logs in. It must hear the same in any
 * split, and each question must be answered once.
 */
#include <stddef.h>
#include <stdint.h>

#include "base/panic.h"
#include "base/random.h"
#include "imap/caller.h"
#include "../../support/drivers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum choice {
	CHOICE_STARTTLS = 1 << 0,
	CHOICE_PLAIN = 1 << 1,
};

#define CALLS 8

struct talk {
	struct caller_port port;
	struct caller *caller;
	struct imap_call calls[CALLS];
	unsigned asked;
	unsigned done;
	bool shakes_hands;
	struct buf heard;
};

static void starttls(struct caller_port *port)
{
	container_of(port, struct talk, port)->shakes_hands = true;
}

static void ask(struct talk *talk)
{
	imap_caller_look(talk->caller, 0, &talk->calls[talk->asked++],
			 SLICE_LIT("user.a"));
}

static void ready(struct caller_port *port)
{
	struct talk *talk = container_of(port, struct talk, port);
	const struct imap_caller_space *space = imap_caller_space(talk->caller);

	buf_printf(&talk->heard, "%c %.*s %.*s\n", space->separator,
		   SLICE_FMT(space->others), SLICE_FMT(space->shared));
	for (int i = 0; i < CALLS / 2; i++)
		ask(talk);
}

static void done(struct caller_port *port, struct caller_call *head,
		 struct slice text unused_arg)
{
	struct imap_call *call = container_of(head, struct imap_call, head);
	struct talk *talk = container_of(port, struct talk, port);

	talk->done++;
	buf_printf(&talk->heard, "%d %s %d\n", (int)(call - talk->calls),
		   err_name(head->err), (int)call->found);
	if (talk->asked < CALLS && caller_takes(talk->caller))
		ask(talk);
}

/* `len` 0: random pieces. */
static void play(struct talk *talk, uint8_t choice, struct slice text,
		 size_t len)
{
	const struct caller_config config = {
		.user = "murder",
		.password = "pass",
		.starttls = choice & CHOICE_STARTTLS,
		.plain_without_tls = choice & CHOICE_PLAIN,
	};
	struct random_seeded random;

	random_seeded_init(&random, choice);
	*talk = (struct talk){
		.port = { .starttls = starttls, .ready = ready, .done = done },
	};
	talk->caller =
		caller_new(&imap_caller_protocol, &config, &talk->port, 0);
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
