/*
 * The data in server responses: LIST, STATUS, FETCH, ACL and others.
 *
 * These parsers are more lenient than those of commands. A server cannot be
 * asked to say it again, so what is unknown is skipped.
 */
#include "imap/response.h"
#include "imap/scan.h"
#include "mail/date.h"

static struct imap_scan scan_of(struct slice text, struct arena *arena,
				bool utf8)
{
	if (text.len == 0)
		text = SLICE_LIT("");
	return (struct imap_scan){
		.pos = text.data,
		.end = text.data + text.len,
		.arena = arena,
		.utf8 = utf8,
	};
}

static struct slice rest_of(const struct imap_scan *scan)
{
	return slice_of(scan->pos, (size_t)(scan->end - scan->pos));
}

static bool is(struct slice word, const char *name)
{
	return slice_eq_nocase(word, slice_str(name));
}

/* Bytes up to a space or a parenthesis; "[...]" may hold both. */
static struct slice scan_token(struct imap_scan *scan)
{
	const uint8_t *begin = scan->pos;
	bool section = false;

	for (; scan->pos < scan->end; scan->pos++) {
		uint8_t byte = *scan->pos;

		if (!section && (byte == ' ' || byte == '(' || byte == ')'))
			break;
		section = byte == '[' || (section && byte != ']');
	}
	return slice_of(begin, (size_t)(scan->pos - begin));
}

/* The mark that the reader leaves in place of a streamed literal. */
static bool try_streamed(struct imap_scan *scan)
{
	if (!slice_has_prefix(rest_of(scan), SLICE_LIT("{}")))
		return false;
	scan->pos += 2;
	return true;
}

/* Any quoted string, whatever its character set. */
static bool skip_quoted(struct imap_scan *scan)
{
	for (scan->pos++; scan->pos < scan->end;) {
		uint8_t byte = *scan->pos++;

		if (byte == '"')
			return true;
		if (byte == '\\' && scan->pos < scan->end)
			scan->pos++;
	}
	return false;
}

/* One atom, string or list. A list may be cut short by the end of the text. */
static bool skip_value(struct imap_scan *scan)
{
	struct slice string;
	size_t depth = 0;
	bool ok = true;

	do {
		imap_scan_skip_spaces(scan);
		if (imap_scan_at_end(scan))
			return depth > 0;
		if (imap_scan_try(scan, '('))
			depth++;
		else if (imap_scan_try(scan, ')'))
			ok = depth-- > 0;
		else if (imap_scan_peek(scan) == '"')
			ok = skip_quoted(scan);
		else if (imap_scan_peek(scan) != '{')
			(void)scan_token(scan);
		else if (!try_streamed(scan))
			ok = imap_scan_string(scan, &string);
	} while (ok && depth > 0);
	return ok;
}

/* "(a b c)" without nested lists: the text between the parentheses. */
static bool scan_words(struct imap_scan *scan, struct slice *words_r)
{
	if (!imap_scan_try(scan, '('))
		return false;
	*words_r = slice_first(rest_of(scan), slice_find(rest_of(scan), ')'));
	scan->pos += words_r->len;
	return imap_scan_try(scan, ')');
}

static bool scan_separator(struct imap_scan *scan, char *separator_r)
{
	struct slice separator;

	if (!imap_scan_nstring(scan, &separator) || separator.len > 1)
		return false;
	*separator_r = '\0';
	if (separator.len == 1)
		*separator_r = (char)separator.data[0];
	return true;
}

/* ---- words and codes ---- */

bool imap_words_have(struct slice words, const char *word)
{
	while (words.len > 0) {
		if (is(slice_cut(&words, ' '), word))
			return true;
	}
	return false;
}

bool imap_response_capabilities(const struct imap_response *response,
				struct slice *words_r)
{
	if (imap_response_is(response, "CAPABILITY"))
		*words_r = response->args;
	else if (imap_response_has_code(response, "CAPABILITY"))
		*words_r = response->code_args;
	else
		return false;
	return true;
}

bool imap_response_code_number(const struct imap_response *response,
			       const char *code, uint64_t max,
			       uint64_t *number_r)
{
	return imap_response_has_code(response, code) &&
	       slice_to_u64(response->code_args, max, number_r);
}

/* ---- LIST and STATUS ---- */

