/*
 * What the administrator must do on the old server and the MTA, with the lines
 * to copy. test/interop/migrations/cutover.py gives them to the real programs.
 */
#include <netdb.h>
#include <stdarg.h>

#include "cmd/cutover/cutover.h"
#include "io/net/addr.h"
#include "server/migration/migrate/migration_dial.h"

#define POSTFIX_QUEUE "/var/spool/postfix/"

static json_t *vformat(const char *fmt, va_list args) printf_like(1, 0);

static json_t *vformat(const char *fmt, va_list args)
{
	struct buf text = { 0 };
	json_t *value;

	buf_vprintf(&text, fmt, args);
	value = admin_string(buf_slice(&text));
	buf_fini(&text);
	return value;
}

void cutover_instruct(struct cutover *run, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	field_append(run->instructions,
		     FIELDS("text", vformat(fmt, args), "lines", json_array()));
	va_end(args);
}

void cutover_add_line(struct cutover *run, const char *fmt, ...)
{
	json_t *last = json_array_get(run->instructions,
				      json_array_size(run->instructions) - 1);
	va_list args;

	va_start(args, fmt);
	field_append(json_object_get(last, "lines"), vformat(fmt, args));
	va_end(args);
}

static void add_lines(struct cutover *run, const char *text)
{
	for (struct slice rest = slice_str(text); rest.len > 0;) {
		struct slice line = slice_cut(&rest, '\n');

		cutover_add_line(run, "%.*s", SLICE_FMT(line));
	}
}

const char *cutover_shell_word(struct cutover *run, struct slice word)
{
	struct buf quoted = { 0 };
	const char *text;

	while (word.len > 0) {
		bool has_quote = slice_find(word, '\'') < word.len;

		buf_add_slice(&quoted, slice_cut(&word, '\''));
		buf_add_str(&quoted, has_quote ? "'\\''" : "");
	}
	text = arena_printf(&run->arena, "'%s'", buf_cstr(&quoted));
	buf_fini(&quoted);
	return text;
}

/* ---- the old server ---- */

static const char dovecot_23[] =
	"protocols = $protocols lmtp\n"
	"passdb {\n"
	"  name = murder\n"
	"  driver = passwd-file\n"
	"  args = username_format=%n /etc/dovecot/masters\n"
	"  master = yes\n"
	"  result_success = continue\n"
	"}\n";

static const char dovecot_24[] = "protocols {\n"
				 "  lmtp = yes\n"
				 "}\n"
				 "passdb murder {\n"
				 "  driver = passwd-file\n"
				 "  passwd_file_path = /etc/dovecot/masters\n"
				 "  auth_username_format = %{user | username}\n"
				 "  master = yes\n"
				 "  result_success = continue\n"
				 "}\n";

/* PAM cannot look a user up without the password, and would refuse all. */
static void add_passdbs(struct cutover *run, bool is_24)
{
	bool has_pam = field_flag(cutover_settings(run), "pam");
	struct buf text = { 0 };

	buf_add_str(&text, is_24 ? dovecot_24 : dovecot_23);
	migration_dial_add_passdb(SLICE_LIT("murder"), is_24, &text);
	for (struct slice rest = buf_slice(&text); rest.len > 0;) {
		struct slice line = slice_cut(&rest, '\n');

		if (!has_pam ||
		    !slice_has_prefix(line, SLICE_LIT("  result_success")))
			cutover_add_line(run, "%.*s", SLICE_FMT(line));
	}
	buf_fini(&text);
}

/* Adds " ADDRESS" for each IP address of a node, unless `out` has it. */
static void add_addresses(const json_t *node, struct buf *out)
{
	const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
	char host[NI_MAXHOST + 1] = " ";
	struct addrinfo *list = NULL;
	struct io_place place;

	if (io_place_parse(slice_str(ctl_text(node, "address")), &place) ||
	    getaddrinfo(place.host, NULL, &hints, &list) != 0)
		return;
	for (const struct addrinfo *it = list; it; it = it->ai_next) {
		const char *known;

		if (getnameinfo(it->ai_addr, it->ai_addrlen, host + 1,
				NI_MAXHOST, NULL, 0, NI_NUMERICHOST) != 0)
			continue;
		known = strstr(buf_cstr(out), host);
		if (!known || known[strlen(host)] > ' ')
			buf_add_str(out, host);
	}
	freeaddrinfo(list);
}

