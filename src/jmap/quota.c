/*
 * Quotas (RFC 9425): one for each limit that the user has.
 */
#include "jmap/personal.h"
#include "jmap/standard/changes.h"
#include "jmap/standard/get.h"
#include "jmap/standard/query.h"

#define PROPERTIES                                                   \
	"id resourceType used hardLimit scope name types warnLimit " \
	"softLimit description"

#define UNSIGNED_INT_MAX ((1ull << 53) - 1)

static json_t *quota_json(const char *id, const char *unit, uint64_t used,
			  uint64_t limit)
{
	if (limit > UNSIGNED_INT_MAX)
		limit = UNSIGNED_INT_MAX;
	return json_pack("{ss ss sI sI ss ss s[s] sn sn sn}", "id", id,
			 "resourceType", unit, "used", (json_int_t)used,
			 "hardLimit", (json_int_t)limit, "scope", "account",
			 "name", id, "types", "Email", "warnLimit", "softLimit",
			 "description");
}

static void got_quota(struct jmap_job *job)
{
	static const char *const ids[] = { "storage", "messages" };
	static const char *const units[] = { "octets", "count" };
	const struct jmap_ask_quota *quota = &job->ask.quota;

	/* A client must not see types of a capability that it does not use. */
	for (size_t i = 0; i < ARRAY_LEN(ids); i++)
		if (quota->limits[i] != JMAP_UNLIMITED &&
		    (!job->api || jmap_uses(job, JMAP_USES_MAIL)))
			json_object_set_new(job->personal->objects, ids[i],
					    quota_json(ids[i], units[i],
						       quota->used[i],
						       quota->limits[i]));
	jmap_go(job, job->personal->next);
}

void jmap_quotas_read(struct jmap_job *job, jmap_step *next)
{
	jmap_personal_begin(job, next);
	jmap_ask(job, JMAP_ASK_QUOTA, got_quota);
}

static void get(struct jmap_job *job)
{
	json_t *objects = job->personal->objects;
	json_t *storage = json_object_get(objects, "storage");
	json_t *state = jmap_listing_state(objects);

	/* Such a request is not RFC 9425's. Bulwark looks for this scope. */
	if (storage && !jmap_uses(job, JMAP_USES_QUOTA))
		json_object_set_new(storage, "scope", json_string("mail"));
	jmap_get_from(job, objects, PROPERTIES, state);
}

void jmap_quota_get(struct jmap_job *job)
{
	jmap_quotas_read(job, get);
}

static void changes(struct jmap_job *job)
{
	jmap_put(job, "updatedProperties", json_null());
	jmap_changes_from(job, job->personal->objects);
}

void jmap_quota_changes(struct jmap_job *job)
{
	jmap_quotas_read(job, changes);
}

/* ---- queries ---- */

static bool passes(const struct jmap_filter *test, void *object)
{
	static const char *const properties[] = { "name", "scope",
						  "resourceType", "types" };
	const json_t *value =
		json_object_get(object, properties[test->condition]);

	if (test->condition == 0)
		return jmap_contains(jmap_slice(value),
				     jmap_slice(test->value));
	return json_equal(json_is_array(value) ? json_array_get(value, 0)
					       : value,
			  test->value);
}

static void add_key(const struct jmap_comparator *by, const json_t *object,
		    struct buf *key)
{
	if (by->property == 0)
		jmap_key_add_text(
			by, jmap_slice(json_object_get(object, "name")), key);
	else
		jmap_key_add_number(
			by, json_integer_value(json_object_get(object, "used")),
			key);
}

static void query(struct jmap_job *job)
{
	static const struct jmap_query_type type = {
		"name:s scope:s resourceType:s type:s", passes, "name used",
		add_key
	};
	json_t *objects = job->personal->objects;
	const json_t *since = jmap_arg(job, "sinceQueryState");
	const json_t *ids = jmap_query_objects(job, &type, objects);
	struct jmap_results results = jmap_results_of(ids);
	json_t *fates = jmap_listing_fates(job, objects, since);

	if (!ids)
		return;
	if (!since)
		jmap_query_report(job, &results, jmap_listing_state(objects),
				  true);
	else if (!fates)
		jmap_fail(job, "cannotCalculateChanges", NULL);
	else
		jmap_query_report_changes(job, &results, fates,
					  jmap_listing_state(objects));
}

void jmap_quota_query(struct jmap_job *job)
{
	jmap_quotas_read(job, query);
}

void jmap_quota_query_changes(struct jmap_job *job)
{
	jmap_quotas_read(job, query);
}
