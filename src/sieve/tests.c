/*
 * The tests, except for those that have a file of their own.
 */
#include "base/panic.h"
#include "base/text/printable.h"
#include "sieve/date.h"
#include "sieve/parts.h"
#include "sieve/text.h"

#define TEST_WORK 20
#define ADDRESS_WORK 40 /* for each byte that is parsed */
#define DATE_WORK 1000
#define MAILBOX_WORK 20000 /* the host looks it up in a table */

typedef void field_fn(struct sieve_matcher *matcher, struct sieve_field *field);

/* Header fields */

static uint64_t count_fields(struct sieve_run *run, struct sieve_slices names)
{
	uint64_t count = 0;

	for (size_t i = 0; i < names.count; i++) {
		struct sieve_field *field = NULL;

		while ((field = sieve_field_next(run, names.items[i], field)) !=
		       NULL)
			count++;
	}
	return count;
}

struct sieve_field *sieve_indexed_field(struct sieve_run *run,
					const struct sieve_node *node)
{
	const struct sieve_option *option = sieve_option(node, SIEVE_TAG_INDEX);
	struct sieve_slices names = sieve_expand_list(run, &node->args[0]);
	uint64_t index = option != NULL ? option->number : 1;

	if (sieve_has(node, SIEVE_TAG_LAST)) {
		uint64_t count = count_fields(run, names);

		if (index > count)
			return NULL;
		index = count - index + 1;
	}
	for (size_t i = 0; i < names.count; i++) {
		struct sieve_field *field = NULL;

		while ((field = sieve_field_next(run, names.items[i], field)) !=
		       NULL) {
			if (--index == 0)
				return field;
		}
	}
	return NULL;
}

static void feed_fields(struct sieve_matcher *matcher, field_fn *feed)
{
	const struct sieve_node *node = matcher->node;
	struct sieve_run *run = matcher->run;
	struct sieve_field *field = NULL;

	if (sieve_has(node, SIEVE_TAG_INDEX)) {
		field = sieve_indexed_field(run, node);
		if (field != NULL)
			feed(matcher, field);
		return;
	}
	for (size_t i = 0;
	     i < node->args[0].count && sieve_matcher_open(matcher); i++) {
		struct slice name = sieve_expand(run, &node->args[0].items[i]);

		while (sieve_matcher_open(matcher) &&
		       (field = sieve_field_next(run, name, field)) != NULL)
			feed(matcher, field);
	}
}

static bool test_fields(struct sieve_run *run, const struct sieve_node *node,
			field_fn *feed)
{
	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[1]);
	struct sieve_scope scope = sieve_scope_begin(run, node);

	do {
		feed_fields(&matcher, feed);
	} while (sieve_scope_next(run, &scope, matcher.hit));
	return sieve_matcher_result(&matcher);
}

static void feed_text(struct sieve_matcher *matcher, struct sieve_field *field)
{
	sieve_matcher_feed(matcher, sieve_field_text(matcher->run, field));
}

static bool test_exists(struct sieve_run *run, const struct sieve_node *node)
{
	bool found = true;

	for (size_t i = 0; i < node->args[0].count && found; i++) {
		struct slice name = sieve_expand(run, &node->args[0].items[i]);
		struct sieve_scope scope = sieve_scope_begin(run, node);

		do {
			found = sieve_field_next(run, name, NULL) != NULL;
		} while (sieve_scope_next(run, &scope, found));
	}
	return found;
}

/* Addresses */

static bool wants_whole(const struct sieve_node *node)
{
	return !sieve_has(node, SIEVE_TAG_LOCALPART) &&
	       !sieve_has(node, SIEVE_TAG_DOMAIN) &&
	       !sieve_has(node, SIEVE_TAG_USER) &&
	       !sieve_has(node, SIEVE_TAG_DETAIL);
}

/* Feeds the part that the test asks for, if the address has it. */
static void feed_part(struct sieve_matcher *matcher, struct slice local,
		      struct slice domain)
{
	const struct sieve_node *node = matcher->node;
	struct slice part = local;
	struct slice detail;

