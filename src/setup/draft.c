/*
 * A murderd.conf that is being put together (draft.h).
 */
#include "setup/draft.h"

#include "base/text/printable.h"
#include "setup/conf.h"

void draft_fini(struct draft *draft)
{
	for (struct draft_setting *it = draft->settings; it; it = it->next) {
		buf_fini(&it->value);
		buf_fini(&it->items);
	}
	arena_fini(&draft->arena);
}

struct draft_setting *draft_find(const struct draft *draft, const char *key)
{
	for (struct draft_setting *it = draft->settings; it; it = it->next)
		if (strcmp(it->key, key) == 0)
			return it;
	return NULL;
}

static struct draft_setting *find_or_add(struct draft *draft, const char *key)
{
	struct draft_setting **link = &draft->settings;

	for (; *link; link = &(*link)->next)
		if (strcmp((*link)->key, key) == 0)
			return *link;
	*link = ARENA_NEW(&draft->arena, struct draft_setting);
	(*link)->key = key;
	return *link;
}

void draft_comment(struct draft *draft, const char *key, const char *comment)
{
	struct draft_setting *setting = draft_find(draft, key);

	if (setting)
		setting->comment = comment;
}

/* A string in libconfig's syntax. */
static void quote(struct slice text, struct buf *out)
{
	struct buf escaped = { 0 };

	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '"' || text.data[i] == '\\')
			buf_add_octet(&escaped, '\\');
		buf_add_octet(&escaped, text.data[i]);
	}
	buf_add_octet(out, '"');
	printable_add(buf_slice(&escaped), out); /* libconfig reads \xNN */
	buf_add_octet(out, '"');
	buf_fini(&escaped);
}

void draft_set(struct draft *draft, const char *key, struct slice text)
{
	struct draft_setting *setting = find_or_add(draft, key);

	buf_clear(&setting->value);
	quote(text, &setting->value);
}

void draft_set_bool(struct draft *draft, const char *key, bool value)
{
	struct draft_setting *setting = find_or_add(draft, key);

	buf_clear(&setting->value);
	buf_add_str(&setting->value, value ? "true" : "false");
}

void draft_set_number(struct draft *draft, const char *key, uint64_t value)
{
	struct draft_setting *setting = find_or_add(draft, key);

	buf_clear(&setting->value);
	buf_add_u64(&setting->value, value);
}

/* Takes `item` over. */
static void add_item(struct draft *draft, const char *key, const char *open,
		     struct buf *item)
{
	struct draft_setting *setting = find_or_add(draft, key);

	setting->open = open;
	if (!strstr(buf_cstr(&setting->value), buf_cstr(item))) {
		buf_printf(&setting->items, "%s\n", buf_cstr(item));
		buf_printf(&setting->value, "%s%s",
			   setting->value.len ? ", " : "", buf_cstr(item));
	}
	buf_fini(item);
}

void draft_set_items(struct draft_setting *setting, struct slice items)
{
	buf_clear(&setting->value);
	buf_set(&setting->items, items);
	while (items.len > 0) {
		buf_add_str(&setting->value, setting->value.len ? ", " : "");
		buf_add_slice(&setting->value, slice_cut(&items, '\n'));
	}
}

void draft_copy(struct draft *draft, const struct draft_setting *from)
{
	struct draft_setting *setting = find_or_add(draft, from->key);

	setting->open = from->open;
	setting->withdrawn = from->withdrawn;
	draft_set_items(setting, buf_slice(&from->items));
	if (!from->open)
		buf_add_slice(&setting->value, buf_slice(&from->value));
}

void draft_add(struct draft *draft, const char *key, struct slice text)
{
	struct buf item = { 0 };

	quote(text, &item);
	add_item(draft, key, "[ ", &item);
}

void draft_add_words(struct draft *draft, const char *key, struct slice words)
{
	struct slice word;

	while ((word = conf_next_word(&words)).len > 0)
		draft_add(draft, key, word);
}

void draft_add_address(struct draft *draft, const char *key, struct slice host,
		       const char *port, const char *options)
{
	bool bare = slice_has(host, ':') && host.data[0] != '[';
	struct buf text = { 0 };

	buf_printf(&text, bare ? "[%.*s]:%s%s" : "%.*s:%s%s", SLICE_FMT(host),
		   port, options);
	draft_add(draft, key, buf_slice(&text));
	buf_fini(&text);
}

void draft_add_certificate(struct draft *draft, struct slice certificate,
			   struct slice key)
{
	struct buf item = { 0 };

	if (!draft_find(draft, "tls.certificate")) {
		draft_set(draft, "tls.certificate", certificate);
		draft_set(draft, "tls.key", key);
		return;
	}
	buf_add_str(&item, "{ certificate = ");
	quote(certificate, &item);
	buf_add_str(&item, "; key = ");
	quote(key, &item);
	buf_add_str(&item, "; }");
	add_item(draft, "tls.certificates", "( ", &item);
}

void draft_add_shell_quoted(struct slice word, struct buf *out)
{
	buf_add_octet(out, '\'');
	for (size_t i = 0; i < word.len; i++) {
		if (word.data[i] == '\'')
			buf_add_str(out, "'\\'");
		buf_add_octet(out, word.data[i]);
	}
	buf_add_octet(out, '\'');
}

const char *draft_shell_word(struct draft *draft, struct slice word)
{
	const char *text = arena_dup(&draft->arena, word.data, word.len);
	struct buf quoted = { 0 };

	if (text[0] && !strpbrk(text, " \t!\"#$&'()*;<>?[\\]^`{|}~"))
		return text;
	draft_add_shell_quoted(word, &quoted);
	text = arena_dup(&draft->arena, quoted.data, quoted.len);
	buf_fini(&quoted);
	return text;
}

void draft_step(struct draft *draft, const char *fmt, ...)
{
	struct draft_step **link = &draft->steps;
	struct buf raw = { 0 }, text = { 0 };
	va_list args;

	va_start(args, fmt);
	buf_vprintf(&raw, fmt, args);
	va_end(args);
	printable_add(buf_slice(&raw), &text);
	while (*link && strcmp((*link)->text, buf_cstr(&text)) != 0)
		link = &(*link)->next;
	if (!*link) {
		*link = ARENA_NEW(&draft->arena, struct draft_step);
		(*link)->text = arena_dup(&draft->arena, text.data, text.len);
	}
	buf_fini(&raw);
	buf_fini(&text);
}

void draft_write(struct draft *draft, struct buf *out)
{
	unsigned line = 1;
	size_t counted = 0;

	for (struct draft_setting *it = draft->settings; it; it = it->next) {
		if (it->comment)
			buf_printf(out, "\n# %s\n", it->comment);
		for (; counted < out->len; counted++)
			line += out->data[counted] == '\n';
		it->line = line;
		buf_printf(out, "%s%s = %s%s", it->withdrawn ? "#" : "",
			   it->key, it->open ? it->open : "",
			   buf_cstr(&it->value));
		if (it->open)
			buf_add_str(out, it->open[0] == '[' ? " ]" : " )");
		buf_add_str(out, ";\n");
	}
}
