/*
 * imap_load: load driver for IMAP and LMTP servers.
 *
 * One process, one thread, epoll, OpenSSL.  Every run prints one JSON line on
 * stdout; progress and the first few errors go to stderr.  See imap_options.c.
 *
 * Every connection goes through the same steps
 *
 *   connect -> [TLS] -> greeting -> [STARTTLS, TLS] -> LOGIN -> SELECT -> ready
 *
 * and the mode says what happens at "ready".  In the looping modes the clock
 * starts when every connection is ready (plus --warmup seconds), so the ramp
 * is never part of the numbers.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "common.h"
#include "imap_options.h"

enum step {
	ST_CLOSED,
	ST_CONNECT,   /* non-blocking connect under way */
	ST_HANDSHAKE, /* TLS handshake under way */
	ST_GREETING,  /* waiting for the server's first line */
	ST_STARTTLS,  /* STARTTLS sent */
	ST_LOGIN,     /* LOGIN sent (IMAP) or LHLO sent (LMTP) */
	ST_SELECT,    /* SELECT sent */
	ST_READY,     /* nothing outstanding */
	ST_OP,        /* a measured command is outstanding */
	ST_GO_AHEAD,  /* APPEND or DATA sent, waiting for the go-ahead */
	ST_IDLE_WAIT, /* IDLE sent, waiting for the continuation */
	ST_IDLING,    /* IDLE accepted */
	ST_LOGOUT,    /* LOGOUT sent, waiting for the server to close */
};

struct conn {
	int fd;
	int index;
	SSL *ssl;
	SSL_SESSION *session; /* for --resume */
	enum step step;
	bool want_write; /* EPOLLOUT is registered */
	bool greeted;
	bool was_up; /* reached "ready" at least once */
	bool bare;   /* the line being read continues one that held a literal */
	uint64_t opened;  /* when connect() was called */
	uint64_t started; /* when the outstanding operation started */
	uint64_t ops;
	uint64_t literal; /* bytes of literal still to skip */
	uint32_t round;   /* wake: last round this watcher reported */
	int replies;      /* lmtp: replies still expected before the body */
	char *out;        /* pending output, then body */
	size_t out_len, out_off, out_cap;
	const char *body;
	size_t body_len;
	char *own_body; /* for --distinct */
	size_t line_len;
	char line[512]; /* the start of the current line */
	char tail[24];  /* the end of the current line, for "{123}" */
	size_t tail_len;
};

struct address {
	struct sockaddr_storage addr;
	socklen_t len;
};

static struct {
	int ep;
	SSL_CTX *ctx;
	struct address *servers;
	int n_servers;
	struct conn *conns;
	int opened, up, busy, failed;
	bool running;   /* operations may start */
	bool measuring; /* completed operations count */
	bool stopping;
	uint64_t t0, t_up, t_run, t_stop;
	uint64_t ops, msgs, bytes, errors, resumed, handshakes;
	struct samples lat, aux;  /* aux: wake, one sample per watcher */
	struct samples from_send; /* wake: from the start of APPEND */
	char *body;
	size_t body_len, header_len;
	char cipher[96];
	/* wake */
	uint32_t round;
	int pending;
	bool acked;
	uint64_t t_send, t_ack, t_last, t_next;
	uint64_t *seen;
	uint64_t lost;
} g;

static void complain(const struct conn *c, const char *what, const char *detail)
{
	if (g.errors++ < 5) {
		fprintf(stderr, "imap_load: conn %d step %d: %s: %s\n",
			c->index, c->step, what, detail);
	}
}

/* ---- samples ---------------------------------------------------------- */

static void samples_print(struct samples *v, const char *prefix)
{
	if (v->len == 0)
		return;
	samples_sort(v);
	printf(",\"%sp50_us\":%u,\"%sp90_us\":%u,\"%sp99_us\":%u,\"%smax_us\":%"
	       "u",
	       prefix, v->v[v->len / 2], prefix, v->v[v->len * 9 / 10], prefix,
	       v->v[v->len * 99 / 100], prefix, v->v[v->len - 1]);
}

/* ---- output ----------------------------------------------------------- */

