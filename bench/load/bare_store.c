/*
 * bare_store: the least that three nodes must do for a replicated write.
 *
 * usage: bare_store NODE PORT LEADER_PORT CERT KEY FILE
 *
 * Start nodes 0, 1 and 2 in this order; node 0 leads. Each of them
 * prints "ready", and takes TLS clients. A client's line goes to the leader and
 * from there to both followers. All three write a block and sync it. The client
 * gets "a OK" when the leader and one follower have. One thread, no state.
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "common.h"

#define NODES 3
#define BLOCK 4096
#define BLOCKS 4096 /* of the file, which is overwritten in a circle */

enum kind {
	PROPOSE,
	ENTRY,
	STORED,
	COMMITTED
};

struct frame {
	enum kind kind;
	long origin; /* the node of the client */
	SSL *client;
	uint64_t index;
	char command[128];
};

struct node {
	long number;
	int epoll;
	int file;
	char *block;
	SSL_CTX *server;
	SSL *links[NODES];
	uint64_t last;
	uint64_t committed;
};

static void must(bool holds, const char *what)
{
	if (!holds)
		die("cannot %s", what);
}

static void put(SSL *to, const void *data, size_t size)
{
	must(SSL_write(to, data, (int)size) == (int)size, "send");
}

static void store(struct node *node, const struct frame *frame)
{
	off_t at = (off_t)(frame->index % BLOCKS) * BLOCK;

	memcpy(node->block, frame, sizeof(*frame));
	must(pwrite(node->file, node->block, BLOCK, at) == BLOCK &&
		     fdatasync(node->file) == 0,
	     "write the file");
}

static void answer(const struct frame *frame)
{
	put(frame->client, "a OK\r\n", 6);
}

static void handle(struct node *node, struct frame *frame)
{
	switch (frame->kind) {
	case PROPOSE:
		if (node->number != 0) {
			put(node->links[0], frame, sizeof(*frame));
			return;
		}
		frame->kind = ENTRY;
		frame->index = ++node->last;
		for (int i = 1; i < NODES; i++)
			put(node->links[i], frame, sizeof(*frame));
		store(node, frame);
		return;
	case ENTRY:
		store(node, frame);
		frame->kind = STORED;
		put(node->links[0], frame, sizeof(*frame));
		return;
	case STORED:
		if (frame->index <= node->committed)
			return;
		node->committed = frame->index;
		frame->kind = COMMITTED;
		if (frame->origin == 0)
			answer(frame);
		else
			put(node->links[frame->origin], frame, sizeof(*frame));
		return;
	case COMMITTED:
		answer(frame);
		return;
	}
}

static bool is_link(const struct node *node, const SSL *ssl)
{
	for (int i = 0; i < NODES; i++)
		if (node->links[i] == ssl)
			return true;
	return false;
}

/* Each frame and each line is one record. A closed connection ends the run. */
static void receive(struct node *node, SSL *from)
{
	do {
		struct frame frame = { PROPOSE, node->number, from, 0, "" };
		int size = is_link(node, from)
				   ? SSL_read(from, &frame, sizeof(frame))
				   : SSL_read(from, frame.command,
					      sizeof(frame.command));

		if (size <= 0)
			exit(0);
		handle(node, &frame);
	} while (SSL_has_pending(from));
}

static void watch(const struct node *node, int fd, SSL *ssl)
{
	struct epoll_event event = { .events = EPOLLIN, .data.ptr = ssl };

	must(epoll_ctl(node->epoll, EPOLL_CTL_ADD, fd, &event) == 0, "poll");
}

static SSL *secure(const struct node *node, SSL_CTX *context, int fd)
{
	const int on = 1;
	SSL *ssl = SSL_new(context);

	must(fd >= 0 && ssl != NULL && SSL_set_fd(ssl, fd) == 1 &&
		     setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on,
				sizeof(on)) == 0,
	     "connect");
	SSL_set_read_ahead(ssl, 1);
	must((context == node->server ? SSL_accept(ssl) : SSL_connect(ssl)) ==
		     1,
	     "start TLS");
	watch(node, fd, ssl);
	return ssl;
}

static struct sockaddr_in loopback(long port)
{
	return (struct sockaddr_in){
		.sin_family = AF_INET,
		.sin_port = htons((uint16_t)port),
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK),
	};
}

static int listen_at(long port)
{
	const struct sockaddr_in address = loopback(port);
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	must(fd >= 0 &&
		     bind(fd, (const void *)&address, sizeof(address)) == 0 &&
		     listen(fd, NODES) == 0,
	     "listen");
	return fd;
}

static void link_to_leader(struct node *node, long port)
{
	const struct sockaddr_in address = loopback(port);
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	must(fd >= 0 &&
		     connect(fd, (const void *)&address, sizeof(address)) == 0,
	     "reach the leader");
	node->links[0] = secure(node, SSL_CTX_new(TLS_client_method()), fd);
}

/* Filled in advance and written directly, like a file of Murder's log. */
static void open_file(struct node *node, const char *path)
{
	node->block = aligned_alloc(BLOCK, BLOCK);
	node->file = open(path, O_RDWR | O_CREAT, 0600);
	must(node->block != NULL && node->file >= 0, "create the file");
	memset(node->block, 0, BLOCK);
	for (int i = 0; i < BLOCKS; i++)
		must(write(node->file, node->block, BLOCK) == BLOCK,
		     "fill the file");
	must(fsync(node->file) == 0 &&
		     fcntl(node->file, F_SETFL, O_DIRECT) == 0,
	     "write directly");
}

static void serve(struct node *node, int listener)
{
	for (;;) {
		struct epoll_event event;

		if (epoll_wait(node->epoll, &event, 1, -1) != 1)
			continue;
		if (event.data.ptr != NULL) {
			receive(node, event.data.ptr);
			continue;
		}

		SSL *ssl = secure(node, node->server,
				  accept(listener, NULL, NULL));

		if (node->number == 0 && node->links[NODES - 1] == NULL)
			node->links[node->links[1] == NULL ? 1 : 2] = ssl;
		else
			put(ssl, "* OK\r\n", 6);
	}
}

int main(int argc, char **argv)
{
	struct node node = { .epoll = epoll_create1(0) };
	int listener;

	if (argc != 7)
		die("usage: bare_store NODE PORT LEADER_PORT CERT KEY FILE");
	node.number = parse_integer("NODE", argv[1], 0, NODES - 1);
	node.server = SSL_CTX_new(TLS_server_method());
	must(SSL_CTX_use_certificate_chain_file(node.server, argv[4]) == 1 &&
		     SSL_CTX_use_PrivateKey_file(node.server, argv[5],
						 SSL_FILETYPE_PEM) == 1,
	     "read the certificate and key");
	SSL_CTX_set_num_tickets(node.server, 0);
	open_file(&node, argv[6]);
	listener = listen_at(parse_integer("PORT", argv[2], 1, UINT16_MAX));
	watch(&node, listener, NULL);
	if (node.number != 0)
		link_to_leader(&node, parse_integer("LEADER_PORT", argv[3], 1,
						    UINT16_MAX));
	puts("ready");
	fflush(stdout);
	serve(&node, listener);
}
