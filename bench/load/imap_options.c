/* The command line of imap_load. */
#include "imap_options.h"

#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common.h"

const char *const mode_names[] = { "idle",  "login",  "fetch", "append",
				   "store", "select", "lmtp",  "wake" };
#define N_MODES (sizeof mode_names / sizeof *mode_names)

struct options opt = {
	.host = "127.0.0.1",
	.user = "user%d",
	.pass = "pass",
	.mailbox = "INBOX",
	.set = "1:100",
	.label = "",
	.conns = 1,
	.first_user = 1,
	.ramp = 64,
	.warmup = 1,
	.pause_ms = 50,
	.timeout = 120,
	.seconds = 5,
	.size = 4096,
};

enum {
	O_TLS = 1,
	O_STARTTLS,
	O_PLAIN,
	O_RESUME,
	O_LITPLUS,
	O_DISTINCT
};
static const struct option longs[] = {
	{ "host", 1, 0, 'h' },
	{ "port", 1, 0, 'p' },
	{ "tls", 0, 0, O_TLS },
	{ "starttls", 0, 0, O_STARTTLS },
	{ "plain", 0, 0, O_PLAIN },
	{ "resume", 0, 0, O_RESUME },
	{ "user-pattern", 1, 0, 'u' },
	{ "domain", 1, 0, 'd' },
	{ "users", 1, 0, 'U' },
	{ "first-user", 1, 0, 'F' },
	{ "pass", 1, 0, 'P' },
	{ "mailbox", 1, 0, 'm' },
	{ "conns", 1, 0, 'n' },
	{ "ramp", 1, 0, 'r' },
	{ "seconds", 1, 0, 's' },
	{ "warmup", 1, 0, 'w' },
	{ "timeout", 1, 0, 't' },
	{ "size", 1, 0, 'b' },
	{ "count", 1, 0, 'c' },
	{ "litplus", 0, 0, O_LITPLUS },
	{ "distinct", 0, 0, O_DISTINCT },
	{ "set", 1, 0, 'S' },
	{ "pause-ms", 1, 0, 'W' },
	{ "on-up", 1, 0, 'x' },
	{ "label", 1, 0, 'l' },
	{ 0, 0, 0, 0 },
};

static void usage(void)
{
	fputs("usage: imap_load MODE --port P [options]\n"
	      "modes: idle login fetch append store select lmtp wake\n"
	      "  --port P,Q,...    connections take these ports in turn\n"
	      "  --host H          address or name (127.0.0.1)\n"
	      "  --plain | --tls | --starttls (--plain)\n"
	      "  --resume          offer the last TLS session\n"
	      "  --user-pattern U  %d is the user's number (user%d)\n"
	      "  --domain D        suffix of user names: @example.org\n"
	      "  --users N         users (one per connection)\n"
	      "  --first-user K    number of the first user (1)\n"
	      "  --pass P          password (pass)\n"
	      "  --mailbox M       mailbox (INBOX)\n"
	      "  --conns N         connections (1)\n"
	      "  --ramp N          connections opened at once (64)\n"
	      "  --seconds S       length of the measured part (5)\n"
	      "  --warmup S        run this long before measuring (1)\n"
	      "  --count K         stop after K operations on each\n"
	      "                    connection, to fill mailboxes\n"
	      "  --timeout S       limit for connecting (120)\n"
	      "  --size B          bytes in a message (4096)\n"
	      "  --litplus         APPEND with LITERAL+\n"
	      "  --distinct        each message has a text of its own\n"
	      "  --set UIDS        fetch: which messages (1:100)\n"
	      "  --pause-ms MS     wake: pause between rounds (50)\n"
	      "  --on-up CMD       shell command to run once every\n"
	      "                    connection is up\n"
	      "  --label TEXT      copied to the output\n"
	      "wake: connection 0 appends and the others IDLE.\n",
	      stderr);
	exit(2);
}

static void set_number(int o)
{
	switch (o) {
	case 'U':
		opt.users = (int)parse_integer("--users", optarg, 0, INT_MAX);
		break;
	case 'F':
		opt.first_user =
			(int)parse_integer("--first-user", optarg, 0, INT_MAX);
		break;
	case 'n':
		opt.conns = (int)parse_integer("--conns", optarg, 1, INT_MAX);
		break;
	case 'r':
		opt.ramp = (int)parse_integer("--ramp", optarg, 1, INT_MAX);
		break;
	case 's':
		opt.seconds = parse_seconds("--seconds", optarg);
		break;
	case 'w':
		opt.warmup = parse_seconds("--warmup", optarg);
		break;
	case 't':
		opt.timeout =
			(int)parse_integer("--timeout", optarg, 0, INT_MAX);
		break;
	case 'c':
		opt.count =
			(size_t)parse_integer("--count", optarg, 0, INT_MAX);
		break;
	case 'b':
		opt.size = (size_t)parse_integer("--size", optarg, 0, INT_MAX);
		break;
	case 'W':
		opt.pause_ms =
			(int)parse_integer("--pause-ms", optarg, 0, INT_MAX);
		break;
	default:
		usage();
	}
}

static void set_option(int o)
{
	switch (o) {
	case O_TLS:
		opt.security = S_TLS;
		break;
	case O_STARTTLS:
		opt.security = S_STARTTLS;
		break;
	case O_PLAIN:
		opt.security = S_PLAIN;
		break;
	case O_RESUME:
		opt.resume = true;
		break;
	case O_LITPLUS:
		opt.litplus = true;
		break;
	case O_DISTINCT:
		opt.distinct = true;
		break;
	case 'h':
		opt.host = optarg;
		break;
	case 'p':
		opt.port = optarg;
		break;
	case 'u':
		opt.user = optarg;
		break;
	case 'd':
		opt.domain = optarg;
		break;
	case 'P':
		opt.pass = optarg;
		break;
	case 'm':
		opt.mailbox = optarg;
		break;
	case 'S':
		opt.set = optarg;
		break;
	case 'x':
		opt.on_up = optarg;
		break;
	case 'l':
		opt.label = optarg;
		break;
	default:
		set_number(o);
	}
}

void parse_args(int argc, char **argv)
{
	if (argc < 2) {
		usage();
	}
	size_t m = 0;
	while (m < N_MODES && strcmp(argv[1], mode_names[m]) != 0) {
		m++;
	}
	if (m == N_MODES) {
		usage();
	}
	opt.mode = (enum mode)m;
	optind = 2;
	for (int o; (o = getopt_long(argc, argv, "", longs, NULL)) != -1;) {
		set_option(o);
	}
	if (!opt.port || opt.conns < 1 || optind != argc) {
		usage();
	}
	if (opt.mode == M_WAKE && opt.conns < 2) {
		die("wake needs --conns 2 or more");
	}
	if (opt.count) {
		opt.warmup = 0;
		opt.seconds = 86400;
	}
	if (opt.users < 1) {
		opt.users = opt.mode == M_WAKE ? 1 : opt.conns;
	}
}
