#include "bucket.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "../fail.h"
#include "../sim.h"
#include "base/fault.h"
#include "base/mem.h"
#include "base/panic.h"
#include "io/clock.h"
#include "io/s3/s3.h"

#define OBJECTS_MAX 16384 /* of a run */
#define USUAL_US_MAX 30000
#define TIMEOUT_MS_MAX 2000 /* until a request without a reply fails */
#define PAGE_MAX 20         /* entries; a real store's pages may be short too */

static struct {
	struct random *random;
	uint64_t usual_us;
	struct bucket_faults faults;
	struct bucket_object *objects[OBJECTS_MAX];
	size_t count;
} bucket;

struct s3 {
	struct sim_process *process;
	struct list replies;
	bool is_stopped;
};

/* A request until its client has the result. */
struct reply {
	struct list link;
	struct sim_event event;
	struct request *request; /* until that has arrived */
	struct s3_result result;
	struct s3_call *call;
	struct executor *home;
	task_run *done;
	struct sim_process *process;
};

/* A request on its way to the bucket. */
struct request {
	struct sim_event event;
	struct reply *reply; /* NULL: no client waits for it */
	enum s3_method method;
	char key[S3_KEY_MAX + 1];
	char after[S3_KEY_MAX + 1];
	uint64_t offset;
	uint64_t length;
	unsigned count_max;
	bool if_absent;
	struct buf body;
};

static uint64_t draw(uint64_t min, uint64_t max)
{
	return random_range(bucket.random, min, max);
}

static bool happens(unsigned percent)
{
	return draw(1, 100) <= percent;
}

static int64_t now_s(void)
{
	return (int64_t)(clock_wall_ms(io_clock()) / 1000);
}

/* ---- objects ---- */

void bucket_begin(struct random *random)
{
	bucket.random = random;
	bucket.usual_us = draw(100, draw(100, USUAL_US_MAX));
}

void bucket_set_faults(const struct bucket_faults *faults)
{
	bucket.faults = *faults;
}

struct bucket_object *bucket_object(size_t nth)
{
	return nth < bucket.count ? bucket.objects[nth] : NULL;
}

