/*
 * Three formats, read line by line (conf.h):
 *
 *   Dovecot      key = value         type name { ... }
 *   imapd.conf   key: value
 *   cyrus.conf   SERVICES { name key="value" key=value ... }
 *
 * In all of them # starts a comment and a backslash continues a line.
 */
#include "setup/conf.h"

#include "base/text/ascii.h"

#define KEY_CHARACTERS "_-./@!+"
#define QUERY_KEY_MAX 32 /* bytes */

struct parser {
	struct conf *conf;
	const char *file;
	struct slice rest;
	unsigned lines_read;
	unsigned line;   /* where `text` starts */
	struct buf text; /* a line with its continuations */
	struct conf_entry *section;
	unsigned depth;
};

/* Takes one line; returns what is wrong with it, or NULL. */
typedef const char *line_parser(struct parser *parser, struct slice line);

/* Its lines are joined by spaces, and a comment among them does not end it. */
static bool is_query(struct slice line)
{
	struct slice head = slice_first(line, QUERY_KEY_MAX);

	return slice_has_suffix(slice_trim(slice_cut(&head, '=')),
				SLICE_LIT("query"));
}

/* The next line that is neither empty nor a comment; empty at the end. */
static struct slice next_line(struct parser *parser)
{
	buf_clear(&parser->text);
	while (parser->rest.len > 0) {
		struct slice line = slice_trim(slice_cut(&parser->rest, '\n'));
		bool continued;

		parser->lines_read++;
		if (parser->text.len == 0) {
			if (line.len == 0 || line.data[0] == '#')
				continue;
			parser->line = parser->lines_read;
		} else if (is_query(buf_slice(&parser->text))) {
			if (slice_has_prefix(line, SLICE_LIT("#")))
				continue;
			if (!ascii_is_blank(
				    parser->text.data[parser->text.len - 1]))
				buf_add_octet(&parser->text, ' ');
		}
		continued = slice_cut_end(&line, '\\');
		buf_add_slice(&parser->text, line);
		if (!continued)
			break;
	}
	return slice_trim(buf_slice(&parser->text));
}

static struct slice cut_key(struct slice *line)
{
	size_t len = 0;
	struct slice key;

	for (; len < line->len; len++) {
		uint8_t c = line->data[len], lower = c | 0x20;

		if (!(lower >= 'a' && lower <= 'z') &&
		    !(c >= '0' && c <= '9') && !strchr(KEY_CHARACTERS, c))
			break;
	}
	key = slice_first(*line, len);
	*line = slice_trim(slice_from(*line, len));
	return key;
}

static bool cut_mark(struct slice *line, uint8_t mark)
{
	if (line->len == 0 || line->data[0] != mark)
		return false;
	*line = slice_trim(slice_from(*line, 1));
	return true;
}

/* A value in quotes, or up to a comment or, with `one_word`, a space. */
static const char *cut_value(struct parser *parser, struct slice *line,
			     bool one_word)
{
	char *value = arena_zalloc(&parser->conf->arena, 1, 1);
	bool quoted = line->len > 0 && line->data[0] == '"';
	struct buf text = { 0 };
	size_t at = quoted;

	for (; at < line->len; at++) {
		uint8_t c = line->data[at];
		bool comment = c == '#' &&
			       (at == 0 || ascii_is_blank(line->data[at - 1]));

		if (quoted ? c == '"'
			   : comment || (one_word && ascii_is_blank(c)))
			break;
		if (quoted && c == '\\' && at + 1 < line->len)
			c = line->data[++at];
		buf_add_octet(&text, c);
	}
	*line = slice_trim(slice_from(*line, at + (quoted && at < line->len)));
	if (text.len > 0) {
		struct slice trimmed = slice_trim(buf_slice(&text));

		value = arena_dup(&parser->conf->arena, trimmed.data,
				  trimmed.len);
	}
	buf_fini(&text);
	return value;
}

static struct conf_entry *add(struct parser *parser, struct slice key,
			      const char *value)
{
	struct conf *conf = parser->conf;
	struct conf_entry *entry = ARENA_NEW(&conf->arena, struct conf_entry);
	struct conf_entry *section = parser->section;

	entry->parent = section;
	entry->file = parser->file;
	entry->line = parser->line;
	entry->key = arena_dup(&conf->arena, key.data, key.len);
	entry->value = value;
	if (section->last)
		section->last->next = entry;
	else
		section->first = entry;
	section->last = entry;
	conf->count++;
	return entry;
}

static const char *open_section(struct parser *parser, struct slice key,
				const char *name)
{
	if (parser->depth == CONF_DEPTH_MAX)
		return "too many sections within each other";
	parser->section = add(parser, key, name);
	parser->section->is_section = true;
	parser->depth++;
	return NULL;
}

static const char *close_section(struct parser *parser)
{
	if (parser->depth == 0)
		return "this } closes no section";
	parser->section = parser->section->parent;
	parser->depth--;
	return NULL;
}

/* In the lists of Dovecot 2.4, any text is a key: `::1/128 = yes`. */
static struct slice cut_dovecot_key(struct parser *parser, struct slice *line)
{
	size_t len = 0;
	struct slice key;

	if (line->data[0] == '"')
		return slice_str(cut_value(parser, line, true));
	if (parser->depth == 0)
		return cut_key(line);
	while (len < line->len && !strchr(" \t={", line->data[len]))
		len++;
	key = slice_first(*line, len);
	*line = slice_trim(slice_from(*line, len));
	return key;
}

/* Dovecot 2.4 quotes each word of a list by itself. */
static const char *dovecot_value(struct parser *parser, struct slice line)
{
	struct buf text = { 0 };
	const char *value;

	buf_add_str(&text, cut_value(parser, &line, false));
	while (line.len > 0 && line.data[0] != '#')
		buf_printf(&text, " %s", cut_value(parser, &line, false));
	value = arena_printf(&parser->conf->arena, "%s", buf_cstr(&text));
	buf_fini(&text);
	return value;
}

