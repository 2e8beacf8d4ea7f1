/*
 * The worker's side of a Sieve job.
 */
#include "mail/header.h"
#include "sieve/job/codec.h"
#include "sieve/job/job.h"
#include "sieve/script.h"
#include "sieve/text.h"

/* Longer than any name that the host knows. */
#define ASKED_TEXT_MAX ((size_t)64 * 1024)

struct working {
	struct sandbox_job *job;
	struct arena arena;
	struct buf question;
	struct buf answer;
	uint64_t number;    /* of the last answer */
	struct slice bytes; /* likewise */
};

static enum err ask(struct working *w, struct sieve_asked asked)
{
	struct unpack in;
	enum err err;

	for (size_t i = 0; i < ARRAY_LEN(asked.texts); i++)
		asked.texts[i] = slice_first(asked.texts[i], ASKED_TEXT_MAX);
	buf_clear(&w->question);
	sieve_code_asked(&(struct sieve_coder){ .out = &w->question }, &asked);
	if (!w->job->ask(w->job, buf_slice(&w->question), &w->answer))
		buf_clear(&w->answer);
	in = unpack_of(buf_slice(&w->answer));
	err = (enum err)unpack_u8(&in);
	w->number = unpack_var(&in, UINT64_MAX);
	w->bytes = in.rest;
	return unpack_ok(&in) ? err : ERR_CANCELLED;
}

/* ---- scripts ---- */

/* A reference; NULL if there is no script, or c->in has become bad. */
static struct sieve_script *take_script(struct sieve_coder *c)
{
	struct sieve_named named = { 0 };
	struct sieve_script *script = NULL;
	struct sieve_error error;

	sieve_code_named(c, &named);
	if (!named.source.data)
		return NULL;
	if (!sieve_compile_tolerant(named.name, named.source, &script, &error))
		return script;
	c->in.bad = true;
	return NULL;
}

/* ---- the host ---- */

static enum err read_message(void *arg, uint64_t offset, void *out, size_t len)
{
	struct working *w = arg;
	enum err err =
		ask(w, (struct sieve_asked){ .what = SIEVE_ASK_READ,
					     .numbers = { offset, len } });

	if (!err && len > 0 && w->bytes.len == len)
		memcpy(out, w->bytes.data, len);
	return err;
}

static enum err include(void *arg, struct slice name, bool global,
			struct sieve_script **script_r,
			struct sieve_error *error_r)
{
	struct working *w = arg;
	enum err err =
		ask(w, (struct sieve_asked){
			       SIEVE_ASK_INCLUDE, { global }, { name } });

	if (err == ERR_SYNTAX && w->bytes.len < SIEVE_ERROR_MAX) {
		*error_r = (struct sieve_error){ .line = (uint32_t)w->number };
		memcpy(error_r->text, w->bytes.data, w->bytes.len);
	}
	if (err)
		return err;
	*script_r =
		take_script(&(struct sieve_coder){ .in = unpack_of(w->bytes) });
	return *script_r ? ERR_NONE : ERR_CANCELLED;
}

static enum err ask_about(struct working *w, enum sieve_question what,
			  struct slice first, struct slice second)
{
	return ask(w, (struct sieve_asked){ .what = what,
					    .texts = { first, second } });
}

static enum err ask_whether(struct working *w, enum sieve_question what,
			    struct slice first, struct slice second,
			    bool *yes_r)
{
	enum err err = ask_about(w, what, first, second);

	*yes_r = w->number != 0;
	return err;
}

static enum err mailbox_exists(void *arg, struct slice mailbox, bool *exists_r)
{
	return ask_whether(arg, SIEVE_ASK_MAILBOX, mailbox, SLICE_NONE,
			   exists_r);
}

static enum err special_use_exists(void *arg, struct slice mailbox,
				   struct slice use, bool *exists_r)
{
	return ask_whether(arg, SIEVE_ASK_SPECIAL_USE, mailbox, use, exists_r);
}