/* The position of the first object whose key is not below this one. */
static size_t seek(const char *key)
{
	size_t low = 0;

	for (size_t high = bucket.count; low < high;) {
		size_t middle = (low + high) / 2;

		if (strcmp(bucket.objects[middle]->key, key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct bucket_object *bucket_find(const char *key)
{
	struct bucket_object *object = bucket_object(seek(key));

	return object && strcmp(object->key, key) == 0 ? object : NULL;
}

static struct bucket_object *add_object(const struct request *request)
{
	struct bucket_object *object = mem_zalloc(1, sizeof(*object));
	size_t at = seek(request->key);

	if (bucket.count == OBJECTS_MAX)
		fail("the nodes have written %u objects", OBJECTS_MAX);
	object->key = mem_dup(request->key, strlen(request->key));
	buf_add_slice(&object->bytes, buf_slice(&request->body));
	for (size_t i = bucket.count++; i > at; i--)
		bucket.objects[i] = bucket.objects[i - 1];
	bucket.objects[at] = object;
	return object;
}

void bucket_harm(struct bucket_object *object, enum bucket_harm harm)
{
	trace("bucket: %s has harm %u", object->key, harm);
	object->harm = harm;
	object->harm_at = draw(0, object->bytes.len - 1);
}

static bool is_there(const struct bucket_object *object)
{
	return object && object->is_stored && object->harm != BUCKET_FORGOTTEN;
}

/* An altered object differs from these in one bit. */
static struct slice bytes_of(const struct bucket_object *object)
{
	struct slice bytes = buf_slice(&object->bytes);
	const struct bucket_object *first = bucket.objects[0];

	if (object->harm == BUCKET_TRUNCATED)
		bytes.len = object->harm_at;
	if (object->harm != BUCKET_SWAPPED)
		return bytes;
	if (object != first)
		return buf_slice(&first->bytes);
	return bucket.count > 1 ? buf_slice(&bucket.objects[1]->bytes)
				: SLICE_NONE;
}

/* ---- the four methods ---- */

static enum err do_get(const struct request *request, struct s3_result *result)
{
	const struct bucket_object *object = bucket_find(request->key);
	uint64_t offset = request->length ? request->offset : 0;
	struct slice bytes;

	if (!is_there(object))
		return ERR_NOTFOUND;
	bytes = bytes_of(object);
	result->object_size = bytes.len;
	if (offset + request->length > bytes.len)
		return ERR_CORRUPT;
	buf_add(&result->body, bytes.data + offset,
		request->length ? request->length : bytes.len);
	if (object->harm == BUCKET_ALTERED && object->harm_at >= offset &&
	    object->harm_at - offset < result->body.len)
		result->body.data[object->harm_at - offset] ^= 1;
	return ERR_NONE;
}

static enum err do_put(const struct request *request)
{
	struct bucket_object *object = bucket_find(request->key);

	if (object &&
	    !slice_eq(buf_slice(&object->bytes), buf_slice(&request->body)))
		fail("object %s is written again, with other bytes",
		     request->key);
	if (is_there(object) && request->if_absent)
		return ERR_EXISTS;
	if (object) {
		object->is_botched = false;
		object->harm = BUCKET_UNHARMED;
	} else {
		object = add_object(request);
		object->is_botched = happens(bucket.faults.botched);
	}
	/* Not swapped: an earlier attempt has the same records, and is as good.
	 */
	if (object->is_botched)
		bucket_harm(object,
			    (enum bucket_harm)draw(1, BUCKET_TRUNCATED));
	object->is_stored = true;
	object->changed_us = sim_now_us();
	object->modified_s = now_s();
	return ERR_NONE;
}

static enum err do_delete(const struct request *request)
{
	struct bucket_object *object = bucket_find(request->key);

	if (object && object->is_stored) {
		PROBE("bucket: an object is deleted");
		object->is_stored = false;
		object->changed_us = sim_now_us();
	}
	return ERR_NONE;
}

static bool is_listed(const struct bucket_object *object)
{
	if (sim_now_us() - object->changed_us <
	    (uint64_t)bucket.faults.lag_ms * SIM_MS)
		return !object->is_stored;
	return is_there(object);
}

static enum err do_list(const struct request *request, struct s3_result *result)
{
	size_t room =
		draw(1, request->count_max && request->count_max < PAGE_MAX
				? request->count_max
				: PAGE_MAX);

	result->entries = mem_zalloc(room, sizeof(*result->entries));
	for (size_t i = seek(request->key); i < bucket.count; i++) {
		const struct bucket_object *object = bucket.objects[i];
		const char *key = object->key;

		if (!slice_has_prefix(slice_str(key), slice_str(request->key)))
			break;
		if (strcmp(key, request->after) <= 0 || !is_listed(object))
			continue;
		result->entries[result->count++] = (struct s3_entry){
			.key = mem_dup(key, strlen(key)),
			.size = bytes_of(object).len,
			.modified_s = object->modified_s,
		};
		if (result->count == room) {
			result->next = mem_dup(key, strlen(key));
			break;
		}
	}
	return ERR_NONE;
}

static enum err carry_out(const struct request *request,
			  struct s3_result *result)
{
	switch (request->method) {
	case S3_GET:
		return do_get(request, result);
	case S3_PUT:
		return do_put(request);
	case S3_LIST:
		return do_list(request, result);
	case S3_DELETE:
		return do_delete(request);
	}
	return ERR_INVALID;
}

/* ---- the way there and back ---- */

static uint64_t draw_delay_us(void)
{
	return draw(bucket.usual_us / 2,
		    bucket.usual_us +
			    (uint64_t)bucket.faults.delay_ms * SIM_MS / 2);
}

static void deliver(struct sim_event *event)
{
	struct reply *reply = container_of(event, struct reply, event);

	list_remove(&reply->link);
	reply->call->result = reply->result;
	task_post(reply->home, &reply->call->task, reply->done);
	mem_free(reply);
}

static void set_error(struct reply *reply, enum err err)
{
	s3_result_fini(&reply->result);
	reply->result = (struct s3_result){ .err = err, .tries = 1 };
	(void)snprintf(reply->result.why, sizeof(reply->result.why),
		       "the simulated store: %s", err_text(err));
}

static void arrive(struct sim_event *event)
{
	static const char *const methods[] = { "GET", "PUT", "LIST", "DELETE" };
	struct request *request = container_of(event, struct request, event);
	struct reply *reply = request->reply;
	struct s3_result result = { .tries = 1, .now_s = now_s() };

	result.err = carry_out(request, &result);
	trace("bucket: %s %s: %s%s", methods[request->method], request->key,
	      err_text(result.err), reply ? "" : ", without a reply");
	if (reply && !reply->process->dead) {
		reply->request = NULL;
		reply->result = result;
		if (result.err)
			set_error(reply, result.err);
		sim_set_in(reply->process, &reply->event, draw_delay_us(),
			   deliver);
	} else {
		s3_result_fini(&result);
	}
	buf_fini(&request->body);
	mem_free(request);
}

static struct request *send_request(const struct s3_request *from,
				    uint64_t delay_us)
{
	struct request *request = mem_zalloc(1, sizeof(*request));
	const char *after = from->page ? from->page : from->after;

	request->method = from->method;
	request->offset = from->offset;
	request->length = from->length;
	request->count_max = from->count_max;
	request->if_absent = from->if_absent;
	(void)snprintf(request->key, sizeof(request->key), "%s", from->key);
	(void)snprintf(request->after, sizeof(request->after), "%s",
		       after ? after : "");
	if (from->method == S3_PUT && from->from_file) {
		uint8_t *bytes = mem_zalloc(from->length, 1);

		MUST(pread(from->fd, bytes, from->length,
			   (off_t)from->offset) == (ssize_t)from->length);
		buf_add(&request->body, bytes, from->length);
		mem_free(bytes);
	} else if (from->method == S3_PUT) {
		buf_add_slice(&request->body, from->body);
	}
	sim_set_in(NULL, &request->event, delay_us, arrive);
	return request;
}

static void send_late(const struct s3_request *request)
{
	(void)send_request(request, draw(0, draw(0, BUCKET_LATE_MS)) * SIM_MS);
}

/* ---- io/s3/s3.h ---- */

struct s3 *s3_open(const struct s3_config *config unused_arg)
{
	struct s3 *s3 = mem_zalloc(1, sizeof(*s3));

	MUST(sim_here() && bucket.random);
	s3->process = sim_here();
	list_init(&s3->replies);
	return s3;
}

void s3_stop(struct s3 *s3)
{
	s3->is_stopped = true;
	LIST_FOREACH_SAFE (&s3->replies, it) {
		struct reply *reply = LIST_ENTRY(it, struct reply, link);

		if (reply->request)
			reply->request->reply = NULL;
		sim_cancel(&reply->event);
		set_error(reply, ERR_CLOSED);
		deliver(&reply->event);
	}
}

void s3_close(struct s3 **s3p)
{
	if (*s3p)
		s3_stop(*s3p);
	mem_free(*s3p);
	*s3p = NULL;
}

void s3_start(struct s3 *s3, const struct s3_request *request,
	      struct s3_call *call, struct executor *home, task_run *done)
{
	struct reply *reply = mem_zalloc(1, sizeof(*reply));
	bool is_down = bucket.faults.down_for >> s3->process->host & 1;

	*reply = (struct reply){
		.call = call,
		.home = home,
		.done = done,
		.process = s3->process,
	};
	list_append(&s3->replies, &reply->link);
	if (s3->is_stopped) {
		s3_stop(s3);
	} else if (is_down || happens(bucket.faults.unanswered)) {
		if (!is_down)
			send_late(request);
		set_error(reply, ERR_IO);
		sim_set_in(s3->process, &reply->event,
			   draw(1, draw(1, TIMEOUT_MS_MAX)) * SIM_MS, deliver);
	} else {
		reply->request = send_request(request, draw_delay_us());
		reply->request->reply = reply;
		if (happens(bucket.faults.repeated))
			send_late(request);
	}
}
