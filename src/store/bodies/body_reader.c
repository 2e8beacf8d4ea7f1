/*
 * Reading bodies: by blocks with a checksum each.
 *
 * The happy path of a small body is one read: its octets and the sums behind
 * them. Of a large one, the blocks that are wanted and their sums.
 *
 * A compressed body is read by frames, which come from the cache if they can.
 *
 * Failures: a segment that is gone means that the body has moved since it was
 * located, so it is located again. A block that does not fit its sum is read
 * once more, since memory and buses flip bits too, then the body is forgotten.
 */
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "store/bodies/cold/body_batch.h"
#include "store/bodies/body_fallback.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_packed.h"
#include "store/bodies/body_stream.h"
#include "store/bodies/body_bulk.h"

/* Octets read at once: blocks and their sums, or a packed record. */
#define READ_MAX BODY_CHUNK
#define TAIL_MAX 4096 /* from the sums to the end of the hash, in one read */
#define SCRATCH_SIZE (READ_MAX + TAIL_MAX)
_Static_assert(READ_MAX / BODY_BLOCK * BODY_SUM_SIZE + SHA256_SIZE <= TAIL_MAX,
	       "the sums and the hash fit into the scratch buffer");

/* A body moves once in a sweep: more often is a bug. */
#define LOCATE_TRIES 8

/* Bytes of a table of frames that are kept: enough for a few frames. */
#define TABLE_KEPT 128

/* A range of a record's data that has passed its checksums. */
struct checked {
	uint64_t offset;
	struct slice bytes;
};

/* One body being read. */
struct reading {
	struct body_store *store;
	const struct sha256 *hash;
	uint64_t epoch; /* of the cache, before the body was located */
	struct body_place place;
	bool is_hinted; /* the index has not confirmed `place` */
	struct body_file *file;
	uint8_t *scratch;         /* SCRATCH_SIZE */
	struct body_codec *codec; /* NULL until it is needed */
	struct checked
		blocks; /* in `scratch`; a frame starts in the last one's */
	struct checked table; /* in `table_bytes` */
	uint8_t table_bytes[TABLE_KEPT];
};

static enum err reading_open(struct reading *reading, struct body_store *store,
			     const struct sha256 *hash, uint8_t *scratch)
{
	enum err err = ERR_NOTFOUND;

	*reading = (struct reading){
		.store = store,
		.hash = hash,
		.epoch = atomic_load(&store->cache_epoch),
		.scratch = scratch,
	};
	for (unsigned i = 0; i < LOCATE_TRIES && err == ERR_NOTFOUND; i++) {
		uint64_t cuts = atomic_load(&store->files.cuts);

		err = body_locate(store, hash, &reading->place);
		if (err != ERR_NONE)
			return err;
		if (reading->place.codec > BODY_CODEC_SPLIT)
			return ERR_VERSION;
		err = body_files_get(&store->files, reading->place.segment,
				     &reading->file);
		if (err == ERR_NONE &&
		    cuts != atomic_load(&store->files.cuts)) {
			body_files_put(&store->files, reading->file);
			err = i + 1 < LOCATE_TRIES ? ERR_NOTFOUND : ERR_BUSY;
		}
	}
	if (err != ERR_NOTFOUND)
		return err;
	/* The file is gone. The index keeps the body, in case it comes back. */
	body_gaps_add(store, hash, &reading->place);
	body_suspect(store, hash, &reading->place);
	return ERR_CORRUPT;
}

static bool reading_open_hinted(struct reading *reading,
				struct body_store *store,
				const struct sha256 *hash, uint8_t *scratch)
{
	*reading = (struct reading){
		.store = store,
		.hash = hash,
		.epoch = atomic_load(&store->cache_epoch),
		.is_hinted = true,
		.scratch = scratch,
	};
	if (!store->hints || !body_hints_get(store->hints, reading->epoch, hash,
					     &reading->place))
		return false;
	if (!body_files_get(&store->files, reading->place.segment,
			    &reading->file))
		return true;
	body_hints_drop(store->hints, hash);
	return false;
}

static enum err read_in_order(struct reading *reading, uint64_t offset,
			      size_t len)
{
	return body_files_read(&reading->store->files, reading->file, offset,
			       reading->scratch, len);
}

static void reading_close(struct reading *reading)
{
	body_files_put(&reading->store->files, reading->file);
	if (reading->codec)
		body_codecs_give(&reading->store->codecs, &reading->codec);
}