static void conn_printf(struct conn *c, const char *fmt, ...)
{
	va_list ap;
	char buf[1024];
	va_start(ap, fmt);
	int n = vsnprintf(buf, sizeof buf, fmt, ap);
	va_end(ap);
	if (n < 0 || (size_t)n >= sizeof buf)
		die("command too long");
	if (c->out_len + (size_t)n > c->out_cap) {
		c->out_cap = c->out_len + (size_t)n + 256;
		c->out = must_realloc(c->out, c->out_cap);
	}
	memcpy(c->out + c->out_len, buf, (size_t)n);
	c->out_len += (size_t)n;
}

static void want(struct conn *c, bool writable)
{
	if (c->want_write == writable)
		return;
	struct epoll_event ev = { .events = EPOLLIN | (writable ? EPOLLOUT : 0),
				  .data.ptr = c };
	epoll_ctl(g.ep, EPOLL_CTL_MOD, c->fd, &ev);
	c->want_write = writable;
}

/* Returns bytes written, 0 to try again later, -1 when the connection broke. */
static ssize_t conn_write(struct conn *c, const char *p, size_t n)
{
	if (c->ssl) {
		ERR_clear_error();
		int rc = SSL_write(c->ssl, p, n > 65536 ? 65536 : (int)n);
		if (rc > 0)
			return rc;
		int err = SSL_get_error(c->ssl, rc);
		return err == SSL_ERROR_WANT_READ || err == SSL_ERROR_WANT_WRITE
			       ? 0
			       : -1;
	}
	ssize_t rc = send(c->fd, p, n, MSG_NOSIGNAL);
	if (rc >= 0)
		return rc;
	return errno == EAGAIN || errno == EINTR ? 0 : -1;
}

static bool conn_flush(struct conn *c)
{
	while (c->out_off < c->out_len || c->body_len > 0) {
		bool head = c->out_off < c->out_len;
		const char *p = head ? c->out + c->out_off : c->body;
		ssize_t n = conn_write(
			c, p, head ? c->out_len - c->out_off : c->body_len);
		if (n < 0)
			return false;
		if (n == 0) {
			want(c, true);
			return true;
		}
		if (head) {
			c->out_off += (size_t)n;
		} else {
			c->body += n;
			c->body_len -= (size_t)n;
		}
	}
	free(c->out);
	c->out = NULL;
	c->out_len = c->out_off = c->out_cap = 0;
	want(c, false);
	return true;
}

/* ---- opening and closing ---------------------------------------------- */

static void conn_close(struct conn *c)
{
	if (c->step == ST_CLOSED)
		return;
	if (c->ssl) {
		/* Without this OpenSSL would mark the session as not resumable.
		 */
		SSL_set_shutdown(c->ssl,
				 SSL_SENT_SHUTDOWN | SSL_RECEIVED_SHUTDOWN);
		SSL_free(c->ssl);
		c->ssl = NULL;
	}
	close(c->fd);
	free(c->out);
	c->out = NULL;
	c->out_len = c->out_off = c->out_cap = c->body_len = c->line_len =
		c->tail_len = 0;
	c->literal = 0;
	c->want_write = c->greeted = c->bare = false;
	c->step = ST_CLOSED;
}

