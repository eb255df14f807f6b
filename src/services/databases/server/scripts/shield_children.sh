# PostgreSQL's processes notice the death of the postmaster when a pipe loses its only writer. A subscription then stops
# waiting for the group, and confirms its commit to the source. This script becomes a second writer, and says so by a
# line. If its input ends before it is killed, the node or the node's worker process has died. It outlives these in a
# session of its own, and kills the subscriptions' processes before it lets go of the pipe.

postmaster=$(head -n 1 "$PGDATA/postmaster.pid")
exec 8>"$(find "/proc/$postmaster/fd" -lname 'pipe:*' -perm -u=w ! -name '[12]' -print -quit)"
exec setsid --fork --wait sh -c '
echo
read -r _
for process in /proc/[0-9]*; do
  [ "$process/cwd" -ef "$PGDATA" ] && grep -qs "logical replication" "$process/cmdline" &&
    kill -KILL "${process#/proc/}"
done'
