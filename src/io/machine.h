/*
 * What tells a directory from its copies, on this machine and on others.
 */
#ifndef IO_MACHINE_H
#define IO_MACHINE_H

#include <stdbool.h>
#include <stdint.h>

struct io_spot {
	/* Hash of /etc/machine-id and the addresses of the network cards. */
	uint64_t machine;
	uint64_t boot;    /* another after each boot; random if unknown */
	uint64_t network; /* the network namespace, within that boot */
	uint64_t device;  /* of the directory; may change with a boot */
	uint64_t inode;
};

/* Blocks. False: there is no such directory. */
bool io_machine_locate(const char *path, struct io_spot *spot_r);

#endif
