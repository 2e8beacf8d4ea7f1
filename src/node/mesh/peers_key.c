/*
 * The node's own key: made once, read at each start, changed when asked for.
 *
 * Key and certificate are two files, and a change renames both, the certificate
 * first. So whichever process begins with a next key that has no certificate
 * beside it, finds a change cut in half, and ends it; a next certificate
 * without a key is one that was never whole, and is made anew.
 */
#include "node/mesh/peers.h"

#include "base/fault.h"
#include "io/disk.h"
#include "io/tls/tls.h"

struct pair {
	struct buf cert;
	struct buf key;
};

static struct pair pair_of(const char *data, const char *suffix)
{
	struct pair pair = { 0 };

	buf_printf(&pair.cert, "%s/cert%s.pem", data, suffix);
	buf_printf(&pair.key, "%s/key%s.pem", data, suffix);
	return pair;
}

static void pair_fini(struct pair *pair)
{
	buf_fini(&pair->cert);
	buf_fini(&pair->key);
}

static bool exists(struct buf *path)
{
	struct disk *disk = io_disk();
	int fd;

	if (disk->open(disk, buf_cstr(path), DISK_READ, &fd))
		return false;
	disk->close(disk, fd);
	return true;
}

/* The certificate first; the key may be the rest of an earlier call. */
static enum err pair_rename(struct pair *from, struct pair *to,
			    const char *data)
{
	struct disk *disk = io_disk();
	enum err err =
		disk->rename(disk, buf_cstr(&from->cert), buf_cstr(&to->cert));

	CRASH_POINT("key_half_renamed");
	if (!err || err == ERR_NOTFOUND)
		err = disk->rename(disk, buf_cstr(&from->key),
				   buf_cstr(&to->key));
	return err ? err : disk->sync_dir(disk, data);
}

static enum err pair_make(struct pair *pair, const char *name, struct buf *why)
{
	enum err err = io_tls_selfsigned(buf_cstr(&pair->cert),
					 buf_cstr(&pair->key), &name, 1);

	if (err)
		buf_printf(why, "%s: cannot create: %s", buf_cstr(&pair->cert),
			   err_text(err));
	return err;
}

/* ---- the key in use ---- */

static enum err end_change(const char *data, struct pair *next,
			   struct pair *pair)
{
	if (exists(&next->cert) || !exists(&next->key))
		return ERR_NONE;
	return pair_rename(next, pair, data);
}

enum err peers_make_key(const char *data, const char *name, struct buf *why,
			struct sha256 *hash_r)
{
	struct pair next = pair_of(data, ".next");
	struct pair pair = pair_of(data, "");
	enum err err = end_change(data, &next, &pair);

	if (!err)
		err = io_tls_key_hash(buf_cstr(&pair.cert), why, hash_r);
	if (err == ERR_NOTFOUND) {
		buf_clear(why);
		err = pair_make(&pair, name, why);
		if (!err)
			err = io_tls_key_hash(buf_cstr(&pair.cert), why,
					      hash_r);
	}
	pair_fini(&next);
	pair_fini(&pair);
	return err;
}

/* ---- the next one ---- */

enum err peers_next_key(const char *data, const char *name, struct buf *why,
			struct sha256 *hash_r)
{
	struct pair next = pair_of(data, ".next");
	struct pair made = pair_of(data, ".new");
	enum err err = ERR_NONE;

	if (!exists(&next.cert) || !exists(&next.key)) {
		err = pair_make(&made, name, why);
		if (!err)
			err = pair_rename(&made, &next, data);
	}
	if (!err)
		err = io_tls_key_hash(buf_cstr(&next.cert), why, hash_r);
	pair_fini(&next);
	pair_fini(&made);
	return err;
}

enum err peers_take_next_key(const char *data)
{
	struct pair next = pair_of(data, ".next");
	struct pair pair = pair_of(data, "");
	enum err err = pair_rename(&next, &pair, data);

	pair_fini(&next);
	pair_fini(&pair);
	return err;
}

enum err peers_renew_key(const char *data, const char *name, struct buf *why)
{
	struct pair next = pair_of(data, ".next");
	struct pair made = pair_of(data, ".new");
	enum err err = pair_make(&made, name, why);

	if (!err)
		err = pair_rename(&made, &next, data);
	if (!err)
		err = peers_take_next_key(data);
	if (err && why->len == 0)
		buf_printf(why, "%s: cannot replace key.pem: %s", data,
			   err_text(err));
	pair_fini(&next);
	pair_fini(&made);
	return err;
}
