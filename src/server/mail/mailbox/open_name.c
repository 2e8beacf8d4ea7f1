/*
 * Compares the open mailbox's name with the directory (open_name.h).
 */
#include "server/mail/mailbox/open_name.h"

#include "cluster/directory/directory.h"
#include "server/mail/mailbox/mail_access.h"

/* A new mailbox of the name is not reported to the watchers of this one. */
static void names_changed(struct names_follower *follower)
{
	struct mail_handle *handle =
		container_of(follower, struct mail_handle, name.follower);

	handle->watcher.rights(&handle->watcher);
}

void open_name_forget(struct mail_handle *handle)
{
	server_loop_unfollow(handle->access->loop, &handle->name.follower);
	buf_fini(&handle->name.name);
	handle->name = (struct open_name){ .follower.changed = names_changed };
}

void open_name_set(struct mail_handle *handle, struct slice name)
{
	open_name_forget(handle);
	buf_add_slice(&handle->name.name, name);
}

bool open_name_is_set(const struct mail_handle *handle)
{
	return handle->name.name.len > 0;
}

void open_name_compare(struct mail_handle *handle, struct store_txn *txn,
		       const struct directory_mailbox *mailbox)
{
	struct open_name *open = &handle->name;
	struct slice name = buf_slice(&open->name);
	struct directory_mailbox holder;
	bool is_taken;

	open->differs = false;
	if (name.len > 0 && !slice_eq(mailbox->name, name)) {
		/* The directory may spell the same name in another case. */
		is_taken = directory_mailbox_find(txn, name, &holder);
		open->differs = !is_taken || holder.id != mailbox->id;
		if (open->differs &&
		    (is_taken ||
		     (names_is_inbox(name) && !names_is_inbox(mailbox->name))))
			open->is_lost = true;
	}
	if (open->differs && !open->is_lost)
		server_loop_follow(handle->access->loop, &open->follower);
	else
		server_loop_unfollow(handle->access->loop, &open->follower);
}

void open_name_follow(struct mail_handle *handle, struct slice from,
		      struct slice to)
{
	struct slice name = buf_slice(&handle->name.name);
	struct buf renamed = { 0 };

	if (name.len == 0 || handle->name.is_lost)
		return;
	if (!names_is_inbox(from) && slice_has_prefix(name, from) &&
	    (name.len == from.len || name.data[from.len] == '.')) {
		buf_add_slice(&renamed, to);
		buf_add_slice(&renamed, slice_from(name, from.len));
		open_name_set(handle, buf_slice(&renamed));
		buf_fini(&renamed);
	}
	if (mail_handle_review(handle) && handle->gone)
		mail_handle_is_behind(handle);
}

enum err open_name_confirm(struct mail_handle *handle)
{
	if (!open_name_is_set(handle))
		return ERR_NONE;
	if (!mail_handle_review(handle))
		return ERR_UNAVAILABLE;
	if (handle->name.differs)
		handle->gone = handle->name.is_lost = true;
	if (!handle->gone)
		return ERR_NONE;
	mail_handle_is_behind(handle);
	return ERR_GONE;
}
