/*
 * The fixture of trial.h.
 */
#include "../../support/sieve_job.h"
#include "trial.h"

struct trial trial;

enum err trial_compile(const char *name, const char *source,
		       struct sieve_script **script_r,
		       struct sieve_error *error_r)
{
	struct buf text = { 0 };

	for (const char *c = source; *c != '\0'; c++)
		buf_add_octet(&text, *c == '\'' ? '"' : (uint8_t)*c);

	enum err err =
		(trial.tolerant ? sieve_compile_tolerant : sieve_compile)(
			slice_str(name), buf_slice(&text), script_r, error_r);

	buf_fini(&text);
	return err;
}

static enum err compile_with_all(const char *name, const char *source,
				 struct sieve_script **script_r,
				 struct sieve_error *error_r)
{
	struct buf text = { 0 };

	buf_printf(&text, "%s%s", ALL, source);

	enum err err = trial_compile(name, buf_cstr(&text), script_r, error_r);

	buf_fini(&text);
	return err;
}

static enum err read_message(void *arg unused_arg, uint64_t offset, void *out,
			     size_t len)
{
	trial.reads++;
	cr_assert_leq(offset + len, trial.message.size);
	memcpy(out, trial.text + offset, len);
	return trial.host_err;
}

static enum err include(void *arg unused_arg, struct slice name, bool global,
			struct sieve_script **script_r,
			struct sieve_error *error_r)
{
	if (trial.host_err != ERR_NONE)
		return trial.host_err;
	for (size_t i = 0;
	     i < TRIAL_SCRIPTS_MAX && trial.includes[i][0] != NULL; i++) {
		const char *known = trial.includes[i][0];
		bool is_global = strncmp(known, "g/", 2) == 0;

		known += is_global ? 2 : 0;
		if (is_global == global && slice_eq(name, slice_str(known)))
			return compile_with_all(known, trial.includes[i][1],
						script_r, error_r);
	}
	return ERR_NOTFOUND;
}

static enum err mailbox_exists(void *arg unused_arg, struct slice mailbox,
			       bool *exists_r)
{
	*exists_r = slice_eq(mailbox, SLICE_LIT("INBOX")) ||
		    slice_eq(mailbox, SLICE_LIT("Spam"));
	return trial.host_err;
}

static enum err special_use_exists(void *arg unused_arg, struct slice mailbox,
				   struct slice use, bool *exists_r)
{
	*exists_r =
		(mailbox.len == 0 || slice_eq(mailbox, SLICE_LIT("Spam"))) &&
		slice_eq_nocase(use, SLICE_LIT("\\Junk"));
	return trial.host_err;
}

static enum err duplicate(void *arg unused_arg, const struct sha256 *key,
			  bool *seen_r)
{
	*seen_r = sha256_eq(key, &trial.recorded);
	return trial.host_err;
}

void trial_init(void)
{
	static const struct sieve_host host = {
		.read = read_message,
		.include = include,
		.mailbox_exists = mailbox_exists,
		.special_use_exists = special_use_exists,
		.duplicate = duplicate,
	};

	trial = (struct trial){
		.text = MESSAGE_A,
		.message.sender = SLICE_LIT("coyote@desert.example.org"),
		.message.recipient = SLICE_LIT("roadrunner@acme.example.com"),
		.env.host = &host,
		.env.now = { 1183291200,
			     120 }, /* Sunday 2007-07-01 14:00 +0200 */
		.env.redirects_max = SIEVE_REDIRECTS_DEFAULT,
	};
}

void trial_fini(void)
{
	sieve_result_fini(&trial.result);
	buf_fini(&trial.out);
}

static void summarize(void)
{
	struct buf lines = { 0 };

	sieve_describe(&trial.result, &lines);
	for (struct slice rest = buf_slice(&lines); rest.len > 0;) {
		struct slice line = slice_cut(&rest, '\n');

		if (slice_cut_end(&line, ')')) {
			while (line.len > 0 && !slice_cut_end(&line, '('))
				line.len--;
		}
		line = slice_trim(line);
		buf_add_str(&trial.out, trial.out.len > 0 ? "|" : "");
		for (size_t i = 0; i < line.len; i++)
			buf_add_octet(&trial.out, line.data[i] == '"'
							  ? '\''
							  : line.data[i]);
	}
	buf_fini(&lines);
}

const char *trial_run(const char *const *sources, size_t count)
{
	struct sieve_script *scripts[TRIAL_SCRIPTS_MAX] = { NULL };
	const char *gap = strstr(trial.text, "\r\n\r\n");
	struct sieve_error error;

	trial_fini();
	for (size_t i = 0; i < count; i++) {
		if (sources[i] != NULL &&
		    compile_with_all("main", sources[i], &scripts[i], &error) !=
			    ERR_NONE)
			cr_assert_fail("%s: line %u: %s", sources[i],
				       error.line, error.text);
	}
	trial.message.header = slice_str(trial.text);
	trial.message.size = trial.message.header.len;
	if (gap != NULL) /* the host gives the body */
		trial.message.header.len = (size_t)(gap - trial.text) + 4;
	trial.err = sieve_run_as_job(scripts, count, &trial.message, &trial.env,
				     &trial.result);
	for (size_t i = 0; i < count; i++)
		sieve_script_unref(&scripts[i]);
	if (trial.err != ERR_NONE)
		return err_name(trial.err);
	summarize();
	return buf_cstr(&trial.out);
}
