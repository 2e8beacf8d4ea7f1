/*
 * A script, a sender and a message, separated by form feeds. The script runs
 * twice in a sequence, and is also what it includes. A failure keeps the
 * message, and a reply has only well-formed lines and the expected fields.
 * Its downgraded form has an ASCII header and the same body.
 */
#include "../../support/sieve_job.h"
#include "base/panic.h"
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "mail/header.h"
#include "server/mail/sieve/downgrade.h"
#include "sieve/sieve.h"
#include "sieve/text.h"

#define WORK 2000000

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum err include(void *arg, struct slice name unused_arg, bool global,
			struct sieve_script **script_r,
			struct sieve_error *error_r unused_arg)
{
	if (!global)
		return ERR_NOTFOUND;
	*script_r = sieve_script_ref(arg);
	return ERR_NONE;
}

static enum err duplicate(void *arg unused_arg, const struct sha256 *key,
			  bool *seen_r)
{
	*seen_r = key->octets[0] & 1;
	return ERR_NONE;
}

static void check_lines(struct slice reply)
{
	for (struct slice rest = reply; rest.len > 0;) {
		struct slice line = slice_cut(&rest, '\n');

		MUST(slice_cut_end(&line, '\r') && line.len <= 998);
		MUST(slice_find(line, '\r') == line.len &&
		     slice_find(line, 0) == line.len);
	}
}

static void check_reply(struct slice reply)
{
	static const char *const names[] = {
		"From",       "Subject",        "To",
		"Date",       "Message-ID",     "In-Reply-To",
		"References", "Auto-Submitted", "X-Auto-Response-Suppress",
		"Precedence", "MIME-Version",
	};
	struct mail_header_field field;
	unsigned seen = 0;

	check_lines(reply);
	while (mail_header_next(&reply, &field)) {
		size_t i =
			slice_index_nocase(field.name, names, ARRAY_LEN(names));

		if (slice_has_prefix_nocase(field.name, SLICE_LIT("Content-")))
			continue;
		MUST(i < ARRAY_LEN(names) && !(seen & 1U << i));
		seen |= 1U << i;
	}
	MUST(seen & 1U << (ARRAY_LEN(names) - 1));
}

static void check_downgraded_reply(struct slice reply)
{
	struct mail_header_field before;
	struct mail_header_field after;
	struct buf out = { 0 };
	struct slice rest;

	downgrade_reply(reply, &out);
	rest = buf_slice(&out);
	check_lines(rest);
	while (mail_header_next(&reply, &before)) {
		MUST(mail_header_next(&rest, &after));
		MUST(slice_eq(before.name, after.name) &&
		     ascii_only(after.whole));
	}
	MUST(!mail_header_next(&rest, &after) && slice_eq(reply, rest));
	buf_fini(&out);
}

static void check_downgraded_address(struct slice address)
{
	struct buf out = { 0 };
	bool has_form = downgrade_address(address, &out);

	MUST(has_form ? ascii_only(buf_slice(&out)) : out.len == 0);
	buf_fini(&out);
}

static void check_result(const struct sieve_result *result,
			 const struct sieve_message *message)
{
	struct sieve_reply_env env = { .host = SLICE_LIT("mx") };
	struct buf out = { 0 };
	bool stored = false;

	MUST(result->action_count <= SIEVE_ACTIONS_MAX + 1);
	for (size_t i = 0; i < result->action_count; i++) {
		const struct sieve_action *action = &result->actions[i];

		buf_clear(&out);
		env.subject = action->subject;
		stored |= action->kind == SIEVE_STORE;
		if (action->kind == SIEVE_REDIRECT)
			MUST(sieve_address_valid(action->redirect.address));
		if (action->kind == SIEVE_VACATION)
			sieve_compose_vacation(&action->vacation, message, &env,
					       &out);
		if (action->kind == SIEVE_REJECT &&
		    sieve_compose_reject(&action->reject, message, &env, &out))
			MUST(out.len < (size_t)48 * 1024);
		if (action->kind == SIEVE_REDIRECT) {
			sieve_compose_bounce(action->redirect.address,
					     message->header, message, &env,
					     &out);
			MUST(out.len < (size_t)48 * 1024);
		}
		if (out.len > 0)
			check_reply(buf_slice(&out));
		if (action->kind == SIEVE_NOTIFY) {
			MUST(sieve_address_valid(action->notify.recipient));
			sieve_compose_notify(&action->notify,
					     i % 2 ? message->recipient
						   : message->sender,
					     &env, &out);
			check_lines(buf_slice(&out));
		}
		if (out.len > 0)
			check_downgraded_reply(buf_slice(&out));
	}
	MUST(stored || !result->failed);
	buf_clear(&out);
	sieve_describe(result, &out);
	for (struct slice rest = buf_slice(&out); rest.len > 0;) {
		struct slice line = slice_cut(&rest, '\n');

		MUST(printable_span(line) == line.len);
	}
	buf_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct sieve_host host = { .include = include,
						.duplicate = duplicate };
	struct slice in = slice_of(data, size);
	struct sieve_script *script;
	struct sieve_result result;
	struct sieve_error error;

	if (sieve_compile_tolerant(SLICE_LIT("main"), slice_cut(&in, '\f'),
				   &script, &error) != ERR_NONE)
		return 0;

	struct slice sender = slice_cut(&in, '\f');
	struct sieve_script *const scripts[] = { script, script };
	const struct sieve_message message = { in,
					       in.len,
					       sender,
					       SLICE_LIT("me+x@example.org"),
					       SLICE_LIT("Cc"),
					       SLICE_LIT("old@example.org") };
	const struct sieve_env env = { .host = &host,
				       .arg = script,
				       .spam.header = "X-Spam: =(.*)",
				       .redirects_max = SIEVE_REDIRECTS_DEFAULT,
				       .work_trial = WORK };
	enum err err = sieve_run_as_job(scripts, ARRAY_LEN(scripts), &message,
					&env, &result);

	sieve_script_unref(&script);
	check_downgraded_address(sender);
	MUST(err == ERR_NONE || err == ERR_BUSY);
	if (err == ERR_NONE)
		check_result(&result, &message);
	sieve_result_fini(&result);
	return 0;
}
