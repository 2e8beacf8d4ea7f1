/*
 * What the files that encode a mail group's commands and results share.
 */
#ifndef CLUSTER_MAILGROUP_CODEC_H
#define CLUSTER_MAILGROUP_CODEC_H

#include <string.h>

#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "raft/apply/codec.h"

/* Layouts that several commands have. A mailbox id is never 0. */
void mailgroup_mailbox_field(struct codec *codec, uint64_t *mailbox);
void mailgroup_target_fields(struct codec *codec,
			     struct mailgroup_target *target);
void mailgroup_keyword_list_fields(struct codec *codec,
				   struct mailgroup_keyword_list *list);
void mailgroup_message_fields(struct codec *codec,
			      struct mailgroup_message *message);
void mailgroup_append_fields(struct codec *codec,
			     struct mailgroup_append *command);
void mailgroup_deliver_fields(struct codec *codec,
			      struct mailgroup_deliver *command);

/* The source of a COPY: at the end of a command, and left out if it is 0. */
void mailgroup_source_field(struct codec *codec, uint64_t *source);

/* For the check of a command that adds bodies. */
void mailgroup_give_holders(const struct mailgroup_holders *holders,
			    struct command_holders *holders_r);

/* The `count` elements of `array`, each of which `fields` describes. */
#define MAILGROUP_ARRAY_FIELDS(codec, type, array, count, max, fields)    \
	do {                                                              \
		void *made = NULL;                                        \
		size_t length = codec_array((codec), &(count), (max),     \
					    sizeof(type), &made);         \
                                                                          \
		if (codec_decodes(codec))                                 \
			(array) = made;                                   \
		for (size_t at = 0; at < length && !(codec)->err; at++) { \
			type element = (array)[at];                       \
                                                                          \
			fields((codec), &element);                        \
			if (made)                                         \
				((type *)made)[at] = element;             \
		}                                                         \
	} while (0)

/* Defines the encoder and decoder of a command `x` from x_fields. */
#define MAILGROUP_CODEC_DEFINE(x)                                            \
	enum err mailgroup_##x##_encode(const struct mailgroup_##x *command, \
					struct buf *out)                     \
	{                                                                    \
		struct mailgroup_##x fields = *command;                      \
		struct codec codec = codec_encoder(out, COMMAND_MAX);        \
                                                                             \
		x##_fields(&codec, &fields);                                 \
		return codec_end(&codec);                                    \
	}                                                                    \
                                                                             \
	enum err mailgroup_##x##_decode(struct slice body,                   \
					struct arena *arena,                 \
					struct mailgroup_##x *command_r)     \
	{                                                                    \
		struct codec codec = codec_decoder(body, arena);             \
                                                                             \
		memset(command_r, 0, sizeof(*command_r));                    \
		x##_fields(&codec, command_r);                               \
		return codec_end(&codec);                                    \
	}

/* The same for its result, from x_result_fields. */
#define MAILGROUP_RESULT_DEFINE(x)                                             \
	void mailgroup_##x##_result_encode(                                    \
		const struct mailgroup_##x##_result *result,                   \
		struct buf *payload)                                           \
	{                                                                      \
		struct mailgroup_##x##_result fields = *result;                \
		struct codec codec =                                           \
			codec_encoder(payload, COMMAND_RESULT_MAX);            \
                                                                               \
		x##_result_fields(&codec, &fields);                            \
		MUST(codec_end(&codec) == ERR_NONE);                           \
	}                                                                      \
                                                                               \
	enum err mailgroup_##x##_result(                                       \
		struct slice payload, struct mailgroup_##x##_result *result_r) \
	{                                                                      \
		struct codec codec = codec_decoder(payload, NULL);             \
                                                                               \
		memset(result_r, 0, sizeof(*result_r));                        \
		x##_result_fields(&codec, result_r);                           \
		return codec_end(&codec);                                      \
	}

/* The optional last field `guarded_ms` of a delivery. */
void mailgroup_guarded_field(struct codec *codec, uint64_t *guarded_ms);

#endif
