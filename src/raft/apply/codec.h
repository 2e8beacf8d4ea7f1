/*
 * What replicated commands and their results add to the codec.
 */
#ifndef RAFT_APPLY_CODEC_H
#define RAFT_APPLY_CODEC_H

#include "base/codec/codec.h"
#include "raft/apply/command.h"

static inline void codec_op(struct codec *codec, struct op_id *op)
{
	codec_u64(codec, &op->proposer);
	codec_var32(codec, &op->slot);
	codec_var64(codec, &op->turn);
}

/* Passed to a table of commands, it leaves out a kind of rows. */
#define COMMAND_ROW_SKIP(...)

/*
 * Declares x_result_encode, with which apply appends a `struct x_result` to its
 * payload, and its decoder x_result (ERR_SYNTAX: no encoder made this).
 */
#define COMMAND_RESULT(x)                                       \
	void x##_result_encode(const struct x##_result *result, \
			       struct buf *payload);            \
	must_use enum err x##_result(struct slice payload,      \
				     struct x##_result *result_r)

/* Defines both from the function `fields`. A result always fits. */
#define COMMAND_RESULT_DEFINE(x, fields)                                       \
	void x##_result_encode(const struct x##_result *result,                \
			       struct buf *payload)                            \
	{                                                                      \
		struct x##_result copy = *result;                              \
		struct codec codec =                                           \
			codec_encoder(payload, COMMAND_RESULT_MAX);            \
                                                                               \
		fields(&codec, &copy);                                         \
		MUST(codec_end(&codec) == ERR_NONE);                           \
	}                                                                      \
                                                                               \
	enum err x##_result(struct slice payload, struct x##_result *result_r) \
	{                                                                      \
		struct codec codec = codec_decoder(payload, NULL);             \
                                                                               \
		memset(result_r, 0, sizeof(*result_r));                        \
		fields(&codec, result_r);                                      \
		return codec_end(&codec);                                      \
	}

#endif
