/*
 * How clients of Dovecot and Cyrus log in: with which SASL mechanisms, and from
 * where without TLS.
 */
#include "base/text/printable.h"
#include "setup/convert_impl.h"

#define MECHANISMS                                                          \
	"PLAIN LOGIN SCRAM-SHA-256 SCRAM-SHA-256-PLUS OAUTHBEARER XOAUTH2 " \
	"GSSAPI"
#define LOOPBACK SLICE_LIT("127.0.0.1 ::1")

static const struct {
	const char *key;
	const char *dovecot; /* protocols */
	const char *cyrus;   /* settings, by the usual names of services */
} protocols[] = {
	{ "login.imap_mechanisms", "imap",
	  "imap_sasl_mech_list imaps_sasl_mech_list" },
	{ "login.pop3_mechanisms", "pop3",
	  "pop3_sasl_mech_list pop3s_sasl_mech_list" },
	{ "login.sieve_mechanisms", "sieve", "sieve_sasl_mech_list" },
	{ "login.auth_mechanisms", "smtp", "" },
};

/* `list` may be NULL. */
static void convert_mechanisms(struct conf_entry *list, struct draft *draft,
			       const char *key)
{
	struct slice rest = slice_str(MECHANISMS), word;
	struct buf missing = { 0 };

	if (!list)
		return;
	list->mapped = true;
	while ((word = conf_next_word(&rest)).len > 0)
		if (conf_is_one_of(word, list->value))
			draft_add(draft, key, word);
	rest = slice_str(list->value);
	while ((word = conf_next_word(&rest)).len > 0) {
		if (!conf_is_one_of(word, MECHANISMS)) {
			buf_add_str(&missing, missing.len ? ", " : "");
			printable_add(word, &missing);
		}
	}
	if (missing.len > 0)
		list->reason = arena_printf(
			&draft->arena,
			"clients that are set to use %s cannot log in",
			buf_cstr(&missing));
	buf_fini(&missing);
}

static void allow_plain(struct draft *draft)
{
	draft_set_bool(draft, "login.plain_without_tls", true);
	draft_step(draft, "Remove login.plain_without_tls, or name the clients "
			  "that need it in login.plain_networks: as before, "
			  "passwords are accepted without TLS.");
}

/* ---- Dovecot ---- */

static bool allows_plain(const struct conf_entry *section, const char *ssl)
{
	bool disabled = conf_is_true(
		conf_take(section, "disable_plaintext_auth", "yes"));
	bool allowed =
		conf_is_true(conf_take(section, "auth_allow_cleartext", ""));

	return strcmp(conf_take(section, "ssl", ssl), "required") != 0 &&
	       (allowed || !disabled);
}

/* Dovecot asks for no TLS from its own machine and from trusted networks. */
static void convert_dovecot_plain(const struct conf_entry *top,
				  struct draft *draft)
{
	static const char key[] = "login.plain_networks";
	const char *ssl = conf_take(top, "ssl", "");

	if (allows_plain(top, ssl)) {
		allow_plain(draft);
		return;
	}
	draft_add_words(draft, key, LOOPBACK);
	if (!convert_is_dovecot_24(top) || strcmp(ssl, "required") != 0)
		draft_add_words(draft, key,
				slice_str(conf_take(
					top, "login_trusted_networks", "")));
	CONF_FOREACH (entry, top) {
		if (conf_is_section(entry, "remote") &&
		    allows_plain(entry, ssl)) {
			entry->mapped = true;
			draft_add(draft, key, slice_str(entry->value));
		}
	}
}

void convert_dovecot_sasl(struct conf *conf, struct draft *draft)
{
	struct conf_entry *list = conf_find(&conf->top, "auth_mechanisms");

	convert_dovecot_plain(&conf->top, draft);
	convert_mechanisms(list, draft, "login.mechanisms");
	if (!list)
		draft_add(draft, "login.mechanisms", SLICE_LIT("PLAIN"));
	CONF_FOREACH (entry, &conf->top)
		for (size_t i = 0; i < ARRAY_LEN(protocols); i++)
			if (conf_is_section(entry, "protocol") &&
			    strcmp(entry->value, protocols[i].dovecot) == 0)
				convert_mechanisms(
					conf_find(entry, "auth_mechanisms"),
					draft, protocols[i].key);
}

/* ---- Cyrus ---- */

/* A service on the loopback may have `-p SSF`, or an allowplaintext of its own.
 */
static void convert_local_service(struct conf *conf,
				  const struct conf_entry *service,
				  struct draft *draft)
{
	const char *listen = conf_take(service, "listen", "");
	const char *colon = strrchr(listen, ':');
	const char *key;

	if (!colon ||
	    !conf_is_one_of(slice_of(listen, (size_t)(colon - listen)),
			    "localhost 127.0.0.1 [::1]"))
		return;
	key = arena_printf(&conf->arena, "%s_allowplaintext", service->value);
	if (conf_is_true(conf_take(&conf->top, key, "")) ||
	    strstr(conf_take(service, "cmd", ""), " -p"))
		draft_add_words(draft, "login.plain_networks", LOOPBACK);
}

/* In Cyrus, the commands LOGIN and USER work with any list. */
static void convert_cyrus_list(struct conf_entry *list, struct draft *draft,
			       const char *key)
{
	convert_mechanisms(list, draft, key);
	if (list && !conf_is_one_of(SLICE_LIT("LOGIN"), list->value))
		draft_add(draft, key, SLICE_LIT("PLAIN"));
}

void convert_cyrus_sasl(struct conf *conf, struct draft *draft)
{
	const struct conf_entry *top = &conf->top;

	if (conf_is_true(conf_take(top, "allowplaintext", "")))
		allow_plain(draft);
	CONF_FOREACH (section, top)
		if (conf_is_section(section, "SERVICES"))
			CONF_FOREACH (service, section)
				convert_local_service(conf, service, draft);
	convert_cyrus_list(conf_find(top, "sasl_mech_list"), draft,
			   "login.mechanisms");
	for (size_t i = 0; i < ARRAY_LEN(protocols); i++)
		convert_cyrus_list(conf_find(top, protocols[i].cyrus), draft,
				   protocols[i].key);
}