static void add_trusted_networks(struct cutover *run, bool is_24)
{
	const json_t *nodes = json_object_get(run->state, "nodes");
	struct buf addresses = { 0 };
	const json_t *node;

	FIELD_EACH (nodes, node)
		if (!field_flag(node, "witness"))
			add_addresses(node, &addresses);
	if (addresses.len == 0) { /* a single node has no address */
		cutover_add_line(run, "# Add the address from which the node "
				      "connects: Dovecot logs it as rip.");
		buf_add_str(&addresses, " 127.0.0.1 ::1");
	}
	cutover_add_line(run, "login_trusted_networks =%s%s",
			 is_24 ? " $SET:login_trusted_networks"
			       : " $login_trusted_networks",
			 buf_cstr(&addresses));
	buf_fini(&addresses);
}

/* Beside the standard ports, so that a node may run on the same machine. */
static void add_listener(struct cutover *run, const char *service,
			 const char *option, unsigned port, struct buf *next)
{
	cutover_add_line(run, "service %s {", service);
	cutover_add_line(run, "  inet_listener murder-%s {", option);
	cutover_add_line(run, "    port = %u", port);
	add_lines(run, "  }\n}\n");
	buf_printf(next, "--%s HOST:%u ", option, port);
}

static void instruct_dovecot(struct cutover *run, bool is_24)
{
	const json_t *settings = cutover_settings(run);
	struct buf next = { 0 };

	cutover_instruct(run, "On Dovecot's machine, create the proxy user's "
			      "password:");
	add_lines(run,
		  "echo \"murder:{PLAIN}$(openssl rand -hex 16)\" | install "
		  "-m 640 -g dovecot /dev/stdin /etc/dovecot/masters");
	cutover_instruct(run,
			 "Add this to the end of the configuration of Dovecot "
			 "%s, and restart it. Let only the nodes reach these "
			 "ports: LMTP has no login.",
			 is_24 ? "2.4" : "2.3");
	add_passdbs(run, is_24);
	add_lines(run, is_24 ? "acl_user = %{user}\n"
			     : "plugin {\n  acl_user = %u\n}\n");
	add_trusted_networks(run, is_24);
	add_listener(run, "imap-login", "imap", 10143, &next);
	add_listener(run, "lmtp", "lmtp", 10124, &next);
	if (field_flag(settings, "pop3"))
		add_listener(run, "pop3-login", "pop3", 10110, &next);
	if (field_flag(settings, "sieve"))
		add_listener(run, "managesieve-login", "sieve", 14190, &next);
	cutover_instruct(run, "If Dovecot's user_query leaves out inactive "
			      "users, as iRedMail's does, also add the userdb "
			      "of \"Users with limits\" in docs/backends.md.");
	cutover_instruct(run,
			 "Of a replicated pair, use one server, and send all "
			 "clients and mail to it first. HOST must be a name in "
			 "its certificate; add --ca FILE if that is "
			 "self-signed.");
	run->next =
		arena_printf(&run->arena, "%s--user murder", buf_cstr(&next));
	buf_fini(&next);
}

void cutover_instruct_old_server(struct cutover *run)
{
	if (field_is(run->state, "old_server", "cyrus")) {
		cutover_instruct(
			run, "In imapd.conf, add a user murder to admins "
			     "and proxyservers, and let lmtpd listen on "
			     "TCP. For a Cyrus murder, follow \"From a "
			     "Cyrus Murder\" in docs/migration.md instead.");
		run->next = "--imap HOST:143 --lmtp HOST:24 --sieve HOST:4190 "
			    "--pop3 HOST:110 --user murder";
	} else {
		instruct_dovecot(
			run, field_is(run->state, "old_server", "dovecot-2.4"));
	}
	if (field_flag(run->state, "awaits_backend")) {
		cutover_instruct(run, "If no mail is to come from an old "
				      "server, run only:");
		add_lines(run, "murderctl cutover --no-old-server");
	}
}

