/*
 * The child that opens files as root (root_files.h).
 *
 * A request is one packet with a path. The reply is one packet with an errno,
 * and with a descriptor if that is 0.
 */
#include "io/root_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/panic.h"
#include "io/sys.h"

#define LINK_DEPTH_MAX 8 /* symbolic links that lead to symbolic links */

/* tidy: allow globals: privileges belong to the whole process */
static struct {
	pthread_mutex_t lock; /* one request at a time */
	int socket;           /* -1: there is no child */
} child = { PTHREAD_MUTEX_INITIALIZER, -1 };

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

static bool is_shared_folder(const struct stat *file)
{
	return S_ISDIR(file->st_mode) && !(file->st_mode & S_ISVTX) &&
	       ((file->st_mode & S_IWOTH) ||
		((file->st_mode & S_IWGRP) && file->st_gid != 0));
}

/*
 * Whether `uid` can replace no part of `path`, which is absolute. If it could,
 * a link to /etc/shadow would be opened for it.
 */
static bool is_protected(const char *path, uid_t uid, unsigned depth)
{
	char part[2 * PATH_MAX];
	size_t len = strlen(path), name = 0;

	if (depth > LINK_DEPTH_MAX || len >= PATH_MAX || path[0] != '/')
		return false;
	for (size_t end = 1; end <= len; end++) {
		char target[PATH_MAX] = "";
		struct stat file;

		if (path[end - 1] == '/')
			name = end;
		if (path[end] != '/' && path[end] != '\0')
			continue;
		memcpy(part, path, end);
		part[end] = '\0';
		if (lstat(part, &file) != 0 || file.st_uid == uid ||
		    is_shared_folder(&file))
			return false;
		if (!S_ISLNK(file.st_mode))
			continue;
		if (readlink(part, target, sizeof(target) - 1) < 0)
			return false;
		memcpy(part + (target[0] == '/' ? 0 : name), target,
		       strlen(target) + 1);
		if (!is_protected(part, uid, depth + 1))
			return false;
	}
	return true;
}

static int open_listed(const char *path, const char *const *paths, size_t count,
		       uid_t uid)
{
	for (size_t i = 0; i < count; i++) {
		if (strcmp(path, paths[i]) != 0)
			continue;
		if (access(path, F_OK) != 0)
			return -1;
		if (is_protected(path, uid, 0))
			return open(path, O_RDONLY | O_NOCTTY | O_NONBLOCK);
	}
	errno = EACCES;
	return -1;
}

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

static void serve(int socket, const char *const *paths, size_t count, uid_t uid)
{
	char path[PATH_MAX + 1];
	ssize_t len;

	(void)prctl(PR_SET_NAME, "murderd-keys");
	/* These may be sent to all processes of the service. */
	(void)signal(SIGHUP, SIG_IGN);
	(void)signal(SIGINT, SIG_IGN);
	(void)signal(SIGTERM, SIG_IGN);
	while ((len = recv(socket, path, PATH_MAX, 0)) > 0) {
		int fd;

		path[len] = '\0';
		fd = open_listed(path, paths, count, uid);
		send_reply(socket, fd);
		if (fd >= 0)
			(void)close(fd);
	}
}

/* ---- the parent ---- */

static enum err cannot_start(struct buf *why)
{
	buf_printf(why, "cannot start the process that reads TLS keys: %s",
		   sys_text(errno));
	return ERR_IO;
}

enum err io_root_files_start(const char *const *paths, size_t count,
			     const struct io_user *user, struct buf *why)
{
	enum err err = ERR_NONE;
	int pair[2];
	pid_t pid;

	MUST(child.socket < 0);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
		return cannot_start(why);
	pid = fork();
	if (pid == 0) {
		MUST(dup2(pair[1], STDIN_FILENO) == STDIN_FILENO);
		closefrom(STDERR_FILENO + 1);
		serve(STDIN_FILENO, paths, count, user->uid);
		_exit(0); /* tidy: allow _exit: the end of the child */
	}
	if (pid < 0) {
		err = cannot_start(why);
		(void)close(pair[0]);
	} else {
		child.socket = pair[0];
	}
	(void)close(pair[1]);
	return err;
}

static int ask_child(const char *path)
{
	struct cmsghdr *control;
	struct reply reply;
	ssize_t len;
	int fd = -1;

	reply_init(&reply);
	MUST(pthread_mutex_lock(&child.lock) == 0);
	len = send(child.socket, path, strlen(path), MSG_NOSIGNAL);
	if (len > 0)
		len = TEMP_FAILURE_RETRY(
			recvmsg(child.socket, &reply.header, MSG_CMSG_CLOEXEC));
	MUST(pthread_mutex_unlock(&child.lock) == 0);
	control = len > 0 ? CMSG_FIRSTHDR(&reply.header) : NULL;
	if (control)
		memcpy(&fd, CMSG_DATA(control), sizeof(fd));
	errno = reply.errnum ? reply.errnum : EACCES;
	return fd;
}

int io_root_files_open(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd >= 0 || errno != EACCES || child.socket < 0)
		return fd;
	return ask_child(path);
}
