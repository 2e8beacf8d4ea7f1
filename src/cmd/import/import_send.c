/*
 * Sending one folder of an import to the daemon
 * (server/admin/import/admin_import.c).
 *
 * The daemon first lists the hashes of the messages that the mailbox holds.
 * Each of them stands for one message of the source, so two equal messages stay
 * two, and a second run sends only what is missing.
 *
 * If the daemon keeps the source's UIDs, the messages that can keep theirs go
 * first, and the others follow in a second request.
 *
 * Failures: a message that cannot be read or is too large is named and counted.
 * So is a folder that the daemon refuses. If the user moves to another group,
 * the folder begins again. Any other refusal ends the import.
 */
#include "cmd/import/import_sender.h"

#include <ctype.h>
#include <inttypes.h>
#include <time.h>

#include "base/text/base64.h"
#include "cmd/backup/requests.h"
#include "formats/mbox_date.h"
#include "mail/strip.h"

#define HASH_CHUNK 65536
#define MOVED_PAUSE_NS 100000000 /* while a `user move` switches */
#define MOVED_TRIES_MAX 300      /* in a row that import nothing */

/* ---- the daemon's lines ---- */

/* False: the mailbox has no room for another keyword. */
static bool admit_keyword(struct sender *sender, struct slice name)
{
	buf_clear(&sender->scratch);
	for (size_t i = 0; i < name.len; i++)
		buf_add_octet(&sender->scratch, (uint8_t)tolower(name.data[i]));
	if (json_object_size(sender->keywords) < sender->folder->keywords_max)
		field_set(sender->keywords, buf_cstr(&sender->scratch),
			  json_true());
	return json_object_get(sender->keywords, buf_cstr(&sender->scratch));
}

static void take_ready(struct sender *sender, json_t *progress)
{
	const char *name;
	json_t *value;

	sender->ready = true;
	if (sender->second)
		return;
	sender->folder->opened = true;
	sender->uid_min = (uint32_t)ctl_number(progress, "uid_min");
	if (sender->folder->uidvalidity != 0 && sender->uid_min == 0)
		sender->folder->uids_lost =
			arena_printf(&sender->plan->source.arena, "%s",
				     ctl_text(progress, "uids_lost"));
	sender->folder->keywords_max = ctl_number(progress, "keywords_max");
	sender->message_max = ctl_number(progress, "message_max");
	json_object_foreach(json_object_get(progress, "keywords"), name, value)
		admit_keyword(sender, slice_str(name));
	if (field_flag(progress, "hidden")) {
		ctl_end_progress(sender->plan->ctl);
		(void)tell("warning: %s is a shared mailbox that no user can "
			   "see; grant rights with `mailbox acl`",
			   ctl_text(progress, "name"));
	}
}

static void take_list(struct sender *sender, const json_t *progress)
{
	struct uidset uids = { 0 };

	if (base64_decode(slice_str(ctl_text(progress, "held")),
			  &sender->by_uid))
		sender->err = ERR_SYNTAX;
	if (json_object_get(progress, "held_uids") &&
	    uidset_parse(&uids, slice_str(ctl_text(progress, "held_uids")),
			 SIZE_MAX))
		sender->err = ERR_SYNTAX;
	for (size_t i = 0; i < uids.count; i++)
		uidset_add(&sender->held_uids, uids.ranges[i].first,
			   uids.ranges[i].last);
	uidset_fini(&uids);
}

static void take_progress(struct sender *sender, json_t *progress)
{
	if (json_object_get(progress, "ready"))
		take_ready(sender, progress);
	else if (json_object_get(progress, "messages"))
		sender->folder->imported = sender->imported_before +
					   ctl_number(progress, "messages");
	else if (json_object_get(progress, "waiting"))
		(void)tell("waiting for another import into the same mailbox");
	else
		take_list(sender, progress);
}

/* Reads one line. False: there is none yet, or there will be no more. */
static bool receive(struct sender *sender, bool wait)
{
	json_t *line = NULL;
	enum err err;

	if (sender->answer || sender->err)
		return false;
	err = admin_client_read(&sender->plan->ctl->client, wait, &line);
	if (!err && !json_object_get(line, "progress")) {
		sender->answer = line;
		return false;
	}
	if (!err)
		take_progress(sender, json_object_get(line, "progress"));
	else if (err != ERR_END)
		sender->err = err;
	json_decref(line);
	return !err;
}

bool sender_has_ended(const struct sender *sender)
{
	return sender->sends && (sender->answer || sender->err);
}

