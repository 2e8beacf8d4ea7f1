/*
 * `ctl_mboxlist` of Cyrus, by murderctl: scripts and cyrus.conf(5) run it when
 * a backend starts. What has no meaning here is refused by name, as somebody
 * might rely on it.
 */
#include <getopt.h>
#include <stdio.h>

#include "cmd/ctl.h"

struct choice {
	const char *config;
	int mode; /* 'd', 'u', 'm' or 'v'; 0: none yet */
	bool authoritative;
	bool warn;
	bool interactive;
	bool legacy; /* the list is text: that is seen without being told */
};

static bool refuse(const char *why)
{
	fprintf(stderr,
		"ctl_mboxlist: %s\n"
		"usage: ctl_mboxlist [-C murderd.conf] -m [-a] [-w] [-i]\n"
		"       ctl_mboxlist [-C murderd.conf] -d | -u [-L] | -v\n",
		why);
	return false;
}

static bool take_option(struct choice *choice, int option)
{
	switch (option) {
	case 'C':
		choice->config = optarg;
		return true;
	case 'a':
		choice->authoritative = true;
		return true;
	case 'w':
		choice->warn = true;
		return true;
	case 'i':
		choice->interactive = true;
		return true;
	case 'L':
		choice->legacy = true;
		return true;
	case 'v':
		/* With -m it tells more; that is always told here. */
		if (choice->mode == 'm')
			return true;
		break;
	case 'd':
	case 'u':
	case 'm':
		break;
	default:
		return refuse("unsupported option");
	}
	if (choice->mode && choice->mode != 'v')
		return refuse("give only one of -d, -u, -m and -v");
	choice->mode = option;
	return true;
}

static bool read_choice(struct choice *choice, int argc, char **argv)
{
	int option;

	opterr = 0;
	while ((option = getopt(argc, argv, "C:dumvawiL")) != -1)
		if (!take_option(choice, option))
			return false;
	if (optind < argc)
		return refuse("unexpected argument");
	if (!choice->mode)
		return refuse("give one of -d, -u, -m and -v");
	if (choice->mode != 'm' &&
	    (choice->authoritative || choice->warn || choice->interactive))
		return refuse("-a, -w and -i need -m");
	if (choice->mode != 'u' && choice->legacy)
		return refuse("-L needs -u");
	return true;
}

/* A name of a file that is too long is none. */
static void add(struct ctl_words *words, const char *word)
{
	char *text = words->texts[words->count];

	(void)snprintf(text, sizeof(words->texts[0]), "%s", word);
	words->words[words->count++] = text;
}

static void write_words(const struct choice *choice, struct ctl_words *words)
{
	if (choice->config) {
		add(words, "--config");
		add(words, choice->config);
	}
	if (choice->mode == 'v') {
		add(words, "verify");
	} else if (choice->mode == 'm') {
		add(words, "reconcile");
	} else {
		add(words, "mupdate");
		add(words, choice->mode == 'd' ? "export" : "import");
	}
	if (choice->mode == 'u')
		add(words, "-"); /* it reads standard input */
	if (choice->authoritative)
		add(words, "--authoritative");
	if (choice->warn)
		add(words, "--dry-run");
	if (choice->interactive)
		add(words, "--interactive");
}

bool ctl_mboxlist_words(int argc, char **argv, struct ctl_words *words_r)
{
	struct choice choice = { 0 };

	*words_r = (struct ctl_words){ .count = 0 };
	if (!read_choice(&choice, argc, argv))
		return false;
	add(words_r, argv[0]);
	write_words(&choice, words_r);
	optind = 1;
	opterr = 1;
	return true;
}
