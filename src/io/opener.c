/*
 * A request is one packet. The reply is one packet with an errno, and with a
 * descriptor if that is 0.
 */
#include "io/opener.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/panic.h"
#include "base/threads/mutex.h"

#define REQUEST_MAX ((size_t)2 * PATH_MAX)

struct reply {
	struct msghdr header;
	struct iovec data;
	int errnum;
	_Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
};

static void reply_init(struct reply *reply)
{
	memset(reply, 0, sizeof(*reply));
	reply->data = (struct iovec){ &reply->errnum, sizeof(reply->errnum) };
	reply->header.msg_iov = &reply->data;
	reply->header.msg_iovlen = 1;
	reply->header.msg_control = reply->control;
	reply->header.msg_controllen = sizeof(reply->control);
}

/* ---- the child ---- */

static void send_reply(int socket, int fd)
{
	int errnum = errno;
	struct cmsghdr *control;
	struct reply reply;

	reply_init(&reply);
	control = (struct cmsghdr *)(void *)reply.control;
	control->cmsg_level = SOL_SOCKET;
	control->cmsg_type = SCM_RIGHTS;
	control->cmsg_len = CMSG_LEN(sizeof(fd));
	memcpy(CMSG_DATA(control), &fd, sizeof(fd));
	if (fd < 0) {
		reply.errnum = errnum;
		reply.header.msg_controllen = 0;
	}
	(void)sendmsg(socket, &reply.header, MSG_NOSIGNAL);
}

/* Unlike SIG_IGN, it does not pass to the programs that the child may run. */
static void ignore(int number unused_arg)
{
}

static void serve(int socket, io_opener_fn *open_for, void *arg)
{
	char request[REQUEST_MAX + 1];
	ssize_t len;

	/* These may be sent to all processes of the service. */
	(void)signal(SIGHUP, ignore);
	(void)signal(SIGINT, ignore);
	(void)signal(SIGTERM, ignore);
	while ((len = recv(socket, request, REQUEST_MAX, 0)) > 0) {
		int fd;

		request[len] = '\0';
		fd = open_for(arg, slice_of(request, (size_t)len));
		send_reply(socket, fd);
		if (fd >= 0)
			(void)close(fd);
	}
}

/* ---- the parent ---- */

bool io_opener_start(struct io_opener *opener, const char *name,
		     io_opener_fn *open_for, void *arg)
{
	int pair[2];
	pid_t pid;
	int errnum;

	MUST(opener->socket < 0);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
		return false;
	pid = fork();
	errnum = errno;
	if (pid == 0) {
		MUST(dup2(pair[1], STDIN_FILENO) == STDIN_FILENO);
		closefrom(STDERR_FILENO + 1);
		(void)prctl(PR_SET_NAME, name);
		serve(STDIN_FILENO, open_for, arg);
		_exit(0); /* tidy: allow _exit: the end of the child */
	}
	if (pid < 0)
		(void)close(pair[0]);
	else
		opener->socket = pair[0];
	(void)close(pair[1]);
	errno = errnum;
	return pid > 0;
}

int io_opener_ask(struct io_opener *opener, struct slice request)
{
	struct cmsghdr *control;
	struct reply reply;
	ssize_t len;
	int fd = -1;

	reply_init(&reply);
	mutex_lock(&opener->lock);
	len = send(opener->socket, request.data, request.len, MSG_NOSIGNAL);
	if (len > 0)
		len = TEMP_FAILURE_RETRY(recvmsg(opener->socket, &reply.header,
						 MSG_CMSG_CLOEXEC));
	mutex_unlock(&opener->lock);
	control = len > 0 ? CMSG_FIRSTHDR(&reply.header) : NULL;
	if (control)
		memcpy(&fd, CMSG_DATA(control), sizeof(fd));
	if (len <= 0)
		errno = ECHILD;
	else /* without an errno, the kernel has dropped the descriptor */
		errno = reply.errnum ? reply.errnum : EMFILE;
	return fd;
}
