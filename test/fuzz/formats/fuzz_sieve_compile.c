/*
 * Any bytes as a Sieve script. An error is one printable line that names a line
 * of the script.
 */
#include "base/panic.h"
#include "base/text/printable.h"
#include "sieve/sieve.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct sieve_script *script;
	struct sieve_error error;
	enum err err = sieve_compile(SLICE_LIT("main"), slice_of(data, size),
				     &script, &error);
	struct slice text = slice_str(error.text);
	size_t lines = 1;

	for (size_t i = 0; i < size; i++)
		lines += data[i] == '\n';
	MUST((err == ERR_NONE) == (script != NULL));
	MUST((err == ERR_NONE) == (text.len == 0));
	MUST(printable_span(text) == text.len);
	MUST(error.line <= lines);
	MUST(err != ERR_SYNTAX || error.line > 0);
	sieve_script_unref(&script);

	/* Whatever is valid is also tolerated. */
	if (sieve_compile_tolerant(SLICE_LIT("main"), slice_of(data, size),
				   &script, &error) != ERR_NONE)
		MUST(err != ERR_NONE);
	else
		(void)sieve_forecast(script,
				     &(struct sieve_env){ .redirects_max = 1 },
				     true, &error);
	sieve_script_unref(&script);
	return 0;
}
