/*
 * The scripted old server (scripted.h). It sends all mailbox names, messages
 * and scripts as literals.
 */
#include "scripted.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/panic.h"
#include "base/text/base64.h"
#include "server/core/outbound/authzid_check.h"

#define CAPABILITIES "[CAPABILITY IMAP4rev1 AUTH=PLAIN SASL-IR NAMESPACE ACL]"
#define GARBAGE "\x01) \"{ ?\r\n"
#define ALL_RIGHTS "lrswipkxtea"
#define POLL_MS 2
#define READ_BYTES 4096

/* One command and its reply. */
struct exchange {
	struct scripted *server;
	struct scripted_client *client;
	struct slice tag;
	const char *command; /* without the tag */
	struct buf out;
	bool ends;
};

static bool is(const struct exchange *x, const char *start)
{
	return slice_has_prefix(slice_str(x->command), slice_str(start));
}

static bool is_reader(const struct exchange *x)
{
	return strcmp(x->client->user, SCRIPTED_READER) == 0;
}

/* False: it is the name with which a node tests the server. */
static bool take_plain(struct exchange *x, const char *base64)
{
	struct buf plain = { 0 };
	struct slice rest;
	struct slice user;

	MUST(base64_decode(slice_str(base64), &plain) == ERR_NONE);
	rest = buf_slice(&plain);
	user = slice_cut(&rest, 0);
	if (user.len == 0)
		user = slice_cut(&rest, 0);
	(void)snprintf(x->client->user, sizeof(x->client->user), "%.*s",
		       SLICE_FMT(user));
	buf_fini(&plain);
	return strcmp(x->client->user, AUTHZID_STRANGER) != 0;
}

/* ---- IMAP ---- */

/* The folder as this user sees it, or NULL. */
static const struct scripted_folder *shown(const struct exchange *x, unsigned n,
					   char name[SCRIPTED_NAME_MAX])
{
	static const struct scripted_folder empty = { .name = "INBOX",
						      .uidvalidity = 9,
						      .uidnext = 1 };
	const struct scripted_folder *folder = &x->server->folders[n];

	if (is_reader(x) && n == 0)
		folder = &empty;
	if (is_reader(x) && n > 0)
		(void)snprintf(name, SCRIPTED_NAME_MAX, "Other Users/%s/%s",
			       x->server->owner, folder->name);
	else
		(void)snprintf(name, SCRIPTED_NAME_MAX, "%s", folder->name);
	return folder;
}

static void list(struct exchange *x)
{
	char name[SCRIPTED_NAME_MAX];

	for (unsigned n = 0; n < SCRIPTED_FOLDERS; n++) {
		(void)shown(x, n, name);
		if (!strstr(x->command, "Other") || strstr(name, "Other"))
			buf_printf(&x->out, "* %.4s () \"/\" {%zu}\r\n%s\r\n",
				   x->command, strlen(name), name);
	}
}

static bool has_seen(const struct exchange *x,
		     const struct scripted_message *message)
{
	return message->seen != is_reader(x);
}

static void status(struct exchange *x, const struct scripted_folder *folder,
		   const char *name)
{
	unsigned unseen = 0;

	for (unsigned i = 0; i < folder->count; i++)
		unseen += !has_seen(x, &folder->messages[i]);
	buf_printf(&x->out,
		   "* STATUS {%zu}\r\n%s (MESSAGES %u UIDNEXT %u "
		   "UIDVALIDITY %u UNSEEN %u)\r\n",
		   strlen(name), name, folder->count, folder->uidnext,
		   folder->uidvalidity, unseen);
}

/* False: the command names no folder. */
static bool answer_for_folder(struct exchange *x)
{
	struct slice rest = slice_str(strchr(x->command, ' ') + 1);
	const struct scripted_folder *folder = NULL;
	char name[SCRIPTED_NAME_MAX];
	struct slice wanted = slice_cut(&rest, '"');

	wanted = wanted.len > 0 ? slice_cut(&wanted, ' ')
				: slice_cut(&rest, '"');
	for (unsigned n = 0; n < SCRIPTED_FOLDERS && !folder; n++) {
		folder = shown(x, n, name);
		if (!slice_eq(wanted, slice_str(name)))
			folder = NULL;
	}
	if (is(x, "EXAMINE"))
		x->client->selected = folder;
	if (!folder)
		return false;
	if (is(x, "STATUS"))
		status(x, folder, name);
	else if (is(x, "GETACL"))
		buf_printf(&x->out, "* ACL \"%s\" %s " ALL_RIGHTS "%s\r\n",
			   name, x->client->user,
			   folder == &x->server->folders[1]
				   ? " " SCRIPTED_READER " lrs"
				   : "");
	else if (is(x, "MYRIGHTS"))
		buf_printf(&x->out, "* MYRIGHTS \"%s\" %s\r\n", name,
			   strstr(name, "Other") ? "lrs" : ALL_RIGHTS);
	else
		buf_printf(&x->out,
			   "* %u EXISTS\r\n* OK [UIDVALIDITY %u] .\r\n"
			   "* OK [UIDNEXT %u] .\r\n",
			   folder->count, folder->uidvalidity, folder->uidnext);
	return true;
}

