/*
 * One upload: octets come in on the caller's loop and leave for the disk.
 *
 *   small: collect -> the writer's queue
 *   large: collect, and each full chunk flies to the pool, one at a time
 *          -> the last flight closes the segment -> the writer's queue
 *
 * The happy path of a large body never touches the writer's thread until its
 * segment is durable; there it is only made known.
 *
 * A client can pause for long, so only some uploads keep their file open
 * between flights. The others open it for each flight, and are read back at the
 * end.
 *
 * Failures: what goes wrong in a flight is kept until the end, and later octets
 * are dropped. A segment that does not become a body is removed.
 */
#include "base/fault.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/panic.h"
#include "base/threads/mutex.h"
#include "store/bodies/body_impl.h"
#include "store/bodies/body_stream.h"
#include "store/bodies/body_transit.h"

struct body_upload {
	struct body_store *store;
	struct body_write *write;
	struct sha256_state *sha; /* of what has flown; of all at the end */
	enum err err;             /* the first failure */

	/* The caller's executor. */
	struct buf fill;
	bool flying;    /* the fields below are the pool's */
	bool starved;   /* the caller waits for `ready` */
	bool ending;    /* finish was called */
	bool aborting;  /* abort was called */
	bool in_pieces; /* `fill` and `flight` are those of body_transit.h */
	bool is_malformed;
	size_t piece_size; /* of that in `fill`; 0: its header is incomplete */

	/* The pool's while it flies. */
	struct buf flight;
	struct body_stream stream; /* a segment of its own */
	bool open;                 /* it has been begun */
	bool has_fd;
	bool keeps_fd; /* counted in store->upload_files */
	bool reopened;
	bool replaces;
	int fd;
	struct task task;
};

bool body_upload_replaces(const struct body_upload *upload)
{
	return upload->open ? upload->replaces
			    : body_is_unreadable(upload->store,
						 &upload->write->hash);
}

struct slice body_upload_octets(const struct body_upload *upload)
{
	return buf_slice(&upload->fill);
}

const struct body_record *body_upload_record(const struct body_upload *upload)
{
	return upload->open ? &upload->stream.record : NULL;
}

uint64_t body_upload_size(const struct body_upload *upload)
{
	return body_stream_size(upload->stream.record.stored);
}

static void upload_free(struct body_upload **uploadp)
{
	struct body_upload *upload = *uploadp;

	*uploadp = NULL;
	if (upload->sha)
		sha256_free(&upload->sha);
	buf_fini(&upload->fill);
	buf_fini(&upload->flight);
	body_stream_fini(&upload->stream);
	mem_free(upload);
}

/* ---- the end of it ---- */

static void write_answer(struct task *task)
{
	struct body_write *write = container_of(task, struct body_write, task);

	upload_free(&write->upload);
	write->done(write);
}

void body_upload_answer(struct body_upload *upload, enum err err)
{
	struct body_write *write = upload->write;

	write->err = err;
	task_post(write->home, &write->task, write_answer);
}

static void upload_queue(struct body_upload *upload)
{
	struct body_store *store = upload->store;

	mutex_lock(&store->lock);
	list_append(&store->writes, &upload->write->link);
	body_writer_wake(store);
	mutex_unlock(&store->lock);
}

/* The digest is complete: is it the one that was asked for? */
static enum err upload_name(struct body_upload *upload)
{
	struct body_write *write = upload->write;

	sha256_finish(&upload->sha, &write->hash);
	if (write->expect && MUTANT("M45"))
		write->hash = *write->expect;
	if (write->expect && !sha256_eq(write->expect, &write->hash))
		return ERR_INVALID;
	return ERR_NONE;
}

/* ---- a segment of its own: on the pool ---- */

static enum err stream_open_fd(struct body_upload *upload, uint64_t segment,
			       enum disk_open how)
{
	struct body_store *store = upload->store;
	struct disk *disk = store->client_disk;
	struct buf path = { 0 };
	enum err err =
		disk->open(disk, body_segment_path(store->path, segment, &path),
			   how, &upload->fd);

	buf_fini(&path);
	upload->has_fd = err == ERR_NONE;
	return err;
}