	if (sieve_has(node, SIEVE_TAG_DOMAIN)) {
		part = domain;
	} else if (!sieve_has(node, SIEVE_TAG_LOCALPART)) {
		part = sieve_split_detail(matcher->run, local, domain, &detail);
		if (sieve_has(node, SIEVE_TAG_DETAIL))
			part = detail;
	}
	if (part.data != NULL)
		sieve_matcher_feed(matcher, part);
}

static void feed_address(struct sieve_matcher *matcher,
			 const struct mail_address *address)
{
	struct buf *text = &matcher->run->text;

	if (wants_whole(matcher->node)) {
		buf_clear(text);
		sieve_address_add(address, text);
		sieve_matcher_feed(matcher, buf_slice(text));
	} else {
		feed_part(matcher, address->mailbox, address->host);
	}
}

/*
 * A field without a valid address has no parts (RFC 5228 section 2.7.4). As in
 * Pigeonhole, :all then sees its text, and an empty field is "" in every part.
 */
static void feed_addresses(struct sieve_matcher *matcher,
			   struct sieve_field *field)
{
	struct sieve_run *run = matcher->run;
	bool whole = wants_whole(matcher->node);
	bool any = false;

	for (const struct mail_address *a = sieve_field_addresses(run, field);
	     a != NULL && sieve_matcher_open(matcher); a = a->next) {
		if (!sieve_spend(run, TEST_WORK + 4 * a->mailbox.len +
					      a->host.len) ||
		    !sieve_address_complete(a))
			continue;
		any = true;
		feed_address(matcher, a);
	}
	if (any || sieve_has(matcher->node, SIEVE_TAG_COUNT))
		return;
	if (whole || sieve_field_text(run, field).len == 0)
		feed_text(matcher, field);
}

static void feed_path(struct sieve_matcher *matcher, struct slice path)
{
	struct slice domain;
	struct slice local = sieve_address_split(path, &domain);

	if (!sieve_spend(matcher->run, 4 * path.len) ||
	    printable_span(path) < path.len)
		return;
	if (path.len == 0 && sieve_has(matcher->node, SIEVE_TAG_COUNT))
		return; /* RFC 5231 section 4.2 */
	if (path.len == 0 || wants_whole(matcher->node)) {
		sieve_matcher_feed(matcher, path);
		return;
	}
	if (local.len > 1 && local.data[0] == '"' && slice_cut_end(&local, '"'))
		local = slice_from(local, 1);
	feed_part(matcher, local, domain);
}

/*
 * The MTA adds the field at the top, so the first one is its own. As in
 * Dovecot, it counts only if it begins with a complete address. Otherwise NULL.
 */
static const struct mail_address *original_recipient(struct sieve_run *run)
{
	const struct sieve_message *message = run->message;
	struct mail_address *list = NULL;
	struct mail_header_field field;

	if (message->recipient_header.len == 0 ||
	    !sieve_spend(run, message->header.len) ||
	    !mail_header_find(message->header, message->recipient_header,
			      &field) ||
	    !sieve_spend(run, ADDRESS_WORK * field.value.len) ||
	    sieve_is_bare_words(field.value))
		return NULL;
	mail_address_parse(field.value, &run->scratch, &list);
	return list != NULL && sieve_address_complete(list) ? list : NULL;
}

static void feed_recipient(struct sieve_matcher *matcher)
{
	struct slice original = matcher->run->message->original;
	const struct mail_address *address =
		original.len > 0 ? NULL : original_recipient(matcher->run);

	if (original.len > 0)
		feed_path(matcher, original);
	else if (address != NULL)
		feed_address(matcher, address);
	else
		feed_path(matcher, matcher->run->message->recipient);
}

