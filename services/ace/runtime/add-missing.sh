# Installs the frameworks and servers in its arguments that the requirements of an app lack. They get their own directory: pip accepts no extra package beside
# requirements with hashes, and replaces or skips whole directories that already exist, such as `bin`.
for name in "$@"; do
  shift
  [ -e ".ace/python/$name" ] || set -- "$@" "$name"
done
[ $# = 0 ] || python3 .ace/install-python.py install .ace/server "$@"
