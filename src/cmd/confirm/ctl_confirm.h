/*
 * --dry-run, --yes and the question of commands that cannot be undone. The
 * column `undo` of admin_commands.def selects them (docs/design/previews.md).
 */
#ifndef CMD_CONFIRM_CTL_CONFIRM_H
#define CMD_CONFIRM_CTL_CONFIRM_H

#include "cmd/ctl_command.h"

/* Runs the command, after a dry run and the question if it needs them. */
enum ctl_status ctl_run_confirmed(struct ctl *ctl,
				  const struct ctl_invocation *line);

/*
 * For a runner with a dry run of its own: the real run would destroy something.
 * The phrase becomes the question, as in "delete 3 snapshots".
 */
void ctl_would(struct ctl *ctl, const char *fmt, ...) printf_like(2, 3);

/* The same: it would destroy nothing, and runs without a question. */
void ctl_would_keep_all(struct ctl *ctl);

/* Whether a person can be asked: both input and errors are at a terminal. */
bool ctl_is_interactive(void);

/* For a runner that ASKS_ITSELF. False: that nothing was changed is printed. */
bool ctl_confirm(const struct ctl *ctl, const char *fmt, ...) printf_like(2, 3);

/* ---- for ctl_call ---- */

/* Takes note of the result of a preview, or of its failure. */
void ctl_take_preview(struct ctl *ctl, const json_t *result);

/* True: the daemon has no such preview, and that was reported. */
bool ctl_lacks_preview(struct ctl *ctl, const json_t *answer);

#endif
