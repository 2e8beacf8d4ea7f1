/*
 * After an upgrade to feature level 12, the leader of each mail group replaces
 * the cached structures that may lack parts (mail/structure.h). Until then,
 * each reader of such a message parses its body.
 *
 * Structures from before level 24 lack the listed fields
 * (mail/listed_fields.h). The same pass adds them. Any node with a replica adds
 * them sooner to a mailbox that clients use, and so also to old mail that
 * reaches a finished group. Below level 24, such a mailbox gets only the forms
 * of its Message-IDs, which structures from before level 14 lack.
 */
#ifndef SERVER_IMAP_REPARSE_H
#define SERVER_IMAP_REPARSE_H

#include <stdbool.h>

struct node;
struct reparse;

/* The service, on the main loop. */
struct reparse *reparse_new(struct node *node);
void reparse_stop(struct reparse *reparse);
bool reparse_is_busy(const struct reparse *reparse);
void reparse_free(struct reparse **reparsep);

#endif
