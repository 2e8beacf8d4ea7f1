/*
 * mupdate_load: load driver for MUPDATE (RFC 3656) servers.
 *
 * One process, one thread, poll.  Every connection logs in with AUTHENTICATE
 * PLAIN and then runs its command one at a time (no pipelining):
 *
 *   pair    RESERVE + ACTIVATE of a new name; one op is the pair
 *   create  like pair, then DELETE; one op is the three
 *   fill    --count names with RESERVE + ACTIVATE spread over all connections
 *   find    FIND of a random name among --names (as fill made them)
 *   dump    one UPDATE: time and bytes until "streaming starts"
 *   watch   connection 0 runs UPDATE and sends NOOP in a loop; the others pair
 *   purge   DELETE the --count names that fill made
 *
 * Prints one JSON line.  Names are PREFIX.<run>.<conn>.<n> (pair, create) and
 * PREFIX.<n> (fill, find, purge).
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <inttypes.h>
#include <limits.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/evp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "common.h"

enum mode {
	PAIR,
	CREATE,
	FILL,
	FIND,
	DUMP,
	WATCH,
	PURGE
};
static const char *const names[] = { "pair", "create", "fill", "find",
				     "dump", "watch",  "purge" };

static struct {
	enum mode mode;
	const char *host, *port, *user, *pass, *prefix, *server, *acl, *label;
	long conns, count, names;
	double seconds, warmup;
} o = { .host = "127.0.0.1",
	.port = "3905",
	.user = "murder",
	.pass = "pass",
	.prefix = "user.l",
	.server = "be1.murder.test!default",
	.acl = "u\tlrswipkxtecdan\t",
	.label = "",
	.conns = 1,
	.count = 100000,
	.names = 100000,
	.seconds = 5,
	.warmup = 1 };

struct conn {
	int fd, stage; /* stage: which command of the op is outstanding */
	long n;        /* names used so far */
	size_t len;
	uint64_t started;
	char buf[1 << 16];
};

static void fail(const char *what)
{
	die("%s: %s", what, strerror(errno));
}

static void send_text(struct conn *c, const char *s)
{
	size_t n = strlen(s);
	while (n > 0) {
		ssize_t k = write(c->fd, s, n);
		if (k < 0 && errno == EINTR) {
			continue;
		}
		if (k <= 0) {
			fail("write");
		}
		s += k;
		n -= (size_t)k;
	}
}

/* Read one line (blocking) into buf; used for the banner and the login. */
static void read_line(struct conn *c, char *out, size_t cap)
{
	size_t n = 0;
	char ch;
	do {
		if (read(c->fd, &ch, 1) != 1) {
			die("the connection was lost");
		}
		if (n + 1 < cap) {
			out[n++] = ch;
		}
	} while (ch != '\n');
	out[n] = 0;
}

static void open_conn(struct conn *c)
{
	struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *ai;
	if (getaddrinfo(o.host, o.port, &hints, &ai) != 0) {
		die("cannot resolve %s port %s", o.host, o.port);
	}
	c->fd = socket(ai->ai_family, SOCK_STREAM, 0);
	if (c->fd < 0 || connect(c->fd, ai->ai_addr, ai->ai_addrlen) != 0) {
		fail("connect");
	}
	freeaddrinfo(ai);
	setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
	char l[4096];
	do {
		read_line(c, l, sizeof l);
	} while (strncmp(l, "* OK", 4) != 0);
	char plain[256], b64[400];
	int n = snprintf(plain, sizeof plain, "%c%s%c%s", 0, o.user, 0, o.pass);
	if (n < 0 || (size_t)n >= sizeof plain)
		die("--user and --pass are too long");
	EVP_EncodeBlock((unsigned char *)b64, (unsigned char *)plain, n);
	snprintf(l, sizeof l, "A01 AUTHENTICATE \"PLAIN\" {%zu+}\r\n%s\r\n",
		 strlen(b64), b64);
	send_text(c, l);
	read_line(c, l, sizeof l);
	if (strncmp(l, "A01 OK", 6) != 0) {
		fprintf(stderr, "mupdate_load: login refused: %s", l);
		exit(1);
	}
}

static long next_fill;
static unsigned run_id;

static void send_stage(struct conn *c, int index)
{
	char name[200], cmd[600];
	if (o.mode == FILL || o.mode == PURGE) {
		snprintf(name, sizeof name, "%s.%ld", o.prefix, c->n);
	} else if (o.mode == FIND) {
		snprintf(name, sizeof name, "%s.%ld", o.prefix,
			 random() % o.names);
	} else {
		snprintf(name, sizeof name, "%s.%u.%d.%ld", o.prefix, run_id,
			 index, c->n);
	}
	if (o.mode == FIND) {
		snprintf(cmd, sizeof cmd, "X FIND {%zu+}\r\n%s\r\n",
			 strlen(name), name);
	} else if (o.mode == PURGE || c->stage == 2) {
		snprintf(cmd, sizeof cmd, "X DELETE {%zu+}\r\n%s\r\n",
			 strlen(name), name);
	} else if (c->stage == 0) {
		snprintf(cmd, sizeof cmd,
			 "X RESERVE {%zu+}\r\n%s {%zu+}\r\n%s\r\n",
			 strlen(name), name, strlen(o.server), o.server);
	} else {
		snprintf(
			cmd, sizeof cmd,
			"X ACTIVATE {%zu+}\r\n%s {%zu+}\r\n%s {%zu+}\r\n%s\r\n",
			strlen(name), name, strlen(o.server), o.server,
			strlen(o.acl), o.acl);
	}
	if (c->stage == 0) {
		c->started = now_ns();
	}
	send_text(c, cmd);
}