/*
 * Reads blocks, their sums and the hash in the trailer. The sums alone would
 * pass another body of the same size, as in a file copied from another node.
 */
static enum err blocks_get(struct reading *reading, uint64_t block,
			   uint64_t len, struct slice *octets_r,
			   struct slice *sums_r)
{
	struct disk *disk = reading->store->client_disk;
	const struct body_place *place = &reading->place;
	uint64_t octets_at = place->offset + BODY_HEADER_SIZE;
	uint64_t from = octets_at + block * BODY_BLOCK;
	uint64_t sums_at = octets_at + place->stored + block * BODY_SUM_SIZE;
	uint64_t sums_len = body_block_count(len) * BODY_SUM_SIZE;
	uint8_t *sums = reading->scratch + len;
	uint64_t hash_at = octets_at + place->stored +
			   body_block_count(place->stored) * BODY_SUM_SIZE +
			   BODY_TRAILER_HASH_AT;
	bool hash_is_near = hash_at + SHA256_SIZE - sums_at <= TAIL_MAX;
	uint64_t tail_len =
		hash_is_near ? hash_at + SHA256_SIZE - sums_at : sums_len;
	uint8_t *hash = sums + (hash_is_near ? hash_at - sums_at : sums_len);
	int fd = reading->file->fd;
	enum err err;

	if (from + len == octets_at + place->stored && block == 0) {
		err = read_in_order(reading, from, (size_t)(len + tail_len));
	} else {
		/* The table of frames is read out of turn. */
		err = from + len == octets_at + place->stored
			      ? disk->read(disk, fd, from, reading->scratch,
					   (size_t)len)
			      : read_in_order(reading, from, (size_t)len);
		if (err == ERR_NONE)
			err = disk->read(disk, fd, sums_at, sums,
					 (size_t)tail_len);
	}
	if (err == ERR_NONE && !hash_is_near)
		err = disk->read(disk, fd, hash_at, hash, SHA256_SIZE);
	if (err == ERR_NONE &&
	    !slice_eq(slice_of(hash, SHA256_SIZE), sha256_slice(reading->hash)))
		err = ERR_CORRUPT;
	*octets_r = slice_of(reading->scratch, (size_t)len);
	*sums_r = slice_of(sums, (size_t)sums_len);
	return err == ERR_END ? ERR_CORRUPT : err;
}

static enum err blocks_check(struct reading *reading, uint64_t block,
			     uint64_t len, struct slice *octets_r)
{
	struct slice sums;
	enum err err = ERR_CORRUPT;

	for (unsigned i = 0; i < 2 && err == ERR_CORRUPT; i++) {
		err = blocks_get(reading, block, len, octets_r, &sums);
		if (err == ERR_NONE && !MUTANT("M45") &&
		    !body_sums_match(*octets_r, sums))
			err = ERR_CORRUPT;
	}
	return err;
}

/* What it has from `offset` on. */
static struct slice checked_from(const struct checked *checked, uint64_t offset)
{
	if (offset < checked->offset ||
	    offset - checked->offset >= checked->bytes.len)
		return SLICE_NONE;
	return slice_from(checked->bytes, (size_t)(offset - checked->offset));
}

/* The whole blocks around [offset, offset + len), at most READ_MAX octets. */
static enum err reading_step(struct reading *reading, uint64_t offset,
			     size_t len, struct slice *octets_r)
{
	uint64_t stored = reading->place.stored;
	uint64_t block = offset / BODY_BLOCK;
	uint64_t first = block * BODY_BLOCK;
	uint64_t end =
		(offset + len + BODY_BLOCK - 1) / BODY_BLOCK * BODY_BLOCK;
	enum err err;

	*octets_r = slice_first(checked_from(&reading->blocks, offset), len);
	if (octets_r->len > 0)
		return ERR_NONE;
	reading->blocks.bytes = SLICE_NONE;
	if (end > first + READ_MAX)
		end = first + READ_MAX;
	if (end > stored)
		end = stored;
	err = blocks_check(reading, block, end - first, octets_r);
	if (err != ERR_NONE)
		return err;
	reading->blocks = (struct checked){ first, *octets_r };
	*octets_r = slice_first(checked_from(&reading->blocks, offset), len);
	return ERR_NONE;
}

