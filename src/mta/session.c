/*
 * What the protocols for MTAs do alike (session.h).
 */
#include "mta/session.h"

#include "base/mem.h"
#include "base/panic.h"

struct mta_session *mta_session_new(const struct mta_protocol *protocol,
				    uint64_t idle_timeout_ms, mta_ask *ask,
				    void *owner, uint64_t now_ms)
{
	struct mta_session *session = mem_zalloc(1, protocol->size);

	session->protocol = protocol;
	session->ask = ask;
	session->owner = owner;
	session->idle_timeout_ms = idle_timeout_ms;
	mta_session_touch(session, now_ms);
	return session;
}

void mta_session_free(struct mta_session **sessionp)
{
	struct mta_session *session = *sessionp;

	*sessionp = NULL;
	MUST(session->wait != MTA_WAIT_DRIVER);
	session->protocol->fini(session);
	buf_fini(&session->out);
	mem_free(session);
}

bool mta_session_wants_input(const struct mta_session *session)
{
	return !session->stopped && session->wait == MTA_WAIT_CLIENT;
}

size_t mta_session_feed(struct mta_session *session, uint64_t now_ms,
			struct slice in)
{
	size_t taken = 0;

	while (taken < in.len && mta_session_wants_input(session))
		taken += session->protocol->take(session, now_ms,
						 slice_from(in, taken));
	return taken;
}

void mta_session_ask(struct mta_session *session, void *request)
{
	MUST(session->wait == MTA_WAIT_CLIENT);
	session->wait = MTA_WAIT_DRIVER;
	session->ask(session->owner, request);
}

void mta_session_answer(struct mta_session *session, uint64_t now_ms)
{
	MUST(session->wait == MTA_WAIT_DRIVER);
	mta_session_touch(session, now_ms);
	if (!session->stopped || !session->protocol->closes_at_once)
		session->protocol->answered(session, now_ms);
}

void mta_session_touch(struct mta_session *session, uint64_t now_ms)
{
	session->wait = MTA_WAIT_CLIENT;
	session->deadline_ms = now_ms + session->idle_timeout_ms;
}

void mta_session_delay(struct mta_session *session, uint64_t until_ms)
{
	MUST(session->wait == MTA_WAIT_CLIENT);
	session->wait = MTA_WAIT_DELAY;
	session->deadline_ms = until_ms;
}

uint64_t mta_session_tick(struct mta_session *session, uint64_t now_ms)
{
	if (session->stopped || session->wait == MTA_WAIT_DRIVER)
		return UINT64_MAX;
	if (now_ms < session->deadline_ms)
		return session->deadline_ms;
	if (session->wait == MTA_WAIT_CLIENT) {
		session->stopped = true;
		return UINT64_MAX;
	}
	mta_session_touch(session, now_ms);
	session->protocol->delayed(session);
	return session->deadline_ms;
}

void mta_session_refuse(struct mta_session *session, const char *error)
{
	session->error = error;
	session->stopped = true;
}

bool mta_session_closing(const struct mta_session *session)
{
	return session->stopped && (session->wait != MTA_WAIT_DRIVER ||
				    session->protocol->closes_at_once);
}