static void dump(void)
{
	struct conn *c = must_calloc(1, sizeof *c);
	open_conn(c);
	uint64_t t0 = now_ns(), bytes = 0, first = 0, entries = 0;
	send_text(c, "U01 UPDATE\r\n");
	char tail[64] = "";
	size_t tl = 0;
	for (;;) {
		ssize_t k = read(c->fd, c->buf, sizeof c->buf);
		if (k <= 0) {
			die("the connection was lost");
		}
		if (first == 0) {
			first = now_ns();
		}
		bytes += (uint64_t)k;
		for (char *p = c->buf; (p = memmem(p, (size_t)(c->buf + k - p),
						   "U01 MAILBOX", 11));
		     p++) {
			entries++; /* a line torn between two reads goes
				      uncounted */
		}
		if (k >= 63) {
			memcpy(tail, c->buf + k - 63, 63);
			tl = 63;
		} else {
			size_t keep = tl + (size_t)k > 63 ? 63 - (size_t)k : tl;
			memmove(tail, tail + tl - keep, keep);
			memcpy(tail + keep, c->buf, (size_t)k);
			tl = keep + (size_t)k;
		}
		tail[tl] = 0;
		if (memmem(tail, tl, "U01 OK", 6)) {
			break;
		}
	}
	printf("{\"mode\":\"dump\",\"label\":\"%s\",\"seconds\":%.4f,\"first_"
	       "byte\":%.4f,\"bytes\":%" PRIu64 ",\"entries\":%" PRIu64 "}\n",
	       o.label, (double)(now_ns() - t0) / 1e9,
	       (double)(first - t0) / 1e9, bytes, entries);
}

static const struct option longs[] = {
	{ "host", 1, 0, 'h' },   { "port", 1, 0, 'p' },
	{ "user", 1, 0, 'u' },   { "pass", 1, 0, 'P' },
	{ "conns", 1, 0, 'n' },  { "seconds", 1, 0, 's' },
	{ "warmup", 1, 0, 'w' }, { "prefix", 1, 0, 'x' },
	{ "server", 1, 0, 'S' }, { "acl", 1, 0, 'a' },
	{ "count", 1, 0, 'c' },  { "names", 1, 0, 'N' },
	{ "label", 1, 0, 'l' },  { 0, 0, 0, 0 },
};

static void usage(void)
{
	fputs("usage: mupdate_load pair|create|fill|find|dump|watch|purge\n"
	      "  [--host H --port P --user U --pass P --conns N]\n"
	      "  [--seconds S --warmup S --count N --names N]\n"
	      "  [--prefix NAME --server S!P --acl A --label TEXT]\n",
	      stderr);
	exit(2);
}

static void parse_args(int argc, char **argv)
{
	int m = argc > 1 ? (int)(sizeof names / sizeof *names) : 0;
	while (m > 0 && strcmp(argv[1], names[m - 1]) != 0) {
		m--;
	}
	if (m == 0) {
		usage();
	}
	o.mode = (enum mode)(m - 1);
	optind = 2;
	for (int ch; (ch = getopt_long(argc, argv, "", longs, NULL)) != -1;) {
		switch (ch) {
		case 'h':
			o.host = optarg;
			break;
		case 'p':
			o.port = optarg;
			break;
		case 'u':
			o.user = optarg;
			break;
		case 'P':
			o.pass = optarg;
			break;
		case 'n':
			o.conns = parse_integer("--conns", optarg, 1, INT_MAX);
			break;
		case 's':
			o.seconds = parse_seconds("--seconds", optarg);
			break;
		case 'w':
			o.warmup = parse_seconds("--warmup", optarg);
			break;
		case 'x':
			o.prefix = optarg;
			break;
		case 'S':
			o.server = optarg;
			break;
		case 'a':
			o.acl = optarg;
			break;
		case 'c':
			o.count = parse_integer("--count", optarg, 0, INT_MAX);
			break;
		case 'N':
			o.names = parse_integer("--names", optarg, 1, INT_MAX);
			break;
		case 'l':
			o.label = optarg;
			break;
		default:
			usage();
		}
	}
}

static struct {
	struct conn *conns;
	struct pollfd *polls;
	long open;
	bool counted; /* ends after --count names, not after --seconds */
	uint64_t start, ops, errors, updates;
	struct samples latencies;
} run;

