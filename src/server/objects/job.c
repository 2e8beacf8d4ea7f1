/*
 * Reports, nested flows and requests (job.h).
 */
#include "server/objects/job.h"

#include "base/log.h"
#include "base/mem.h"
#include "node/core/cluster_clock.h"
#include "server/core/json/json_fields.h"

void bucket_report_fini(struct bucket_report *report)
{
	json_decref(report->problems);
	buf_fini(&report->pause);
	*report = (struct bucket_report){ 0 };
}

static bool list_problem(struct bucket_report *report, struct slice text)
{
	if (!report->problems)
		report->problems = json_array();
	if (json_array_size(report->problems) == JOB_PROBLEMS_MAX)
		return false;
	field_append(report->problems, text);
	return true;
}

void bucket_report_problem(struct bucket_report *report, const char *fmt, ...)
{
	struct buf text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&text, fmt, args);
	va_end(args);
	report->problem_count++;
	if (list_problem(report, buf_slice(&text)))
		LOG_WARN("objects: %s", buf_cstr(&text));
	buf_fini(&text);
}

json_t *bucket_report_json(const struct bucket_report *report)
{
	json_t *json = FIELDS(
		"bodies", report->bodies, "bytes", report->bytes, "objects",
		report->objects, "repacked", report->repacked, "deleted",
		report->deleted, "problem_count", report->problem_count,
		"problems",
		report->problems ? json_copy(report->problems) : json_array());

	if (report->pause.len > 0)
		field_set(json, "pause", buf_slice(&report->pause));
	return json;
}

void bucket_report_add(struct bucket_report *report, const json_t *other)
{
	const json_t *problem;

	report->bodies += field_number(other, "bodies");
	report->bytes += field_number(other, "bytes");
	report->objects += field_number(other, "objects");
	report->repacked += field_number(other, "repacked");
	report->deleted += field_number(other, "deleted");
	report->problem_count += field_number(other, "problem_count");
	FIELD_EACH (json_object_get(other, "problems"), problem)
		list_problem(report, field_slice(problem));
}

void bucket_job_fini(struct bucket_job *job)
{
	buf_fini(&job->why);
}

static void ended(struct flow *flow)
{
	struct bucket_job *job = container_of(flow, struct bucket_job, flow);

	s3_result_fini(&job->call.result);
	mem_free(job->page);
	job->page = NULL;
	flow_resume(job->parent, flow->err);
}

struct flow_next bucket_job_run(struct flow *parent, struct bucket_job *job,
				void *owner, const struct flow_table *table,
				unsigned next)
{
	buf_clear(&job->why);
	job->parent = parent;
	flow_init(&job->flow, parent->node, parent->loop, owner);
	flow_start(&job->flow, table, ended);
	return flow_wait(next);
}

static void answered(struct task *task)
{
	struct bucket_job *job =
		container_of(task, struct bucket_job, call.task);
	struct s3_result *result = &job->call.result;
	const struct node *node = job->flow.node;
	const uint64_t took_ms = bucket_job_now_ms(node) - job->sent_ms + 1;

	if (job->method == S3_GET && !job->spares_health)
		objects_note_read(node->objects, result,
				  job->is_timed ? (uint32_t)took_ms : 0);
	if (job->method == S3_LIST) {
		mem_free(job->page);
		job->page = result->next;
		result->next = NULL;
	}
	if (result->err)
		buf_add_str(&job->why, result->why);
	flow_resume(&job->flow, result->err);
}

struct flow_next bucket_job_request(struct bucket_job *job,
				    const struct s3_request *request,
				    unsigned next)
{
	s3_result_fini(&job->call.result);
	buf_clear(&job->why);
	job->method = request->method;
	job->is_timed = request->length == 1;
	job->sent_ms = bucket_job_now_ms(job->flow.node);
	s3_start(job->flow.node->objects->jobs, request, &job->call,
		 job->flow.home, answered);
	return flow_wait(next);
}

struct flow_next bucket_job_list(struct bucket_job *job, const char *folder,
				 unsigned next)
{
	const struct s3_request request = { .method = S3_LIST,
					    .key = folder,
					    .page = job->page };

	return bucket_job_request(job, &request, next);
}

struct flow_next bucket_job_list_objects(struct bucket_job *job,
					 uint64_t prefix, unsigned next)
{
	struct object_name folder =
		object_name_of(&(struct object_id){ .owner = prefix });

	folder.text[OBJECT_FOLDER_LEN] = '\0';
	return bucket_job_list(job, folder.text, next);
}

struct flow_next bucket_job_fail(struct bucket_job *job, enum err err,
				 const char *fmt, ...)
{
	va_list args;

	buf_clear(&job->why);
	va_start(args, fmt);
	buf_vprintf(&job->why, fmt, args);
	va_end(args);
	return flow_end(&job->flow, err);
}

int64_t bucket_job_store_time_s(const struct bucket_job *job)
{
	const int64_t now_s = job->call.result.now_s;

	return now_s ? now_s
		     : (int64_t)(node_expiry_time_ms(job->flow.node) / 1000);
}

const char *bucket_job_why(struct bucket_job *job)
{
	return job->why.len > 0 ? buf_cstr(&job->why) : err_text(job->flow.err);
}
