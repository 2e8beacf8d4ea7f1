bind_socket = "/run/site/rspamd/learn mode=0666";