/* ---- the MTA ---- */

/* This node's LMTP service as a transport of Postfix; TCP is preferred. */
static const char *lmtp_transport(struct cutover *run)
{
	const json_t *settings = cutover_settings(run);
	const json_t *addresses = json_object_get(settings, "lmtp");
	const char *transport = NULL;
	const json_t *address;
	struct io_place place;

	FIELD_EACH (addresses, address) {
		const char *text = json_string_value(address);

		if (strncmp(text, "unix:", strlen("unix:")) == 0) {
			text += strlen("unix:");
			if (!strncmp(text, POSTFIX_QUEUE,
				     strlen(POSTFIX_QUEUE)))
				text += strlen(POSTFIX_QUEUE);
			if (!transport)
				transport = arena_printf(&run->arena,
							 "lmtp:unix:%s", text);
		} else if (io_place_parse(slice_str(text), &place) ==
			   ERR_NONE) {
			bool is_any = !place.host[0] ||
				      !strcmp(place.host, "0.0.0.0") ||
				      !strcmp(place.host, "::");

			transport = arena_printf(
				&run->arena, "lmtp:inet:[%s]:%u",
				is_any ? ctl_text(settings, "hostname")
				       : place.host,
				place.port);
		}
	}
	return transport ? transport : "lmtp:inet:[NODE]:24";
}

/*
 * A table of domains comes after every entry for a whole address, so mailing
 * lists keep their transports. It would take a local domain past its aliases.
 * Without the service "dovecot", mail that is still routed there stays in the
 * queue.
 */
void cutover_instruct_postfix(struct cutover *run, json_t *domains)
{
	const char *transport = lmtp_transport(run);
	struct buf table = { 0 };

	cutover_instruct(run, "On each Postfix, deliver to the cluster. This "
			      "is the address of this node; for a load "
			      "balancer, see docs/postfix.md.");
	cutover_add_line(run, "postconf -e 'virtual_transport = %s'",
			 transport);
	cutover_instruct(run,
			 "If the users' domain is in `postconf "
			 "mydestination`, also run this. Aliases and "
			 ".forward files still apply. If lmtp.domains is "
			 "set here, first add all of mydestination to it.");
	add_lines(run, "postconf -e 'mailbox_transport = $virtual_transport'");
	FIELD_EACH_KEY (domains, it)
		buf_printf(&table, " %s=$virtual_transport",
			   json_object_iter_key(it));
	if (table.len > 0) {
		cutover_instruct(run, "If `postconf transport_maps` is not "
				      "empty, as with iRedMail, its tables "
				      "override that. Put the domains first. "
				      "Leave out those of mydestination, or "
				      "mail for their aliases bounces:");
		cutover_add_line(run,
				 "postconf -e 'transport_maps = inline:{%s } "
				 "'\"$(postconf -h transport_maps)\"",
				 buf_cstr(&table));
	}
	cutover_instruct(run, "If master.cf has a service that pipes mail to "
			      "dovecot-lda, remove it. Mail that a table still "
			      "sends there then waits in the queue:");
	add_lines(run, "postconf -MX dovecot/unix");
	cutover_instruct(run, "Apply the changes:");
	add_lines(run, "postfix reload");
	buf_fini(&table);
}

void cutover_instruct_clients(struct cutover *run)
{
	cutover_instruct(run,
			 "Point the mail clients' host name and the webmail at "
			 "the cluster, and wait until none connects to the old "
			 "server directly. It still serves them, through the "
			 "cluster. To see what would stop a user, run:");
	add_lines(run, "murderctl cutover --move --dry-run");
}
