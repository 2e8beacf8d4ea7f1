/*
 * Recognizing how the mail below a path is laid out.
 */
#ifndef CMD_IMPORT_LAYOUT_H
#define CMD_IMPORT_LAYOUT_H

#include "cmd/import/import_plan.h"

/*
 * Unpacks archives, and sets `role`, `single` and `transparent` of all files.
 * Returns the top: `root`, or the only entry of an archive.
 */
struct source_file *import_layout(struct plan *plan, struct source_file *root);

/* Is the file handled with its directory, a Maildir or a Cyrus mailbox? */
bool import_is_part(const struct source_file *file);

/* Does the name end so, in any case, after at least one more character? */
bool import_has_suffix(struct slice name, const char *suffix);

/*
 * The directory or mbox below `top` that has the user's name, if there is also
 * mail of others, as in /home, /var/vmail or /var/mail. `top` itself for a
 * /var/mail that has nothing of the user. Otherwise NULL.
 */
struct source_file *import_home_among_others(struct source_file *top,
					     const char *user);

#endif
