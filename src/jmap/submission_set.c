/*
 * EmailSubmission/set: checks a message and its envelope, and queues it.
 */
#include "base/text/letter_case.h"
#include "jmap/blob.h"
#include "jmap/email/list.h"
#include "jmap/message/dates.h"
#include "jmap/outgoing.h"
#include "jmap/personal.h"
#include "jmap/standard/set.h"
#include "jmap/submission.h"
#include "mail/mime.h"

#define LOGGED_ID_MAX 1024 /* bytes; the log cuts earlier */

struct submitting {
	json_t *submissions; /* by id, with those of this call */
	json_t *emails;      /* from the id of an item that succeeded */
	struct jmap_pages pages;
	struct buf *text;
	/* of the current creation */
	json_t *given;
	json_t *record;
	uint8_t email[JMAP_EMAIL_ID_SIZE];
	const json_t *identity; /* NULL: the client has named none */
	json_t *sender;
	json_t *recipients;
	struct slice message_id;
};

/* ---- the envelope ---- */

static bool is_address_object(const json_t *address)
{
	const json_t *parameters = jmap_member(address, "parameters");

	return json_is_string(json_object_get(address, "email")) &&
	       (!parameters || (json_is_object(parameters) &&
				json_object_size(parameters) == 0));
}

/* False: it is malformed, or asks for an SMTP extension. */
static bool read_envelope(struct submitting *s, const json_t *envelope)
{
	const json_t *from = jmap_member(envelope, "mailFrom");
	json_t *address;

	if (!from)
		from = jmap_member(envelope,
				   "mailfrom"); /* as aerc spells it */
	s->sender = json_object_get(from, "email");
	JMAP_EACH (json_object_get(envelope, "rcptTo"), i, address) {
		if (!is_address_object(address))
			return false;
		json_array_append(s->recipients,
				  json_object_get(address, "email"));
	}
	return is_address_object(from) &&
	       json_is_array(json_object_get(envelope, "rcptTo"));
}

static json_t *address_object(json_t *email)
{
	return json_pack("{sO sn}", "email", email, "parameters");
}

/* Removes repeats. Returns a SetError, or NULL. */
static json_t *check_recipients(struct jmap_job *job, struct submitting *s)
{
	json_t *seen = jmap_hold(job, json_object());
	json_t *invalid = jmap_hold(job, json_array()), *address;
	json_t *given = s->recipients;

	s->recipients = jmap_hold(job, json_array());
	JMAP_EACH (given, i, address) {
		if (!jmap_is_mail_address(jmap_slice(address)))
			json_array_append(invalid, address);
		else if (!json_object_get(seen, json_string_value(address)))
			json_array_append(s->recipients, address);
		json_object_set(seen, json_string_value(address), json_true());
	}
	if (json_array_size(invalid) > 0)
		return json_pack("{ss sO}", "type", "invalidRecipients",
				 "invalidRecipients", invalid);
	/* The parser ignores the addresses above its limit. */
	if (json_array_size(s->recipients) > JMAP_RECIPIENTS_MAX ||
	    json_array_size(given) >= MAIL_ADDRESSES_MAX)
		return json_pack("{ss si}", "type", "tooManyRecipients",
				 "maxRecipients", JMAP_RECIPIENTS_MAX);
	return json_array_size(s->recipients) == 0
		       ? jmap_set_error("noRecipients", NULL)
		       : NULL;
}

/* Twake Mail names no identity. It is that of the author, or the main one. */
static const json_t *identity_for(const struct jmap_job *job,
				  const json_t *from)
{
	json_t *objects = job->personal->objects;
	json_t *identity;
	const char *id;

	JMAP_EACH_MEMBER (objects, id, identity)
		if (letter_case_eq(
			    jmap_slice(json_object_get(identity, "email")),
			    jmap_slice(from)))
			return identity;
	return json_object_iter_value(json_object_iter(objects));
}

