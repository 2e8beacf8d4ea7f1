/*
 * A backup's files in an S3 bucket (storage.h).
 */
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "backup/storage/storage.h"
#include "backup/tell.h"
#include "io/s3/s3.h"
#include "server/admin/backup/fields.h"

#define BEAT_MS 1000

/* Up to half a minute: a restore of many hours should outlast a hiccup. */
#define TRIES 8

struct bucket {
	struct storage storage;
	struct s3 *s3;
	struct executor home; /* writes a byte to `ended` for each request */
	int ended[2];
	bool has_named_archived;
	_Atomic uint64_t moved; /* bytes */
};

static struct bucket *bucket_of(struct storage *storage)
{
	return (struct bucket *)storage;
}

static void post(struct executor *home, struct task *task unused_arg)
{
	struct bucket *bucket = container_of(home, struct bucket, home);

	MUST(write(bucket->ended[1], "", 1) == 1);
}

/* Silence lets another node take over from one whose store hangs. */
static void await_one(struct bucket *bucket)
{
	struct pollfd ended = { .fd = bucket->ended[0], .events = POLLIN };
	uint64_t moved = bucket->moved;
	char byte;

	while (poll(&ended, 1, BEAT_MS) <= 0 || read(ended.fd, &byte, 1) != 1) {
		if (bucket->moved != moved)
			tell_beat();
		moved = bucket->moved;
	}
	tell_beat();
}

/* At most STORAGE_PARALLEL, so that none waits for a connection. */
static void run(struct bucket *bucket, const struct s3_request *requests,
		size_t count, struct s3_call *calls)
{
	MUST(count <= STORAGE_PARALLEL);
	for (size_t i = 0; i < count; i++)
		s3_start(bucket->s3, &requests[i], &calls[i], &bucket->home,
			 NULL);
	for (size_t i = 0; i < count; i++)
		await_one(bucket);
}

static bool succeeded(struct bucket *bucket, const struct s3_result *result)
{
	if (!result->err)
		return true;
	if (!bucket->storage.failed)
		bucket->storage.denied = result->err == ERR_DENIED;
	return storage_fail(&bucket->storage, result->why);
}

static void read_some(struct bucket *bucket, struct storage_read *reads,
		      size_t count)
{
	struct s3_request requests[STORAGE_PARALLEL];
	struct s3_call calls[STORAGE_PARALLEL];

	for (size_t i = 0; i < count; i++)
		requests[i] = (struct s3_request){ .method = S3_GET,
						   .key = reads[i].name,
						   .offset = reads[i].offset,
						   .length = reads[i].length };
	run(bucket, requests, count, calls);
	for (size_t i = 0; i < count; i++) {
		struct s3_result *result = &calls[i].result;

		/* It must not keep the other files from being used. */
		if (result->is_archived && !bucket->has_named_archived)
			(void)tell("warning: %s", result->why);
		bucket->has_named_archived |= result->is_archived;
		reads[i].err = result->err == ERR_LIMIT || result->is_archived
				       ? ERR_CORRUPT
				       : result->err;
		if (reads[i].err != ERR_NOTFOUND && reads[i].err != ERR_CORRUPT)
			(void)succeeded(bucket, result);
		reads[i].bytes = result->body;
		result->body = (struct buf){ 0 };
		s3_result_fini(result);
	}
}

/* An address that now leads to another store has lost no file of ours. */
static void confirm_absence(struct bucket *bucket)
{
	struct storage_read format = { .name = STORAGE_FORMAT };

	read_some(bucket, &format, 1);
	buf_fini(&format.bytes);
	if (format.err == ERR_NOTFOUND)
		(void)storage_fail(&bucket->storage,
				   "the backup is no longer there");
}

static void read_objects(struct storage *storage, struct storage_read *reads,
			 size_t count)
{
	bool lacks = false;

	for (size_t at = 0; !storage->failed && at < count;
	     at += STORAGE_PARALLEL)
		read_some(bucket_of(storage), reads + at,
			  count - at < STORAGE_PARALLEL ? count - at
							: STORAGE_PARALLEL);
	for (size_t i = 0; !storage->failed && i < count; i++)
		lacks |= reads[i].err == ERR_NOTFOUND &&
			 strcmp(reads[i].name, STORAGE_FORMAT) != 0;
	if (lacks && !storage->lacks_format)
		confirm_absence(bucket_of(storage));
}

/*
 * A repeated request may overwrite its own first try with the same bytes. In a
 * versioned bucket, some stores fail the condition although nothing is there.
 */
static bool write_object(struct storage *storage, const char *name,
			 struct slice bytes)
{
	struct s3_request request = {
		.method = S3_PUT, .key = name, .body = bytes, .if_absent = true
	};
	struct buf there = { 0 };
	struct s3_call call;
	bool good = false;

	run(bucket_of(storage), &request, 1, &call);
	if (call.result.err == ERR_EXISTS) {
		enum err err = storage_load(storage, name, &there);

		good = !err && slice_eq(buf_slice(&there), bytes);
		request.if_absent = false;
		if (err == ERR_NOTFOUND && !storage->failed)
			run(bucket_of(storage), &request, 1, &call);
	}
	good = good || succeeded(bucket_of(storage), &call.result);
	s3_result_fini(&call.result);
	buf_fini(&there);
	return good;
}

