/*
 * When a file was written.
 */
#ifndef IO_FILE_TIME_H
#define IO_FILE_TIME_H

#include <stdint.h>

/* By the system clock of that moment, in whole seconds; 0: unknown. Blocks. */
uint64_t io_file_time_ms(const char *directory, const char *name);

#endif
