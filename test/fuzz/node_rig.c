/*
 * A whole node in the fuzzer's process (node_rig.h).
 */
#include "node_rig.h"

#include <errno.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "../unit/cluster/scratch.h"
#include "base/log.h"
#include "base/panic.h"
#include "cmd/config.h"
#include "io/process.h"
#include "server/daemon/daemon.h"

#define READ_STEP 4096

static struct {
	char *dir;
	int relay; /* a vacation reply needs smtp.relay */
	const char *listener;
	struct settings settings;
	struct node node;
	struct io_loop *main;
	pthread_t thread;
} rig;

/* ---- clients ---- */

/* The node may close before it has read all. Listeners open after `init`. */
static int send_to(const char *name, struct slice text)
{
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	MUST(fd >= 0);
	MUST(snprintf(to.sun_path, sizeof(to.sun_path), "%s/%s", rig.dir,
		      name) < (int)sizeof(to.sun_path));
	while (connect(fd, (const void *)&to, sizeof(to)) != 0)
		sched_yield();
	while (text.len > 0) {
		ssize_t sent = write(fd, text.data, text.len);

		if (sent >= 0)
			text = slice_from(text, (size_t)sent);
		else if (errno != EINTR)
			break;
	}
	return fd;
}

/* False: the node has closed. */
static bool receive(int fd, struct buf *in)
{
	ssize_t got = read(fd, buf_reserve(in, READ_STEP), READ_STEP);

	if (got < 0)
		return errno == EINTR;
	in->len += (size_t)got;
	return got > 0;
}

void node_rig_admin(const char *command, const char *args)
{
	struct buf text = { 0 };
	int fd;

	buf_printf(&text, "{\"v\":1,\"cmd\":\"%s\",\"args\":{%s}}\n", command,
		   args);
	fd = send_to("data/admin.sock", buf_slice(&text));
	buf_clear(&text);
	while (!strchr(buf_cstr(&text), '\n'))
		MUST(receive(fd, &text));
	if (!strstr(buf_cstr(&text), "\"ok\":true"))
		PANIC("%s: %s", command, buf_cstr(&text));
	close(fd);
	buf_fini(&text);
}

unsigned node_rig_http(struct slice request, struct buf *response)
{
	int fd = send_to(rig.listener, request);
	struct slice line;
	uint64_t status;

	buf_clear(response);
	while (receive(fd, response))
		continue;
	close(fd);
	line = buf_slice(response);
	MUST(slice_eq(slice_cut(&line, ' '), SLICE_LIT("HTTP/1.1")));
	MUST(slice_to_u64(slice_cut(&line, ' '), 599, &status));
	return (unsigned)status;
}

/* ---- the node ---- */

static void log_errors(void *arg unused_arg, enum log_level level,
		       const char *line)
{
	if (level == LOG_LEVEL_ERROR)
		fprintf(stderr, "%s\n", line);
}

/* A port of this process that refuses connections. */
static unsigned closed_port(void)
{
	struct sockaddr_in addr = { .sin_family = AF_INET,
				    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t len = sizeof(addr);

	rig.relay = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	MUST(bind(rig.relay, (const void *)&addr, len) == 0);
	MUST(getsockname(rig.relay, (void *)&addr, &len) == 0);
	return ntohs(addr.sin_port);
}

static void configure(const char *more)
{
	struct buf text = { 0 };
	struct buf why = { 0 };
	FILE *file;

	buf_printf(&text, "%s/secret", rig.dir);
	file = fopen(buf_cstr(&text), "we");
	MUST(file && fputs(NODE_RIG_NGINX_SECRET "\n", file) >= 0);
	MUST(fclose(file) == 0);
	buf_clear(&text);
	buf_printf(&text,
		   "data = \"%s/data\"; nginx.secret_file = \"%s/secret\";"
		   "hostname = \"localhost\"; mail_groups = 1;"
		   "listen = { dav = \"unix:%s/dav\";"
		   " monitor = \"unix:%s/monitor\";"
		   " imap = \"unix:%s/imap\"; };" /* or it takes port 143 */
		   "threads = { sessions = 1; workers = 2; };"
		   "store = { map_size = \"256M\"; wal_segment = \"1M\";"
		   " wal_keep = \"0\"; space_min = \"1M\";"
		   " keep_expunged = \"1d\"; };"
		   "login = { plain_without_tls = true; delay = \"0s\";"
		   " failures_per_user = 0; failures_per_address = 0; }; %s",
		   rig.dir, rig.dir, rig.dir, rig.dir, rig.dir, more);
	buf_printf(&text, "smtp.relay = \"127.0.0.1:%u\";", closed_port());
	settings_init(&rig.settings);
	if (config_string_read("rig", buf_slice(&text), &rig.settings, &why))
		PANIC("%s", buf_cstr(&why));
	settings_complete(&rig.settings);
	buf_fini(&text);
	buf_fini(&why);
}

static void *run(void *arg unused_arg)
{
	io_loop_run(rig.main);
	return NULL;
}

static void stop(struct task *task unused_arg)
{
	node_stop(&rig.node);
}

static void remove_node(void)
{
	struct task task = { 0 };

	task_post(io_loop_executor(rig.main), &task, stop);
	MUST(pthread_join(rig.thread, NULL) == 0);
	node_fini(&rig.node);
	io_loop_free(&rig.main);
	settings_fini(&rig.settings);
	scratch_free(&rig.dir);
}

bool node_rig_start(const char *listener, const char *more)
{
	struct buf why = { 0 };

	if (rig.dir)
		return false;
	log_set_sink(log_errors, NULL);
	io_process_init();
	rig.dir = scratch_new();
	rig.listener = listener;
	configure(more);
	rig.main = io_loop_new("main");
	if (node_start(&rig.node, &rig.settings, rig.main, &why))
		PANIC("%s", buf_cstr(&why));
	buf_fini(&why);
	MUST(pthread_create(&rig.thread, NULL, run, NULL) == 0);
	node_rig_admin("init", "");
	node_rig_admin("user.add", "\"name\":\"jane\",\"password\":\"secret\"");
	node_rig_admin("user.add", "\"name\":\"john\",\"password\":\"secret\"");
	/* Last, so that it runs before the libraries' own handlers. */
	MUST(atexit(remove_node) == 0);
	return true;
}
