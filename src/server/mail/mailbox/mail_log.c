/*
 * The events expunge, move, mailbox_delete, mailbox_rename and acl
 * (mail_log.h).
 */
#include "server/mail/mailbox/mail_log.h"

#include <inttypes.h>

#include "cluster/mailgroup/mailgroup_kept.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"

/* More UIDs continue on another line, so that none is cut off. */
#define RANGES_PER_LINE (LOG_EVENT_VALUE_MAX / sizeof("4294967295:4294967295,"))

static bool is_logged(enum err err)
{
	return err_outcome(err) != OUTCOME_NOT_DONE;
}

static void begin(const struct client *client, const char *name,
		  struct log_event *event)
{
	struct slice actor;

	client_event(client, name, event);
	log_event_text(event, "user", buf_slice(&client->user));
	if (client_login_actor(client, &actor) != 0)
		log_event_text(event, "by", actor);
}

static void end(struct log_event *event, enum err err)
{
	if (err)
		log_event_str(event, "outcome", "unknown");
	log_event_write(event, LOG_LEVEL_INFO);
}

/* A user's folder has the name that its owner sees, as in event=delivery. */
static void add_name(const struct node *node, struct slice name, bool is_target,
		     struct log_event *event)
{
	struct namespace_view view;
	struct buf folder = { 0 };
	struct buf owner = { 0 };

	if (names_add_owner(name, &owner)) {
		log_event_text(event, is_target ? "to_owner" : "owner",
			       buf_slice(&owner));
		user_names_view(node->settings, buf_slice(&owner), &view);
		if (!names_is_collection(name) &&
		    namespace_to_client(&view, name, &folder))
			name = buf_slice(&folder);
	}
	log_event_text(event, is_target ? "to" : "mailbox", name);
	buf_fini(&folder);
	buf_fini(&owner);
}

static void add_name_by_id(const struct node *node, uint64_t id, bool is_target,
			   struct log_event *event)
{
	struct directory_mailbox mailbox;
	struct buf name = { 0 };
	struct store_txn *txn;

	if (node_read_begin(node, 0, &txn)) {
		if (directory_mailbox_find_id(txn, id, &mailbox))
			buf_add_slice(&name, mailbox.name);
		store_end(&txn);
	}
	if (name.len == 0)
		buf_printf(&name, "M%" PRIx64, id);
	add_name(node, buf_slice(&name), is_target, event);
	buf_fini(&name);
}

static void write_lines(const struct log_event *head, const struct uidset *uids,
			uint32_t first_uid, enum err err)
{
	struct buf text = { 0 };

	for (size_t i = 0; i < uids->count; i += RANGES_PER_LINE) {
		struct uidset part = { .ranges = uids->ranges + i,
				       .count = uids->count - i };
		struct log_event event = *head;

		if (part.count > RANGES_PER_LINE)
			part.count = RANGES_PER_LINE;
		buf_clear(&text);
		uidset_format(&part, &text);
		log_event_number(&event, "count", uidset_size(&part));
		log_event_text(&event, "uids", buf_slice(&text));
		if (first_uid != 0) {
			log_event_number(&event, "to_uid", first_uid);
			first_uid += (uint32_t)uidset_size(&part);
		}
		end(&event, err);
	}
	buf_fini(&text);
}

/* False: nothing is to be logged. */
static bool begin_messages(struct mail_access *access, const char *name,
			   uint64_t mailbox, enum err err,
			   struct log_event *event)
{
	const struct node *node = access->loop->node;

	if (!is_logged(err) || (!node->settings->log_mail_changes &&
				!mail_user_is_operator(&access->user)))
		return false;
	if (access->client)
		begin(access->client, name, event);
	else if (access->hooks->log_begin)
		access->hooks->log_begin(access, name, event);
	else
		log_event_begin(event, name);
	add_name_by_id(node, mailbox, false, event);
	return true;
}

