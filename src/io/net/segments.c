/*
 * TCP's counts of segments (segments.h).
 */
#include "io/net/segments.h"

#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/socket.h>

struct io_segments io_segments_of(int fd)
{
	struct tcp_info info = { 0 };
	socklen_t len = sizeof(info);

	(void)getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &len);
	return (struct io_segments){ info.tcpi_data_segs_out,
				     info.tcpi_total_retrans };
}
