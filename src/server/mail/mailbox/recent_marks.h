/*
 * Which \Recent flags the sessions of this node have taken
 * (docs/design/sessions.md#recent).
 *
 * Other sessions of the node know it at once. Other nodes learn it by the
 * command RECENT, for which nobody waits. A node proposes it at once, but then
 * collects for a second. A failure is not retried: the messages stay recent.
 */
#ifndef SERVER_MAILBOX_RECENT_MARKS_H
#define SERVER_MAILBOX_RECENT_MARKS_H

#include <stdbool.h>
#include <stdint.h>

struct node;
struct recent_marks;
struct uidset;

/* On the main loop. After a stop, free it once it is no longer busy. */
struct recent_marks *recent_marks_new(struct node *node);
void recent_marks_stop(struct recent_marks *marks);
bool recent_marks_are_busy(struct recent_marks *marks);
void recent_marks_free(struct recent_marks **marksp);

/* As imap_port.take_recent. Any thread. */
uint32_t recent_marks_take(struct recent_marks *marks, uint32_t group,
			   uint64_t mailbox, uint32_t stored,
			   uint32_t takes_below);

/* Adds the UIDs that are recent for a session that EXAMINEs the mailbox. */
void recent_marks_examine(struct recent_marks *marks, uint64_t mailbox,
			  uint32_t stored, struct uidset *uids);

#endif
