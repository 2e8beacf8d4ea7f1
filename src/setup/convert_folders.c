/*
 * Dovecot's namespaces, special-use folders and inheritance of ACLs.
 */
#include "setup/convert_impl.h"

#define WHY_RENAMED "no setting gives this prefix, so its folders get new names"

struct folders {
	const struct conf_entry *top;
	struct draft *draft;
	const char *separator; /* of the personal namespace */
};

/* ---- mailboxes ---- */

static bool is_automatic(const struct conf_entry *mailbox)
{
	return strcmp(conf_take(mailbox, "auto", "no"), "no") != 0;
}

static void convert_mailbox(struct draft *draft, struct conf_entry *mailbox)
{
	struct conf_entry *uses = conf_find(mailbox, "special_use");
	struct conf_entry *automatic = conf_find(mailbox, "auto");
	struct slice name =
		slice_str(conf_take(mailbox, "name", mailbox->value));
	struct slice rest = slice_str(conf_take(mailbox, "special_use", "")),
		     use;
	bool to_create = is_automatic(mailbox);

	mailbox->mapped = true;
	while (uses && (use = conf_next_word(&rest)).len > 0) {
		const char *key = convert_folder_key(use);

		if (!key) {
			uses->reason = "special_use has only Sent, Drafts, "
				       "Trash, Junk and Archive";
			continue;
		}
		draft_add(draft, convert_use_key(use), name);
		if (to_create && !draft_find(draft, key)) {
			draft_set(draft, key, name);
			to_create = false;
		}
	}
	if (automatic && to_create)
		automatic->reason =
			"new users do not get this folder: default_folders has "
			"one for each special use";
}

/* ---- the personal namespace ---- */

/* A setting of the namespace, which may be NULL, or else the global one. */
static const struct conf_entry *find_inherited(const struct conf_entry *top,
					       const struct conf_entry *space,
					       const char *keys)
{
	const struct conf_entry *own = space ? conf_find(space, keys) : NULL;

	return own && own->value[0] ? own : conf_find(top, keys);
}

/* Without a separator, that of the storage format counts. */
static const char *default_separator(const struct conf_entry *top,
				     const struct conf_entry *space)
{
	const char *global = conf_take(top, "namespace_separator", "");
	const struct conf_entry *place = find_inherited(
		top, space, "location mail_location mail_driver");
	const struct conf_entry *layout =
		find_inherited(top, space, "mailbox_list_layout");

	if (global[0])
		return global;
	if (!place || strncmp(place->value, "maildir", 7) != 0 ||
	    strstr(place->value, "LAYOUT=fs") ||
	    strstr(place->value, "LAYOUT=index"))
		return "/";
	return layout && conf_is_one_of(slice_str(layout->value), "fs index")
		       ? "/"
		       : ".";
}

static struct conf_entry *find_personal(const struct conf_entry *top)
{
	struct conf_entry *named = NULL;

	CONF_FOREACH (space, top) {
		if (!conf_is_section(space, "namespace"))
			continue;
		if (conf_is_true(conf_take(space, "inbox", "")))
			return space;
		if (strcmp(space->value, "inbox") == 0)
			named = space;
	}
	return named;
}

static void report_prefix(struct conf_entry *space)
{
	struct conf_entry *prefix = conf_find(space, "prefix");

	(prefix ? prefix : space)->reason = WHY_RENAMED;
}

static void convert_personal(struct folders *old, struct conf_entry *space)
{
	const char *separator = conf_take(space, "separator", "");
	struct slice prefix = slice_str(conf_take(space, "prefix", ""));

	space->mapped = true;
	(void)conf_take(space, "type", NULL);
	if (separator[0])
		old->separator = separator;
	(void)slice_cut_end(&prefix, (uint8_t)old->separator[0]);
	if (slice_eq_nocase(prefix, SLICE_LIT("INBOX")))
		draft_set_bool(old->draft, "namespace.altnamespace", false);
	else if (prefix.len > 0)
		report_prefix(space);
	/* A long list is cut, and is of no use without the default folder. */
	for (int others = 0; others < 2; others++)
		CONF_FOREACH (entry, space)
			if (conf_is_section(entry, "mailbox") &&
			    is_automatic(entry) != others)
				convert_mailbox(old->draft, entry);
	convert_dovecot_expiry(space, old->draft);
}

/* ---- shared and public namespaces ---- */

/* Whether Dovecot cuts the domain off login names. */
static bool drops_domains(const struct conf_entry *top)
{
	const struct conf_entry *format =
		conf_find(top, "auth_username_format");

	return format && !strchr(format->value, '@') &&
	       (conf_is_one_of(slice_str(format->value), "%n %Ln") ||
		strstr(format->value, "username"));
}

/* The value of namespace.owner for the variables of a prefix, or NULL. */
static const char *owner_form(const struct folders *old, struct slice rest)
{
	uint8_t separator = (uint8_t)old->separator[0];
	struct slice level = slice_cut(&rest, separator);
	bool by_domain = conf_is_one_of(level, "%%d %d $domain");

	if (by_domain)
		level = slice_cut(&rest, separator);
	if (rest.len > 0)
		return NULL;
	if (conf_is_one_of(level, "%%n $username"))
		return by_domain ? "domain/user" : "short";
	if (!conf_is_one_of(level, "%%u $user"))
		return NULL;
	if (by_domain)
		return "domain/address";
	return drops_domains(old->top) ? "short" : "address";
}

