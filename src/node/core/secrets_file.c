/*
 * The file of secrets_file.h has the key's bytes and nothing else. Its digest
 * in the directory shows any damage.
 */
#include "node/core/secrets_file.h"

#include "io/disk.h"
#include "node/core/small_file.h"

static enum err explain(enum err err, const char *verb, const char *data,
			struct buf *why)
{
	if (err)
		buf_printf(why, "cannot %s %s/" SECRETS_FILE ": %s", verb, data,
			   err_text(err));
	return err;
}

enum err secrets_file_load(const char *data, struct sealer *sealer,
			   struct buf *why)
{
	struct buf key = { 0 };
	enum err err = small_file_read(io_disk(), data, SECRETS_FILE,
				       CIPHER_KEY_SIZE, &key);

	if (!err)
		sealer_set(sealer, buf_slice(&key));
	secret_fini(&key);
	if (err == ERR_NOTFOUND || err == ERR_CORRUPT)
		return ERR_NONE;
	return explain(err, "read", data, why);
}

enum err secrets_file_write(const char *data, struct slice key, struct buf *why)
{
	return explain(small_file_replace(io_disk(), data, SECRETS_FILE, key),
		       "write", data, why);
}

enum err secrets_file_delete(const char *data, struct buf *why)
{
	struct disk *disk = io_disk();
	struct buf path = { 0 };
	enum err err;

	buf_printf(&path, "%s/" SECRETS_FILE, data);
	err = disk->unlink(disk, buf_cstr(&path));
	if (!err)
		err = disk->sync_dir(disk, data);
	buf_fini(&path);
	return err == ERR_NOTFOUND ? ERR_NONE
				   : explain(err, "delete", data, why);
}