/* Returns a SetError, or NULL. */
static json_t *check_senders(struct jmap_job *job, struct submitting *s,
			     struct slice message)
{
	json_t *from = jmap_hold(job, jmap_plain_addresses(message, "From"));
	json_t *all = jmap_hold(job, jmap_plain_addresses(message, "Sender"));
	json_t *address;

	if (!jmap_header_is_plain(message))
		return jmap_set_error("invalidEmail",
				      "its header is malformed");
	if (!all)
		return json_pack("{ss s[s]}", "type", "invalidEmail",
				 "properties", "sender");
	if (json_array_size(from) == 0)
		return json_pack("{ss s[s]}", "type", "invalidEmail",
				 "properties", "from");
	json_array_extend(all, from);
	if (!s->sender)
		s->sender = json_array_get(all, 0);
	json_array_append(all, json_object_get(s->identity, "email"));
	JMAP_EACH (all, i, address)
		if (!jmap_is_own_address(job, jmap_slice(address)))
			return jmap_set_error(
				"forbiddenFrom",
				arena_printf(&job->arena,
					     "%.300s is not your address",
					     json_string_value(address)));
	return jmap_is_own_address(job, jmap_slice(s->sender))
		       ? NULL
		       : jmap_set_error("forbiddenMailFrom", NULL);
}

/* ---- a creation ---- */

static void accept_item(struct jmap_job *job, const json_t *object,
			json_t *result)
{
	struct submitting *s = job->state;

	json_object_set(s->emails,
			json_string_value(json_object_get(object, "id")),
			json_object_get(object, "emailId"));
	jmap_set_accept(job, result);
}

static void submitted(struct jmap_job *job)
{
	struct submitting *s = job->state;
	json_t *object;

	if (job->ask.err == ERR_OVERQUOTA) {
		jmap_set_refuse(
			job, jmap_set_error("rateLimit",
					    "too much of your mail is queued"));
		return;
	}
	if (job->ask.err) {
		jmap_set_refuse_ask(job);
		return;
	}
	object = jmap_submission_json(job->ask.submit.number,
				      json_incref(s->record));
	json_object_set_new(s->submissions,
			    json_string_value(json_object_get(object, "id")),
			    object);
	accept_item(job, object, jmap_differences(s->given, object, false));
}

static void submit(struct jmap_job *job)
{
	struct submitting *s = job->state;
	size_t count = json_array_size(s->recipients);
	struct slice *recipients =
		arena_zalloc(&job->arena, count, sizeof(*recipients));
	json_t *to = json_array(), *address;

	JMAP_EACH (s->recipients, i, address) {
		recipients[i] = jmap_slice(address);
		json_array_append_new(to, address_object(address));
	}
	json_object_set(s->record, "identityId",
			json_object_get(s->identity, "id"));
	json_object_set_new(s->record, "envelope",
			    json_pack("{so so}", "mailFrom",
				      address_object(s->sender), "rcptTo", to));
	buf_fini(s->text);
	jmap_add_json(s->record, s->text);
	job->ask.submit =
		(struct jmap_ask_submit){ .open = job->open,
					  .sender = jmap_slice(s->sender),
					  .recipients = recipients,
					  .count = count,
					  .message_id = s->message_id,
					  .record = buf_slice(s->text) };
	jmap_try(job, JMAP_ASK_SUBMIT, submitted);
}

static struct slice find_message_id(struct slice message)
{
	struct mail_header_field field;

	while (mail_header_next(&message, &field))
		if (slice_eq_nocase(field.name, SLICE_LIT("Message-ID")))
			return slice_first(slice_trim(field.value),
					   LOGGED_ID_MAX);
	return SLICE_NONE;
}

static void check_message(struct jmap_job *job)
{
	struct slice message = buf_slice(&job->blob->bytes);
	struct submitting *s = job->state;
	json_t *error;

	if (!job->blob->exists)
		error = jmap_invalid("emailId", NULL);
	else if (job->blob->is_too_large)
		error = json_pack("{ss sI}", "type", "tooLarge", "maxSize",
				  (json_int_t)job->context->message_max);
	else
		error = check_senders(job, s, message);
	if (!error)
		error = check_recipients(job, s);
	if (error) {
		jmap_set_refuse(job, error);
		return;
	}
	s->message_id = arena_slice(&job->arena, find_message_id(message));
	buf_clear(s->text);
	jmap_add_without_bcc(message, s->text);
	buf_fini(&job->blob->bytes);
	job->ask.stage = (struct jmap_ask_stage){ .open = job->open,
						  .bytes = buf_slice(s->text),
						  .is_first = true };
	jmap_ask(job, JMAP_ASK_STAGE, submit);
}

