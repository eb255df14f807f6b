# Runs the script $2 in the instance's folder $1, with the programs of the version $MAJOR, or else the first of
# $PROGRAMS. PostgreSQL refuses root, and the user nobody may be unable to enter the folder's parents, so all paths lead
# through descriptor 9.

programs_of() {
  IFS=:
  for programs in $PROGRAMS "/usr/lib/postgresql/$1/bin"; do
    [ "$1" != 0 ] || { echo "$programs"; return; }
    case $("$programs/postgres" --version 2>/dev/null) in *") $1"[.a-z]*) echo "$programs"; return ;; esac
  done
  echo "PostgreSQL $1 is not installed" >&2
  return 1
}
PATH=$(programs_of "$MAJOR"):/usr/bin:/bin
SOURCE_PROGRAMS=$(programs_of "${SOURCE_MAJOR:-0}")
export PATH SOURCE_PROGRAMS
umask 077
mkdir -p "$1/server"
chmod 700 "$1/.."
chmod 755 "$1"
exec 9<"$1"
export PGHOST=/proc/self/fd/9/server PGDATA=/proc/self/fd/9/server/data
[ "$(id -u)" = 0 ] || exec sh -ec "$2"
[ "$(stat -c %U "$1/server")" = nobody ] || chown -R nobody "$1/server" # it is new, or root has copied it
exec setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups --no-new-privs --pdeathsig KILL sh -ec "$2"
