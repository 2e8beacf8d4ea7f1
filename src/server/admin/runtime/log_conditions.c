/*
 * The conditions of `murderctl log search` (log_conditions.h).
 */
#include "server/admin/runtime/log_conditions.h"

#include "auth/keys.h"
#include "base/panic.h"
#include "cluster/access/domains.h"
#include "cluster/access/roster_name.h"
#include "cluster/directory/accounts/alias_link.h"
#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/people_row.h"
#include "cluster/directory/accounts/user_lookup.h"
#include "node/settings/user_names.h"
#include "server/admin/admin_list.h"
#include "server/logbook/search.h"

enum condition {
	BY_USER = 1 << 0,
	BY_ADDRESS = 1 << 1,
	BY_MESSAGE_ID = 1 << 2,
	BY_FOLDER = 1 << 3,
	BY_EVENT = 1 << 4,
	BY_DOMAIN = 1 << 5,
};

/* ---- reading them ---- */

/* The events, each once, and two keys for each name fit. */
static void add_key(struct logbook_query *query, enum condition condition,
		    uint32_t key)
{
	for (size_t i = 0; i < query->count; i++)
		if (query->keys[i].key == key &&
		    query->keys[i].condition == condition)
			return;
	MUST(query->count < LOGBOOK_QUERY_KEYS_MAX);
	query->keys[query->count].key = key;
	query->keys[query->count++].condition = (uint8_t)condition;
}

/* A list of people.h. */
static struct slice former_domains(struct admin_call *call, struct slice domain)
{
	struct buf *link = admin_buf(call);
	struct buf *list = admin_buf(call);
	struct directory_walk walk;
	struct roster_entry entry;

	buf_printf(link, "%c@%.*s", ALIAS_LINK_MARK, SLICE_FMT(domain));
	if (!roster_name_ok(buf_slice(link)))
		return SLICE_NONE;
	roster_walk_user(&walk, call->txn, ROSTER_ALIAS, buf_slice(link));
	while (roster_next(&walk, &entry))
		if (slice_cut_start(&entry.name, '@') &&
		    former_domain_target(call->txn, entry.name).len > 0)
			people_list_add(list, entry.name);
	directory_walk_end(&walk);
	return buf_slice(list);
}

/* The present and former names of a domain; empty if it was never renamed. */
static struct slice names_of_domain(struct admin_call *call,
				    struct slice domain)
{
	struct slice successor = domain_successor(call->txn, domain);
	struct buf *list = admin_buf(call);
	struct buf *stored = admin_buf(call);

	if (roster_name_resolve(call->txn, ROSTER_DOMAIN,
				successor.len > 0 ? successor : domain,
				SLICE_NONE, stored, admin_buf(call)))
		return SLICE_NONE;
	buf_add_slice(list, former_domains(call, buf_slice(stored)));
	if (list->len > 0)
		people_list_add(list, buf_slice(stored));
	return buf_slice(list);
}

/* Users and addresses count with and without the default domain. */
static void add_name(struct admin_call *call, struct log_conditions *conditions,
		     enum condition condition, struct slice name)
{
	size_t n = conditions->name_count++;
	struct user_name_forms forms;

	if (n >= LOG_SEARCH_NAMES_MAX)
		return;
	conditions->names[n].condition = condition;
	conditions->names[n].text = name;
	if (condition == BY_FOLDER) {
		add_key(&conditions->query, condition,
			logbook_key(KEY_OF_FOLDER, name));
		return;
	}
	forms = user_name_forms(name,
				user_names_default_domain(call->node->settings),
				admin_buf(call));
	for (size_t i = 0; i < forms.count; i++)
		add_key(&conditions->query, condition,
			logbook_key(KEY_OF_NAME, forms.at[i]));
}

/* Lines keep the name that a domain had at their time. */
static void add_names(struct admin_call *call,
		      struct log_conditions *conditions,
		      enum condition condition, struct slice name)
{
	struct slice domain, local, rest, other;