static uint32_t list_attr_find(struct slice word)
{
	static const struct {
		const char *name;
		enum imap_list_attr attr;
	} attrs[] = {
		{ "\\NonExistent", IMAP_ATTR_NONEXISTENT },
		{ "\\Noselect", IMAP_ATTR_NOSELECT },
		{ "\\Noinferiors", IMAP_ATTR_NOINFERIORS },
		{ "\\HasChildren", IMAP_ATTR_HASCHILDREN },
		{ "\\HasNoChildren", IMAP_ATTR_HASNOCHILDREN },
		{ "\\Subscribed", IMAP_ATTR_SUBSCRIBED },
		{ "\\Remote", IMAP_ATTR_REMOTE },
		{ "\\Marked", IMAP_ATTR_MARKED },
		{ "\\Unmarked", IMAP_ATTR_UNMARKED },
	};

	for (size_t i = 0; i < sizeof(attrs) / sizeof(attrs[0]); i++) {
		if (is(word, attrs[i].name))
			return attrs[i].attr;
	}
	return 0;
}

bool imap_response_list(const struct imap_response *response,
			struct arena *arena, bool utf8,
			struct imap_listed *listed_r)
{
	struct imap_scan scan = scan_of(response->args, arena, utf8);

	*listed_r = (struct imap_listed){ 0 };
	if (!scan_words(&scan, &listed_r->attr_words) || !imap_scan_sp(&scan) ||
	    !scan_separator(&scan, &listed_r->separator) ||
	    !imap_scan_sp(&scan) ||
	    !imap_scan_mailbox(&scan, &listed_r->mailbox))
		return false;
	for (struct slice words = listed_r->attr_words; words.len > 0;) {
		struct slice word = slice_cut(&words, ' ');

		listed_r->attrs |= list_attr_find(word);
		listed_r->special_use |= imap_special_use_find(word);
	}
	/* Otherwise the name was cut at a byte that no atom may have. */
	return imap_scan_at_end(&scan) ||
	       slice_has_prefix(rest_of(&scan), SLICE_LIT(" ("));
}

static bool scan_u32(struct imap_scan *scan, uint32_t *number_r)
{
	uint64_t number;

	if (!imap_scan_number(scan, 0, UINT32_MAX, &number))
		return false;
	*number_r = (uint32_t)number;
	return true;
}

static bool scan_u63(struct imap_scan *scan, uint64_t *number_r)
{
	return imap_scan_number(scan, 0, INT64_MAX, number_r);
}

static bool scan_status_value(struct imap_scan *scan, uint32_t item,
			      struct imap_status_line *values)
{
	if (item == 0 || imap_scan_peek(scan) == 'N')
		return skip_value(scan);
	values->items |= item;
	switch ((enum imap_status_item)item) {
	case IMAP_STATUS_MESSAGES:
		return scan_u63(scan, &values->messages);
	case IMAP_STATUS_UIDNEXT:
		return scan_u32(scan, &values->uidnext);
	case IMAP_STATUS_UIDVALIDITY:
		return scan_u32(scan, &values->uidvalidity);
	case IMAP_STATUS_UNSEEN:
		return scan_u63(scan, &values->unseen);
	case IMAP_STATUS_DELETED:
		return scan_u63(scan, &values->deleted);
	case IMAP_STATUS_SIZE:
		return scan_u63(scan, &values->size);
	case IMAP_STATUS_HIGHESTMODSEQ:
		return scan_u63(scan, &values->highestmodseq);
	case IMAP_STATUS_RECENT:
		return scan_u63(scan, &values->recent);
	case IMAP_STATUS_MAILBOXID:
		return scan_words(scan, &values->mailbox_id);
	case IMAP_STATUS_APPENDLIMIT:
		return scan_u63(scan, &values->append_limit);
	case IMAP_STATUS_DELETED_STORAGE:
		return scan_u63(scan, &values->deleted_storage);
	}
	return false;
}

bool imap_response_status(const struct imap_response *response,
			  struct arena *arena, bool utf8,
			  struct imap_mailbox *mailbox_r,
			  struct imap_status_line *values_r)
{
	struct imap_scan scan = scan_of(response->args, arena, utf8);

	*values_r = (struct imap_status_line){ 0 };
	if (!imap_scan_mailbox(&scan, mailbox_r) || !imap_scan_sp(&scan) ||
	    !imap_scan_try(&scan, '('))
		return false;
	values_r->name = mailbox_r->name;
	for (imap_scan_skip_spaces(&scan); !imap_scan_try(&scan, ')');
	     imap_scan_skip_spaces(&scan)) {
		uint32_t item = imap_status_item_find(scan_token(&scan));

		if (!imap_scan_sp(&scan) ||
		    !scan_status_value(&scan, item, values_r))
			return false;
	}
	return true;
}

