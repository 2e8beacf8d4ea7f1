/*
 * Previews: what a command with ADMIN_PREVIEWS would do
 * (docs/design/previews.md).
 *
 * The command's own handler runs, so a preview has the same checks. The handler
 * describes the change with these functions, which do nothing in other calls.
 * admin_propose and admin_try_propose then end the call instead of proposing.
 * A handler that changes anything in another way calls admin_preview_end first.
 *
 * The result is
 *   "dry_run"   true
 *   "final"     whether it could not be undone
 *   "actions"   phrases such as "delete the script \"a\" of jane"
 *   "objects"   [{"name", and perhaps "text", "messages", "bytes"}]
 *   "unlisted"  the number of further objects
 *   "outside_counts"  {text: number} of names outside the caller's domain
 *   "note"      a consequence, if any
 *   "limits"    arguments that keep the real request to what was shown
 */
#ifndef SERVER_ADMIN_ADMIN_PREVIEW_H
#define SERVER_ADMIN_ADMIN_PREVIEW_H

#include "server/admin/admin_call.h"

#define ADMIN_PREVIEW_OBJECTS_MAX 1000 /* that are listed */

enum admin_finality {
	ADMIN_REVERSIBLE,
	ADMIN_FINAL,
};

static inline bool admin_is_preview(const struct admin_call *call)
{
	return call->preview != NULL;
}

/* The phrase follows "would", and names only what the request has named. */
void admin_would(struct admin_call *call, enum admin_finality finality,
		 const char *fmt, ...) printf_like(3, 4);

/* Adds " with 3 messages (12.0 KiB)" to that phrase. */
void admin_would_lose(struct admin_call *call, uint64_t messages,
		      uint64_t bytes);

/* The same for a deletion that store.keep_deleted may make reversible. */
void admin_would_delete(struct admin_call *call, const char *fmt, ...)
	printf_like(2, 3);

void admin_preview_note(struct admin_call *call, const char *fmt, ...)
	printf_like(2, 3);

void admin_preview_limit(struct admin_call *call, const char *argument,
			 uint64_t value);

/*
 * Lists an object, unless the caller is limited to a domain. `text` may be
 * NULL. The result is borrowed, or NULL.
 */
json_t *admin_preview_object(struct admin_call *call, struct slice name,
			     const char *text);

/* Lists a user, an alias or a group. Outside the caller's domain, counts it. */
void admin_preview_name(struct admin_call *call, struct slice name,
			const char *text);

/*
 * The mail of this mailbox counts to the phrase, and to `object` unless that is
 * NULL. admin_preview_end reads its size.
 */
void admin_preview_mailbox(struct admin_call *call, json_t *object,
			   uint32_t group, uint64_t mailbox);

/* The same for a calendar or an address book, which has items. */
void admin_preview_collection(struct admin_call *call, uint32_t group,
			      uint64_t mailbox);

/* Ends the call, outside a table of steps. */
admin_step admin_preview_end;

/* ---- for admin.c ---- */

struct admin_preview *admin_preview_new(void);
void admin_preview_free(struct admin_preview **previewp);

#endif
