/*
 * The encodings of wire.h.
 */
#include "node/clones/wire.h"

#include "base/pack.h"

/* A question to join begins with a small version number. */
#define INQUIRY_MAGIC 0x79706fffU

static void put_where(struct peer_whereabouts where, struct buf *out)
{
	pack_u64(out, where.location);
	pack_u64(out, where.home);
}

static void take_where(struct unpack *in, struct peer_whereabouts *where_r)
{
	where_r->location = unpack_u64(in);
	where_r->home = unpack_u64(in);
}

void inquiry_question_encode(const struct inquiry_question *question,
			     struct buf *out)
{
	pack_u32(out, INQUIRY_MAGIC);
	pack_u32(out, question->node);
	pack_u32(out, question->search);
	put_where(question->where, out);
}

bool inquiry_question_decode(struct slice bytes,
			     struct inquiry_question *question_r)
{
	struct unpack in = unpack_of(bytes);

	if (unpack_u32(&in) != INQUIRY_MAGIC)
		return false;
	question_r->node = unpack_u32(&in);
	question_r->search = unpack_u32(&in);
	take_where(&in, &question_r->where);
	return unpack_ok(&in);
}

void inquiry_answer_encode(const struct inquiry_answer *answer, struct buf *out)
{
	pack_u8(out, answer->alive);
	pack_u64(out, answer->silent_ms);
	pack_u32(out, answer->start);
}

bool inquiry_answer_decode(struct slice bytes, struct inquiry_answer *answer_r)
{
	struct unpack in = unpack_of(bytes);

	answer_r->alive = unpack_u8(&in) != 0;
	answer_r->silent_ms = unpack_u64(&in);
	answer_r->start = unpack_u32(&in);
	return unpack_ok(&in);
}

void roll_call_encode(const struct roll_call *call, struct buf *out)
{
	pack_u8(out, (uint8_t)call->kind);
	pack_u32(out, call->caller);
	pack_u32(out, call->node);
	pack_u64(out, call->nonce);
	put_where(call->where, out);
	pack_bytes(out, slice_str(call->host));
}

bool roll_call_decode(struct slice bytes, struct roll_call *call_r)
{
	struct unpack in = unpack_of(bytes);
	uint8_t kind = unpack_u8(&in);
	struct slice host;

	*call_r = (struct roll_call){ .kind = (enum roll_call_kind)kind };
	call_r->caller = unpack_u32(&in);
	call_r->node = unpack_u32(&in);
	call_r->nonce = unpack_u64(&in);
	take_where(&in, &call_r->where);
	host = unpack_bytes(&in, sizeof(call_r->host) - 1);
	for (size_t i = 0; i < host.len; i++) {
		if (host.data[i] <= ' ' || host.data[i] > '~')
			return false;
		call_r->host[i] = (char)host.data[i];
	}
	return unpack_ok(&in) && kind >= ROLL_CALL_ASK &&
	       kind <= ROLL_CALL_REFUSED && call_r->node != 0 &&
	       call_r->caller != 0;
}
