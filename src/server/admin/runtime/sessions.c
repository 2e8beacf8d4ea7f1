/*
 * Answers a question about this node's sessions with one page (sessions.h).
 */
#include "server/admin/runtime/sessions.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/pack.h"
#include "base/panic.h"
#include "cluster/directory/accounts/profile.h"
#include "node/core/admin_string.h"
#include "node/core/node.h"
#include "node/core/trust/trust.h"
#include "server/admin/runtime/survey.h"
#include "server/core/conn/dialog.h"
#include "server/accounts/login/client_login.h"
#include "server/accounts/login/login_route.h"

#define PAGE_FULL (PEER_NODE_MAX / 2) /* bytes; one session takes far fewer */
#define PAGES_MAX 256                 /* being filled; more are not answered */

struct page {
	struct task task;
	struct node *node;
	uint32_t from;
	uint64_t id;
	bool kick;
	uint64_t user_id;       /* 0: the user has no record */
	uint64_t unrecorded_id; /* 0: all users */
	uint32_t loop;
	uint64_t after;
	struct buf rows; /* JSON, separated by commas */
};

/* Rises along a loop's list of links. */
static uint64_t serial_of(const struct client *client)
{
	return strtoull(strrchr(client->id, '-') + 1, NULL, 16);
}

static bool is_wanted(const struct page *page, const struct server_link *link)
{
	const struct client *client = &link->client;
	struct slice name;
	uint64_t actor = client_login_actor(client, &name);

	if (!client->user_id || !link->stream)
		return false;
	return !page->unrecorded_id || client->user_id == page->unrecorded_id ||
	       client->user_id == page->user_id ||
	       (actor && actor == page->user_id);
}

static void set_text(json_t *row, const char *key, struct slice text)
{
	if (text.len > 0)
		json_object_set_new(row, key, admin_string(text));
}

static void set_host(json_t *row, const char *key, const struct io_addr *addr)
{
	char host[IO_ADDR_TEXT_MAX];

	if (addr->kind == IO_ADDR_NONE)
		return;
	io_addr_host(addr, host);
	set_text(row, key, slice_str(host));
}

static void add_row(struct page *page, const struct dialog *dialog)
{
	const struct client *client = &dialog->head.client;
	uint64_t age_ms = dialog_now_ms(dialog) - client->since_ms;
	struct io_tls_info tls;
	struct slice actor;
	json_t *row = json_pack(
		"{s:s,s:s,s:i,s:b,s:I,s:I,s:I,s:I}", "id", client->id,
		"protocol", client->protocol, "port", (int)client->addr.port,
		"tls",
		client->proxied.tls || io_stream_tls(dialog->head.stream, &tls),
		"seconds", (json_int_t)(age_ms / 1000), "commands",
		(json_int_t)client->commands, "bytes_in",
		(json_int_t)client->bytes_in, "bytes_out",
		(json_int_t)client->bytes_out);
	size_t len;

	if (client->login_protocol == PROTOCOL_ACCOUNT)
		set_text(row, "protocol", SLICE_LIT("account"));
	set_text(row, "user", buf_slice(&client->user));
	set_text(row, "client", slice_str(client->software));
	json_object_set_new(row, "since_ms",
			    json_integer((json_int_t)client->since_wall_ms));
	set_host(row, "ip", &client->addr);
	set_host(row, "via", &client->proxied.via);
	if (client_login_actor(client, &actor))
		set_text(row, "by", actor);
	if (dialog->core->backend)
		set_text(row, "backend",
			 dialog->core->backend(dialog->session));
	if (page->rows.len > 0)
		buf_add_octet(&page->rows, ',');
	len = json_dumpb(row, NULL, 0, JSON_COMPACT);
	page->rows.len += json_dumpb(row, (char *)buf_reserve(&page->rows, len),
				     len, JSON_COMPACT);
	json_decref(row);
}

static void send_page(struct task *task)
{
	struct page *page = container_of(task, struct page, task);
	struct node *node = page->node;
	struct buf answer = { 0 };

	pack_u64(&answer, page->id);
	pack_u8(&answer, page->loop < node->server->loop_count);
	pack_u32(&answer, page->loop);
	pack_u64(&answer, page->after);
	buf_printf(&answer, "[%s]", buf_cstr(&page->rows));
	node->server->sessions->pages--;
	admin_survey_answer(node, page->from, buf_slice(&answer));
	buf_fini(&answer);
	buf_fini(&page->rows);
	mem_free(page);
}

/* On the session loop. */
static void fill_page(struct task *task)
{
	struct page *page = container_of(task, struct page, task);
	struct server_loop *loop = page->node->server->loops[page->loop];

	LIST_FOREACH_SAFE (&loop->links, it) {
		struct server_link *link =
			LIST_ENTRY(it, struct server_link, link);
		struct dialog *dialog = container_of(link, struct dialog, head);

		if (!is_wanted(page, link) || dialog->closing ||
		    serial_of(&link->client) <= page->after)
			continue;
		page->after = serial_of(&link->client);
		add_row(page, dialog);
		if (page->kick)
			dialog_end(dialog, "disconnected by an administrator");
		if (page->rows.len >= PAGE_FULL)
			break;
	}
	if (page->rows.len < PAGE_FULL) {
		page->loop++;
		page->after = 0;
	}
	task_post(io_loop_executor(page->node->main), task, send_page);
}

void sessions_on_question(struct node *node, uint32_t from,
			  struct slice payload)
{
	struct server *server = node->server;
	struct unpack in = unpack_of(payload);
	struct page page = { .node = node, .from = from };
	struct page *posted;
	struct slice user;

	page.id = unpack_u64(&in);
	page.kick = unpack_u8(&in) != 0;
	page.user_id = unpack_u64(&in);
	user = unpack_bytes(&in, NAMES_USER_MAX);
	page.loop = unpack_u32(&in);
	page.after = unpack_u64(&in);
	if (!unpack_ok(&in) || page.loop >= server->loop_count ||
	    (page.kick && user.len == 0) ||
	    trust_of(node, from) == TRUST_WITNESS || node->stopping ||
	    server->sessions->pages >= PAGES_MAX)
		return;
	if (user.len > 0)
		page.unrecorded_id = login_unrecorded_id(node, user);
	posted = mem_alloc(sizeof(*posted));
	*posted = page;
	server->sessions->pages++;
	task_post(server->loops[page.loop]->executor, &posted->task, fill_page);
}

struct sessions *sessions_new(struct node *node unused_arg)
{
	struct sessions *sessions = mem_zalloc(1, sizeof(*sessions));

	list_init(&sessions->surveys);
	return sessions;
}

bool sessions_are_busy(const struct sessions *sessions)
{
	return sessions->pages > 0;
}

void sessions_free(struct sessions **sessionsp)
{
	MUST(list_empty(&(*sessionsp)->surveys));
	mem_free(*sessionsp);
	*sessionsp = NULL;
}