static void conn_open(struct conn *c)
{
	const struct address *to = &g.servers[c->index % g.n_servers];
	c->opened = now_ns();
	c->fd = socket(to->addr.ss_family,
		       SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	if (c->fd < 0)
		die("socket: %s", strerror(errno));
	int one = 1;
	setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	c->step = ST_CONNECT;
	if (connect(c->fd, (const struct sockaddr *)&to->addr, to->len) < 0 &&
	    errno != EINPROGRESS)
		die("connect: %s", strerror(errno));
	struct epoll_event ev = { .events = EPOLLIN | EPOLLOUT, .data.ptr = c };
	c->want_write = true;
	if (epoll_ctl(g.ep, EPOLL_CTL_ADD, c->fd, &ev) < 0)
		die("epoll_ctl: %s", strerror(errno));
}

static int on_new_session(SSL *ssl, SSL_SESSION *session)
{
	struct conn *c = SSL_get_app_data(ssl);
	SSL_SESSION_free(c->session);
	c->session = session;
	return 1;
}

static void start_tls(struct conn *c)
{
	c->ssl = SSL_new(g.ctx);
	if (!c->ssl || !SSL_set_fd(c->ssl, c->fd))
		die("SSL_new failed");
	SSL_set_app_data(c->ssl, c);
	if (opt.resume && c->session)
		SSL_set_session(c->ssl, c->session);
	SSL_set_connect_state(c->ssl);
	c->step = ST_HANDSHAKE;
}

/* A connection that broke: looping modes give up on it, login reopens it. */
static void conn_broke(struct conn *c, const char *why)
{
	complain(c, "connection lost", why);
	if (c->step == ST_OP || c->step == ST_GO_AHEAD)
		g.busy--;
	if (c->was_up && opt.mode != M_LOGIN)
		g.up--;
	conn_close(c);
	if (g.errors > 1000)
		die("too many errors");
	if (opt.mode == M_LOGIN && !g.stopping) {
		conn_open(c);
	} else {
		g.failed++;
	}
}

/* ---- the steps and the operations ------------------------------------- */

static const char *user_name(const struct conn *c, uint64_t op)
{
	static char buf[256];
	uint64_t n = (uint64_t)c->index + op * (uint64_t)opt.conns;
	int k = opt.first_user + (int)(n % (uint64_t)opt.users);
	char *p = strstr(opt.user, "%d");
	if (!p) {
		snprintf(buf, sizeof buf, "%s%s", opt.user,
			 opt.domain ? opt.domain : "");
	} else {
		snprintf(buf, sizeof buf, "%.*s%d%s%s", (int)(p - opt.user),
			 opt.user, k, p + 2, opt.domain ? opt.domain : "");
	}
	return buf;
}

/* The part of a message that differs between copies (duplicate suppression). */
static int message_head(const struct conn *c, char *buf, size_t n)
{
	return snprintf(buf, n,
			"Message-ID: <%d.%d.%" PRIu64 "@load.invalid>\r\n",
			(int)getpid(), c->index, c->ops);
}

#define LINE_LETTERS 72

/* Lines of random letters, each with CRLF; `len` is a multiple of a line. */
static void random_lines(char *p, size_t len)
{
	static uint64_t x;
	if (!x)
		x = now_ns() | 1;
	for (char *end = p + len; p < end; p += LINE_LETTERS + 2) {
		for (int i = 0; i < LINE_LETTERS; i += 8) {
			x ^= x << 13;
			x ^= x >> 7;
			x ^= x << 17;
			/* 32 characters from '?' to '^', eight at a time */
			uint64_t letters =
				(x & 0x1f1f1f1f1f1f1f1fu) + 0x3f3f3f3f3f3f3f3fu;
			memcpy(p + i, &letters, 8);
		}
	}
}

/* With --distinct, a server gains nothing by compressing across messages. */
static const char *next_body(struct conn *c)
{
	if (!opt.distinct)
		return g.body;
	if (!c->own_body) {
		c->own_body = must_calloc(1, g.body_len + 3);
		memcpy(c->own_body, g.body, g.body_len + 3);
	}
	random_lines(c->own_body + g.header_len, g.body_len - g.header_len);
	return c->own_body;
}

static void start_op(struct conn *c)
{
	char head[160];
	int n = message_head(c, head, sizeof head);
	c->started = now_ns();
	c->step = ST_OP;
	g.busy++;
	switch (opt.mode) {
	case M_FETCH:
		conn_printf(c, "f UID FETCH %s (FLAGS BODY.PEEK[])\r\n",
			    opt.set);
		break;
	case M_STORE:
		conn_printf(c, "f UID STORE %u %cFLAGS.SILENT (\\Flagged)\r\n",
			    (unsigned)(c->ops / 2 % 100 + 1),
			    c->ops % 2 ? '-' : '+');
		break;
	case M_SELECT:
		conn_printf(c, "f SELECT %s\r\n", opt.mailbox);
		break;
	case M_APPEND:
	case M_WAKE:
		conn_printf(c, "f APPEND %s {%zu%s}\r\n", opt.mailbox,
			    (size_t)n + g.body_len, opt.litplus ? "+" : "");
		if (opt.litplus) {
			conn_printf(c, "%s", head);
			c->body = next_body(c);
			c->body_len = g.body_len + 2;
		} else {
			c->step = ST_GO_AHEAD;
		}
		break;
	case M_LMTP:
		conn_printf(c,
			    "MAIL FROM:<load@load.invalid>\r\nRCPT "
			    "TO:<%s>\r\nDATA\r\n",
			    user_name(c, c->ops));
		c->replies = 3;
		c->step = ST_GO_AHEAD;
		break;
	default:
		die("no operation in this mode");
	}
}

static void send_body(struct conn *c)
{
	char head[160];
	message_head(c, head, sizeof head);
	conn_printf(c, "%s", head);
	c->body = next_body(c);
	c->body_len = g.body_len + (opt.mode == M_LMTP ? 3 : 2);
	c->step = ST_OP;
}

static void start_round(void)
{
	g.round++;
	g.pending = g.up - 1;
	g.acked = false;
	g.t_send = g.t_last = now_ns();
	g.t_next = 0;
	start_op(&g.conns[0]);
	if (!conn_flush(&g.conns[0]))
		die("the appender broke");
}

static void end_round(uint64_t now)
{
	if (g.measuring && !g.stopping) {
		for (int i = 1; i < opt.conns; i++) {
			if (g.conns[i].round == g.round)
				samples_add(&g.aux,
					    g.seen[i] > g.t_ack
						    ? g.seen[i] - g.t_ack
						    : 0);
		}
		samples_add(&g.lat,
			    g.t_last > g.t_ack ? g.t_last - g.t_ack : 0);
		samples_add(&g.from_send, g.t_last - g.t_send);
		g.lost += (uint64_t)g.pending;
		g.ops++;
	}
	g.t_next = now + (uint64_t)opt.pause_ms * 1000000u;
}

static void op_done(struct conn *c, bool ok, const char *line)
{
	uint64_t now = now_ns();
	g.busy--;
	c->ops++;
	c->step = ST_READY;
	if (!ok) {
		complain(c, "refused", line);
		if (g.errors > 1000)
			die("too many errors");
	}
	if (opt.mode == M_WAKE) {
		g.acked = true;
		g.t_ack = now;
		if (g.pending == 0)
			end_round(now);
		return;
	}
	if (ok && g.measuring && !g.stopping && c->started >= g.t_run) {
		g.ops++;
		samples_add(&g.lat, now - c->started);
	}
	if (g.running && !g.stopping && (!opt.count || c->ops < opt.count))
		start_op(c);
}

static void became_ready(struct conn *c)
{
	c->step = c->step == ST_IDLE_WAIT ? ST_IDLING : ST_READY;
	c->was_up = true;
	g.up++;
}

static void go_select(struct conn *c)
{
	conn_printf(c, "s SELECT %s\r\n", opt.mailbox);
	c->step = ST_SELECT;
}

static void selected(struct conn *c)
{
	if (opt.mode == M_LOGIN) {
		if (g.measuring && !g.stopping && c->opened >= g.t_run) {
			g.ops++;
			samples_add(&g.lat, now_ns() - c->opened);
		}
		conn_printf(c, "o LOGOUT\r\n");
		c->step = ST_LOGOUT;
	} else if (opt.mode == M_IDLE || (opt.mode == M_WAKE && c->index > 0)) {
		conn_printf(c, "i IDLE\r\n");
		c->step = ST_IDLE_WAIT;
	} else {
		became_ready(c);
	}
}

static void greeted(struct conn *c)
{
	c->greeted = true;
	if (opt.mode == M_LMTP) {
		conn_printf(c, "LHLO load.invalid\r\n");
		c->step = ST_LOGIN;
	} else if (opt.security == S_STARTTLS && !c->ssl) {
		conn_printf(c, "t STARTTLS\r\n");
		c->step = ST_STARTTLS;
	} else {
		conn_printf(c, "l LOGIN \"%s\" \"%s\"\r\n", user_name(c, 0),
			    opt.pass);
		c->step = ST_LOGIN;
	}
}

static void lmtp_line(struct conn *c, const char *line)
{
	if (strlen(line) < 4 || line[3] == '-')
		return;
	bool ok = line[0] == '2' || line[0] == '3';
	switch (c->step) {
	case ST_GREETING:
		greeted(c);
		break;
	case ST_LOGIN:
		became_ready(c);
		break;
	case ST_GO_AHEAD:
		if (!ok) {
			complain(c, "refused", line);
			die("lmtp: cannot go on after a refused envelope");
		}
		if (--c->replies == 0)
			send_body(c);
		break;
	case ST_OP:
		op_done(c, ok, line);
		break;
	default:
		break;
	}
}

static void imap_line(struct conn *c, const char *line)
{
	if (line[0] == '*') {
		if (c->step == ST_GREETING) {
			greeted(c);
		} else if (opt.mode == M_FETCH) {
			if (g.measuring && !g.stopping &&
			    strstr(line, " FETCH "))
				g.msgs++;
		} else if (c->step == ST_IDLING && opt.mode == M_WAKE &&
			   strstr(line, " EXISTS")) {
			if (c->round != g.round && g.pending > 0) {
				c->round = g.round;
				g.t_last = g.seen[c->index] = now_ns();
				if (--g.pending == 0 && g.acked)
					end_round(g.t_last);
			}
		}
		return;
	}
	if (line[0] == '+') {
		if (c->step == ST_GO_AHEAD) {
			send_body(c);
		} else if (c->step == ST_IDLE_WAIT) {
			became_ready(c);
		}
		return;
	}
	bool ok = line[0] && strncasecmp(line + 1, " OK", 3) == 0;
	switch (c->step) {
	case ST_STARTTLS:
	case ST_LOGIN:
	case ST_SELECT:
	case ST_IDLE_WAIT:
		if (!ok) {
			conn_broke(c, line);
		} else if (c->step == ST_STARTTLS) {
			start_tls(c);
		} else if (c->step == ST_LOGIN) {
			go_select(c);
		} else if (c->step == ST_SELECT) {
			selected(c);
		}
		break;
	case ST_OP:
	case ST_GO_AHEAD:
		op_done(c, ok, line);
		break;
	default:
		break;
	}
}

/* ---- input ------------------------------------------------------------ */

/* The whole line is in; a literal announced at its end is skipped by parse().
 */
static void end_line(struct conn *c)
{
	bool bare = c->bare;
	size_t n = c->tail_len;
	if (n > 0 && c->tail[n - 1] == '\r')
		n--;
	if (c->line_len > 0 && c->line[c->line_len - 1] == '\r')
		c->line_len--;
	c->line[c->line_len] = 0;
	c->tail[n] = 0;
	c->bare = false;
	if (opt.mode != M_LMTP && n >= 3 && c->tail[n - 1] == '}') {
		char *p = memrchr(c->tail, '{', n);
		if (p) {
			c->literal = strtoull(p + 1, NULL, 10);
			c->bare = true;
		}
	}
	c->line_len = c->tail_len = 0;
	if (bare)
		return;
	if (opt.mode == M_LMTP) {
		lmtp_line(c, c->line);
	} else {
		imap_line(c, c->line);
	}
}

static void keep(struct conn *c, const char *p, size_t n)
{
	size_t room = sizeof c->line - 1 - c->line_len;
	size_t take = n < room ? n : room;
	memcpy(c->line + c->line_len, p, take);
	c->line_len += take;
	size_t max = sizeof c->tail - 1;
	if (n >= max) {
		memcpy(c->tail, p + n - max, max);
		c->tail_len = max;
		return;
	}
	if (c->tail_len + n > max) {
		size_t drop = c->tail_len + n - max;
		memmove(c->tail, c->tail + drop, c->tail_len - drop);
		c->tail_len -= drop;
	}
	memcpy(c->tail + c->tail_len, p, n);
	c->tail_len += n;
}

static void parse(struct conn *c, const char *p, size_t n)
{
	while (n > 0 && c->step != ST_CLOSED) {
		if (c->literal > 0) {
			size_t take = c->literal < n ? (size_t)c->literal : n;
			c->literal -= take;
			p += take;
			n -= take;
			continue;
		}
		const char *nl = memchr(p, '\n', n);
		size_t len = nl ? (size_t)(nl - p) : n;
		keep(c, p, len);
		if (!nl)
			return;
		p += len + 1;
		n -= len + 1;
		end_line(c);
	}
}

static void conn_read(struct conn *c)
{
	static char buf[65536];
	for (int i = 0;
	     i < 16 && c->step != ST_CLOSED && c->step != ST_HANDSHAKE; i++) {
		ssize_t n;
		if (c->ssl) {
			ERR_clear_error();
			n = SSL_read(c->ssl, buf, sizeof buf);
			if (n <= 0) {
				int err = SSL_get_error(c->ssl, (int)n);
				if (err == SSL_ERROR_WANT_READ ||
				    err == SSL_ERROR_WANT_WRITE)
					return;
				n = 0;
			}
		} else {
			n = recv(c->fd, buf, sizeof buf, 0);
			if (n < 0 && (errno == EAGAIN || errno == EINTR))
				return;
		}
		if (n <= 0) {
			if (c->step == ST_LOGOUT) {
				conn_close(c);
				if (!g.stopping)
					conn_open(c);
			} else {
				conn_broke(c, n < 0 ? strerror(errno)
						    : "closed by the server");
			}
			return;
		}
		if (g.measuring && !g.stopping)
			g.bytes += (uint64_t)n;
		parse(c, buf, (size_t)n);
		if (c->step != ST_CLOSED && c->step != ST_HANDSHAKE &&
		    !conn_flush(c)) {
			conn_broke(c, "write failed");
			return;
		}
		if (!c->ssl && (size_t)n < sizeof buf)
			return;
	}
	/* OpenSSL may still hold decrypted bytes that epoll knows nothing of.
	 */
	if (c->step != ST_CLOSED && c->ssl && SSL_pending(c->ssl) > 0)
		want(c, true);
}

static void handshake(struct conn *c)
{
	ERR_clear_error();
	int rc = SSL_do_handshake(c->ssl);
	if (rc != 1) {
		int err = SSL_get_error(c->ssl, rc);
		if (err == SSL_ERROR_WANT_READ || err == SSL_ERROR_WANT_WRITE) {
			want(c, err == SSL_ERROR_WANT_WRITE);
		} else {
			conn_broke(c, "TLS handshake failed");
		}
		return;
	}
	g.handshakes++;
	g.resumed += SSL_session_reused(c->ssl);
	if (!g.cipher[0]) {
		snprintf(g.cipher, sizeof g.cipher, "%s %s",
			 SSL_get_version(c->ssl), SSL_get_cipher_name(c->ssl));
	}
	want(c, false);
	c->step = ST_GREETING;
	if (c->greeted) { /* STARTTLS: no second greeting */
		greeted(c);
		conn_flush(c);
	}
	conn_read(c);
}

static void conn_event(struct conn *c, uint32_t events)
{
	if (c->step == ST_CONNECT) {
		int err = 0;
		socklen_t n = sizeof err;
		if (!(events & (EPOLLOUT | EPOLLERR | EPOLLHUP)))
			return;
		getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &err, &n);
		if (err) {
			conn_broke(c, strerror(err));
			return;
		}
		want(c, false);
		c->step = ST_GREETING;
		if (opt.security == S_TLS)
			start_tls(c);
	}
	if (c->step == ST_HANDSHAKE) {
		handshake(c);
		return;
	}
	if ((events & EPOLLOUT) && !conn_flush(c)) {
		conn_broke(c, "write failed");
		return;
	}
	conn_read(c);
	if (c->step == ST_HANDSHAKE)
		handshake(c);
}

