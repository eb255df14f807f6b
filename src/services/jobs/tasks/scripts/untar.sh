# Unpacks and deletes the tar archive $0, unless it has more than $1 bytes or $2 files.

set -e
tar --numeric-owner -tvf "$0" |
  awk -v most="$1" -v names="$2" '(bytes += $3) > most + 0 || NR > names + 0 { exit 1 }' ||
  { echo "it has more than $1 bytes or $2 files" >&2; exit 1; }
tar -xf "$0" --no-same-owner --no-same-permissions
rm -f "$0"
chmod -R u+rwX .
