/*
 * From answers to settings (answers.h).
 */
#include "setup/answers.h"

#include "setup/conf.h"

#define LOOPBACK "127.0.0.1"
#define CLUSTER_PORT "2005"
#define POSTFIX_SOCKET(name) \
	"unix:" ANSWERS_POSTFIX_FOLDER "/" name " owner=postfix mode=0600"

bool answers_have_cluster(const struct answers *answers)
{
	return strcmp(answers->cluster, "none") != 0;
}

bool answers_are_for_witness(const struct answers *answers)
{
	return strcmp(answers->cluster, "witness") == 0;
}

static void set_if_given(struct draft *draft, const char *key, const char *text)
{
	if (text[0])
		draft_set(draft, key, slice_str(text));
}

static void draft_clients(const struct answers *answers, struct draft *draft)
{
	draft_add(draft, "listen.imap", SLICE_LIT("*:143"));
	draft_add(draft, "listen.imaps", SLICE_LIT("*:993"));
	draft_comment(draft, "listen.imap",
		      answers->certificate[0]
			      ? "Mail clients."
			      : "Mail clients. Until tls.certificate and "
				"tls.key are set, the certificate is\n"
				"# self-signed.");
	if (answers->pop3) {
		draft_add(draft, "listen.pop3", SLICE_LIT("*:110"));
		draft_add(draft, "listen.pop3s", SLICE_LIT("*:995"));
	}
	if (answers->sieve) {
		draft_add(draft, "listen.sieve", SLICE_LIT("*:4190"));
		/* SnappyMail would pick SCRAM, and fail. */
		draft_add_words(draft, "login.sieve_mechanisms",
				SLICE_LIT("PLAIN LOGIN OAUTHBEARER XOAUTH2"));
	}
	if (answers->dav)
		draft_add(draft, "listen.davs", SLICE_LIT("*:443"));
	set_if_given(draft, "tls.certificate", answers->certificate);
	set_if_given(draft, "tls.key", answers->key);
}

/* These are the addresses that docs/postfix.md expects. */
static const struct service {
	const char *key;
	const char *port;
	const char *options; /* at the private address */
	const char *socket;  /* for Postfix on this machine; or NULL */
} services[] = {
	{ "listen.lmtp", "24", "", POSTFIX_SOCKET("murder-lmtp") },
	{ "listen.auth", "12345", " tls", POSTFIX_SOCKET("murder-auth") },
	{ "listen.socketmap", "12346", " tls", POSTFIX_SOCKET("murder-map") },
	{ "listen.policy", "12340", " tls", POSTFIX_SOCKET("murder-policy") },
	{ "listen.monitor", "8080", "", NULL },
};

static void draft_mta(const struct answers *answers, struct draft *draft)
{
	struct slice address = slice_str(answers->private_address);

	if (answers->mtas[0]) {
		draft_add(draft, "mta.trusted_networks", SLICE_LIT(LOOPBACK));
		draft_add_words(draft, "mta.trusted_networks",
				slice_str(answers->mtas));
		draft_comment(draft, "mta.trusted_networks",
			      "Who may use listen.lmtp, listen.auth, "
			      "listen.socketmap and listen.policy.");
	}
	for (size_t i = 0; i < ARRAY_LEN(services); i++) {
		const struct service *service = &services[i];

		draft_add_address(draft, service->key, SLICE_LIT(LOOPBACK),
				  service->port, "");
		if (address.len > 0)
			draft_add_address(draft, service->key, address,
					  service->port, service->options);
		/* In a cluster, HAProxy makes these sockets. */
		if (service->socket && answers->has_postfix &&
		    !answers_have_cluster(answers))
			draft_add(draft, service->key,
				  slice_str(service->socket));
	}
	draft_comment(draft, "listen.lmtp",
		      "The MTA. On another machine, it must be in "
		      "mta.trusted_networks.");
	draft_comment(draft, "listen.monitor",
		      "The status page, metrics and health checks.");
}

