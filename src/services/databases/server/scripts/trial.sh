# Fails where no server of the program $1 could be created: a library or a file of its package is missing, or the user
# cannot be switched to, or has no name while libnss-wrapper is missing. It writes nothing.

PATH=/usr/bin:/bin
cd /
set -- "${1%/*}/initdb" --show --pgdata /nonexistent
id -un >/dev/null 2>&1 || [ -n "$(LD_PRELOAD=libnss_wrapper.so env true 2>&1)" ] || set -- "$1" --version
[ "$(id -u)" != 0 ] || set -- setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups --no-new-privs "$@"
exec "$@" >/dev/null
