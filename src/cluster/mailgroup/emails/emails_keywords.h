/*
 * Keywords as JMAP has them (RFC 8621 section 4.1.1). A list is lower-case
 * words, each followed by a space. Four of them stand for system flags.
 */
#ifndef CLUSTER_EMAILS_KEYWORDS_H
#define CLUSTER_EMAILS_KEYWORDS_H

#include "cluster/mailgroup/emails/emails.h"
#include "cluster/mailgroup/mailgroup_command.h"

#define EMAILS_SEEN SLICE_LIT("$seen")
#define EMAILS_DRAFT SLICE_LIT("$draft")

/* A list with at most as many words as one message can have. */
void emails_keywords_field(struct codec *codec, struct slice *list);

bool emails_keywords_have(struct slice list, struct slice word);

/* Appends the words of `list` that `without` lacks. */
void emails_keywords_add_except(struct slice list, struct slice without,
				struct buf *out);
bool emails_keywords_eq(struct slice a, struct slice b);

/* JMAP cannot spell some IMAP keywords, or takes them for system flags. */
bool emails_keyword_is_shown(struct slice name);

/* Appends those of a message. */
void emails_keywords_of_row(const struct mailgroup_row *row,
			    const struct mailgroup_keywords *names,
			    struct buf *out);

/* Appends those of an email: $seen if all copies have it, others if any has. */
void emails_keywords_of_email(const struct emails_email *email,
			      struct buf *out);

/* The list as IMAP has it. Returns the flags; the names borrow from `list`. */
uint8_t emails_keywords_split(struct slice list, struct arena *arena,
			      struct mailgroup_keyword_list *names_r);

#endif
