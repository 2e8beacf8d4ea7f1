/*
 * Checks of arguments at compile time. An argument with variables is checked
 * when the script runs.
 */
#include "base/text/ascii.h"
#include "sieve/compiler.h"
#include "sieve/date.h"
#include "sieve/mailto.h"
#include "sieve/text.h"

/* Each constant string of the list is valid; else it "is not `what`". */
static bool check_each(struct sieve_compiler *c, const struct sieve_node *node,
		       const struct sieve_list *list,
		       bool (*valid)(struct slice), const char *what)
{
	for (size_t i = 0; i < list->count; i++) {
		const struct sieve_string *item = &list->items[i];

		if (item->pieces == NULL && !valid(item->text))
			return sieve_refuse(c, item->line,
					    "%s: \"%.*s\" is not %s",
					    sieve_ops[node->op].name,
					    SIEVE_QUOTE(item->text), what);
	}
	return true;
}

static bool check_option(struct sieve_compiler *c,
			 const struct sieve_node *node, enum sieve_tag tag,
			 bool (*valid)(struct slice), const char *what)
{
	const struct sieve_option *option = sieve_option(node, tag);

	return option == NULL ||
	       check_each(c, node, &option->list, valid, what);
}

static bool is_address(struct slice text)
{
	struct arena arena = { 0 };
	bool valid = sieve_address_parse(text, &arena, &text);

	arena_fini(&arena);
	return valid;
}

/* Editors write an empty :from for "the default". */
static bool is_from(struct slice text)
{
	struct arena arena = { 0 };
	bool valid = text.len == 0 || sieve_mailbox_list(text, &arena) != NULL;

	arena_fini(&arena);
	return valid;
}

static bool is_zone(struct slice text)
{
	int32_t minutes;

	return sieve_zone_parse(text, &minutes);
}

/* Cyrus and Pigeonhole accept "auth". It never has a value here. */
static bool is_envelope_part(struct slice text)
{
	static const char *const parts[] = { "from", "to", "auth" };

	return slice_index_nocase(text, parts, ARRAY_LEN(parts)) <
	       ARRAY_LEN(parts);
}

static bool is_script_name(struct slice text)
{
	return sieve_mailbox_name_valid(text) && !slice_has(text, '/');
}

static void enable(struct sieve_compiler *c, size_t extension)
{
	c->extensions |= SIEVE_BIT(extension);
	if (extension == SIEVE_EXT_OLD_FLAGS)
		c->extensions |= SIEVE_BIT(SIEVE_EXT_FLAGS);
	if (extension == SIEVE_EXT_VACATION_SECONDS)
		c->extensions |= SIEVE_BIT(SIEVE_EXT_VACATION);
	if (extension == SIEVE_EXT_SPAMTESTPLUS)
		c->extensions |= SIEVE_BIT(SIEVE_EXT_SPAMTEST);
}

/* A tolerant compiler minds an unknown extension only where it is used. */
static bool check_require(struct sieve_compiler *c,
			  const struct sieve_node *node)
{
	if (c->past_require && !c->tolerant)
		return sieve_refuse(
			c, node->line,
			"require must come before all other commands");
	for (size_t i = 0; i < node->args[0].count; i++) {
		const struct sieve_string *name = &node->args[0].items[i];
		size_t extension =
			slice_index_nocase(name->text, sieve_extension_names,
					   SIEVE_EXTENSION_COUNT);

		if (extension < SIEVE_EXTENSION_COUNT)
			enable(c, extension);
		else if (!c->tolerant)
			return sieve_refuse(c, name->line,
					    "require: the extension \"%.*s\" "
					    "is not supported",
					    SIEVE_QUOTE(name->text));
	}
	return true;
}

/* RFC 5463 section 4. The result is known at once. */
static bool check_ihave(struct sieve_compiler *c, struct sieve_node *node)
{
	node->number = 1;
	for (size_t i = 0; i < node->args[0].count; i++) {
		const struct sieve_string *name = &node->args[0].items[i];
		size_t extension =
			slice_index_nocase(name->text, sieve_extension_names,
					   SIEVE_EXTENSION_COUNT);

		if (name->pieces != NULL)
			return sieve_refuse(
				c, name->line,
				"ihave: a name cannot contain variables");
		if (extension == SIEVE_EXTENSION_COUNT)
			node->number = 0;
		else if (extension == SIEVE_EXT_VARIABLES ||
			 extension == SIEVE_EXT_ENCODED)
			node->number &= c->extensions >> extension;
		else
			enable(c, extension);
	}
	c->guarded |= node->number == 0;
	return true;
}