/* A range of the record's data, as it is stored. */
static enum err stored_read(void *arg, uint64_t offset, uint8_t *out,
			    size_t len)
{
	while (len > 0) {
		struct slice octets;
		enum err err = reading_step(arg, offset, len, &octets);

		if (err != ERR_NONE)
			return err;
		memcpy(out, octets.data, octets.len);
		out += octets.len;
		offset += octets.len;
		len -= octets.len;
	}
	return ERR_NONE;
}

/* ---- frames ---- */

/* As stored_read, but the table's block is not read again for each frame. */
static enum err frames_data_read(void *arg, uint64_t offset, uint8_t *out,
				 size_t len)
{
	struct reading *reading = arg;
	uint64_t rest = reading->place.stored - offset;
	struct slice kept = checked_from(&reading->table, offset);

	if (rest > body_frames_table_size(reading->place.length) ||
	    len > TABLE_KEPT)
		return stored_read(reading, offset, out, len);
	if (kept.len == 0 || kept.len < len) {
		size_t size = rest < TABLE_KEPT ? (size_t)rest : TABLE_KEPT;
		enum err err = stored_read(reading, offset,
					   reading->table_bytes, size);

		kept = slice_of(reading->table_bytes, err ? 0 : size);
		reading->table = (struct checked){ offset, kept };
		if (err != ERR_NONE)
			return err;
	}
	memcpy(out, kept.data, len);
	return ERR_NONE;
}

static struct body_codec *reading_codec(struct reading *reading)
{
	if (!reading->codec)
		reading->codec = body_codecs_take(&reading->store->codecs);
	return reading->codec;
}

/*
 * Is the next record's header read along, for a hint? A bad sector in it must
 * not count against this body, so only a hinted read goes into another page.
 */
static bool may_peek(struct reading *reading)
{
	const struct body_place *place = &reading->place;
	uint64_t last = place->offset + BODY_PACKED_HEADER + place->stored - 1;
	uint64_t end =
		place->offset + body_place_size(place) + BODY_PACKED_HEADER;

	return reading->store->hints &&
	       (reading->is_hinted ||
		(end - 1) / DISK_ALIGN == last / DISK_ALIGN) &&
	       body_files_reaches(&reading->store->files, reading->file, end);
}

static void note_next(struct reading *reading)
{
	const struct body_place *place = &reading->place;
	uint64_t size = body_place_size(place);
	struct body_record next;

	if (body_packed_peek(
		    slice_of(reading->scratch + size, BODY_PACKED_HEADER),
		    place->segment, place->offset + size, &next))
		body_hints_put(reading->store->hints, reading->epoch, &next);
}

static enum err packed_frame(struct reading *reading, struct slice *frame_r)
{
	const struct body_place *place = &reading->place;
	size_t size = BODY_PACKED_HEADER + (size_t)place->stored;
	bool peeks = may_peek(reading);
	struct body_record record;
	enum err err;

	if (place->stored > BODY_CHUNK)
		return ERR_CORRUPT;
	err = read_in_order(reading, place->offset,
			    peeks ? body_place_size(place) + BODY_PACKED_HEADER
				  : size);
	if (err == ERR_END && peeks) { /* the file was truncated */
		peeks = false;
		err = read_in_order(reading, place->offset, size);
	}
	if (err != ERR_NONE)
		return err == ERR_END ? ERR_CORRUPT : err;
	if (!body_packed_decode(slice_of(reading->scratch, size),
				place->segment, place->offset, &record,
				frame_r) ||
	    record.length != place->length ||
	    !sha256_eq(&record.hash, reading->hash))
		return ERR_CORRUPT;
	if (peeks)
		note_next(reading);
	return ERR_NONE;
}

static enum err packed_read(struct reading *reading, uint8_t *out)
{
	struct slice frame;
	enum err err = packed_frame(reading, &frame);

	if (err == ERR_NONE &&
	    !body_frame_decode(reading_codec(reading), frame, out,
			       (size_t)reading->place.length))
		return ERR_CORRUPT;
	return err;
}

/* From the disk: the BODY_CHUNK bytes of the body from `start`, or the rest. */
static enum err frame_read(struct reading *reading, uint64_t start,
			   uint8_t *out)
{
	const struct body_place *place = &reading->place;
	struct body_frames frames = { place->stored, place->length,
				      frames_data_read, reading };
	enum err err;

	if (place->codec == BODY_CODEC_NONE)
		return stored_read(reading, start, out,
				   body_frame_length(place->length, start));
	if (body_codec_has_frames(place->codec))
		return body_frames_read(&frames, reading_codec(reading), start,
					out);
	err = packed_read(reading, out);
	return err == ERR_CORRUPT ? packed_read(reading, out) : err;
}