/* If the daemon has closed its end, its refusal is still there to be read. */
static void transmit(struct sender *sender, struct slice bytes)
{
	if (!sender_has_ended(sender) &&
	    admin_client_send(&sender->plan->ctl->client, bytes))
		while (receive(sender, true))
			;
}

/* ---- what the mailbox holds ---- */

static void sort_held(struct sender *sender)
{
	for (size_t at = 0; at + SHA256_SIZE <= sender->by_uid.len;
	     at += SHA256_SIZE)
		multiset_add(&sender->held, sender->by_uid.data + at);
	multiset_sort(&sender->held);
	if (sender->uid_min == 0)
		buf_fini(&sender->by_uid);
}

/* Of the message as the daemon stores it, with CRLF. */
static void hash_message(struct sender *sender, struct slice text,
			 struct sha256 *hash_r)
{
	struct sha256_state *state = sha256_new();
	struct mail_strip strip = { 0 };

	while (text.len > 0) {
		struct slice chunk = slice_first(text, HASH_CHUNK);

		buf_clear(&sender->scratch);
		mail_strip_feed(&strip, chunk, &sender->scratch);
		sha256_add(state, buf_slice(&sender->scratch));
		text = slice_from(text, chunk.len);
	}
	sha256_finish(&state, hash_r);
}

/* True: the mailbox has a copy that no earlier message has accounted for. */
static bool take_held(struct sender *sender, struct slice text)
{
	if (sender->held.keys.len == 0)
		return false;
	hash_message(sender, text, &sender->hash);
	return multiset_take(&sender->held, &sender->hash);
}

/* After take_held: only other folders of the account have the message. */
static bool was_moved(struct sender *sender, struct slice text)
{
	const struct ctl_import_known *known = sender->plan->options->known;

	if (!known)
		return false;
	if (sender->held.keys.len == 0)
		hash_message(sender, text, &sender->hash);
	return multiset_has(known->hashes, &sender->hash) &&
	       !multiset_has(&sender->held, &sender->hash);
}

bool sender_take_former(struct sender *sender, struct slice former,
			struct slice text)
{
	return !slice_eq(former, text) && take_held(sender, former);
}

/* ---- UIDs ---- */

/* The UID that the current message keeps, or 0. */
static uint32_t kept_uid(const struct sender *sender)
{
	return sender->uid_min != 0 ? sender->item->uid : 0;
}

/* After take_held: is the message's UID that of another message here? */
static bool has_conflict(const struct sender *sender)
{
	uint32_t uid = kept_uid(sender);
	uint64_t at;

	if (uid == 0 || uid >= sender->uid_min ||
	    !uidset_has(&sender->held_uids, uid))
		return false;
	at = uidset_rank(&sender->held_uids, uid) * SHA256_SIZE;
	return at < sender->by_uid.len &&
	       !slice_has_prefix(slice_from(buf_slice(&sender->by_uid), at),
				 sha256_slice(&sender->hash));
}

/* True: its UID is used up here, so it waits for the second request. */
static bool postpone(struct sender *sender)
{
	if (kept_uid(sender) == 0 || kept_uid(sender) >= sender->uid_min)
		return false;
	sender->folder->uid_conflicts += has_conflict(sender);
	sender->folder->renumbered++;
	sender->item->uid = 0;
	return true;
}

/* ---- a message ---- */

static json_t *flag_names(struct sender *sender)
{
	struct slice rest = buf_slice(&sender->flags.keywords);
	json_t *names = json_array();

	for (size_t i = 0; i < BACKUP_FLAGS; i++)
		if (sender->flags.system & 1u << i)
			field_append(names, backup_flag_names[i]);
	sender->folder->lost_keywords += sender->flags.lost;
	while (rest.len > 0) {
		struct slice name = slice_cut(&rest, ' ');

		if (admit_keyword(sender, name))
			field_append(names, plan_text(name));
		else
			sender->folder->lost_keywords++;
	}
	return names;
}

static void send_message(struct sender *sender, struct slice text,
			 int64_t date_s)
{
	json_t *head = FIELDS("size", text.len, "flags", flag_names(sender));

	if (date_s <= 0)
		date_s = mbox_date_of_header(slice_first(text, SNIFF_SIZE));
	if (date_s)
		field_set(head, "date", json_integer(date_s));
	if (kept_uid(sender) != 0)
		field_set(head, "uid", json_integer(kept_uid(sender)));
	buf_clear(&sender->scratch);
	field_dump(head, &sender->scratch);
	buf_add_octet(&sender->scratch, '\n');
	json_decref(head);
	if (!sender->sends) {
		sender->folder->imported++;
		return;
	}
	transmit(sender, buf_slice(&sender->scratch));
	transmit(sender, text);
	while (receive(sender, false))
		;
}