static void look_up_senders(struct jmap_job *job)
{
	struct slice message = buf_slice(&job->blob->bytes);
	struct submitting *s = job->state;
	json_t *all = jmap_hold(job, jmap_plain_addresses(message, "From"));

	if (!s->identity)
		s->identity = identity_for(job, json_array_get(all, 0));
	json_array_extend(
		all, jmap_hold(job, jmap_plain_addresses(message, "Sender")));
	json_array_append(all, s->sender);
	json_array_append(all, json_object_get(s->identity, "email"));
	jmap_check_senders(job, all, check_message);
}

static void take_recipients(struct jmap_job *job)
{
	const struct jmap_blob *blob = job->blob;
	struct submitting *s = job->state;

	if (blob->excerpt.has_failed) {
		jmap_give_up_on(job, &blob->hash);
	} else if (blob->root->body_begin > MIME_HEADER_MAX) {
		jmap_set_refuse(job, jmap_set_error("invalidEmail",
						    "its header is too large"));
	} else {
		jmap_add_addresses(blob->root->envelope->to, s->recipients);
		jmap_add_addresses(blob->root->envelope->cc, s->recipients);
		jmap_add_addresses(blob->root->envelope->bcc, s->recipients);
		look_up_senders(job);
	}
}

static void find_recipients(struct jmap_job *job)
{
	const struct submitting *s = job->state;

	if (jmap_member(s->given, "envelope") || job->blob->bytes.len == 0)
		look_up_senders(job);
	else
		jmap_blob_parse(job, take_recipients);
}

static void load_email(struct jmap_job *job)
{
	struct submitting *s = job->state;
	struct jmap_email email;

	if (!jmap_pages_next(&s->pages, &email) || !email.exists) {
		jmap_set_refuse(job, jmap_invalid("emailId", NULL));
		return;
	}
	s->record = jmap_hold(
		job,
		json_pack("{ss ss so}", "emailId", jmap_email_id(email.id).text,
			  "threadId",
			  jmap_number_id(JMAP_THREAD_LETTER, email.thread).text,
			  "sendAt", jmap_utc_date_json(job->context->now_s)));
	jmap_blob_load(job, job->open,
		       slice_str(jmap_blob_id(0, email.id).text),
		       job->context->message_max, find_recipients);
}

/* Returns the property that is invalid, or NULL. */
static const char *read_creation(struct jmap_job *job, struct submitting *s)
{
	struct slice identity = jmap_resolve(
		job, jmap_slice(jmap_member(s->given, "identityId")));
	const json_t *envelope = jmap_member(s->given, "envelope");

	s->sender = NULL;
	s->recipients = jmap_hold(job, json_array());
	s->identity = identity.len == 0
			      ? NULL
			      : json_object_getn(job->personal->objects,
						 (const char *)identity.data,
						 identity.len);
	if (!s->identity && (jmap_member(s->given, "identityId") ||
			     json_object_size(job->personal->objects) == 0))
		return "identityId";
	if (!jmap_email_of(jmap_resolve(job, jmap_slice(jmap_member(
						     s->given, "emailId"))),
			   s->email))
		return "emailId";
	return envelope && !read_envelope(s, envelope) ? "envelope" : NULL;
}