/* A range inside one frame. */
static enum err frame_copy(struct reading *reading, uint64_t offset,
			   uint8_t *out, size_t len)
{
	const struct body_place *place = &reading->place;
	struct body_cache *cache = reading->store->cache;
	size_t skip = (size_t)(offset % BODY_CHUNK);
	struct body_cache_key key = { *reading->hash, reading->epoch,
				      offset - skip };
	size_t length = body_frame_length(place->length, key.frame);
	bool compressed = place->stored < place->length;
	uint8_t *frame = out;
	enum err err;

	if (compressed && body_cache_get(cache, &key, skip, out, len))
		return ERR_NONE;
	if (len < length)
		frame = body_codec_raw_buffer(reading_codec(reading));
	err = frame_read(reading, key.frame, frame);
	if (err != ERR_NONE)
		return err;
	if (frame != out)
		memcpy(out, frame + skip, len);
	/* A large body is read in pieces: the rest of the frame comes next. */
	if (compressed)
		body_cache_offer(cache, &key, slice_of(frame, length),
				 skip + len < length &&
					 body_codec_has_frames(place->codec));
	return ERR_NONE;
}

/* ---- bodies ---- */

static enum err reading_failed(struct reading *reading, enum err err)
{
	struct body_store *store = reading->store;

	if (reading->is_hinted)
		return err;
	if (err == ERR_IO) {
		atomic_fetch_add(&store->io_errors, 1);
		body_suspect(store, reading->hash, &reading->place);
	}
	if (err != ERR_CORRUPT)
		return err;
	LOG_ERROR("%s: segment %llu: the body at offset %llu is damaged",
		  store->path, (unsigned long long)reading->place.segment,
		  (unsigned long long)reading->place.offset);
	body_report_damage(store, reading->hash, &reading->place);
	return err;
}

static enum err piece_read(struct reading *reading, struct body_piece *piece)
{
	uint64_t length = reading->place.length;
	uint8_t *out = piece->out;
	size_t left = piece->len;
	uint64_t offset = piece->offset;

	if (offset >= length)
		return ERR_NONE;
	if (left > length - offset)
		left = (size_t)(length - offset);
	while (left > 0) {
		size_t room = BODY_CHUNK - (size_t)(offset % BODY_CHUNK);
		bool raw = reading->place.codec == BODY_CODEC_NONE;
		size_t len = raw || left < room ? left : room;
		uint8_t *to = out + piece->got;
		enum err err = raw ? stored_read(reading, offset, to, len)
				   : frame_copy(reading, offset, to, len);

		if (err != ERR_NONE)
			return reading_failed(reading, err);
		piece->got += len;
		offset += len;
		left -= len;
	}
	return ERR_NONE;
}

/* Pieces of one body share its place and its file. */
static size_t run_length(const struct body_piece *pieces, size_t count)
{
	size_t n = 1;

	while (n < count && sha256_eq(&pieces[n].hash, &pieces[0].hash))
		n++;
	return n;
}

/*
 * False: the index must be asked. Only a read checks the hint, so a piece that
 * the hint's length shortens proves nothing.
 */
static bool run_read_hinted(struct body_store *store, struct body_piece *pieces,
			    size_t count, uint8_t *scratch)
{
	struct reading reading;
	bool ok = true;

	if (!reading_open_hinted(&reading, store, &pieces[0].hash, scratch))
		return false;
	for (size_t i = 0; ok && i < count; i++) {
		pieces[i].got = 0;
		pieces[i].err = piece_read(&reading, &pieces[i]);
		ok = !pieces[i].err && pieces[i].got == pieces[i].len;
	}
	reading_close(&reading);
	if (!ok)
		body_hints_drop(store->hints, &pieces[0].hash);
	return ok;
}

static void run_read(struct body_store *store, struct body_piece *pieces,
		     size_t count, uint8_t *scratch)
{
	struct reading reading;
	enum err err;

	if (pieces[0].len > 0 && run_read_hinted(store, pieces, count, scratch))
		return;
	err = reading_open(&reading, store, &pieces[0].hash, scratch);
	for (size_t i = 0; i < count; i++) {
		pieces[i].got = 0;
		pieces[i].err = err != ERR_NONE
					? err
					: piece_read(&reading, &pieces[i]);
		if (pieces[i].err != ERR_NONE)
			pieces[i].got = 0;
	}
	if (err == ERR_NONE)
		reading_close(&reading);
}

