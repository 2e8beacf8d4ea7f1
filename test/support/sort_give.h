/*
 * What op_sort.c does for a job of SORT, without the sandbox.
 */
#ifndef TEST_SUPPORT_SORT_GIVE_H
#define TEST_SUPPORT_SORT_GIVE_H

#include "base/panic.h"
#include "imap/sort/extract.h"
#include "imap/sort/job.h"

static inline void sort_give_wanted(struct sort_job *job,
				    const struct sort_row *row)
{
	uint32_t uid = sort_job_wanted(job);
	struct buf extract = { 0 };

	MUST(!sort_extract(sort_job_lacks(job, uid), row, &extract));
	MUST(sort_job_give(job, uid, row, buf_slice(&extract)));
	buf_fini(&extract);
}

#endif