static void create(struct jmap_job *job)
{
	const struct jmap_ask_addresses *own = &job->personal->addresses;
	const char *refusal =
		own->login_refusal ? own->login_refusal : own->server_refusal;
	struct submitting *s = job->state;
	const char *invalid;

	s->given = jmap_set_apply(job, NULL,
				  "identityId emailId envelope undoStatus");
	if (!s->given)
		return;
	invalid = read_creation(job, s);
	jmap_pages_of_ids(job, &s->pages, slice_of(s->email, sizeof(s->email)),
			  0);
	if (refusal)
		jmap_set_refuse(job,
				jmap_set_error("forbiddenToSend", refusal));
	else if (invalid || !jmap_pages_turn(job, &s->pages, load_email))
		jmap_set_refuse(
			job, jmap_invalid(invalid ? invalid : "emailId", NULL));
}

/* ---- existing submissions ---- */

static json_t *find_item(struct jmap_job *job)
{
	const struct submitting *s = job->state;
	json_t *object = json_object_get(s->submissions, job->set->item->id);

	if (!object)
		jmap_set_refuse(job, jmap_set_error("notFound", NULL));
	return object;
}

static void update(struct jmap_job *job)
{
	json_t *old = find_item(job);
	const json_t *now = old ? jmap_set_apply(job, old, "undoStatus") : NULL;
	struct slice status = jmap_slice(json_object_get(now, "undoStatus"));

	if (!now)
		return;
	if (slice_eq(status, SLICE_LIT("final")))
		accept_item(job, old, NULL);
	else if (slice_eq(status, SLICE_LIT("canceled")))
		jmap_set_refuse(job, jmap_set_error("cannotUnsend", NULL));
	else
		jmap_set_refuse(job, jmap_invalid("undoStatus", NULL));
}

static void forgotten(struct jmap_job *job)
{
	job->open->is_stale = true;
	accept_item(job, find_item(job), NULL);
}

static void destroy(struct jmap_job *job)
{
	job->ask.forget.open = job->open;
	if (find_item(job) && jmap_number_of(JMAP_SUBMISSION_LETTER,
					     slice_str(job->set->item->id),
					     &job->ask.forget.number))
		jmap_ask(job, JMAP_ASK_FORGET, forgotten);
}

/* ---- the call ---- */

/* The email of a submission that this call has handled; or NULL. */
static json_t *email_of(const struct jmap_job *job, const char *submission)
{
	const struct submitting *s = job->state;
	struct slice id = jmap_resolve(job, slice_str(submission));

	return json_object_getn(s->emails, (const char *)id.data, id.len);
}

static void change_emails(struct jmap_job *job)
{
	json_t *updates = jmap_hold(job, json_object());
	json_t *removals = jmap_hold(job, json_array()), *value;
	const char *key;

	JMAP_EACH_MEMBER (jmap_arg(job, "onSuccessUpdateEmail"), key, value)
		if (email_of(job, key))
			json_object_set(updates,
					json_string_value(email_of(job, key)),
					value);
	JMAP_EACH (jmap_arg(job, "onSuccessDestroyEmail"), i, value)
		json_array_append(removals,
				  email_of(job, json_string_value(value)));
	if (json_object_size(updates) + json_array_size(removals) > 0)
		jmap_imply_email_set(job, json_pack("{sO sO sO}", "accountId",
						    jmap_arg(job, "accountId"),
						    "update", updates,
						    "destroy", removals));
	jmap_done(job);
}

static void finish(struct jmap_job *job)
{
	jmap_set_report_logged(job, JMAP_TYPE_SUBMISSION, change_emails);
}

static void begin(struct jmap_job *job)
{
	static const struct jmap_set_type type = { { create, update, destroy },
						   NULL,
						   finish };

	jmap_set_begin(job, &type, "create",
		       jmap_state(&job->open->states, JMAP_TYPE_SUBMISSION));
}

static void read_identities(struct jmap_job *job)
{
	struct submitting *s = job->state = JMAP_NEW(job, struct submitting);

	s->submissions = job->personal->objects;
	s->emails = jmap_hold(job, json_object());
	s->text = jmap_buf(job);
	if (jmap_arg(job, "create")) {
		jmap_identities_read(job, begin);
		job->ask.addresses.sends = true;
	} else {
		begin(job);
	}
}

void jmap_submission_set(struct jmap_job *job)
{
	jmap_submissions_read(job, read_identities);
}
