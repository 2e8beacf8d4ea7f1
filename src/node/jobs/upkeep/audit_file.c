/*
 * The file has a SHA-256, and then the fixed-size fields that it covers. One
 * more byte follows if `was_witness` is set.
 */
#include "node/jobs/upkeep/audit_file.h"

#include "base/pack.h"
#include "io/disk.h"
#include "node/core/node.h"
#include "node/core/small_file.h"

#define FILE_NAME "bodies.audit"
#define FILE_VERSION 1
#define FILE_MAX 128 /* bytes */

static void encode(const struct audit_file *file, struct buf *out)
{
	struct buf fields = { 0 };
	struct sha256 hash;

	pack_u8(&fields, FILE_VERSION);
	pack_u32(&fields, file->clean_start);
	pack_u64(&fields, file->fingerprint);
	pack_u32(&fields, file->scrub.place.group);
	pack_u64(&fields, file->scrub.place.mailbox);
	pack_u32(&fields, file->scrub.place.uid);
	pack_u64(&fields, file->scrub.checked);
	if (file->was_witness)
		pack_u8(&fields, 1);
	sha256(buf_slice(&fields), &hash);
	buf_add_slice(out, sha256_slice(&hash));
	buf_add_slice(out, buf_slice(&fields));
	buf_fini(&fields);
}

void audit_file_read(const struct node *node, struct audit_file *file_r)
{
	struct audit_file file = { 0 };
	struct buf stored = { 0 };
	struct buf expected = { 0 };

	*file_r = file;
	if (!small_file_read(io_disk(), node->settings->data, FILE_NAME,
			     FILE_MAX, &stored) &&
	    stored.len > SHA256_SIZE) {
		struct unpack in = unpack_of(
			slice_from(buf_slice(&stored), SHA256_SIZE + 1));

		file.clean_start = unpack_u32(&in);
		file.fingerprint = unpack_u64(&in);
		file.scrub.place.group = unpack_u32(&in);
		file.scrub.place.mailbox = unpack_u64(&in);
		file.scrub.place.uid = unpack_u32(&in);
		file.scrub.checked = unpack_u64(&in);
		file.was_witness = unpack_u8(&in) != 0;
		encode(&file, &expected);
		if (slice_eq(buf_slice(&stored), buf_slice(&expected)))
			*file_r = file;
	}
	buf_fini(&expected);
	buf_fini(&stored);
}

void audit_file_write(const struct node *node, const struct audit_file *file)
{
	struct buf bytes = { 0 };

	encode(file, &bytes);
	(void)!small_file_replace(io_disk(), node->settings->data, FILE_NAME,
				  buf_slice(&bytes));
	buf_fini(&bytes);
}
