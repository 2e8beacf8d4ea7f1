/*
 * Checks a worker's result against what sieve.h promises, and against the
 * scripts: a worker that a message has taken over cannot discard or redirect
 * the mail of a user who has no such rule.
 */
#include "mail/mime.h"
#include "sieve/job/codec.h"
#include "sieve/job/job.h"
#include "sieve/mailto.h"
#include "sieve/script.h"
#include "sieve/text.h"

static bool may_store(const struct sieve_call *call,
		      const struct sieve_store *store)
{
	if (store->flag_count > 0 && !(call->powers & SIEVE_MAY_FLAG))
		return false;
	for (size_t i = 0; i < store->flag_count; i++) {
		struct slice flag = store->flags[i];

		if (flag.len > SIEVE_FLAGS_MAX ||
		    !sieve_flag_normalize(&flag) ||
		    !slice_eq(flag, store->flags[i]))
			return false;
	}
	if (store->left_out.len > 0 && (store->left_out.len > SIEVE_FLAGS_MAX ||
					!sieve_atom_valid(store->left_out)))
		return false;
	if (store->keep)
		return store->mailbox.len + store->special_use.len == 0;
	return (call->powers & SIEVE_MAY_FILE) &&
	       sieve_mailbox_name_valid(store->mailbox) &&
	       (store->special_use.len == 0 ||
		sieve_special_use_valid(store->special_use));
}

/* `anywhere` is the power of a script that computes such an address. */
static bool may_send(const struct sieve_call *call, enum sieve_action_kind kind,
		     enum sieve_power anywhere, struct slice address)
{
	struct unpack in = unpack_of(buf_slice(&call->recipients));
	bool found = (call->powers & anywhere) != 0;

	while (!found && in.rest.len > 0) {
		bool is_of_kind = unpack_u8(&in) == kind;

		found = slice_eq(unpack_bytes(&in, SIZE_MAX), address) &&
			is_of_kind;
	}
	return found && sieve_address_valid(address);
}

static bool may_take(const struct sieve_call *call,
		     const struct sieve_action *action)
{
	if (action->subject.len > SIEVE_SUBJECT_MAX ||
	    action->header.len > MIME_HEADER_MAX ||
	    (action->header.len > 0 && !(call->powers & SIEVE_MAY_EDIT)))
		return false;
	switch (action->kind) {
	case SIEVE_STORE:
		return may_store(call, &action->store);
	case SIEVE_REDIRECT:
		return may_send(call, SIEVE_REDIRECT,
				SIEVE_MAY_REDIRECT_ANYWHERE,
				action->redirect.address);
	case SIEVE_REJECT:
		return (call->powers & SIEVE_MAY_REJECT) != 0;
	case SIEVE_VACATION:
		return (call->powers & SIEVE_MAY_REPLY) &&
		       sieve_address_valid(action->vacation.to) &&
		       slice_eq(action->vacation.to, call->message->sender);
	case SIEVE_NOTIFY:
		return may_send(call, SIEVE_NOTIFY, SIEVE_MAY_NOTIFY_ANYWHERE,
				action->notify.recipient) &&
		       sieve_mailto_valid(action->notify.uri);
	}
	return false;
}

static bool is_possible(const struct sieve_call *call)
{
	const struct sieve_result *result = call->result;
	size_t counts[SIEVE_NOTIFY + 1] = { 0 };

	for (size_t i = 0; i < result->action_count; i++) {
		if (!may_take(call, &result->actions[i]))
			return false;
		counts[result->actions[i].kind]++;
	}
	if (!counts[SIEVE_STORE] && !counts[SIEVE_REDIRECT] &&
	    !counts[SIEVE_REJECT] && !(call->powers & SIEVE_MAY_DISCARD))
		return false;
	if (result->duplicate_count > 0 &&
	    !(call->needs & SIEVE_NEEDS_DUPLICATE))
		return false;
	if (result->epilogue_replies &&
	    (result->action_count == 0 ||
	     result->actions[result->action_count - 1].kind != SIEVE_VACATION))
		return false;
	return counts[SIEVE_REJECT] <= 1 && counts[SIEVE_VACATION] <= 1 &&
	       counts[SIEVE_REDIRECT] <= call->env->redirects_max &&
	       counts[SIEVE_NOTIFY] <= SIEVE_NOTIFICATIONS_MAX;
}

bool sieve_call_take(void *arg, struct slice bytes)
{
	const struct sieve_call *call = arg;
	struct sieve_result *result = call->result;
	struct sieve_coder c = {
		.in = unpack_of(arena_slice(&result->arena, bytes)),
		.arena = &result->arena,
	};
	struct slice header;

	sieve_code_result(&c, result);
	(void)sieve_header_of(call->message->header, &header);
	result->header_size = header.len;
	if (unpack_end(&c.in) && is_possible(call))
		return true;
	sieve_result_fini(result);
	return false;
}