/* `number` counts within an mbox; 0 for a file of its own. */
static void skip_large(struct sender *sender, const struct source_file *file,
		       uint64_t number)
{
	struct buf text = { 0 };

	if (number)
		buf_printf(&text, "message %" PRIu64 " is ", number);
	buf_printf(&text,
		   "larger than message_max (%" PRIu64 " bytes), not imported",
		   sender->message_max);
	plan_skip(sender->plan, sender->folder, file, SKIP_TOO_LARGE,
		  buf_cstr(&text));
	buf_fini(&text);
}

static void count_present(struct sender *sender)
{
	sender->folder->present++;
	sender->folder->uid_conflicts += has_conflict(sender);
}

void sender_offer(struct sender *sender, const struct source_file *file,
		  uint64_t number, struct slice text, int64_t date_s)
{
	struct plan_folder *folder = sender->folder;

	if (!folder->opened)
		folder->skipped[folder->refusal ? SKIP_REFUSED
						: SKIP_LEFT_OUT]++;
	else if (text.len == 0)
		plan_skip(sender->plan, folder, file, SKIP_EMPTY,
			  number ? "an empty message, not imported" : NULL);
	else if (text.len > sender->message_max)
		skip_large(sender, file, number);
	else if (take_held(sender, text))
		count_present(sender);
	else if (was_moved(sender, text))
		folder->present++;
	else if (!postpone(sender))
		send_message(sender, text, date_s);
}

/* ---- the folder ---- */

json_t *import_target_args(const char *mailbox,
			   const struct ctl_import_options *options)
{
	if (mailbox)
		return json_pack("{s:s}", "name", mailbox);
	return json_pack("{s:s, s:s}", "user", options->user, "folder",
			 options->folder ? options->folder : "INBOX");
}

/* A folder that was renamed still has its UIDVALIDITY. */
static const json_t *known_target(const struct plan *plan,
				  const struct plan_folder *folder)
{
	const struct ctl_import_known *known = plan->options->known;

	return known ? json_object_get(known->folders,
				       id_key_of(folder->uidvalidity).text)
		     : NULL;
}

static struct slice path_of(const struct plan *plan,
			    const struct plan_folder *folder)
{
	const char *path = json_string_value(known_target(plan, folder));

	return path && folder->path.len > 0 ? slice_str(path) : folder->path;
}

static json_t *request_args(const struct plan *plan,
			    const struct plan_folder *folder)
{
	const struct ctl_import_options *options = plan->options;
	json_t *subscribe = plan_subscription(plan, folder);
	json_t *path = json_array();
	json_t *args = import_target_args(plan->mailbox, options);

	for (struct slice rest = path_of(plan, folder); rest.len > 0;) {
		struct slice name = slice_cut(&rest, '/');

		field_append(path,
			     json_stringn((const char *)name.data, name.len));
	}
	field_set(args, "path", path);
	field_set(args, "owner_id", plan->user_id);
	if (subscribe)
		field_set(args, "subscribe", subscribe);
	if (options->dry_run)
		field_set(args, "dry", "yes");
	return args;
}

static bool has_error(const struct sender *sender, enum err err)
{
	return field_is(sender->answer, "error", err_name(err));
}

/* After a refusal the daemon closes the connection. */
static void pass_over(struct sender *sender)
{
	struct plan *plan = sender->plan;

	sender->folder->refusal = arena_printf(
		&plan->source.arena, "%s", ctl_text(sender->answer, "text"));
	json_decref(sender->answer);
	sender->answer = NULL;
	sender->err = ctl_reconnect(plan->ctl);
}

static void open_folder(struct sender *sender)
{
	struct plan_folder *folder = sender->folder;
	struct plan *plan = sender->plan;
	json_t *args = request_args(plan, folder);

	if (folder->uidvalidity != 0)
		field_set(args, "uids",
			  FIELDS("validity", folder->uidvalidity, "next",
				 folder->uidnext, "reuse",
				 plan->options->reuse_uidvalidity, "salvaged",
				 json_boolean(plan->options->known)));
	sender->err =
		admin_client_request(&plan->ctl->client, "import.folder", args);
	while (!folder->opened && receive(sender, true))
		;
	if (!folder->opened && folder->path.len > 0 &&
	    (has_error(sender, ERR_INVALID) || has_error(sender, ERR_LIMIT) ||
	     has_error(sender, ERR_CANNOT)))
		pass_over(sender);
	sender->sends = folder->opened && !plan->options->dry_run;
	sort_held(sender);
}

