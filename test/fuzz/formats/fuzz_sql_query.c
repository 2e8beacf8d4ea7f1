/*
 * A query, a form feed and a user's name: the statement is the same whatever
 * the client has sent.
 */
#include "base/panic.h"
#include "base/template/sql_query.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice user = slice_of(data, size);
	struct slice pattern = slice_cut(&user, '\f');
	struct variables none = { 0 };
	struct variables typed;

	none.values[VARIABLE_SERVICE] = SLICE_LIT("imap");
	typed = none;
	typed.values[VARIABLE_PASSWORD] = user;
	variables_set_user(&typed, user);
	for (enum sql_dialect i = SQL_SQLITE; i < SQL_DIALECTS; i++) {
		struct sql_query a = { 0 }, b = { 0 };
		unsigned used;
		bool is_valid = !sql_query_fault(pattern, i, &used);

		MUST(is_valid == !sql_query_bind(pattern, i, &none, &a));
		MUST(is_valid == !sql_query_bind(pattern, i, &typed, &b));
		MUST(slice_eq(buf_slice(&a.text), buf_slice(&b.text)));
		MUST(a.count == b.count && (a.count > 0 || !is_valid));
		sql_query_fini(&a);
		sql_query_fini(&b);
	}
	return 0;
}
