/*
 * murderctl sieve import: the scripts of a stopped Dovecot or Cyrus.
 *
 * A script that cannot be stored is named, the rest goes on, and the exit
 * status is 1.
 */
#include <stdio.h>
#include <unistd.h>

#include "cmd/confirm/ctl_confirm.h"
#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "cmd/scripts/ctl_sieve.h"
#include "cmd/scripts/script_files.h"
#include "formats/cyrus.h"
#include "mail/header.h"
#include "mail/word.h"

struct import {
	struct ctl *ctl;
	const char *user;
	const char *directory;
	json_t *stored;
	enum ctl_status status;
};

/* After a refusal the daemon closes the connection. */
static void store(struct import *import, struct script_upload put,
		  struct slice name, bool active)
{
	struct buf script = { 0 };
	enum ctl_status status;

	buf_add_slice(&script, name);
	put.user = import->user;
	put.script = buf_cstr(&script);
	put.activate = active ? "yes" : NULL;
	put.force = "yes";
	status = ctl_sieve_put(import->ctl, &put, import->stored);
	if (status == CTL_DONE && !import->ctl->json &&
	    !import->ctl->dry.sends_previews)
		ctl_put_line(stdout, "%s%s", put.script,
			     active ? " (active)" : "");
	if (status != CTL_DONE)
		import->status =
			ctl_reconnect(import->ctl) ? CTL_UNKNOWN : status;
	buf_fini(&script);
}

static void fail(struct import *import, const char *why)
{
	(void)tell("%s: %s", import->directory, why);
	import->status = CTL_NOT_DONE;
}

/* ---- a directory of files ---- */

/* The active script is stored first, in case not all of them fit. */
static void import_files(struct import *import)
{
	struct script_files files;

	script_files_find(import->directory, &files);
	if (files.failed)
		import->status = CTL_NOT_DONE;
	if (files.active)
		store(import,
		      (struct script_upload){ .path = files.active->path },
		      files.active->name, true);
	for (const struct script_file *file = files.first;
	     file && import->status != CTL_UNKNOWN; file = file->next) {
		if (file != files.active)
			store(import,
			      (struct script_upload){ .path = file->path },
			      file->name, false);
	}
	arena_fini(&files.arena);
}

/* ---- the mailbox #sieve of Cyrus ---- */

/* The subject is the name, the body the script, and \Flagged means active. */
static void import_message(struct import *import, struct slice rest,
			   bool active)
{
	struct mail_charsets charsets = { 0 };
	struct mail_header_field field;
	struct buf name = { 0 };
	bool is_script = false;

	while (mail_header_next(&rest, &field)) {
		if (slice_eq_nocase(field.name, SLICE_LIT("Subject")))
			mail_word_decode(field.value, &charsets, &name);
		if (slice_eq_nocase(field.name, SLICE_LIT("Content-Type")))
			is_script = slice_has_prefix_nocase(
				slice_trim(field.value),
				SLICE_LIT("application/sieve"));
	}
	if (is_script)
		store(import, (struct script_upload){ .text = rest },
		      slice_trim(buf_slice(&name)), active);
	else
		fail(import, "a message in it is not a Sieve script");
	mail_charsets_fini(&charsets);
	buf_fini(&name);
}

/* False: the directory is not a mailbox. */
static bool import_mailbox(struct import *import)
{
	struct cyrus_index index = { 0 };
	struct cyrus_record record;
	struct buf message = { 0 };
	struct buf bytes = { 0 };
	struct buf path = { 0 };
	bool found;
	bool good;

	buf_printf(&path, "%s/cyrus.index", import->directory);
	found = access(buf_cstr(&path), F_OK) == 0;
	good = found && ctl_sieve_read(buf_cstr(&path), &bytes) &&
	       !cyrus_index_open(buf_slice(&bytes), &index);
	while (good && import->status != CTL_UNKNOWN &&
	       cyrus_index_next(&index, &record)) {
		index.truncated |= record.damaged;
		if (record.damaged || record.expunged)
			continue;
		buf_clear(&path);
		buf_printf(&path, "%s/%u.", import->directory, record.uid);
		if (ctl_sieve_read(buf_cstr(&path), &message))
			import_message(import, buf_slice(&message),
				       record.system & FORMAT_FLAGGED);
		else
			import->status = CTL_NOT_DONE;
	}
	if (found && (!good || index.truncated))
		fail(import,
		     "its cyrus.index is damaged or of an unknown version");
	buf_fini(&message);
	buf_fini(&bytes);
	buf_fini(&path);
	return found;
}

/* ---- the command ---- */

enum ctl_status ctl_run_sieve_import(struct ctl *ctl,
				     const struct ctl_invocation *line)
{
	struct import import = { .ctl = ctl,
				 .user = line->args[0],
				 .directory = line->args[1],
				 .stored = json_array() };
	json_t *result = json_pack("{s:o}", "scripts", import.stored);
	bool is_empty;

	if (!import_mailbox(&import))
		import_files(&import);
	is_empty = json_array_size(import.stored) == 0;
	if (import.status == CTL_DONE && is_empty)
		ctl_would_keep_all(ctl);
	if (import.status == CTL_DONE && ctl->json &&
	    (is_empty || !ctl->dry.sends_previews))
		ctl_print_json(result);
	else if (import.status == CTL_DONE && is_empty &&
		 !ctl->dry.precedes_question)
		puts("no scripts found");
	json_decref(result);
	return import.status;
}
