/*
 * Each helper takes a value to write, and returns it or the one that was read.
 */
#include "sieve/job/codec.h"

#include "base/text/printable.h"

static uint64_t number(struct sieve_coder *c, uint64_t value, uint64_t max)
{
	if (!c->out)
		return unpack_var(&c->in, max);
	pack_var(c->out, value);
	return value;
}

static uint32_t small(struct sieve_coder *c, uint32_t value)
{
	return (uint32_t)number(c, value, UINT32_MAX);
}

static bool flag(struct sieve_coder *c, bool value)
{
	return number(c, value, 1) != 0;
}

/* Absent and empty differ. */
static struct slice text(struct sieve_coder *c, struct slice value)
{
	if (!flag(c, value.data != NULL))
		return SLICE_NONE;
	if (!c->out)
		return unpack_bytes(&c->in, SIZE_MAX);
	pack_bytes(c->out, value);
	return value;
}

static const char *string(struct sieve_coder *c, const char *value)
{
	struct slice read = text(c, value ? slice_str(value) : SLICE_NONE);

	return c->out || !read.data ? value
				    : arena_dup(c->arena, read.data, read.len);
}

static const struct slice *texts(struct sieve_coder *c,
				 const struct slice *values, size_t *count,
				 size_t max)
{
	struct slice *read;

	*count = (size_t)number(c, *count, max);
	for (size_t i = 0; c->out && i < *count; i++)
		(void)text(c, values[i]);
	if (c->out)
		return values;
	read = arena_zalloc(c->arena, *count, sizeof(*read));
	for (size_t i = 0; i < *count; i++)
		read[i] = text(c, SLICE_NONE);
	return read;
}

static char *const *strings(struct sieve_coder *c, char *const *values,
			    size_t *count)
{
	char **read;

	*count = (size_t)number(c, *count, c->in.rest.len);
	for (size_t i = 0; c->out && i < *count; i++)
		(void)string(c, values[i]);
	if (c->out)
		return values;
	read = arena_zalloc(c->arena, *count, sizeof(*read));
	for (size_t i = 0; i < *count; i++) {
		struct slice one = text(c, SLICE_NONE);

		read[i] = arena_dup(c->arena, one.data, one.len);
	}
	return read;
}

static void code_key(struct sieve_coder *c, struct sha256 *key)
{
	struct slice bytes = text(c, sha256_slice(key));

	if (bytes.len == SHA256_SIZE)
		memmove(key->octets, bytes.data, SHA256_SIZE);
	else
		c->in.bad = true;
}

/* ---- the input and questions ---- */

void sieve_code_asked(struct sieve_coder *c, struct sieve_asked *asked)
{
	asked->what = number(c, asked->what, SIEVE_ASK_NAME_LENGTH);
	for (size_t i = 0; i < 2; i++) {
		asked->numbers[i] = number(c, asked->numbers[i], UINT64_MAX);
		asked->texts[i] = text(c, asked->texts[i]);
	}
}

void sieve_code_named(struct sieve_coder *c, struct sieve_named *named)
{
	named->name = text(c, named->name);
	named->source = text(c, named->source);
}

void sieve_code_message(struct sieve_coder *c, struct sieve_message *message)
{
	message->header = text(c, message->header);
	message->size = number(c, message->size, UINT64_MAX);
	message->sender = text(c, message->sender);
	message->recipient = text(c, message->recipient);
	message->recipient_header = text(c, message->recipient_header);
	message->original = text(c, message->original);
}

static void code_scanner(struct sieve_coder *c, struct sieve_scanner *scanner)
{
	scanner->header = string(c, scanner->header);
	scanner->max = string(c, scanner->max);
	scanner->values = strings(c, scanner->values, &scanner->value_count);
}

void sieve_code_env(struct sieve_coder *c, struct sieve_env *env)
{
	env->now.unix_s =
		(int64_t)number(c, (uint64_t)env->now.unix_s, UINT64_MAX);
	env->now.zone_min = (int32_t)small(c, (uint32_t)env->now.zone_min);
	env->addresses =
		texts(c, env->addresses, &env->address_count, c->in.rest.len);
	env->default_mailbox = text(c, env->default_mailbox);
	env->separators = text(c, env->separators);
	env->redirects_max = small(c, env->redirects_max);
	env->hostname = text(c, env->hostname);
	env->version = text(c, env->version);
	code_scanner(c, &env->spam);
	code_scanner(c, &env->virus);
	env->protected_headers =
		strings(c, env->protected_headers, &env->protected_count);
	env->work_trial = number(c, env->work_trial, UINT64_MAX);
}

/* ---- the result ---- */