static void draft_cluster(const struct answers *answers, struct draft *draft)
{
	const char *address = answers->cluster_address;
	const char *colon = strrchr(address, ':');
	bool has_port =
		colon && (address[0] == '[' ? colon[-1] == ']'
					    : colon == strchr(address, ':'));
	struct buf text = { 0 };

	draft_add_address(draft, "listen.cluster", SLICE_LIT("*"),
			  has_port ? colon + 1 : CLUSTER_PORT, "");
	draft_comment(draft, "listen.cluster", "The other nodes.");
	if (has_port)
		buf_add_str(&text, address);
	else if (colon && address[0] != '[')
		buf_printf(&text, "[%s]:" CLUSTER_PORT, address);
	else
		buf_printf(&text, "%s:" CLUSTER_PORT, address);
	draft_set(draft, "cluster_address", buf_slice(&text));
	buf_fini(&text);
}

static void draft_users(const struct answers *answers, struct draft *draft)
{
	static const char *const folders[][2] = {
		{ "default_folders.sent", "Sent" },
		{ "default_folders.drafts", "Drafts" },
		{ "default_folders.trash", "Trash" },
		{ "default_folders.junk", "Junk" },
		{ "default_folders.archive", "Archive" },
	};
	struct slice domains = slice_str(answers->domains);
	struct slice first = conf_next_word(&domains);

	for (size_t i = 0; i < ARRAY_LEN(folders); i++)
		draft_set(draft, folders[i][0], slice_str(folders[i][1]));
	draft_comment(draft, folders[0][0],
		      "Keep the settings from here on the same on all nodes.");
	if (first.len > 0)
		draft_set(draft, "default_domain", first);
	draft_add_words(draft, "lmtp.domains", slice_str(answers->domains));
	draft_add_words(draft, "ldap.servers", slice_str(answers->ldap));
	set_if_given(draft, "ldap.base", answers->ldap_base);
	set_if_given(draft, "pam.service", answers->pam);
}

static void draft_witness(const struct answers *answers, struct draft *draft)
{
	draft_add(draft, "listen.imap", SLICE_LIT(LOOPBACK ":143"));
	draft_comment(draft, "listen.imap",
		      "A witness serves no users. Without this line, murderd "
		      "would listen\n"
		      "# on the standard ports of all addresses.");
	draft_add(draft, "listen.monitor", SLICE_LIT(LOOPBACK ":8080"));
	draft_cluster(answers, draft);
}

void answers_draft(const struct answers *answers, struct draft *draft)
{
	set_if_given(draft, "hostname", answers->hostname);
	set_if_given(draft, "user", answers->user);
	set_if_given(draft, "data", answers->data);
	if (answers_are_for_witness(answers)) {
		draft_witness(answers, draft);
		return;
	}
	draft_clients(answers, draft);
	draft_mta(answers, draft);
	if (answers_have_cluster(answers))
		draft_cluster(answers, draft);
	draft_users(answers, draft);
}

/* Whether setup's value is only a default, which the old server's overrides. */
static bool yields(const struct answers *answers, struct slice key,
		   bool is_imported)
{
	if (slice_has_prefix(key, SLICE_LIT("default_folders.")) ||
	    conf_is_one_of(key,
			   "listen.imap listen.imaps login.sieve_mechanisms"))
		return true;
	if (answers->mtas[0] && conf_is_one_of(key, "listen.lmtp listen.auth"))
		return false;
	return is_imported && slice_has_prefix(key, SLICE_LIT("listen."));
}

void answers_merge(const struct answers *answers, struct draft *draft)
{
	struct draft own = { 0 };

	answers_draft(answers, &own);
	for (struct draft_setting *it = own.settings; it; it = it->next) {
		struct draft_setting *old = draft_find(draft, it->key);
		bool is_imported = old && !old->withdrawn;

		if (yields(answers, slice_str(it->key), is_imported))
			continue;
		if (is_imported &&
		    !slice_eq(buf_slice(&old->value), buf_slice(&it->value)))
			draft_step(draft,
				   "Check %s: it is %s, and the old server had "
				   "%s.",
				   it->key, buf_cstr(&it->value),
				   buf_cstr(&old->value));
		draft_copy(draft, it);
	}
	draft_fini(&own);
}