	add_name(call, conditions, condition, name);
	names_split_user(name, &local, &domain);
	if (condition == BY_FOLDER)
		domain = names_domain(name);
	else if (domain.len == 0)
		domain = user_names_default_domain(call->node->settings);
	for (rest = names_of_domain(call, domain);
	     people_list_next(&rest, &other);)
		if (!slice_eq(other, domain))
			add_name(call, conditions, condition,
				 condition == BY_FOLDER
					 ? mailbox_in_domain(name, other,
							     &call->arena)
					 : name_in_domain(name, other,
							  &call->arena));
}

/* The user need not exist any more. */
static void read_user(struct admin_call *call,
		      struct log_conditions *conditions)
{
	struct slice name = admin_text_or_none(call, "user");
	struct buf *prepared = admin_buf(call);
	struct directory_user user;

	if (name.len == 0)
		return;
	if (!auth_user_prepare(name, prepared))
		name = buf_slice(prepared);
	conditions->user = name;
	if (logbook_find_account(call->node->settings, call->txn, name,
				 &user) &&
	    admin_may_reach(&call->caller, call->txn, user.name)) {
		conditions->user_id = user.id;
		add_key(&conditions->query, BY_USER,
			logbook_key_of_id(user.id));
		add_name(call, conditions, BY_USER, name);
	} else {
		add_names(call, conditions, BY_USER, name);
	}
}

/* Lines have a folder as its owner sees it, or by its internal name. */
static void read_folder(struct admin_call *call,
			struct log_conditions *conditions)
{
	struct slice folder = admin_text_or_none(call, "folder");
	struct buf *other = admin_buf(call);
	struct namespace_view view;
	struct directory_user user = { .name = conditions->user };

	if (folder.len == 0)
		return;
	if (conditions->user_id)
		(void)logbook_find_account(call->node->settings, call->txn,
					   conditions->user, &user);
	user_names_view(call->node->settings, user.name, &view);
	if (user.name.len > 0
		    ? user_names_folder(&view, call->txn, folder, other,
					admin_buf(call)) != ERR_NONE
		    : names_check(folder) || names_is_personal(folder) ||
			      !namespace_to_client(&view, folder, other))
		buf_set(other, folder);
	add_names(call, conditions, BY_FOLDER, folder);
	add_names(call, conditions, BY_FOLDER, buf_slice(other));
}

static bool read_events(struct admin_call *call,
			struct log_conditions *conditions)
{
	struct slice rest = admin_text_or_none(call, "event");

	conditions->events = rest;
	while (rest.len > 0) {
		struct slice event = slice_cut(&rest, ',');

		if (logbook_class_of(event) == LOGBOOK_NOT_KEPT)
			return admin_fail(call, ERR_INVALID,
					  "the history has no event \"%.*s\"; "
					  "see HISTORY in murderd(8)",
					  SLICE_FMT(event));
		add_key(&conditions->query, BY_EVENT,
			logbook_key(KEY_OF_EVENT, event));
	}
	return true;
}

/* With its former names. If they are too many, the members send all lines. */
static void add_domain(struct admin_call *call, struct logbook_query *query)
{
	struct slice domain = admin_within(call);
	struct slice rest = former_domains(call, domain);
	size_t before = query->count;
	struct slice former;

	add_key(query, BY_DOMAIN, logbook_key(KEY_OF_DOMAIN, domain));
	while (query->count < LOGBOOK_QUERY_KEYS_MAX &&
	       people_list_next(&rest, &former))
		add_key(query, BY_DOMAIN, logbook_key(KEY_OF_DOMAIN, former));
	if (query->count == LOGBOOK_QUERY_KEYS_MAX)
		query->count = before;
}

/* What a dropped repeat may meet with another value in this role. */
static unsigned met_by_any(const struct log_conditions *conditions,
			   enum logbook_role role)
{
	if (role == FIELD_IS_ACCOUNT)
		return conditions->user_id == 0 ? BY_USER : 0;
	if (role == FIELD_IS_ADDRESS)
		return BY_ADDRESS;
	if (role == FIELD_IS_FOLDER)
		return conditions->uid == 0 ? BY_FOLDER : 0;
	return role == FIELD_IS_MESSAGE_ID ? BY_MESSAGE_ID : 0;
}