/* Match types */

static bool check_comparator(struct sieve_compiler *c, struct sieve_node *node)
{
	static const char *const names[] = {
		[SIEVE_CASEMAP] = "i;ascii-casemap",
		[SIEVE_OCTET] = "i;octet",
		[SIEVE_NUMERIC] = "i;ascii-numeric",
	};
	const struct sieve_option *option =
		sieve_option(node, SIEVE_TAG_COMPARATOR);

	if (option == NULL)
		return true;

	const struct sieve_string *name = option->list.items;
	size_t found = slice_index_nocase(name->text, names, ARRAY_LEN(names));

	c->unknown_name = found == ARRAY_LEN(names);
	if (c->unknown_name)
		return sieve_refuse(c, name->line,
				    "unknown comparator \"%.*s\"",
				    SIEVE_QUOTE(name->text));
	node->comparator = (enum sieve_comparator)found;
	if (node->comparator != SIEVE_NUMERIC)
		return true;
	if (sieve_has(node, SIEVE_TAG_CONTAINS) ||
	    sieve_has(node, SIEVE_TAG_MATCHES) ||
	    sieve_has(node, SIEVE_TAG_REGEX))
		return sieve_refuse(c, name->line,
				    "i;ascii-numeric works only with :is, "
				    ":value and :count");
	return sieve_check_enabled(c, name->line, SIEVE_EXT_NUMERIC,
				   names[found]);
}

static bool check_relation(struct sieve_compiler *c, struct sieve_node *node)
{
	static const char *const names[] = {
		[SIEVE_EQ] = "eq", [SIEVE_NE] = "ne", [SIEVE_GT] = "gt",
		[SIEVE_GE] = "ge", [SIEVE_LT] = "lt", [SIEVE_LE] = "le",
	};
	const struct sieve_option *option = sieve_option(
		node, sieve_has(node, SIEVE_TAG_COUNT) ? SIEVE_TAG_COUNT
						       : SIEVE_TAG_VALUE);

	if (option == NULL)
		return true;

	const struct sieve_string *name = option->list.items;
	size_t found = slice_index_nocase(name->text, names, ARRAY_LEN(names));

	if (found == ARRAY_LEN(names))
		return sieve_refuse(
			c, name->line,
			"\"%.*s\" is not one of gt, ge, lt, le, eq and ne",
			SIEVE_QUOTE(name->text));
	node->relation = (enum sieve_relation)found;
	return true;
}

static bool compile_regexes(struct sieve_compiler *c, struct sieve_node *node)
{
	struct sieve_list *keys =
		&node->args[strlen(sieve_ops[node->op].args) - 1];

	for (size_t i = 0; i < keys->count; i++) {
		struct sieve_string *key = &keys->items[i];
		char why[SIEVE_REGEX_ERROR_MAX];

		if (key->pieces != NULL)
			continue;
		key->regex = sieve_regex_new(key->text, node->comparator, why);
		if (key->regex == NULL)
			return sieve_refuse(c, key->line, SIEVE_REGEX_INVALID,
					    SIEVE_QUOTE(key->text), why);
		buf_add(&c->script->regexes, &key->regex, sizeof(void *));
		c->script->regex_memory += sieve_regex_memory(key->regex);
		if (!sieve_check_memory(c))
			return false;
	}
	return true;
}

static bool check_index(struct sieve_compiler *c, const struct sieve_node *node)
{
	const struct sieve_option *index = sieve_option(node, SIEVE_TAG_INDEX);

	if (index == NULL && sieve_has(node, SIEVE_TAG_LAST))
		return sieve_refuse(c, node->line, ":last needs :index");
	if (index != NULL && index->number == 0)
		return sieve_refuse(c, node->line, ":index counts from 1");
	return true;
}

static bool check_matching(struct sieve_compiler *c, struct sieve_node *node)
{
	return check_comparator(c, node) && check_relation(c, node) &&
	       check_index(c, node) &&
	       (!sieve_has(node, SIEVE_TAG_REGEX) || compile_regexes(c, node));
}

/* Single commands and tests */

