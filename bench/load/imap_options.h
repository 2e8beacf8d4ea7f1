/* The command line of imap_load. */
#ifndef BENCH_IMAP_OPTIONS_H
#define BENCH_IMAP_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum mode {
	M_IDLE,
	M_LOGIN,
	M_FETCH,
	M_APPEND,
	M_STORE,
	M_SELECT,
	M_LMTP,
	M_WAKE
};

enum security {
	S_PLAIN,
	S_TLS,
	S_STARTTLS
};

struct options {
	enum mode mode;
	enum security security;
	const char *host, *port, *user, *pass, *mailbox, *set, *label, *on_up,
		*domain;
	int conns, users, first_user, ramp, pause_ms, timeout;
	uint64_t count;
	double seconds, warmup;
	size_t size;
	bool resume, litplus, distinct;
};

extern const char *const mode_names[];
extern struct options opt;

/* Fills `opt`, or prints the usage and exits. */
void parse_args(int argc, char **argv);

#endif