static const char *dovecot_line(struct parser *parser, struct slice line)
{
	struct slice key, name;

	if (line.data[0] == '}')
		return close_section(parser);
	key = cut_dovecot_key(parser, &line);
	if (key.len > 0 && (cut_mark(&line, '=') || key.data[0] == '!')) {
		(void)add(parser, key, dovecot_value(parser, line));
		return NULL;
	}
	if (key.len == 0 || !slice_has(line, '{'))
		return "expected name = value, or a section with {";
	name = slice_trim(slice_cut(&line, '{'));
	if (open_section(parser, key, cut_value(parser, &name, false)))
		return "too many sections within each other";
	line = slice_trim(line);
	return cut_mark(&line, '}') ? close_section(parser) : NULL;
}

static const char *imapd_line(struct parser *parser, struct slice line)
{
	struct slice key = cut_key(&line);

	if (key.len == 0 || !cut_mark(&line, ':'))
		return "expected name: value";
	(void)add(parser, key,
		  arena_dup(&parser->conf->arena, line.data, line.len));
	return NULL;
}

static const char *cyrus_line(struct parser *parser, struct slice line)
{
	struct slice name;

	if (line.data[0] == '}')
		return close_section(parser);
	name = cut_key(&line);
	if (parser->depth == 0)
		return name.len > 0 && cut_mark(&line, '{')
			       ? open_section(parser, name, "")
			       : "expected a section like SERVICES {";
	(void)open_section(
		parser, SLICE_LIT("entry"),
		arena_dup(&parser->conf->arena, name.data, name.len));
	while (line.len > 0 && line.data[0] != '#') {
		struct slice key = cut_key(&line);

		if (key.len == 0 || !cut_mark(&line, '='))
			return "expected a name and then key=value";
		(void)add(parser, key, cut_value(parser, &line, true));
	}
	return close_section(parser);
}

static line_parser *recognise(struct slice line)
{
	struct slice key = cut_key(&line);

	if (cut_mark(&line, ':'))
		return imapd_line;
	if (conf_is_one_of(key, "START SERVICES EVENTS DAEMON") &&
	    cut_mark(&line, '{'))
		return cyrus_line;
	return dovecot_line;
}

static const char *parse_lines(struct parser *parser)
{
	struct conf *conf = parser->conf;
	struct slice line = next_line(parser);
	line_parser *parse = recognise(line);
	enum conf_server server =
		parse == dovecot_line ? CONF_DOVECOT : CONF_CYRUS;

	if (line.len == 0)
		return NULL;
	if (conf->server != CONF_NONE && conf->server != server)
		return "files of Dovecot and of Cyrus cannot be mixed";
	conf->server = server;
	for (; line.len > 0; line = next_line(parser)) {
		const char *fault = parse(parser, line);

		if (fault)
			return fault;
		if (conf->count > CONF_ENTRIES_MAX)
			return "too many settings";
	}
	if (parser->depth == 0)
		return NULL;
	parser->line = parser->section->line;
	return "this section has no }";
}

enum err conf_parse(struct conf *conf, const char *file, struct slice text,
		    struct buf *why)
{
	struct parser parser = {
		.conf = conf,
		.file = arena_dup(&conf->arena, file, strlen(file)),
		.rest = text,
		.line = 1,
		.section = &conf->top,
	};
	const char *fault;

	if (text.len > CONF_FILE_MAX)
		fault = "larger than 1 MiB: this is not a configuration file";
	else if (slice_has(text, '\0'))
		fault = "contains NUL bytes; if it is UTF-16, save it as UTF-8";
	else
		fault = parse_lines(&parser);
	if (fault)
		buf_printf(why, "%s:%u: %s", file, parser.line, fault);
	buf_fini(&parser.text);
	return fault ? ERR_SYNTAX : ERR_NONE;
}

void conf_fini(struct conf *conf)
{
	arena_fini(&conf->arena);
}

/* ---- looking up ---- */

struct slice conf_next_word(struct slice *list)
{
	size_t start = 0, end;
	struct slice word;

	while (start < list->len && strchr(" \t,", list->data[start]))
		start++;
	for (end = start; end < list->len; end++)
		if (strchr(" \t,", list->data[end]))
			break;
	word = slice_from(slice_first(*list, end), start);
	*list = slice_from(*list, end);
	return word;
}

bool conf_is_one_of(struct slice word, const char *words)
{
	struct slice rest = slice_str(words), next;

	while ((next = conf_next_word(&rest)).len > 0)
		if (slice_eq_nocase(word, next))
			return true;
	return false;
}

bool conf_is_section(const struct conf_entry *entry, const char *key)
{
	return entry->is_section && conf_is_one_of(slice_str(entry->key), key);
}

struct conf_entry *conf_find(const struct conf_entry *section, const char *keys)
{
	struct conf_entry *found = NULL;

	CONF_FOREACH (entry, section) {
		if (entry->is_section ||
		    !conf_is_one_of(slice_str(entry->key), keys))
			continue;
		if (found && !found->reason) {
			found->reason = "a later line replaces it";
			found->harmless = true;
		}
		found = entry;
	}
	return found;
}

const char *conf_take(const struct conf_entry *section, const char *keys,
		      const char *otherwise)
{
	struct conf_entry *entry = conf_find(section, keys);

	if (!entry)
		return otherwise;
	entry->mapped = true;
	return entry->value;
}

bool conf_is_true(const char *value)
{
	return conf_is_one_of(slice_str(value), "yes y true t on 1");
}
