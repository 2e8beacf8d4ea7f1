/*
 * The layouts of a mail group's commands. For the mail group's own files.
 */
#ifndef CLUSTER_MAILGROUP_CODEC_H
#define CLUSTER_MAILGROUP_CODEC_H

#include "cluster/mailgroup/mailgroup_command.h"

/* The message bodies that a command brings, as they are listed. */
struct mailgroup_brought {
	void (*each)(void *arg, const struct sha256 *hash); /* may be NULL */
	void *arg;
	size_t count;                     /* of bodies so far */
	struct mailgroup_holders holders; /* who has them */
	struct arena *arena;              /* for commands within the command */
	enum err err;                     /* one of those is damaged */
};

/* Lists one body. */
void mailgroup_bring(struct mailgroup_brought *brought,
		     const struct mailgroup_holders *holders,
		     const struct sha256 *hash);

/*
 * Each row's function of fields (codec.h). A row with BODIES also has one that
 * calls mailgroup_bring for each of them.
 */
#define X(kind, number, level, space, x, bodies)                         \
	void mailgroup_##x##_fields(struct codec *codec,                 \
				    struct mailgroup_##x *command);      \
	void mailgroup_##x##_bodies(const struct mailgroup_##x *command, \
				    struct mailgroup_brought *brought);
MAILGROUP_COMMAND_LIST(X, COMMAND_ROW_SKIP)
#undef X

/* ---- fields that several commands have ---- */

/* A mailbox id is never 0. */
void mailgroup_mailbox_field(struct codec *codec, uint64_t *mailbox);
void mailgroup_target_fields(struct codec *codec,
			     struct mailgroup_target *target);
void mailgroup_keyword_list_fields(struct codec *codec,
				   struct mailgroup_keyword_list *list);
void mailgroup_usage_fields(struct codec *codec, struct mailgroup_usage *usage);
void mailgroup_message_fields(struct codec *codec,
			      struct mailgroup_message *message);

/* INTERNALDATE; a zone of a day or more is none. */
void mailgroup_date_fields(struct codec *codec, int64_t *date_s,
			   int16_t *zone_min);

/* An APPEND without its `source`. */
void mailgroup_new_mail_fields(struct codec *codec,
			       struct mailgroup_append *command);

/* At the end of a command, and left out if they are 0. */
void mailgroup_source_field(struct codec *codec, uint64_t *source);
void mailgroup_guarded_field(struct codec *codec, uint64_t *guarded_ms);
void mailgroup_left_out_field(struct codec *codec,
			      struct mailgroup_left_out *left);

/* For a printer only: the arrays "flags" and "keywords". */
void mailgroup_print_flags(struct buf *json, uint8_t flags,
			   const struct mailgroup_keyword_list *keywords);

#endif
