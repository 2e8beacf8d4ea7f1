/*
 * Carries the POP3 UIDLs of an imported INBOX over, if its UIDs were kept.
 */
#ifndef CMD_POP3_IMPORT_UIDLS_H
#define CMD_POP3_IMPORT_UIDLS_H

#include "cmd/import/import_plan.h"

/* Is --uidl-format absent or usable? If not, the reason was printed. */
bool import_uidls_check(const struct ctl_import_options *options);

/* After all folders were sent. The connection may be closed afterwards. */
void import_uidls(struct plan *plan);

#endif