static void add_keys_of_any(struct log_conditions *conditions)
{
	for (enum logbook_role role = FIELD_IS_ACCOUNT; role <= FIELD_IS_FOLDER;
	     role++) {
		unsigned met = met_by_any(conditions, role);

		if (met & logbook_query_needs(&conditions->query))
			add_key(&conditions->query, met,
				logbook_key_of_any(role));
	}
}

/* An empty one would match every line. */
static bool check_texts(struct admin_call *call)
{
	static const char *const names[] = { "user", "mail_address",
					     "message-id", "folder", "event" };

	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		struct slice text = admin_text_or_none(call, names[i]);

		if (text.data && (text.len == 0 || text.len > LOG_EVENT_MAX))
			return admin_fail(call, ERR_INVALID,
					  "a condition takes 1 to %d bytes",
					  LOG_EVENT_MAX);
	}
	return !admin_given(call, "uid") || admin_given(call, "folder") ||
	       admin_fail(call, ERR_INVALID, "a UID needs a folder");
}

bool log_conditions_read(struct admin_call *call,
			 struct log_conditions *conditions)
{
	struct logbook_query *query = &conditions->query;
	struct slice address = admin_text_or_none(call, "mail_address");
	struct slice id = admin_text_or_none(call, "message-id");

	if (!check_texts(call) || !read_events(call, conditions))
		return false;
	query->since_ms = field_number(call->args, "since_ms");
	query->until_ms = json_object_get(call->args, "until_ms")
				  ? field_number(call->args, "until_ms")
				  : UINT64_MAX;
	conditions->uid = admin_number(call, "uid", 0);
	conditions->message_id = id;
	read_user(call, conditions);
	read_folder(call, conditions);
	if (address.len > 0)
		add_names(call, conditions, BY_ADDRESS, address);
	if (conditions->name_count > LOG_SEARCH_NAMES_MAX)
		return admin_fail(call, ERR_LIMIT,
				  "the domain has too many former names "
				  "(LOG_SEARCH_NAMES_MAX); leave out a "
				  "condition");
	if (id.len > 0)
		add_key(query, BY_MESSAGE_ID,
			logbook_key(KEY_OF_MESSAGE_ID, id));
	add_keys_of_any(conditions);
	/* A user's lines may have another domain, from before a rename. */
	if (admin_within(call).len > 0 && conditions->user.len == 0)
		add_domain(call, query);
	return true;
}

bool log_conditions_cover_changes(const struct log_conditions *conditions)
{
	struct slice rest = conditions->events;
	bool covers = rest.len == 0;

	while (rest.len > 0)
		covers |= slice_has_word(SLICE_LIT("expunge move"),
					 slice_cut(&rest, ','));
	return covers && !(logbook_query_needs(&conditions->query) &
			   (BY_ADDRESS | BY_MESSAGE_ID));
}

/* ---- testing a line ---- */

static bool is_alike(const struct settings *settings, struct slice a,
		     struct slice b)
{
	return user_names_are_alike(a, b, user_names_default_domain(settings));
}

static bool is_address(const struct settings *settings, struct slice value,
		       struct slice wanted)
{
	struct buf base = { 0 };
	bool is_it;

	logbook_add_base_address(value, (uint8_t)settings->detail_separator,
				 &base);
	is_it = is_alike(settings, value, wanted) ||
		is_alike(settings, buf_slice(&base), wanted);
	buf_fini(&base);
	return is_it;
}

static bool is_wanted(const struct log_conditions *wanted,
		      const struct settings *settings, enum condition condition,
		      struct slice value)
{
	for (size_t i = 0; i < wanted->name_count; i++) {
		struct slice name = wanted->names[i].text;

		if (wanted->names[i].condition == condition &&
		    (condition == BY_FOLDER ? slice_eq(value, name)
		     : condition == BY_USER
			     ? is_alike(settings, value, name)
			     : is_address(settings, value, name)))
			return true;
	}
	return false;
}

