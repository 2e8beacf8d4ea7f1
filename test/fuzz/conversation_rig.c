/*
 * A port that answers everything in the next step (conversation_rig.h).
 */
#include "conversation_rig.h"

#include "base/panic.h"

enum due {
	DUE_NOTHING,
	DUE_KEYS,
	DUE_CHECK,
	DUE_ANSWER,
	DUE_REPLY,
	DUE_TLS,
};

struct rig {
	struct conversation_port port; /* first */
	struct conversation *talk;
	enum due due;
	void *request;
	bool wrong;
	bool relays;
};

static void expect(struct conversation_port *port, enum due due, bool logged_in)
{
	struct rig *rig = (struct rig *)port;

	MUST(rig->due == DUE_NOTHING && rig->talk->logged_in == logged_in);
	rig->due = due;
}

static void find_keys(struct conversation_port *port,
		      struct slice user unused_arg)
{
	expect(port, DUE_KEYS, false);
}

static void check(struct conversation_port *port,
		  const struct auth_login *login)
{
	struct rig *rig = (struct rig *)port;

	MUST(conversation_is_private(rig->talk));
	expect(port, DUE_CHECK, false);
	rig->wrong = slice_eq(login->password, SLICE_LIT("no"));
}

static void ask(struct conversation_port *port, void *request)
{
	expect(port, DUE_ANSWER, true);
	((struct rig *)port)->request = request;
}

static void relay(struct conversation_port *port, struct slice command,
		  bool writes unused_arg)
{
	MUST(slice_has_suffix(command, SLICE_LIT("\r\n")));
	expect(port, DUE_REPLY, true);
}

static void starttls(struct conversation_port *port)
{
	expect(port, DUE_TLS, false);
}

static void finished(struct conversation_port *port unused_arg,
		     const struct command_report *report)
{
	MUST(report->name);
}

static void bye(struct conversation_port *port unused_arg, const char *why)
{
	MUST(why);
}

static void give(struct rig *rig, const struct rig_protocol *protocol)
{
	static const struct conversation_transport tls = { .tls = true };
	enum due due = rig->due;

	rig->due = DUE_NOTHING;
	if (due == DUE_KEYS) {
		conversation_keys_found(rig->talk, 0, NULL);
	} else if (due == DUE_CHECK) {
		conversation_checked(rig->talk, 0,
				     rig->wrong ? ERR_AUTH : ERR_NONE,
				     rig->relays);
	} else if (due == DUE_ANSWER) {
		protocol->answer(rig->request);
		conversation_answer(rig->talk, 0);
	} else if (due == DUE_REPLY) {
		conversation_from_backend(rig->talk, 0,
					  slice_str(protocol->backend_reply));
	} else {
		conversation_tls_up(rig->talk, 0, &tls);
	}
}

static struct buf run(const struct rig_protocol *protocol, uint8_t choice,
		      struct slice in, size_t piece)
{
	const struct conversation_config config = {
		"Murder", 1, 1, 0, 3, choice & 1,
	};
	const struct conversation_transport transport = { .can_starttls = true,
							  .offers_oauth =
								  true };
	struct rig rig = { .port = { find_keys, check, ask, relay, starttls,
				     finished, bye },
			   .relays = choice & 2 };
	struct conversation *talk =
		protocol->start(&rig.port, &config, &transport);
	struct buf out = { 0 };

	rig.talk = talk;
	do {
		in = slice_from(
			in, conversation_feed(talk, 0, slice_first(in, piece)));
		while (rig.due != DUE_NOTHING)
			give(&rig, protocol);
		(void)conversation_tick(talk, 0);
		buf_add_slice(&out, buf_slice(&talk->out));
		buf_clear(&talk->out);
		conversation_sent(talk, 0);
	} while (rig.due != DUE_NOTHING ||
		 (!talk->closing &&
		  (in.len > 0 || talk->phase != CONVERSATION_READ)));
	buf_add_slice(&out, buf_slice(&talk->out));
	MUST(conversation_tick(talk, UINT32_MAX) == UINT64_MAX);
	MUST(talk->closing && !conversation_busy(talk));
	conversation_free(&talk);
	return out;
}

void rig_run(const struct rig_protocol *protocol, struct slice in)
{
	struct buf whole;
	struct buf split;

	if (in.len == 0)
		return;
	whole = run(protocol, in.data[0], slice_from(in, 1), in.len);
	split = run(protocol, in.data[0], slice_from(in, 1), 1);
	MUST(slice_eq(buf_slice(&whole), buf_slice(&split)));
	buf_fini(&whole);
	buf_fini(&split);
}