static bool check_variables(struct sieve_compiler *c, struct sieve_node *node)
{
	for (size_t i = 0; i < node->args[0].count; i++) {
		struct sieve_string *name = &node->args[0].items[i];

		if (!(node->op == SIEVE_OP_GLOBAL
			      ? sieve_variable_declare(c, name)
			      : sieve_variable_name(c, name)))
			return false;
	}
	return true;
}

static bool check_date(struct sieve_compiler *c, const struct sieve_node *node)
{
	if (!check_option(c, node, SIEVE_TAG_ZONE, is_zone,
			  "a time zone such as +0100") &&
	    !sieve_tolerate(c, "the local zone is used"))
		return false;
	return check_each(c, node, &node->args[node->op == SIEVE_OP_DATE],
			  sieve_date_part_valid, "a part of a date") ||
	       sieve_tolerate(c, "the test is false");
}

static bool check_from(struct sieve_compiler *c, const struct sieve_node *node)
{
	return check_option(c, node, SIEVE_TAG_FROM, is_from,
			    "a valid address for :from") ||
	       sieve_tolerate(c, "the user's address is used");
}

static bool check_vacation(struct sieve_compiler *c,
			   const struct sieve_node *node)
{
	if (sieve_has(node, SIEVE_TAG_SECONDS) &&
	    !sieve_check_enabled(c, node->line, SIEVE_EXT_VACATION_SECONDS,
				 ":seconds"))
		return false;
	return check_from(c, node);
}

static bool check_include(struct sieve_compiler *c,
			  const struct sieve_node *node)
{
	if (node->args[0].items->pieces != NULL)
		return sieve_refuse(c, node->line,
				    "include: the name of a script cannot "
				    "contain variables");
	return check_each(c, node, &node->args[0], is_script_name,
			  "a valid script name");
}

static bool is_importance(struct slice text)
{
	return text.len == 1 && ascii_is_one_of(text.data[0], "123");
}

static bool is_old_method(struct slice text)
{
	return sieve_mailto_is_named(text) || sieve_mailto_valid(text);
}

/* The command of the draft has no positional argument. */
static bool check_notify(struct sieve_compiler *c,
			 const struct sieve_node *node)
{
	const struct sieve_option *method =
		sieve_option(node, SIEVE_TAG_METHOD);

	if (!check_from(c, node) || !check_option(c, node, SIEVE_TAG_IMPORTANCE,
						  is_importance, "1, 2 or 3"))
		return false;
	if (node->args[0].count > 0)
		return sieve_check_enabled(c, node->line, SIEVE_EXT_ENOTIFY,
					   "notify") &&
		       check_each(c, node, &node->args[0], sieve_mailto_valid,
				  "a valid mailto: URI");
	if (!sieve_has(node, SIEVE_TAG_OPTIONS) &&
	    (method == NULL || sieve_mailto_is_named(method->list.items->text)))
		return sieve_refuse(c, node->line,
				    "notify: the recipient is missing");
	return sieve_check_enabled(c, node->line, SIEVE_EXT_OLD_NOTIFY,
				   "notify without a URI") &&
	       check_option(c, node, SIEVE_TAG_METHOD, is_old_method,
			    "the method \"mailto\"") &&
	       check_option(c, node, SIEVE_TAG_OPTIONS, is_address,
			    "a valid address");
}

static bool check_mime(struct sieve_compiler *c, const struct sieve_node *node)
{
	if (sieve_has(node, SIEVE_TAG_ANYCHILD))
		c->script->needs |= SIEVE_NEEDS_BODY;
	if (sieve_has(node, SIEVE_TAG_MIME))
		return sieve_check_enabled(c, node->line, SIEVE_EXT_MIME,
					   ":mime");
	for (enum sieve_tag tag = 0; tag < SIEVE_TAGS; tag++) {
		if (sieve_has(node, tag) &&
		    sieve_tags[tag].extension == SIEVE_EXT_MIME)
			return sieve_refuse(c, node->line, ":%s needs :mime",
					    sieve_tags[tag].name);
	}
	return true;
}

