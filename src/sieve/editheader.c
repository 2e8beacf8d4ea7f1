/*
 * addheader and deleteheader (RFC 5293). Each edit makes a new text of the
 * header. The parts of the message are always those of the original.
 */
#include "base/text/ascii.h"
#include "sieve/run.h"
#include "sieve/text.h"

#define EDIT_WORK 4    /* for each byte of the header */
#define ENCODE_WORK 40 /* for each byte of a new value */

/* RFC 5293 section 6. The fixed names are those that stop mail loops. */
static bool is_protected(const struct sieve_env *env, struct slice name,
			 bool deleting)
{
	if (slice_eq_nocase(name, SLICE_LIT("Subject")))
		return false;
	if (slice_eq_nocase(name, SLICE_LIT("X-Sieve-Redirected-From")))
		return true;
	if (deleting && (slice_eq_nocase(name, SLICE_LIT("Received")) ||
			 slice_eq_nocase(name, SLICE_LIT("Auto-Submitted"))))
		return true;
	for (size_t i = 0; i < env->protected_count; i++) {
		struct slice names = slice_str(env->protected_headers[i]);

		while (names.len > 0) {
			if (slice_eq_nocase(slice_cut(&names, ' '), name))
				return true;
		}
	}
	return false;
}

/* Return-Path stays on top, where a redirect removes it. */
static size_t insertion_point(const struct sieve_run *run, struct slice name,
			      bool last)
{
	struct slice header = run->top.text;
	struct slice rest = header;

	if (last) {
		if (run->has_body && slice_cut_end(&header, '\n'))
			slice_cut_end(&header, '\r');
		return header.len;
	}
	if (slice_has_prefix(rest, SLICE_LIT("Return-Path:")) &&
	    !slice_eq_nocase(name, SLICE_LIT("Return-Path")))
		slice_cut(&rest, '\n');
	while (rest.len > 0 && ascii_is_one_of(rest.data[0], " \t"))
		slice_cut(&rest, '\n');
	return header.len - rest.len;
}

static void add_field(struct sieve_run *run, const struct sieve_node *node,
		      struct slice name, struct buf *out)
{
	struct slice value = sieve_expand(run, node->args[1].items);
	size_t at = insertion_point(run, name, sieve_has(node, SIEVE_TAG_LAST));

	if (value.len > SIEVE_FIELD_MAX)
		sieve_fail(run, "addheader: the value is longer than %d bytes",
			   SIEVE_FIELD_MAX);
	if (!sieve_spend(run, ENCODE_WORK * value.len))
		return;
	buf_add_slice(out, slice_first(run->top.text, at));
	if (at > 0 && run->top.text.data[at - 1] != '\n')
		buf_add_str(out, "\r\n");
	sieve_add_field(name, value, out);
	buf_add_slice(out, slice_from(run->top.text, at));
	if (out->len > MIME_HEADER_MAX)
		sieve_fail(
			run,
			"addheader: the header would be larger than %d bytes",
			MIME_HEADER_MAX);
}

static void delete_fields(struct sieve_run *run, const struct sieve_node *node,
			  struct slice name, struct buf *out)
{
	const struct sieve_matcher patterns =
		sieve_matcher(run, node, &node->args[1]);
	struct sieve_field *field = sieve_indexed_field(run, node);
	struct slice rest = run->top.text;

	for (; field != NULL; field = sieve_field_next(run, name, field)) {
		struct sieve_matcher matcher = patterns;

		if (patterns.keys.count > 0)
			sieve_matcher_feed(&matcher,
					   sieve_field_text(run, field));
		if (patterns.keys.count == 0 ||
		    sieve_matcher_result(&matcher)) {
			size_t before = (size_t)(field->whole.data - rest.data);

			buf_add_slice(out, slice_first(rest, before));
			rest = slice_from(rest, before + field->whole.len);
		}
		if (sieve_has(node, SIEVE_TAG_INDEX))
			break;
	}
	buf_add_slice(out, rest);
}

void sieve_edit_header(struct sieve_run *run, const struct sieve_node *node)
{
	struct slice name = sieve_expand(run, node->args[0].items);
	bool deleting = node->op == SIEVE_OP_DELETEHEADER;
	struct buf text = { 0 };

	if (!sieve_field_name_valid(name))
		sieve_fail(run, "%s: \"%.*s\" is not a valid field name",
			   sieve_ops[node->op].name, SIEVE_QUOTE(name));
	if (!sieve_header_measure(run) ||
	    is_protected(run->env, name, deleting) ||
	    !sieve_spend(run, EDIT_WORK * run->top.text.len))
		return;
	if (deleting)
		delete_fields(run, node, name, &text);
	else
		add_field(run, node, name, &text);
	if (!sieve_running(run) || text.len == run->top.text.len) {
		buf_fini(&text);
		return;
	}
	buf_fini(&run->top.storage);
	run->top.storage = text;
	sieve_header_set(&run->top, buf_slice(&text));
	run->edited = true;
}

struct slice sieve_edited_header(struct sieve_run *run)
{
	if (run->edited) {
		run->work.used += SIEVE_RETAIN_WORK * run->top.text.len;
		run->retained = sieve_retain(run, run->top.text);
		run->edited = false;
	}
	return run->retained;
}
