# The load drivers need only a C compiler and OpenSSL: `make -C bench/load`.

OUT = ../../build-bench/load
CFLAGS = -O2 -g
FLAGS = -std=gnu11 -D_GNU_SOURCE -pthread -Wall -Wextra -Wshadow
PROGRAMS = imap_load mupdate_load disk_limit tcp_rtt tls_limit bare_store

.PHONY: all
all: $(addprefix $(OUT)/,$(PROGRAMS))

$(OUT)/imap_load: imap_options.c imap_options.h
$(OUT)/%: %.c common.c common.h
	mkdir -p $(OUT)
	$(CC) $(FLAGS) $(CFLAGS) -o $@ $(filter %.c,$^) -lssl -lcrypto