/* Whether a set such as "1:2,5:*" has the UID. */
static bool set_has(struct slice set, uint32_t uid)
{
	while (set.len > 0) {
		struct slice last = slice_cut(&set, ',');
		struct slice first = slice_cut(&last, ':');
		uint64_t from = 0;
		uint64_t to = UINT32_MAX;

		MUST(slice_to_u64(first, UINT32_MAX, &from));
		if (!slice_eq(last, SLICE_LIT("*")))
			MUST(slice_to_u64(last.len > 0 ? last : first,
					  UINT32_MAX, &to));
		if (from <= uid && uid <= to)
			return true;
	}
	return false;
}

static void fetch(struct exchange *x, const struct scripted_folder *folder)
{
	struct slice rest = slice_str(x->command + strlen("UID FETCH "));
	struct slice set = slice_cut(&rest, ' ');

	for (unsigned i = 0; i < folder->count; i++) {
		const struct scripted_message *message = &folder->messages[i];
		size_t size = strlen(message->text);

		if (!set_has(set, message->uid))
			continue;
		buf_printf(&x->out,
			   "* %u FETCH (UID %u FLAGS (%s) RFC822.SIZE %zu "
			   "INTERNALDATE \"01-Feb-2020 10:00:00 +0000\"",
			   i + 1, message->uid,
			   has_seen(x, message) ? "\\Seen" : "", size);
		if (strstr(x->command, "BODY.PEEK[]"))
			buf_printf(&x->out, " BODY[] {%zu}\r\n%s", size,
				   message->text);
		buf_add_str(&x->out, ")\r\n");
	}
}

static void search_seen(struct exchange *x,
			const struct scripted_folder *folder)
{
	buf_add_str(&x->out, "* SEARCH");
	for (unsigned i = 0; i < folder->count; i++)
		if (has_seen(x, &folder->messages[i]))
			buf_printf(&x->out, " %u", folder->messages[i].uid);
	buf_add_str(&x->out, "\r\n");
}

static void answer_imap(struct exchange *x)
{
	const struct scripted_folder *selected = x->client->selected;
	const char *result = "OK done";

	if (is(x, "AUTHENTICATE PLAIN "))
		result = take_plain(x, strrchr(x->command, ' ') + 1)
				 ? "OK " CAPABILITIES " welcome"
				 : "NO [AUTHORIZATIONFAILED] no such user";
	else if (is(x, "NAMESPACE"))
		buf_add_str(&x->out, "* NAMESPACE ((\"\" \"/\")) "
				     "((\"Other Users/\" \"/\")) NIL\r\n");
	else if (is(x, "LIST") || is(x, "LSUB"))
		list(x);
	else if (is(x, "STATUS") || is(x, "GETACL") || is(x, "MYRIGHTS") ||
		 is(x, "EXAMINE"))
		result = answer_for_folder(x) ? result : "NO [NONEXISTENT] no";
	else if (is(x, "UID FETCH") && selected)
		fetch(x, selected);
	else if (is(x, "UID SEARCH") && selected)
		search_seen(x, selected);
	else if (is(x, "CLOSE"))
		x->client->selected = NULL;
	else if (!is(x, "LOGOUT") && !is(x, "NOOP"))
		PANIC("the old server got \"%s\"", x->command);
	buf_printf(&x->out, "%.*s %s\r\n", SLICE_FMT(x->tag), result);
}

/* ---- ManageSieve and POP3 ---- */

