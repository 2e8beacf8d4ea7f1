/*
 * Reading and writing content lines.
 */
#include "vobject/content.h"

#include <stdio.h>

#include "base/sandbox/planted.h"
#include "base/text/unicode.h"

#define FOLD_WIDTH 75 /* bytes, RFC 5545 3.1 */

bool vproblem(struct vobject_problem *problem, const char *precondition,
	      unsigned line, const char *fmt, ...)
{
	va_list args;

	if (problem->precondition != NULL)
		return false;
	problem->precondition = precondition;
	problem->line = line;
	va_start(args, fmt);
	vsnprintf(problem->text, sizeof(problem->text), fmt, args);
	va_end(args);
	for (char *c = problem->text; *c != '\0'; c++) {
		if ((uint8_t)*c < ' ' || (uint8_t)*c > '~')
			*c = '?';
	}
	return false;
}

bool vname_in(struct slice word, const char *words)
{
	for (struct slice rest = slice_str(words); rest.len > 0;) {
		struct slice one = slice_cut(&rest, ' ');

		if (slice_cut_end(&one, '*')
			    ? slice_has_prefix_nocase(word, one)
			    : slice_eq_nocase(word, one))
			return true;
	}
	return false;
}

struct vreader vreader_of(struct slice text)
{
	PLANTED_BUG("calendar", text);
	text = utf8_skip_bom(text);
	return (struct vreader){ .rest = text };
}

static bool is_folded(struct slice rest)
{
	return rest.len > 0 && (rest.data[0] == ' ' || rest.data[0] == '\t');
}

bool vreader_next(struct vreader *reader, struct slice *folded_r,
		  unsigned *line_r)
{
	while (reader->rest.len > 0) {
		const uint8_t *start = reader->rest.data;
		struct slice last;

		*line_r = reader->lines + 1;
		do {
			last = slice_cut(&reader->rest, '\n');
			reader->lines++;
		} while (is_folded(reader->rest));
		while (slice_cut_end(&last, '\r'))
			continue;
		*folded_r =
			slice_of(start, (size_t)(last.data - start) + last.len);
		if (slice_trim(*folded_r).len > 0)
			return true;
	}
	return false;
}

struct slice vline_unfold(struct arena *arena, struct slice folded)
{
	uint8_t *copy;
	size_t len = 0;

	if (!slice_has(folded, '\n'))
		return folded;
	copy = arena_alloc(arena, folded.len);
	while (folded.len > 0) {
		struct slice piece = slice_cut(&folded, '\n');

		while (slice_cut_end(&piece, '\r'))
			continue;
		memcpy(copy + len, piece.data, piece.len);
		len += piece.len;
		folded = slice_from(folded, 1);
	}
	return slice_of(copy, len);
}

/* The index of the first `stop` outside double quotes, or text.len. */
static size_t find_unquoted(struct slice text, uint8_t stop)
{
	bool quoted = false;

	for (size_t i = 0; i < text.len; i++) {
		if (text.data[i] == '"')
			quoted = !quoted;
		else if (text.data[i] == stop && !quoted)
			return i;
	}
	return text.len;
}

bool vprop_parse(struct slice text, struct vprop *prop_r)
{
	size_t at = 0, name = 0, colon;
	struct slice rest;

	/* Clients put '_', '/' and more into the names of X- properties. */
	for (; at < text.len && text.data[at] != ':' && text.data[at] != ';';
	     at++) {
		if (text.data[at] <= ' ' || text.data[at] == '"')
			return false;
		if (text.data[at] == '.' && name == 0)
			name = at + 1;
	}
	rest = slice_from(text, at);
	colon = find_unquoted(rest, ':');
	if (colon == rest.len) /* an unpaired quote, as in CN=6" disk */
		colon = slice_find(rest, ':');
	if (at == name || colon == rest.len)
		return false;
	*prop_r = (struct vprop){
		.text = text,
		.group = slice_first(text, name > 0 ? name - 1 : 0),
		.name = slice_of(text.data + name, at - name),
		.params = slice_first(rest, colon),
		.value = slice_from(rest, colon + 1),
	};
	return true;
}

static bool parse_begin(struct vparser *p, const struct vprop *prop)
{
	struct vcomp *comp;

	if (p->depth == VOBJECT_DEPTH_MAX)
		return vproblem(p->problem, p->invalid, prop->line,
				"components are nested more than %d deep",
				VOBJECT_DEPTH_MAX);
	comp = ARENA_NEW(p->arena, struct vcomp);
	comp->name = slice_trim(prop->value);
	comp->line = prop->line;
	if (p->depth == 0) {
		p->root = comp;
	} else {
		*p->open[p->depth - 1].comps_end = comp;
		p->open[p->depth - 1].comps_end = &comp->next;
	}
	p->open[p->depth++] =
		(struct vparser_open){ comp, &comp->comps, &comp->props };
	return true;
}

bool vparser_line(struct vparser *p, struct slice text, unsigned line)
{
	struct vprop prop, *copy;
	struct vparser_open *top;

	if (p->depth == 0 && p->root != NULL)
		return vproblem(p->problem, p->invalid, line,
				"text after END:%.*s; a resource has only one",
				VQUOTE(p->root->name));
	if (!vprop_parse(text, &prop))
		return vproblem(p->problem, p->invalid, line,
				"expected NAME:VALUE, found \"%.*s\"",
				VQUOTE(text));
	prop.line = line;
	if (VNAME_IS(prop.name, "BEGIN"))
		return parse_begin(p, &prop);
	if (p->depth == 0)
		return vproblem(p->problem, p->invalid, line,
				"expected BEGIN, found \"%.*s\"", VQUOTE(text));
	top = &p->open[p->depth - 1];
	if (VNAME_IS(prop.name, "END")) {
		p->depth--;
		return slice_eq_nocase(slice_trim(prop.value),
				       top->comp->name) ||
		       vproblem(p->problem, p->invalid, line,
				"END:%.*s does not match BEGIN:%.*s",
				VQUOTE(prop.value), VQUOTE(top->comp->name));
	}
	copy = ARENA_NEW(p->arena, struct vprop);
	*copy = prop;
	*top->props_end = copy;
	top->props_end = &copy->next;
	return true;
}