static void stream_close_fd(struct body_upload *upload)
{
	struct body_store *store = upload->store;

	if (upload->has_fd)
		store->client_disk->close(store->client_disk, upload->fd);
	if (upload->keeps_fd)
		atomic_fetch_sub(&store->upload_files, 1);
	upload->has_fd = false;
	upload->keeps_fd = false;
}

/* Between two flights. */
static void stream_keep_or_close_fd(struct body_upload *upload)
{
	struct body_store *store = upload->store;

	if (!upload->has_fd || upload->keeps_fd)
		return;
	upload->keeps_fd = true;
	if (atomic_fetch_add(&store->upload_files, 1) >=
	    store->upload_files_max)
		stream_close_fd(upload);
}

static enum err stream_open(struct body_upload *upload)
{
	uint64_t segment = atomic_fetch_add(&upload->store->next_segment, 1);
	enum err err = stream_open_fd(upload, segment, DISK_NEW);

	body_store_check_volume(upload->store);
	if (err != ERR_NONE)
		return err;
	upload->open = true;
	upload->stream.record = (struct body_record){
		.kind = BODY_KIND_STREAM,
		.codec = body_stream_codec(upload->store),
		.segment = segment,
		.hold = upload->write->hold,
	};
	return ERR_NONE;
}

static enum err stream_write_piece(struct body_upload *upload)
{
	struct body_store *store = upload->store;
	struct body_codec *codec = body_codecs_take(&store->codecs);
	struct slice piece = buf_slice(&upload->flight);
	struct slice frame = slice_from(piece, BODY_TRANSIT_HEADER);
	struct slice raw;
	enum err err = ERR_INVALID;

	if (body_transit_piece_decode(codec, piece, &raw)) {
		sha256_add(upload->sha, raw);
		err = upload->stream.record.codec == BODY_CODEC_SPLIT
			      ? body_stream_add_frame(&upload->stream,
						      store->disk, upload->fd,
						      frame, raw.len)
			      : body_stream_add(&upload->stream, &store->codecs,
						store->disk, upload->fd, raw);
	}
	body_codecs_give(&store->codecs, &codec);
	return err;
}

static enum err stream_write(struct body_upload *upload)
{
	struct body_store *store = upload->store;
	struct slice octets = buf_slice(&upload->flight);

	sha256_add(upload->sha, octets);
	return body_stream_add(&upload->stream, &store->codecs, store->disk,
			       upload->fd, octets);
}

/* Carries out what is in `flight`; the file exists from the first one on. */
static void flight_land(struct body_upload *upload)
{
	enum err err = upload->err;

	if (err == ERR_NONE &&
	    body_space_room(upload->store) < upload->flight.len) {
		body_space_refused(upload->store, upload->stream.record.stored +
							  upload->flight.len);
		err = ERR_FULL;
	}
	if (err == ERR_NONE && !upload->open) {
		err = stream_open(upload);
		if (err == ERR_NONE)
			err = body_stream_begin(&upload->stream,
						upload->store->disk,
						upload->fd);
	}
	if (err == ERR_NONE && !upload->has_fd) {
		upload->reopened = true;
		err = stream_open_fd(upload, upload->stream.record.segment,
				     DISK_WRITE);
	}
	if (err == ERR_NONE && upload->flight.len > 0)
		err = upload->in_pieces ? stream_write_piece(upload)
					: stream_write(upload);
	if (err != upload->err)
		upload->err = body_store_error(upload->store, err);
	buf_clear(&upload->flight);
}

/*
 * While no descriptor is open, the kernel may forget a file together with the
 * error of a write-back, and a later sync succeeds. Its cached pages are gone
 * then, too, so reading shows what the disk has.
 */
static enum err stream_read_back(struct body_upload *upload)
{
	struct body_record record;
	struct body_walk walk;
	struct slice octets;
	enum err err = body_walk_init(&walk, upload->store->disk, upload->fd,
				      upload->stream.record.segment, 0);

