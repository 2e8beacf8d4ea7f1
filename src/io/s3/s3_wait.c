/*
 * Requests that block the caller.
 */
#include "io/s3/s3.h"

#include <stdlib.h>

#include "base/mem.h"
#include "io/sys.h"

void s3_wait_all(struct s3 *s3, const struct s3_request *requests, size_t count,
		 struct s3_call *calls)
{
	struct sys_waiter waiter;

	sys_waiter_init(&waiter);
	for (size_t i = 0; i < count; i++)
		s3_start(s3, &requests[i], &calls[i], &waiter.executor, NULL);
	sys_waiter_finish(&waiter, count);
}

enum err s3_wait(struct s3 *s3, const struct s3_request *request,
		 struct s3_result *result_r)
{
	struct s3_call call;

	s3_wait_all(s3, request, 1, &call);
	*result_r = call.result;
	return result_r->err;
}

static int compare_keys(const void *a, const void *b)
{
	const struct s3_entry *left = a, *right = b;

	return strcmp(left->key, right->key);
}

enum err s3_list_all(struct s3 *s3, const char *prefix, const char *after,
		     struct s3_result *result_r)
{
	struct s3_request request = {
		.method = S3_LIST,
		.key = prefix,
		.after = after,
	};
	struct s3_entry *entries = NULL;
	char *page = NULL;
	size_t count = 0;

	do {
		request.page = page;
		(void)s3_wait(s3, &request, result_r);
		mem_free(page);
		page = result_r->next;
		entries = mem_realloc(entries, (count + result_r->count + 1) *
						       sizeof(*entries));
		for (size_t i = 0; i < result_r->count; i++)
			entries[count++] = result_r->entries[i];
		mem_free(result_r->entries);
	} while (page);
	qsort(entries, count, sizeof(*entries), compare_keys);
	result_r->entries = entries;
	result_r->count = count;
	if (result_r->err)
		s3_result_fini(result_r);
	return result_r->err;
}
