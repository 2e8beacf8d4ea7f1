/*
 * What a program with connections sets up once for its process.
 */
#ifndef IO_PROCESS_H
#define IO_PROCESS_H

#include <stdbool.h>
#include <stdint.h>

/*
 * Call first, before any thread: ignores SIGPIPE (a closed connection is an
 * error of the write, not the death of the process).
 */
void io_process_init(void);

/* Raises RLIMIT_NOFILE to the hard limit; returns what is now allowed. */
uint64_t io_process_raise_files(void);

/* The soft RLIMIT_NOFILE as it is now. */
uint64_t io_process_files(void);

/* No descriptor can be opened now, for the process's or the system's limit. */
bool io_process_lacks_files(void);

#endif