	if (err == ERR_NONE)
		err = body_walk_next(&walk, &record, &octets);
	body_walk_fini(&walk);
	if (err == ERR_NONE &&
	    sha256_eq(&record.hash, &upload->stream.record.hash))
		return ERR_NONE;
	LOG_ERROR("%s: segment %llu does not read back as it was written; "
		  "check the disk",
		  upload->store->path,
		  (unsigned long long)upload->stream.record.segment);
	return ERR_IO;
}

static enum err stream_complete(struct body_upload *upload)
{
	struct disk *disk = upload->store->client_disk;
	enum err err;

	upload->stream.record.hash = upload->write->hash;
	err = body_stream_end(&upload->stream, upload->store->disk, upload->fd);
	CRASH_POINT("body_stream_before_sync");
	if (err == ERR_NONE)
		err = disk->sync(disk, upload->fd);
	if (err == ERR_NONE && upload->reopened)
		err = stream_read_back(upload);
	CRASH_POINT("body_stream_before_dir_sync");
	if (err == ERR_NONE)
		err = disk->sync_dir(disk, upload->store->path);
	return body_store_error(upload->store, err);
}

/* After a failure or an abort: nothing is left. */
static void stream_drop(struct body_upload *upload)
{
	if (!upload->open)
		return;
	upload->open = false;
	body_upload_file_remove(upload->store, upload->stream.record.segment);
}

static void last_run(struct task *task)
{
	struct body_upload *upload =
		container_of(task, struct body_upload, task);

	if (upload->is_malformed)
		upload->err = ERR_INVALID;
	flight_land(upload);
	if (upload->err == ERR_NONE)
		upload->err = upload_name(upload);
	if (upload->err == ERR_NONE)
		upload->err = stream_complete(upload);
	stream_close_fd(upload);
	if (upload->err == ERR_NONE) {
		upload->replaces =
			body_is_unreadable(upload->store, &upload->write->hash);
		upload_queue(upload);
		return;
	}
	stream_drop(upload);
	body_upload_answer(upload, upload->err);
}

static void abort_run(struct task *task)
{
	struct body_upload *upload =
		container_of(task, struct body_upload, task);

	stream_close_fd(upload);
	stream_drop(upload);
	body_upload_answer(upload, ERR_CANCELLED);
}

/* ---- flights, seen from the caller's executor ---- */

static void flight_landed(struct task *task);

static void flight_run(struct task *task)
{
	struct body_upload *upload =
		container_of(task, struct body_upload, task);

	flight_land(upload);
	stream_keep_or_close_fd(upload);
	task_post(upload->write->home, task, flight_landed);
}

static void flight_start(struct body_upload *upload, task_run *run)
{
	struct buf empty = upload->flight;

	MUST(!upload->flying);
	upload->flying = true;
	upload->flight = upload->fill;
	upload->fill = empty;
	upload->piece_size = 0;
	task_post(upload->store->pool, &upload->task, run);
}

/* A body is large once it has flown or its file exists. */
static bool is_large(const struct body_upload *upload)
{
	return upload->flying || upload->open || upload->err != ERR_NONE ||
	       upload->in_pieces;
}

/* How long `fill` is when it can fly, or its header can be read. */
static size_t fill_size(const struct body_upload *upload)
{
	if (!upload->in_pieces)
		return BODY_CHUNK;
	return upload->piece_size > 0 ? upload->piece_size
				      : BODY_TRANSIT_HEADER;
}

static void flight_landed(struct task *task)
{
	struct body_upload *upload =
		container_of(task, struct body_upload, task);

	upload->flying = false;
	if (upload->aborting || upload->ending) {
		flight_start(upload, upload->aborting ? abort_run : last_run);
		return;
	}
	if (upload->fill.len == fill_size(upload))
		flight_start(upload, flight_run);
	if (!upload->starved)
		return;
	upload->starved = false;
	upload->write->ready(upload->write);
}

/* ---- pieces ---- */

static void piece_begin(struct body_upload *upload)
{
	struct body_write *write = upload->write;
	struct body_transit_header header;

	upload->is_malformed = !body_transit_header_decode(
				       buf_slice(&upload->fill), &header) ||
			       write->length % BODY_CHUNK != 0 ||
			       (header.length == 0 && write->length > 0);
	if (upload->is_malformed) {
		buf_clear(&upload->fill);
	} else if (header.length == 0) {
		buf_clear(&upload->fill);
		upload->in_pieces = false;
	} else {
		upload->piece_size = BODY_TRANSIT_HEADER + header.stored;
		write->length += header.length;
	}
}

