/*
 * Runs the method calls of an API request, in order (RFC 8620 section 3).
 *
 * Each response is written out when its call ends. Its tree is kept only if a
 * later call refers to it.
 */
#include "base/mem.h"
#include "base/panic.h"
#include "jmap/request.h"
#include "jmap/standard/get.h"
#include "jmap/steps.h"

#define VALUE_BYTES 100 /* of a parsed value, besides its text */
#define TREE_FACTOR 3   /* bytes of a response's tree for each of its text */

/* JSON that takes some milliseconds to parse or to write. */
#define LONG_STEP_BYTES ((size_t)256 * 1024)

struct jmap_api {
	json_t *request;
	json_t *calls;
	size_t begun; /* calls of the request */
	unsigned capabilities;
	json_t *created;
	json_t *responses; /* that later calls refer to */
	json_t *implied;   /* the arguments of an Email/set that is due */
	json_t *call_id;
	enum jmap_method method;
	bool takes_found_ids; /* see comes_from_index */
	size_t json_bytes;    /* since the last on_long_step */
	size_t held_bytes;
	size_t references; /* that were resolved, and the size of their values
			    */
	size_t referenced_bytes;
};

enum account_need {
	NONE,
	ANY,
	OPEN,
	EARLY,
	NEWEST
};

