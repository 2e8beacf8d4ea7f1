bind_socket = "/run/site/rspamd/milter mode=0666";
count = 2;
upstream "local" {
  default = yes;
  self_scan = yes;
}
