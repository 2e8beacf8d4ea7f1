/*
 * sd_notify(3): one datagram to the socket named in the environment.
 */
#include "io/notify.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/log.h"
#include "io/sys.h"

static bool notify_address(struct sockaddr_un *addr_r, socklen_t *len_r)
{
	const char *path = getenv("NOTIFY_SOCKET");
	size_t len = path ? strlen(path) : 0;

	if (len == 0 || len >= sizeof(addr_r->sun_path))
		return false;
	*addr_r = (struct sockaddr_un){ .sun_family = AF_UNIX };
	memcpy(addr_r->sun_path, path, len);
	if (path[0] == '@') /* the abstract name space starts with a 0 */
		addr_r->sun_path[0] = '\0';
	*len_r = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len);
	return true;
}

void io_notify(const char *state)
{
	struct sockaddr_un addr;
	socklen_t addr_len;
	int fd;

	if (!notify_address(&addr, &addr_len))
		return;
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || sendto(fd, state, strlen(state), MSG_NOSIGNAL,
			     (const struct sockaddr *)&addr, addr_len) < 0)
		LOG_WARN("service manager: cannot send %s: %s", state,
			 sys_text(errno));
	if (fd >= 0)
		(void)close(fd);
}
