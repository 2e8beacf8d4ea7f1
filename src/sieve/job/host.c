/*
 * The node's side of a Sieve job: the input, and the answers to questions. A
 * worker learns only what the scripts have a test for.
 */
#include "sieve/job/codec.h"
#include "sieve/job/job.h"
#include "sieve/script.h"
#include "sieve/text.h"

#define READ_MAX ((size_t)64 * 1024)

struct answer {
	enum err err; /* one that the script may see */
	uint64_t number;
	struct buf bytes;
};

static void grant(struct sieve_call *call, const struct sieve_script *script)
{
	for (size_t at = 0; at < call->included.len; at += SHA256_SIZE)
		if (!memcmp(call->included.data + at, script->digest.octets,
			    SHA256_SIZE))
			return;
	buf_add_slice(&call->included, sha256_slice(&script->digest));
	buf_add_slice(&call->recipients, buf_slice(&script->recipients));
	call->needs |= script->needs;
	call->powers |= script->powers;
}

static void add_script(const struct sieve_script *script, struct buf *out)
{
	struct sieve_named named = { 0 };

	if (script)
		named = (struct sieve_named){ script->name, script->source };
	sieve_code_named(&(struct sieve_coder){ .out = out }, &named);
}

static const struct sieve_script *script_at(const struct sieve_call *call,
					    size_t index)
{
	return index < call->count ? call->scripts[index] : call->env->epilogue;
}

void sieve_call_begin(struct sieve_call *call, struct buf *input)
{
	struct sieve_message message = *call->message;
	struct sieve_coder c = { .out = input };
	struct sieve_env env = *call->env;

	for (size_t i = 0; i <= call->count; i++)
		if (script_at(call, i))
			grant(call, script_at(call, i));
	if (!(call->needs & (SIEVE_NEEDS_BODY | SIEVE_NEEDS_INCLUDE)))
		(void)sieve_header_of(message.header, &message.header);
	sieve_code_message(&c, &message);
	sieve_code_env(&c, &env);
	pack_var(input, call->count);
	for (size_t i = 0; i <= call->count; i++)
		add_script(script_at(call, i), input);
}

void sieve_call_fini(struct sieve_call *call)
{
	buf_fini(&call->recipients);
	buf_fini(&call->included);
}

/* ---- questions ---- */

/* The error `expected` goes to the script, and any other ends the run. */
static enum err sort_error(enum err err, enum err expected, struct answer *a)
{
	a->err = err;
	return err == expected ? ERR_NONE : err;
}

static enum err give_bytes(const struct sieve_call *call, uint64_t offset,
			   uint64_t len, struct answer *a)
{
	const struct sieve_env *env = call->env;
	enum err err = ERR_END;

	if (len > READ_MAX || offset > call->message->size ||
	    len > call->message->size - offset)
		return ERR_SYNTAX;
	if (env->host->read)
		err = env->host->read(env->arg, offset,
				      buf_reserve(&a->bytes, (size_t)len),
				      (size_t)len);
	a->bytes.len = err ? 0 : (size_t)len;
	return sort_error(err, ERR_END, a);
}

static enum err give_script(struct sieve_call *call, struct slice name,
			    bool global, struct answer *a)
{
	const struct sieve_env *env = call->env;
	struct sieve_script *script = NULL;
	struct sieve_error error = { 0 };
	enum err err = ERR_NOTFOUND;

	if (env->host->include && !slice_has(name, 0))
		err = env->host->include(env->arg, name, global, &script,
					 &error);
	if (err == ERR_SYNTAX) {
		a->number = error.line;
		buf_add_str(&a->bytes, error.text);
		return sort_error(err, ERR_SYNTAX, a);
	}
	if (err)
		return sort_error(err, ERR_NOTFOUND, a);
	grant(call, script);
	add_script(script, &a->bytes);
	sieve_script_unref(&script);
	return ERR_NONE;
}

static enum err look_up(const struct sieve_env *env,
			const struct sieve_asked *q, struct answer *a)
{
	const struct sieve_host *host = env->host;
	const struct slice *texts = q->texts;
	struct slice value = SLICE_NONE;
	enum err err = ERR_NONE;
	struct sha256 key;
	bool yes = false;

	if (q->what == SIEVE_ASK_NAME_LENGTH && host->name_length) {
		a->number = host->name_length(env->arg, texts[0], texts[1]);
		return ERR_NONE;
	}
	if (q->what == SIEVE_ASK_METADATA) {
		err = host->metadata ? host->metadata(env->arg, texts[0],
						      texts[1], &value)
				     : ERR_NOTFOUND;
		buf_add_slice(&a->bytes, err ? SLICE_NONE : value);
		return sort_error(err, ERR_NOTFOUND, a);
	}
	if (q->what == SIEVE_ASK_MAILBOX && host->mailbox_exists)
		err = host->mailbox_exists(env->arg, texts[0], &yes);
	if (q->what == SIEVE_ASK_SPECIAL_USE && host->special_use_exists)
		err = host->special_use_exists(env->arg, texts[0], texts[1],
					       &yes);
	if (q->what == SIEVE_ASK_DUPLICATE && host->duplicate) {
		if (texts[0].len != SHA256_SIZE)
			return ERR_SYNTAX;
		memcpy(key.octets, texts[0].data, SHA256_SIZE);
		err = host->duplicate(env->arg, &key, &yes);
	}
	a->number = yes;
	return err;
}

enum err sieve_call_answer(void *arg, struct slice question, struct buf *out)
{
	static const unsigned needs[] = {
		[SIEVE_ASK_READ] = SIEVE_NEEDS_BODY,
		[SIEVE_ASK_INCLUDE] = SIEVE_NEEDS_INCLUDE,
		[SIEVE_ASK_MAILBOX] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_ASK_SPECIAL_USE] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_ASK_DUPLICATE] = SIEVE_NEEDS_DUPLICATE,
		[SIEVE_ASK_METADATA] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_ASK_NAME_LENGTH] = 0,
	};
	struct sieve_call *call = arg;
	struct sieve_coder c = { .in = unpack_of(question) };
	struct sieve_asked q = { 0 };
	struct answer a = { 0 };
	enum err err;

	sieve_code_asked(&c, &q);
	if (!unpack_end(&c.in) || (needs[q.what] & ~call->needs))
		return ERR_SYNTAX;
	if (q.what == SIEVE_ASK_READ)
		err = give_bytes(call, q.numbers[0], q.numbers[1], &a);
	else if (q.what == SIEVE_ASK_INCLUDE)
		err = give_script(call, q.texts[0], q.numbers[0] != 0, &a);
	else
		err = look_up(call->env, &q, &a);
	pack_u8(out, (uint8_t)a.err);
	pack_var(out, a.number);
	buf_add_slice(out, buf_slice(&a.bytes));
	buf_fini(&a.bytes);
	return err;
}
