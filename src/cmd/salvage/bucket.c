/*
 * Placed bodies for a salvage (bucket.h). Objects are packed in the order in
 * which a salvage reads, so each request also fetches the records that follow.
 */
#include "cmd/salvage/bucket.h"

#include <inttypes.h>

#include "base/mem.h"
#include "backup/tell.h"
#include "cmd/config.h"
#include "cmd/ctl_command.h"
#include "io/key_file.h"
#include "node/objects/objects.h"
#include "store/objects/object_record.h"

#define WINDOW_BYTES ((uint64_t)1 << 20) /* of one request */

struct salvage_bucket {
	const char *config;
	struct s3 *s3; /* NULL until the first read */
	struct key_ring keys;
	struct body_codec *codec;
	bool failed; /* nothing more is requested */
	uint64_t lacking_key;

	/* The last range that was read. */
	struct object_id id;
	uint64_t offset;
	struct s3_result window;
};

struct salvage_bucket *salvage_bucket_new(const char *config)
{
	struct salvage_bucket *bucket = mem_zalloc(1, sizeof(*bucket));

	bucket->config = config;
	bucket->codec = body_codec_new();
	return bucket;
}

void salvage_bucket_free(struct salvage_bucket **bucketp)
{
	struct salvage_bucket *bucket = *bucketp;

	*bucketp = NULL;
	s3_result_fini(&bucket->window);
	s3_close(&bucket->s3);
	key_ring_fini(&bucket->keys);
	body_codec_free(&bucket->codec);
	mem_free(bucket);
}

static void give_up(struct salvage_bucket *bucket, const char *why)
{
	bucket->failed = true;
	(void)tell("cannot read old mail from the object store: %s", why);
}

static void connect_to_store(struct salvage_bucket *bucket)
{
	const char *path = bucket->config ? bucket->config : CTL_DEFAULT_CONFIG;
	struct settings settings;
	const struct settings_bucket *setting = &settings.objects.bucket;
	struct buf why = { 0 };

	settings_init(&settings);
	if (config_file_read(path, !bucket->config, &settings, &why)) {
		why.len -= slice_has_suffix(buf_slice(&why), SLICE_LIT("\n"));
	} else if (!setting->url) {
		buf_printf(&why,
			   "%s has no setting `objects`; name the node's "
			   "configuration file with --config",
			   path);
	} else if (key_file_read(&bucket->keys, CIPHER_OBJECTS,
				 setting->key_file, &why)) {
		bucket->s3 = s3_open(&(const struct s3_config){
			.name = "salvage",
			.url = setting->url,
			.credentials_file = setting->credentials_file,
			.ca_file = setting->ca_file,
			.parallel = 1,
		});
	}
	if (!bucket->s3)
		give_up(bucket, buf_cstr(&why));
	settings_fini(&settings);
	buf_fini(&why);
}

/* Reads up to WINDOW_BYTES from `offset` on, and not beyond `end`. */
static enum err fetch(struct salvage_bucket *bucket, const struct object_id *id,
		      uint64_t offset, uint64_t end)
{
	const struct object_name name = object_name_of(id);
	const struct s3_request request = {
		.method = S3_GET,
		.key = name.text,
		.offset = offset,
		.length = end - offset < WINDOW_BYTES ? end - offset
						      : WINDOW_BYTES,
	};
	enum err err;

	s3_result_fini(&bucket->window);
	err = s3_wait(bucket->s3, &request, &bucket->window);
	bucket->id = err ? (struct object_id){ 0 } : *id;
	bucket->offset = offset;
	if (!err || err == ERR_NOTFOUND || err == ERR_CORRUPT)
		return err;
	give_up(bucket, bucket->window.why);
	return ERR_UNAVAILABLE;
}

/* The next bytes of the record, from the object's byte `at` on. */
static enum err bytes_at(struct salvage_bucket *bucket,
			 const struct mailgroup_object *object,
			 const struct mailgroup_place *place, uint64_t at,
			 struct slice *bytes_r)
{
	const uint64_t end = place->offset + place->length;
	enum err err = ERR_NONE;

	if (at >= end || end > object->size)
		return ERR_CORRUPT;
	if (!object_id_eq(&bucket->id, &object->id) || at < bucket->offset ||
	    at - bucket->offset >= bucket->window.body.len)
		err = fetch(bucket, &object->id, at, object->size);
	/* An object that was cut short may still have this record. */
	if (err == ERR_CORRUPT)
		err = fetch(bucket, &object->id, at, end);
	if (err)
		return err == ERR_NOTFOUND ? ERR_CORRUPT : err;
	*bytes_r = slice_from(buf_slice(&bucket->window.body),
			      at - bucket->offset);
	return ERR_NONE;
}

static const struct cipher *find_key(struct salvage_bucket *bucket,
				     uint64_t key)
{
	const struct cipher *cipher = key_ring_find(&bucket->keys, key);

	if (cipher || key == bucket->lacking_key)
		return cipher;
	bucket->lacking_key = key;
	(void)tell("objects.key_file lacks the key %016" PRIx64, key);
	return NULL;
}

enum err salvage_bucket_read(struct salvage_bucket *bucket,
			     const struct mailgroup_object *object,
			     const struct mailgroup_place *place,
			     struct buf *out)
{
	const struct cipher *cipher;
	struct object_reader reader;
	enum object_read state;
	struct slice in = SLICE_NONE;
	uint64_t at = place->offset;
	enum err err = ERR_NONE;

	if (!bucket->s3 && !bucket->failed)
		connect_to_store(bucket);
	cipher = bucket->failed ? NULL : find_key(bucket, object->key);
	if (!cipher)
		return ERR_UNAVAILABLE;
	buf_clear(out);
	object_reader_init(&reader, cipher, &place->hash, place->length);
	do {
		struct object_frame frame;

		state = object_reader_feed(&reader, bucket->codec, &in, &frame);
		if (state == OBJECT_READ_MORE) {
			err = bytes_at(bucket, object, place, at, &in);
			at += in.len;
		} else if (state == OBJECT_READ_BAD) {
			err = ERR_CORRUPT;
		} else {
			buf_add_slice(out, frame.bytes);
		}
	} while (!err && state != OBJECT_READ_LAST);
	object_reader_fini(&reader);
	return err;
}