static bool remove_objects(struct storage *storage, const char *folder,
			   json_t *names)
{
	struct s3_request requests[STORAGE_PARALLEL];
	struct s3_call calls[STORAGE_PARALLEL];
	void *it = json_object_iter(names);

	while (it && !storage->failed) {
		struct arena keys = { 0 };
		size_t count = 0;

		for (; it && count < STORAGE_PARALLEL;
		     it = json_object_iter_next(names, it))
			requests[count++] = (struct s3_request){
				.method = S3_DELETE,
				.key = arena_printf(&keys, "%s%s", folder,
						    json_object_iter_key(it)),
			};
		run(bucket_of(storage), requests, count, calls);
		for (size_t i = 0; i < count; i++) {
			(void)succeeded(bucket_of(storage), &calls[i].result);
			s3_result_fini(&calls[i].result);
		}
		arena_fini(&keys);
	}
	return !storage->failed;
}

static void add_entries(const struct s3_result *result,
			const struct storage_query *query, json_t *files)
{
	for (size_t i = 0; i < result->count; i++) {
		const struct s3_entry *entry = &result->entries[i];
		struct slice folder = slice_str(query->folder);

		if (slice_has_prefix(slice_str(entry->key), folder) &&
		    storage_matches(query, entry->key + folder.len))
			json_object_set_new(
				files, entry->key + folder.len,
				storage_entry(entry->size,
					      (uint64_t)entry->modified_s *
						      1000,
					      entry->is_archived));
	}
}

static json_t *list_objects(struct storage *storage,
			    const struct storage_query *query)
{
	struct s3_request request = { .method = S3_LIST };
	json_t *files = json_object();
	struct arena texts = { 0 };
	struct s3_call call;

	request.key = arena_printf(&texts, "%s%s", query->folder,
				   query->prefix ? query->prefix : "");
	if (query->from)
		request.after = arena_printf(&texts, "%s%s", query->folder,
					     query->from);
	do {
		run(bucket_of(storage), &request, 1, &call);
		request.page = NULL;
		if (succeeded(bucket_of(storage), &call.result))
			add_entries(&call.result, query, files);
		if (!storage->failed && call.result.next)
			request.page =
				arena_printf(&texts, "%s", call.result.next);
		s3_result_fini(&call.result);
	} while (request.page);
	arena_fini(&texts);
	if (!storage->failed)
		return files;
	json_decref(files);
	return NULL;
}

/* A console makes a folder as an empty object with the folder's name. */
static bool is_empty(struct storage *storage)
{
	const struct s3_request request = { .method = S3_LIST, .key = "" };
	struct s3_call call;
	bool empty;

	run(bucket_of(storage), &request, 1, &call);
	empty = succeeded(bucket_of(storage), &call.result);
	for (size_t i = 0; empty && i < call.result.count; i++) {
		struct slice key = slice_str(call.result.entries[i].key);

		empty = key.len == 0 || slice_has_suffix(key, SLICE_LIT("/"));
	}
	s3_result_fini(&call.result);
	return empty;
}

static void close_bucket(struct storage *storage)
{
	struct bucket *bucket = bucket_of(storage);

	s3_close(&bucket->s3);
	close(bucket->ended[0]);
	close(bucket->ended[1]);
	mem_free(bucket);
}

static bool check_arguments(const char *url, const char *credentials_file)
{
	char why[S3_WHY_SIZE];

	/* The address is not printed, as its fault may be a password. */
	if (s3_url_fault(url))
		return tell("the bucket's address %s", s3_url_fault(url));
	return s3_credentials_check(credentials_file, why) ||
	       tell("%s%s", why, credentials_file ? "" : " in --credentials");
}

struct storage *storage_open_bucket(const char *url,
				    const char *credentials_file,
				    const char *ca_file)
{
	static const struct storage_ops ops = {
		.read = read_objects,
		.write = write_object,
		.remove = remove_objects,
		.list = list_objects,
		.is_empty = is_empty,
		.close = close_bucket,
	};
	struct s3_config config = {
		.name = "backup",
		.url = url,
		.credentials_file = credentials_file,
		.ca_file = ca_file,
		.parallel = STORAGE_PARALLEL,
		.tries = (unsigned)TUNED(backup_tries, TRIES),
	};
	struct bucket *bucket;

	if (!check_arguments(url, credentials_file))
		return NULL;
	bucket = mem_zalloc(1, sizeof(*bucket));
	if (pipe2(bucket->ended, O_CLOEXEC) != 0) {
		(void)tell_errno("open", url);
		mem_free(bucket);
		return NULL;
	}
	bucket->storage = (struct storage){ .ops = &ops,
					    .address = url,
					    .is_bucket = true };
	bucket->home.post = post;
	config.moved = &bucket->moved;
	bucket->s3 = s3_open(&config);
	return &bucket->storage;
}