/* ---- phases ----------------------------------------------------------- */

static void all_up(uint64_t now)
{
	g.t_up = now;
	g.running = true;
	fprintf(stderr, "up %d in %.3f s\n", g.up, (double)(now - g.t0) / 1e9);
	/* tidy: allow system: the user gives --on-up as a shell command */
	if (opt.on_up && system(opt.on_up) != 0)
		fprintf(stderr, "imap_load: --on-up command failed\n");
	now = now_ns();
	g.t_run = now + (uint64_t)(opt.mode == M_IDLE ? 0 : opt.warmup * 1e9);
	g.t_stop = g.t_run + (uint64_t)(opt.seconds * 1e9);
	if (opt.mode == M_WAKE) {
		g.t_next = now;
	} else if (opt.mode != M_IDLE && opt.mode != M_LOGIN) {
		g.measuring = opt.warmup == 0;
		for (int i = 0; i < opt.conns; i++) {
			struct conn *c = &g.conns[i];
			if (c->step == ST_READY) {
				start_op(c);
				if (!conn_flush(c))
					conn_broke(c, "write failed");
			}
		}
	}
}

/* Opens connections during the ramp, moves the phases; true when all is over.
 */
static bool tick(uint64_t now)
{
	if (!g.running) {
		while (g.opened < opt.conns &&
		       g.opened - g.up - g.failed < opt.ramp) {
			conn_open(&g.conns[g.opened++]);
			if (opt.mode == M_LOGIN)
				g.up++;
		}
		if (g.up + g.failed >= opt.conns) {
			if (g.up == 0)
				die("no connection came up");
			all_up(now);
		} else if (now - g.t0 > (uint64_t)opt.timeout * 1000000000u) {
			die("only %d of %d connections came up (%d failed)",
			    g.up, opt.conns, g.failed);
		}
		return false;
	}
	if (!g.measuring && now >= g.t_run) {
		g.measuring = true;
		g.t_run = now;
		g.t_stop = now + (uint64_t)(opt.seconds * 1e9);
	}
	if (opt.mode == M_WAKE && !g.stopping) {
		if (g.t_next && now >= g.t_next) {
			start_round();
		} else if (!g.t_next && g.acked &&
			   now - g.t_send > 30000000000u) {
			end_round(now);
		}
	}
	if (!g.stopping &&
	    (now >= g.t_stop || (opt.count && g.measuring && g.busy <= 0))) {
		g.stopping = true;
		g.t_stop = now;
	}
	return g.stopping && (g.busy <= 0 || now - g.t_stop > 5000000000u);
}