static struct body_want piece_want(const void *arg, size_t index)
{
	const struct body_piece *piece = (const struct body_piece *)arg + index;

	return body_want_range(&piece->hash, piece->offset, piece->len);
}

static void read_heads(struct body_store *store, struct body_piece *pieces,
		       size_t count)
{
	struct body_heads *heads = store->heads;

	for (size_t i = 0; heads && i < count; i++)
		if (pieces[i].err == ERR_MISSING_BODY)
			heads->read(heads, &pieces[i]);
}

void body_read_many(struct body_store *store, struct body_piece *pieces,
		    size_t count)
{
	struct body_fallback *fallback = store->fallback;
	uint8_t *scratch = mem_alloc(SCRATCH_SIZE);
	struct body_batch batch =
		body_batch_of(store, piece_want, pieces, count);

	for (size_t done = 0; done < count;) {
		size_t run = run_length(pieces + done, count - done);

		if (!body_puts_read(store, pieces + done, run) &&
		    !(fallback && fallback->read(fallback, pieces + done, run)))
			run_read(store, pieces + done, run, scratch);
		done += run;
		body_batch_note(&batch, done - 1);
	}
	mem_free(scratch);
	read_heads(store, pieces, count);
}

static bool piece_from_cache(struct body_store *store, struct body_piece *piece)
{
	struct body_cache_key key = {
		.body = piece->hash,
		.epoch = atomic_load(&store->cache_epoch),
	};
	size_t got = 0;

	do {
		size_t skip = (size_t)((piece->offset + got) % BODY_CHUNK);
		size_t len = piece->len - got;

		if (len > BODY_CHUNK - skip)
			len = BODY_CHUNK - skip;
		key.frame = piece->offset + got - skip;
		if (!body_cache_get(store->cache, &key, skip,
				    (uint8_t *)piece->out + got, len))
			return false;
		got += len;
	} while (got < piece->len);
	piece->got = got;
	piece->err = ERR_NONE;
	return true;
}

size_t body_read_cached(struct body_store *store, struct body_piece *pieces,
			size_t count)
{
	size_t done = 0;

	/* One cached frame does not show that the body is still there. */
	while (done < count && pieces[done].len > 0 &&
	       piece_from_cache(store, &pieces[done]))
		done++;
	return done;
}

enum err body_read(struct body_store *store, const struct sha256 *hash,
		   uint64_t offset, void *out, size_t len, size_t *got_r)
{
	struct body_piece piece = {
		.hash = *hash,
		.offset = offset,
		.len = len,
		.out = out,
	};

	body_read_many(store, &piece, 1);
	*got_r = piece.got;
	return piece.err;
}

enum err body_length(struct body_store *store, const struct sha256 *hash,
		     uint64_t *length_r)
{
	struct body_place place;
	enum err err;

	if (body_puts_length(store, hash, length_r))
		return ERR_NONE;
	err = body_locate(store, hash, &place);
	*length_r = err == ERR_NONE ? place.length : 0;
	return err;
}

void body_store_set_fallback(struct body_store *store,
			     struct body_fallback *fallback)
{
	store->fallback = fallback;
}

void body_store_set_heads(struct body_store *store, struct body_heads *heads)
{
	store->heads = heads;
}

enum err body_readable_length(struct body_store *store,
			      const struct sha256 *hash, uint64_t *length_r)
{
	struct body_fallback *fallback = store->fallback;

	if (fallback && fallback->length(fallback, hash, length_r))
		return ERR_NONE;
	return body_length(store, hash, length_r);
}

static enum err whole_check(struct reading *reading)
{
	struct sha256_state *state = sha256_new();
	uint8_t *frame = body_codec_raw_buffer(reading_codec(reading));
	uint64_t length = reading->place.length;
	enum err err = ERR_NONE;
	struct sha256 hash;

	for (uint64_t at = 0; err == ERR_NONE && at < length;
	     at += BODY_CHUNK) {
		err = frame_read(reading, at, frame);
		if (err == ERR_NONE)
			sha256_add(state, slice_of(frame, body_frame_length(
								  length, at)));
	}
	sha256_finish(&state, &hash);
	if (err == ERR_NONE && !sha256_eq(&hash, reading->hash))
		err = ERR_CORRUPT;
	return err == ERR_NONE ? ERR_NONE : reading_failed(reading, err);
}

