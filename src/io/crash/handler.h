/*
 * Appends a record to a file when the process crashes (base/crash/record.h).
 */
#ifndef IO_CRASH_HANDLER_H
#define IO_CRASH_HANDLER_H

/*
 * Call it once on the main thread, before store_guard_install: the guard must
 * see a fault first. `path` is copied.
 */
void crash_handler_install(const char *path);

#endif
