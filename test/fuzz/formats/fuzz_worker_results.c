/*
 * A worker that says anything. The input is a question, a form feed, and a
 * result; each of the node's decoders gets both.
 */
#include "base/log.h"
#include "base/pack.h"
#include "base/panic.h"
#include "imap/jobs/index_job.h"
#include "imap/sort/keys.h"
#include "io/sandbox/sandbox.h"
#include "node/bodies/inspection.h"
#include "sieve/job/job.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define MESSAGE "Subject: x\r\n\r\nbody\r\n"
#define SCRIPT                                                                 \
	"require [\"body\", \"duplicate\", \"editheader\", \"enotify\","       \
	"\"fileinto\", \"imap4flags\", \"include\", \"mailbox\", \"reject\","  \
	"\"vacation\"]; if anyof (duplicate, body \"x\", mailboxexists \"x\")" \
	"{ include \"x\"; reject \"x\"; vacation \"x\"; addflag \"x\";"        \
	"notify \"mailto:a@b\"; deleteheader \"x\"; fileinto \"x\";"           \
	"redirect \"a@b\"; }"

static void ignore(void *arg unused_arg, enum log_level level unused_arg,
		   const char *line unused_arg)
{
}

static void carry_out(const struct sieve_action *action,
		      const struct sieve_message *message, struct buf *out)
{
	const struct sieve_reply_env env = { .subject = action->subject };

	if (action->kind == SIEVE_REDIRECT)
		MUST(slice_eq(action->redirect.address, SLICE_LIT("a@b")));
	if (action->kind == SIEVE_VACATION)
		sieve_compose_vacation(&action->vacation, message, &env, out);
	if (action->kind == SIEVE_NOTIFY)
		sieve_compose_notify(&action->notify, message->recipient, &env,
				     out);
	if (action->kind == SIEVE_REJECT &&
	    !sieve_reject_text(&action->reject, out))
		MUST(sieve_compose_reject(&action->reject, message, &env, out));
}

static void to_sieve(struct slice question, struct slice bytes)
{
	static const struct sieve_host host;
	const struct sieve_env env = { .host = &host, .redirects_max = 1 };
	const struct sieve_message message = {
		SLICE_LIT(MESSAGE), strlen(MESSAGE), SLICE_LIT("a@b"),
		SLICE_LIT("c@d"),   SLICE_NONE,      SLICE_NONE
	};
	struct sieve_result result = { 0 };
	struct sieve_script *script;
	struct sieve_call call = { .scripts = &script,
				   .count = 1,
				   .message = &message,
				   .env = &env,
				   .result = &result };
	struct sieve_error error;
	struct buf out = { 0 };

	MUST(!sieve_compile(SLICE_LIT("s"), SLICE_LIT(SCRIPT), &script,
			    &error));
	sieve_call_begin(&call, &out);
	(void)!sieve_call_answer(&call, question, &out);
	if (sieve_call_take(&call, bytes)) {
		MUST(result.action_count > 0); /* the script cannot discard */
		sieve_describe(&result, &out);
	}
	for (size_t i = 0; i < result.action_count; i++)
		carry_out(&result.actions[i], &message, &out);
	sieve_call_fini(&call);
	sieve_result_fini(&result);
	sieve_script_unref(&script);
	buf_fini(&out);
}

static bool lie(struct sandbox_job *job, struct buf *result)
{
	struct slice rest = inspect_common(job);

	(void)job->ask(job, slice_cut(&rest, '\f'), result);
	buf_clear(result);
	buf_add_slice(result, rest);
	return true;
}

static enum err read_body(void *arg unused_arg, const struct inspected *message,
			  uint64_t offset, size_t len, struct buf *out)
{
	MUST(offset + len <= message->size);
	buf_add(out, &MESSAGE[offset], len);
	return message->uid == 2 ? ERR_MISSING_BODY : ERR_NONE;
}

static bool take(void *keys, size_t index, struct slice result)
{
	struct unpack in = unpack_of(result);
	unsigned fields = unpack_u16(&in);
	struct sort_entry entry = { 0 };
	struct trigram_list list;
	struct buf memory = { 0 };

	MUST(index < 2);
	(void)index_job_decode(result, &memory, &list);
	buf_fini(&memory);
	return sort_keys_fill(keys, &entry, fields, &(struct sort_row){ 0 },
			      in.rest);
}

static void to_inspection(struct slice input)
{
	static const struct job_kind liar = { .name = "lying", .run = lie };
	struct inspected messages[] = { { .size = strlen(MESSAGE), .uid = 1 },
					{ .size = strlen(MESSAGE), .uid = 2 } };
	struct sort_keys *keys = sort_keys_new(&(struct sort_secret){ 0 });
	struct inspection run = { .kind = &liar,
				  .common = input,
				  .messages = messages,
				  .count = ARRAY_LEN(messages),
				  .result_max = SANDBOX_QUESTION_MAX,
				  .user = xxh3(input), /* failures are kept */
				  .read = read_body,
				  .take = take,
				  .arg = keys };

	MUST(inspection_run(&run) ? run.done < run.count
				  : run.done == run.count);
	sort_keys_free(&keys);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice rest = slice_of(data, size);
	struct slice question = slice_cut(&rest, '\f');

	log_set_sink(ignore, NULL);
	to_sieve(question, rest);
	to_inspection(slice_of(data, size));
	return 0;
}