static bool test_envelope(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[1]);
	struct sieve_slices parts = sieve_expand_list(run, &node->args[0]);

	for (size_t i = 0; i < parts.count && sieve_matcher_open(&matcher);
	     i++) {
		if (slice_eq_nocase(parts.items[i], SLICE_LIT("from"))) {
			feed_path(&matcher, run->message->sender);
		} else if (slice_eq_nocase(parts.items[i], SLICE_LIT("to"))) {
			run->result->read_recipient = true;
			feed_recipient(&matcher);
		}
	}
	return sieve_matcher_result(&matcher);
}

/* Dates */

static bool field_date(struct sieve_run *run, const struct sieve_node *node,
		       struct mail_date *date_r)
{
	const struct sieve_field *field = sieve_indexed_field(run, node);

	return field != NULL && sieve_spend(run, 4 * field->raw.len) &&
	       sieve_date_of_field(field->raw, date_r);
}

static bool test_date(struct sieve_run *run, const struct sieve_node *node)
{
	size_t first = node->op == SIEVE_OP_DATE;
	struct sieve_matcher matcher =
		sieve_matcher(run, node, &node->args[first + 1]);
	struct slice part = sieve_expand(run, node->args[first].items);
	struct slice zone = sieve_expand_option(run, node, SIEVE_TAG_ZONE);
	int32_t zone_min = run->env->now.zone_min;
	struct mail_date date = run->env->now;

	/* The compiler has tolerated invalid constants, as Pigeonhole does. */
	if (zone.data != NULL && !sieve_zone_parse(zone, &zone_min) &&
	    sieve_option(node, SIEVE_TAG_ZONE)->list.items->pieces != NULL)
		sieve_fail(run, "\"%.*s\" is not a time zone such as +0100",
			   SIEVE_QUOTE(zone));
	if (!sieve_date_part_valid(part) &&
	    node->args[first].items->pieces == NULL)
		return false;
	if (!sieve_date_part_valid(part))
		sieve_fail(run, "\"%.*s\" is not a part of a date",
			   SIEVE_QUOTE(part));
	if (sieve_spend(run, DATE_WORK) && (node->op == SIEVE_OP_CURRENTDATE ||
					    field_date(run, node, &date))) {
		if (!sieve_has(node, SIEVE_TAG_ORIGINALZONE))
			date.zone_min = zone_min;
		buf_clear(&run->text);
		sieve_date_part_add(date, part, &run->text);
		sieve_matcher_feed(&matcher, buf_slice(&run->text));
	}
	return sieve_matcher_result(&matcher);
}

/* Others */

static bool test_string(struct sieve_run *run, const struct sieve_node *node)
{
	struct sieve_matcher matcher = sieve_matcher(run, node, &node->args[1]);
	struct sieve_slices values = sieve_expand_list(run, &node->args[0]);

	for (size_t i = 0; i < values.count; i++) {
		if (values.items[i].len > 0 ||
		    !sieve_has(node, SIEVE_TAG_COUNT))
			sieve_matcher_feed(&matcher, values.items[i]);
	}
	return sieve_matcher_result(&matcher);
}

static bool test_mailboxexists(struct sieve_run *run,
			       const struct sieve_node *node)
{
	struct sieve_slices names = sieve_expand_list(run, &node->args[0]);
	bool exists = run->host->mailbox_exists != NULL;

	for (size_t i = 0; i < names.count && exists; i++) {
		struct slice name = names.items[i];

		if (!sieve_spend(run, MAILBOX_WORK + name.len) ||
		    !sieve_mailbox_name_valid(name) ||
		    !sieve_host_ok(run, run->host->mailbox_exists(
						run->env->arg, name, &exists)))
			return false;
	}
	return exists;
}

static bool test_specialuse_exists(struct sieve_run *run,
				   const struct sieve_node *node)
{
	struct sieve_slices uses = sieve_expand_list(run, &node->args[1]);
	bool exists = run->host->special_use_exists != NULL;
	struct slice mailbox = SLICE_LIT("");

	if (node->args[0].count > 0) {
		mailbox = sieve_expand(run, node->args[0].items);
		exists = exists && sieve_mailbox_name_valid(mailbox);
	}
	for (size_t i = 0; i < uses.count && exists; i++) {
		struct slice use = uses.items[i];

		if (!sieve_special_use_valid(use))
			sieve_fail(run,
				   "\"%.*s\" is not a special-use attribute",
				   SIEVE_QUOTE(use));
		if (!sieve_spend(run, MAILBOX_WORK + mailbox.len) ||
		    !sieve_host_ok(
			    run, run->host->special_use_exists(
					 run->env->arg, mailbox, use, &exists)))
			return false;
	}
	return exists;
}