/* Starts the next operation, or retires the connection if no name is left. */
static void start_op(long i)
{
	struct conn *c = &run.conns[i];

	if (run.counted) {
		c->n = next_fill++;
		if (c->n >= o.count) {
			run.polls[i].fd = -1;
			run.open--;
			return;
		}
	}
	send_stage(c, (int)i);
}

static void read_updates(struct conn *c)
{
	char *end = c->buf + c->len;

	for (char *p = c->buf;
	     (p = memmem(p, (size_t)(end - p), "U01 MAILBOX", 11)); p++)
		run.updates++;
	bool ok = memmem(c->buf, c->len, "N01 OK", 6) ||
		  memmem(c->buf, c->len, "U01 OK", 6);
	if (ok)
		send_text(c, "N01 NOOP\r\n");
	/* The end may be the first half of a reply. */
	size_t keep = !ok && c->len > 12 ? 12 : 0;
	memmove(c->buf, end - keep, keep);
	c->len = keep;
}

/* A reply is complete when its last line is "X OK|NO|BAD ...". */
static void read_reply(long i)
{
	struct conn *c = &run.conns[i];

	if (c->len < 2 || c->buf[c->len - 1] != '\n')
		return;
	char *last = memrchr(c->buf, '\n', c->len - 1);
	last = last ? last + 1 : c->buf;
	bool ok = strncmp(last, "X OK", 4) == 0;
	if (!ok && strncmp(last, "X NO", 4) != 0 &&
	    strncmp(last, "X BAD", 5) != 0)
		return;
	if (!ok && run.errors++ < 3)
		fprintf(stderr, "mupdate_load: %.*s",
			(int)(c->buf + c->len - last), last);
	c->len = 0;
	int stages = o.mode == FIND || o.mode == PURGE ? 1
		     : o.mode == CREATE                ? 3
						       : 2;
	if (++c->stage < stages) {
		send_stage(c, (int)i);
		return;
	}
	uint64_t now = now_ns();
	c->stage = 0;
	c->n++;
	if (now >= run.start && ok) {
		run.ops++;
		samples_add(&run.latencies, now - c->started);
	}
	start_op(i);
}

static void receive(long i)
{
	struct conn *c = &run.conns[i];
	ssize_t n = read(c->fd, c->buf + c->len, sizeof c->buf - c->len);

	if (n <= 0)
		die("the connection was lost");
	c->len += (size_t)n;
	if (o.mode == WATCH && i == 0)
		read_updates(c);
	else
		read_reply(i);
}

static uint32_t quantile(double q)
{
	size_t len = run.latencies.len;

	return len ? run.latencies.v[(size_t)((double)(len - 1) * q)] : 0;
}

static void report(void)
{
	double seconds = (double)(now_ns() - run.start) / 1e9;

	samples_sort(&run.latencies);
	printf("{\"mode\":\"%s\",\"label\":\"%s\",\"conns\":%ld", names[o.mode],
	       o.label, o.conns);
	printf(",\"seconds\":%.3f,\"ops\":%" PRIu64 ",\"per_s\":%.1f", seconds,
	       run.ops, (double)run.ops / seconds);
	printf(",\"us_p50\":%u,\"us_p99\":%u,\"us_max\":%u", quantile(0.5),
	       quantile(0.99), quantile(1));
	printf(",\"errors\":%" PRIu64 ",\"updates_seen\":%" PRIu64 "}\n",
	       run.errors, run.updates);
}

int main(int argc, char **argv)
{
	parse_args(argc, argv);
	srandom((unsigned)now_ns());
	run_id = (unsigned)(now_ns() / 1000000u % 100000000u);
	if (o.mode == DUMP) {
		dump();
		return 0;
	}
	run.conns = must_calloc((size_t)o.conns, sizeof *run.conns);
	run.polls = must_calloc((size_t)o.conns, sizeof *run.polls);
	for (long i = 0; i < o.conns; i++) {
		open_conn(&run.conns[i]);
		run.polls[i].fd = run.conns[i].fd;
		run.polls[i].events = POLLIN;
	}
	run.open = o.conns;
	run.counted = o.mode == FILL || o.mode == PURGE;
	run.start = now_ns() + (run.counted ? 0 : (uint64_t)(o.warmup * 1e9));
	uint64_t stop = run.counted ? UINT64_MAX
				    : run.start + (uint64_t)(o.seconds * 1e9);
	for (long i = 0; i < o.conns; i++) {
		if (o.mode == WATCH && i == 0)
			send_text(&run.conns[i], "U01 UPDATE\r\n");
		else
			start_op(i);
	}
	while (run.open > 0) {
		int ready = poll(run.polls, (nfds_t)o.conns, 1000);
		if (ready < 0 && errno != EINTR)
			fail("poll");
		if (now_ns() >= stop)
			break;
		for (long i = 0; ready > 0 && i < o.conns; i++) {
			if (run.polls[i].fd >= 0 && run.polls[i].revents)
				receive(i);
		}
	}
	report();
	return run.errors ? 1 : 0;
}
