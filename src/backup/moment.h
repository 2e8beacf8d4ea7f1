/*
 * The names of snapshots, which are times, and the times that people type.
 */
#ifndef BACKUP_MOMENT_H
#define BACKUP_MOMENT_H

#include "base/buf.h"
#include "base/time_units.h"

/* Appends "20261226T091500.123Z". */
void moment_name(uint64_t time_ms, struct buf *out);

/* False: it is no such name. */
bool moment_of_name(const char *name, uint64_t *time_ms_r);

/* Appends "2026-12-26 10:15:00" in the local time zone. */
void moment_format(uint64_t time_ms, struct buf *out);

/*
 * The last millisecond of what `text` names: a snapshot; a date, with or
 * without a time and a zone; or an age such as "2d". False: none of these.
 */
bool moment_parse(const char *text, uint64_t now_ms, uint64_t *time_ms_r);

#endif