static void code_store(struct sieve_coder *c, struct sieve_store *store)
{
	store->keep = flag(c, store->keep);
	store->mailbox = text(c, store->mailbox);
	store->create = flag(c, store->create);
	store->own_only = flag(c, store->own_only);
	store->special_use = text(c, store->special_use);
	store->flags =
		texts(c, store->flags, &store->flag_count, SIEVE_FLAGS_MAX);
	store->left_out = text(c, store->left_out);
}

static void code_vacation(struct sieve_coder *c,
			  struct sieve_vacation *vacation)
{
	code_key(c, &vacation->key);
	vacation->seconds = (uint32_t)number(
		c, vacation->seconds, (uint32_t)SIEVE_VACATION_SECONDS_MAX);
	vacation->to = text(c, vacation->to);
	vacation->from = text(c, vacation->from);
	vacation->subject = text(c, vacation->subject);
	vacation->reason = text(c, vacation->reason);
	vacation->mime = flag(c, vacation->mime);
}

static void code_notify(struct sieve_coder *c, struct sieve_notify *notify)
{
	notify->recipient = text(c, notify->recipient);
	notify->id = text(c, notify->id);
	notify->importance = 1 + (unsigned)number(c, notify->importance - 1, 2);
	notify->from = text(c, notify->from);
	notify->uri = text(c, notify->uri);
	notify->subject = text(c, notify->subject);
	notify->body = text(c, notify->body);
}

/* Actions share an edited header, which may be large. */
static void code_header(struct sieve_coder *c, struct sieve_action *actions,
			size_t index)
{
	struct slice *header = &actions[index].header;
	size_t same = 0;

	while (actions[same].header.data != header->data ||
	       actions[same].header.len != header->len)
		same++;
	same = (size_t)number(c, same, index);
	*header = same < index ? actions[same].header : text(c, *header);
}

static void code_action(struct sieve_coder *c, struct sieve_action *action)
{
	action->kind =
		(enum sieve_action_kind)number(c, action->kind, SIEVE_NOTIFY);
	action->script = text(c, action->script);
	action->line = small(c, action->line);
	action->subject = text(c, action->subject);
	switch (action->kind) {
	case SIEVE_STORE:
		code_store(c, &action->store);
		break;
	case SIEVE_REDIRECT:
		action->redirect.address = text(c, action->redirect.address);
		action->redirect.author = text(c, action->redirect.author);
		break;
	case SIEVE_REJECT:
		action->reject.reason = text(c, action->reject.reason);
		action->reject.extended = flag(c, action->reject.extended);
		break;
	case SIEVE_VACATION:
		code_vacation(c, &action->vacation);
		break;
	case SIEVE_NOTIFY:
		code_notify(c, &action->notify);
		break;
	}
}

static void check_line(struct sieve_coder *c, struct slice line)
{
	if (line.len >= SIEVE_ERROR_MAX || printable_span(line) < line.len)
		c->in.bad = true;
}

static void code_error(struct sieve_coder *c, struct sieve_error *error)
{
	struct slice line = text(c, slice_str(error->text));

	error->line = small(c, error->line);
	check_line(c, line);
	if (unpack_ok(&c->in) && line.len > 0)
		memmove(error->text, line.data, line.len);
}

void sieve_code_result(struct sieve_coder *c, struct sieve_result *result)
{
	struct sieve_result *r = result;

	r->action_count =
		(size_t)number(c, r->action_count, SIEVE_ACTIONS_MAX + 1);
	r->duplicate_count = (size_t)number(c, r->duplicate_count,
					    c->in.rest.len / SHA256_SIZE);
	if (!c->out) {
		r->actions = arena_zalloc(c->arena, r->action_count,
					  sizeof(*r->actions));
		r->duplicates = arena_zalloc(c->arena, r->duplicate_count,
					     sizeof(*r->duplicates));
	}
	for (size_t i = 0; i < r->action_count; i++) {
		code_header(c, r->actions, i);
		code_action(c, &r->actions[i]);
	}
	for (size_t i = 0; i < r->duplicate_count; i++) {
		code_key(c, &r->duplicates[i].key);
		r->duplicates[i].seconds =
			(uint32_t)number(c, r->duplicates[i].seconds,
					 (uint32_t)SIEVE_DUPLICATE_SECONDS_MAX);
	}
	r->read_recipient = flag(c, r->read_recipient);
	r->epilogue_replies = flag(c, r->epilogue_replies);
	r->no_reply = string(c, r->no_reply);
	if (r->no_reply)
		check_line(c, slice_str(r->no_reply));
	r->discard_script = text(c, r->discard_script);
	r->discard_line = small(c, r->discard_line);
	r->failed = flag(c, r->failed);
	r->failed_script = text(c, r->failed_script);
	code_error(c, &r->error);
	r->skipped = flag(c, r->skipped);
	r->skipped_script = text(c, r->skipped_script);
	code_error(c, &r->skipped_error);
	r->work = number(c, r->work, UINT64_MAX);
}
