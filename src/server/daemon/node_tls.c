/*
 * The certificates that a node presents to clients.
 */
#include "base/log.h"
#include "base/mem.h"
#include "io/disk.h"
#include "server/core/conn/server.h"
#include "server/daemon/node_serve.h"

static bool exists(const char *path)
{
	struct disk *disk = io_disk();
	int fd;

	if (disk->open(disk, path, DISK_READ, &fd))
		return false;
	disk->close(disk, fd);
	return true;
}

/* <data>/tls with a pair of our own: enough to start, not to be trusted. */
static enum err make_pair(struct node *node, struct buf *why)
{
	const struct settings *settings = node->settings;
	const char *names[] = { settings->hostname, "localhost", "127.0.0.1" };
	struct disk *disk = io_disk();
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/tls", settings->data);
	err = disk->mkdir(disk, buf_cstr(&path));
	if (err == ERR_EXISTS)
		err = ERR_NONE;
	if (!err)
		err = io_tls_selfsigned(settings->tls_certificate,
					settings->tls_key, names,
					ARRAY_LEN(names));
	if (err)
		buf_printf(why, "%s: cannot create a certificate: %s",
			   settings->tls_certificate, err_text(err));
	else
		LOG_INFO("created a self-signed certificate: %s",
			 settings->tls_certificate);
	buf_fini(&path);
	return err;
}

enum err node_tls_open(struct node *node, struct buf *why)
{
	const struct settings *settings = node->settings;
	struct io_tls_pair pairs[IO_TLS_PAIRS_MAX];
	struct io_tls_server_config config = {
		.pairs = pairs,
		.count = settings_tls_pairs(settings, pairs),
		.ask = IO_TLS_ASK_NOTHING,
	};
	enum err err = ERR_NONE;

	if (settings_has_own_certificate(settings) &&
	    !exists(settings->tls_certificate))
		err = make_pair(node, why);
	if (!err)
		err = io_tls_server_new(&config, why, &node->server->tls);
	if (err)
		return err;
	if (!settings->tls_client_ca) {
		node->server->mupdate_tls = io_tls_ref(node->server->tls);
		return ERR_NONE;
	}
	/* Only there: mail clients would ask their users for a certificate. */
	config.ask = IO_TLS_ASK_CERT;
	config.client_ca = settings->tls_client_ca;
	return io_tls_server_new(&config, why, &node->server->mupdate_tls);
}
