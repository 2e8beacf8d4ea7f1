/*
 * Standard error is a pipe, which the node logs once the worker has died.
 */
#include "io/sandbox/serve.h"

#include <dlfcn.h>
#include <glob.h>
#include <link.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/panic.h"
#include "io/crash/handler.h"
#include "io/sandbox/failures.h"
#include "io/sandbox/jail.h"
#include "io/sandbox/wipe.h"
#include "io/sandbox/wire.h"

#define COMMON_MODULES                                                        \
	"{BIG5*,CP125?,CP932,EUC-JP,GB18030,GBK,ISO8859-{1,2,15},KOI8-R,UHC," \
	"UTF-16}"

static bool is_lean(void)
{
	return secure_getenv(SANDBOX_LEAN) != NULL;
}

static int find_modules(struct dl_phdr_info *module, size_t size unused_arg,
			void *arg)
{
	const char *path = module->dlpi_name;

	if (!strstr(path, "/gconv/"))
		return 0;
	buf_printf(arg, "%.*s/%s.so", (int)(strrchr(path, '/') - path), path,
		   is_lean() ? COMMON_MODULES : "*");
	return 1;
}

void sandbox_load_charsets(struct buf *warning)
{
	struct buf pattern = { 0 };
	glob_t found = { 0 };

	if (dl_iterate_phdr(find_modules, &pattern))
		MUST(glob(buf_cstr(&pattern), GLOB_NOSORT | GLOB_BRACE, NULL,
			  &found) == 0);
	for (size_t i = 0; i < found.gl_pathc; i++)
		if (!dlopen(found.gl_pathv[i], RTLD_LAZY) && warning->len == 0)
			buf_printf(warning, "cannot load the charsets of %s",
				   found.gl_pathv[i]);
	globfree(&found);
	buf_fini(&pattern);
}

static bool say(enum wire_type type, struct slice bytes)
{
	return sandbox_send(&(struct wire){ .fd = STDIN_FILENO },
			    (struct wire_head){ .type = type }, bytes);
}

static bool hear(struct wire_head *head_r, struct buf *bytes)
{
	return sandbox_receive(&(struct wire){ .fd = STDIN_FILENO }, SIZE_MAX,
			       head_r, bytes);
}

static bool ask(struct sandbox_job *job unused_arg, struct slice question,
		struct buf *answer)
{
	struct wire_head head;

	return say(WIRE_QUESTION, question) && hear(&head, answer) &&
	       head.type == WIRE_ANSWER;
}

/* A failed open would make a rare charset look like an unknown one. */
static void on_open(int number unused_arg)
{
	const struct wire_head head = { .type = WIRE_LACKING };

	(void)!write(STDIN_FILENO, &head, sizeof(head));
	/* tidy: allow _exit: this is a signal handler */
	_exit(EXIT_FAILURE);
}

static bool begin(struct buf *warning)
{
	struct sha256 digest;
	bool is_ready;

	(void)prctl(PR_SET_NAME, SANDBOX_PROGRAM);
	sha256(SLICE_NONE, &digest); /* OpenSSL loads its provider */
	/* libarchive calls mktime, which would look for the local zone. */
	MUST(setenv("TZ", "UTC0", 1) == 0);
	tzset();
	crash_handler_install("");
	(void)signal(SIGSYS, on_open);
	jail_enter(is_lean(), warning);
	is_ready = say(WIRE_READY,
		       slice_first(buf_slice(warning), JOB_FAULT_SIZE));
	buf_fini(warning);
	return is_ready;
}

static const struct job_kind *find_kind(const struct job_kind *const *kinds,
					size_t count, const char *name)
{
	size_t i = 0;

	while (i < count && strcmp(kinds[i]->name, name) != 0)
		i++;
	MUST(i < count);
	return kinds[i];
}

void sandbox_become(const struct job_kind *const *kinds, size_t count)
{
	const char *name = secure_getenv(SANDBOX_BECOME);

	if (name)
		jail_execute(find_kind(kinds, count, name)->program);
}

/* False: the node has gone. Its frame is below that of the caller. */
static __attribute__((noinline)) bool
serve_one(const struct job_kind *const *kinds, size_t count)
{
	struct buf input = { 0 };
	struct buf result = { 0 };
	struct wire_head head;
	bool is_open = hear(&head, &input);

	if (is_open) {
		struct sandbox_job job = { buf_slice(&input), ask };

		is_open = find_kind(kinds, count, head.kind)->run(&job, &result)
				  ? say(WIRE_RESULT, buf_slice(&result))
				  : say(WIRE_FAILED, SLICE_NONE);
	}
	buf_fini(&input);
	buf_fini(&result);
	return is_open;
}

int sandbox_serve(const struct job_kind *const *kinds, size_t count,
		  struct buf *warning)
{
	uintptr_t stack_end = wipe_prepare();
	bool is_open = begin(warning);

	while (is_open && serve_one(kinds, count))
		wipe_after_job(stack_end);
	return EXIT_SUCCESS;
}
