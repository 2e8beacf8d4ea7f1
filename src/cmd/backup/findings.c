/*
 * Reports of `backup verify` to the daemon (findings.h).
 */
#include "cmd/backup/findings.h"

#include <limits.h>
#include <stdlib.h>

#include "cmd/backup/requests.h"
#include "backup/tell.h"
#include "io/s3/s3.h"
#include "server/admin/backup/fields.h"

#define NAMED_PACKS_MAX 32 /* that fit into a setting */

json_t *findings_address(const char *path)
{
	char real[PATH_MAX];
	struct slice text = slice_str(
		!s3_is_url(path) && realpath(path, real) ? real : path);

	while (text.len > 1 && slice_cut_end(&text, '/'))
		continue;
	return json_stringn((const char *)text.data, text.len);
}

/* If no snapshot can be read, it may be. */
static bool may_be_own(struct archive *archive, const json_t *info)
{
	for (size_t n = json_array_size(archive->snapshots); n-- > 0;) {
		json_t *summary =
			archive_peek(archive, archive_name(archive, n));
		const json_t *cluster = json_object_get(summary, "cluster");
		const bool is_known = cluster != NULL;
		const bool is_own =
			json_equal(cluster, json_object_get(info, "cluster"));

		json_decref(summary);
		if (is_known)
			return is_own;
	}
	return true;
}

static json_t *first_names(json_t *packs)
{
	json_t *names = json_array();

	FIELD_EACH_KEY (packs, it)
		if (json_array_size(names) < NAMED_PACKS_MAX)
			field_append(names, json_object_iter_key(it));
	return names;
}

void findings_report(const struct ctl *ctl, struct archive *archive,
		     const char *damage, json_t *packs)
{
	json_t *args = FIELDS("address", findings_address(archive->path));
	json_t *info = request_if_local(ctl, "backup.info", args);

	if (damage ? field_flag(info, "takes_findings") &&
			     may_be_own(archive, info)
		   : json_object_get(info, "damaged") != NULL) {
		json_t *result;

		if (damage) {
			field_set(args, "damage", damage);
			field_set(args, "packs", first_names(packs));
			field_mark(args, "is_partial",
				   json_object_size(packs) > NAMED_PACKS_MAX);
		}
		result = request_if_local(ctl, "backup.verified", args);
		if (!result)
			(void)tell("warning: `murderctl status` does not know "
				   "this result");
		json_decref(result);
	}
	json_decref(info);
	json_decref(args);
}