static bool must_repeat(const struct sender *sender)
{
	return sender->may_repeat && has_error(sender, ERR_MOVED);
}

static enum ctl_status conclude(struct sender *sender)
{
	struct ctl *ctl = sender->plan->ctl;

	if (sender->answer && field_flag(sender->answer, "ok"))
		return CTL_DONE;
	if (!sender->answer && !sender->err)
		return CTL_DONE;
	if (must_repeat(sender))
		return CTL_NOT_DONE;
	ctl_end_progress(ctl);
	if (sender->answer) {
		ctl_print_failure(ctl, sender->answer);
		return ctl_failure_status(sender->answer);
	}
	(void)tell(
		"lost the connection to murderd; %s may not have been imported",
		sender->uid_min && !sender->second
			? "the last folder"
			: "some of the last 100 messages");
	return CTL_UNKNOWN;
}

static enum ctl_status send_request(struct sender *sender)
{
	if (!sender->answer && !sender->err)
		sender_read_items(sender);
	if (sender->sends)
		transmit(sender, SLICE_LIT("{\"end\":true}\n"));
	while (sender->ready && receive(sender, true))
		;
	return conclude(sender);
}

static bool has_unnumbered(const struct sender *sender)
{
	for (size_t i = 0; sender->uid_min && i < sender->folder->count; i++)
		if (sender->folder->items[i].uid == 0)
			return true;
	return false;
}

/* What the mailbox held at the first request still decides what is missing. */
static enum ctl_status send_unnumbered(struct sender *sender)
{
	struct plan *plan = sender->plan;
	json_t *args;

	json_decref(sender->answer);
	sender->answer = NULL;
	sender->second = true;
	sender->ready = false;
	sender->imported_before = sender->folder->imported;
	if (sender->sends) {
		args = request_args(plan, sender->folder);
		field_set(args, "list", json_false());
		sender->err = admin_client_request(&plan->ctl->client,
						   "import.folder", args);
	}
	while (sender->sends && !sender->ready && receive(sender, true))
		;
	return send_request(sender);
}

/* `*repeat` says whether another try is allowed, and then whether it is due. */
static enum ctl_status try_folder(struct plan *plan, struct plan_folder *folder,
				  bool *repeat)
{
	struct sender sender = {
		.plan = plan,
		.folder = folder,
		.may_repeat = *repeat,
		.held.key_size = SHA256_SIZE,
		.keywords = json_object(),
	};
	enum ctl_status status;

	if (json_is_false(known_target(plan, folder)))
		folder->refusal =
			"more users can read the folder here than in "
			"the export; rename it or change its ACL, and "
			"repeat the command";
	else if (!folder->serial)
		open_folder(&sender);
	status = send_request(&sender);
	if (status == CTL_DONE && has_unnumbered(&sender))
		status = send_unnumbered(&sender);
	*repeat = must_repeat(&sender);
	uidset_fini(&sender.held_uids);
	buf_fini(&sender.by_uid);
	multiset_fini(&sender.held);
	json_decref(sender.keywords);
	json_decref(sender.answer);
	source_view_fini(&sender.view);
	buf_fini(&sender.text);
	buf_fini(&sender.former);
	buf_fini(&sender.scratch);
	format_flags_fini(&sender.flags);
	return status;
}

/* Each try finds what the earlier ones have imported, as a second run would. */
enum ctl_status import_send(struct plan *plan, struct plan_folder *folder)
{
	const struct timespec pause = { .tv_nsec = MOVED_PAUSE_NS };
	const struct plan_folder before = *folder;
	uint64_t messages_done = plan->messages_done;
	uint64_t bytes_done = plan->bytes_done;
	uint64_t imported = 0;
	unsigned tries = 0;
	enum ctl_status status;

	for (;;) {
		bool repeat = ++tries < MOVED_TRIES_MAX;

		status = try_folder(plan, folder, &repeat);
		if (!repeat)
			break;
		/* tidy: allow nanosleep: nothing else happens meanwhile */
		nanosleep(&pause, NULL);
		if (ctl_reconnect(plan->ctl)) {
			ctl_end_progress(plan->ctl);
			(void)tell("lost the connection to murderd");
			break;
		}
		if (folder->imported > 0)
			tries = 0;
		imported += folder->imported;
		folder->imported = 0;
		folder->present = 0;
		folder->opened = false;
		memcpy(folder->skipped, before.skipped, sizeof(before.skipped));
		plan->restarted = true;
		plan->messages_done = messages_done;
		plan->bytes_done = bytes_done;
	}
	plan->restarted = false;
	folder->imported += imported;
	folder->present -=
		imported < folder->present ? imported : folder->present;
	return status;
}
