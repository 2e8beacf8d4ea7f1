/*
 * The questions of `murderctl setup`: one row each (ctl_setup.h).
 */
#include "cmd/setup/ctl_setup.h"

#include <limits.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include "base/text/printable.h"
#include "io/net/network.h"
#include "setup/conf.h"

#define ANSWER_MAX 4096 /* bytes */

/* Says what is wrong with an answer, or NULL. */
typedef const char *answer_check(const char *answer);

struct question {
	enum ctl_option_id option;
	size_t offset;    /* in struct answers */
	const char *text; /* NULL: there is only the option */
	answer_check *check;
	bool shared; /* all nodes give the same answer */
};

static const char *check_cluster(const char *answer)
{
	return strcmp(answer, "none") == 0 || strcmp(answer, "first") == 0 ||
			       strcmp(answer, "join") == 0 ||
			       strcmp(answer, "witness") == 0
		       ? NULL
		       : "needs none, first, join or witness";
}

static const char *check_word(const char *answer)
{
	return answer[0] && !strpbrk(answer, " \t,")
		       ? NULL
		       : "needs one host name or address";
}

static const char *check_given(const char *answer)
{
	return answer[0] ? NULL : "is needed";
}

static const char *check_path(const char *answer)
{
	return !answer[0] || answer[0] == '/' ? NULL : "needs an absolute path";
}

static const char *check_key(const char *answer)
{
	return answer[0] ? check_path(answer) : "is needed";
}

static const char *check_networks(const char *answer)
{
	struct slice rest = slice_str(answer), word;
	struct io_network network;

	while ((word = conf_next_word(&rest)).len > 0)
		if (io_network_parse(word, &network))
			return "needs IP addresses or networks, such as "
			       "192.0.2.25 or 192.0.2.0/24";
	return NULL;
}

static const char *check_address(const char *answer)
{
	struct io_addr address;

	return io_addr_parse(slice_str(answer), &address)
		       ? NULL
		       : "needs an IP address of this machine";
}

#define AT(member) offsetof(struct answers, member)

static const struct question questions[] = {
	{ OPT_SETUP_CLUSTER, AT(cluster),
	  "Is this a single node (none), the first of a cluster (first), "
	  "one more (join), or a witness (witness)",
	  check_cluster, false },
	{ OPT_SETUP_HOSTNAME, AT(hostname), "Host name of this node",
	  check_word, false },
	{ OPT_SETUP_CLUSTER_ADDRESS, AT(cluster_address),
	  "Name or address at which the other nodes reach it", check_word,
	  false },
	{ OPT_SETUP_DOMAIN, AT(domains),
	  "Mail domains, the main one first (empty: any)", NULL, true },
	{ OPT_SETUP_CERTIFICATE, AT(certificate),
	  "File with the TLS certificate chain (empty: self-signed)",
	  check_path, false },
	{ OPT_SETUP_KEY, AT(key), "File with its key", check_key, false },
	{ OPT_SETUP_LDAP, AT(ldap),
	  "URLs of LDAP servers with the users (empty: no LDAP)", NULL, true },
	{ OPT_SETUP_LDAP_BASE, AT(ldap_base),
	  "Base of the users, such as ou=people,dc=example,dc=org", check_given,
	  true },
	{ OPT_SETUP_PAM, AT(pam), NULL, NULL, true },
	{ OPT_SETUP_MTA, AT(mtas),
	  "IP addresses of MTAs on other machines (empty: none)",
	  check_networks, true },
	{ OPT_SETUP_PRIVATE_ADDRESS, AT(private_address),
	  "Private IP address at which they reach this node", check_address,
	  false },
};

/* What an option is useless without, if that is missing; else NULL. */
static const char *lacks(enum ctl_option_id id, const struct answers *answers)
{
	if (id != OPT_SETUP_CLUSTER && id != OPT_SETUP_HOSTNAME &&
	    id != OPT_SETUP_CLUSTER_ADDRESS && answers_are_for_witness(answers))
		return "a node that serves clients, not --cluster witness";
	if (id == OPT_SETUP_CLUSTER_ADDRESS && !answers_have_cluster(answers))
		return "--cluster first or --cluster join";
	if (id == OPT_SETUP_KEY && !answers->certificate[0])
		return "--certificate";
	if (id == OPT_SETUP_LDAP_BASE && !answers->ldap[0])
		return "--ldap";
	if (id == OPT_SETUP_PRIVATE_ADDRESS && !answers->mtas[0])
		return "--mta";
	return NULL;
}

static enum ctl_status refuse(enum ctl_option_id id,
			      const struct answers *answers)
{
	return ctl_misuse("--%s needs %s", ctl_options[id].name,
			  lacks(id, answers));
}

