/*
 * Removes users from records of the history. Pure.
 */
#ifndef SERVER_LOGBOOK_ERASER_H
#define SERVER_LOGBOOK_ERASER_H

#include "server/logbook/files.h"
#include "server/logbook/logbook.h"

struct logbook_eraser;

/* It copies its arguments. */
struct logbook_eraser *
logbook_eraser_new(const struct logbook_erasure *erasures, size_t count,
		   struct slice default_domain, uint8_t separator);
void logbook_eraser_free(struct logbook_eraser **eraserp);

/* `arg` is the eraser. */
logbook_edit logbook_eraser_edit;

#endif
