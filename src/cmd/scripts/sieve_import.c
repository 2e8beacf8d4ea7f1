/*
 * murderctl sieve import: the scripts of a stopped Dovecot or Cyrus.
 *
 * A script that cannot be stored is named, the rest goes on, and the exit
 * status is 1.
 */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "cmd/ctl_command.h"
#include "cmd/ctl_printable.h"
#include "cmd/scripts/ctl_sieve.h"
#include "formats/cyrus.h"
#include "mail/header.h"
#include "mail/word.h"

/* A file's name without directory and suffix; empty if it has no such one. */
static struct slice stem_of(const char *path, const char *suffix)
{
	const char *slash = strrchr(path, '/');
	struct slice name = slice_str(slash ? slash + 1 : path);

	return slice_has_suffix(name, slice_str(suffix))
		       ? slice_first(name, name.len - strlen(suffix))
		       : SLICE_NONE;
}

struct import {
	struct ctl *ctl;
	const char *user;
	struct buf directory;
	struct buf active; /* its name */
	struct buf plain;  /* the path of an active script that is no link */
	json_t *stored;
	enum ctl_status status;
};

/* Dovecot and Cyrus point to the active script with a link. */
static void find_active(struct import *import)
{
	static const char *const links[][2] = {
		{ ".dovecot.sieve", ".sieve" },
		{ "../.dovecot.sieve", ".sieve" },
		{ "defaultbc", ".bc" },
	};
	struct buf *path = &import->plain;

	for (size_t i = 0; i < ARRAY_LEN(links); i++) {
		char target[PATH_MAX] = "";

		buf_printf(path, "%s/%s", buf_cstr(&import->directory),
			   links[i][0]);
		if (readlink(buf_cstr(path), target, sizeof(target) - 1) < 0 &&
		    errno == EINVAL && strcmp(links[i][1], ".sieve") == 0)
			return;
		buf_clear(path);
		buf_add_slice(&import->active, stem_of(target, links[i][1]));
		if (import->active.len > 0)
			return;
	}
}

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
	if (status == CTL_DONE && !import->ctl->json) {
		ctl_printable_put(name, stdout);
		puts(active ? " (active)" : "");
	}
	if (status != CTL_DONE)
		import->status =
			ctl_reconnect(import->ctl) ? CTL_UNKNOWN : status;
	buf_fini(&script);
}

static void fail(struct import *import, const char *why)
{
	fprintf(stderr, "murderctl: %s: %s\n", buf_cstr(&import->directory),
		why);
	import->status = CTL_NOT_DONE;
}

/* ---- a directory of files ---- */

static void import_directory(struct import *import, DIR *directory)
{
	const struct dirent *entry;
	struct buf path = { 0 };
	bool compiled = false;

	find_active(import);
	if (import->plain.len > 0)
		store(import,
		      (struct script_upload){
			      .path = buf_cstr(&import->plain) },
		      SLICE_LIT("dovecot.orig"), true);
	while (import->status != CTL_UNKNOWN && (entry = readdir(directory))) {
		struct slice name = stem_of(entry->d_name, ".sieve");

		compiled |= stem_of(entry->d_name, ".bc").len > 0;
		if (name.len == 0)
			name = stem_of(entry->d_name, ".script");
		if (name.len == 0 ||
		    strcmp(entry->d_name, ".dovecot.sieve") == 0)
			continue;
		buf_clear(&path);
		buf_printf(&path, "%s/%s", buf_cstr(&import->directory),
			   entry->d_name);
		store(import, (struct script_upload){ .path = buf_cstr(&path) },
		      name, slice_eq(name, buf_slice(&import->active)));
	}
	if (compiled && path.len == 0)
		fail(import,
		     "it has only compiled scripts; since Cyrus 3.6 the "
		     "sources are in the directory of the user's mailbox "
		     "#sieve");
	buf_fini(&path);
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

	buf_printf(&path, "%s/cyrus.index", buf_cstr(&import->directory));
	found = access(buf_cstr(&path), F_OK) == 0;
	good = found && ctl_sieve_read(buf_cstr(&path), &bytes) &&
	       !cyrus_index_open(buf_slice(&bytes), &index);
	while (good && import->status != CTL_UNKNOWN &&
	       cyrus_index_next(&index, &record)) {
		index.truncated |= record.damaged;
		if (record.damaged || record.expunged)
			continue;
		buf_clear(&path);
		buf_printf(&path, "%s/%u.", buf_cstr(&import->directory),
			   record.uid);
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
				 .stored = json_array() };
	json_t *result = json_pack("{s:o}", "scripts", import.stored);
	DIR *directory;

	buf_printf(&import.directory, "%s/sieve", line->args[1]);
	directory = opendir(buf_cstr(&import.directory));
	if (!directory && errno == ENOENT) {
		import.directory.len = strlen(line->args[1]);
		directory = opendir(buf_cstr(&import.directory));
	}
	if (!directory)
		fail(&import, strerror(errno));
	else if (!import_mailbox(&import))
		import_directory(&import, directory);
	if (directory)
		(void)closedir(directory);
	if (import.status == CTL_DONE && ctl->json)
		ctl_print_json(result);
	else if (import.status == CTL_DONE && !json_array_size(import.stored))
		puts("no scripts found");
	json_decref(result);
	buf_fini(&import.directory);
	buf_fini(&import.active);
	buf_fini(&import.plain);
	return import.status;
}