static enum err duplicate(void *arg, const struct sha256 *key, bool *seen_r)
{
	return ask_whether(arg, SIEVE_ASK_DUPLICATE, sha256_slice(key),
			   SLICE_NONE, seen_r);
}

static enum err metadata(void *arg, struct slice mailbox, struct slice name,
			 struct slice *value_r)
{
	struct working *w = arg;
	enum err err = ask_about(w, SIEVE_ASK_METADATA, mailbox, name);

	if (!err)
		*value_r = w->bytes;
	return err;
}

static size_t name_length(void *arg, struct slice local, struct slice domain)
{
	struct working *w = arg;

	return ask_about(w, SIEVE_ASK_NAME_LENGTH, local, domain)
		       ? 0
		       : (size_t)w->number;
}

static const struct sieve_host host = {
	.read = read_message,
	.include = include,
	.mailbox_exists = mailbox_exists,
	.special_use_exists = special_use_exists,
	.duplicate = duplicate,
	.metadata = metadata,
	.name_length = name_length,
};

/* ---- addresses, of which the node reads only plain ones ---- */

static struct slice find_author(struct slice header, struct arena *arena)
{
	struct mail_address *list = NULL;
	struct mail_address **tail = &list;
	struct mail_header_field field;
	struct buf text = { 0 };

	while (mail_header_next(&header, &field) && (!list || !list->next))
		if (slice_eq_nocase(field.name, SLICE_LIT("From")))
			tail = mail_address_parse(field.value, arena, tail);
	if (list && !list->next && sieve_address_complete(list))
		sieve_address_add(list, &text);
	return arena_take(arena, &text);
}

static void make_plain(struct sieve_action *action, struct arena *arena)
{
	if (action->kind == SIEVE_VACATION)
		action->vacation.from = sieve_mailboxes_make_plain(
			action->vacation.from, arena);
	else if (action->kind == SIEVE_NOTIFY)
		action->notify.from =
			sieve_mailboxes_make_plain(action->notify.from, arena);
	else if (action->kind == SIEVE_REDIRECT && action->header.len > 0)
		action->redirect.author = find_author(action->header, arena);
}

/* ---- the jobs ---- */

static bool filter(struct sandbox_job *job, struct buf *out)
{
	struct working w = { .job = job };
	struct sieve_coder c = { NULL, unpack_of(job->input), &w.arena };
	struct sieve_env env = { .host = &host, .arg = &w };
	struct sieve_message message = { 0 };
	struct sieve_result result = { 0 };
	struct sieve_script **scripts;
	size_t count;
	bool succeeded;

	sieve_code_message(&c, &message);
	sieve_code_env(&c, &env);
	count = (size_t)unpack_var(&c.in, c.in.rest.len);
	scripts = arena_zalloc(&w.arena, count + 1, sizeof(void *));
	for (size_t i = 0; i <= count; i++)
		scripts[i] = take_script(&c);
	env.epilogue = scripts[count];
	succeeded = unpack_end(&c.in) &&
		    !sieve_run(scripts, count, &message, &env, &result);
	for (size_t i = 0; succeeded && i < result.action_count; i++)
		make_plain(&result.actions[i], &w.arena);
	if (succeeded)
		sieve_code_result(&(struct sieve_coder){ .out = out }, &result);
	sieve_result_fini(&result);
	for (size_t i = 0; i <= count; i++)
		sieve_script_unref(&scripts[i]);
	arena_fini(&w.arena);
	buf_fini(&w.question);
	buf_fini(&w.answer);
	return succeeded;
}

const struct job_kind sieve_job = { .name = "filtering", .run = filter };

static bool find_subject(struct sandbox_job *job, struct buf *out)
{
	sieve_reply_subject(job->input, out);
	return true;
}

const struct job_kind sieve_subject_job = { .name = "bouncing",
					    .run = find_subject };
