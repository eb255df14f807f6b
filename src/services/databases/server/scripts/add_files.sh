# Its input has files for a server that does not run, each behind a line with its size and its path.

cd "$PGDATA"
while read -r size path; do
  head -c "$size" >../added
  [ "$(stat -c %s ../added)" = "$size" ]
  sync ../added
  mkdir -p "${path%/*}"
  mv ../added "$path"
done