static double cpu_s(void)
{
	struct rusage r;
	getrusage(RUSAGE_SELF, &r);
	return (double)r.ru_utime.tv_sec + (double)r.ru_stime.tv_sec +
	       (double)(r.ru_utime.tv_usec + r.ru_stime.tv_usec) / 1e6;
}

static void report(double load_before)
{
	double secs = (double)(g.t_stop - g.t_run) / 1e9;
	printf("{\"mode\":\"%s\",\"label\":\"%s\",\"host\":\"%s\",\"port\":%d,"
	       "\"security\":\"%s\"",
	       mode_names[opt.mode], opt.label, opt.host,
	       (int)strtol(opt.port, NULL, 10),
	       g.cipher[0] ? g.cipher : "plain");
	printf(",\"conns\":%d,\"up\":%d,\"ramp_s\":%.3f,\"seconds\":%.3f",
	       opt.conns, g.up, (double)(g.t_up - g.t0) / 1e9, secs);
	if (opt.mode != M_IDLE)
		printf(",\"ops\":%" PRIu64 ",\"ops_per_s\":%.2f", g.ops,
		       (double)g.ops / secs);
	uint64_t all_ops = 0; /* with those of the warm-up */
	for (int i = 0; i < opt.conns; i++)
		all_ops += g.conns[i].ops;
	printf(",\"all_ops\":%" PRIu64, all_ops);
	if (opt.mode == M_FETCH) {
		printf(",\"msgs_per_s\":%.1f,\"mb_per_s\":%.2f,\"bytes\":"
		       "%" PRIu64,
		       (double)g.msgs / secs, (double)g.bytes / 1e6 / secs,
		       g.bytes);
	}
	if (opt.mode == M_APPEND || opt.mode == M_LMTP || opt.mode == M_WAKE)
		printf(",\"size\":%zu", opt.size);
	samples_print(&g.lat, "");
	if (opt.mode == M_WAKE) {
		samples_print(&g.aux, "each_");
		samples_print(&g.from_send, "from_send_");
		printf(",\"lost\":%" PRIu64, g.lost);
	}
	printf(",\"handshakes\":%" PRIu64 ",\"resumed\":%" PRIu64
	       ",\"errors\":%" PRIu64,
	       g.handshakes, g.resumed, g.errors);
	printf(",\"client_cpu_s\":%.2f,\"loadavg1\":%.2f}\n", cpu_s(),
	       load_before);
}