static void answer_sieve(struct exchange *x)
{
	const char *script = x->server->script;
	bool ok = true;

	if (x->client->authenticates)
		ok = take_plain(x, x->command);
	else if (is(x, "LISTSCRIPTS"))
		buf_add_str(&x->out, "\"main\" ACTIVE\r\n");
	else if (is(x, "GETSCRIPT"))
		buf_printf(&x->out, "{%zu}\r\n%s\r\n", strlen(script), script);
	buf_add_str(&x->out, ok ? "OK\r\n" : "NO \"no such user\"\r\n");
}

static void answer_pop3(struct exchange *x)
{
	const struct scripted_folder *inbox = &x->server->folders[0];

	if (x->client->authenticates && !take_plain(x, x->command))
		buf_add_str(&x->out, "-ERR [AUTH] no such user\r\n");
	else
		buf_add_str(&x->out, is(x, "AUTH") ? "+ \r\n" : "+OK\r\n");
	if (!is(x, "LIST") && !is(x, "UIDL"))
		return;
	for (unsigned i = 0; i < inbox->count; i++)
		buf_printf(&x->out, "%u %zu\r\n", i + 1,
			   is(x, "LIST") ? strlen(inbox->messages[i].text)
					 : inbox->messages[i].uid);
	buf_add_str(&x->out, ".\r\n");
}

/* ---- replies ---- */

static void refuse(struct exchange *x, enum reply reply)
{
	static const char *const texts[][SERVICES] = {
		[REPLY_NO] = { " NO never", "NO \"never\"", "-ERR never" },
		[REPLY_BAD] = { " BAD what", "BAD", "-BAD" },
		[REPLY_BUSY] = { " NO [UNAVAILABLE] later",
				 "NO (TRYLATER) \"later\"",
				 "-ERR [IN-USE] later" },
		[REPLY_BYE] = { "* BYE leaving", "BYE \"leaving\"",
				"-ERR leaving" },
	};

	x->ends = reply == REPLY_BYE;
	buf_printf(&x->out, "%.*s%s\r\n",
		   SLICE_FMT(x->ends ? SLICE_NONE : x->tag),
		   texts[reply][x->client->service]);
}

static void answer(struct exchange *x, enum reply reply)
{
	static void (*const normal[])(struct exchange *) = {
		answer_imap,
		answer_sieve,
		answer_pop3,
	};

	if (reply == REPLY_NO || reply == REPLY_BAD || reply == REPLY_BUSY ||
	    reply == REPLY_BYE) {
		refuse(x, reply);
		return;
	}
	if (reply != REPLY_HANG_UP && reply != REPLY_GARBAGE &&
	    reply != REPLY_NONE)
		normal[x->client->service](x);
	if (reply == REPLY_HALF)
		x->out.len /= 2;
	if (reply == REPLY_GARBAGE || reply == REPLY_TRAILING)
		buf_add_str(&x->out, GARBAGE);
	x->ends = reply != REPLY_NORMAL && reply != REPLY_TRAILING &&
		  reply != REPLY_NONE;
}

/* ---- connections ---- */

static void drop(struct scripted_client *client)
{
	MUST(close(client->fd) == 0);
	buf_fini(&client->in);
	*client = (struct scripted_client){ .fd = -1 };
}

/* The node may have hung up, which the next read shows. */
static void say(const struct scripted_client *client, struct slice text)
{
	if (text.len > 0)
		(void)send(client->fd, text.data, text.len, MSG_NOSIGNAL);
}

/* A goodbye may arrive at any time later, so the test is not asked about it. */
static void take_line(struct scripted *server, struct scripted_client *client,
		      const char *line)
{
	struct exchange x = { server, client, .command = line };
	struct slice rest = slice_str(line);

	if (client->service == SERVICE_IMAP) {
		x.tag = slice_cut(&rest, ' ');
		x.command = (const char *)rest.data;
	}
	if (client->service == SERVICE_SIEVE && is(&x, "AUTHENTICATE")) {
		client->authenticates = true;
		return;
	}
	if (is(&x, "LOGOUT") || is(&x, "QUIT"))
		answer(&x, REPLY_LAST);
	else
		answer(&x, server->decide(server, x.command));
	client->authenticates =
		client->service == SERVICE_POP3 && is(&x, "AUTH");
	say(client, buf_slice(&x.out));
	buf_fini(&x.out);
	if (x.ends)
		drop(client);
}