static uint64_t number_of(struct slice text)
{
	uint64_t number;

	return slice_to_u64(text, UINT32_MAX, &number) ? number : 0;
}

/* Has the line this UID in the folder of field `i`? */
static bool has_uid(const struct logbook_line *line, size_t i, uint64_t uid)
{
	const struct log_fields *fields = &line->fields;
	struct slice rest = log_fields_get(fields, "uids");
	uint64_t first = number_of(log_fields_get(fields, "to_uid"));

	if (logbook_line_has(line, i, "to"))
		return first > 0 && uid >= first &&
		       uid - first < number_of(log_fields_get(fields, "count"));
	if (rest.len == 0)
		rest = log_fields_get(fields, "uid");
	while (rest.len > 0) {
		struct slice last = slice_cut(&rest, ',');

		first = number_of(slice_cut(&last, ':'));
		if (uid >= first && uid <= (last.len ? number_of(last) : first))
			return true;
	}
	return false;
}

/* The conditions that field `i` meets. */
static unsigned test_field(const struct log_conditions *wanted,
			   const struct settings *settings,
			   const struct logbook_line *line, size_t i,
			   uint64_t id)
{
	struct slice value = line->fields.at[i].value;
	enum logbook_role role = line->roles[i];

	if (role == FIELD_IS_ACCOUNT &&
	    ((id != 0 && id == wanted->user_id) ||
	     is_wanted(wanted, settings, BY_USER,
		       logbook_line_account(line, i))))
		return BY_USER;
	if (role == FIELD_IS_ADDRESS &&
	    is_wanted(wanted, settings, BY_ADDRESS, value))
		return BY_ADDRESS;
	if (role == FIELD_IS_MESSAGE_ID &&
	    slice_eq(logbook_message_id(value),
		     logbook_message_id(wanted->message_id)))
		return BY_MESSAGE_ID;
	if (role == FIELD_IS_FOLDER &&
	    is_wanted(wanted, settings, BY_FOLDER, value) &&
	    (wanted->uid == 0 || has_uid(line, i, wanted->uid)))
		return BY_FOLDER;
	return 0;
}

unsigned log_conditions_test(const struct log_conditions *conditions,
			     const struct settings *settings,
			     const struct logbook_record *record,
			     const struct logbook_line *line)
{
	const struct logbook_query *query = &conditions->query;
	struct slice events = conditions->events;
	uint64_t ids[LOG_FIELDS_MAX];
	unsigned needed = logbook_query_needs(query);
	unsigned met = BY_DOMAIN;
	unsigned any = 0;

	if (!logbook_query_matches(query, record))
		return 0;
	if (record->flags & RECORD_IS_GAP)
		return LOG_MATCH_LINE;
	while (events.len > 0)
		if (slice_eq(slice_cut(&events, ','), line->event))
			met |= BY_EVENT;
	if (line->subject == SUBJECT_ACCOUNT &&
	    ((record->subject_id &&
	      record->subject_id == conditions->user_id) ||
	     is_wanted(conditions, settings, BY_USER, line->name)))
		met |= BY_USER;
	logbook_record_ids(record, line, ids);
	for (size_t i = 0; i < line->fields.count; i++) {
		if (line->fields.at[i].key.len == 0)
			continue;
		met |= test_field(conditions, settings, line, i, ids[i]);
		if (!logbook_record_varies(record, line, i))
			continue;
		any |= met_by_any(conditions, line->roles[i]);
		if (i == line->subject_field)
			any |= met_by_any(conditions, FIELD_IS_ACCOUNT);
	}
	if (needed & ~(met | any))
		return 0;
	return (record->flags & RECORD_HAS_MORE ? LOG_MATCH_REPEATS : 0) |
	       (record->time_ms >= query->since_ms && !(needed & ~met)
			? LOG_MATCH_LINE
			: 0);
}