/* Whether one of the tests has the result `wanted`. */
static bool any_gives(struct sieve_run *run, const struct sieve_node *test,
		      bool wanted)
{
	bool undecided = false;

	for (; test != NULL && sieve_running(run); test = test->next) {
		if (sieve_test(run, test) == wanted && !run->undecided)
			return true;
		undecided |= run->undecided;
	}
	run->undecided = undecided;
	return false;
}

static bool test_size(const struct sieve_run *run,
		      const struct sieve_node *node)
{
	uint64_t size = run->message->size + run->top.text.len -
			run->result->header_size;

	return sieve_has(node, SIEVE_TAG_OVER) ? size > node->number
					       : size < node->number;
}

bool sieve_test(struct sieve_run *run, const struct sieve_node *node)
{
	run->line = node->line;
	run->undecided = false;
	if (!sieve_spend(run, TEST_WORK))
		return false;
	arena_clear(&run->scratch);
	switch (node->op) {
	case SIEVE_OP_TRUE:
	case SIEVE_OP_FALSE:
		return node->op == SIEVE_OP_TRUE;
	case SIEVE_OP_NOT:
		return !sieve_test(run, node->tests);
	case SIEVE_OP_ALLOF:
		return !any_gives(run, node->tests, false);
	case SIEVE_OP_ANYOF:
		return any_gives(run, node->tests, true);
	case SIEVE_OP_SIZE:
		return test_size(run, node);
	case SIEVE_OP_EXISTS:
		return test_exists(run, node);
	case SIEVE_OP_HEADER:
		return test_fields(run, node,
				   sieve_has_mime_option(node)
					   ? sieve_feed_mime_option
					   : feed_text);
	case SIEVE_OP_ADDRESS:
		return test_fields(run, node, feed_addresses);
	case SIEVE_OP_ENVELOPE:
		return test_envelope(run, node);
	case SIEVE_OP_BODY:
		return sieve_test_body(run, node);
	case SIEVE_OP_DATE:
	case SIEVE_OP_CURRENTDATE:
		return test_date(run, node);
	case SIEVE_OP_STRING:
		return test_string(run, node);
	case SIEVE_OP_HASFLAG:
		return sieve_test_hasflag(run, node);
	case SIEVE_OP_MAILBOXEXISTS:
		return test_mailboxexists(run, node);
	case SIEVE_OP_SPECIALUSE_EXISTS:
		return test_specialuse_exists(run, node);
	case SIEVE_OP_DUPLICATE:
		return sieve_test_duplicate(run, node);
	case SIEVE_OP_IHAVE:
		return node->number != 0;
	case SIEVE_OP_ENVIRONMENT:
		return sieve_test_environment(run, node);
	case SIEVE_OP_VALID_METHOD:
	case SIEVE_OP_METHOD_CAPABILITY:
		return sieve_test_method(run, node);
	case SIEVE_OP_SPAMTEST:
	case SIEVE_OP_VIRUSTEST:
		return sieve_test_scanner(run, node);
	case SIEVE_OP_METADATA:
	case SIEVE_OP_METADATAEXISTS:
	case SIEVE_OP_SERVERMETADATA:
	case SIEVE_OP_SERVERMETADATAEXISTS:
		return sieve_test_metadata(run, node);
	case SIEVE_OP_BAD_TEST:
		sieve_run_bad(run, node);
		return false;
	case SIEVE_OPS:
		SIEVE_COMMAND_LIST(SIEVE_CASE)
		break;
	}
	PANIC("%d is not a test", node->op);
}
