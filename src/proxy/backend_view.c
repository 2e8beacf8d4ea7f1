/*
 * The view of a login at a backend (backend_view.h). The namespaces are kept as
 * text, which is the smallest form for the many sessions that only read.
 */
#include "proxy/backend_view.h"

#include "base/digest.h"

/* Dovecot gives this GUID to every INBOX that it has copied over IMAP. */
#define COMMON_GUID "c92f64f79f0d1ed01e6d5b314f04886c"

void backend_view_copy(struct backend_view *to, const struct backend_view *from)
{
	buf_add_slice(&to->namespaces, buf_slice(&from->namespaces));
	buf_add_slice(&to->owner, buf_slice(&from->owner));
	to->inbox_id = from->inbox_id;
}

void backend_view_fini(struct backend_view *view)
{
	buf_fini(&view->namespaces);
	buf_fini(&view->owner);
}

bool backend_is_cyrus(struct slice capabilities)
{
	return imap_words_have(capabilities, "NO_ATOMIC_RENAME") ||
	       imap_words_have(capabilities, "DIGEST=SHA1");
}

/* Not a group, a negative entry, or one of Dovecot's global file. */
static bool is_user(struct slice identifier)
{
	return identifier.len > 0 && !strchr("-$!#", identifier.data[0]) &&
	       slice_find(identifier, ':') == identifier.len &&
	       !slice_eq(identifier, SLICE_LIT("anyone")) &&
	       !slice_eq(identifier, SLICE_LIT("authenticated"));
}

struct slice backend_inbox_owner(const struct imap_acl_data *acl,
				 struct slice user)
{
	struct imap_granted best = { 0 };

	for (size_t i = 0; i < acl->count; i++) {
		const struct imap_granted *entry = &acl->entries[i];
		struct slice name = entry->identifier;

		if (slice_has_prefix(name, SLICE_LIT("#")))
			name = slice_from(name, 1);
		if (slice_eq_nocase(name, user) ||
		    slice_eq(name, SLICE_LIT("owner")))
			return SLICE_NONE;
		/* Of equals the last: Dovecot adds the owner at the end. */
		if (is_user(entry->identifier) &&
		    slice_find(entry->rights, 'a') < entry->rights.len &&
		    entry->rights.len >= best.rights.len)
			best = *entry;
	}
	return best.identifier;
}

/* Of `INBOX (UIDVALIDITY 7 X-GUID 1f...)`; 0: it identifies nothing. */
static uint64_t inbox_id_of(struct slice args)
{
	struct slice items;

	(void)slice_cut(&args, '(');
	items = slice_cut(&args, ')');
	for (struct slice rest = items; rest.len > 0;) {
		struct slice name = slice_cut(&rest, ' ');
		struct slice value = slice_cut(&rest, ' ');

		if (slice_eq_nocase(name, SLICE_LIT("X-GUID")) &&
		    !slice_eq(value, SLICE_LIT(COMMON_GUID)))
			return xxh3(items);
	}
	return 0;
}

void backend_view_take(struct backend_view *view, struct slice user,
		       struct slice line)
{
	struct imap_response response;
	struct imap_acl_data acl;
	struct arena arena = { 0 };

	if (!imap_response_split(line, &response))
		return;
	if (imap_response_is(&response, "NAMESPACE")) {
		buf_set(&view->namespaces, line);
	} else if (imap_response_is(&response, "STATUS")) {
		view->inbox_id = inbox_id_of(response.args);
	} else if (imap_response_is(&response, "ACL") &&
		   imap_response_acl(&response, &arena, false, &acl)) {
		buf_set(&view->owner, backend_inbox_owner(&acl, user));
	}
	arena_fini(&arena);
}

enum imap_space_kind backend_view_locate(const struct backend_view *view,
					 struct slice mailbox,
					 struct slice *top_r)
{
	enum imap_space_kind kind = IMAP_SPACE_PERSONAL;
	const struct imap_space *spaces = NULL;
	const struct imap_space *best = NULL;
	struct imap_response response;
	struct arena arena = { 0 };
	size_t count = 0;

	*top_r = SLICE_NONE;
	if (slice_eq_nocase(mailbox, SLICE_LIT("INBOX")) ||
	    !imap_response_split(buf_slice(&view->namespaces), &response) ||
	    !imap_response_namespace(&response, &arena, false, &spaces, &count))
		count = 0;
	for (size_t i = 0; i < count; i++) {
		struct slice prefix = spaces[i].prefix.name;

		if (slice_has_prefix(mailbox, prefix) &&
		    (!best || prefix.len > best->prefix.name.len))
			best = &spaces[i];
	}
	if (best) {
		struct slice rest = slice_from(mailbox, best->prefix.name.len);

		kind = best->kind;
		*top_r = slice_cut(&rest, (uint8_t)best->separator);
	}
	arena_fini(&arena);
	return kind;
}
