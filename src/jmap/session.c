/*
 * The session object (RFC 8620 section 2).
 */
#include <inttypes.h>

#include "jmap/email/sort.h"
#include "jmap/steps.h"

#define URN "urn:ietf:params:jmap:"

const char *const jmap_capability_names[JMAP_CAPABILITIES] = {
	[JMAP_USES_CORE] = URN "core",
	[JMAP_USES_MAIL] = URN "mail",
	[JMAP_USES_SUBMISSION] = URN "submission",
	[JMAP_USES_VACATION] = URN "vacationresponse",
	[JMAP_USES_QUOTA] = URN "quota",
};

json_t *jmap_session_state(const struct jmap_job *job)
{
	struct buf text = { 0 };
	uint64_t digest;

	pack_bytes(&text, job->context->user);
	pack_var(&text, job->context->message_max);
	pack_var(&text, job->context->upload_quota);
	buf_add_slice(&text, job->context->push_key);
	for (size_t i = 0; i < job->account_count; i++) {
		pack_var(&text, job->accounts[i].root);
		pack_bytes(&text, job->accounts[i].name);
		pack_u8(&text, job->accounts[i].is_read_only);
	}
	digest = xxh3(buf_slice(&text));
	buf_fini(&text);
	return json_sprintf("%" PRIx64, digest);
}

static json_t *capabilities(const struct jmap_job *job)
{
	json_t *all = json_object();

	json_object_set_new(
		all, jmap_capability_names[JMAP_USES_CORE],
		json_pack("{sI si si si si si si s[sss]}", "maxSizeUpload",
			  (json_int_t)jmap_upload_max(job->context),
			  "maxConcurrentUpload", JMAP_CONCURRENT_MAX,
			  "maxSizeRequest", JMAP_REQUEST_MAX,
			  "maxConcurrentRequests", JMAP_CONCURRENT_MAX,
			  "maxCallsInRequest", JMAP_CALLS_MAX,
			  "maxObjectsInGet", JMAP_GET_MAX, "maxObjectsInSet",
			  JMAP_SET_MAX, "collationAlgorithms",
			  "i;ascii-casemap", "i;octet", "i;unicode-casemap"));
	for (size_t i = JMAP_USES_MAIL; i < JMAP_CAPABILITIES; i++)
		json_object_set_new(all, jmap_capability_names[i],
				    json_object());
	if (job->context->push_key.len > 0)
		json_object_set_new(
			all, JMAP_VAPID,
			json_pack("{so}", "applicationServerKey",
				  jmap_text(job->context->push_key)));
	return all;
}

static json_t *account_capabilities(const struct jmap_job *job,
				    const struct jmap_account *account)
{
	/* Base64 adds a third, and its line ends a little more. */
	uint64_t attachments = job->context->message_max / 100 * 72;
	json_t *all = json_pack(
		"{s{} s{si sn si sI so sb}}",
		jmap_capability_names[JMAP_USES_CORE],
		jmap_capability_names[JMAP_USES_MAIL], "maxMailboxesPerEmail",
		JMAP_MAILBOXES_PER_EMAIL_MAX, "maxMailboxDepth",
		"maxSizeMailboxName", JMAP_MAILBOX_NAME_MAX,
		"maxSizeAttachmentsPerEmail", (json_int_t)attachments,
		"emailQuerySortOptions", jmap_email_sort_options(),
		"mayCreateTopLevelMailbox", account->may_create_top);

	if (!account->is_own)
		return all;
	json_object_set_new(all, jmap_capability_names[JMAP_USES_SUBMISSION],
			    json_pack("{si s{}}", "maxDelayedSend", 0,
				      "submissionExtensions"));
	json_object_set_new(all, jmap_capability_names[JMAP_USES_VACATION],
			    json_object());
	json_object_set_new(all, jmap_capability_names[JMAP_USES_QUOTA],
			    json_object());
	return all;
}

static json_t *url(const struct jmap_job *job, const char *rest)
{
	return json_sprintf("%.*s" JMAP_ROOT "%s",
			    SLICE_FMT(job->context->base_url), rest);
}

static void respond(struct jmap_job *job)
{
	json_t *accounts = json_object(), *primary = json_object();

	for (size_t i = 0; i < job->account_count; i++) {
		const struct jmap_account *account = &job->accounts[i];
		struct jmap_id id =
			jmap_number_id(JMAP_ACCOUNT_LETTER, account->root);

		json_object_set_new(
			accounts, id.text,
			json_pack("{so sb sb so}", "name",
				  jmap_text(account->name), "isPersonal",
				  account->is_own, "isReadOnly",
				  account->is_read_only, "accountCapabilities",
				  account_capabilities(job, account)));
		for (size_t k = 0; account->is_own && k < JMAP_CAPABILITIES;
		     k++)
			json_object_set_new(primary, jmap_capability_names[k],
					    jmap_id_json(id));
	}
	jmap_respond(job, 200,
		     json_pack("{so so so so so so so so so}", "capabilities",
			       capabilities(job), "accounts", accounts,
			       "primaryAccounts", primary, "username",
			       jmap_text(job->context->user), "apiUrl",
			       url(job, "api/"), "downloadUrl",
			       url(job, "download/{accountId}/{blobId}/{name}"
					"?type={type}"),
			       "uploadUrl", url(job, "upload/{accountId}/"),
			       "eventSourceUrl",
			       url(job, "events/?types={types}"
					"&closeafter={closeafter}&ping={ping}"),
			       "state", jmap_session_state(job)));
}

void jmap_serve_session(struct jmap_job *job)
{
	if (job->context->base_url.len == 0)
		jmap_refuse(job, 400, NULL, "The request has no valid Host.");
	else
		jmap_list_accounts(job, respond);
}
