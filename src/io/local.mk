# Sockets, TLS, threads, files: the only room of libuv and of OpenSSL's TLS.

LIB_IO = src/io/libio.a
noinst_LIBRARIES += $(LIB_IO)
src_io_libio_a_SOURCES = \
	src/io/addr.c src/io/addr.h \
	src/io/clock.c src/io/clock.h \
	src/io/confine/confine.h \
	src/io/confine/core_dumps.c \
	src/io/confine/paths.c \
	src/io/confine/system_calls.c \
	src/io/crash/crashes.c \
	src/io/crash/crashes.h \
	src/io/crash/handler.c \
	src/io/crash/handler.h \
	src/io/crash/oom.c \
	src/io/crash/oom.h \
	src/io/crash/watchdog.c \
	src/io/crash/watchdog.h \
	src/io/crew.c src/io/crew.h \
	src/io/disk.c src/io/disk.h \
	src/io/file_time.c src/io/file_time.h \
	src/io/handoff.c src/io/handoff.h \
	src/io/http_client.c src/io/http_client.h \
	src/io/input.c src/io/input.h \
	src/io/listener.c src/io/listener.h \
	src/io/listener_proxy.c src/io/listener_uv.h \
	src/io/lock.c src/io/lock.h \
	src/io/loop.c src/io/loop.h src/io/loop_uv.h \
	src/io/machine/machine.c src/io/machine/machine.h \
	src/io/notify.c src/io/notify.h \
	src/io/outq.c src/io/outq.h \
	src/io/pool.c src/io/pool.h \
	src/io/process.c src/io/process.h \
	src/io/proxy_header.c src/io/proxy_header.h \
	src/io/network.c \
	src/io/network.h \
	src/io/read_guard.c src/io/read_guard.h \
	src/io/root_files.c src/io/root_files.h \
	src/io/sandbox/failures.c \
	src/io/sandbox/failures.h \
	src/io/sandbox/jail.c \
	src/io/sandbox/jail.h \
	src/io/sandbox/sandbox.c \
	src/io/sandbox/sandbox.h \
	src/io/sandbox/serve.c \
	src/io/sandbox/serve.h \
	src/io/sandbox/wire.c \
	src/io/sandbox/wire.h \
	src/io/sandbox/workers.c \
	src/io/sandbox/workers.h \
	src/io/sockaddr.h \
	src/io/tcp/segments.c src/io/tcp/segments.h \
	src/io/stream_peer.c \
	src/io/spin.c src/io/spin.h \
	src/io/stream.c src/io/stream.h src/io/stream_uv.h \
	src/io/stream_connect.c \
	src/io/stream_move.c \
	src/io/stream_out.c \
	src/io/stream_tls.c \
	src/io/stream_zip.c \
	src/io/sys.c src/io/sys.h \
	src/io/thread.c src/io/thread.h \
	src/io/usage.c src/io/usage.h \
	src/io/push/web_push.c src/io/push/web_push.h \
	src/io/tls.c src/io/tls.h src/io/tls_ssl.h \
	src/io/tls_ca.c src/io/tls_ca.h \
	src/io/tls_file.c src/io/tls_file.h \
	src/io/tls_make.c \
	src/io/tls_ticket.c \
	src/io/user.c src/io/user.h
