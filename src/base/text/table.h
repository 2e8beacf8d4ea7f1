/*
 * Text in aligned columns, with two spaces between them.
 *
 * Add the columns to a zeroed table, and then the cells, row by row. Widths
 * count characters of UTF-8. A cell that is too wide shifts the rest of its
 * row.
 */
#ifndef BASE_TEXT_TABLE_H
#define BASE_TEXT_TABLE_H

#include <limits.h>

#include "base/buf.h"

#define TABLE_COLUMNS_MAX 12
#define TABLE_FIT_ALL UINT_MAX

struct table {
	const char *if_empty; /* replaces an empty cell; may be NULL */

	/* private */
	int widths[TABLE_COLUMNS_MAX];
	unsigned fits[TABLE_COLUMNS_MAX];
	unsigned columns;
	unsigned next;    /* column */
	struct buf text;  /* of all cells */
	struct buf cells; /* where each begins */
};

/*
 * As in printf, a positive `width` aligns to the right, and another one to the
 * left. The column grows for cells of up to `fit` characters. `heading` becomes
 * a cell of the first row, unless it is NULL.
 */
void table_add_column(struct table *table, const char *heading, int width,
		      unsigned fit);

/* Begins the next cell. Append its text to the result before the next call. */
struct buf *table_cell(struct table *table);

/* Ends a row that has fewer cells than columns. */
void table_end_row(struct table *table);

/* Appends the rows and frees them. More rows may follow. */
void table_flush(struct table *table, struct buf *out);

#endif
