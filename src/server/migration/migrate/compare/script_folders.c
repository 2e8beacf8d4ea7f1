/*
 * A folder of a script is missing if its name changes, if it is still on the
 * old server, or if that server would have created it.
 */
#include "server/migration/migrate/compare/script_folders.h"

#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/migration/migrate/compare/view_reader.h"
#include "server/mail/sieve/folders.h"
#include "sieve/outline.h"

static void outline(const struct downloaded_script *source, struct buf *folders,
		    struct buf *includes)
{
	struct sieve_script *script = NULL;
	struct sieve_error error;

	if (!source->refused &&
	    sieve_compile_tolerant(source->name, source->text, &script,
				   &error) == ERR_NONE)
		sieve_outline(script, folders, includes);
	sieve_script_unref(&script);
}

static bool has_name(struct slice names, struct slice name)
{
	while (names.len > 0) {
		if (slice_eq(slice_cut(&names, 0), name))
			return true;
	}
	return false;
}

void script_folders_collect(const struct download *scripts, struct buf *folders)
{
	bool done[DOWNLOAD_SCRIPTS_MAX] = { false };
	struct buf includes = { 0 };

	for (int depth = 0; depth <= SIEVE_INCLUDE_DEPTH_MAX; depth++) {
		for (size_t i = 0; i < scripts->count; i++) {
			const struct downloaded_script *one =
				&scripts->scripts[i];

			if (done[i] ||
			    (!one->active &&
			     !has_name(buf_slice(&includes), one->name)))
				continue;
			done[i] = true;
			outline(one, folders, &includes);
		}
	}
	buf_fini(&includes);
}

static void check_folder(const struct settings *settings, struct store_txn *txn,
			 const struct extras_request *request,
			 struct slice folder, struct finding_set *findings)
{
	struct finding finding = { .kind = FINDING_SIEVE,
				   .user = request->owner.name };
	struct directory_mailbox mailbox;
	struct namespace_view view;
	struct buf name = { 0 };
	struct buf why = { 0 };
	bool exists = false;
	bool own = false;

	user_names_view(settings, finding.user, &view);
	if (folders_name(&view, txn, folder, &name, &why) == ERR_NONE) {
		own = names_is_owner(buf_slice(&name), finding.user);
		exists = (request->pull &&
			  pull_has_folder(request->pull, buf_slice(&name))) ||
			 (directory_mailbox_find(txn, buf_slice(&name),
						 &mailbox) &&
			  directory_is_served(&mailbox));
	}
	finding.cure = own ? "set sieve.create_folders = true if the old "
			     "server creates such folders"
			   : "migrate that folder too, and match the namespace "
			     "settings";
	if (!exists && !(own && settings->sieve.create_folders))
		finding_set_add(
			findings, finding,
			"the active Sieve script files into \"%.*s\", which "
			"does not exist here; that mail stays in INBOX",
			SLICE_FMT(folder));
	buf_fini(&name);
	buf_fini(&why);
}

void script_folders_check(struct node *node,
			  const struct extras_request *request,
			  struct slice folders, struct finding_set *findings)
{
	struct store_txn *txn;

	if (folders.len == 0)
		return;
	if (!node_read_begin(node, 0, &txn)) {
		finding_set_add(
			findings, (struct finding){ .kind = FINDING_UNCHECKED },
			"cannot look up the folders of the Sieve script");
		return;
	}
	while (folders.len > 0)
		check_folder(node->settings, txn, request,
			     slice_cut(&folders, 0), findings);
	store_end(&txn);
}
