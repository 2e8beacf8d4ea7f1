/*
 * The address of an MUPDATE master (master_place.h).
 */
#include "server/core/outbound/master_place.h"

enum err master_place(const struct mupdate_url *url, struct io_place *place_r)
{
	*place_r = (struct io_place){ .port = url->port };
	if (url->host.len > IO_HOST_MAX)
		return ERR_SYNTAX;
	memcpy(place_r->host, url->host.data, url->host.len);
	return ERR_NONE;
}

enum err master_place_parse(struct slice text, struct io_place *place_r)
{
	struct arena arena = { 0 };
	struct mupdate_url url;
	enum err err = mupdate_url_read(text, &arena, &url);

	if (!err)
		err = master_place(&url, place_r);
	if (!err && (url.user.len > 0 || url.mailbox.len > 0))
		err = ERR_SYNTAX;
	arena_fini(&arena);
	return err;
}