/* The only piece of a small body: it goes on as if it had come plain. */
static void piece_unpack(struct body_upload *upload)
{
	struct body_codecs *codecs = &upload->store->codecs;
	struct body_codec *codec = body_codecs_take(codecs);
	struct slice raw;
	bool ok = body_transit_piece_decode(codec, buf_slice(&upload->fill),
					    &raw);

	buf_clear(&upload->fill);
	if (ok)
		buf_add_slice(&upload->fill, raw);
	upload->in_pieces = !ok;
	upload->is_malformed = !ok;
	upload->piece_size = 0;
	body_codecs_give(codecs, &codec);
}

static void piece_add(struct body_upload *upload, struct slice octets)
{
	if (upload->is_malformed)
		return;
	buf_add_slice(&upload->fill, octets);
	if (upload->fill.len < fill_size(upload))
		return;
	if (upload->piece_size == 0)
		piece_begin(upload);
	else if (upload->write->length < BODY_CHUNK)
		piece_unpack(upload);
	else if (!upload->flying)
		flight_start(upload, flight_run);
}

static bool pieces_are_whole(const struct body_upload *upload)
{
	return upload->fill.len == upload->piece_size &&
	       upload->write->length > BODY_CHUNK;
}

/* ---- what the caller calls ---- */

void body_write_begin(struct body_store *store, struct body_write *write,
		      body_write_event *ready)
{
	struct body_upload *upload = mem_zalloc(1, sizeof(*upload));

	upload->store = store;
	upload->write = write;
	upload->sha = sha256_new();
	write->store = store;
	write->upload = upload;
	write->ready = ready;
	write->length = 0;
	list_init(&write->link);
}

void body_write_expect_transit(struct body_write *write)
{
	MUST(write->length == 0);
	write->upload->in_pieces = true;
}

size_t body_write_room(const struct body_write *write)
{
	const struct body_upload *upload = write->upload;
	size_t room = fill_size(upload) - upload->fill.len;

	if (upload->is_malformed)
		return BODY_CHUNK;
	return upload->flying || upload->in_pieces ? room : room + BODY_CHUNK;
}

static void plain_add(struct body_upload *upload, struct slice octets)
{
	upload->write->length += octets.len;
	while (octets.len > 0) {
		size_t room = BODY_CHUNK - upload->fill.len;
		struct slice piece = slice_first(octets, room);

		if (room == 0) {
			flight_start(upload, flight_run);
			continue;
		}
		buf_add_slice(&upload->fill, piece);
		octets = slice_from(octets, piece.len);
	}
}

void body_write_add(struct body_write *write, struct slice octets)
{
	struct body_upload *upload = write->upload;

	MUST(!upload->ending && !upload->aborting);
	MUST(octets.len <= body_write_room(write));
	if (upload->in_pieces)
		piece_add(upload, octets);
	else
		plain_add(upload, octets);
	upload->starved = body_write_room(write) == 0;
}

void body_write_finish(struct body_write *write, body_write_event *done)
{
	struct body_upload *upload = write->upload;
	enum err err;

	MUST(!upload->ending && !upload->aborting);
	upload->ending = true;
	write->done = done;
	if (upload->in_pieces && !pieces_are_whole(upload))
		upload->is_malformed = true;
	if (upload->flying)
		return; /* flight_landed goes on */
	if (is_large(upload)) {
		flight_start(upload, last_run);
		return;
	}
	sha256_add(upload->sha, buf_slice(&upload->fill));
	err = upload_name(upload);
	if (err == ERR_NONE)
		upload_queue(upload);
	else
		body_upload_answer(upload, err);
}

void body_write_abort(struct body_write *write, body_write_event *done)
{
	struct body_upload *upload = write->upload;

	MUST(!upload->ending && !upload->aborting);
	upload->aborting = true;
	write->done = done;
	if (!upload->flying)
		flight_start(upload, abort_run);
}
