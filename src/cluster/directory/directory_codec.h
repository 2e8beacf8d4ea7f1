/*
 * The layouts of the directory's commands. For the directory's own files.
 */
#ifndef CLUSTER_DIRECTORY_CODEC_H
#define CLUSTER_DIRECTORY_CODEC_H

#include "cluster/directory/directory_command.h"

/* Each row's function of fields (codec.h). */
#define X(kind, number, level, space, x)                 \
	void directory_##x##_fields(struct codec *codec, \
				    struct directory_##x *command);
DIRECTORY_COMMAND_LIST(X, COMMAND_ROW_SKIP)
#undef X

/* ---- fields that several commands have ---- */

/* A name that a new mailbox may get. */
void new_name_field(struct codec *codec, struct slice *name);

/* A name that may exist, whoever made it. */
void any_name_field(struct codec *codec, struct slice *name);

/* A user's name, and the identifier of an ACL entry. */
void user_name_field(struct codec *codec, struct slice *name);
void identifier_field(struct codec *codec, struct slice *identifier);

/* The last fields of a command. They take no bytes if both are 0. */
void placement_fields(struct codec *codec, uint8_t *privacy, uint64_t *parent);

#endif
