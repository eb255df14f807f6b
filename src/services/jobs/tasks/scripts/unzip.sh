# Unpacks and deletes the zip archive $0, unless it has more than $1 bytes or $2 files. The sizes in the directory of a
# zip archive may be false.

set -e
unzip -v >/dev/null
test "$(unzip -Z1 "$0" | wc -l)" -le "$2" && test "$(unzip -p "$0" </dev/null | head -c "$1" | wc -c)" -lt "$1" ||
  { echo "it has more than $1 bytes or $2 files" >&2; exit 1; }
unzip -qo "$0" >&2
rm -f "$0"
chmod -R u+rwX .
