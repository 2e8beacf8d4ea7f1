/*
 * A batch that fails is run again one message at a time, which finds the cause.
 */
#include "node/bodies/inspection.h"

#include "base/pack.h"
#include "base/time_units.h"
#include "io/sandbox/failures.h"
#include "io/sandbox/sandbox.h"
#include "store/bodies/cold/body_batch.h"

#define FRAMING_MAX 10 /* bytes that pack_bytes adds */

struct round {
	struct inspection *all;
	struct buf *structure; /* of inspection_parse; or NULL */
	size_t first;
	size_t count;
	size_t unread; /* the lowest index whose read has failed; or `count` */
	enum err read_err;
	struct body_batch batch;
};

static struct in_hand work_on(const struct inspection *all, size_t index)
{
	const struct inspected *message = &all->messages[index];

	return (struct in_hand){
		.task = all->kind->name,
		.subject = { .key = in_hand_key(&message->hash) + all->user,
			     .mailbox = message->mailbox,
			     .uid = message->uid },
	};
}

enum err inspection_read(const struct inspection *how,
			 const struct inspected *message, uint64_t offset,
			 size_t len, struct buf *out)
{
	size_t got = 0;
	enum err err;

	if (how->read)
		return how->read(how->arg, message, offset, len, out);
	err = body_read(how->bodies, &message->hash, offset,
			buf_reserve(out, len), len, &got);
	out->len += got;
	return !err && got != len ? ERR_CORRUPT : err;
}

/* What a job is likely to read first. */
static struct body_want want_at(const void *arg, size_t index)
{
	const struct inspected *message = (const struct inspected *)arg + index;
	bool is_large = message->size > BODY_CHUNK;

	return (struct body_want){ message->hash, 0,
				   is_large ? BODY_CHUNK : message->size,
				   is_large };
}

static enum err answer(void *arg, struct slice question, struct buf *out)
{
	struct round *round = arg;
	struct unpack in = unpack_of(question);
	size_t room = INSPECT_READ_MAX;

	for (size_t n = 0; in.rest.len > 0; n++) {
		size_t index = (size_t)unpack_var(&in, round->count - 1);
		const struct inspected *message =
			&round->all->messages[round->first + index];
		uint64_t offset = unpack_var(&in, message->size);
		size_t len = (size_t)unpack_var(&in, room);
		size_t start = out->len;
		enum err err;

		if (!unpack_ok(&in) || n == round->count || len == 0 ||
		    len > message->size - offset)
			return ERR_SYNTAX;
		room -= len;
		pack_var(out, len);
		err = inspection_read(round->all, message, offset, len, out);
		body_batch_note(&round->batch, index);
		if (!err)
			continue;
		out->len = start;
		pack_var(out, 0);
		if (index < round->unread) {
			round->unread = index;
			round->read_err = err;
		}
		break;
	}
	return ERR_NONE;
}

static bool take_structure(struct slice result, uint64_t size, struct buf *out)
{
	const struct mime_part *root;
	struct arena arena = { 0 };
	bool is_valid = !mail_structure_decode(result, &arena, &root) &&
			root->body_end == size;

	arena_fini(&arena);
	if (is_valid)
		buf_add_slice(out, result);
	return is_valid;
}

static bool take(void *arg, struct slice result)
{
	const struct round *round = arg;
	struct inspection *all = round->all;
	struct unpack in = unpack_of(result);

	/* First the framing, so that a failure always has a message to name. */
	for (size_t i = 0; i < round->unread; i++)
		(void)unpack_bytes(&in, all->result_max);
	if (!unpack_end(&in))
		return false;
	for (in = unpack_of(result); in.rest.len > 0; all->done++) {
		struct slice one = unpack_bytes(&in, all->result_max);

		(void)in_hand_set(work_on(all, all->done));
		if (round->structure ? !take_structure(one, all->messages->size,
						       round->structure)
				     : !all->take(all->arg, all->done, one))
			return false;
	}
	return true;
}

static bool is_unwanted(void *arg)
{
	const struct inspection *all = ((const struct round *)arg)->all;

	return all->is_unwanted && all->is_unwanted(all->arg);
}

static enum err run_round(struct inspection *all, size_t count,
			  struct buf *structure)
{
	struct round round = {
		.all = all,
		.structure = structure,
		.first = all->done,
		.count = count,
		.unread = count,
		.batch = body_batch_of(all->bodies, want_at,
				       all->messages + all->done, count),
	};
	struct sandbox_call call = {
		.kind = all->kind,
		.result_max = all->result_max + count * FRAMING_MAX,
		.is_trial = count > 1,
		.answer = answer,
		.take = take,
		.is_unwanted = is_unwanted,
		.arg = &round,
	};
	const struct inspected *first = &all->messages[all->done];
	struct buf documents = { 0 };
	struct buf input = { 0 };
	enum err err = first->has_documents && !structure
			       ? all->documents(all, first, &documents)
			       : ERR_NONE;
	uint64_t bytes = documents.len;

	pack_bytes(&input, all->common);
	pack_var(&input, all->ahead);
	pack_var(&input, count);
	for (size_t i = all->done; i < all->done + count; i++) {
		pack_var(&input, all->messages[i].size);
		pack_bytes(&input, all->messages[i].structure);
		pack_bytes(&input, all->messages[i].detail);
		bytes += all->messages[i].size;
	}
	buf_add_slice(&input, buf_slice(&documents));
	buf_fini(&documents);
	call.input = buf_slice(&input);
	if (count == 1) {
		call.subject = work_on(all, all->done).subject;
		call.more_cpu_ms = bytes / (NS_PER_MS / INSPECTION_NS_PER_BYTE);
	}
	if (!err)
		err = sandbox_run(&call);
	buf_fini(&input);
	return err ? err : round.read_err;
}

/* Up to the first message that must not be tried, or must be alone. */
static size_t round_size(const struct inspection *all)
{
	size_t count = 0;

	for (; count < INSPECT_MESSAGES_MAX && all->done + count < all->count;
	     count++) {
		const struct in_hand work = work_on(all, all->done + count);

		if (job_failures_forbid(&work))
			break;
		if (all->messages[all->done + count].has_documents)
			return count > 0 ? count : 1;
	}
	return count;
}

enum err inspection_run(struct inspection *inspection)
{
	size_t singly_until = 0;
	enum err err = ERR_NONE;

	while (!err && inspection->done < inspection->count) {
		size_t first = inspection->done;
		size_t count =
			first < singly_until ? 1 : round_size(inspection);

		err = count > 0 ? run_round(inspection, count, NULL)
				: ERR_CANNOT;
		if (err == ERR_CANNOT && count > 1) {
			singly_until = first + count;
			err = ERR_NONE;
		}
	}
	return err;
}

enum err inspection_parse(const struct inspection *how,
			  const struct inspected *message, struct buf *out)
{
	struct inspection one = {
		.kind = &mail_structure_job,
		.messages = message,
		.count = 1,
		.result_max = MAIL_STRUCTURE_MAX,
		.bodies = how->bodies,
		.read = how->read,
		.is_unwanted = how->is_unwanted,
		.arg = how->arg,
	};

	return run_round(&one, 1, out);
}