static void make_body(void)
{
	static const char head[] =
		"From: Load Driver <load@load.invalid>\r\n"
		"To: Somebody <user@load.invalid>\r\n"
		"Subject: generated message\r\n"
		"Date: Mon, 01 Jan 2024 00:00:00 +0000\r\n"
		"MIME-Version: 1.0\r\n"
		"Content-Type: text/plain; charset=us-ascii\r\n\r\n";
	size_t want_len =
		opt.size > sizeof head + 80 ? opt.size : sizeof head + 80;
	g.body = must_calloc(1, want_len + 128);
	size_t n = sizeof head - 1;
	memcpy(g.body, head, n);
	g.header_len = n;
	unsigned seed = 1;
	while (n + 78 < want_len) {
		for (int i = 0; i < LINE_LETTERS; i++) {
			seed = seed * 1103515245u + 12345u;
			g.body[n++] = (char)('a' + (seed >> 16) % 26);
		}
		g.body[n++] = '\r';
		g.body[n++] = '\n';
	}
	g.body_len = n;
	memcpy(g.body + n, opt.mode == M_LMTP ? ".\r\n" : "\r\n",
	       opt.mode == M_LMTP ? 3 : 2);
}

static void resolve_servers(void)
{
	char *ports = must_calloc(1, strlen(opt.port) + 1), *rest = ports;
	memcpy(ports, opt.port, strlen(opt.port));
	for (char *port; (port = strsep(&rest, ",")) != NULL;) {
		struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *ai;
		int rc = getaddrinfo(opt.host, port, &hints, &ai);
		if (rc != 0)
			die("%s:%s: %s", opt.host, port, gai_strerror(rc));
		g.servers = must_realloc(g.servers, (size_t)(g.n_servers + 1) *
							    sizeof *g.servers);
		struct address *to = &g.servers[g.n_servers++];
		memcpy(&to->addr, ai->ai_addr, ai->ai_addrlen);
		to->len = ai->ai_addrlen;
		freeaddrinfo(ai);
	}
	free(ports);
}

