/*
 * A pattern, a newline and a user's name: the name adds no structure to the
 * LDAP filter.
 */
#include "base/template/ldap_filter.h"
#include "base/panic.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static size_t count(struct slice text, uint8_t c)
{
	size_t found = 0;

	for (size_t i = 0; i < text.len; i++)
		found += text.data[i] == c;
	return found;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t special[] = "()*=&|!"; /* and the 0 byte */
	struct slice user = slice_of(data, size);
	struct slice pattern = slice_cut(&user, '\n');
	struct buf filter = { 0 };

	if (ldap_filter_fault(pattern))
		return 0;
	ldap_filter_for_user(pattern, user, &filter);
	for (size_t i = 0; i < sizeof(special); i++)
		MUST(count(buf_slice(&filter), special[i]) <=
		     count(pattern, special[i]));
	buf_clear(&filter);
	ldap_filter_for_address(pattern, user, &filter);
	MUST(count(buf_slice(&filter), '(') == count(pattern, '('));
	MUST(!ldap_filter_is_constant(pattern));
	(void)ldap_filter_only_compares(pattern, user);
	buf_clear(&filter);
	buf_add_slice(&filter, user);
	MUST(strlen(ldap_dn_domain(buf_cstr(&filter))) <= user.len);
	buf_clear(&filter);
	ldap_filter_for_all(pattern, &filter);
	MUST(count(buf_slice(&filter), '*') > 0);
	buf_fini(&filter);
	return 0;
}
