/*
 * From answers to settings (answers.h).
 */
#include "setup/answers.h"

#include "setup/conf.h"

#define LOOPBACK "127.0.0.1"
#define CLUSTER_PORT "2005"
#define LMTP_PORT "24"
#define AUTH_PORT "12345"
#define SOCKETMAP_PORT "12346"

bool answers_have_cluster(const struct answers *answers)
{
	return strcmp(answers->cluster, "none") != 0;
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
	set_if_given(draft, "tls.certificate", answers->certificate);
	set_if_given(draft, "tls.key", answers->key);
}

static void draft_mta(const struct answers *answers, struct draft *draft)
{
	static const char *const services[][2] = {
		{ "listen.lmtp", LMTP_PORT },
		{ "listen.auth", AUTH_PORT },
		{ "listen.socketmap", SOCKETMAP_PORT },
	};

	for (size_t i = 0; i < ARRAY_LEN(services); i++) {
		draft_add_address(draft, services[i][0], SLICE_LIT(LOOPBACK),
				  services[i][1], "");
		if (answers->mtas[0])
			draft_add_address(draft, services[i][0],
					  slice_str(answers->private_address),
					  services[i][1], "");
	}
	draft_comment(draft, "listen.lmtp",
		      "The MTA. LMTP asks for no login: let only your MTAs "
		      "reach it.");
	if (answers->mtas[0]) {
		draft_add(draft, "mta.trusted_networks", SLICE_LIT(LOOPBACK));
		draft_add_words(draft, "mta.trusted_networks",
				slice_str(answers->mtas));
	}
	draft_add(draft, "listen.monitor", SLICE_LIT(LOOPBACK ":8080"));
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

void answers_draft(const struct answers *answers, struct draft *draft)
{
	set_if_given(draft, "hostname", answers->hostname);
	set_if_given(draft, "user", answers->user);
	set_if_given(draft, "data", answers->data);
	draft_clients(answers, draft);
	draft_mta(answers, draft);
	if (answers_have_cluster(answers))
		draft_cluster(answers, draft);
	draft_users(answers, draft);
}
