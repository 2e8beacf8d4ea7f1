/*
 * Replies of LDAP and HTTP account sources: a user that is found has a valid
 * name, and a password counts only if the source has accepted it. The rows of
 * SQL go the same way as the fields of HTTP.
 *
 * The first line has a letter for each option of the question. For HTTP, a line
 * with the status and the body follow. For LDAP, each line is "dn=NAME",
 * "ATTRIBUTE=VALUE|VALUE", "ref=URL", or the end of a reply: "done=CODE" or
 * "bind=CODE". No connection is made.
 */
#include <ldap.h>
#include <openldap.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/log.h"
#include "base/panic.h"
#include "cluster/directory/mailboxes/name_rules.h"
#include "cmd/config.h"
#include "io/net/http_client.h"
#include "server/accounts/external/ldap_lookup.h"
#include "server/accounts/external/source.h"

#define INPUT_MAX 4096 /* the replies must fit into a socket's buffer */

#define SETTINGS(preset)                                                 \
	"data = \"/nonexistent\"; hostname = \"localhost\";"             \
	"http_lookup.user_url = \"https://source.invalid/%u\";"          \
	"ldap = { servers = \"ldap://source.invalid\"; base = \"dc=x\";" \
	"quota_attribute = \"quota\"; preset = \"" preset "\"; };"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The linker puts this in the place of io_http_wait. */
void reply_to_http(
	struct io_http *http, const struct io_http_request *request,
	struct io_http_response *response_r) __asm__("__wrap_io_http_wait");

static struct slice options;
static struct slice reply;
static bool has_accepted;

static bool has(char option)
{
	return slice_find(options, (uint8_t)option) < options.len;
}

static unsigned code_of(struct slice text)
{
	uint64_t code;

	return slice_to_u64(text, 999, &code) ? (unsigned)code : 0;
}

/* ---- HTTP ---- */

void reply_to_http(struct io_http *http unused_arg,
		   const struct io_http_request *request unused_arg,
		   struct io_http_response *response_r)
{
	struct slice body = reply;

	*response_r = (struct io_http_response){ .status = code_of(slice_cut(
							 &body, '\n')) };
	buf_add_slice(&response_r->body, body);
	has_accepted = response_r->status == 200 &&
		       strstr(buf_cstr(&response_r->body), "true");
}

static void ask_http(struct external_job *job)
{
	void *unused_client = job;

	(void)(has('p') ? &source_http_password : &source_http_user)
		->run(&unused_client,
		      job->settings->sources.http.user_urls.at[0], job);
}

/* ---- LDAP ---- */

#define PUT(ber, ...) MUST(ber_printf(ber, __VA_ARGS__) >= 0)
#define BYTES(slice) \
	((slice).len ? (const char *)(slice).data : ""), (ber_len_t)(slice).len

static void put_attribute(BerElement *ber, struct slice name,
			  struct slice values)
{
	PUT(ber, "{o[", BYTES(name));
	while (values.len > 0) {
		struct slice value = slice_cut(&values, '|');

		PUT(ber, "o", BYTES(value));
	}
	PUT(ber, "]}");
}

static void put_replies(BerElement *ber)
{
	bool in_entry = false;
	int id = 1;

	for (struct slice lines = reply; lines.len > 0;) {
		struct slice value = slice_cut(&lines, '\n');
		struct slice key = slice_cut(&value, '=');
		bool is_entry = slice_eq(key, SLICE_LIT("dn"));
		bool is_bind = slice_eq(key, SLICE_LIT("bind"));
		bool is_end = is_bind || slice_eq(key, SLICE_LIT("done"));

		if (!is_entry && !is_end && !slice_eq(key, SLICE_LIT("ref"))) {
			if (in_entry)
				put_attribute(ber, key, value);
			continue;
		}
		if (in_entry)
			PUT(ber, "}}}");
		in_entry = is_entry;
		if (is_entry)
			PUT(ber, "{it{o{", id, LDAP_RES_SEARCH_ENTRY,
			    BYTES(value));
		else if (is_end)
			PUT(ber, "{it{eso}}", id++,
			    is_bind ? LDAP_RES_BIND : LDAP_RES_SEARCH_RESULT,
			    (int)code_of(value), "", BYTES(value));
		else
			PUT(ber, "{it{o}}", id, LDAP_RES_SEARCH_REFERENCE,
			    BYTES(value));
		/* libldap takes either kind as the result of a bind. */
		has_accepted |= is_end && id > 2 && code_of(value) == 0;
	}
	if (in_entry)
		PUT(ber, "}}}");
}

