/*
 * The SMTP client for probes (smtp_probe.h). The sender is empty, so that a
 * probe causes no bounce and no vacation reply.
 */
#include "cmd/cutover/smtp_probe.h"

#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "io/clock.h"
#include "server/accounts/foreign/move_guard.h"
#include "server/core/json/json_fields.h"

#define TIMEOUT_S 60        /* to connect, and for each reply */
#define REPLY_LINE_MAX 1024 /* bytes; RFC 5321 4.5.3.1.5 allows 512 */
#define REPLY_LINES_MAX 100

struct session {
	FILE *in; /* of the socket */
	struct buf *why;
};

static int connect_one(const struct addrinfo *address)
{
	const struct timeval timeout = { .tv_sec = TIMEOUT_S };
	int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	int error;

	if (fd < 0 || (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout,
				  sizeof(timeout)) == 0 &&
		       setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout,
				  sizeof(timeout)) == 0 &&
		       connect(fd, address->ai_addr, address->ai_addrlen) == 0))
		return fd;
	error = errno == EINPROGRESS ? ETIMEDOUT : errno;
	(void)close(fd);
	errno = error;
	return -1;
}

static FILE *connect_to(const struct io_place *mta, struct buf *why)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	char port[sizeof("65535")];
	struct addrinfo *list;
	FILE *in = NULL;
	int fd = -1;
	int error;

	(void)snprintf(port, sizeof(port), "%u", mta->port);
	error = getaddrinfo(mta->host, port, &hints, &list);
	if (error) {
		buf_printf(why, "cannot resolve its name: %s",
			   gai_strerror(error));
		return NULL;
	}
	for (const struct addrinfo *it = list; it && fd < 0; it = it->ai_next)
		fd = connect_one(it);
	if (fd >= 0)
		in = fdopen(fd, "r");
	if (!in)
		buf_printf(why, "cannot connect: %s", strerror(errno));
	if (!in && fd >= 0)
		(void)close(fd);
	freeaddrinfo(list);
	return in;
}

/* The reply's first digit, with its last line in `why`; 0 if there is none. */
static int read_reply(struct session *session)
{
	char line[REPLY_LINE_MAX];

	buf_clear(session->why);
	for (unsigned i = 0;
	     i < REPLY_LINES_MAX && fgets(line, sizeof(line), session->in);
	     i++) {
		if (strlen(line) > 3 && line[3] == '-')
			continue;
		buf_add_slice(session->why, slice_trim(slice_str(line)));
		return strspn(line, "0123456789") == 3 ? line[0] - '0' : 0;
	}
	buf_add_str(session->why, "it does not reply");
	return 0;
}

static int exchange(struct session *session, const char *fmt, ...)
	printf_like(2, 3);

static int exchange(struct session *session, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	/* After a failure, the reply is missing or says why. */
	(void)send(fileno(session->in), text.data, text.len, MSG_NOSIGNAL);
	buf_fini(&text);
	return read_reply(session);
}

static bool send_message(struct session *session,
			 const struct smtp_probe *probe)
{
	char date[sizeof("Tue, 24 Nov 2026 18:00:00 +0000")] = "";
	time_t now = (time_t)(clock_wall_ms(io_clock()) / 1000);
	struct tm tm;

	if (gmtime_r(&now, &tm))
		(void)strftime(date, sizeof(date), "%a, %d %b %Y %T +0000",
			       &tm);
	return exchange(session, "DATA\r\n") == 3 &&
	       exchange(session,
			"From: Mail system <MAILER-DAEMON@%s>\r\n"
			"To: <%s>\r\n"
			"Date: %s\r\n"
			"Message-ID: <%s" MOVE_PROBE_SUFFIX ">\r\n"
			"Auto-Submitted: auto-generated\r\n"
			"Subject: Test of mail delivery\r\n"
			"\r\n"
			"Your mail administrator has sent this message to "
			"test delivery.\r\nYou can delete it.\r\n"
			".\r\n",
			probe->hostname, probe->recipient, date,
			probe->id) == 2;
}

static enum smtp_probe_result converse(struct session *session,
				       struct smtp_probe *probe)
{
	const json_t *recipient;

	if (read_reply(session) != 2 ||
	    exchange(session, "EHLO %s\r\n", probe->hostname) != 2 ||
	    exchange(session, "MAIL FROM:<>\r\n") != 2)
		return SMTP_PROBE_FAILED;
	FIELD_EACH (probe->recipients, recipient) {
		int reply;

		probe->recipient = json_string_value(recipient);
		reply = exchange(session, "RCPT TO:<%s>\r\n", probe->recipient);
		if (reply != 5)
			return reply == 2 && send_message(session, probe)
				       ? SMTP_PROBE_SENT
				       : SMTP_PROBE_FAILED;
	}
	return SMTP_PROBE_NO_RECIPIENT;
}

enum smtp_probe_result smtp_probe_send(struct smtp_probe *probe,
				       struct buf *why)
{
	struct session session = { connect_to(probe->mta, why), why };
	enum smtp_probe_result result;

	if (!session.in)
		return SMTP_PROBE_FAILED;
	result = converse(&session, probe);
	(void)send(fileno(session.in), "QUIT\r\n", strlen("QUIT\r\n"),
		   MSG_NOSIGNAL);
	(void)fclose(session.in);
	return result;
}
