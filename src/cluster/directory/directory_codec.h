/*
 * Defines the encoder and the decoder of a command `x` from its function
 * x_fields. For the directory's own files.
 */
#ifndef CLUSTER_DIRECTORY_CODEC_H
#define CLUSTER_DIRECTORY_CODEC_H

#include <string.h>

#include "raft/apply/codec.h"

#define DIRECTORY_CODEC_DEFINE(x)                                            \
	enum err directory_##x##_encode(const struct directory_##x *command, \
					struct buf *out)                     \
	{                                                                    \
		struct directory_##x fields = *command;                      \
		struct codec codec = codec_encoder(out, COMMAND_MAX);        \
                                                                             \
		x##_fields(&codec, &fields);                                 \
		return codec_end(&codec);                                    \
	}                                                                    \
                                                                             \
	enum err directory_##x##_decode(struct slice body,                   \
					struct directory_##x *command_r)     \
	{                                                                    \
		struct codec codec = codec_decoder(body, NULL);              \
                                                                             \
		memset(command_r, 0, sizeof(*command_r));                    \
		x##_fields(&codec, command_r);                               \
		return codec_end(&codec);                                    \
	}

#endif
