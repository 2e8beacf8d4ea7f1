# Sockets, TLS, threads, files: the only room of libuv and of OpenSSL's TLS.

LIB_IO = src/io/libio.a
noinst_LIBRARIES += $(LIB_IO)
src_io_libio_a_SOURCES = \
	src/io/child.c src/io/child.h \
	src/io/clock.c src/io/clock.h \
	src/io/crew.c src/io/crew.h \
	src/io/disk.c src/io/disk.h \
	src/io/file_time.c src/io/file_time.h \
	src/io/handoff.c src/io/handoff.h \
	src/io/input.c src/io/input.h \
	src/io/key_file.c src/io/key_file.h \
	src/io/lock.c src/io/lock.h \
	src/io/log_backlog.c src/io/log_backlog.h \
	src/io/loop.c src/io/loop.h \
	src/io/loop_uv.h \
	src/io/machine.c src/io/machine.h \
	src/io/notify.c src/io/notify.h \
	src/io/pool.c src/io/pool.h \
	src/io/process.c src/io/process.h \
	src/io/read_guard.c src/io/read_guard.h \
	src/io/opener.c src/io/opener.h \
	src/io/root_files.c src/io/root_files.h \
	src/io/spin.c src/io/spin.h \
	src/io/sys.c src/io/sys.h \
	src/io/text_file.c src/io/text_file.h \
	src/io/thread.c src/io/thread.h \
	src/io/usage.c src/io/usage.h \
	src/io/user.c src/io/user.h \
	src/io/confine/confine.h \
	src/io/confine/core_dumps.c \
	src/io/confine/paths.c \
	src/io/confine/system_calls.c \
	src/io/crash/crashes.c src/io/crash/crashes.h \
	src/io/crash/handler.c src/io/crash/handler.h \
	src/io/crash/oom.c src/io/crash/oom.h \
	src/io/crash/watchdog.c src/io/crash/watchdog.h \
	src/io/net/addr.c src/io/net/addr.h \
	src/io/net/dns.c src/io/net/dns.h \
	src/io/net/http_client.c src/io/net/http_client.h \
	src/io/net/interfaces.c src/io/net/interfaces.h \
	src/io/net/listener.c src/io/net/listener.h \
	src/io/net/listener_proxy.c \
	src/io/net/listener_uv.h \
	src/io/net/lookup.c \
	src/io/net/lookup.h \
	src/io/net/network.c src/io/net/network.h \
	src/io/net/outq.c src/io/net/outq.h \
	src/io/net/proxy_header.c src/io/net/proxy_header.h \
	src/io/net/segments.c src/io/net/segments.h \
	src/io/net/sockaddr.h \
	src/io/net/stream.c src/io/net/stream.h \
	src/io/net/stream_connect.c \
	src/io/net/stream_move.c \
	src/io/net/stream_out.c \
	src/io/net/stream_peer.c \
	src/io/net/stream_tls.c \
	src/io/net/stream_uv.h \
	src/io/net/stream_zip.c \
	src/io/net/web_push.c src/io/net/web_push.h \
	src/io/s3/address.c src/io/s3/address.h \
	src/io/s3/credentials.c src/io/s3/credentials.h \
	src/io/s3/payload.c src/io/s3/payload.h \
	src/io/s3/reply.c src/io/s3/reply.h \
	src/io/s3/s3.c src/io/s3/s3.h \
	src/io/s3/s3_wait.c \
	src/io/s3/signature.c src/io/s3/signature.h \
	src/io/sandbox/failures.c src/io/sandbox/failures.h \
	src/io/sandbox/jail.c src/io/sandbox/jail.h \
	src/io/sandbox/sandbox.c src/io/sandbox/sandbox.h \
	src/io/sandbox/serve.c src/io/sandbox/serve.h \
	src/io/sandbox/wipe.c src/io/sandbox/wipe.h \
	src/io/sandbox/wire.c src/io/sandbox/wire.h \
	src/io/sandbox/workers.c src/io/sandbox/workers.h \
	src/io/tls/tls.c src/io/tls/tls.h \
	src/io/tls/tls_ca.c src/io/tls/tls_ca.h \
	src/io/tls/tls_file.c src/io/tls/tls_file.h \
	src/io/tls/tls_bundle.c src/io/tls/tls_bundle.h \
	src/io/tls/tls_key.c src/io/tls/tls_key.h \
	src/io/tls/tls_seal.c src/io/tls/tls_seal.h \
	src/io/tls/tls_verdict.c src/io/tls/tls_verdict.h \
	src/io/tls/tls_make.c \
	src/io/tls/tls_ssl.h \
	src/io/tls/tls_ticket.c