void mail_log_expunge(struct mail_access *access, uint64_t mailbox,
		      const struct uidset *uids, enum err err)
{
	struct log_event event;

	if (uids->count > 0 &&
	    begin_messages(access, "expunge", mailbox, err, &event))
		write_lines(&event, uids, 0, err);
}

_Static_assert(MAILGROUP_DELETER_MAX <= DIRECTORY_DELETER_MAX,
	       "a folder's deleter has the same text");

void mail_log_client_deleter(const struct node *node,
			     const struct client *client, struct buf *out)
{
	struct mailgroup_deleter deleter = { 0 };
	char host[IO_ADDR_TEXT_MAX] = "";

	if (!client || !node->settings->log_mail_changes)
		return;
	if (client->addr.kind != IO_ADDR_NONE)
		io_addr_host(&client->addr, host);
	deleter.via = slice_str(client->protocol);
	deleter.ip = slice_str(host);
	deleter.name = buf_slice(&client->user);
	(void)client_login_actor(client, &deleter.actor);
	mailgroup_deleter_format(&deleter, out);
}

void mail_log_caller_deleter(const char *caller, struct slice domain,
			     struct slice pull, struct buf *out)
{
	struct mailgroup_deleter deleter = { .name = slice_str(caller),
					     .domain = domain,
					     .pull = pull };

	deleter.via = slice_cut(&deleter.name, ':');
	mailgroup_deleter_format(&deleter, out);
}

void mail_log_deleter(const struct mail_access *access, struct buf *out)
{
	if (access->caller)
		mail_log_caller_deleter(access->caller, access->caller_domain,
					access->pull, out);
	else
		mail_log_client_deleter(access->loop->node, access->client,
					out);
}

void mail_log_move(struct mail_access *access, uint64_t mailbox,
		   const struct uidset *uids, struct slice to,
		   uint32_t first_uid, enum err err)
{
	struct log_event event;

	if (uids->count == 0 ||
	    !begin_messages(access, "move", mailbox, err, &event))
		return;
	add_name(access->loop->node, to, true, &event);
	write_lines(&event, uids, first_uid, err);
}

void mail_log_move_by_id(struct mail_access *access, uint64_t mailbox,
			 const struct uidset *uids, uint64_t to)
{
	struct log_event event;

	if (!begin_messages(access, "move", mailbox, ERR_NONE, &event))
		return;
	add_name_by_id(access->loop->node, to, true, &event);
	write_lines(&event, uids, 0, ERR_NONE);
}

void mail_log_folder(const struct node *node, const struct client *client,
		     struct slice name, struct slice to, enum err err)
{
	struct log_event event;

	if (!client || !is_logged(err))
		return;
	begin(client, to.len > 0 ? "mailbox_rename" : "mailbox_delete", &event);
	add_name(node, name, false, &event);
	if (to.len > 0)
		add_name(node, to, true, &event);
	end(&event, err);
}

/* As the arguments of SETACL. */
static void add_edit(const struct directory_set_acl *edit,
		     struct log_event *event)
{
	struct buf text = { 0 };

	buf_printf(&text, "%s%.*s", edit->entry.negative ? "-" : "",
		   SLICE_FMT(edit->entry.identifier));
	log_event_text(event, "identifier", buf_slice(&text));
	buf_clear(&text);
	if (edit->change != ACL_REPLACE)
		buf_add_octet(&text, edit->change == ACL_ADD ? '+' : '-');
	rights_add_text(edit->entry.rights, &text);
	log_event_text(event, "rights", buf_slice(&text));
	buf_fini(&text);
}

void mail_log_acl(const struct node *node, const struct client *client,
		  struct slice name, const struct directory_set_acl *edit,
		  struct slice acl, enum err err)
{
	struct log_event event;

	if (!client || !is_logged(err))
		return;
	begin(client, "acl", &event);
	add_name(node, name, false, &event);
	if (edit)
		add_edit(edit, &event);
	else
		log_event_text(&event, "acl", acl);
	end(&event, err);
}