static const struct {
	const char *name;
	jmap_step *run;
	enum jmap_capability capability;
	enum account_need account;
	const char *arguments;
} methods[] = {
#define X(function, name, capability, account, arguments) \
	{ name, jmap_##function, JMAP_USES_##capability, account, arguments },
	JMAP_METHOD_TABLE(X)
#undef X
};

const char *jmap_method_name(enum jmap_method method)
{
	return method < JMAP_METHOD_UNKNOWN ? methods[method].name : "unknown";
}

/* ---- for the methods ---- */

json_t *jmap_member(const json_t *object, const char *name)
{
	json_t *value = json_object_get(object, name);

	return json_is_null(value) ? NULL : value;
}

void jmap_put(struct jmap_job *job, const char *name, json_t *value)
{
	json_object_set_new(job->result, name, value);
}

void jmap_put_or_null(struct jmap_job *job, const char *name, json_t *value)
{
	bool is_empty = json_object_size(value) + json_array_size(value) == 0;

	json_object_set(job->result, name, is_empty ? json_null() : value);
}

bool jmap_uses(const struct jmap_job *job, enum jmap_capability capability)
{
	return job->api && (job->api->capabilities & 1u << capability);
}

bool jmap_feeds_a_get(const struct jmap_job *job)
{
	const struct jmap_api *api = job->api;

	return jmap_request_takes_from(api->calls, api->begun, api->call_id,
				       "/get", "#ids");
}

struct slice jmap_resolve(const struct jmap_job *job, struct slice id)
{
	const json_t *known =
		job->api && id.len > 0 && id.data[0] == '#'
			? json_object_getn(job->api->created,
					   (const char *)id.data + 1,
					   id.len - 1)
			: NULL;

	return known ? jmap_slice(known) : id;
}

void jmap_note_created(struct jmap_job *job, const char *creation, json_t *id)
{
	/* A slice from jmap_resolve may still point at the one it replaces. */
	(void)jmap_hold(
		job, json_incref(json_object_get(job->api->created, creation)));
	json_object_set(job->api->created, creation, id);
}

void jmap_imply_email_set(struct jmap_job *job, json_t *args)
{
	job->api->implied = args;
}

size_t jmap_bytes_left(const struct jmap_job *job)
{
	size_t used = job->out.len + job->result_bytes;

	return used < JMAP_RESPONSE_MAX ? JMAP_RESPONSE_MAX - used : 0;
}

void jmap_fail_too_large(struct jmap_job *job)
{
	jmap_fail(job, "requestTooLarge",
		  arena_printf(&job->arena,
			       "the response would be larger than %u MiB",
			       JMAP_RESPONSE_MAX >> 20));
}

/* Jansson cannot pause, so the driver is told to let other work pass. */
static void note_json(struct jmap_job *job, size_t bytes)
{
	job->api->json_bytes += bytes;
	if (job->api->json_bytes < LONG_STEP_BYTES)
		return;
	job->api->json_bytes = 0;
	if (job->context->on_long_step)
		job->context->on_long_step();
}

static int write_bytes(const char *bytes, size_t len, void *arg)
{
	struct jmap_job *job = arg;

	note_json(job, len);
	buf_add(&job->out, bytes, len);
	return 0;
}

static int count_bytes(const char *bytes unused_arg, size_t len, void *arg)
{
	struct jmap_job *job = arg;

	note_json(job, len);
	job->result_bytes += len;
	return jmap_bytes_left(job) > 0 ? 0 : -1;
}

bool jmap_spend(struct jmap_job *job, const json_t *value)
{
	if (json_dump_callback(value, count_bytes, job,
			       JSON_COMPACT | JSON_ENCODE_ANY) == 0)
		return true;
	jmap_fail_too_large(job);
	return false;
}

/* ---- the end of a call ---- */

static void next_call(struct jmap_job *job);

static void copy_text(char *to, const char *text)
{
	(void)snprintf(to, JMAP_OUTCOME_TEXT_MAX, "%s", text ? text : "");
}

static struct jmap_outcome outcome_of(const struct jmap_job *job,
				      const char *error, const json_t *result)
{
	static const char *const lists[] = { "notCreated", "notUpdated",
					     "notDestroyed", "notCopied" };
	struct jmap_outcome outcome = { .method = job->api->method,
					.error = error };

	if (error)
		copy_text(outcome.object,
			  json_string_value(jmap_arg(job, "accountId")));
	for (size_t i = 0; i < ARRAY_LEN(lists) && !outcome.object[0]; i++) {
		void *first =
			json_object_iter(json_object_get(result, lists[i]));

		if (!first)
			continue;
		copy_text(outcome.object, json_object_iter_key(first));
		copy_text(outcome.object_error,
			  json_string_value(json_object_get(
				  json_object_iter_value(first), "type")));
	}
	return outcome;
}

/* The caller may still use the call's memory, so a later step frees it. */
static void end_call(struct jmap_job *job, const char *error, json_t *result)
{
	struct jmap_api *api = job->api;
	const struct jmap_outcome outcome = outcome_of(job, error, result);
	json_t *response = json_pack(
		"[sOO]", error ? "error" : jmap_method_name(api->method),
		result, api->call_id);
	size_t before = job->out.len;

	if (job->outcomes.len > 0)
		buf_add_octet(&job->out, ',');
	buf_add(&job->outcomes, &outcome, sizeof(outcome));
	MUST(json_dump_callback(response, write_bytes, job, JSON_COMPACT) == 0);
	if (jmap_request_refers_to(job->api->calls, job->api->begun,
				   job->api->call_id)) {
		json_array_append(api->responses, response);
		api->held_bytes += TREE_FACTOR * (job->out.len - before);
	}
	json_decref(response);
	jmap_go(job, next_call);
}

void jmap_done(struct jmap_job *job)
{
	end_call(job, NULL, job->result);
}

void jmap_fail(struct jmap_job *job, const char *type, const char *description)
{
	json_t *error = jmap_hold(job, json_pack("{ss}", "type", type));

	if (description)
		json_object_set_new(error, "description",
				    jmap_text(slice_str(description)));
	end_call(job, type, error);
}

void jmap_fail_ask(struct jmap_job *job)
{
	const char *type = "serverUnavailable";

	if (job->ask.err == ERR_NOTFOUND)
		type = "accountNotFound";
	else if (job->ask.err == ERR_LIMIT || job->ask.err == ERR_TOO_BIG ||
		 job->ask.err == ERR_LOCKED)
		type = "requestTooLarge";
	else if (job->ask.err == ERR_MISSING_BODY ||
		 job->ask.err == ERR_CORRUPT || job->ask.err == ERR_CANNOT)
		type = "serverFail";
	jmap_fail(job, type, jmap_ask_text(job));
}

/* ---- the start of a call ---- */

void jmap_echo(struct jmap_job *job)
{
	job->result = job->args;
	if (jmap_spend(job, job->result))
		jmap_done(job);
}

/* References can multiply a value, so all of a request share two limits. */
static bool resolve_reference(struct jmap_job *job, const char *key,
			      const json_t *reference)
{
	struct jmap_api *api = job->api;
	json_t *value;
	bool fits;

	if (++api->references > JMAP_REFERENCES_MAX) {
		jmap_fail(job, "requestTooLarge", "too many result references");
		return false;
	}
	note_json(job, job->out.len); /* what the path may visit */
	value = jmap_reference_find(api->responses, reference);
	if (json_object_set_new(job->args, key + 1, value)) {
		jmap_fail(job, "invalidResultReference", key);
		return false;
	}
	job->result_bytes = api->referenced_bytes;
	fits = jmap_spend(job, value);
	api->referenced_bytes = job->result_bytes;
	job->result_bytes = 0;
	return fits;
}

/* False: the call has ended. */
static bool resolve_arguments(struct jmap_job *job, json_t *given)
{
	const char *key;
	json_t *value;

	job->args = jmap_hold(job, json_object());
	JMAP_EACH_MEMBER (given, key, value) {
		if (key[0] != '#') {
			json_object_set(job->args, key, value);
		} else if (json_object_get(given, key + 1)) {
			jmap_fail(job, "invalidArguments",
				  "an argument is also given as a reference");
			return false;
		} else if (!resolve_reference(job, key, value)) {
			return false;
		}
	}
	return true;
}

static void run_method(struct jmap_job *job)
{
	if (methods[job->api->method].account >= OPEN)
		job->open = job->opening;
	jmap_go(job, methods[job->api->method].run);
}

static void open_account(struct jmap_job *job)
{
	enum account_need need = methods[job->api->method].account;
	const struct jmap_open *open = jmap_open_of(job, job->account);
	bool follows_newest = job->api->takes_found_ids && !open->is_stale &&
			      open->newest.len > 0;

	if (need == EARLY || (need == NEWEST && follows_newest))
		jmap_open_early(job, job->account, 0, run_method);
	else
		jmap_open(job, job->account, run_method);
}

static void find_account(struct jmap_job *job)
{
	json_t *id = jmap_arg(job, "accountId");

	job->account = jmap_account_of(job, jmap_slice(id));
	json_object_set(job->result, "accountId", id);
	if (!json_is_string(id))
		jmap_fail(job, "invalidArguments",
			  "accountId must be a string");
	else if (!job->account)
		jmap_fail(job, "accountNotFound", NULL);
	else if (methods[job->api->method].capability > JMAP_USES_MAIL &&
		 !job->account->is_own)
		jmap_fail(job, "accountNotSupportedByMethod", NULL);
	else if (methods[job->api->method].account >= OPEN)
		open_account(job);
	else
		jmap_go(job, run_method);
}

/* Whether an earlier call has read these ids in this account's index. */
static bool comes_from_index(struct jmap_job *job, json_t *reference)
{
	const char *name =
		json_string_value(json_object_get(reference, "name"));
	json_t *account;

	if (!name || !jmap_is_among("Email/query Email/get Thread/get", name))
		return false;
	reference = jmap_hold(job, json_copy(reference));
	json_object_set_new(reference, "path", json_string("/accountId"));
	account = jmap_reference_find(job->api->responses, reference);
	return json_equal(jmap_hold(job, account), jmap_arg(job, "accountId"));
}

/* Bulwark empties a folder page by page, until `total` says that it is done. */
static bool implies_total(const struct jmap_job *job)
{
	const struct jmap_api *api = job->api;

	return api->method == JMAP_METHOD_email_query &&
	       !jmap_arg(job, "calculateTotal") &&
	       jmap_request_takes_from(api->calls, api->begun, api->call_id,
				       "/set", "#destroy");
}

static void begin_call(struct jmap_job *job, json_t *given)
{
	enum jmap_method method = job->api->method;
	const char *fault = NULL;

	job->result = jmap_hold(job, json_object());
	if (!resolve_arguments(job, given))
		return;
	job->api->takes_found_ids =
		comes_from_index(job, json_object_get(given, "#ids"));
	if (implies_total(job))
		json_object_set_new(job->args, "calculateTotal", json_true());
	if (methods[method].arguments)
		fault = jmap_arguments_fault(
			job->args, methods[method].arguments, &job->arena);
	if (fault)
		jmap_fail(job, "invalidArguments", fault);
	else if (jmap_bytes_left(job) == 0)
		jmap_fail_too_large(job);
	else
		jmap_go(job, methods[method].account == NONE ? run_method
							     : find_account);
}

static void finish(struct jmap_job *job)
{
	json_t *state = jmap_hold(job, jmap_session_state(job));

	buf_add_str(&job->out, "],\"sessionState\":");
	jmap_add_json(state, &job->out);
	if (jmap_member(job->api->request, "createdIds")) {
		buf_add_str(&job->out, ",\"createdIds\":");
		jmap_add_json(job->api->created, &job->out);
	}
	buf_add_octet(&job->out, '}');
	jmap_respond(job, 200, NULL);
}

/* Bulwark reads the quota without naming that capability. */
static bool may_call(const struct jmap_job *job, enum jmap_method method)
{
	return jmap_uses(job, methods[method].capability) ||
	       (method == JMAP_METHOD_quota_get &&
		jmap_uses(job, JMAP_USES_MAIL));
}

static void next_call(struct jmap_job *job)
{
	struct jmap_api *api = job->api;
	json_t *call = json_array_get(api->calls, api->begun);
	const char *name = json_string_value(json_array_get(call, 0));
	json_t *implied = api->implied;

	jmap_release(job);
	job->failed = jmap_fail_ask;
	api->implied = NULL;
	if (implied) {
		api->method = JMAP_METHOD_email_set;
		begin_call(job, jmap_hold(job, implied));
		return;
	}
	if (!call) {
		finish(job);
		return;
	}
	api->begun++;
	api->call_id = json_array_get(call, 2);
	for (api->method = 0; api->method < JMAP_METHOD_UNKNOWN; api->method++)
		if (strcmp(name, methods[api->method].name) == 0)
			break;
	if (api->method == JMAP_METHOD_UNKNOWN)
		jmap_fail(job, "unknownMethod", NULL);
	else if (!may_call(job, api->method))
		jmap_fail(job, "unknownMethod",
			  "its capability is not in using");
	else
		begin_call(job, json_array_get(call, 1));
}

/* ---- the request ---- */

/* False: the job has ended. */
static bool read_capabilities(struct jmap_job *job)
{
	json_t *name;

	JMAP_EACH (json_object_get(job->api->request, "using"), i, name) {
		unsigned k = 0;

		while (k < JMAP_CAPABILITIES &&
		       strcmp(json_string_value(name),
			      jmap_capability_names[k]) != 0)
			k++;
		if (k == JMAP_CAPABILITIES &&
		    strcmp(json_string_value(name), JMAP_VAPID) != 0) {
			jmap_refuse(
				job, 400, "unknownCapability",
				arena_printf(&job->arena,
					     "The server does not have %.200s.",
					     json_string_value(name)));
			return false;
		}
		job->api->capabilities |= 1u << k;
	}
	/* Bulwark sends mail without naming the capability. */
	if (jmap_uses(job, JMAP_USES_MAIL))
		job->api->capabilities |= 1u << JMAP_USES_SUBMISSION;
	return true;
}

static void begin_calls(struct jmap_job *job)
{
	buf_add_str(&job->out, "{\"methodResponses\":[");
	jmap_go(job, next_call);
}

void jmap_serve_api(struct jmap_job *job)
{
	struct jmap_api *api = job->api = mem_zalloc(1, sizeof(*api));
	struct jmap_request_fault fault;
	size_t values;

	note_json(job, job->body.len);
	api->request = jmap_request_parse(job->route.type, job->body,
					  &job->arena, &values, &fault);
	if (!api->request) {
		jmap_add_problem(400, fault.type, fault.limit, fault.detail,
				 &job->out);
		job->refusal = fault.type;
		jmap_respond(job, 400, NULL);
		return;
	}
	api->held_bytes = job->body.len + values * VALUE_BYTES;
	api->calls = json_object_get(api->request, "methodCalls");
	api->responses = json_array();
	api->created = json_object();
	json_object_update(api->created,
			   json_object_get(api->request, "createdIds"));
	if (read_capabilities(job))
		jmap_list_accounts(job, begin_calls);
}

size_t jmap_api_memory(const struct jmap_job *job)
{
	return job->api ? job->api->held_bytes + TREE_FACTOR * job->result_bytes
			: 0;
}

void jmap_api_free(struct jmap_job *job)
{
	struct jmap_api *api = job->api;

	if (!api)
		return;
	json_decref(api->request);
	json_decref(api->created);
	json_decref(api->responses);
	json_decref(api->implied);
	mem_free(api);
}
