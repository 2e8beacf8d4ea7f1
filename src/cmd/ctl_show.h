/*
 * Results as text, from templates and columns.
 *
 * A template is text in which these stand for the values of one JSON object:
 *
 *   {name}                  a string, made printable (ctl_printable.h)
 *   {#count}                a number, or the length of an array
 *   {#count|body|bodies}    "1 body", "2 bodies"
 *   {?enabled|on|off}       by a flag; the second word may be left out
 *   {size:bytes}            "12.0 KiB"
 *   {duration:age_ms}       "90s"
 *   {time:since_ms}         "2026-12-24 18:00:00", in local time
 *   {minute:since_ms}       the same without the seconds
 *   {seconds:expires}       like time, of seconds since 1970
 *   {date:created}          "2026-12-24 18:00 CET", of seconds; absent if 0
 *   {list:users}            an array of strings: "jane, john"
 *   {list:roles|,}          the same with another separator
 *   {json:value}            any value, as JSON
 *
 * "account.name" is a key of the object "account". These choose and repeat:
 *
 *   {if TEST}...{end}
 *   {with account}...{end}  if there is that object, and with its values
 *   {each users}...{end}    with the values of each item; an item that is no
 *                           object is {value}; an object has {key} and {value}
 *   {each users|, }...{end} the same with a separator
 *
 * Before {end}, each may have {elif TEST} and {else}. Several tests, separated
 * by spaces, must all hold:
 *
 *   name                    it is not absent, null, false, 0 or empty
 *   has:name                it is not absent or null
 *   state=off               it is this string, or true or false
 *   percent>99              it is a larger number
 *   !TEST                   the opposite
 */
#ifndef CMD_CTL_SHOW_H
#define CMD_CTL_SHOW_H

#include <stdio.h>

#include "base/text/table.h"
#include "server/core/json/json_fields.h"

/* Appends the text. False: a value is absent, null or empty. */
bool ctl_expand(const json_t *object, const char *form, struct buf *out);

/* Prints it on standard output. */
void ctl_show(const json_t *object, const char *form);

/* The same on another file. */
void ctl_show_on(FILE *to, const json_t *object, const char *form);

/* A list of columns ends with { 0 }. */
struct ctl_column {
	const char *heading; /* NULL in a table without headings */
	int width;           /* as for table_add_column */
	unsigned fit;
	const char *text;    /* a template */
	const char *if_none; /* replaces it if a value is absent; may be NULL */
	/* In place of both. */
	void (*format)(const json_t *item, struct buf *out);
	bool optional; /* a row without a value ends before this column */
};

#define COLUMNS(...) ((const struct ctl_column[]){ __VA_ARGS__, { 0 } })

/* Adds the columns to a zeroed table, and adds an item as a row. */
void ctl_table_begin(struct table *table, const struct ctl_column *columns);
void ctl_table_add(struct table *table, const struct ctl_column *columns,
		   const json_t *item);

/* table_flush to standard output. */
void ctl_table_print(struct table *table);

/* Prints a whole table, with a row for each item of the array `key`. */
void ctl_show_table(const json_t *object, const char *key,
		    const struct ctl_column *columns);

#endif