static const char *default_answer(enum ctl_option_id id,
				  const struct answers *answers,
				  struct arena *arena)
{
	char name[HOST_NAME_MAX + 1] = "";

	if (id == OPT_SETUP_CLUSTER)
		return "none";
	if (id == OPT_SETUP_CLUSTER_ADDRESS)
		return answers->hostname;
	if (id == OPT_SETUP_HOSTNAME)
		(void)gethostname(name, sizeof(name) - 1);
	return arena_dup(arena, name, strlen(name));
}

/* False: the input has ended. */
static bool read_line(struct buf *line)
{
	int c;

	while ((c = getchar()) != EOF && c != '\n')
		if (line->len <= ANSWER_MAX)
			buf_add_octet(line, (uint8_t)c);
	return c != EOF;
}

static const char *fault_of(const struct question *question, const char *answer)
{
	size_t len = strlen(answer);

	if (len > ANSWER_MAX)
		return "is too long";
	if (printable_span(slice_str(answer)) < len)
		return "contains a control character, or is not UTF-8";
	return question->check ? question->check(answer) : NULL;
}

/* Until the answer is valid; NULL at the end of the input. */
static const char *ask(const struct question *question, const char *otherwise,
		       struct arena *arena)
{
	struct buf line = { 0 };
	const char *answer = NULL;

	while (!answer) {
		struct slice typed;
		const char *fault;

		fprintf(stderr, otherwise[0] ? "%s [%s]: " : "%s: %s",
			question->text, otherwise);
		buf_clear(&line);
		if (!read_line(&line))
			break;
		typed = slice_trim(buf_slice(&line));
		answer = typed.len ? arena_dup(arena, typed.data, typed.len)
				   : otherwise;
		fault = fault_of(question, answer);
		if (fault) {
			fprintf(stderr, "The answer %s.\n", fault);
			answer = NULL;
		}
	}
	buf_fini(&line);
	return answer;
}

static enum ctl_status answer(const struct question *question,
			      const char *given, bool asks, struct arena *arena,
			      struct answers *answers)
{
	const char **to = (void *)((char *)answers + question->offset);
	const char *option = ctl_options[question->option].name;
	const char *missing = lacks(question->option, answers);
	const char *fault;

	*to = "";
	if (missing && given)
		return refuse(question->option, answers);
	if (missing)
		return CTL_DONE;
	*to = given ? given : default_answer(question->option, answers, arena);
	if (!given && asks && question->text)
		*to = ask(question, *to, arena);
	if (!*to) {
		fputs("\nmurderctl: nothing was changed\n", stderr);
		return CTL_NOT_DONE;
	}
	fault = fault_of(question, *to);
	return fault ? ctl_misuse("--%s %s", option, fault) : CTL_DONE;
}

enum ctl_status ctl_setup_ask(const struct ctl_invocation *line, bool asks,
			      struct arena *arena, struct answers *answers_r)
{
	static const enum ctl_option_id others[] = {
		OPT_SETUP_IMPORT, OPT_SETUP_POP3, OPT_SETUP_SIEVE, OPT_SETUP_DAV
	};
	enum ctl_status status = CTL_DONE;

	for (size_t i = 0; i < ARRAY_LEN(questions) && status == CTL_DONE; i++)
		status = answer(&questions[i],
				line->options[questions[i].option], asks, arena,
				answers_r);
	for (size_t i = 0; i < ARRAY_LEN(others) && status == CTL_DONE; i++)
		if (line->options[others[i]] && lacks(others[i], answers_r))
			status = refuse(others[i], answers_r);
	return status;
}

bool ctl_setup_confirm(const char *question)
{
	struct buf line = { 0 };
	bool yes;

	fprintf(stderr, "%s? [y/N] ", question);
	yes = read_line(&line) &&
	      conf_is_one_of(slice_trim(buf_slice(&line)), "y yes");
	buf_fini(&line);
	return yes;
}

void ctl_setup_shared_options(const struct answers *answers, struct buf *out)
{
	for (size_t i = 0; i < ARRAY_LEN(questions); i++) {
		const char *const *value =
			(const void *)((const char *)answers +
				       questions[i].offset);

		if (!questions[i].shared || !(*value)[0])
			continue;
		buf_printf(out, " --%s ",
			   ctl_options[questions[i].option].name);
		draft_add_shell_quoted(slice_str(*value), out);
	}
	buf_printf(out, "%s%s%s", answers->pop3 ? " --pop3" : "",
		   answers->sieve ? " --sieve" : "",
		   answers->dav ? " --dav" : "");
}
