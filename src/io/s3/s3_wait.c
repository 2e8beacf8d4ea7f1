/*
 * Requests that block the caller.
 */
#include "io/s3/s3.h"

#include "io/sys.h"

enum err s3_wait(struct s3 *s3, const struct s3_request *request,
		 struct s3_result *result_r)
{
	struct sys_waiter waiter;
	struct s3_call call;

	sys_waiter_init(&waiter);
	s3_start(s3, request, &call, &waiter.executor, NULL);
	sys_waiter_finish(&waiter, 1);
	*result_r = call.result;
	return result_r->err;
}
