/*
 * Predicts which small reads of a mail group would wait for the disk.
 *
 * LMDB cannot tell whether a page is in memory. So no read counts as cold until
 * one has been slow while the process had a major page fault. For some minutes
 * after that, a read is cold unless the same one was made recently. A wrong
 * guess costs only time. Any thread.
 */
#ifndef SERVER_MAILBOX_COLD_READS_H
#define SERVER_MAILBOX_COLD_READS_H

#include <stdbool.h>
#include <stdint.h>

struct cold_reads;

struct cold_reads *cold_reads_new(void);
void cold_reads_free(struct cold_reads **readsp);

/* A key names the rows of a read. It begins as 0 and takes their numbers. */
uint64_t cold_reads_key(uint64_t key, uint64_t number);

/* Times are of the monotonic clock. */
bool cold_reads_predict(struct cold_reads *reads, uint64_t key,
			uint64_t now_ms);
void cold_reads_record(struct cold_reads *reads, uint64_t key,
		       uint64_t start_ms, uint64_t end_ms);

#endif
