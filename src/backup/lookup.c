/*
 * The file `lookup` (lookup.h). docs/design/backup.md has its format.
 */
#include "backup/lookup.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/text/base64.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/pack.h"
#include "backup/files.h"
#include "backup/tell.h"

#define MAGIC SLICE_LIT("MurderL1")
#define HEAD_SIZE 16
#define SLOT_SIZE 8
#define WRITE_BYTES (1u << 20)
#define PROBES_MAX 4096 /* far more than an intact table needs */

struct lookup {
	int fd;
	uint64_t slot_count;
};

/* ---- writing ---- */

/* Zeros for a file that is not named by a hash. */
static void add_pack(struct pack *pack, struct buf *out)
{
	struct slice name = slice_str(pack_name(pack));
	size_t start = out->len;

	if (!hex_decode(slice_cut(&name, '.'), out) &&
	    out->len == start + SHA256_SIZE)
		return;
	out->len = start;
	buf_add_slice(out, sha256_slice(&(struct sha256){ 0 }));
}

static bool write_content(struct blobs *blobs, int fd, const char *path)
{
	struct buf out = { 0 };
	bool good = true;

	buf_add_slice(&out, MAGIC);
	pack_u64(&out, blobs->slot_count);
	for (size_t i = 0; good && i < blobs->slot_count; i++) {
		pack_u64(&out, blobs->slots[i]);
		if (out.len < WRITE_BYTES)
			continue;
		good = file_write(fd, buf_slice(&out), path);
		buf_clear(&out);
	}
	for (uint32_t i = 0; i < blobs->pack_count; i++)
		add_pack(blobs->packs[i], &out);
	good = good && file_write(fd, buf_slice(&out), path);
	buf_fini(&out);
	return good;
}

static bool write_file(struct blobs *blobs, const char *partial,
		       const char *path)
{
	int fd = open(partial,
		      O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC,
		      0600);

	if (fd < 0)
		return tell_errno("create", partial);
	if (!write_content(blobs, fd, partial)) {
		close(fd);
		return false;
	}
	CRASH_POINT("backup_lookup_written");
	return file_commit(fd, partial, path);
}

void lookup_write(struct blobs *blobs, const char *path)
{
	struct buf partial = { 0 };

	buf_printf(&partial, "%s" FILE_PARTIAL, path);
	if (blobs->slots_used < TUNED(backup_lookup, LOOKUP_BLOBS_MIN))
		(void)unlink(path);
	else if (!write_file(blobs, buf_cstr(&partial), path))
		(void)tell("warning: %s was not updated; until the next "
			   "backup, restoring a user takes longer",
			   path);
	(void)unlink(buf_cstr(&partial));
	buf_fini(&partial);
}

/* ---- reading ---- */

/* 0 if it cannot be read. */
static uint64_t number_at(int fd, uint64_t offset)
{
	uint8_t bytes[sizeof(uint64_t)] = { 0 };
	struct unpack in = unpack_of(slice_of(bytes, sizeof(bytes)));

	return file_read_at(fd, offset, bytes, sizeof(bytes)) ? unpack_u64(&in)
							      : 0;
}

struct lookup *lookup_open(const char *path)
{
	struct unpack magic = unpack_of(MAGIC);
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct lookup *lookup;

	if (fd < 0)
		return NULL;
	lookup = mem_zalloc(1, sizeof(*lookup));
	lookup->fd = fd;
	lookup->slot_count = number_at(fd, MAGIC.len);
	if (number_at(fd, 0) != unpack_u64(&magic) || lookup->slot_count == 0 ||
	    lookup->slot_count > 1ull << SLOT_PLACE_BITS)
		lookup_close(&lookup);
	return lookup;
}

void lookup_close(struct lookup **lookupp)
{
	if (*lookupp)
		close((*lookupp)->fd);
	mem_free(*lookupp);
	*lookupp = NULL;
}

static void add_name(const struct lookup *lookup, uint64_t pack, json_t *names)
{
	struct buf name = { 0 };
	struct sha256 hash;

	if (!file_read_at(lookup->fd,
			  HEAD_SIZE + lookup->slot_count * SLOT_SIZE +
				  pack * SHA256_SIZE,
			  hash.octets, SHA256_SIZE))
		return;
	hex_encode(sha256_slice(&hash), &name);
	buf_add_str(&name, BLOBS_SUFFIX);
	json_array_append_new(names, json_string(buf_cstr(&name)));
	buf_fini(&name);
}

json_t *lookup_packs(const struct lookup *lookup, const struct sha256 *hash)
{
	uint64_t tag = slot_tag_of(hash);
	uint64_t home = slot_home(tag, lookup->slot_count);
	json_t *names = json_array();

	for (uint64_t n = 0; n < PROBES_MAX; n++) {
		uint64_t at = (home + n) % lookup->slot_count;
		uint64_t slot =
			number_at(lookup->fd, HEAD_SIZE + at * SLOT_SIZE);

		if (slot_pack(slot) == 0)
			break;
		if (slot >> SLOT_PLACE_BITS == tag)
			add_name(lookup, slot_pack(slot) - 1, names);
	}
	return names;
}