int main(int argc, char **argv)
{
	parse_args(argc, argv);
	signal(SIGPIPE, SIG_IGN);
	double load[1] = { -1 };
	getloadavg(load, 1);

	struct rlimit lim;
	getrlimit(RLIMIT_NOFILE, &lim);
	rlim_t need = (rlim_t)opt.conns + 64;
	if (lim.rlim_cur < need) {
		lim.rlim_cur = need;
		lim.rlim_max = lim.rlim_max < need ? need : lim.rlim_max;
		if (setrlimit(RLIMIT_NOFILE, &lim) < 0)
			die("cannot open %d files: %s", opt.conns,
			    strerror(errno));
	}

	resolve_servers();

	g.ctx = SSL_CTX_new(TLS_client_method());
	SSL_CTX_set_mode(g.ctx, SSL_MODE_ENABLE_PARTIAL_WRITE |
					SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
					SSL_MODE_RELEASE_BUFFERS);
	SSL_CTX_set_verify(g.ctx, SSL_VERIFY_NONE, NULL);
	if (opt.resume) {
		SSL_CTX_set_session_cache_mode(
			g.ctx,
			SSL_SESS_CACHE_CLIENT | SSL_SESS_CACHE_NO_INTERNAL);
		SSL_CTX_sess_set_new_cb(g.ctx, on_new_session);
	}
	make_body();

	g.ep = epoll_create1(EPOLL_CLOEXEC);
	g.conns = must_calloc((size_t)opt.conns, sizeof *g.conns);
	g.seen = must_calloc((size_t)opt.conns, sizeof *g.seen);
	if (g.ep < 0)
		die("epoll_create1: %s", strerror(errno));
	for (int i = 0; i < opt.conns; i++) {
		g.conns[i].index = i;
		g.conns[i].fd = -1;
	}

	static struct epoll_event evs[256];
	g.t0 = now_ns();
	while (!tick(now_ns())) {
		int n = epoll_wait(g.ep, evs, 256, opt.mode == M_IDLE ? 20 : 1);
		for (int i = 0; i < n; i++)
			conn_event(evs[i].data.ptr, evs[i].events);
	}
	report(load[0]);
	return g.failed || g.errors ? 1 : 0;
}
