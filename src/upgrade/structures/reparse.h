/*
 * Structures from before feature level 12 may lack parts (mail/structure.h).
 * The leader of each mail group replaces them. Until then, each reader of such
 * a message parses its body.
 *
 * Structures from before level 24 lack the listed fields
 * (mail/listed_fields.h). The same pass adds them. Any node with a replica adds
 * them sooner to a mailbox that clients use, and so also to old mail that
 * reaches a finished group.
 */
#ifndef UPGRADE_REPARSE_H
#define UPGRADE_REPARSE_H

#include <stdbool.h>

struct node;
struct reparse;

/* The service, on the main loop. */
struct reparse *reparse_new(struct node *node);
void reparse_stop(struct reparse *reparse);
bool reparse_is_busy(const struct reparse *reparse);
void reparse_free(struct reparse **reparsep);

#endif