/* break and extracttext: finds the loop that they refer to. */
static bool check_in_loop(struct sieve_compiler *c, struct sieve_node *node)
{
	const struct sieve_option *wanted = sieve_option(node, SIEVE_TAG_NAME);

	for (size_t i = c->loop_count; i > 0; i--) {
		const struct sieve_option *name =
			sieve_option(c->loops[i - 1], SIEVE_TAG_NAME);

		node->number++;
		if (wanted == NULL ||
		    (name != NULL && slice_eq(name->list.items->text,
					      wanted->list.items->text)))
			return true;
	}
	return sieve_refuse(c, node->line, "%s is not inside a foreverypart%s",
			    sieve_ops[node->op].name,
			    wanted != NULL ? " of that name" : "");
}

static bool check_arguments(struct sieve_compiler *c, struct sieve_node *node)
{
	static const char use[] = "a special-use attribute such as \\\\Junk";

	/* Only some have arguments to check. */
	switch ((int)node->op) {
	case SIEVE_OP_FILEINTO:
		return check_each(c, node, &node->args[0],
				  sieve_mailbox_name_valid,
				  "a valid mailbox name") &&
		       check_option(c, node, SIEVE_TAG_SPECIALUSE,
				    sieve_special_use_valid, use);
	case SIEVE_OP_SPECIALUSE_EXISTS:
		return check_each(c, node, &node->args[1],
				  sieve_special_use_valid, use);
	case SIEVE_OP_REDIRECT:
		return check_each(c, node, &node->args[0], is_address,
				  "a valid address");
	case SIEVE_OP_NOTIFY:
		return check_notify(c, node);
	case SIEVE_OP_IHAVE:
		return check_ihave(c, node);
	case SIEVE_OP_ADDHEADER:
	case SIEVE_OP_DELETEHEADER:
		return check_each(c, node, &node->args[0],
				  sieve_field_name_valid, "a valid field name");
	case SIEVE_OP_HEADER:
	case SIEVE_OP_ADDRESS:
	case SIEVE_OP_EXISTS:
		return check_mime(c, node);
	case SIEVE_OP_BREAK:
	case SIEVE_OP_EXTRACTTEXT:
		return check_in_loop(c, node) && check_variables(c, node);
	case SIEVE_OP_VACATION:
		return check_vacation(c, node);
	case SIEVE_OP_INCLUDE:
		return check_include(c, node);
	case SIEVE_OP_SET:
	case SIEVE_OP_GLOBAL:
	case SIEVE_OP_SETFLAG:
	case SIEVE_OP_ADDFLAG:
	case SIEVE_OP_REMOVEFLAG:
	case SIEVE_OP_HASFLAG:
		return check_variables(c, node);
	case SIEVE_OP_SIZE:
		return node->tags != 0 ||
		       sieve_refuse(c, node->line,
				    "size needs :over or :under");
	case SIEVE_OP_ENVELOPE:
		return check_each(c, node, &node->args[0], is_envelope_part,
				  "\"from\" or \"to\"");
	case SIEVE_OP_DATE:
	case SIEVE_OP_CURRENTDATE:
		return check_date(c, node);
	default:
		return true;
	}
}

bool sieve_check(struct sieve_compiler *c, struct sieve_node *node)
{
	static const unsigned needs[SIEVE_OPS] = {
		[SIEVE_OP_BODY] = SIEVE_NEEDS_BODY,
		[SIEVE_OP_FOREVERYPART] = SIEVE_NEEDS_BODY,
		[SIEVE_OP_NOTIFY] = SIEVE_NEEDS_BODY, /* for $text$ */
		[SIEVE_OP_METADATA] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_OP_METADATAEXISTS] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_OP_SERVERMETADATA] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_OP_SERVERMETADATAEXISTS] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_OP_INCLUDE] = SIEVE_NEEDS_INCLUDE,
		[SIEVE_OP_MAILBOXEXISTS] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_OP_SPECIALUSE_EXISTS] = SIEVE_NEEDS_MAILBOXES,
		[SIEVE_OP_DUPLICATE] = SIEVE_NEEDS_DUPLICATE,
		[SIEVE_OP_VACATION] = SIEVE_NEEDS_ADDRESSES,
	};

	if (node->op == SIEVE_OP_REQUIRE)
		return check_require(c, node);
	c->past_require = true;
	c->script->needs |= needs[node->op];
	if ((sieve_ops[node->op].tags & SIEVE_BIT(SIEVE_TAG_IS)) != 0 &&
	    !check_matching(c, node))
		return false;
	return check_arguments(c, node);
}