struct vcomp *vcomp_parse(struct arena *arena, struct slice text,
			  const char *invalid, struct vobject_problem *problem)
{
	struct vparser p = { .arena = arena,
			     .invalid = invalid,
			     .problem = problem };
	struct vreader reader = vreader_of(text);
	struct slice folded;
	unsigned line, count = 0;

	while (vreader_next(&reader, &folded, &line)) {
		if (++count > VOBJECT_LINES_MAX) {
			vproblem(problem, "max-resource-size", line,
				 "more than %d properties", VOBJECT_LINES_MAX);
			return NULL;
		}
		if (!vparser_line(&p, vline_unfold(arena, folded), line))
			return NULL;
	}
	if (p.depth > 0) {
		const struct vcomp *comp = p.open[p.depth - 1].comp;

		vproblem(problem, invalid, comp->line, "BEGIN:%.*s has no END",
			 VQUOTE(comp->name));
		return NULL;
	}
	if (p.root == NULL)
		vproblem(problem, invalid, 0, "the text is empty");
	return p.root;
}

const struct vprop *vcomp_prop(const struct vcomp *comp, const char *name)
{
	struct slice wanted = slice_str(name);

	for (const struct vprop *p = comp->props; p != NULL; p = p->next) {
		if (slice_eq_nocase(p->name, wanted))
			return p;
	}
	return NULL;
}

struct slice vcomp_value(const struct vcomp *comp, const char *name)
{
	const struct vprop *prop = vcomp_prop(comp, name);

	return prop != NULL ? slice_trim(prop->value) : SLICE_LIT("");
}

bool vparam_next(struct slice *params, struct slice *name_r,
		 struct slice *value_r)
{
	struct slice rest = slice_from(*params, 1);
	struct slice param = slice_first(rest, find_unquoted(rest, ';'));
	size_t equals = slice_find(param, '=');

	if (params->len == 0)
		return false;
	*params = slice_from(rest, param.len);
	*name_r = slice_trim(slice_first(param, equals));
	*value_r =
		equals < param.len ? slice_from(param, equals + 1) : SLICE_NONE;
	return true;
}

struct slice vprop_param(const struct vprop *prop, const char *name)
{
	struct slice params = prop->params, key, value;

	while (vparam_next(&params, &key, &value)) {
		if (value.len == 0 || !slice_eq_nocase(key, slice_str(name)))
			continue;
		if (value.data[0] == '"' && slice_cut_end(&value, '"'))
			value = slice_from(value, 1);
		return value;
	}
	return SLICE_LIT("");
}

void vcomp_each_tzid(const struct vcomp *comp, vcomp_tzid_fn *visit, void *arg)
{
	for (struct vprop *p = comp->props; p != NULL; p = p->next) {
		struct slice tzid = vprop_param(p, "TZID");

		if (tzid.len > 0)
			visit(arg, p, tzid);
	}
	for (const struct vcomp *c = comp->comps; c != NULL; c = c->next)
		vcomp_each_tzid(c, visit, arg);
}

void vtext_unescape(struct slice value, struct buf *out)
{
	while (value.len > 0) {
		size_t plain = slice_find(value, '\\');
		uint8_t c;

		if (plain + 1 >= value.len) {
			buf_add_slice(out, value);
			return;
		}
		buf_add(out, value.data, plain);
		c = value.data[plain + 1];
		buf_add_octet(out, c == 'n' || c == 'N' ? '\n' : c);
		value = slice_from(value, plain + 2);
	}
}

void vtext_escape(struct slice text, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		uint8_t c = text.data[i];

		if (c == '\\' || c == ',' || c == ';' || c == '\n')
			buf_add_octet(out, '\\');
		if (c != '\r')
			buf_add_octet(out, c == '\n' ? 'n' : c);
	}
}

void vline_write(struct slice text, struct buf *out)
{
	size_t width = FOLD_WIDTH;

	while (text.len > width) {
		size_t cut = utf8_first(text, width).len;

		buf_add(out, text.data, cut);
		buf_add_str(out, "\r\n ");
		text = slice_from(text, cut);
		width = FOLD_WIDTH - 1;
	}
	buf_add_slice(out, text);
	buf_add_str(out, "\r\n");
}

void vcomp_write_begin(const struct vcomp *comp, struct buf *out)
{
	buf_printf(out, "BEGIN:%.*s\r\n", SLICE_FMT(comp->name));
}

void vcomp_write_end(const struct vcomp *comp, struct buf *out)
{
	buf_printf(out, "END:%.*s\r\n", SLICE_FMT(comp->name));
}

void vcomp_write(const struct vcomp *comp, struct buf *out)
{
	vcomp_write_begin(comp, out);
	for (const struct vprop *p = comp->props; p != NULL; p = p->next)
		vline_write(p->text, out);
	for (const struct vcomp *c = comp->comps; c != NULL; c = c->next)
		vcomp_write(c, out);
	vcomp_write_end(comp, out);
}