/* ---- FETCH ---- */

static bool scan_flags(struct imap_scan *scan, struct imap_flag_list *flags)
{
	struct imap_vec keywords = { 0 };
	struct slice words;

	*flags = (struct imap_flag_list){ 0 };
	if (!scan_words(scan, &words))
		return false;
	while (words.len > 0) {
		struct slice word = slice_cut(&words, ' ');
		uint32_t flag = imap_flag_find(word);
		struct slice *keyword;

		flags->flags |= flag;
		if (is(word, "\\Recent")) {
			flags->recent = true;
		} else if (flag == 0 && word.len > 0) {
			keyword = imap_scan_add(scan, &keywords, sizeof(word),
						IMAP_RESPONSE_ITEMS_MAX);
			if (keyword == NULL)
				return false;
			*keyword = word;
		}
	}
	flags->keywords = keywords.items;
	flags->keyword_count = keywords.count;
	return true;
}

static bool scan_date(struct imap_scan *scan, struct imap_fetched *fetched)
{
	struct mail_date date;
	struct slice text;

	if (!imap_scan_nstring(scan, &text))
		return false;
	if (text.len > 0 && mail_date_parse_internal(text, &date) == ERR_NONE) {
		fetched->items |= IMAP_FETCHED_DATE;
		fetched->date_unix_s = date.unix_s;
		fetched->date_zone_min = date.zone_min;
	}
	return true;
}

static bool scan_body(struct imap_scan *scan, struct imap_fetched *fetched)
{
	if (try_streamed(scan)) {
		fetched->body = IMAP_BODY_STREAMED;
		return true;
	}
	if (!imap_scan_nstring(scan, &fetched->quoted))
		return false;
	fetched->body = fetched->quoted.data ? IMAP_BODY_QUOTED : IMAP_BODY_NIL;
	return true;
}

static bool scan_fetch_item(struct imap_scan *scan, struct slice name,
			    struct imap_fetched *fetched)
{
	if (is(name, "UID")) {
		fetched->items |= IMAP_FETCHED_UID;
		return scan_u32(scan, &fetched->uid) && fetched->uid > 0;
	}
	if (is(name, "FLAGS")) {
		fetched->items |= IMAP_FETCHED_FLAGS;
		return scan_flags(scan, &fetched->flags);
	}
	if (is(name, "RFC822.SIZE") && imap_scan_peek(scan) != 'N') {
		fetched->items |= IMAP_FETCHED_SIZE;
		return scan_u63(scan, &fetched->size);
	}
	if (is(name, "MODSEQ")) {
		fetched->items |= IMAP_FETCHED_MODSEQ;
		return imap_scan_try(scan, '(') &&
		       scan_u63(scan, &fetched->modseq) &&
		       imap_scan_try(scan, ')');
	}
	if (is(name, "BODY[]") || is(name, "RFC822")) {
		fetched->items |= IMAP_FETCHED_BODY;
		return scan_body(scan, fetched);
	}
	if (is(name, "INTERNALDATE"))
		return scan_date(scan, fetched);
	if (is(name, "X-GUID"))
		return imap_scan_astring(scan, &fetched->guid);
	return skip_value(scan);
}

bool imap_response_fetch(const struct imap_response *response,
			 struct arena *arena, struct imap_fetched *fetched_r)
{
	struct imap_scan scan = scan_of(response->args, arena, false);

	*fetched_r = (struct imap_fetched){ 0 };
	if (!imap_scan_try(&scan, '('))
		return false;
	for (imap_scan_skip_spaces(&scan); !imap_scan_try(&scan, ')');
	     imap_scan_skip_spaces(&scan)) {
		struct slice name;

		if (imap_scan_at_end(&scan))
			return slice_has_suffix(response->args,
						SLICE_LIT("{}"));
		name = scan_token(&scan);
		if (!imap_scan_sp(&scan) ||
		    !scan_fetch_item(&scan, name, fetched_r))
			return false;
	}
	return true;
}

/* ---- ACL and NAMESPACE ---- */