static void convert_shared(struct folders *old, struct conf_entry *space,
			   bool is_public)
{
	const char *key = is_public ? "namespace.shared" : "namespace.others";
	struct slice rest = slice_str(conf_take(space, "prefix", ""));
	struct slice name = slice_cut(&rest, (uint8_t)old->separator[0]);
	const char *owner = is_public ? NULL : owner_form(old, rest);
	bool below_inbox = draft_find(old->draft, "namespace.altnamespace");
	struct conf_entry *list = conf_find(space, "list");

	(void)conf_take(space, "separator", NULL);
	if (list && strcmp(list->value, "no") == 0)
		list->reason = "LIST shows the folders of all namespaces";
	else if (list)
		list->mapped = true;
	if (name.len == 0 || conf_is_one_of(name, "INBOX") ||
	    draft_find(old->draft, key)) {
		report_prefix(space);
		return;
	}
	draft_set(old->draft, key, name);
	if (below_inbox)
		draft_set_bool(old->draft, "namespace.always_prefixes", true);
	if (owner)
		draft_set(old->draft, "namespace.owner", slice_str(owner));
	else if (!is_public || rest.len > 0)
		report_prefix(space);
	if (!is_public &&
	    conf_is_true(conf_take(
		    space, "mail_shared_explicit_inbox",
		    conf_take(old->top, "mail_shared_explicit_inbox", ""))))
		draft_set_bool(old->draft, "namespace.others_inbox", true);
}

/* Whether a public namespace has another store for each domain. */
static bool is_by_domain(const struct conf_entry *space)
{
	const struct conf_entry *place = conf_find(space, "location mail_path");
	const char *path = place ? strchr(place->value, '/') : NULL;
	bool in_braces = false; /* as in %{user | domain | lower} */

	/* After a colon come the places of private indexes. */
	for (; path && *path && (in_braces || *path != ':'); path++) {
		if (*path == '{' || *path == '}')
			in_braces = *path == '{';
		if (strncmp(path, "%d", 2) == 0 ||
		    strncmp(path, "%Ld", 3) == 0 ||
		    (in_braces && strncmp(path, "domain", 6) == 0))
			return true;
	}
	return false;
}

static void report_hidden(struct folders *old, struct conf_entry *space)
{
	if (conf_is_true(conf_take(space, "hidden", "")))
		draft_step(old->draft,
			   "Before a live migration, set hidden = no for "
			   "Dovecot's namespace \"%s\", unless it only has "
			   "other names for the users' own mail.",
			   conf_take(space, "prefix", space->value));
}

static void convert_other(struct folders *old, struct conf_entry *space)
{
	const char *type = conf_take(space, "type", "private");
	bool is_public = strcmp(type, "public") == 0;

	space->mapped = true;
	if (conf_is_true(conf_take(space, "disabled", ""))) {
		space->reason = "it is disabled";
		space->harmless = true;
	} else if (strcmp(type, "private") == 0) {
		space->reason = "Murder has one personal namespace";
		if (conf_find(space, "location mail_path") &&
		    !conf_find(space, "alias_for"))
			report_hidden(old, space);
	} else {
		report_hidden(old, space);
		convert_shared(old, space, is_public);
		if (is_public &&
		    (is_by_domain(space) ||
		     !draft_find(old->draft, "namespace.shared_by_domain")))
			draft_set_bool(old->draft, "namespace.shared_by_domain",
				       is_by_domain(space));
	}
}

static void convert_inheritance(const struct folders *old)
{
	struct conf_entry *entry =
		convert_delivery_find(old->top, "acl_defaults_from_inbox");
	bool inherits = entry && conf_is_true(entry->value);

	draft_set_bool(old->draft, "acl.inherit_from_inbox", inherits);
	if (entry)
		entry->mapped = true;
	if (inherits)
		entry->reason = "a new folder gets a copy of INBOX's ACL, "
				"which later changes to INBOX do not reach";
}

/* Without the plugin imap_acl, a migration cannot tell that there are ACLs. */
static void add_hidden_folders_step(const struct folders *old)
{
	if (convert_delivery_find(old->top, "acl acl_driver"))
		draft_step(old->draft,
			   "Look for folders that an ACL hides from their "
			   "owners; see docs/migration-checks.md.");
}

static void add_anyone_step(const struct folders *old)
{
	const struct conf_entry *anyone = convert_delivery_find(
		old->top, "acl_anyone imap_acl_allow_anyone");

	if (convert_delivery_find(old->top, "acl acl_driver") &&
	    !(anyone && conf_is_one_of(slice_str(anyone->value), "allow yes")))
		draft_step(old->draft,
			   "Tell users not to share folders with \"anyone\". "
			   "This Dovecot forbids that, but Murder allows it.");
}

void convert_dovecot_folders(struct conf *conf, struct draft *draft)
{
	struct conf_entry *personal = find_personal(&conf->top);
	struct folders old = { &conf->top, draft,
			       default_separator(&conf->top, personal) };

	if (personal)
		convert_personal(&old, personal);
	draft_set(draft, "namespace.separator", slice_str(old.separator));
	CONF_FOREACH (entry, old.top)
		if (conf_is_section(entry, "namespace") && entry != personal)
			convert_other(&old, entry);
	convert_inheritance(&old);
	add_hidden_folders_step(&old);
	add_anyone_step(&old);
}