/* A bad sector is damage, but a single failed read is not. */
static enum err whole_check_retrying(struct reading *reading)
{
	for (unsigned i = 0; i < BODY_READ_TRIES; i++) {
		enum err err = whole_check(reading);

		if (err != ERR_IO)
			return err;
	}
	body_gaps_add(reading->store, reading->hash, &reading->place);
	body_suspect(reading->store, reading->hash, &reading->place);
	return ERR_CORRUPT;
}

bool body_read_fails(struct body_store *store, const struct sha256 *hash)
{
	uint8_t *scratch = mem_alloc(SCRATCH_SIZE);
	struct reading reading;
	enum err err = reading_open(&reading, store, hash, scratch);

	if (err == ERR_NONE) {
		err = frame_read(
			&reading, 0,
			body_codec_raw_buffer(reading_codec(&reading)));
		reading_close(&reading);
	}
	mem_free(scratch);
	return err == ERR_IO;
}

enum err body_check(struct body_store *store, const struct sha256 *hash)
{
	uint8_t *scratch = mem_alloc(SCRATCH_SIZE);
	struct reading reading;
	uint64_t length;
	bool buffered = body_puts_length(store, hash, &length);
	enum err err = reading_open(&reading, store, hash, scratch);

	if (err == ERR_NONE) {
		err = whole_check_retrying(&reading);
		reading_close(&reading);
	}
	if (err == ERR_MISSING_BODY && buffered)
		err = ERR_NONE;
	mem_free(scratch);
	return err;
}

bool body_is_unreadable(struct body_store *store, const struct sha256 *hash)
{
	struct body_place place;

	return body_locate(store, hash, &place) == ERR_NONE &&
	       body_check(store, hash) != ERR_NONE;
}

bool body_find_location(struct body_store *store, const struct sha256 *hash,
			struct body_location *location_r)
{
	struct body_place place = { .segment = UINT64_MAX };

	body_index_read_around(store, hash);
	if (body_puts_length(store, hash, &place.length))
		place.stored = place.length;
	else if (body_locate(store, hash, &place) != ERR_NONE)
		return false;
	*location_r = (struct body_location){ place.segment, place.offset,
					      place.stored, place.length };
	return true;
}

static enum err stored_frame_read(struct reading *reading, uint64_t offset,
				  struct buf *out)
{
	const struct body_place *place = &reading->place;
	struct body_frames frames = { place->stored, place->length,
				      frames_data_read, reading };
	struct slice frame;
	enum err err;

	if (offset >= place->length || place->codec == BODY_CODEC_NONE)
		return ERR_CANNOT;
	if (body_codec_has_frames(place->codec))
		return body_frames_read_stored(&frames, offset, out);
	err = packed_frame(reading, &frame);
	if (err == ERR_NONE)
		buf_add_slice(out, frame);
	return err;
}

bool body_read_stored(struct body_store *store, const struct sha256 *hash,
		      uint64_t offset, struct buf *out)
{
	uint8_t *scratch = mem_alloc(SCRATCH_SIZE);
	struct reading reading;
	enum err err = reading_open(&reading, store, hash, scratch);

	if (err == ERR_NONE) {
		err = stored_frame_read(&reading, offset, out);
		reading_close(&reading);
	}
	mem_free(scratch);
	return err == ERR_NONE;
}

enum err body_read_frame(struct body_store *store, const struct sha256 *hash,
			 struct buf *out, size_t *length_r)
{
	struct reading reading;
	struct slice frame;
	uint8_t *scratch;
	enum err err;

	buf_clear(out);
	scratch = buf_reserve(out, SCRATCH_SIZE);
	if (reading_open(&reading, store, hash, scratch) == ERR_NONE) {
		bool packed = reading.place.codec == BODY_CODEC_PACKED &&
			      packed_frame(&reading, &frame) == ERR_NONE;

		reading_close(&reading);
		if (packed) {
			memmove(scratch, frame.data, frame.len);
			out->len = frame.len;
			*length_r = (size_t)reading.place.length;
			return ERR_NONE;
		}
	}
	/* This knows all other forms, and reports damage. */
	err = body_read(store, hash, 0, scratch, BODY_CHUNK + 1, length_r);
	out->len = *length_r;
	return *length_r > BODY_CHUNK ? ERR_TOO_BIG : err;
}
