# Stops the processes whose ids are on a line of its input, until the next line. They may have ended.

exec 2>/dev/null
while read -r ids; do
  kill -STOP $ids || :
  read -r _ || :
  kill -CONT $ids || :
done
