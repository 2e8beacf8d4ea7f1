/*
 * The result of a run in words.
 */
#include "base/text/printable.h"
#include "base/text/unicode.h"
#include "sieve/sieve.h"
#include "sieve/text.h"

/* Bytes of a reason or a subject that are shown. */
#define SHOWN_MAX 200

static void add_quoted(const char *before, struct slice text, struct buf *out)
{
	buf_printf(out, "%s\"", before);
	printable_add(utf8_first(text, SHOWN_MAX), out);
	buf_add_str(out, text.len > SHOWN_MAX ? "...\"" : "\"");
}

static void describe_store(const struct sieve_store *store, struct buf *out)
{
	if (store->keep) {
		buf_add_str(out, "keep");
	} else if (store->special_use.len > 0) {
		buf_printf(out, "file into the %.*s mailbox, or else ",
			   SLICE_FMT(store->special_use));
		add_quoted("into ", store->mailbox, out);
	} else {
		add_quoted("file into ", store->mailbox, out);
	}
	if (store->create)
		buf_add_str(out, ", creating it if needed");
	for (size_t i = 0; i < store->flag_count; i++) {
		buf_add_str(out, i == 0 ? ", with flags " : " ");
		buf_add_slice(out, store->flags[i]);
	}
	if (store->left_out.len > 0)
		buf_printf(out, ", without keywords such as %.*s",
			   SLICE_FMT(store->left_out));
}

static void describe_vacation(const struct sieve_vacation *vacation,
			      struct buf *out)
{
	bool days = vacation->seconds % 86400 == 0;
	unsigned count = days ? vacation->seconds / 86400 : vacation->seconds;

	buf_printf(out, "send a vacation reply to <%.*s>",
		   SLICE_FMT(vacation->to));
	if (vacation->subject.len > 0)
		add_quoted(" with the subject ", vacation->subject, out);
	if (count > 0)
		buf_printf(out, ", at most once in %u %s%s", count,
			   days ? "day" : "second", count == 1 ? "" : "s");
}

static void describe_action(const struct sieve_action *action, struct buf *out)
{
	switch (action->kind) {
	case SIEVE_STORE:
		describe_store(&action->store, out);
		break;
	case SIEVE_REDIRECT:
		buf_printf(out, "redirect to <%.*s>",
			   SLICE_FMT(action->redirect.address));
		break;
	case SIEVE_REJECT:
		add_quoted("reject with the reason ",
			   slice_trim(action->reject.reason), out);
		break;
	case SIEVE_VACATION:
		describe_vacation(&action->vacation, out);
		break;
	case SIEVE_NOTIFY:
		buf_printf(out, "send a notification to <%.*s>",
			   SLICE_FMT(action->notify.recipient));
		break;
	}
}

static void add_place(struct slice script, uint32_t line, struct buf *out)
{
	buf_add_str(out, " (");
	printable_add(script, out);
	if (line > 0)
		buf_printf(out, "%sline %u", script.len > 0 ? ", " : "", line);
	buf_add_str(out, ")\n");
}

void sieve_describe(const struct sieve_result *result, struct buf *out)
{
	bool discarded = true;

	if (result->skipped) {
		buf_printf(out, "warning: %s", result->skipped_error.text);
		add_place(result->skipped_script, result->skipped_error.line,
			  out);
	}
	if (result->failed) {
		buf_printf(out, "error: %s", result->error.text);
		add_place(result->failed_script, result->error.line, out);
	}
	for (size_t i = 0; i < result->action_count; i++) {
		const struct sieve_action *action = &result->actions[i];

		describe_action(action, out);
		if (action->header.len > 0 && sieve_delivers(action))
			buf_add_str(out, ", with an edited header");
		if (action->line > 0)
			add_place(action->script, action->line, out);
		else
			buf_add_str(out, " (implicit)\n");
		discarded &= action->kind == SIEVE_VACATION ||
			     action->kind == SIEVE_NOTIFY;
	}
	if (discarded)
		buf_add_str(out, "discard\n");
	if (result->no_reply != NULL && !result->failed)
		buf_printf(out, "no vacation reply: %s\n", result->no_reply);
}
