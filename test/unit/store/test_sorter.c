/*
 * The external sort, on a disk that loses or refuses its writes.
 */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "store/bodies/sorter.h"

#define RECORD_SIZE 4096
#define RECORDS (SORTER_MEMORY / RECORD_SIZE + 10)

/* `*fd_r` is the descriptor that its temporary file gets. */
static struct sorter *filled_sorter(int *fd_r)
{
	struct sorter *sorter = sorter_new(P_tmpdir, RECORD_SIZE);
	unsigned record[RECORD_SIZE / sizeof(unsigned)] = { 0 };

	*fd_r = dup(STDERR_FILENO);
	close(*fd_r);
	for (; record[0] < RECORDS; record[0]++)
		sorter_add(sorter, record);
	return sorter;
}

static enum err read_and_free(struct sorter *sorter)
{
	char record[RECORD_SIZE];
	enum err err = ERR_NONE;

	while (!err)
		err = sorter_next(sorter, record);
	sorter_free(&sorter);
	return err;
}

Test(sorter, a_changed_file_is_an_error)
{
	struct sorter *sorter;
	int fd;

	cr_assert_eq(read_and_free(filled_sorter(&fd)), ERR_END);
	sorter = filled_sorter(&fd);
	cr_assert_eq(pwrite(fd, "x", 1, 100), 1);
	cr_assert_eq(read_and_free(sorter), ERR_IO);
}

Test(sorter, a_failed_write_frees_the_space_at_once)
{
	const struct rlimit limit = { SORTER_MEMORY / 2, SORTER_MEMORY / 2 };
	struct sorter *sorter;
	int fd;

	cr_assert_neq(signal(SIGXFSZ, SIG_IGN), SIG_ERR);
	cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
	sorter = filled_sorter(&fd);
	cr_assert_eq(fcntl(fd, F_GETFD), -1);
	cr_assert_neq(read_and_free(sorter), ERR_END);
}
