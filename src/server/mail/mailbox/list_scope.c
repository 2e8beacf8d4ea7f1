/*
 * The scope of a LIST.
 *
 * Names are translated character by character, so a prefix with one more letter
 * is a name whose translation, without that letter, is the internal prefix.
 * Where the prefix does not yet decide whose name it is, or cannot be
 * translated, the scope is widened.
 */
#include "server/mail/mailbox/list_scope.h"

#include "cluster/directory/mailboxes/names.h"

static void set_all_own(struct list_scope *scope,
			const struct namespace_view *ns)
{
	buf_clear(&scope->internal);
	names_add_inbox(ns->user, &scope->internal);
	buf_add_octet(&scope->internal, '.');
}

/* Can `prefix` still grow into the prefix of that namespace? */
static bool may_become(const struct namespace_view *ns,
		       enum namespace_kind kind, struct slice prefix)
{
	struct buf head = { 0 };
	bool may = namespace_prefix(ns, kind, &head) &&
		   slice_has_prefix(buf_slice(&head), prefix);

	buf_fini(&head);
	return may;
}

/* In such a tree, clients see the root beside the folders below it. */
static bool has_named_inbox(const struct namespace_view *ns, struct slice name)
{
	return ns->layout.others_inbox && !ns->admin &&
	       namespace_kind_of(ns, name) == NAMESPACE_OTHERS;
}

/* False if no name can begin with `prefix` as it is. */
static bool translate(struct list_scope *scope, const struct namespace_view *ns,
		      struct slice prefix)
{
	struct buf *internal = &scope->internal;
	struct buf name = { 0 };
	enum err err;

	buf_add_slice(&name, prefix);
	buf_add_octet(&name, 'x');
	err = namespace_to_internal(ns, buf_slice(&name), internal);
	buf_fini(&name);
	if (err || internal->data[internal->len - 1] != 'x')
		return false;
	if (names_is_root(buf_slice(internal)) ||
	    has_named_inbox(ns, buf_slice(internal))) {
		/* A walk would pass the mailboxes of the whole site. */
		buf_clear(internal);
		scope->shared = true;
	} else if (--internal->len > NAMES_MAILBOX_MAX) {
		buf_clear(internal);
	}
	return true;
}

void list_scope_init(struct list_scope *scope, const struct namespace_view *ns,
		     struct slice prefix)
{
	*scope = (struct list_scope){ 0 };
	if (!translate(scope, ns, prefix)) {
		set_all_own(scope, ns);
		scope->shared = true;
		return;
	}
	if (may_become(ns, NAMESPACE_PERSONAL, prefix) ||
	    (ns->alternate && slice_has_prefix(ns->clash, prefix)))
		set_all_own(scope, ns);
	if (may_become(ns, NAMESPACE_OTHERS, prefix) ||
	    may_become(ns, NAMESPACE_SHARED, prefix))
		scope->shared = true;
}

void list_scope_fini(struct list_scope *scope)
{
	buf_fini(&scope->internal);
}

void list_scope_add_end(struct slice name, struct buf *out)
{
	buf_add_slice(out, name);
	buf_add_str(out, ".\xff"); /* no byte of UTF-8 is as high */
}

bool list_scope_ancestor(const struct namespace_view *ns, struct slice name,
			 size_t depth, struct slice *ancestor_r)
{
	struct buf client = { 0 };
	size_t components = 1;
	bool found;

	if (namespace_to_client(ns, name, &client))
		for (size_t i = 0; i < client.len; i++)
			components += client.data[i] == (uint8_t)ns->separator;
	buf_fini(&client);
	found = components > depth && !has_named_inbox(ns, name);
	for (; found && components > depth; components--)
		found = names_parent(name, &name);
	*ancestor_r = name;
	/* In the alternate namespace, own folders are not shown below INBOX. */
	return found && !(ns->alternate && names_is_root(name) &&
			  names_is_owner(name, ns->user));
}