static void receive(struct scripted *server, struct scripted_client *client)
{
	ssize_t got = recv(client->fd, buf_reserve(&client->in, READ_BYTES),
			   READ_BYTES, 0);
	struct buf line = { 0 };
	size_t len;

	if (got <= 0) {
		drop(client);
		return;
	}
	client->in.len += (size_t)got;
	while ((len = slice_find(buf_slice(&client->in), '\n')) <
	       client->in.len) {
		buf_clear(&line);
		buf_add(&line, client->in.data, len - 1);
		buf_drop(&client->in, len + 1);
		take_line(server, client, buf_cstr(&line));
	}
	buf_fini(&line);
}

static void admit(struct scripted *server, enum service service)
{
	static const char *const greetings[] = {
		"* OK " CAPABILITIES " ready\r\n",
		"\"SASL\" \"PLAIN\"\r\nOK\r\n",
		"+OK ready\r\n",
	};
	struct scripted_client *client = server->clients;
	int on = 1;

	while (client->fd >= 0) {
		client++;
		MUST(client < server->clients + SCRIPTED_CLIENTS_MAX);
	}
	client->fd = accept(server->listeners[service], NULL, NULL);
	client->service = service;
	MUST(client->fd >= 0);
	(void)setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	say(client, slice_str(greetings[service]));
}

void scripted_serve(struct scripted *server)
{
	struct pollfd fds[SCRIPTED_CLIENTS_MAX + SERVICES];

	for (unsigned i = 0; i < ARRAY_LEN(fds); i++)
		fds[i] = (struct pollfd){
			.fd = i < SERVICES ? server->listeners[i]
					   : server->clients[i - SERVICES].fd,
			.events = POLLIN,
		};
	if (poll(fds, ARRAY_LEN(fds), POLL_MS) <= 0)
		return;
	for (unsigned i = 0; i < ARRAY_LEN(fds); i++) {
		if (fds[i].revents && i < SERVICES)
			admit(server, (enum service)i);
		else if (fds[i].revents)
			receive(server, &server->clients[i - SERVICES]);
	}
}

unsigned scripted_connections(const struct scripted *server)
{
	unsigned count = 0;

	for (unsigned i = 0; i < SCRIPTED_CLIENTS_MAX; i++)
		count += server->clients[i].fd >= 0;
	return count;
}

/* ---- life ---- */

void scripted_deliver(struct scripted_folder *folder, const char *text)
{
	MUST(folder->count < SCRIPTED_MESSAGES_MAX);
	folder->messages[folder->count++] =
		(struct scripted_message){ folder->uidnext++, false, text };
}

void scripted_reset(struct scripted *server)
{
	static const struct scripted_folder folders[] = {
		{ "INBOX",
		  100,
		  6,
		  { { 1, true, "Subject: one\r\n\r\nfirst\r\n" },
		    /* Its lines look like responses. */
		    { 2, false,
		      "Subject: two\r\n\r\n)\r\nM1 OK done\r\n* BYE {3}\r\n" },
		    { 5, true, "Subject: five\r\n\r\nthe last\r\n" } },
		  3 },
		{ "Sent",
		  200,
		  5,
		  { { 3, true, "Subject: three\r\n\r\nsent\r\n" },
		    { 4, false, "Subject: four\r\n\r\nsent too\r\n" } },
		  2 },
	};

	memcpy(server->folders, folders, sizeof(folders));
	server->script = SCRIPTED_SCRIPT;
}

void scripted_open(struct scripted *server)
{
	for (unsigned i = 0; i < SERVICES; i++) {
		struct sockaddr_in addr = {
			.sin_family = AF_INET,
			.sin_addr.s_addr = htonl(INADDR_LOOPBACK),
		};
		int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
		socklen_t len = sizeof(addr);

		MUST(fd >= 0);
		MUST(bind(fd, (struct sockaddr *)&addr, len) == 0);
		MUST(listen(fd, SCRIPTED_CLIENTS_MAX) == 0);
		MUST(getsockname(fd, (struct sockaddr *)&addr, &len) == 0);
		server->listeners[i] = fd;
		server->ports[i] = ntohs(addr.sin_port);
	}
	for (unsigned i = 0; i < SCRIPTED_CLIENTS_MAX; i++)
		server->clients[i].fd = -1;
	scripted_reset(server);
}

void scripted_close(struct scripted *server)
{
	for (unsigned i = 0; i < SERVICES; i++)
		MUST(close(server->listeners[i]) == 0);
	for (unsigned i = 0; i < SCRIPTED_CLIENTS_MAX; i++)
		if (server->clients[i].fd >= 0)
			drop(&server->clients[i]);
}