static void ask_ldap(struct external_job *job)
{
	const char *url = job->settings->ldap.servers.at[0];
	struct ldap_link link = { .is_reader = true };
	BerElement *ber = ber_alloc_t(LBER_USE_DER);
	void *state = &link;
	struct berval bytes;
	int fds[2];

	put_replies(ber);
	MUST(ber_flatten2(ber, &bytes, 0) == 0);
	MUST(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0);
	MUST(write(fds[1], bytes.bv_val, bytes.bv_len) ==
	     (ssize_t)bytes.bv_len);
	MUST(shutdown(fds[1], SHUT_WR) == 0);
	MUST(ldap_init_fd(fds[0], LDAP_PROTO_IPC, NULL, &link.handle) == 0);
	MUST(ldap_set_option(link.handle, LDAP_OPT_PROTOCOL_VERSION,
			     &(int){ LDAP_VERSION3 }) == 0);
	MUST(ldap_set_option(link.handle, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) ==
	     0);
	(void)source_ldap.run(&state, url, job);
	ldap_link_close(&link);
	close(fds[1]);
	ber_free(ber, 1);
}

/* ---- the question ---- */

static void quiet(void *arg unused_arg, enum log_level level unused_arg,
		  const char *line unused_arg)
{
}

static const struct settings *chosen_settings(void)
{
	static struct settings both[2];
	struct settings *settings = &both[has('a')];
	const char *text =
		has('a') ? SETTINGS("active-directory") : SETTINGS("openldap");
	struct buf why = { 0 };

	if (settings->data)
		return settings;
	log_set_sink(quiet, NULL);
	settings_init(settings);
	if (config_string_read("fuzz", slice_str(text), settings, &why))
		PANIC("%s", buf_cstr(&why));
	settings_complete(settings);
	buf_fini(&why);
	return settings;
}

static struct external_question chosen_question(void)
{
	bool is_mail = has('m') && !has('p');

	return (struct external_question){
		.names = { { SLICE_LIT("jane"), EXTERNAL_NAME },
			   { SLICE_LIT("jane@example.org"),
			     EXTERNAL_ADDRESS } },
		.count = has('2') ? 2 : 1,
		.password = slice_str(has('p') ? "secret" : ""),
		.client = SLICE_LIT(""),
		.is_mail = is_mail,
		.wants_addresses = is_mail && has('w'),
		.wants_identity = !is_mail && has('w'),
		.enabled_at_s = has('e') ? 1800000000 : 0,
	};
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct external_job job = { .answer.err = ERR_NOTFOUND };
	struct buf why = { 0 };

	reply = slice_of(data, size < INPUT_MAX ? size : INPUT_MAX);
	options = slice_cut(&reply, '\n');
	has_accepted = false;
	job.settings = chosen_settings();
	job.question = chosen_question();
	job.explains = has('x');
	if (has('h'))
		ask_http(&job);
	else
		ask_ldap(&job);
	MUST(job.answer.err || !has('p') || has_accepted);
	MUST(job.answer.err != ERR_UNAVAILABLE || job.answer.why);
	for (size_t i = 0; i < job.answer.count; i++)
		MUST(!name_rules_user(job.answer.users[i].name, &why));
	arena_fini(&job.answer.arena);
	buf_fini(&job.steps);
	buf_fini(&why);
	return 0;
}
