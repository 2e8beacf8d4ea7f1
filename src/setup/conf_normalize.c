/*
 * Brings the ways in which Dovecot 2.3 and 2.4 write a setting into one form.
 */
#include "setup/conf.h"

#define BOOLEAN_LISTS                                              \
	"protocols listen auth_mechanisms login_trusted_networks " \
	"haproxy_trusted_networks mail_plugins special_use cause " \
	"sieve_extensions sieve_global_extensions sieve_plugins"

/* In `mailbox Sent`, mailbox_auto and auto are the same setting. */
#define PREFIXED_SECTIONS                                               \
	"namespace mailbox service inet_listener unix_listener passdb " \
	"ssl_server sieve_script sieve_editheader_header"

/* doveconf prints ssl_client_ca_file as `ssl_client { ca_file }`. */
#define GROUPING_SECTIONS \
	"ssl_client passdb_ldap userdb_ldap passdb_sql userdb_sql"

#define LIST_MAX 16384 /* bytes of a list that a later line may extend */

static void strip_prefix(struct conf_entry *entry,
			 const struct conf_entry *section)
{
	size_t len;

	if (!conf_is_section(section, PREFIXED_SECTIONS))
		return;
	len = strlen(section->key);
	if (strncmp(entry->key, section->key, len) == 0 &&
	    entry->key[len] == '_' &&
	    !conf_is_one_of(slice_str(entry->key),
			    "service_count mailbox_list_layout"))
		entry->key += len + 1;
}

/* The value that the same list had before `entry`. */
static struct slice earlier_list(struct conf_entry *entry)
{
	/* This is the only list whose default matters. */
	struct slice value = slice_str(
		strcmp(entry->key, "auth_mechanisms") == 0 ? "plain" : "");

	for (const struct conf_entry *it = entry->parent->first; it != entry;
	     it = it->next)
		if (strcmp(it->key, entry->key) == 0)
			value = slice_str(it->value);
	if (value.len <= LIST_MAX)
		return value;
	entry->reason = "the list that it extends is too long; use the output "
			"of `doveconf -nP`";
	return SLICE_LIT("");
}

/* `protocols { lmtp = yes }` and `protocols = $protocols lmtp` add a word. */
static void fold_list(struct conf *conf, struct conf_entry *entry)
{
	struct slice added = slice_str(entry->value), word;
	struct slice first = conf_next_word(&added);
	struct buf list = { 0 };
	struct slice rest;

	if (!entry->is_section &&
	    !(slice_has_prefix(first, SLICE_LIT("$")) &&
	      slice_eq(slice_from(first, 1), slice_str(entry->key))))
		return;
	rest = earlier_list(entry);
	while ((word = conf_next_word(&rest)).len > 0) {
		bool replaced = false;

		CONF_FOREACH (item, entry)
			replaced |= slice_eq(word, slice_str(item->key));
		if (!replaced)
			buf_printf(&list, " %.*s", SLICE_FMT(word));
	}
	buf_add_slice(&list, added);
	CONF_FOREACH (item, entry)
		if (conf_is_true(item->value))
			buf_printf(&list, " %s", item->key);
		else if (strcmp(entry->key, "sieve_extensions") == 0)
			buf_printf(&list, " -%s", item->key);
	entry->value = arena_printf(&conf->arena, "%s", buf_cstr(&list));
	entry->is_section = false;
	entry->first = entry->last = NULL;
	buf_fini(&list);
}

/* Moves the entries of later sections with the same name into `section`. */
static void merge_repeats(struct conf_entry *section)
{
	struct conf_entry *before = section;

	if (!section->value[0] &&
	    conf_is_section(section, "passdb userdb namespace inet_listener"))
		return;
	for (struct conf_entry *it = section->next; it; it = it->next) {
		if (!it->is_section || strcmp(it->key, section->key) != 0 ||
		    strcmp(it->value, section->value) != 0) {
			before = it;
			continue;
		}
		before->next = it->next;
		if (!it->first)
			continue;
		CONF_FOREACH (entry, it)
			entry->parent = section;
		*(section->last ? &section->last->next : &section->first) =
			it->first;
		section->last = it->last;
	}
	section->parent->last = before;
}

static const char *full_key(struct conf *conf, const struct conf_entry *entry)
{
	const char *group = entry->parent->key;
	struct slice key = slice_str(entry->key);

	if (slice_has_prefix(key, slice_str(group)) ||
	    (strcmp(group, "passdb_ldap") == 0 &&
	     slice_has_prefix(key, SLICE_LIT("ldap_"))))
		return entry->key;
	return arena_printf(&conf->arena, "%s_%s", group, entry->key);
}

/* Replaces the GROUPING_SECTIONS in `section` with their entries. */
static void flatten_groups(struct conf *conf, struct conf_entry *section)
{
	for (struct conf_entry **at = &section->first; *at; at = &(*at)->next) {
		struct conf_entry *group = *at;

		if (!group->first || !conf_is_section(group, GROUPING_SECTIONS))
			continue;
		CONF_FOREACH (entry, group) {
			entry->key = full_key(conf, entry);
			entry->parent = section;
		}
		*at = group->first;
		group->last->next = group->next;
		if (section->last == group)
			section->last = group->last;
	}
}

/* Recursion is bounded by CONF_DEPTH_MAX. */
static void normalize(struct conf *conf, struct conf_entry *section)
{
	flatten_groups(conf, section);
	CONF_FOREACH (entry, section) {
		strip_prefix(entry, section);
		if (conf_is_one_of(slice_str(entry->key), BOOLEAN_LISTS)) {
			fold_list(conf, entry);
		} else if (entry->is_section) {
			merge_repeats(entry);
			normalize(conf, entry);
		}
	}
}

void conf_normalize(struct conf *conf)
{
	normalize(conf, &conf->top);
}
