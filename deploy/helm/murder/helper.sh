#!/bin/sh
# Runs beside murderd. It reloads a renewed certificate. In the first pod it also
# creates $DOMAIN and $ADMIN, but only while the cluster has no users, so that
# what was removed does not come back.

password=/run/secrets/admin/password
certificate=/run/secrets/tls/tls.crt
begun=/var/lib/murder/helper-begun
finished=/var/lib/murder/helper-finished

create() {
	if [ -e "$finished" ]; then
		return
	fi
	if [ ! -e "$begun" ]; then
		users=$(murderctl --json user list 2>/dev/null) || return
		case $users in *'"name"'*)
			touch "$finished"
			return
			;;
		esac
		touch "$begun" || return
	fi
	if [ -n "$DOMAIN" ]; then
		murderctl domain add --if-missing "$DOMAIN" || return
	fi
	if [ -n "$ADMIN" ]; then
		murderctl user add --if-missing --no-mailbox "$ADMIN" <"$password" &&
			murderctl user set "$ADMIN" --admin || return
		echo "created the administrator $ADMIN"
	fi
	mv "$begun" "$finished"
}

case $POD in *-0) created= ;; *) created=yes ;; esac
# The certificate may have changed between murderd's start and this one.
loaded=
while :; do
	if [ -z "$created" ] && create; then
		created=yes
	fi
	if [ -e "$certificate" ]; then
		current=$(sha256sum "$certificate")
		if [ "$current" != "$loaded" ] && murderctl reload; then
			loaded=$current
		fi
	fi
	sleep 5
done
