/*
 * The templates of murderctl's output, and the rows that have them.
 */
#include <criterion/criterion.h>

#include "cmd/ctl_command.h"

static const char result[] =
	"{\"name\":\"jane\",\"empty\":\"\",\"zero\":0,\"two\":2,\"none\":null,"
	"\"on\":true,\"off\":false,\"words\":[\"a\",\"b\"],\"nothing\":[],"
	"\"account\":{\"id\":7},\"acl\":{\"x\":\"lr\",\"y\":\"a\"},"
	"\"items\":[{\"id\":1,\"on\":true},{\"id\":2}]}";

static bool expect(const char *form, const char *wanted)
{
	json_t *object = field_parse(slice_str(result));
	struct buf text = { 0 };
	bool is_complete = ctl_expand(object, form, &text);

	cr_assert(strcmp(buf_cstr(&text), wanted) == 0, "%s gives %s", form,
		  buf_cstr(&text));
	buf_fini(&text);
	json_decref(object);
	return is_complete;
}

Test(show, an_absent_value_makes_the_text_incomplete)
{
	cr_assert(expect("{name} {#zero} {#account.id} {?off|a|b}",
			 "jane 0 7 b"));
	cr_assert(
		expect("{#words|word|words}: {list:words|+}", "2 words: a+b"));
	cr_assert(expect("{if off}{absent}{end}", ""));
	cr_assert(!expect("{empty}", ""));
	cr_assert(!expect("{#none}", "0"));
	cr_assert(!expect("{date:zero}", ""));
	cr_assert(!expect("{list:nothing}", ""));
}

Test(show, a_section_shows_the_first_branch_that_holds)
{
	expect("{if off}a{elif on}b{elif name}c{else}d{end}.", "b.");
	expect("{if off}{if on}a{else}b{end}{else}c{end}", "c");
	expect("{if on off}a{else}b{end}", "b");
	expect("{if !empty !zero !none !nothing !absent}a{end}", "a");
	expect("{if has:zero has:empty !has:none}a{end}", "a");
	expect("{if name=jane off=false !absent=false}a{end}", "a");
	expect("{if two>1 !two>2}a{end}", "a");
}

Test(show, a_section_repeats_for_items_and_keys)
{
	expect("{each items|, }{#id}{if on}!{end}{end}.", "1!, 2.");
	expect("{each words}<{value}>{else}-{end}", "<a><b>");
	expect("{each nothing}<{value}>{else}-{end}", "-");
	expect("{each acl| }{key}={value}{end}", "x=lr y=a");
	expect("{with account}{#id}{end}{with none}a{else}{name}{end}",
	       "7jane");
}

static void expand(const char *form)
{
	struct buf text = { 0 };

	if (form)
		(void)ctl_expand(NULL, form, &text);
	buf_fini(&text);
}

/* A section without its {end}, or the reverse, is a panic in any branch. */
Test(show, the_templates_of_the_table_are_well_formed)
{
	for (const struct ctl_command *row = ctl_commands; row->name; row++) {
		const struct ctl_listing *listing = row->listing;

		cr_assert(row->run != ctl_run_request || row->show || listing ||
				  row->print,
			  "%s does not say how it prints", row->name);
		expand(row->show);
		if (!listing)
			continue;
		expand(listing->item);
		expand(listing->dry_item);
		expand(listing->after);
		for (const struct ctl_column *column = listing->columns;
		     column && (column->text || column->format); column++)
			expand(column->text);
	}
}

/* An option of the same name in a row would hide it from the runner. */
Test(table, each_option_with_an_id_is_known_by_it)
{
	struct ctl_known_options known;

	for (const struct ctl_command *row = ctl_commands; row->name; row++) {
		struct buf noun = { 0 };
		const struct admin_arg *arg;
		char *word;

		buf_add_slice(&noun, ctl_command_noun(row));
		buf_add_octet(&noun, '\0');
		word = (char *)noun.data;
		ctl_options_collect(1, &word, &known);
		for (unsigned i = 0; (arg = ctl_command_option_at(row, i)); i++)
			cr_assert(!arg->id || known.at[arg->id].name,
				  "%s: --%s", row->name,
				  ctl_option_of(arg).name);
		buf_fini(&noun);
	}
}
