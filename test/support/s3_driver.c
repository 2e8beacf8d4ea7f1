/*
 * The S3 client as a program, for test/scenario/storage/s3_client.py.
 *
 *     s3_driver GET|PUT|LIST|DELETE|ALL NAME=VALUE...
 *
 * It prints a line for each of `copies` requests: the error, the tries, the
 * object's size, the store's time, the next page and the reason, separated by
 * tabs. The body or the entries of the first result follow. With `stop`, it
 * stops the client when its standard input ends. With `read_first`, a GET of
 * the key comes before all that.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/panic.h"
#include "io/s3/s3.h"
#include "io/sys.h"

static const char *text(char **args, const char *name)
{
	size_t len = strlen(name);

	for (; *args; args++)
		if (strncmp(*args, name, len) == 0 && (*args)[len] == '=')
			return *args + len + 1;
	return NULL;
}

static uint64_t number(char **args, const char *name, uint64_t value)
{
	if (text(args, name))
		MUST(slice_to_u64(slice_str(text(args, name)), UINT64_MAX,
				  &value));
	return value;
}

static struct s3_request request_of(char **args)
{
	const char *file = text(args, "file"), *body = text(args, "body");

	return (struct s3_request){
		.method = strcmp(args[0], "GET") == 0      ? S3_GET
			  : strcmp(args[0], "PUT") == 0    ? S3_PUT
			  : strcmp(args[0], "DELETE") == 0 ? S3_DELETE
							   : S3_LIST,
		.key = text(args, "key"),
		.offset = number(args, "offset", 0),
		.length = number(args, "length", 0),
		.body = body ? slice_str(body) : SLICE_NONE,
		.from_file = file != NULL,
		.fd = file ? open(file, O_RDONLY | O_CLOEXEC) : -1,
		.if_absent = number(args, "if_absent", 0) != 0,
		.after = text(args, "after"),
		.page = text(args, "page"),
		.count_max = (unsigned)number(args, "count_max", 0),
	};
}

static void print(struct s3_call *calls, size_t count)
{
	const struct s3_result *first = &calls[0].result;

	for (size_t i = 0; i < count; i++) {
		const struct s3_result *result = &calls[i].result;

		printf("%s\t%u\t%" PRIu64 "\t%" PRId64 "\t%s\t%s\n",
		       result->is_archived ? "ARCHIVED" : err_name(result->err),
		       result->tries, result->object_size, result->now_s,
		       result->next ? result->next : "", result->why);
	}
	if (first->body.len > 0)
		MUST(fwrite(first->body.data, first->body.len, 1, stdout) == 1);
	for (size_t i = 0; i < first->count; i++)
		printf("%s\t%" PRIu64 "\t%" PRId64 "\t%d\n",
		       first->entries[i].key, first->entries[i].size,
		       first->entries[i].modified_s,
		       first->entries[i].is_archived);
	for (size_t i = 0; i < count; i++)
		s3_result_fini(&calls[i].result);
}

static int compare_keys(const void *a, const void *b)
{
	const struct s3_entry *left = a, *right = b;

	return strcmp(left->key, right->key);
}

/* All pages in one result, which is empty after an error. */
static enum err list_all(struct s3 *s3, const char *prefix, const char *after,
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

int main(int argc, char **argv)
{
	const struct s3_config config = {
		.name = "s3",
		.url = text(argv, "url"),
		.credentials_file = text(argv, "credentials"),
		.ca_file = text(argv, "ca"),
		.parallel = (unsigned)number(argv, "parallel", 2),
		.tries = (unsigned)number(argv, "tries", 0),
		.stall_ms = (uint32_t)number(argv, "stall_ms", 0),
	};
	size_t copies = number(argv, "copies", 1);
	struct s3_call *calls = mem_zalloc(copies, sizeof(*calls));
	struct s3_request request;
	struct sys_waiter waiter;
	struct s3 *s3;

	MUST(argc > 1);
	request = request_of(argv + 1);
	s3 = s3_open(&config);
	if (text(argv, "read_first")) {
		const struct s3_request get = { .key = request.key };

		MUST(!s3_wait(s3, &get, &calls->result));
		s3_result_fini(&calls->result);
	}
	if (strcmp(argv[1], "ALL") == 0) {
		(void)list_all(s3, request.key, request.after, &calls->result);
	} else {
		sys_waiter_init(&waiter);
		for (size_t i = 0; i < copies; i++)
			s3_start(s3, &request, &calls[i], &waiter.executor,
				 NULL);
		if (text(argv, "stop") && getchar() == EOF)
			s3_stop(s3);
		sys_waiter_finish(&waiter, copies);
	}
	s3_close(&s3);
	print(calls, copies);
	mem_free(calls);
	return 0;
}
