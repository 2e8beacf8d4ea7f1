/*
 * The life of accesses and handles, and their events (mail_access.h).
 */
#include "server/mail/mailbox/mail_access.h"

#include "base/panic.h"
#include "node/core/node.h"
#include "node/core/node_read.h"
#include "node/settings/user_names.h"
#include "server/mail/mailbox/administration.h"
#include "server/mail/mailbox/channel/channel_near.h"
#include "server/mail/mailbox/imap_reroute.h"
#include "server/mail/mailbox/mail_find.h"
#include "server/mail/mailbox/ops/op_append.h"
#include "server/mail/mailbox/ops/op_list.h"

/* ---- accesses ---- */

void mail_access_init(struct mail_access *access, struct server_loop *loop,
		      const struct mail_hooks *hooks)
{
	*access = (struct mail_access){ .loop = loop, .hooks = hooks };
	list_init(&access->handles);
}

void mail_access_set_plain_user(struct mail_access *access,
				const struct login_user *from)
{
	struct mail_user *user = &access->user;

	buf_set(&user->name, from->name);
	user->id = from->id;
	user->group = from->group;
	user->actor =
		actor_user(NULL, user_names_site(access->loop->node->settings),
			   buf_slice(&user->name), from->id, PROOF_NONE);
	user_names_view(access->loop->node->settings, buf_slice(&user->name),
			&user->ns);
}

void mail_access_set_user(struct mail_access *access,
			  const struct login_user *from)
{
	mail_access_set_plain_user(access, from);
	administration_begin(access, from->credential != 0 ? PROOF_APPLICATION
							   : PROOF_LOGIN);
}

void mail_access_set_operator(struct mail_access *access)
{
	access->user.actor =
		actor_operator(user_names_site(access->loop->node->settings));
}

void mail_access_read_as_owner(struct mail_access *access,
			       const struct directory_mailbox *mailbox)
{
	MUST(mail_user_is_operator(&access->user));
	access->user.id = names_is_personal(mailbox->name) ? mailbox->root : 0;
	access->user.group = mailbox->group;
}

void mail_access_logout(struct mail_access *access)
{
	buf_fini(&access->user.name);
	access->user = (struct mail_user){ 0 };
}

void mail_access_expects(struct mail_access *access)
{
	if (access->hooks->expects)
		access->hooks->expects(access, true);
}

bool mail_access_is_deserted(struct mail_access *access)
{
	return access->hooks->is_deserted && access->hooks->is_deserted(access);
}

/* ---- the open mailbox ---- */

void mail_handle_saw(struct mail_handle *handle, uint32_t group, uint64_t index)
{
	if (handle->far && group == handle->group &&
	    (index > handle->floor || handle->floor == MAIL_FLOOR_NEWEST))
		handle->floor = index;
}

void mail_handle_unwatch(struct mail_handle *handle)
{
	channels_leave(handle);
	server_loop_unwatch(handle->access->loop, &handle->watcher);
	open_name_forget(handle);
	handle->gone = false;
	handle->moved = false;
}

bool mail_handle_review(struct mail_handle *handle)
{
	struct replica *directory = node_directory(handle->access->loop->node);
	uint64_t applied = replica_applied(directory);
	struct directory_mailbox mailbox;
	struct permit permit = { 0 };
	struct store_txn *txn;
	bool found;
	bool ok;

	if (!node_read_replica(directory, &txn))
		return false;
	found = mail_find_id(txn, handle->watcher.mailbox->id,
			     mail_user_is_operator(&handle->access->user),
			     &mailbox);
	if (found) {
		permit = permit_for_mailbox(txn, &handle->access->user.actor,
					    &mailbox);
		mail_access_saw_mailbox(handle->access, &mailbox);
		open_name_compare(handle, txn, &mailbox);
	} else {
		handle->name.differs = false;
	}
	ok = store_txn_error(txn) == ERR_NONE;
	store_end(&txn);
	handle->gone = (ok && !found) || handle->name.is_lost;
	if (ok && found) {
		handle->permit = permit_without_powers(permit);
		handle->rights_index = applied;
	}
	return ok;
}

void mail_handle_changed(struct mail_handle *handle)
{
	if (handle->access->hooks->changed)
		handle->access->hooks->changed(handle);
}

void mail_handle_is_behind(struct mail_handle *handle)
{
	if (handle->access->hooks->behind)
		handle->access->hooks->behind(handle);
}

/* Changes count only in the replica that the handle reads. */
static void mailbox_changed(struct watcher *watcher)
{
	struct mail_handle *handle =
		container_of(watcher, struct mail_handle, watcher);

	if (!handle->far)
		mail_handle_changed(handle);
}

/* The serving end of a channel checks the rights of each request instead. */
static void rights_changed(struct watcher *watcher)
{
	struct mail_handle *handle =
		container_of(watcher, struct mail_handle, watcher);
	const struct mail_access *access = handle->access;

	if (access->serves_channel || !mail_handle_review(handle))
		return;
	if (handle->gone || handle->moved)
		mail_handle_is_behind(handle);
	if (access->hooks->rights)
		access->hooks->rights(
			handle,
			handle->gone ? 0 : imap_rights_shown(&handle->permit));
}

/* ---- handles ---- */

void mail_handle_init(struct mail_handle *handle, struct mail_access *access)
{
	*handle = (struct mail_handle){
		.access = access,
		.watcher = { .changed = mailbox_changed,
			     .rights = rights_changed },
	};
	list_init(&handle->watcher.link);
	list_init(&handle->channels);
	list_append(&access->handles, &handle->in_access);
}

void mail_handle_reset(struct mail_handle *handle)
{
	mail_handle_unwatch(handle);
	if (handle->save)
		append_abandon(handle);
	if (handle->list)
		list_names_free(&handle->list);
	channels_close(handle);
}

void mail_handle_close(struct mail_handle *handle)
{
	mail_handle_reset(handle);
	list_remove(&handle->in_access);
	handle->closing = true;
	mail_handle_check_closed(handle);
}

void mail_handle_check_closed(struct mail_handle *handle)
{
	if (handle->closing && list_empty(&handle->channels) &&
	    handle->access->hooks->closed)
		handle->access->hooks->closed(handle);
}
