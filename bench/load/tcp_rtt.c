/*
 * tcp_rtt: loopback TCP round trips between two processes; one JSON line.
 *
 * usage: tcp_rtt [BYTES]
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common.h"

static int cmp(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;
	return x < y ? -1 : x > y;
}

static void full(int fd, char *b, size_t n)
{
	for (size_t got = 0; got < n;) {
		ssize_t r = read(fd, b + got, n - got);
		if (r <= 0) {
			_exit(0);
		}
		got += (size_t)r;
	}
}

int main(int argc, char **argv)
{
	enum {
		ROUNDS = 50000
	};
	static double us[ROUNDS];
	static char buf[65536];
	size_t n = argc > 1 ? (size_t)parse_integer("BYTES", argv[1], 1,
						    sizeof buf)
			    : 64;
	int l = socket(AF_INET, SOCK_STREAM, 0), one = 1;
	struct sockaddr_in a = { .sin_family = AF_INET,
				 .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	socklen_t len = sizeof a;
	if (bind(l, (struct sockaddr *)&a, sizeof a) || listen(l, 1) ||
	    getsockname(l, (struct sockaddr *)&a, &len)) {
		return 2;
	}
	if (fork() == 0) {
		int s = accept(l, NULL, NULL);
		setsockopt(s, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
		for (;;) {
			full(s, buf, n);
			if (write(s, buf, n) != (ssize_t)n) {
				_exit(0);
			}
		}
	}
	int c = socket(AF_INET, SOCK_STREAM, 0);
	setsockopt(c, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
	if (connect(c, (struct sockaddr *)&a, sizeof a)) {
		return 2;
	}
	for (int i = 0; i < ROUNDS; i++) {
		uint64_t t = now_ns();
		if (write(c, buf, n) != (ssize_t)n) {
			return 2;
		}
		full(c, buf, n);
		us[i] = (double)(now_ns() - t) / 1e3;
	}
	qsort(us, ROUNDS, sizeof *us, cmp);
	printf("{\"bytes\":%zu,\"rtt_p50_us\":%.1f,\"rtt_p99_us\":%.1f}\n", n,
	       us[ROUNDS / 2], us[ROUNDS * 99 / 100]);
	return 0;
}
