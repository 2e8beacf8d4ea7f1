/*
 * The handler of a backup's queries (mail_query.h). Bodies are read without a
 * read index, and only the one that the request names is fetched.
 */
#include "server/admin/backup/mail_query.h"

#include "server/admin/backup/absent.h"
#include "server/offsite/changes.h"
#include "server/admin/backup/cut.h"
#include "server/admin/backup/fields.h"
#include "server/admin/backup/mail_read.h"

static bool wants_bodies(const json_t *request)
{
	return strcmp(field_string(request, "what"), "bodies") == 0;
}

static bool skips_index(struct slice text)
{
	json_t *request = field_parse(text);
	bool skips = wants_bodies(request);

	json_decref(request);
	return skips;
}

static enum err read_bodies(struct query_run *run, const json_t *request)
{
	struct sha256 hash;

	if (field_to_hash(json_object_get(request, "fetch"), &hash) &&
	    query_fetch_body(run, &hash))
		return ERR_MISSING_BODY;
	return mail_read_bodies(run, request);
}

static void read_changes(struct query_run *run, const json_t *request)
{
	json_t *answer = changes_of_group(run->txn, request);

	field_dump(answer, run->answer);
	json_decref(answer);
}

static enum err run_request(struct query_run *run)
{
	json_t *request = field_parse(run->request);
	enum err err = ERR_NONE;

	if (wants_bodies(request))
		err = read_bodies(run, request);
	else if (strcmp(field_string(request, "what"), "absent") == 0)
		err = absent_list(run, request);
	else if (strcmp(field_string(request, "what"), "departures") == 0)
		cut_answer_departures(run->txn, request, run->answer);
	else if (field_is(request, "what", "changes"))
		read_changes(run, request);
	else if (strcmp(field_string(request, "what"), "cut") == 0)
		err = cut_answer(run->txn, request, run->answer);
	else
		err = mail_read_tables(run->txn, request, run->answer);
	json_decref(request);
	return err;
}

const struct query_handler backup_query = {
	.kind = QUERY_BACKUP,
	.answer_max = BACKUP_DOCUMENT_MAX,
	.run = run_request,
	.skips_index = skips_index,
};
