/*
 * VacationResponse (RFC 8621 section 8): the reply that the account page and
 * `murderctl vacation` also set.
 */
#include "jmap/message/dates.h"
#include "jmap/personal.h"
#include "jmap/standard/changes.h"
#include "jmap/standard/get.h"
#include "jmap/standard/set.h"
#include "mail/preview.h"

#define ID "singleton"
#define SETTABLE "isEnabled fromDate toDate subject textBody htmlBody"

static json_t *date_or_null(int64_t date_s)
{
	return date_s ? jmap_utc_date_json(date_s) : json_null();
}

static json_t *text_or_null(struct slice text)
{
	return text.len > 0 ? jmap_text(text) : json_null();
}

static json_t *put_object(struct jmap_job *job, const struct jmap_vacation *v)
{
	json_t *object = json_pack(
		"{ss sb so so so so so}", "id", ID, "isEnabled", v->enabled,
		"fromDate", date_or_null(v->from_s), "toDate",
		date_or_null(v->to_s), "subject", text_or_null(v->subject),
		"textBody", text_or_null(v->text), "htmlBody",
		text_or_null(v->html));

	json_object_set_new(job->personal->objects, ID, object);
	return object;
}

static void got_vacation(struct jmap_job *job)
{
	(void)put_object(job, &job->ask.vacation.value);
	jmap_go(job, job->personal->next);
}

void jmap_vacation_read(struct jmap_job *job, jmap_step *next)
{
	jmap_personal_begin(job, next);
	job->ask.vacation = (struct jmap_ask_vacation){ .arena = &job->arena };
	jmap_ask(job, JMAP_ASK_VACATION, got_vacation);
}

static void get(struct jmap_job *job)
{
	json_t *objects = job->personal->objects;

	jmap_get_from(job, objects, "id " SETTABLE,
		      jmap_listing_state(objects));
}

void jmap_vacation_get(struct jmap_job *job)
{
	jmap_vacation_read(job, get);
}

/* ---- VacationResponse/set ---- */

/* Returns the properties that are invalid. */
static json_t *read_object(struct jmap_job *job, const json_t *object,
			   struct jmap_vacation *v)
{
	static const char *const texts[] = { "subject", "textBody",
					     "htmlBody" };
	static const char *const dates[] = { "fromDate", "toDate" };
	struct slice *const text_of[] = { &v->subject, &v->text, &v->html };
	int64_t *const date_of[] = { &v->from_s, &v->to_s };
	const json_t *value = jmap_member(object, "isEnabled");
	json_t *invalid = jmap_hold(job, json_array());

	*v = (struct jmap_vacation){ .enabled = json_is_true(value) };
	if (value && !json_is_boolean(value))
		json_array_append_new(invalid, json_string("isEnabled"));
	for (size_t i = 0; i < ARRAY_LEN(dates); i++) {
		value = jmap_member(object, dates[i]);
		if (value &&
		    (!jmap_utc_date_parse(jmap_slice(value), date_of[i]) ||
		     *date_of[i] <= 0))
			json_array_append_new(invalid, json_string(dates[i]));
	}
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		value = jmap_member(object, texts[i]);
		*text_of[i] = jmap_slice(value);
		if (value && !json_is_string(value))
			json_array_append_new(invalid, json_string(texts[i]));
	}
	return invalid;
}

static struct slice text_of_html(struct jmap_job *job, struct slice html)
{
	const struct mime_part *part = mime_parse(
		SLICE_LIT("Content-Type: text/html; charset=utf-8\r\n\r\n"),
		&job->arena);
	struct buf *text = jmap_buf(job);

	mail_preview_all(part, html, text);
	return buf_slice(text);
}

static void stored(struct jmap_job *job)
{
	jmap_set_accept(
		job,
		jmap_differences(job->state,
				 put_object(job, &job->ask.set_vacation.value),
				 true));
}

static void change(struct jmap_job *job)
{
	const struct jmap_item *item = job->set->item;
	struct jmap_ask_set_vacation *ask = &job->ask.set_vacation;
	json_t *invalid;

	if (item->verb != JMAP_CREATE && strcmp(item->id, ID) != 0) {
		jmap_set_refuse(job, jmap_set_error("notFound", NULL));
		return;
	}
	if (item->verb != JMAP_UPDATE) {
		jmap_set_refuse(job, jmap_set_error("singleton", NULL));
		return;
	}
	job->state = jmap_set_apply(
		job, json_object_get(job->personal->objects, ID), SETTABLE);
	if (!job->state)
		return;
	invalid = read_object(job, job->state, &ask->value);
	ask->html_as_text = text_of_html(job, ask->value.html);
	if (json_array_size(invalid) > 0)
		jmap_set_refuse(job, jmap_invalid_list(json_incref(invalid)));
	else
		jmap_ask(job, JMAP_ASK_SET_VACATION, stored);
}

static void finish(struct jmap_job *job)
{
	jmap_set_report(job, jmap_listing_state(job->personal->objects));
	jmap_done(job);
}

static void begin_set(struct jmap_job *job)
{
	static const struct jmap_set_type type = { { change, change, change },
						   NULL,
						   finish };

	jmap_set_begin(job, &type, "create",
		       jmap_listing_state(job->personal->objects));
}

void jmap_vacation_set(struct jmap_job *job)
{
	jmap_vacation_read(job, begin_set);
}
