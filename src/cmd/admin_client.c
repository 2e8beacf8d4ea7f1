/*
 * Lines of JSON over a Unix socket.
 */
#include "cmd/admin_client.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/digest.h"
#include "base/mem.h"
#include "base/panic.h"

#define READ_CHUNK 65536
#define RETRY_MS 20

enum err admin_client_open(struct admin_client *client, const char *path)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	*client = (struct admin_client){ .fd = -1 };
	if (strlen(path) >= sizeof(address.sun_path))
		return ERR_LIMIT;
	memcpy(address.sun_path, path, strlen(path) + 1);
	client->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (client->fd < 0)
		return ERR_IO;
	if (connect(client->fd, (const struct sockaddr *)&address,
		    sizeof(address)) == 0)
		return ERR_NONE;
	return errno == EACCES ? ERR_DENIED : ERR_UNAVAILABLE;
}

enum err admin_client_await(struct admin_client *client, const char *path,
			    unsigned wait_ms)
{
	enum err err = admin_client_open(client, path);

	for (unsigned waited_ms = 0;
	     err == ERR_UNAVAILABLE && waited_ms < wait_ms;
	     waited_ms += RETRY_MS) {
		admin_client_close(client);
		(void)poll(NULL, 0, RETRY_MS);
		err = admin_client_open(client, path);
	}
	return err;
}

void admin_client_close(struct admin_client *client)
{
	if (client->fd >= 0)
		close(client->fd);
	client->fd = -1;
	buf_fini(&client->in);
}

enum err admin_client_send(struct admin_client *client, struct slice octets)
{
	while (octets.len) {
		ssize_t sent =
			send(client->fd, octets.data, octets.len, MSG_NOSIGNAL);

		if (sent < 0 && errno == EINTR)
			continue;
		if (sent <= 0)
			return ERR_CLOSED;
		octets = slice_from(octets, (size_t)sent);
	}
	return ERR_NONE;
}

enum err admin_client_request(struct admin_client *client, const char *command,
			      json_t *args)
{
	json_t *request = json_pack("{s:i, s:s, s:o}", "v", 1, "cmd", command,
				    "args", args ? args : json_object());
	char *text = json_dumps(request, JSON_COMPACT);
	enum err err;

	MUST(text);
	err = admin_client_send(client, slice_str(text));
	if (!err)
		err = admin_client_send(client, SLICE_LIT("\n"));
	secret_wipe(text, strlen(text));
	free(text); /* tidy: allow free: jansson's memory */
	json_decref(request);
	return err;
}

bool admin_client_is_readable(const struct admin_client *client, int wait_ms)
{
	struct pollfd one = { .fd = client->fd, .events = POLLIN };

	return poll(&one, 1, wait_ms) > 0;
}

static enum err read_more(struct admin_client *client)
{
	struct buf raw = { 0 };
	struct buf *to = client->filter ? &raw : &client->in;
	enum err err = ERR_NONE;
	ssize_t got;

	do {
		got = read(client->fd, buf_reserve(to, READ_CHUNK), READ_CHUNK);
	} while (got < 0 && errno == EINTR);
	if (got <= 0)
		err = ERR_CLOSED;
	else
		to->len += (size_t)got;
	if (!err && client->filter)
		err = client->filter->take(client->filter, buf_slice(&raw),
					   &client->in);
	buf_fini(&raw);
	return err;
}

enum err admin_client_read(struct admin_client *client, bool wait,
			   json_t **line_r)
{
	size_t len = 0;

	while ((len += slice_find(slice_from(buf_slice(&client->in), len),
				  '\n')) == client->in.len) {
		enum err err;

		if (!wait && !admin_client_is_readable(client, 0))
			return ERR_END;
		err = read_more(client);
		if (err)
			return err;
	}
	*line_r = json_loadb((const char *)client->in.data, len,
			     JSON_REJECT_DUPLICATES, NULL);
	buf_drop(&client->in, len + 1);
	return json_is_object(*line_r) ? ERR_NONE : ERR_SYNTAX;
}

enum err admin_client_read_data(struct admin_client *client, size_t size,
				struct buf *out)
{
	while (size > 0) {
		struct slice part;

		if (client->in.len == 0 && read_more(client))
			return ERR_CLOSED;
		part = slice_first(buf_slice(&client->in), size);
		buf_add_slice(out, part);
		size -= part.len;
		buf_drop(&client->in, part.len);
	}
	return ERR_NONE;
}