bool imap_response_acl(const struct imap_response *response,
		       struct arena *arena, bool utf8,
		       struct imap_acl_data *acl_r)
{
	struct imap_scan scan = scan_of(response->args, arena, utf8);
	struct imap_vec entries = { 0 };

	*acl_r = (struct imap_acl_data){ 0 };
	if (!imap_scan_mailbox(&scan, &acl_r->mailbox))
		return false;
	for (imap_scan_skip_spaces(&scan); !imap_scan_at_end(&scan);
	     imap_scan_skip_spaces(&scan)) {
		struct imap_granted *entry =
			imap_scan_add(&scan, &entries, sizeof(*entry),
				      IMAP_RESPONSE_ITEMS_MAX);

		if (entry == NULL ||
		    !imap_scan_astring(&scan, &entry->identifier) ||
		    !imap_scan_sp(&scan) ||
		    !imap_scan_astring(&scan, &entry->rights))
			return false;
	}
	acl_r->entries = entries.items;
	acl_r->count = entries.count;
	return true;
}

/* NIL, or `(("user/" "/" extensions) ...)` */
static bool scan_spaces(struct imap_scan *scan, enum imap_space_kind kind,
			struct imap_vec *spaces)
{
	imap_scan_skip_spaces(scan);
	if (imap_scan_try_word(scan, "NIL"))
		return true;
	if (!imap_scan_try(scan, '('))
		return false;
	for (; imap_scan_try(scan, '('); imap_scan_skip_spaces(scan)) {
		struct imap_space *space = imap_scan_add(
			scan, spaces, sizeof(*space), IMAP_RESPONSE_ITEMS_MAX);

		if (space == NULL || !imap_scan_mailbox(scan, &space->prefix) ||
		    !imap_scan_sp(scan) ||
		    !scan_separator(scan, &space->separator))
			return false;
		space->kind = kind;
		while (!imap_scan_try(scan, ')')) {
			if (!skip_value(scan))
				return false;
		}
	}
	return imap_scan_try(scan, ')');
}

bool imap_response_namespace(const struct imap_response *response,
			     struct arena *arena, bool utf8,
			     const struct imap_space **spaces_r,
			     size_t *count_r)
{
	struct imap_scan scan = scan_of(response->args, arena, utf8);
	struct imap_vec spaces = { 0 };
	bool ok = scan_spaces(&scan, IMAP_SPACE_PERSONAL, &spaces) &&
		  scan_spaces(&scan, IMAP_SPACE_OTHERS, &spaces) &&
		  scan_spaces(&scan, IMAP_SPACE_SHARED, &spaces);

	*spaces_r = spaces.items;
	*count_r = spaces.count;
	return ok;
}

/* ---- sets ---- */

bool imap_response_vanished(const struct imap_response *response,
			    bool *earlier_r, struct uidset *uids)
{
	struct slice text = slice_trim(response->args);

	*earlier_r = slice_has_prefix_nocase(text, SLICE_LIT("(EARLIER) "));
	if (*earlier_r)
		(void)slice_cut(&text, ' ');
	return uidset_parse(uids, text, SIZE_MAX) == ERR_NONE;
}

static bool scan_esearch(struct imap_scan *scan, struct uidset *numbers)
{
	if (imap_scan_peek(scan) == '(' && !skip_value(scan))
		return false;
	for (imap_scan_skip_spaces(scan); !imap_scan_at_end(scan);
	     imap_scan_skip_spaces(scan)) {
		struct slice name = scan_token(scan);

		imap_scan_skip_spaces(scan);
		if (is(name, "ALL"))
			return uidset_parse(numbers, scan_token(scan),
					    SIZE_MAX) == ERR_NONE;
		if (!is(name, "UID") && !skip_value(scan))
			return false;
	}
	return true;
}

bool imap_response_search(const struct imap_response *response,
			  struct arena *arena, struct uidset *numbers)
{
	struct imap_scan scan = scan_of(response->args, arena, false);
	uint32_t number;

	uidset_clear(numbers);
	if (imap_response_is(response, "ESEARCH"))
		return scan_esearch(&scan, numbers);
	for (imap_scan_skip_spaces(&scan); !imap_scan_at_end(&scan);
	     imap_scan_skip_spaces(&scan)) {
		if (imap_scan_peek(&scan) == '(') /* MODSEQ */
			return true;
		if (!scan_u32(&scan, &number) || number == 0)
			return false;
		uidset_add(numbers, number, number);
	}
	return true;
}
