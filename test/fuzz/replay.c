/*
 * Stands in for libFuzzer in a build without it: gives the target each file
 * that the arguments name, once.
 */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size);

/* For the linker: a custom mutator refers to it, and is never called here. */
size_t LLVMFuzzerMutate(uint8_t *data, size_t size, size_t max_size)
{
	(void)data;
	(void)size;
	(void)max_size;
	abort();
}

static _Noreturn void fail(const char *path)
{
	perror(path);
	exit(2);
}

static void replay(const char *path)
{
	FILE *file = fopen(path, "rbe");
	struct stat status;
	uint8_t *data;
	size_t size;

	if (file == NULL || fstat(fileno(file), &status) != 0)
		fail(path);
	/* No spare byte, so that ASan sees a read past the end. */
	size = (size_t)status.st_size;
	data = malloc(size);
	if (data == NULL || fread(data, 1, size, file) != size)
		fail(path);
	(void)fclose(file);
	fprintf(stderr, "Running: %s\n", path);
	(void)LLVMFuzzerTestOneInput(data, size);
	free(data);
}

int main(int argc, char **argv)
{
	if (argc < 2) {
		fprintf(stderr, "usage: %s FILE...\n", argv[0]);
		return 2;
	}
	for (int i = 1; i < argc; i++)
		replay(argv[i]);
	return 0;
}
