/*
 * Text in aligned columns (table.h).
 */
#include "base/text/table.h"

#include <stdlib.h>
#include <string.h>

#include "base/panic.h"
#include "base/text/unicode.h"

#define GAP 2 /* spaces between columns */

struct cell {
	uint32_t at; /* in the table's text */
	uint32_t column;
};

void table_add_column(struct table *table, const char *heading, int width,
		      unsigned fit)
{
	MUST(table->columns < TABLE_COLUMNS_MAX);
	table->widths[table->columns] = width;
	table->fits[table->columns++] = fit;
	if (heading)
		buf_add_str(table_cell(table), heading);
}

struct buf *table_cell(struct table *table)
{
	struct cell cell = { .at = (uint32_t)table->text.len };

	MUST(table->text.len <= UINT32_MAX);
	if (table->next == table->columns)
		table_end_row(table);
	cell.column = table->next++;
	buf_add(&table->cells, &cell, sizeof(cell));
	return &table->text;
}

void table_end_row(struct table *table)
{
	table->next = 0;
}

static size_t cell_count(const struct table *table)
{
	return table->cells.len / sizeof(struct cell);
}

/* After the last cell, it gives the start of another row. */
static struct cell cell_at(const struct table *table, size_t n)
{
	struct cell cell = { .at = (uint32_t)table->text.len };

	if (n < cell_count(table))
		memcpy(&cell, table->cells.data + n * sizeof(cell),
		       sizeof(cell));
	return cell;
}

static struct slice text_at(const struct table *table, size_t n)
{
	size_t at = cell_at(table, n).at;
	size_t len = cell_at(table, n + 1).at - at;

	if (len == 0)
		return slice_str(table->if_empty ? table->if_empty : "");
	return slice_of(table->text.data + at, len);
}

static void fit_columns(struct table *table)
{
	for (size_t i = 0; i < cell_count(table); i++) {
		unsigned column = cell_at(table, i).column;
		unsigned wanted = (unsigned)utf8_length(text_at(table, i));
		int *width = &table->widths[column];

		if (wanted <= table->fits[column] && (int)wanted > abs(*width))
			*width = *width > 0 ? (int)wanted : -(int)wanted;
	}
}

void table_flush(struct table *table, struct buf *out)
{
	fit_columns(table);
	for (size_t i = 0; i < cell_count(table); i++) {
		struct slice text = text_at(table, i);
		int width = table->widths[cell_at(table, i).column];
		int spare = abs(width) - (int)(unsigned)utf8_length(text);
		int padding = spare > 0 ? spare : 0;

		buf_printf(out, "%*s", width > 0 ? padding : 0, "");
		buf_add_slice(out, text);
		if (cell_at(table, i + 1).column == 0)
			buf_add_octet(out, '\n');
		else
			buf_printf(out, "%*s", GAP + (width > 0 ? 0 : padding),
				   "");
	}
	buf_fini(&table->text);
	buf_fini(&table->cells);
	table_end_row(table);
}
